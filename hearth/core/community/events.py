"""Gateway events for join requests. They omit the answers, and bots do not receive them."""

from typing import Any

from hearth.core.events.base import USERS_ONLY_INTENT, Event, EventContext, event
from hearth.core.permissions import P


@event("GUILD_JOIN_REQUEST_CREATE", intent=USERS_ONLY_INTENT, needs=P.KICK_MEMBERS)
class JoinRequestCreate(Event):
    """A user asks to join the guild."""

    guild_id: int
    request_id: int

    def data(self, context: EventContext) -> Any:
        return {"guild_id": str(self.guild_id), "id": str(self.request_id)}


@event("GUILD_JOIN_REQUEST_DELETE", intent=USERS_ONLY_INTENT, needs=P.KICK_MEMBERS)
class JoinRequestDelete(JoinRequestCreate):
    """A pending join request was decided or withdrawn."""


@event("GUILD_JOIN_REQUEST_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class JoinRequestUpdate(Event):
    """A moderator decided the user's request to join a guild."""

    user: int
    guild_id: int
    status: str

    @property
    def user_id(self) -> int:
        return self.user

    def data(self, context: EventContext) -> Any:
        return {"guild_id": str(self.guild_id), "status": self.status}
