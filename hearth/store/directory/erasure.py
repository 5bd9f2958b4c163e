"""Copies of deleted things in SQL."""

from collections.abc import Callable, Collection, Sequence
from functools import partial
from itertools import chain

from hearth.core.erasure import redacted_action, redacted_entry, redacted_report
from hearth.core.models.accounts import DELETED
from hearth.core.models.audit import AuditAction as A
from hearth.core.models.authors import ImportedAuthor
from hearth.core.models.channels import Channel
from hearth.core.models.erasure import DELETED_NAME, Copy, Erasure, KeptTitle
from hearth.store.directory.audit import AUDIT_LOG
from hearth.store.directory.authors import AUTHORS
from hearth.store.directory.channels import CHANNELS, IS_THREAD, hidden
from hearth.store.directory.queries import Queries, Row
from hearth.store.directory.reports import REPORTS
from hearth.store.directory.tables import Table
from hearth.store.directory.undo import ACTIONS
from hearth.store.sql.database import Connection, Value

COPIES = Table(
    Copy,
    "copies",
    ["channel_id", "id"],
    follows=[("channels", "channel_id"), ("channels", "source_channel_id")],
)
KEPT_TITLES = Table(KeptTitle, "kept_titles", ["thread_id"])
ERASURES = Table(Erasure, "erasures", ["user_id"], grows="state")

ERASURE_TABLES = (COPIES, KEPT_TITLES, ERASURES)

_ANY_GUILD = "guild_id IN (SELECT id FROM guilds)"
"""Always true. It lets a query use an index that begins with the guild."""

_ABOUT_THREAD = f"action_type BETWEEN {A.THREAD_CREATE} AND {A.THREAD_DELETE}"
_ABOUT_VOICE = (
    f"(action_type BETWEEN {A.STAGE_INSTANCE_CREATE} AND {A.STAGE_INSTANCE_DELETE}"
    f" OR action_type = {A.VOICE_CHANNEL_STATUS_UPDATE})"
)

_STALE = (
    "source_channel_id IS NULL",
    "hidden = 0 AND source_channel_id IN (SELECT channel_id FROM deleted_channels UNION ALL"
    " SELECT id FROM channels WHERE parent_id IN (SELECT channel_id FROM deleted_channels))",
    f"hidden = 1 AND NOT {hidden('copies.source_channel_id')}",
)


