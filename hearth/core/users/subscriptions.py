"""Guild subscriptions: member list ranges, individual members and typing.

Based on community documentation of gateway opcodes 14 and 37.
"""

from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.notifications.models import MAX_KEYWORDS, Keyword
from hearth.core.serialization import Snowflake

LARGE_GUILD_THRESHOLD = 250
"""Up to this many members, everyone receives all presence, typing and member events.

In larger guilds, users must subscribe to them.
"""

MAX_SUBSCRIBED_CHANNELS = 5
"""Per session and guild."""

MAX_RANGES = 5
"""Maximum ranges per channel's list."""

MAX_RANGE_ROWS = 100
"""Maximum rows per range."""

MAX_ROW_INDEX = 1_000_000

MAX_SUBSCRIBED_MEMBERS = 200
"""Per session and guild."""

MAX_GUILDS_PER_COMMAND = 100
"""Maximum guilds in one command."""

RowNumber = Annotated[int, Meta(ge=0, le=MAX_ROW_INDEX)]


class RowRange(Struct, frozen=True, gc=False, array_like=True):
    """An inclusive, zero-based range of member list rows."""

    start: RowNumber
    end: RowNumber

    def __post_init__(self) -> None:
        if not 0 <= self.end - self.start < MAX_RANGE_ROWS:
            raise ValueError(f"a range has 1 to {MAX_RANGE_ROWS} rows")


Ranges = Annotated[tuple[RowRange, ...], Meta(max_length=MAX_RANGES)]


class GuildSubscription(Struct, frozen=True, kw_only=True):
    """A subscription update. Omitted fields are unchanged.

    `channels` holds member list ranges by channel. `members` subscribes to individual presences,
    and `typing` to typing events in a large guild. `threads` requests one THREAD_LIST_SYNC with all
    active threads. Other keys (activities, member_updates) are ignored.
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


class GuildFocus(Struct, frozen=True, gc=False, omit_defaults=True):
    """The `channels` and threads on screen, and where every message notifies.

    `notify` applies to all channels but the `exceptions`, which have the opposite.
    """

    channels: Annotated[tuple[Snowflake, ...], Meta(max_length=MAX_SUBSCRIBED_CHANNELS)] = ()
    notify: bool = False
    exceptions: Annotated[tuple[Snowflake, ...], Meta(max_length=500)] = ()


class Focus(Struct, frozen=True, kw_only=True):
    """The guilds in which a session wants only the messages that it shows or notifies of.

    After a message that was sent only for `notify`, the next waits for `notify_interval_s`.
    A `hidden` page gets no typing events from any guild, and presences and unread marks late.
    """

    nonce: Annotated[int, Meta(ge=0, le=2**31 - 1)] = 0
    guilds: Annotated[dict[Snowflake, GuildFocus], Meta(max_length=MAX_GUILDS_PER_COMMAND)] = {}
    keywords: Annotated[tuple[Keyword, ...], Meta(max_length=MAX_KEYWORDS)] = ()
    notify_interval_s: Annotated[int, Meta(ge=0, le=300)] = 0
    hidden: bool = False

    def needs_messages(self, guild_id: int) -> bool:
        """Return whether a guild's message can be wanted at once without naming the user."""
        return bool(self.keywords) or self.guilds.get(guild_id) != GuildFocus()


class SubscribeGuilds(Struct, frozen=True, kw_only=True):
    """Opcode 37: the same for several guilds. `focus` is a Hearth extension."""

    subscriptions: Annotated[
        dict[Snowflake, GuildSubscription], Meta(max_length=MAX_GUILDS_PER_COMMAND)
    ]
    focus: Focus | None = None

    @property
    def guild_ids(self) -> list[int]:
        """The guilds in the command."""
        return list(self.subscriptions)


class RemoteSubscription(Struct, frozen=True, array_like=True):
    """A session's whole subscription to a huge guild, as its worker tells the leader."""

    user_id: int
    channels: dict[int, tuple[tuple[int, int], ...]]
    members: frozenset[int]
    is_detached: bool
    batches_presences: bool = False


class MemberListPoll(Struct, frozen=True, array_like=True):
    """A worker's request for the events of its subscribers, who are known by their session IDs."""

    poller_id: int
    sequence: int
    """Counts the poller's requests from 0."""
    removed: list[str]
    changed: dict[str, RemoteSubscription]
    resend: set[str]
    """Those of `changed` whose clients have asked for their lists again."""


class MemberListEvent(Struct, frozen=True, array_like=True):
    """An encoded gateway event for some subscribers."""

    session_ids: list[str]
    name: str
    json: str
    list_id: str | None
    """None for a presence."""
