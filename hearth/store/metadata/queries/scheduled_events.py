"""Scheduled events and their attendees in SQL."""

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.community.scheduled_events.models import (
    ACTIVE,
    COMPLETED,
    Attendance,
    ScheduledEvent,
)
from hearth.store.metadata.base import BaseQueries, in_partitions
from hearth.store.metadata.tables import Table

SCHEDULED_EVENTS = Table(ScheduledEvent, "scheduled_events", ids=["id"])
ATTENDANCES = Table(Attendance, "attendances", ["event_id", "user_id", "occurrence_id"])

_ANSWERED = (
    "WHERE event_id = ? AND attends = ? AND (occurrence_id = ? OR occurrence_id = 0 AND NOT EXISTS"
    " (SELECT 1 FROM attendances own WHERE own.event_id = attendances.event_id"
    " AND own.occurrence_id = ? AND own.user_id = attendances.user_id))"
)
"""Matches users who gave an answer for the occurrence, or for the series without overriding it."""


class ScheduledEventQueries(BaseQueries):
    """Queries for scheduled events."""

    async def scheduled_event(self, event_id: int) -> ScheduledEvent | None:
        """Return an event, including a completed or canceled one."""
        return await self._one(SCHEDULED_EVENTS, "id = ?", event_id)

    async def due_events(
        self, wall_ms: int, partitions: PartitionFilter = None
    ) -> list[ScheduledEvent]:
        """Return the events of all guilds whose `due_ms` has come."""
        led = in_partitions("guild_id", partitions)
        return await self._few(
            SCHEDULED_EVENTS, f"WHERE {led} AND due_ms <= ? ORDER BY due_ms", wall_ms
        )

    async def guilds_with_events(self, user_id: int) -> list[int]:
        """Return the IDs of a user's guilds that have an event, even a finished one."""
        source = (
            "FROM members m WHERE user_id = ? AND EXISTS (SELECT 1 FROM scheduled_events e"
            " WHERE e.guild_id = m.guild_id) ORDER BY guild_id"
        )
        return await self._ids("guild_id", source, user_id)

    async def past_events(self, guild_id: int, since_ms: int, limit: int) -> list[ScheduledEvent]:
        """Return a guild's latest finished events of which a date took place."""
        clause = (
            "WHERE guild_id = ? AND status > ? AND (status = ? OR past_dates != '[]')"
            " AND start_ms >= ? ORDER BY start_ms DESC LIMIT ?"
        )
        return await self._many(
            SCHEDULED_EVENTS, clause, guild_id, ACTIVE, COMPLETED, since_ms, limit
        )

    async def attendees(
        self,
        event_id: int,
        occurrence_id: int,
        limit: int,
        *,
        before: int | None = None,
        after: int | None = None,
        attends: bool = True,
    ) -> list[Attendance]:
        """Return who attends an occurrence, or the series for 0, ordered by ID.

        With `before`, these are the last ones before this user. Without `attends`, they are those
        who can't go.
        """
        comparison = "> ? ORDER BY user_id" if before is None else "< ? ORDER BY user_id DESC"
        boundary = after or 0 if before is None else before
        clause = f"{_ANSWERED} AND user_id {comparison} LIMIT ?"
        rows = await self._few(
            ATTENDANCES,
            clause,
            event_id,
            int(attends),
            occurrence_id,
            occurrence_id,
            boundary,
            limit,
        )
        return rows if before is None else rows[::-1]

    async def attendee_count(
        self, event_id: int, occurrence_id: int, *, attends: bool = True
    ) -> int:
        """Count the users who attend, or else decline, an occurrence or the series (0)."""
        statement = f"SELECT count(*) FROM attendances {_ANSWERED}"  # noqa: S608
        return (
            await self._value(statement, event_id, int(attends), occurrence_id, occurrence_id) or 0
        )

    async def attendee_counts(self, guild_id: int) -> dict[tuple[int, bool], int]:
        """Return the number of RSVPs to a guild's open events, by event ID and `attends`."""
        statement = (
            "SELECT e.id, a.attends, count(*) FROM scheduled_events e"
            " JOIN attendances a ON a.event_id = e.id"
            " WHERE e.guild_id = ? AND e.status <= ? AND a.occurrence_id = 0"
            " GROUP BY e.id, a.attends"
        )
        rows = await self._database.read(lambda c: c.all(statement, (guild_id, ACTIVE)))
        return {(row[0], bool(row[1])): row[2] for row in rows}

    async def member_attendances(self, guild_id: int, user_id: int) -> list[Attendance]:
        """Return a member's RSVPs in a guild."""
        clause = "WHERE guild_id = ? AND user_id = ? ORDER BY event_id, occurrence_id"
        return await self._few(ATTENDANCES, clause, guild_id, user_id)

    async def event_attendances(self, event_id: int) -> list[Attendance]:
        """Return all RSVPs to an event and its occurrences."""
        return await self._many(ATTENDANCES, "WHERE event_id = ?", event_id)

    async def occurrence_attendances(self, event_id: int) -> list[Attendance]:
        """Return the RSVPs to individual occurrences of a series."""
        return await self._many(ATTENDANCES, "WHERE event_id = ? AND occurrence_id > 0", event_id)
