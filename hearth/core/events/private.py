"""Events of private channels: DMs and group DMs."""

from typing import Any, ClassVar

from hearth.core.events.base import PEOPLE, Audience, Context, Event, event
from hearth.core.models.channels import Channel
from hearth.core.models.private import private_channel_object
from hearth.core.models.users import user_json
from hearth.core.wire_names import wire_name


@wire_name("PrivateChannelCreate")
class PrivateChannelCreate(Event):
    """A private channel appeared in the user's list. `others` are the other members.

    The name is that of the event for guild channels. The same holds for the two events below.
    """

    name: ClassVar[str] = "CHANNEL_CREATE"
    intent: ClassVar[int] = PEOPLE
    to: ClassVar[Audience] = "user"

    channel: Channel
    user: int
    others: tuple[int, ...]

    @property
    def user_id(self) -> int:
        return self.user

    def data(self, at: Context) -> Any:
        others = [at.user(user_id) for user_id in self.others]
        channel_id = self.channel.id
        last_id, last_pin_ms = at.last_id(channel_id), at.last_pin_ms(channel_id)
        return private_channel_object(self.channel, others, last_id, last_pin_ms)


@wire_name("PrivateChannelUpdate")
class PrivateChannelUpdate(PrivateChannelCreate):
    """A group DM has another name, picture or owner."""

    name: ClassVar[str] = "CHANNEL_UPDATE"


@wire_name("PrivateChannelDelete")
class PrivateChannelDelete(PrivateChannelCreate):
    """A private channel disappeared from the user's list: it was closed or left."""

    name: ClassVar[str] = "CHANNEL_DELETE"


@event("CHANNEL_RECIPIENT_ADD", intent=PEOPLE, to="channel", to_others=True)
@wire_name("ChannelRecipientAdd")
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

    def data(self, at: Context) -> Any:
        return {"channel_id": str(self.channel), "user": user_json(at.user(self.user))}


@event("CHANNEL_RECIPIENT_REMOVE", intent=PEOPLE, to="channel", to_others=True)
@wire_name("ChannelRecipientRemove")
class ChannelRecipientRemove(ChannelRecipientAdd):
    """A user left a group DM or was removed from it."""
