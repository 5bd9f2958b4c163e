"""SQL for erasing leftover copies of deleted data."""

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from itertools import chain

from hearth.core.guilds.audit_log import AuditAction as A
from hearth.core.guilds.channels import Channel
from hearth.core.imports.claims.models import ImportedAuthor
from hearth.core.messages.erasure.models import (
    DELETED_NAME,
    ErasedMessage,
    Erasure,
    MessageCopy,
    RetainedTitle,
)
from hearth.core.messages.erasure.redaction import (
    redact_action,
    redact_audit_entry,
    redact_bystanders,
    redact_report,
)
from hearth.core.messages.models import Message
from hearth.core.moderation.reports.models import Report
from hearth.core.users.auth.models import DELETED
from hearth.store.metadata.base import IN_LIVE_GUILD, BaseQueries, Row
from hearth.store.metadata.queries.audit_log import AUDIT_LOG
from hearth.store.metadata.queries.channels import CHANNELS, IS_THREAD, is_hidden_sql
from hearth.store.metadata.queries.claims import AUTHORS
from hearth.store.metadata.queries.reports import REPORTS
from hearth.store.metadata.queries.undo import ACTIONS
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection, Value

COPIES = Table(
    MessageCopy,
    "copies",
    ["channel_id", "id"],
    parents=[("channels", "channel_id"), ("channels", "source_channel_id")],
)
KEPT_TITLES = Table(RetainedTitle, "kept_titles", ["thread_id"])
ERASURES = Table(Erasure, "erasures", ["user_id"], monotonic="state")
ERASED_MESSAGES = Table(ErasedMessage, "erased_messages", ["channel_id", "id"])

ERASURE_TABLES = (COPIES, KEPT_TITLES, ERASURES, ERASED_MESSAGES)

_ABOUT_THREAD = f"action_type BETWEEN {A.THREAD_CREATE} AND {A.THREAD_DELETE}"
_ABOUT_VOICE = (
    f"(action_type BETWEEN {A.STAGE_INSTANCE_CREATE} AND {A.STAGE_INSTANCE_DELETE}"
    f" OR action_type = {A.VOICE_CHANNEL_STATUS_UPDATE})"
)

_STALE = (
    "source_channel_id IS NULL",
    "hidden = 0 AND source_channel_id IN (SELECT channel_id FROM deleted_channels UNION ALL"
    " SELECT id FROM channels WHERE parent_id IN (SELECT channel_id FROM deleted_channels))",
    "hidden = 0 AND source_channel_id IN"
    " (SELECT id FROM channels WHERE guild_id IN (SELECT guild_id FROM deleted_guilds))",
    f"hidden = 1 AND NOT {is_hidden_sql('copies.source_channel_id')}",
)


