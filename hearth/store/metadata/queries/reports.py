"""SQL storage for reports and appeals."""

from collections.abc import Sequence

from msgspec import Struct

from hearth.core.guilds.bans import Ban
from hearth.core.messages.files.attachments import StoredFile
from hearth.core.moderation.reports.models import Appeal, Report
from hearth.core.moderation.reports.visibility import ReportSubject
from hearth.store.metadata.base import BaseQueries, is_live_sql
from hearth.store.metadata.queries.bans import BANS
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection


class _ReportAuthor(Struct):
    report_id: int
    author_id: int


class _ReportFile(Struct):
    id: int
    report_id: int
    blob: bytes


class _ReportTable(Table[Report]):
    """Also indexes whom each report quotes, for erasure, and the blobs that it keeps."""

    _authors = Table(_ReportAuthor, "report_authors", ["report_id", "author_id"])
    _files = Table(_ReportFile, "report_files")

    def save(self, connection: SqlConnection, structs: Sequence[Struct]) -> None:
        super().save(connection, structs)
        reports = [report for report in structs if isinstance(report, Report)]
        rows = [_ReportAuthor(r.id, quote.author_id) for r in reports for quote in r.context]
        self._authors.save(connection, rows)
        for report in reports:
            connection.execute("DELETE FROM report_files WHERE report_id = ?", [report.id])
            files = [_ReportFile(file.id, report.id, file.blob) for file in report.attachments]
            self._files.save(connection, files)


REPORTS = _ReportTable(Report, "reports", ids=["id"])
APPEALS = Table(Appeal, "appeals", ids=["id"])

_DECIDED, _OPEN = "decided_at_ms IS NOT NULL", "decided_at_ms IS NULL"
_BANNED = (
    "EXISTS (SELECT 1 FROM bans b WHERE b.guild_id = appeals.guild_id"
    " AND b.user_id = appeals.user_id AND b.id = appeals.ban_id)"
)
_PAGE = "id < ? ORDER BY id DESC LIMIT ?"


def _guild_condition(guild_id: int | None) -> tuple[str, list[int]]:
    return ("guild_id IS NULL", []) if guild_id is None else ("guild_id = ?", [guild_id])


class ReportQueries(BaseQueries):
    """Queries for reports and appeals."""

    async def get_report(self, report_id: int) -> Report | None:
        """Return one report."""
        return await self._one(REPORTS, "id = ?", report_id)

    async def get_report_file(self, file_id: int) -> StoredFile | None:
        """Return a file of an open report. The report's ID takes the place of a channel's."""
        where = "id = (SELECT report_id FROM report_files WHERE id = ?)"
        if (report := await self._one(REPORTS, where, file_id)) is None:
            return None
        files = (
            StoredFile(
                id=file.id,
                channel_id=report.id,
                blob=file.blob,
                size=file.size,
                filename=file.filename,
                content_type=file.content_type,
                title=file.title,
            )
            for file in report.attachments
            if file.id == file_id
        )
        return next(files, None)

    async def list_reports(
        self, guild_id: int | None, limit: int, before: int, decided: bool
    ) -> list[Report]:
        """Return up to `limit` open or decided reports with IDs below `before`.

        Without a guild, these are the reports about direct messages.
        """
        condition, values = _guild_condition(guild_id)
        clause = f"WHERE {condition} AND {_DECIDED if decided else _OPEN} AND {_PAGE}"
        return await self._few(REPORTS, clause, *values, before, limit)

    async def list_all_reports(
        self, exclude_user_id: int, limit: int, before: int, decided: bool
    ) -> list[Report]:
        """Return a page of reports across all guilds, except those about `exclude_user_id`."""
        clause = (
            f"WHERE coalesce(user_id, -1) <> ? AND {_DECIDED if decided else _OPEN} AND {_PAGE}"
        )
        return await self._few(REPORTS, clause, exclude_user_id, before, limit)

    async def list_reports_by_user(self, reporter_id: int) -> list[Report]:
        """Return the reports that a user has made."""
        return await self._few(REPORTS, "WHERE reporter_id = ? ORDER BY id DESC", reporter_id)

    async def list_open_reports(self, guild_id: int | None, message_id: int) -> list[Report]:
        """Return the open reports about a message."""
        condition, values = _guild_condition(guild_id)
        clause = f"WHERE {condition} AND message_id = ? AND {_OPEN} ORDER BY id DESC"
        return await self._few(REPORTS, clause, *values, message_id)

    async def get_report_subjects(self, guild_id: int) -> set[ReportSubject]:
        """Return the users and channels that a guild's open reports are about."""
        source = f"FROM reports WHERE guild_id = ? AND user_id IS NOT NULL AND {_OPEN}"
        columns = ["user_id", "coalesce(parent_id, channel_id)", "private_thread"]
        rows = await self._database.read(lambda sql: [*sql.bulk(columns, source, (guild_id,))])
        return {ReportSubject(row[0], row[1], bool(row[2])) for row in rows}

    async def get_appeal(self, appeal_id: int) -> Appeal | None:
        """Return one appeal."""
        return await self._one(APPEALS, "id = ?", appeal_id)

    async def list_appeals(
        self, guild_id: int | None, limit: int, before: int, decided: bool
    ) -> list[Appeal]:
        """Return appeals like `list_reports`, of all guilds for None.

        Open appeals against a ban that has ended are omitted.
        """
        state = _DECIDED if decided else f"{_OPEN} AND {_BANNED}"
        if guild_id is None:
            return await self._few(APPEALS, f"WHERE {state} AND {_PAGE}", before, limit)
        clause = f"WHERE guild_id = ? AND {state} AND {_PAGE}"
        return await self._few(APPEALS, clause, guild_id, before, limit)

    async def list_appeals_by_user(self, user_id: int) -> list[Appeal]:
        """Return the appeals that a user has made."""
        return await self._few(APPEALS, "WHERE user_id = ? ORDER BY id DESC", user_id)

    async def list_user_bans(self, user_id: int) -> list[Ban]:
        """Return a user's bans in all guilds."""
        return await self._few(BANS, "WHERE user_id = ? ORDER BY id DESC", user_id)

    async def list_reports_decided_before(self, wall_ms: int, limit: int) -> list[Report]:
        """Return up to `limit` reports that were decided before a time."""
        return await self._few(REPORTS, "WHERE decided_at_ms < ? LIMIT ?", wall_ms, limit)

    async def get_guild_names(self, guild_ids: list[int]) -> dict[int, str]:
        """Return the names of guilds by ID, without loading their members."""

        def read(connection: SqlConnection) -> dict[int, str]:
            condition, parameter = connection.in_condition("id", guild_ids)
            source = f"FROM guilds WHERE {condition} AND {is_live_sql('id')}"
            rows = connection.bulk(["id", "name"], source, (parameter,))
            return {row[0]: row[1] for row in rows}

        return await self._database.read(read) if guild_ids else {}
