"""Gateway events of scheduled events. Those in a channel reach only people who see the channel."""

from typing import Any

from hearth.core.events.base import PEOPLE, Context, Event, Intent, event
from hearth.core.events.social import ToUser
from hearth.core.models.event_objects import (
    attendance_object,
    exception_object,
    scheduled_event_object,
)
from hearth.core.models.scheduled_events import Attendance, EventException, ScheduledEvent
from hearth.core.ports.ways import Notice
from hearth.core.wire_names import wire_name

_INTENT = Intent.GUILD_SCHEDULED_EVENTS


@event("GUILD_SCHEDULED_EVENT_CREATE", intent=_INTENT, to="place")
@wire_name("ScheduledEventCreate")
class ScheduledEventCreate(Event):
    """An event was scheduled, or its channel became visible."""

    scheduled: ScheduledEvent

    @property
    def channel_id(self) -> int:
        return self.scheduled.channel_id or 0

    def data(self, at: Context) -> Any:
        creator_id = self.scheduled.creator_id or 0
        # Other processes know the users of members only.
        is_member = at.snapshot is not None and creator_id in at.snapshot.members
        return scheduled_event_object(self.scheduled, at.user(creator_id) if is_member else None)


@event("GUILD_SCHEDULED_EVENT_UPDATE", intent=_INTENT, to="place")
@wire_name("ScheduledEventUpdate")
class ScheduledEventUpdate(ScheduledEventCreate):
    """An event changed, started, ended, or went on to the next date of its series."""

    moved: ScheduledEvent | None = None
    """The event before the change, if it had another channel."""


@event("GUILD_SCHEDULED_EVENT_DELETE", intent=_INTENT, to="place")
@wire_name("ScheduledEventDelete")
class ScheduledEventDelete(ScheduledEventCreate):
    """An event was deleted, or its channel is not visible any more."""


@event("GUILD_SCHEDULED_EVENT_EXCEPTION_CREATE", intent=_INTENT, to="place")
@wire_name("EventExceptionCreate")
class EventExceptionCreate(Event):
    """One occurrence of a series was moved or cancelled."""

    guild_id: int
    channel: int
    event_id: int
    exception: EventException

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, at: Context) -> Any:
        shown = exception_object(self.event_id, self.exception)
        shown.guild_id = str(self.guild_id)
        return shown


@event("GUILD_SCHEDULED_EVENT_EXCEPTION_UPDATE", intent=_INTENT, to="place")
@wire_name("EventExceptionUpdate")
class EventExceptionUpdate(EventExceptionCreate):
    """The exception of an occurrence changed."""


@event("GUILD_SCHEDULED_EVENT_EXCEPTION_DELETE", intent=_INTENT, to="place")
@wire_name("EventExceptionDelete")
class EventExceptionDelete(EventExceptionCreate):
    """An occurrence follows its series again."""


@event("GUILD_SCHEDULED_EVENT_USER_ADD", intent=_INTENT, to="place")
@wire_name("AttendeeAdd")
class AttendeeAdd(Event):
    """A member attends an event, or one occurrence of it."""

    channel: int
    answer: Attendance

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, at: Context) -> Any:
        shown = attendance_object(self.answer)
        shown.guild_id = str(self.answer.guild_id)
        return shown


@event("GUILD_SCHEDULED_EVENT_USER_REMOVE", intent=_INTENT, to="place")
@wire_name("AttendeeRemove")
class AttendeeRemove(AttendeeAdd):
    """A member does not attend an event any more, or stays away from one occurrence."""


@event("GUILD_SCHEDULED_EVENT_REMINDER", intent=PEOPLE, to="user")
@wire_name("EventReminder")
class EventReminder(ToUser):
    """An event that the user attends starts soon, or has started."""

    event_id: int
    notice: Notice
    """The notification for the person's devices."""

    def data(self, at: Context) -> Any:
        notice = self.notice
        return {
            "guild_id": str(notice.guild_id),
            "guild_scheduled_event_id": str(self.event_id),
            "title": notice.title,
            "body": notice.body,
            "silent": notice.silent,
        }
