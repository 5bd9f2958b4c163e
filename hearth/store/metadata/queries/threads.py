"""Threads in SQL: rows of `channels`, with their members and counters."""

from collections.abc import Iterable, Sequence
from itertools import islice
from typing import get_args

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.guilds.channels import ArchiveMinutes, Channel
from hearth.core.ids import EPOCH_MS, first_id
from hearth.core.messages.search.titles import TitleCriteria
from hearth.core.text.words import PHRASE_BREAK, fold, search_terms, signed_words
from hearth.core.threads.models import PINNED, Thread, ThreadCount, ThreadFilter, ThreadMember
from hearth.core.threads.similarity import rank_similar
from hearth.store.metadata.base import BaseQueries, in_partitions
from hearth.store.metadata.name_search import name_condition
from hearth.store.metadata.queries.channels import CHANNELS, IS_DELETED, IS_THREAD, is_hidden_sql
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection, Value

THREAD_MEMBERS = Table(ThreadMember, "thread_members", ["thread_id", "user_id"])
THREAD_COUNTS = Table(
    ThreadCount, "thread_counts", ["thread_id"], parents=[("channels", "thread_id")]
)

HAS_TAG = "replace(replace(applied_tags, '[', ','), ']', ',') LIKE ?"
"""Its parameter is `%,ID,%`."""

_ADMITS = (
    "EXISTS (SELECT 1 FROM thread_members WHERE thread_id = channels.id AND user_id = ?"
    " AND (channels.contact = 0 OR user_id = channels.owner_id))"
)
_LAST_ID = "coalesce((SELECT last_id FROM thread_counts WHERE thread_id = channels.id), 0)"
_SENT_AFTER = "id IN (SELECT thread_id FROM thread_counts WHERE last_id > ?)"
_REPLIED = (
    "CASE WHEN is_summarized = 0 THEN messages > 0"
    " ELSE other_reply_id <> 0 OR last_author_id NOT IN (0, channels.owner_id) END"
)
_HAS_COUNT = "EXISTS (SELECT 1 FROM thread_counts WHERE thread_id = channels.id AND"
_IS_PAGE = (
    "EXISTS (SELECT 1 FROM pages WHERE pages.channel_id = channels.id"
    " AND pages.message_id = channels.id AND pages.title IS NOT NULL)"
)
_STATUSES = {
    "solved": f"{_HAS_COUNT} solved = 1)",
    "open": f"NOT {_HAS_COUNT} solved = 1) AND NOT {_IS_PAGE}",
    "unanswered": f"NOT {_HAS_COUNT} (solved = 1 OR {_REPLIED})) AND NOT {_IS_PAGE}",
}
_IS_MERGED = (
    "locked = 1 AND EXISTS (SELECT 1 FROM message_locations m"
    " WHERE m.id = channels.id AND m.channel_id <> channels.id)"
)
_LAST_ACTIVE_ID = f"CASE WHEN {_IS_MERGED} THEN 0 ELSE {_LAST_ID} END"
"""The notice of a merge is no activity."""
# `>> 22` and `<< 22` convert between IDs and milliseconds (core/ids.py).
_ORDERS = {
    "archive_time": "archive_changed_ms",
    "creation_time": "created_at_ms",
    "last_message_time": (
        f"coalesce(nullif({_LAST_ACTIVE_ID}, 0), (created_at_ms - {EPOCH_MS}) << 22)"
    ),
}


def assemble_threads(connection: SqlConnection, channels: Sequence[Channel]) -> list[Thread]:
    """Return stored threads with their members and counters, in the given order."""
    if not channels:
        return []
    condition, ids = connection.in_condition("thread_id", [row.id for row in channels])
    count_rows = THREAD_COUNTS.request_many(connection, f"WHERE {condition}", (ids,))
    members = THREAD_MEMBERS.request_many(connection, f"WHERE {condition}", (ids,))
    counts = {row.thread_id: row for row in count_rows()}
    threads = {
        row.id: Thread(row, {}, counts.get(row.id) or ThreadCount(thread_id=row.id))
        for row in channels
    }
    for member in members():
        threads[member.thread_id].members[member.user_id] = member
    return list(threads.values())


