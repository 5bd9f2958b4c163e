"""Threads in SQL: rows of `channels`, with their members and counters."""

from collections.abc import Iterable, Sequence

from hearth.core.ids import EPOCH_MS
from hearth.core.models.channels import Channel
from hearth.core.models.threads import PINNED, Thread, ThreadCount, ThreadFilter, ThreadMember
from hearth.core.text.words import GAP, fold, search_terms
from hearth.store.directory.channels import CHANNELS, IS_DELETED, IS_THREAD, hidden
from hearth.store.directory.name_search import name_condition
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table
from hearth.store.sql.database import Connection, Value

THREAD_MEMBERS = Table(ThreadMember, "thread_members", ["thread_id", "user_id"])
THREAD_COUNTS = Table(
    ThreadCount, "thread_counts", ["thread_id"], follows=[("channels", "thread_id")]
)

_JOINED = "EXISTS (SELECT 1 FROM thread_members WHERE thread_id = channels.id AND user_id = ?)"
_LAST_ID = "coalesce((SELECT last_id FROM thread_counts WHERE thread_id = channels.id), 0)"
# `>> 22` and `<< 22` convert between IDs and milliseconds (core/ids.py).
_ORDERS = {
    "archive_time": "archive_changed_ms",
    "creation_time": "created_at_ms",
    "last_message_time": f"coalesce(nullif({_LAST_ID}, 0), (created_at_ms - {EPOCH_MS}) << 22)",
}


def with_parts(connection: Connection, channels: Sequence[Channel]) -> list[Thread]:
    """Return stored threads with their members and counters, in the given order."""
    if not channels:
        return []
    condition, ids = connection.among("thread_id", [each.id for each in channels])
    found = THREAD_COUNTS.many(connection, f"WHERE {condition}", (ids,))
    counts = {each.thread_id: each for each in found}
    threads = {
        each.id: Thread(each, {}, counts.get(each.id) or ThreadCount(thread_id=each.id))
        for each in channels
    }
    for member in THREAD_MEMBERS.many(connection, f"WHERE {condition}", (ids,)):
        threads[member.thread_id].members[member.user_id] = member
    return list(threads.values())


def _where(connection: Connection, wanted: ThreadFilter) -> tuple[str, list[Value]]:
    """Return the condition for a filter, and its parameters."""
    conditions: list[str] = [IS_THREAD, f"NOT {IS_DELETED}"]
    parameters: list[Value] = []
    if wanted.private is not None:
        conditions.append("type = 12" if wanted.private else "type <> 12")
    given: list[tuple[str, Value]] = [
        ("parent_id = ?", wanted.parent_id),
        (f"(type <> 12 OR {_JOINED})", wanted.member_id),
        (f"(type <> 12 OR {_JOINED})", wanted.sponsor_id),
        ("archived = ?", None if wanted.archived is None else int(wanted.archived)),
        ("archive_changed_ms < ?", wanted.archived_before_ms),
        ("id < ?", wanted.before),
        ("id > ?", wanted.after),
    ]
    for condition, value in given:
        if value is not None:
            conditions.append(condition)
            parameters.append(value)
    if wanted.tags:
        has = "replace(replace(applied_tags, '[', ','), ']', ',') LIKE ?"
        joined = (" AND " if wanted.all_tags else " OR ").join([has] * len(wanted.tags))
        conditions.append(f"({joined})")
        parameters += [f"%,{tag_id},%" for tag_id in wanted.tags]
    where = f"WHERE {' AND '.join(conditions)}"
    named, values = name_condition(
        connection, search_terms(wanted.name), "name_words", id="id",
        source=f"FROM channels {where}", parameters=parameters, key=_unspaced,
    )  # fmt: skip
    return f"{where} AND {named}", [*parameters, *values]


def _unspaced(name_words: str) -> str:
    """Return folded words without their separators, which earlier versions placed differently."""
    return fold(name_words).replace(" ", "").replace("'", "").replace(GAP, "")


