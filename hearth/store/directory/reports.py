"""Reports and appeals in SQL."""

from hearth.core.models.bans import Ban
from hearth.core.models.reports import Appeal, Report
from hearth.core.report_access import ReportSubject
from hearth.store.directory.bans import BANS
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table
from hearth.store.sql.database import Connection

REPORTS = Table(Report, "reports", ids=["id"])
APPEALS = Table(Appeal, "appeals", ids=["id"])

_DECIDED, _OPEN = "decided_at_ms IS NOT NULL", "decided_at_ms IS NULL"
_BANNED = (
    "EXISTS (SELECT 1 FROM bans b WHERE b.guild_id = appeals.guild_id"
    " AND b.user_id = appeals.user_id AND b.id = appeals.ban_id)"
)
_PAGE = "id < ? ORDER BY id DESC LIMIT ?"


def _in_guild(guild_id: int | None) -> tuple[str, list[int]]:
    return ("guild_id IS NULL", []) if guild_id is None else ("guild_id = ?", [guild_id])


class ReportQueries(Queries):
    """Reads of reports and appeals."""

    async def report(self, report_id: int) -> Report | None:
        return await self._one(REPORTS, "id = ?", report_id)

    async def reports(
        self, guild_id: int | None, limit: int, before: int, decided: bool
    ) -> list[Report]:
        place, values = _in_guild(guild_id)
        rest = f"WHERE {place} AND {_DECIDED if decided else _OPEN} AND {_PAGE}"
        return await self._few(REPORTS, rest, *values, before, limit)

    async def all_reports(self, but: int, limit: int, before: int, decided: bool) -> list[Report]:
        rest = f"WHERE coalesce(user_id, -1) <> ? AND {_DECIDED if decided else _OPEN} AND {_PAGE}"
        return await self._few(REPORTS, rest, but, before, limit)

    async def reports_by(self, reporter_id: int) -> list[Report]:
        return await self._few(REPORTS, "WHERE reporter_id = ? ORDER BY id DESC", reporter_id)

    async def open_reports_on(self, guild_id: int | None, message_id: int) -> list[Report]:
        place, values = _in_guild(guild_id)
        rest = f"WHERE {place} AND message_id = ? AND {_OPEN} ORDER BY id DESC"
        return await self._few(REPORTS, rest, *values, message_id)

    async def reported(self, guild_id: int) -> set[ReportSubject]:
        source = f"FROM reports WHERE guild_id = ? AND user_id IS NOT NULL AND {_OPEN}"
        columns = ["user_id", "coalesce(parent_id, channel_id)", "private_thread"]
        rows = await self._database.read(lambda sql: [*sql.bulk(columns, source, (guild_id,))])
        return {ReportSubject(row[0], row[1], bool(row[2])) for row in rows}

    async def appeal(self, appeal_id: int) -> Appeal | None:
        return await self._one(APPEALS, "id = ?", appeal_id)

    async def appeals(
        self, guild_id: int | None, limit: int, before: int, decided: bool
    ) -> list[Appeal]:
        state = _DECIDED if decided else f"{_OPEN} AND {_BANNED}"
        if guild_id is None:
            return await self._few(APPEALS, f"WHERE {state} AND {_PAGE}", before, limit)
        rest = f"WHERE guild_id = ? AND {state} AND {_PAGE}"
        return await self._few(APPEALS, rest, guild_id, before, limit)

    async def appeals_by(self, user_id: int) -> list[Appeal]:
        return await self._few(APPEALS, "WHERE user_id = ? ORDER BY id DESC", user_id)

    async def bans_of(self, user_id: int) -> list[Ban]:
        return await self._few(BANS, "WHERE user_id = ? ORDER BY id DESC", user_id)

    async def reports_decided_before(self, wall_ms: int, limit: int) -> list[Report]:
        return await self._few(REPORTS, "WHERE decided_at_ms < ? LIMIT ?", wall_ms, limit)

    async def guild_names(self, guild_ids: list[int]) -> dict[int, str]:
        def read(connection: Connection) -> dict[int, str]:
            condition, parameter = connection.among("id", guild_ids)
            rows = connection.bulk(["id", "name"], f"FROM guilds WHERE {condition}", (parameter,))
            return {row[0]: row[1] for row in rows}

        return await self._database.read(read) if guild_ids else {}
