"""Scheduled events as they are stored (Discord reference, "Guild scheduled event resource")."""

from typing import Final

from msgspec import Struct

from hearth.core.ids import raw_id

STAGE: Final = 1
VOICE: Final = 2
EXTERNAL: Final = 3
"""The entity types: where an event takes place."""

SCHEDULED: Final = 1
ACTIVE: Final = 2
COMPLETED: Final = 3
CANCELED: Final = 4
"""The statuses of an event."""

YEARLY: Final = 0
MONTHLY: Final = 1
WEEKLY: Final = 2
DAILY: Final = 3
"""The frequencies of a recurrence rule."""


class Recurrence(Struct, frozen=True, gc=False, kw_only=True, omit_defaults=True):
    """The days on which an event repeats. Days and the time of day count in `time_zone`.

    `start_ms` gives the time of day, and the day if no list does. Monday is weekday 0.
    `n_weekdays` has pairs such as (2, 0) for the second Monday. Week and day -1 are the last.
    """

    start_ms: int
    frequency: int
    interval: int = 1
    weekdays: tuple[int, ...] = ()
    n_weekdays: tuple[tuple[int, int], ...] = ()
    months: tuple[int, ...] = ()
    month_days: tuple[int, ...] = ()
    end_ms: int | None = None
    time_zone: str | None = None
    """None means UTC, as on Discord."""


class EventException(Struct, frozen=True, gc=False, kw_only=True, omit_defaults=True):
    """One occurrence of a series that is moved or canceled. `original_ms` is its regular start."""

    original_ms: int
    start_ms: int | None = None
    end_ms: int | None = None
    is_canceled: bool = False

    @property
    def id(self) -> int:
        """The ID of the occurrence: its regular start as a snowflake."""
        return raw_id(self.original_ms)


class ScheduledEvent(Struct, frozen=True, gc=False, kw_only=True):
    """A guild event. Snapshots hold only scheduled and active ones.

    For a series, `start_ms` and `end_ms` are the regular times of the first unfinished occurrence.
    `current_occurrence` applies exceptions to them.
    """

    id: int
    guild_id: int
    creator_id: int | None
    name: str
    entity_type: int
    start_ms: int
    end_ms: int | None = None
    description: str | None = None
    image: str | None = None
    channel_id: int | None = None
    location: str | None = None
    status: int = SCHEDULED
    stage_id: int | None = None
    rule: Recurrence | None = None
    exceptions: tuple[EventException, ...] = ()
    """In order of their regular starts."""
    reminded: int = 0
    """The status that the current occurrence's last reminder announced, or 0."""
    empty_since_ms: int | None = None
    """When an active event's channel became empty."""
    due_ms: int = 0
    """When the scheduler must next handle this event. If negative, see `skipped_at_ms`."""
    past_dates: tuple[EventException, ...] = ()
    """The last dates of a series that took place, with their times. Calendars keep them."""

    def is_past_date(self, occurrence_id: int) -> bool:
        """Return whether an occurrence is among `past_dates`."""
        return any(date.id == occurrence_id for date in self.past_dates)

    @property
    def skipped_at_ms(self) -> int | None:
        """When the scheduler passed over a missed date, while a wrong clock may be to blame."""
        return -self.due_ms if self.due_ms < 0 else None

    @property
    def cover_path(self) -> str:
        """The cover's URL path under /cdn."""
        return f"guild-events/{self.id}"

    @property
    def is_open(self) -> bool:
        """Whether the event is scheduled or active."""
        return self.status in (SCHEDULED, ACTIVE)


class Attendance(Struct, frozen=True, gc=False, kw_only=True):
    """A member's RSVP, which is deleted when the member leaves.

    Without `attends`, the member can't go. With an `occurrence_id`, it overrides the series RSVP
    for that occurrence.
    """

    event_id: int
    occurrence_id: int = 0
    user_id: int
    guild_id: int
    attends: bool = True
