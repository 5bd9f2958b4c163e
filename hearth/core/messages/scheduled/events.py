"""Gateway events for messages that are sent later."""

from typing import Any

from hearth.core.events.base import USERS_ONLY_INTENT, EventContext, event
from hearth.core.messages.scheduled.models import ScheduledMessageObject
from hearth.core.notifications.push.ports import Notification
from hearth.core.users.events import UserEvent


@event("SCHEDULED_MESSAGE_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class ScheduledMessageUpdate(UserEvent):
    """A message was scheduled or edited, or the server postponed it."""

    message: ScheduledMessageObject

    def data(self, context: EventContext) -> Any:
        return self.message


@event("SCHEDULED_MESSAGE_REFUSED", intent=USERS_ONLY_INTENT, to="user")
class ScheduledMessageRefused(ScheduledMessageUpdate):
    """The server could not send a message. It waits until its author changes it."""

    notice: Notification
    """The push notification."""


@event("SCHEDULED_MESSAGE_DELETE", intent=USERS_ONLY_INTENT, to="user")
class ScheduledMessageDelete(UserEvent):
    """A scheduled message was sent or deleted."""

    scheduled_id: int
    sent: bool

    def data(self, context: EventContext) -> Any:
        return {"id": str(self.scheduled_id), "sent": self.sent}
