"""The stored user data that authentication and READY need."""

from msgspec import Struct

from hearth.core.messages.dms.models import DmChannel
from hearth.core.notifications.email.models import EmailAddress
from hearth.core.users.auth.models import Account
from hearth.core.users.models import User
from hearth.core.users.settings import UserState


class ReadyData(Struct, frozen=True, gc=False, kw_only=True):
    """The stored data for a user's READY event, apart from guild contents and mentions."""

    guild_ids: list[int]
    private_ids: list[int] = []
    """All DMs of the user."""
    private: list[DmChannel] = []
    """The DMs in the user's list."""
    account: Account | None = None
    mfa: bool = False
    address: EmailAddress | None = None
    personal: UserState = UserState()
    watchers: list[int] = []
    """The users who see this user's presence outside guilds."""
    security_alert_id: int = 0
    """The newest alert in the user's security history."""
    has_characters: bool = False


class TokenOwner(Struct, frozen=True, gc=False):
    """A token's user, with the fields that affect authorization."""

    user: User
    mfa: bool
    flags: int
    """The flags of a bot's application."""
