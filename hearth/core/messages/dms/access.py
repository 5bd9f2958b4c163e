"""The rule for direct messages between two users."""

from msgspec import Struct

from hearth.core.users.models import User


class DmContext(Struct, frozen=True, gc=False, kw_only=True):
    """How two users are related: a shared guild, an existing DM, a friendship or a block."""

    guild: bool = False
    dm: bool = False
    friend: bool = False
    blocked: bool = False


def is_dm_allowed(sender: User, recipient: User, context: DmContext) -> bool:
    """Return whether `sender` may send a direct message to `recipient`.

    A block by either side forbids it. Bots need a shared guild, and cannot write to bots. Users
    need a shared guild, a conversation that is still open or a friendship. Deleted accounts get
    nothing.
    """
    if context.blocked or recipient.is_deleted:
        return False
    if sender.bot:
        return context.guild and not recipient.bot
    return context.guild or context.dm or context.friend
