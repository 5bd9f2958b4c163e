"""Events of saved messages and reminders (discord-userdoccers, "Gateway events")."""

from typing import Any

from msgspec import Raw

from hearth.core.events.base import PEOPLE, Context, event
from hearth.core.events.social import ToUser
from hearth.core.ports.ways import Notice
from hearth.core.wire_names import wire_name


@event("SAVED_MESSAGE_CREATE", intent=PEOPLE, to="user")
@wire_name("SavedMessageCreate")
class SavedMessageCreate(ToUser):
    """The user saved a message, or changed its reminder."""

    saved: bytes
    """A `SavedMessageObject` in JSON."""

    def data(self, at: Context) -> Any:
        return Raw(self.saved)


@event("SAVED_MESSAGE_DELETE", intent=PEOPLE, to="user")
@wire_name("SavedMessageDelete")
class SavedMessageDelete(ToUser):
    """The user removed a saved message."""

    channel: int
    message_id: int

    def data(self, at: Context) -> Any:
        return {"channel_id": str(self.channel), "message_id": str(self.message_id)}


@event("MESSAGE_REMINDER_DUE", intent=PEOPLE, to="user")
@wire_name("MessageReminderDue")
class MessageReminderDue(SavedMessageCreate):
    """The time of a reminder has come."""

    notice: Notice
    """The notification for the person's devices."""
