"""The parts of a guild that a person's client follows: member lists, members and typing.

(Community documentation of the Gateway's opcodes 14 and 37.)
"""

from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.serialization import Snowflake

MAX_SUBSCRIBED_CHANNELS = 5
"""Maximum channels of one guild whose lists a session follows."""

MAX_RANGES = 5
"""Maximum ranges of one channel's list."""

MAX_RANGE_ROWS = 100
"""Maximum rows of one range."""

MAX_ROW_INDEX = 1_000_000

MAX_SUBSCRIBED_MEMBERS = 200
"""Maximum members of one guild that a session follows by ID."""

MAX_GUILDS_PER_COMMAND = 100
"""Maximum guilds in one command."""

RowNumber = Annotated[int, Meta(ge=0, le=MAX_ROW_INDEX)]


class RowRange(Struct, frozen=True, gc=False, array_like=True):
    """Rows of a list, from the first to the last, counted from 0."""

    start: RowNumber
    end: RowNumber

    def __post_init__(self) -> None:
        if not 0 <= self.end - self.start < MAX_RANGE_ROWS:
            raise ValueError(f"a range has 1 to {MAX_RANGE_ROWS} rows")


Ranges = Annotated[tuple[RowRange, ...], Meta(max_length=MAX_RANGES)]


class GuildSubscription(Struct, frozen=True, kw_only=True):
    """A change of what is followed. Fields that are left out keep their old value.

    `channels` has the ranges of the member list beside each channel. `members` are followed for
    their presence. `typing` asks for typing events in a large guild. `threads` asks once for
    THREAD_LIST_SYNC with all active threads. Clients send further keys (activities,
    member_updates), which have no effect.
    """

    channels: (
        Annotated[dict[Snowflake, Ranges], Meta(max_length=MAX_SUBSCRIBED_CHANNELS)] | UnsetType
    ) = UNSET
    members: (
        Annotated[tuple[Snowflake, ...], Meta(max_length=MAX_SUBSCRIBED_MEMBERS)] | UnsetType
    ) = UNSET
    typing: bool | UnsetType = UNSET
    threads: bool | None = None


class SubscribeGuild(GuildSubscription, frozen=True, kw_only=True):
    """Opcode 14."""

    guild_id: Snowflake


class SubscribeGuilds(Struct, frozen=True, kw_only=True):
    """Opcode 37: the same for several guilds."""

    subscriptions: Annotated[
        dict[Snowflake, GuildSubscription], Meta(max_length=MAX_GUILDS_PER_COMMAND)
    ]

    @property
    def guild_ids(self) -> list[int]:
        """The guilds in the command."""
        return list(self.subscriptions)
