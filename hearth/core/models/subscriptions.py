"""The parts of a guild that a person's client follows: member lists, members and typing.

(Community documentation of the Gateway's opcodes 14 and 37.)
"""

from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.wire import Snowflake

MOST_CHANNELS = 5
"""Maximum channels of one guild whose lists a session follows."""

MOST_RANGES = 5
"""Maximum ranges of one channel's list."""

MOST_ROWS = 100
"""Maximum rows of one range."""

LAST_ROW = 1_000_000

MOST_MEMBERS = 200
"""Maximum members of one guild that a session follows by ID."""

MOST_GUILDS = 100
"""Maximum guilds in one command."""

RowNumber = Annotated[int, Meta(ge=0, le=LAST_ROW)]


class Range(Struct, frozen=True, gc=False, array_like=True):
    """Rows of a list, from the first to the last, counted from 0."""

    start: RowNumber
    end: RowNumber

    def __post_init__(self) -> None:
        if not 0 <= self.end - self.start < MOST_ROWS:
            raise ValueError(f"a range has 1 to {MOST_ROWS} rows")


Ranges = Annotated[tuple[Range, ...], Meta(max_length=MOST_RANGES)]


class Subscription(Struct, frozen=True, kw_only=True):
    """A change of what is followed. Fields that are left out keep their old value.

    `channels` has the ranges of the member list beside each channel. `members` are followed for
    their presence. `typing` asks for typing events in a large guild. `threads` asks once for
    THREAD_LIST_SYNC with all active threads. Clients send further keys (activities,
    member_updates), which have no effect.
    """

    channels: Annotated[dict[Snowflake, Ranges], Meta(max_length=MOST_CHANNELS)] | UnsetType = UNSET
    members: Annotated[tuple[Snowflake, ...], Meta(max_length=MOST_MEMBERS)] | UnsetType = UNSET
    typing: bool | UnsetType = UNSET
    threads: bool | None = None


class SubscribeGuild(Subscription, frozen=True, kw_only=True):
    """Opcode 14."""

    guild_id: Snowflake


class SubscribeGuilds(Struct, frozen=True, kw_only=True):
    """Opcode 37: the same for several guilds."""

    subscriptions: Annotated[dict[Snowflake, Subscription], Meta(max_length=MOST_GUILDS)]

    @property
    def guild_ids(self) -> list[int]:
        """The guilds in the command."""
        return list(self.subscriptions)
