"""SQL for the operator's counts, lists and log."""

from collections.abc import Collection

from hearth.core.backups.restrictions import KeptRestriction, NamedRestriction
from hearth.core.operator.maintenance import StatisticsSample, StoredSettings
from hearth.core.operator.models import Alert, OperatorLogEntry
from hearth.core.operator.ports import AccountListRow, GuildListRow, OperatorListRow, ServerTotals
from hearth.store.metadata.base import IN_LIVE_GUILD, BaseQueries, is_live_sql
from hearth.store.metadata.queries.channels import IS_DELETED, is_hidden_sql
from hearth.store.metadata.tables import Table

OPERATOR_LOG = Table(OperatorLogEntry, "operator_log", ids=["id"])
ALERTS = Table(Alert, "alerts", ["key"])
KEPT_RESTRICTIONS = Table(KeptRestriction, "kept_restrictions")
STORED_SETTINGS = Table(StoredSettings, "stored_settings")
STATISTICS = Table(StatisticsSample, "figures", ["step_s", "slot"])

_TOTALS = ", ".join(
    f"(SELECT {what})"
    for what in (
        "count(*) FROM users WHERE bot = 0 AND guest = 0 AND imported_in IS NULL",
        "count(*) FROM users WHERE bot = 1 AND imported_in IS NULL",
        f"count(*) FROM guilds WHERE {is_live_sql('id')}",
        "count(*) FROM channels WHERE type NOT BETWEEN 10 AND 12"
        f" AND NOT {IS_DELETED} AND {IN_LIVE_GUILD}",
        f"count(*) FROM members WHERE guest_channel_id IS NULL AND {IN_LIVE_GUILD}",
        f"count(*) FROM invites WHERE {IN_LIVE_GUILD}",
        f"count(*) FROM bans WHERE {IN_LIVE_GUILD}",
        "count(*) FROM attachments",
        "coalesce(sum(size), 0) FROM attachments",
    )
)

_FILES = "FROM channels c JOIN attachments a ON a.channel_id = c.id WHERE c.guild_id = g.id"

FILE_BYTES = f"(SELECT coalesce(sum(a.size), 0) {_FILES})"
"""Total file size of guild `g`."""

GUILD_ROW_COLUMNS = [
    "g.id",
    "g.name",
    "g.owner_id",
    "(SELECT count(*) FROM members m WHERE m.guild_id = g.id AND m.guest_channel_id IS NULL)",
    "(SELECT count(*) FROM channels c WHERE c.guild_id = g.id AND c.archived = 0"  # noqa: S608
    f" AND c.type NOT BETWEEN 10 AND 12 AND NOT {is_hidden_sql('c.id')})",
    f"(SELECT count(*) {_FILES})",
    FILE_BYTES,
]
"""The columns of a `GuildListRow` for the guild `g`."""


class OperatorQueries(BaseQueries):
    """Operator queries."""

    async def totals(self) -> ServerTotals:
        """Return server-wide counts."""
        row = await self._database.read(lambda c: c.one(f"SELECT {_TOTALS}"))
        assert row is not None
        return ServerTotals(*map(int, row))

    async def accounts_after(self, after: int, limit: int, *, bots: bool) -> list[AccountListRow]:
        """Return up to `limit` users, or bots, with IDs above `after`, by ID."""
        columns = ["u.id", "u.username", "coalesce(a.disabled, 0)"]
        source = (
            "FROM users u LEFT JOIN accounts a ON a.user_id = u.id"
            f" WHERE u.id > ? AND u.bot = {bots:d} AND u.imported_in IS NULL"
            " AND u.guest = 0 ORDER BY u.id LIMIT ?"
        )
        rows = await self._database.read(lambda c: c.bulk(columns, source, (after, limit)))
        return [AccountListRow(id, name, bots, disabled) for id, name, disabled in rows]

    async def guilds_after(self, after: int, limit: int) -> list[GuildListRow]:
        """Return up to `limit` guilds with IDs above `after`, by ID."""
        source = f"FROM guilds g WHERE g.id > ? AND {is_live_sql('g.id')} ORDER BY g.id LIMIT ?"
        rows = await self._database.read(
            lambda c: c.bulk(GUILD_ROW_COLUMNS, source, (after, limit))
        )
        return [GuildListRow(*row) for row in rows]

    async def operator_log(self, limit: int) -> list[OperatorLogEntry]:
        """Return up to `limit` operator log entries, newest first."""
        return await self._many(OPERATOR_LOG, "ORDER BY id DESC LIMIT ?", limit)

    async def operator_entry(self, id: int) -> OperatorLogEntry | None:
        """Return an entry of the operator log."""
        return await self._one(OPERATOR_LOG, "id = ?", id)

    async def alerts(self) -> list[Alert]:
        """Return all alerts by key, also those that were cleared."""
        return await self._few(ALERTS, "ORDER BY key")

    async def kept_restrictions(self, ids: Collection[int]) -> list[KeptRestriction]:
        """Return some of the restrictions that restores have kept, by ID."""
        groups = await self._database.read(lambda c: KEPT_RESTRICTIONS.group_by(c, "id", ids))
        return [row for id in sorted(groups) for row in groups[id]]

    async def named_restrictions(self, guild_id: int | None) -> list[NamedRestriction]:
        """Return the kept restrictions of one guild or of the whole server, by ID."""
        columns = ["k.id", "k.kind", "k.name", "u.username", "g.name"]
        source = (
            "FROM kept_restrictions k LEFT JOIN users u ON u.id = k.user_id"
            f" LEFT JOIN guilds g ON g.id = k.guild_id WHERE {is_live_sql('k.guild_id')}"
        )
        values = [] if guild_id is None else [guild_id]
        source += " AND k.guild_id = ?" * len(values) + " ORDER BY k.id"
        rows = await self._database.read(lambda c: c.bulk(columns, source, values))
        return [NamedRestriction(*row) for row in rows]

    async def operators(self) -> list[OperatorListRow]:
        """Return the operators, by ID."""
        columns = ["u.id", "u.username", "a.disabled", "m.verified_at_ms"]
        source = (
            "FROM accounts a JOIN users u ON u.id = a.user_id"
            " LEFT JOIN mail_addresses m ON m.user_id = u.id WHERE a.operator = 1"
            " ORDER BY a.user_id"
        )
        rows = await self._database.read(lambda c: c.bulk(columns, source))
        return [OperatorListRow(id, name, state, at is not None) for id, name, state, at in rows]

    async def stored_settings(self) -> StoredSettings | None:
        """Return the console settings, or None if none were ever changed."""
        return await self._one(STORED_SETTINGS, "id = ?", 1)

    async def statistics_samples(self) -> list[StatisticsSample]:
        """Return all stored statistics. They are a few hundred rows."""
        return await self._many(STATISTICS, "ORDER BY step_s, slot")
