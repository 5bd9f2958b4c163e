"""Gateway events for saved messages and reminders (discord-userdoccers, "Gateway events")."""

from typing import Any

from msgspec import Raw

from hearth.core.events.base import USERS_ONLY_INTENT, EventContext, event
from hearth.core.notifications.push.ports import Notification
from hearth.core.users.events import UserEvent


@event("SAVED_MESSAGE_CREATE", intent=USERS_ONLY_INTENT, to="user")
class SavedMessageCreate(UserEvent):
    """The user saved a message, or changed its reminder."""

    saved: bytes
    """A `SavedMessageObject` in JSON."""

    def data(self, context: EventContext) -> Any:
        return Raw(self.saved)


@event("SAVED_MESSAGE_DELETE", intent=USERS_ONLY_INTENT, to="user")
class SavedMessageDelete(UserEvent):
    """The user removed a saved message."""

    channel: int
    message_id: int

    def data(self, context: EventContext) -> Any:
        return {"channel_id": str(self.channel), "message_id": str(self.message_id)}


@event("MESSAGE_REMINDER_DUE", intent=USERS_ONLY_INTENT, to="user")
class MessageReminderDue(SavedMessageCreate):
    """The time of a reminder has come."""

    notice: Notification
    """The push notification."""
