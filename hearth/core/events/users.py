"""Events of a user's own account."""

from typing import Any

from hearth.core.events.base import PEOPLE, Context, Event, event
from hearth.core.models.users import PrivateUserObject
from hearth.core.wire_names import wire_name


@event("USER_UPDATE", to="user")
@wire_name("UserUpdate")
class UserUpdate(Event):
    """The user's own account changed. `d` is the whole account."""

    user: int
    shown: PrivateUserObject

    @property
    def user_id(self) -> int:
        return self.user

    def data(self, at: Context) -> Any:
        return self.shown


@event("AUTH_SESSION_CHANGE", intent=PEOPLE, to="user")
@wire_name("AuthSessionChange")
class AuthSessionChange(Event):
    """The session's token was replaced by a new one."""

    user: int
    before: bytes
    after: bytes
    id_hash: str

    @property
    def user_id(self) -> int:
        return self.user

    def data(self, at: Context) -> Any:
        return {"auth_session_id_hash": self.id_hash}
