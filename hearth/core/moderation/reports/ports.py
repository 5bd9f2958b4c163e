"""The `MetadataStore` queries for reports and appeals."""

from typing import Protocol

from hearth.core.guilds.bans import Ban
from hearth.core.messages.files.attachments import StoredFile
from hearth.core.moderation.reports.models import Appeal, Report
from hearth.core.moderation.reports.visibility import ReportSubject


class ReportStore(Protocol):
    """Reports by members, and appeals against bans. Lists begin with the newest."""

    async def get_report(self, report_id: int) -> Report | None:
        """Return one report."""
        ...

    async def get_report_file(self, file_id: int) -> StoredFile | None:
        """Return a file of an open report. The report's ID takes the place of a channel's."""
        ...

    async def list_reports(
        self, guild_id: int | None, limit: int, before: int, decided: bool
    ) -> list[Report]:
        """Return up to `limit` open or decided reports with IDs below `before`.

        Without a guild, these are the reports about direct messages.
        """
        ...

    async def list_all_reports(
        self, exclude_user_id: int, limit: int, before: int, decided: bool
    ) -> list[Report]:
        """Return a page of reports across all guilds, except those about `exclude_user_id`."""
        ...

    async def list_reports_by_user(self, reporter_id: int) -> list[Report]:
        """Return the reports that a user has made."""
        ...

    async def list_open_reports(self, guild_id: int | None, message_id: int) -> list[Report]:
        """Return the open reports about a message."""
        ...

    async def get_report_subjects(self, guild_id: int) -> set[ReportSubject]:
        """Return the users and channels that a guild's open reports are about."""
        ...

    async def get_appeal(self, appeal_id: int) -> Appeal | None:
        """Return one appeal."""
        ...

    async def list_appeals(
        self, guild_id: int | None, limit: int, before: int, decided: bool
    ) -> list[Appeal]:
        """Return appeals like `list_reports`, of all guilds for None.

        Open appeals against a ban that has ended are omitted.
        """
        ...

    async def list_appeals_by_user(self, user_id: int) -> list[Appeal]:
        """Return the appeals that a user has made."""
        ...

    async def list_user_bans(self, user_id: int) -> list[Ban]:
        """Return a user's bans in all guilds."""
        ...

    async def list_reports_decided_before(self, wall_ms: int, limit: int) -> list[Report]:
        """Return up to `limit` reports that were decided before a time."""
        ...

    async def get_guild_names(self, guild_ids: list[int]) -> dict[int, str]:
        """Return the names of guilds by ID, without loading their members."""
        ...
