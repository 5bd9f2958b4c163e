"""The searches of the operator's console in SQL."""

from hearth.core.models.accounts import DELETED, DISABLED, SUSPENDED
from hearth.core.models.operators import OperatorEntry
from hearth.core.ports.console import AccountSearch, FoundAccount, NamedInvite
from hearth.core.ports.overview import GuildLine
from hearth.store.directory.channels import hidden
from hearth.store.directory.invites import INVITES
from hearth.store.directory.name_search import containing, name_condition
from hearth.store.directory.overview import FILE_BYTES, GUILD_LINE, OPERATOR_LOG
from hearth.store.directory.queries import Queries
from hearth.store.sql.database import Value

_STATE = "coalesce(a.disabled, 0)"
_ONLY = {
    "all": f"{_STATE} <> {DELETED}",
    "operators": f"a.operator = 1 AND a.disabled <> {DELETED}",
    "disabled": f"a.disabled IN ({DISABLED}, {SUSPENDED})",
    "deleted": f"a.disabled = {DELETED}",
}
_ACCOUNT = [
    "u.id",
    "u.username",
    "u.global_name",
    "u.avatar",
    _STATE,
    "coalesce(a.operator, 0)",
    "(SELECT v.day FROM visits v WHERE v.user_id = u.id)",
    "(SELECT p.owner_id FROM applications p WHERE p.bot_id = u.id)",
]


class ConsoleQueries(Queries):
    """Reads for the console."""

    async def _has(self, text: str, table: str, *columns: str) -> tuple[str, list[Value]]:
        """Return the condition that one of the columns contains a text, and its parameters."""
        id, source = f"{table.split()[-1]}.id", f"FROM {table} WHERE 1 = 1"
        tests = await self._database.read(
            lambda c: [name_condition(c, [text], each, id=id, source=source) for each in columns]
        )
        return f"({' OR '.join(test for test, _ in tests)})", [v for _, some in tests for v in some]

    async def find_accounts(self, search: AccountSearch, limit: int) -> list[FoundAccount]:
        named, values = await self._has(search.text, "users u", "u.username", "u.global_name")
        if search.id is not None:
            named, values = "u.id = ?", [search.id]
        source = (
            f"FROM users u LEFT JOIN accounts a ON a.user_id = u.id WHERE {named} AND u.id < ?"
            f" AND u.bot = ? AND u.imported_in IS NULL AND {_ONLY[search.only]}"
            " ORDER BY u.id DESC LIMIT ?"
        )
        parameters = (*values, search.before, int(search.bots), limit)
        rows = await self._database.read(lambda c: c.bulk(_ACCOUNT, source, parameters))
        return [FoundAccount(*row) for row in rows]

    async def find_guilds(self, text: str, skip: int, limit: int, by_size: bool) -> list[GuildLine]:
        named, values = await self._has(text, "guilds g", "g.name", "CAST(g.id AS TEXT)")
        order = f"ORDER BY {FILE_BYTES} DESC, g.id DESC" if by_size else "ORDER BY g.id DESC"
        # The inner query picks the page, so that members are counted for its guilds only.
        page = f"SELECT g.id FROM guilds g WHERE {named} {order} LIMIT ? OFFSET ?"  # noqa: S608
        source = f"FROM guilds g WHERE g.id IN ({page}) ORDER BY g.id DESC"
        rows = await self._database.read(
            lambda c: c.bulk(GUILD_LINE, source, (*values, limit, skip))
        )
        found = [GuildLine(*row) for row in rows]
        return sorted(found, key=lambda each: -each.file_bytes) if by_size else found

    async def find_invites(
        self, text: str, guild_id: int | None, skip: int, limit: int, now_ms: int
    ) -> list[NamedInvite]:
        named, values = await self._has(text, "guilds g", "g.name")
        named = f"({named} OR lower(i.code) LIKE ? ESCAPE '!')"
        values.append(containing(text.lower().replace("\0", " ")))
        if guild_id is not None:
            named, values = f"{named} AND g.id = ?", [*values, guild_id]
        columns = [*(f"i.{each}" for each in INVITES.columns), "g.name", "c.name"]
        source = (
            "FROM invites i JOIN guilds g ON g.id = i.guild_id"
            f" JOIN channels c ON c.id = i.channel_id WHERE {named} AND NOT {hidden('c.id')}"
            " AND (i.max_uses = 0 OR i.uses < i.max_uses)"
            " AND (i.max_age_s = 0 OR i.max_age_s > (? - i.created_at_ms) / 1000)"
            " ORDER BY i.created_at_ms DESC, i.code LIMIT ? OFFSET ?"
        )
        rows = await self._database.read(
            lambda c: c.bulk(columns, source, (*values, now_ms, limit, skip))
        )
        return [NamedInvite(INVITES.struct_of(row), row[-2], row[-1]) for row in rows]

    async def find_operator_entries(
        self, text: str, user_id: int | None, before: int, limit: int
    ) -> list[OperatorEntry]:
        found, values = await self._has(
            text, OPERATOR_LOG.name, "summary", "action", "CAST(target_id AS TEXT)"
        )
        if user_id is not None:
            found = f"({found} OR ? IN (person_id, target_id) OR summary LIKE ?)"
            values += [user_id, f"%<@{user_id}>%"]
        rest = f"WHERE {found} AND id < ? ORDER BY id DESC LIMIT ?"
        return await self._many(OPERATOR_LOG, rest, *values, before, limit)

    async def operator_entries_by(self, person_id: int) -> list[OperatorEntry]:
        return await self._many(OPERATOR_LOG, "WHERE person_id = ? ORDER BY id DESC", person_id)

    async def console_resets(self, user_id: int, limit: int) -> list[OperatorEntry]:
        rest = (
            "WHERE target_id = ? AND person_id <> 0 AND refused = 0"
            " AND action IN ('create_reset_link', 'recover_user') ORDER BY id DESC LIMIT ?"
        )
        return await self._few(OPERATOR_LOG, rest, user_id, limit)
