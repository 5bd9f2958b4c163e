"""Gateway events for DMs and group DMs."""

from typing import Any, ClassVar

from hearth.core.events.base import USERS_ONLY_INTENT, AudienceKind, Event, EventContext, event
from hearth.core.guilds.channels import Channel
from hearth.core.messages.dms.models import dm_channel_object
from hearth.core.users.models import user_json
from hearth.core.wire_names import wire_name


@wire_name("PrivateChannelCreate")
class DmChannelCreate(Event):
    """A DM appeared in the user's list. `others` are the other members.

    The name is that of the event for guild channels. The same holds for the two events below.
    """

    name: ClassVar[str] = "CHANNEL_CREATE"
    intent: ClassVar[int] = USERS_ONLY_INTENT
    to: ClassVar[AudienceKind] = "user"

    channel: Channel
    user: int
    others: tuple[int, ...]

    @property
    def user_id(self) -> int:
        return self.user

    def data(self, context: EventContext) -> Any:
        others = [context.user(user_id) for user_id in self.others]
        channel_id = self.channel.id
        last_id, last_pin_ms = context.last_id(channel_id), context.last_pin_ms(channel_id)
        return dm_channel_object(self.channel, others, last_id, last_pin_ms)


@wire_name("PrivateChannelUpdate")
class DmChannelUpdate(DmChannelCreate):
    """A DM's roster, or a group's name, icon or owner changed."""

    name: ClassVar[str] = "CHANNEL_UPDATE"


@wire_name("PrivateChannelDelete")
class DmChannelDelete(DmChannelCreate):
    """A DM disappeared from the user's list: it was closed or left."""

    name: ClassVar[str] = "CHANNEL_DELETE"


@event("CHANNEL_RECIPIENT_ADD", intent=USERS_ONLY_INTENT, to="channel", to_others=True)
class ChannelRecipientAdd(Event):
    """A user was added to a group DM. The user's own sessions get CHANNEL_CREATE instead."""

    channel: int
    user: int

    @property
    def channel_id(self) -> int:
        return self.channel

    @property
    def user_id(self) -> int:
        return self.user

    def data(self, context: EventContext) -> Any:
        return {"channel_id": str(self.channel), "user": user_json(context.user(self.user))}


@event("CHANNEL_RECIPIENT_REMOVE", intent=USERS_ONLY_INTENT, to="channel", to_others=True)
class ChannelRecipientRemove(ChannelRecipientAdd):
    """A user left a group DM or was removed from it."""
