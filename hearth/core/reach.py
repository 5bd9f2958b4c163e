"""The rule for direct messages between two users."""

from msgspec import Struct

from hearth.core.models.users import User


class Acquaintance(Struct, frozen=True, gc=False, kw_only=True):
    """The connections of two users: a common guild, a DM with messages, a friendship or a block."""

    guild: bool = False
    dm: bool = False
    friend: bool = False
    blocked: bool = False


def may_message(writer: User, reader: User, between: Acquaintance) -> bool:
    """Return whether `writer` may send a direct message to `reader`.

    A block by either side forbids it. Bots need a common guild, and cannot write to bots. People
    need a common guild, an earlier conversation or a friendship. Deleted accounts get nothing.
    """
    if between.blocked or reader.is_deleted:
        return False
    if writer.bot:
        return between.guild and not reader.bot
    return between.guild or between.dm or between.friend
