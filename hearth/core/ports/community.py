"""Reads of scheduled events, templates and listed guilds: a part of the `Directory` port."""

from typing import Protocol

from hearth.core.models.guilds import Guild
from hearth.core.models.scheduled_events import Attendance, ScheduledEvent
from hearth.core.models.templates import Template


class Community(Protocol):
    """Scheduled events with their attendees, templates, and the guilds that want to be found."""

    async def scheduled_event(self, event_id: int) -> ScheduledEvent | None:
        """Return an event, also a completed or cancelled one."""
        ...

    async def due_events(self, wall_ms: int) -> list[ScheduledEvent]:
        """Return the events of all guilds whose `due_ms` has come."""
        ...

    async def attendees(
        self,
        event_id: int,
        occurrence_id: int,
        limit: int,
        *,
        before: int | None = None,
        after: int | None = None,
    ) -> list[Attendance]:
        """Return who attends an occurrence, or the series for 0, in order of their IDs.

        With `before`, these are the last ones before this user.
        """
        ...

    async def attendee_count(self, event_id: int, occurrence_id: int) -> int:
        """Return the number of people who attend an occurrence, or the series for 0."""
        ...

    async def attendee_counts(self, guild_id: int) -> dict[int, int]:
        """Return the number of attendees for each open event of a guild that has some."""
        ...

    async def answers_of(self, guild_id: int, user_id: int) -> list[Attendance]:
        """Return a member's answers to the events of a guild."""
        ...

    async def occurrence_answers(self, event_id: int) -> list[Attendance]:
        """Return the answers to single occurrences of a series."""
        ...

    async def template(self, code: str) -> Template | None:
        """Return a template by its code."""
        ...

    async def template_of(self, guild_id: int) -> Template | None:
        """Return the template of a guild."""
        ...

    async def listed_guilds(self) -> list[Guild]:
        """Return the guilds with the feature DISCOVERABLE, in order of their IDs."""
        ...

    async def member_count(self, guild_id: int) -> int:
        """Return the number of members of a guild."""
        ...