def _filter_sql(connection: SqlConnection, criteria: ThreadFilter) -> tuple[str, list[Value]]:
    """Return the condition for a filter, and its parameters."""
    conditions: list[str] = [IS_THREAD, f"NOT {IS_DELETED}"]
    parameters: list[Value] = []
    if criteria.private is not None:
        conditions.append("type = 12" if criteria.private else "type <> 12")
    filters: list[tuple[str, Value]] = [
        ("parent_id = ?", criteria.parent_id),
        (f"(type <> 12 OR {_ADMITS})", criteria.member_id),
        (f"(type <> 12 OR {_ADMITS})", criteria.sponsor_id),
        ("archived = ?", None if criteria.archived is None else int(criteria.archived)),
        ("archive_changed_ms < ?", criteria.archived_before_ms),
        ("id < ?", criteria.before),
        ("id > ?", criteria.after),
    ]
    for condition, value in filters:
        if value is not None:
            conditions.append(condition)
            parameters.append(value)
    if criteria.status:
        conditions.append(_STATUSES[criteria.status])
    if criteria.tags:
        joined = (" AND " if criteria.all_tags else " OR ").join([HAS_TAG] * len(criteria.tags))
        conditions.append(f"({joined})")
        parameters += [f"%,{tag_id},%" for tag_id in criteria.tags]
    where = f"WHERE {' AND '.join(conditions)}"
    name_clause, values = name_condition(
        connection, search_terms(criteria.name), "name_words", id="id",
        source=f"FROM channels {where}", parameters=parameters, key=_strip_separators,
    )  # fmt: skip
    sign_clause, signs = name_condition(
        connection, signed_words(criteria.name), "name", id="id",
        source=f"FROM channels {where}", parameters=parameters,
    )  # fmt: skip
    matches = f"{name_clause} AND {sign_clause}"
    parameters += [*values, *signs]
    if criteria.any_name_ids:
        among, ids = connection.in_condition("+id", criteria.any_name_ids)
        matches = f"(({matches}) OR {among})"
        parameters.append(ids)
    return f"{where} AND {matches}", parameters


def _strip_separators(name_words: str) -> str:
    """Return folded words without their separators, which earlier versions placed differently."""
    return fold(name_words).replace(" ", "").replace("'", "").replace(PHRASE_BREAK, "")