class ThreadQueries(Queries):
    """Reads of threads."""

    async def threads(
        self, guild_id: int, thread_ids: Iterable[int], *, deleted: bool = False
    ) -> list[Thread]:
        wanted = list(thread_ids)
        shown = "" if deleted else f" AND NOT {IS_DELETED}"

        def read(connection: Connection) -> list[Thread]:
            condition, ids = connection.among("id", wanted)
            # The plus keeps SQLite from walking through all channels of the guild.
            rest = f"WHERE {condition} AND +guild_id = ? AND {IS_THREAD}{shown} ORDER BY id"
            return with_parts(connection, CHANNELS.many(connection, rest, (ids, guild_id)))

        return await self._database.read(read, one_moment=True)

    async def find_threads(self, wanted: ThreadFilter, limit: int, offset: int = 0) -> list[Thread]:
        way = "ASC" if wanted.ascending else "DESC"
        columns = [_ORDERS[wanted.sort_by], "id"] if wanted.sort_by != "id" else ["id"]
        order = [f"flags & {PINNED} DESC"] if wanted.pinned_first else []
        order += [f"{each} {way}" for each in columns]
        rest = f"ORDER BY {', '.join(order)} LIMIT ? OFFSET ?"

        def read(connection: Connection) -> list[Thread]:
            where, parameters = _where(connection, wanted)
            rows = CHANNELS.few(connection, f"{where} {rest}", (*parameters, limit, offset))
            return with_parts(connection, rows)

        return await self._database.read(read, one_moment=True)

    async def count_threads(self, wanted: ThreadFilter) -> int:
        def read(connection: Connection) -> int:
            where, parameters = _where(connection, wanted)
            return connection.all(f"SELECT count(*) FROM channels {where}", parameters)[0][0]  # noqa: S608

        return await self._database.read(read)

    async def thread_ids(
        self, guild_id: int, parent_id: int | None = None, *, sent_after: int | None = None
    ) -> list[int]:
        source, parameters = f"FROM channels WHERE guild_id = ? AND {IS_THREAD}", [guild_id]
        for condition, value in (("parent_id = ?", parent_id), (f"{_LAST_ID} > ?", sent_after)):
            if value is not None:
                source += f" AND {condition}"
                parameters.append(value)
        return await self._ids("id", f"{source} ORDER BY id", *parameters)

    async def archived_thread_ids(
        self, parent_ids: Iterable[int], moderated_ids: Iterable[int], user_id: int
    ) -> list[int]:
        parents, moderated = list(parent_ids), list(moderated_ids)

        def read(connection: Connection) -> list[int]:
            below, parent_parameter = connection.among("parent_id", parents)
            is_moderated, moderated_parameter = connection.among("+parent_id", moderated)
            source = (
                f"FROM channels WHERE {below} AND archived = 1 AND NOT {IS_DELETED}"
                f" AND (type <> 12 OR {is_moderated} OR {_JOINED})"
            )
            parameters = (parent_parameter, moderated_parameter, user_id)
            return [row[0] for row in connection.bulk(["id"], source, parameters)]

        return await self._database.read(read)

    async def thread_counts(self, channel_ids: Iterable[int]) -> list[ThreadCount]:
        wanted = list(channel_ids)

        def read(connection: Connection) -> list[ThreadCount]:
            condition, ids = connection.among("thread_id", wanted)
            return THREAD_COUNTS.many(connection, f"WHERE {condition}", (ids,))

        return await self._database.read(read)

    async def thread_memberships(self, user_id: int) -> list[ThreadMember]:
        return await self._many(THREAD_MEMBERS, "WHERE user_id = ? ORDER BY thread_id", user_id)

    async def threads_joined_by(
        self, guild_id: int, user_ids: Iterable[int]
    ) -> list[tuple[int, int]]:
        wanted = list(user_ids)

        def read(connection: Connection) -> list[tuple[int, int]]:
            condition, ids = connection.among("user_id", wanted)
            rest = f"WHERE {condition} AND guild_id = ? ORDER BY user_id, thread_id"
            found = THREAD_MEMBERS.many(connection, rest, (ids, guild_id))
            return [(each.thread_id, each.user_id) for each in found]

        return await self._database.read(read)

    async def guilds_with_idle_threads(self, wall_ms: int) -> list[int]:
        limit = "CAST(? AS BIGINT) - auto_archive_duration * 60000"
        source = (
            f"FROM channels WHERE archived = 0 AND {IS_THREAD} AND flags & {PINNED} = 0"
            f" AND archive_changed_ms <= {limit} AND ({_LAST_ID} >> 22) + {EPOCH_MS} <= {limit}"
            f" AND NOT {hidden('channels.id')} GROUP BY guild_id ORDER BY guild_id"
        )
        return await self._ids("guild_id", source, wall_ms, wall_ms)
