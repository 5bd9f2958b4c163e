"""Gateway events of scheduled events. Those in a channel reach only users who see the channel."""

from typing import Any

from hearth.core.community.scheduled_events.models import Attendance, EventException, ScheduledEvent
from hearth.core.community.scheduled_events.objects import (
    attendance_object,
    exception_object,
    scheduled_event_object,
)
from hearth.core.events.base import USERS_ONLY_INTENT, Event, EventContext, Intent, event
from hearth.core.notifications.push.ports import Notification
from hearth.core.users.events import UserEvent

_INTENT = Intent.GUILD_SCHEDULED_EVENTS


@event("GUILD_SCHEDULED_EVENT_CREATE", intent=_INTENT, to="place")
class ScheduledEventCreate(Event):
    """An event was scheduled, or its channel became visible."""

    scheduled: ScheduledEvent

    @property
    def channel_id(self) -> int:
        return self.scheduled.channel_id or 0

    def data(self, context: EventContext) -> Any:
        creator_id = self.scheduled.creator_id or 0
        # Replicas have only the users who are members.
        is_member = context.snapshot is not None and creator_id in context.snapshot.members
        return scheduled_event_object(
            self.scheduled, context.user(creator_id) if is_member else None
        )


@event("GUILD_SCHEDULED_EVENT_UPDATE", intent=_INTENT, to="place")
class ScheduledEventUpdate(ScheduledEventCreate):
    """An event changed, started, ended, or went on to the next date of its series."""

    moved: ScheduledEvent | None = None
    """The event before the change, if it had another channel."""


@event("GUILD_SCHEDULED_EVENT_DELETE", intent=_INTENT, to="place")
class ScheduledEventDelete(ScheduledEventCreate):
    """An event was deleted, or its channel is not visible anymore."""


@event("GUILD_SCHEDULED_EVENT_EXCEPTION_CREATE", intent=_INTENT, to="place")
class EventExceptionCreate(Event):
    """One occurrence of a series was moved or canceled."""

    guild_id: int
    channel: int
    event_id: int
    exception: EventException

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, context: EventContext) -> Any:
        rendered = exception_object(self.event_id, self.exception)
        rendered.guild_id = str(self.guild_id)
        return rendered


@event("GUILD_SCHEDULED_EVENT_EXCEPTION_UPDATE", intent=_INTENT, to="place")
class EventExceptionUpdate(EventExceptionCreate):
    """The exception of an occurrence changed."""


@event("GUILD_SCHEDULED_EVENT_EXCEPTION_DELETE", intent=_INTENT, to="place")
class EventExceptionDelete(EventExceptionCreate):
    """An occurrence was restored to its regular schedule."""


@event("GUILD_SCHEDULED_EVENT_USER_ADD", intent=_INTENT, to="place")
class AttendeeAdd(Event):
    """A member attends an event, or one occurrence of it."""

    channel: int
    answer: Attendance

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, context: EventContext) -> Any:
        rendered = attendance_object(self.answer)
        rendered.guild_id = str(self.answer.guild_id)
        return rendered


@event("GUILD_SCHEDULED_EVENT_USER_REMOVE", intent=_INTENT, to="place")
class AttendeeRemove(AttendeeAdd):
    """A member no longer attends an event, or one occurrence of it."""


@event("GUILD_SCHEDULED_EVENT_USER_DECLINE", intent=USERS_ONLY_INTENT, to="place")
class AttendeeDecline(AttendeeAdd):
    """A member who wasn't attending said that they can't go, or took that back."""

    # Bots count the other two events, so they must not get either of them for this.


@event("GUILD_SCHEDULED_EVENT_REMINDER", intent=USERS_ONLY_INTENT, to="user")
class EventReminder(UserEvent):
    """An event that the user attends starts soon, has started, or was moved or canceled."""

    event_id: int
    notice: Notification
    """The push notification."""

    def data(self, context: EventContext) -> Any:
        notice = self.notice
        return {
            "guild_id": str(notice.guild_id),
            "guild_scheduled_event_id": str(self.event_id),
            "title": notice.title,
            "body": notice.body,
            "silent": notice.silent,
            "sent_at": notice.at_ms,
        }
