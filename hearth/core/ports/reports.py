"""Reads of reports and appeals: a part of the `Directory` port."""

from typing import Protocol

from hearth.core.models.bans import Ban
from hearth.core.models.reports import Appeal, Report
from hearth.core.report_access import ReportSubject


class Reports(Protocol):
    """Reports by members, and appeals against bans. Lists begin with the newest."""

    async def report(self, report_id: int) -> Report | None:
        """Return one report."""
        ...

    async def reports(
        self, guild_id: int | None, limit: int, before: int, decided: bool
    ) -> list[Report]:
        """Return up to `limit` open or decided reports with IDs below `before`.

        Without a guild, these are the reports about direct messages.
        """
        ...

    async def all_reports(self, but: int, limit: int, before: int, decided: bool) -> list[Report]:
        """Return a page of the reports of all guilds, except those about the user `but`."""
        ...

    async def reports_by(self, reporter_id: int) -> list[Report]:
        """Return the reports that a person has made."""
        ...

    async def open_reports_on(self, guild_id: int | None, message_id: int) -> list[Report]:
        """Return the open reports about a message."""
        ...

    async def reported(self, guild_id: int) -> set[ReportSubject]:
        """Return the users and places that a guild's open reports are about."""
        ...

    async def appeal(self, appeal_id: int) -> Appeal | None:
        """Return one appeal."""
        ...

    async def appeals(
        self, guild_id: int | None, limit: int, before: int, decided: bool
    ) -> list[Appeal]:
        """Return appeals like `reports`, of all guilds for None.

        Open appeals against a ban that has ended are left out.
        """
        ...

    async def appeals_by(self, user_id: int) -> list[Appeal]:
        """Return the appeals that a person has made."""
        ...

    async def bans_of(self, user_id: int) -> list[Ban]:
        """Return a person's bans in all guilds."""
        ...

    async def reports_decided_before(self, wall_ms: int, limit: int) -> list[Report]:
        """Return up to `limit` reports that were decided before a time."""
        ...

    async def guild_names(self, guild_ids: list[int]) -> dict[int, str]:
        """Return the names of guilds by ID, without loading their members."""
        ...
