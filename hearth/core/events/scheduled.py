"""Events of messages that are sent later."""

from typing import Any

from hearth.core.events.base import PEOPLE, Context, event
from hearth.core.events.social import ToUser
from hearth.core.models.scheduled import ScheduledMessageObject
from hearth.core.ports.ways import Notice
from hearth.core.wire_names import wire_name


@event("SCHEDULED_MESSAGE_UPDATE", intent=PEOPLE, to="user")
@wire_name("ScheduledMessageUpdate")
class ScheduledMessageUpdate(ToUser):
    """The user scheduled or changed a message, or the server sends it a little later."""

    message: ScheduledMessageObject

    def data(self, at: Context) -> Any:
        return self.message


@event("SCHEDULED_MESSAGE_REFUSED", intent=PEOPLE, to="user")
@wire_name("ScheduledMessageRefused")
class ScheduledMessageRefused(ScheduledMessageUpdate):
    """The server could not send a message. It waits until its author changes it."""

    notice: Notice
    """The notification for the person's devices."""


@event("SCHEDULED_MESSAGE_DELETE", intent=PEOPLE, to="user")
@wire_name("ScheduledMessageDelete")
class ScheduledMessageDelete(ToUser):
    """A scheduled message was sent or deleted."""

    scheduled_id: int
    sent: bool

    def data(self, at: Context) -> Any:
        return {"id": str(self.scheduled_id), "sent": self.sent}
