"""SQL queries for the operator console's searches."""

from hearth.core.operator.models import OperatorLogEntry
from hearth.core.operator.ports import (
    AccountSearch,
    AccountSearchRow,
    GuildListRow,
    InviteSearchRow,
)
from hearth.core.users.auth.models import DELETED, DISABLED, SUSPENDED
from hearth.store.metadata.base import BaseQueries, is_live_sql
from hearth.store.metadata.name_search import like_pattern, name_condition
from hearth.store.metadata.queries.channels import is_hidden_sql
from hearth.store.metadata.queries.invites import INVITES
from hearth.store.metadata.queries.operator import FILE_BYTES, GUILD_ROW_COLUMNS, OPERATOR_LOG
from hearth.store.sql.database import Value

_STATE = "coalesce(a.disabled, 0)"
_ACCOUNT_FILTERS = {
    # With a condition on `a`, PostgreSQL would expect no match, and sort all users for one page.
    "all": f"NOT EXISTS (SELECT 1 FROM accounts WHERE user_id = u.id AND disabled = {DELETED})",  # noqa: S608
    "operators": f"a.operator = 1 AND a.disabled <> {DELETED}",
    "disabled": f"a.disabled IN ({DISABLED}, {SUSPENDED})",
    "deleted": f"a.disabled = {DELETED}",
}
_ACCOUNT_COLUMNS = [
    "u.id",
    "u.username",
    "u.global_name",
    "u.avatar",
    _STATE,
    "coalesce(a.operator, 0)",
    "(SELECT v.day FROM visits v WHERE v.user_id = u.id)",
    "(SELECT p.owner_id FROM applications p WHERE p.bot_id = u.id)",
]


class ConsoleQueries(BaseQueries):
    """Queries for the console."""

    async def _contains_condition(
        self, text: str, table: str, *columns: str
    ) -> tuple[str, list[Value]]:
        """Return the condition that one of the columns contains a text, and its parameters."""
        id, source = f"{table.split()[-1]}.id", f"FROM {table} WHERE 1 = 1"
        tests = await self._database.read(
            lambda c: [
                name_condition(c, [text], column, id=id, source=source) for column in columns
            ]
        )
        return f"({' OR '.join(test for test, _ in tests)})", [
            v for _, batch in tests for v in batch
        ]

    async def find_accounts(self, search: AccountSearch, limit: int) -> list[AccountSearchRow]:
        """Return up to `limit` accounts, newest first."""
        condition, values = await self._contains_condition(
            search.text, "users u", "u.username", "u.global_name"
        )
        if search.id is not None:
            condition, values = "u.id = ?", [search.id]
        source = (
            f"FROM users u LEFT JOIN accounts a ON a.user_id = u.id WHERE {condition} AND u.id < ?"
            f" AND u.bot = {search.bots:d} AND u.imported_in IS NULL AND u.guest = 0"
            f" AND {_ACCOUNT_FILTERS[search.only]} ORDER BY u.id DESC LIMIT ?"
        )
        parameters = (*values, search.before, limit)
        rows = await self._database.read(lambda c: c.bulk(_ACCOUNT_COLUMNS, source, parameters))
        return [AccountSearchRow(*row) for row in rows]

    async def find_guilds(
        self, text: str, skip: int, limit: int, by_size: bool
    ) -> list[GuildListRow]:
        """Return guilds whose name contains `text`: newest first, or the most bytes first."""
        condition, values = await self._contains_condition(
            text, "guilds g", "g.name", "CAST(g.id AS TEXT)"
        )
        condition = f"({condition}) AND {is_live_sql('g.id')}"
        order = f"ORDER BY {FILE_BYTES} DESC, g.id DESC" if by_size else "ORDER BY g.id DESC"
        # The inner query picks the page, so that members are counted for its guilds only.
        page = f"SELECT g.id FROM guilds g WHERE {condition} {order} LIMIT ? OFFSET ?"  # noqa: S608
        source = f"FROM guilds g WHERE g.id IN ({page}) ORDER BY g.id DESC"
        rows = await self._database.read(
            lambda c: c.bulk(GUILD_ROW_COLUMNS, source, (*values, limit, skip))
        )
        guilds = [GuildListRow(*row) for row in rows]
        return sorted(guilds, key=lambda item: -item.file_bytes) if by_size else guilds

    async def find_invites(
        self, text: str, guild_id: int | None, skip: int, limit: int, now_ms: int
    ) -> list[InviteSearchRow]:
        """Return usable invites whose code or guild's name contains `text`, newest first."""
        condition, values = await self._contains_condition(text, "guilds g", "g.name")
        condition = f"({condition} OR lower(i.code) LIKE ? ESCAPE '!')"
        values.append(like_pattern(text.lower().replace("\0", " ")))
        if guild_id is not None:
            condition, values = f"{condition} AND g.id = ?", [*values, guild_id]
        columns = [*(f"i.{column}" for column in INVITES.columns), "g.name", "c.name"]
        source = (
            "FROM invites i JOIN guilds g ON g.id = i.guild_id"
            f" JOIN channels c ON c.id = i.channel_id WHERE {condition}"
            f" AND NOT {is_hidden_sql('c.id')}"
            " AND (i.max_uses = 0 OR i.uses < i.max_uses)"
            " AND (i.max_age_s = 0 OR i.max_age_s > (? - i.created_at_ms) / 1000)"
            " ORDER BY i.created_at_ms DESC, i.code LIMIT ? OFFSET ?"
        )
        rows = await self._database.read(
            lambda c: c.bulk(columns, source, (*values, now_ms, limit, skip))
        )
        return [InviteSearchRow(INVITES.from_row(row), row[-2], row[-1]) for row in rows]

    async def find_operator_entries(
        self, text: str, user_id: int | None, before: int, limit: int
    ) -> list[OperatorLogEntry]:
        """Return entries that contain `text`, or that are by or about a user, newest first."""
        condition, values = await self._contains_condition(
            text, OPERATOR_LOG.name, "summary", "action", "CAST(target_id AS TEXT)"
        )
        if user_id is not None:
            condition = f"({condition} OR ? IN (person_id, target_id) OR summary LIKE ?)"
            values += [user_id, f"%<@{user_id}>%"]
        clause = f"WHERE {condition} AND id < ? ORDER BY id DESC LIMIT ?"
        return await self._many(OPERATOR_LOG, clause, *values, before, limit)

    async def operator_entries_by(self, person_id: int) -> list[OperatorLogEntry]:
        """Return the entries of a user's calls in the console, newest first."""
        return await self._many(OPERATOR_LOG, "WHERE person_id = ? ORDER BY id DESC", person_id)

    async def console_resets(self, user_id: int, limit: int) -> list[OperatorLogEntry]:
        """Return the entries of password links from the console for a user, newest first."""
        clause = (
            "WHERE target_id = ? AND person_id <> 0 AND refused = 0"
            " AND action IN ('create_reset_link', 'recover_user', 'secure_user')"
            " ORDER BY id DESC LIMIT ?"
        )
        return await self._few(OPERATOR_LOG, clause, user_id, limit)