class ThreadQueries(BaseQueries):
    """Queries for threads."""

    async def threads(
        self, guild_id: int, thread_ids: Iterable[int], *, deleted: bool = False
    ) -> list[Thread]:
        """Return those of a guild's threads that have these IDs, by ID."""
        requested = list(thread_ids)
        not_deleted = "" if deleted else f" AND NOT {IS_DELETED}"

        def read(connection: SqlConnection) -> list[Thread]:
            condition, ids = connection.in_condition("id", requested)
            # The plus keeps SQLite from walking through all channels of the guild.
            clause = f"WHERE {condition} AND +guild_id = ? AND {IS_THREAD}{not_deleted} ORDER BY id"
            return assemble_threads(connection, CHANNELS.many(connection, clause, (ids, guild_id)))

        return await self._database.read(read, consistent=True)

    async def find_threads(
        self, criteria: ThreadFilter, limit: int, offset: int = 0
    ) -> list[Thread]:
        """Return a page of matching threads, in the filter's order."""
        direction = "ASC" if criteria.ascending else "DESC"
        # The plus keeps SQLite from walking through all threads to find the few private ones.
        columns = [_ORDERS[criteria.sort_by], "id"] if criteria.sort_by != "id" else ["+id"]
        order = [f"flags & {PINNED} DESC"] if criteria.pinned_first else []
        order += [f"{row} {direction}" for row in columns]
        clause = f"ORDER BY {', '.join(order)} LIMIT ? OFFSET ?"

        def read(connection: SqlConnection) -> list[Thread]:
            where, parameters = _filter_sql(connection, criteria)
            rows = CHANNELS.few(connection, f"{where} {clause}", (*parameters, limit, offset))
            return assemble_threads(connection, rows)

        return await self._database.read(read, consistent=True)

    async def find_similar_threads(self, criteria: ThreadFilter, title: str) -> list[int]:
        """Return the IDs of the matching threads whose names resemble a title, best first."""

        def read(connection: SqlConnection) -> list[int]:
            where, parameters = _filter_sql(connection, criteria)
            rows = connection.bulk(["id", "name_words"], f"FROM channels {where}", parameters)
            return rank_similar(title, [(row[0], row[1]) for row in rows])

        # An ordinary read shares its thread with short ones, which would wait for the ranking.
        return await self._database.read(read, consistent=True)

    async def find_titles(self, criteria: TitleCriteria, limit: int) -> list[int]:
        """Return the IDs of the first threads whose names match a message search."""

        def read(connection: SqlConnection) -> list[int]:
            among, ids = connection.in_condition("id", criteria.thread_ids)
            source = f"FROM channels WHERE {among}"
            # SQL finds the names that contain the words anywhere, and Python decides.
            contains, values = name_condition(
                connection, criteria.substrings(), "name_words", id="id",
                source=source, parameters=[ids], key=_strip_separators,
            )  # fmt: skip
            columns = "id", "owner_id", "name"
            rows = connection.bulk(columns, f"{source} AND {contains}", (ids, *values))
            ordered = sorted(rows, key=lambda row: row[0], reverse=not criteria.messages.ascending)
            if criteria.match_part:
                ordered.sort(key=lambda row: len(row[2]))
            return [*islice((row[0] for row in ordered if criteria.matches(*row)), limit)]

        return await self._database.read(read)

    async def count_threads(self, criteria: ThreadFilter) -> int:
        """Count the matching threads."""

        def read(connection: SqlConnection) -> int:
            where, parameters = _filter_sql(connection, criteria)
            return connection.all(f"SELECT count(*) FROM channels {where}", parameters)[0][0]  # noqa: S608

        return await self._database.read(read)

    async def thread_ids(
        self, guild_id: int, parent_id: int | None = None, *, sent_after: int | None = None
    ) -> list[int]:
        """Return the IDs of all threads of a guild or of one of its channels, ascending.

        With `sent_after`, only threads count that ever had a message with a greater ID.
        """
        # The narrowest filter comes first. A plus keeps the database from using another's index.
        filters = {_SENT_AFTER: sent_after, "parent_id = ?": parent_id, "guild_id = ?": guild_id}
        used = {condition: value for condition, value in filters.items() if value is not None}
        source = f"FROM channels WHERE {IS_THREAD} AND {' AND +'.join(used)} ORDER BY id"
        return await self._ids("id", source, *used.values())

    async def archived_thread_ids(
        self, parent_ids: Iterable[int], moderated_ids: Iterable[int], user_id: int
    ) -> list[int]:
        """Return the IDs of the archived threads of some channels that a user sees.

        Private threads count if the user has joined them, or if their channel is `moderated`.
        """
        parents, moderated = list(parent_ids), list(moderated_ids)

        def read(connection: SqlConnection) -> list[int]:
            below, parent_parameter = connection.in_condition("parent_id", parents)
            is_moderated, moderated_parameter = connection.in_condition("+parent_id", moderated)
            source = (
                f"FROM channels WHERE {below} AND archived = 1 AND NOT {IS_DELETED}"
                f" AND (type <> 12 OR {is_moderated} OR {_ADMITS})"
            )
            parameters = (parent_parameter, moderated_parameter, user_id)
            return [row[0] for row in connection.bulk(["id"], source, parameters)]

        return await self._database.read(read)

    async def thread_counts(self, channel_ids: Iterable[int]) -> list[ThreadCount]:
        """Return the counters of those channels that are threads."""
        requested = list(channel_ids)

        def read(connection: SqlConnection) -> list[ThreadCount]:
            condition, ids = connection.in_condition("thread_id", requested)
            return THREAD_COUNTS.many(connection, f"WHERE {condition}", (ids,))

        return await self._database.read(read)

    async def thread_memberships(self, user_id: int) -> list[ThreadMember]:
        """Return a user's memberships in active and archived threads, by thread ID."""
        return await self._many(THREAD_MEMBERS, "WHERE user_id = ? ORDER BY thread_id", user_id)

    async def threads_joined_by(
        self, guild_id: int, user_ids: Iterable[int]
    ) -> list[tuple[int, int]]:
        """Return the memberships of these members, as pairs of a thread's and a user's ID."""
        requested = list(user_ids)

        def read(connection: SqlConnection) -> list[tuple[int, int]]:
            condition, ids = connection.in_condition("user_id", requested)
            clause = f"WHERE {condition} AND guild_id = ? ORDER BY user_id, thread_id"
            memberships = THREAD_MEMBERS.many(connection, clause, (ids, guild_id))
            return [(row.thread_id, row.user_id) for row in memberships]

        return await self._database.read(read)

    async def guilds_with_idle_threads(
        self, wall_ms: int, partitions: PartitionFilter = None
    ) -> list[int]:
        """Return the guilds with active threads that are due to be archived, ascending."""
        limit = "CAST(? AS BIGINT) - auto_archive_duration * 60000"
        # The first ID that keeps a thread active, for each duration.
        durations = get_args(ArchiveMinutes)
        cases = " ".join(f"WHEN {minutes} THEN CAST(? AS BIGINT)" for minutes in durations)
        first_active = f"CASE auto_archive_duration {cases} END"
        ids = [first_id(wall_ms - minutes * 60_000 + 1) for minutes in durations]
        source = (
            f"FROM channels WHERE archived = 0 AND {IS_THREAD} AND flags & {PINNED} = 0"
            f" AND {in_partitions('guild_id', partitions)}"
            f" AND archive_changed_ms <= {limit} AND {_LAST_ID} < {first_active}"
            f" AND NOT {is_hidden_sql('channels.id')} GROUP BY guild_id ORDER BY guild_id"
        )
        return await self._ids("guild_id", source, wall_ms, *ids)
