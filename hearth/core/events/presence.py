"""Events of presences and typing."""

from typing import Any

from hearth.core.events.base import Context, Event, Intent, event, guild_id_of, of_guild
from hearth.core.models.members import Member, member_object
from hearth.core.models.presence import Presence, presence_object
from hearth.core.wire_names import wire_name


@event("PRESENCE_UPDATE", intent=Intent.GUILD_PRESENCES, small=True, followed=True, to_others=True)
@wire_name("PresenceUpdate")
class PresenceUpdate(Event):
    """A member's status or activities changed."""

    id: int
    presence: Presence | None

    @property
    def user_id(self) -> int:
        return self.id

    def data(self, at: Context) -> Any:
        return presence_object(self.id, self.presence, guild_id_of(at))


@event("TYPING_START", intent=Intent.GUILD_MESSAGE_TYPING, to="messages", small=True, followed=True)
@wire_name("TypingStart")
class TypingStart(Event):
    """A member is typing. Show this for ten seconds."""

    channel: int
    member: Member
    timestamp_s: int

    @property
    def channel_id(self) -> int:
        return self.channel

    @property
    def user_id(self) -> int:
        return self.member.user_id

    def data(self, at: Context) -> Any:
        where = of_guild(at)
        d: dict[str, Any] = {
            "channel_id": str(self.channel),
            **where,
            "user_id": str(self.member.user_id),
            "timestamp": self.timestamp_s,
        }
        if where:
            d["member"] = member_object(self.member, at.user(self.member.user_id))
        return d