class ErasureQueries(BaseQueries):
    """Finds and redacts copies. Each redaction is one transaction, so no update is lost."""

    async def message_copy(self, channel_id: int, id: int) -> MessageCopy | None:
        """Return the source of a message that is, or was, a copy."""
        return await self._one(COPIES, "channel_id = ? AND id = ?", channel_id, id)

    async def copies_of(self, source_ids: Collection[int]) -> list[MessageCopy]:
        """Return the copies of these messages or threads."""
        return await self._select_in(COPIES, "source_id", source_ids)

    async def list_copies_after(self, channel_id: int, id: int, limit: int) -> list[MessageCopy]:
        """Return a page of all copies, in the order of their keys."""
        clause = "WHERE (channel_id, id) > (?, ?) ORDER BY channel_id, id LIMIT ?"
        return await self._many(COPIES, clause, channel_id, id, limit)

    async def list_reports_after(self, report_id: int, limit: int) -> list[Report]:
        """Return a page of all reports, oldest first."""
        return await self._many(REPORTS, "WHERE id > ? ORDER BY id LIMIT ?", report_id, limit)

    async def list_open_reports_in(self, channel_ids: Collection[int]) -> list[Report]:
        """Return the open reports about messages in these channels."""

        def read(connection: SqlConnection) -> list[Report]:
            inside, ids = connection.in_condition("channel_id", channel_ids)
            return REPORTS.many(connection, f"WHERE {inside} AND decided_at_ms IS NULL", [ids])

        return await self._database.read(read) if channel_ids else []

    async def redact_bystanders(
        self, report_id: int, current: Mapping[int, Message | None]
    ) -> None:
        """Apply `redact_bystanders` to a stored report."""
        change = partial(redact_bystanders, current=current)
        await self._database.write(lambda c: _rewrite(c, REPORTS, change, "id = ?", [report_id]))

    async def stale_copies(self, limit: int) -> list[MessageCopy]:
        """Return copies whose source channel was deleted, erased or restored since their update."""
        for condition in _STALE:
            if copies := await self._many(COPIES, f"WHERE {condition} LIMIT ?", limit):
                return copies
        return []

    async def threads_started_by(self, guild_id: int, user_ids: Collection[int]) -> list[int]:
        """Return the threads of these users, including archived and deleted ones."""
        # The plus keeps SQLite from walking through all threads of the guild in their order.
        return await self._select_from_threads(
            "id", user_ids, "AND guild_id = ? ORDER BY +id", guild_id
        )

    async def guilds_with_threads_by(self, user_ids: Collection[int]) -> list[int]:
        """Return the guilds in which these users have started threads."""
        return await self._select_from_threads("guild_id", user_ids, "GROUP BY guild_id")

    async def has_retained_replies(self, thread_id: int, owner_id: int) -> bool:
        """Return whether an undo can bring back a page, or someone else's message, in a thread."""
        statement = (
            "SELECT 1 FROM kept_messages WHERE channel_id = ? AND (coalesce(author_id, 0) <> ?"
            " OR EXISTS (SELECT 1 FROM pages p"
            " WHERE p.channel_id = kept_messages.channel_id AND p.message_id = kept_messages.id))"
        )
        return await self._value(statement, thread_id, owner_id) is not None

    async def retained_titles(self, action_ids: Collection[int]) -> list[RetainedTitle]:
        """Return the titles that these actions have removed."""
        return await self._select_in(KEPT_TITLES, "action_id", action_ids)

    async def open_dms_with(self, user_id: int) -> list[tuple[int, Channel]]:
        """Return (user ID, channel) for everyone who has their DM with this user open."""
        columns = ["other.user_id", *(f"c.{name}" for name in CHANNELS.columns)]
        source = (
            "FROM recipients own JOIN channels c ON c.id = own.channel_id"
            " JOIN recipients other ON other.channel_id = c.id AND other.user_id <> own.user_id"
            " JOIN users u ON u.id = other.user_id"
            " WHERE own.user_id = ? AND c.pair IS NOT NULL AND other.open = 1 AND u.bot = 0"
        )
        rows = await self._database.read(lambda c: c.bulk(columns, source, (user_id,)))
        return [(row[0], CHANNELS.from_row(row[1:])) for row in rows]

    async def erasure_states(self) -> dict[int, int]:
        """Return the `Erasure.state` of each deleted account, or 0 if it has none."""
        source = f"FROM accounts LEFT JOIN erasures USING (user_id) WHERE disabled = {DELETED}"
        rows = await self._database.read(lambda c: c.bulk(["user_id", "state"], source))
        return {user_id: state or 0 for user_id, state in rows}

    async def objecting_authors(self) -> list[ImportedAuthor]:
        """Return imported authors whose objection asks for more than has been done."""
        subquery = "SELECT o.state FROM objections o WHERE o.mark = imported_authors.mark"
        has_objected = "mark IN (SELECT mark FROM objections)"
        return await self._many(AUTHORS, f"WHERE {has_objected} AND state < ({subquery})")

    async def redact_user(self, user_id: int, *, purge: bool) -> None:
        """Erase a user's names in moderation records, and with `purge` what they wrote."""

        def write(connection: SqlConnection) -> None:
            about = f"target_id = ? AND action_type = {A.MEMBER_UPDATE}"
            _redact_entries(connection, {"nick"}, about, [user_id])
            _rewrite(connection, ACTIONS, redact_action, about, [user_id])
            redacted = partial(redact_report, user_id=user_id, purge=purge)
            quoted = (
                "id IN (SELECT id FROM reports WHERE user_id = ?"
                " UNION SELECT report_id FROM report_authors WHERE author_id = ?)"
            )
            _rewrite(connection, REPORTS, redacted, quoted, [user_id, user_id])
            connection.execute(
                "UPDATE copies SET source_channel_id = NULL WHERE source_id = ?", [user_id]
            )
            # A sanction may have paused these, and only a visible guild can tell.
            for table, column in (("invites", "inviter_id"), ("webhooks", "user_id")):
                hidden = f"{column} = ? AND NOT {IN_LIVE_GUILD}"
                connection.execute(f"DELETE FROM {table} WHERE {hidden}", [user_id])  # noqa: S608
            if titles := KEPT_TITLES.many(connection, "WHERE user_id = ?", [user_id]):
                redact_thread_titles(connection, [title.thread_id for title in titles])
                KEPT_TITLES.delete(connection, titles)
            if purge:
                written = f"user_id = ? AND ({_ABOUT_THREAD} OR {_ABOUT_VOICE})"
                _redact_entries(connection, {"name", "topic", "status"}, written, [user_id])

        await self._database.write(write)

    async def redact_titles(self, thread_ids: Collection[int] | None) -> None:
        """Erase the titles of threads in moderation records. None means all erased threads."""
        if thread_ids is None:
            exists = "EXISTS (SELECT 1 FROM channels c WHERE c.id = audit_log.target_id)"
            source = f"FROM audit_log WHERE {_ABOUT_THREAD} AND NOT {exists}"
            thread_ids = await self._ids("target_id", source)
        if thread_ids:
            await self._database.write(partial(redact_thread_titles, thread_ids=thread_ids))

    async def _select_in(self, table: Table[Row], column: str, ids: Collection[int]) -> list[Row]:
        if not ids:
            return []
        groups = await self._database.read(lambda c: table.group_by(c, column, ids))
        return [*chain.from_iterable(groups.values())]

    async def _select_from_threads(
        self, column: str, owner_ids: Collection[int], rest: str, *parameters: Value
    ) -> list[int]:
        def read(connection: SqlConnection) -> list[int]:
            owned, ids = connection.in_condition("owner_id", owner_ids)
            source = f"FROM channels WHERE {IS_THREAD} AND {owned} {rest}"
            return [id for (id,) in connection.bulk([column], source, (ids, *parameters))]

        return await self._database.read(read)


def redact_thread_titles(connection: SqlConnection, thread_ids: Collection[int]) -> None:
    """Erase the titles of threads in audit log entries and reports."""
    about, ids = connection.in_condition("target_id", thread_ids)
    _redact_entries(connection, {"name"}, f"{about} AND {_ABOUT_THREAD}", [ids])
    inside, ids = connection.in_condition("channel_id", thread_ids)
    connection.execute(
        f"UPDATE reports SET channel_name = ? WHERE {inside} AND parent_id IS NOT NULL",  # noqa: S608
        [DELETED_NAME, ids],
    )


def _redact_entries(
    connection: SqlConnection, keys: set[str], where: str, parameters: Sequence[Value]
) -> None:
    _rewrite(connection, AUDIT_LOG, partial(redact_audit_entry, keys=keys), where, parameters)


def _rewrite(
    connection: SqlConnection,
    table: Table[Row],
    change: Callable[[Row], Row],
    where: str,
    parameters: Sequence[Value],
) -> None:
    table.lock(connection, where, parameters)
    rows = table.many(connection, f"WHERE {where}", parameters)
    table.save(connection, [after for row in rows if (after := change(row)) != row])
