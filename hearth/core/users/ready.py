"""Everything stored about a user that READY shows, read together."""

from msgspec import Struct

from hearth.core.messages.dms.models import DmChannel
from hearth.core.notifications.email.models import EmailAddress
from hearth.core.users.auth.models import Account
from hearth.core.users.settings import UserState


class ReadyData(Struct, frozen=True, gc=False, kw_only=True):
    """The stored data of a user who logs in, beside guilds and mentions."""

    guild_ids: list[int]
    private_ids: list[int] = []
    """All private channels of the user."""
    private: list[DmChannel] = []
    """The private channels in the user's list."""
    account: Account | None = None
    mfa: bool = False
    address: EmailAddress | None = None
    personal: UserState = UserState()
    watchers: list[int] = []
    """The users who see this user's presence outside guilds."""


class TokenOwner(Struct, frozen=True, gc=False):
    """The owner of a token, with what decides about their rights."""

    user_id: int
    mfa: bool
    flags: int
    """The flags of a bot's application."""