class ErasureQueries(Queries):
    """Reads of copies, and redactions. Each redaction is one transaction, so it loses no change."""

    async def copies_of(self, source_ids: Collection[int]) -> list[Copy]:
        return await self._having(COPIES, "source_id", source_ids)

    async def stale_copies(self, limit: int) -> list[Copy]:
        for condition in _STALE:
            if found := await self._many(COPIES, f"WHERE {condition} LIMIT ?", limit):
                return found
        return []

    async def threads_started_by(self, guild_id: int, user_ids: Collection[int]) -> list[int]:
        return await self._of_threads("id", user_ids, "AND guild_id = ? ORDER BY id", guild_id)

    async def guilds_with_threads_by(self, user_ids: Collection[int]) -> list[int]:
        return await self._of_threads("guild_id", user_ids, "GROUP BY guild_id")

    async def has_kept_replies(self, thread_id: int, owner_id: int) -> bool:
        statement = (
            "SELECT 1 FROM kept_messages WHERE channel_id = ? AND coalesce(author_id, 0) <> ?"
        )
        return await self._value(statement, thread_id, owner_id) is not None

    async def kept_titles(self, action_ids: Collection[int]) -> list[KeptTitle]:
        return await self._having(KEPT_TITLES, "action_id", action_ids)

    async def dms_showing(self, user_id: int) -> list[tuple[int, Channel]]:
        columns = ["other.user_id", *(f"c.{name}" for name in CHANNELS.columns)]
        source = (
            "FROM recipients own JOIN channels c ON c.id = own.channel_id"
            " JOIN recipients other ON other.channel_id = c.id AND other.user_id <> own.user_id"
            " JOIN users u ON u.id = other.user_id"
            " WHERE own.user_id = ? AND c.pair IS NOT NULL AND other.open = 1 AND u.bot = 0"
        )
        rows = await self._database.read(lambda c: c.bulk(columns, source, (user_id,)))
        return [(row[0], CHANNELS.struct_of(row[1:])) for row in rows]

    async def erasure_states(self) -> dict[int, int]:
        source = f"FROM accounts LEFT JOIN erasures USING (user_id) WHERE disabled = {DELETED}"
        rows = await self._database.read(lambda c: c.bulk(["user_id", "state"], source))
        return {user_id: state or 0 for user_id, state in rows}

    async def objecting_authors(self) -> list[ImportedAuthor]:
        wanted = "SELECT o.state FROM objections o WHERE o.mark = imported_authors.mark"
        return await self._many(AUTHORS, f"WHERE state < ({wanted})")

    async def redact_user(self, user_id: int, *, purge: bool) -> None:
        def write(connection: Connection) -> None:
            about = f"{_ANY_GUILD} AND target_id = ? AND action_type = {A.MEMBER_UPDATE}"
            _redact_entries(connection, {"nick"}, about, [user_id])
            _rewrite(connection, ACTIONS, redacted_action, about, [user_id])
            redacted = partial(redacted_report, user_id=user_id, purge=purge)
            quoted = "user_id = ? OR context LIKE ?"
            _rewrite(connection, REPORTS, redacted, quoted, [user_id, f"%{user_id}%"])
            connection.execute(
                "UPDATE copies SET source_channel_id = NULL WHERE source_id = ?", [user_id]
            )
            if kept := KEPT_TITLES.many(connection, "WHERE user_id = ?", [user_id]):
                _redact_titles(connection, [title.thread_id for title in kept])
                KEPT_TITLES.delete(connection, kept)
            if purge:
                written = f"user_id = ? AND ({_ABOUT_THREAD} OR {_ABOUT_VOICE})"
                _redact_entries(connection, {"name", "topic", "status"}, written, [user_id])

        await self._database.write(write)

    async def redact_titles(self, thread_ids: Collection[int] | None) -> None:
        if thread_ids is None:
            exists = "EXISTS (SELECT 1 FROM channels c WHERE c.id = audit_log.target_id)"
            source = f"FROM audit_log WHERE {_ABOUT_THREAD} AND NOT {exists}"
            thread_ids = await self._ids("target_id", source)
        if thread_ids:
            await self._database.write(partial(_redact_titles, thread_ids=thread_ids))

    async def _having(self, table: Table[Row], column: str, ids: Collection[int]) -> list[Row]:
        if not ids:
            return []
        found = await self._database.read(lambda c: table.by(c, column, ids))
        return [*chain.from_iterable(found.values())]

    async def _of_threads(
        self, column: str, owner_ids: Collection[int], rest: str, *parameters: Value
    ) -> list[int]:
        def read(connection: Connection) -> list[int]:
            owned, ids = connection.among("owner_id", owner_ids)
            source = f"FROM channels WHERE {IS_THREAD} AND {owned} {rest}"
            return [id for (id,) in connection.bulk([column], source, (ids, *parameters))]

        return await self._database.read(read)


def _redact_titles(connection: Connection, thread_ids: Collection[int]) -> None:
    about, ids = connection.among("target_id", thread_ids)
    _redact_entries(connection, {"name"}, f"{_ANY_GUILD} AND {about} AND {_ABOUT_THREAD}", [ids])
    inside, ids = connection.among("channel_id", thread_ids)
    connection.execute(
        f"UPDATE reports SET channel_name = ? WHERE {inside} AND parent_id IS NOT NULL",  # noqa: S608
        [DELETED_NAME, ids],
    )


def _redact_entries(
    connection: Connection, keys: set[str], where: str, parameters: Sequence[Value]
) -> None:
    _rewrite(connection, AUDIT_LOG, partial(redacted_entry, keys=keys), where, parameters)


def _rewrite(
    connection: Connection,
    table: Table[Row],
    change: Callable[[Row], Row],
    where: str,
    parameters: Sequence[Value],
) -> None:
    rows = table.many(connection, f"WHERE {where}", parameters)
    table.save(connection, [after for row in rows if (after := change(row)) != row])
