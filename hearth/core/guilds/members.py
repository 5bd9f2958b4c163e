"""Guild members (Discord reference, "Guild member object")."""

from collections.abc import Iterable
from functools import lru_cache
from typing import Annotated, Final

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.display_names import name_limits
from hearth.core.ids import first_id
from hearth.core.serialization import (
    Bits,
    Form,
    Snowflake,
    parse_timestamp,
    skipping_null,
    timestamp,
    to_raw_json,
)
from hearth.core.users.models import User, UserObject, user_object
from hearth.core.validation import FormProblem

MAX_TIMEOUT_MS = 28 * 24 * 3600 * 1000
"""Maximum length of a timeout in milliseconds."""


COMPLETED_ONBOARDING, BYPASSES_VERIFICATION, STARTED_ONBOARDING = 1 << 1, 1 << 2, 1 << 3
"""Flags of a member. Clients can set only BYPASSES_VERIFICATION."""

IS_GUEST = 1 << 4
"""The flag that clients see on a member with a `guest_channel_id`. It isn't stored."""


class Hold:
    """The reasons why a member is on hold, as bits of `Member.holds`."""

    RULES: Final = 1 << 0
    """The member has not accepted the rules yet."""
    QUEUE: Final = 1 << 1
    """The member joined during a raid and waits for a moderator."""
    AUTOMOD: Final = 1 << 2
    """An automod rule blocks the member's profile."""
    OWNER_EXPELLED: Final = 1 << 3
    """The member is a bot whose owner was kicked or banned. It cannot even read."""


class Member(Struct, frozen=True, gc=False, kw_only=True):
    """A user's membership in a guild. `roles` are ascending IDs without @everyone.

    A `temporary` member without roles leaves with the end of their last session. A member with
    `holds` can only read, as during a timeout. A guest is confined to the voice channel
    `guest_channel_id`, into which the member `guest_host_id` has let them.
    """

    guild_id: int
    user_id: int
    joined_at_ms: int
    nick: str | None = None
    avatar: str | None = None
    roles: tuple[int, ...] = ()
    communication_disabled_until_ms: int | None = None
    deaf: bool = False
    mute: bool = False
    flags: int = 0
    temporary: bool = False
    bio: str | None = None
    banner: str | None = None
    holds: int = 0
    guest_channel_id: int | None = None
    guest_host_id: int | None = None

    @property
    def is_guest(self) -> bool:
        """Whether the member is confined to one voice channel."""
        return self.guest_channel_id is not None

    @property
    def first_message_id(self) -> int:
        """The lowest ID that a guest may read. IDs can be ahead of the clock, so theirs counts."""
        return max(self.user_id, first_id(self.joined_at_ms))

    @property
    def public_flags(self) -> int:
        """The flags that clients see."""
        return self.flags | IS_GUEST if self.is_guest else self.flags

    @property
    def pending(self) -> bool:
        """Whether the member has yet to be let in: after the rules, or from the raid queue."""
        return bool(self.holds & (Hold.RULES | Hold.QUEUE))

    def is_read_only(self, wall_ms: int) -> bool:
        """Return whether the member is on hold or timed out. Administrators are exempt."""
        return bool(self.holds) or self.is_timed_out(wall_ms)

    def is_timed_out(self, wall_ms: int) -> bool:
        """Return whether a timeout is running."""
        return (self.communication_disabled_until_ms or 0) > wall_ms


class Departure(Struct, frozen=True, gc=False, kw_only=True):
    """The sanctions that a member had when they last left a guild."""

    guild_id: int
    user_id: int
    expelled: bool = False
    """Whether the user was ever kicked or banned. Only an undo clears this."""
    queued: bool = False
    mute: bool = False
    deaf: bool = False
    timeout_until_ms: int | None = None
    demoted: bool = False
    """Whether the user ever lost a management permission. They may never have left."""


class PartialMemberObject(Struct, gc=False, kw_only=True):
    """A member without the user, as in the author of a message event."""

    roles: list[str]
    joined_at: str
    nick: str | None
    avatar: str | None
    communication_disabled_until: str | None
    flags: int
    deaf: bool
    mute: bool
    banner: str | None = None
    premium_since: None = None
    pending: bool = False
    holds: int | UnsetType = UNSET
    """The bits of `Hold`, if there are any. A Hearth extension."""


class MemberObject(PartialMemberObject, gc=False, kw_only=True):
    """A member with the user. Only events have `guild_id`."""

    user: UserObject
    guild_id: str | UnsetType = UNSET


def _format_timeout(member: Member) -> str | None:
    until = member.communication_disabled_until_ms
    return None if until is None else timestamp(until)


def member_object(member: Member, user: User, *, in_event: bool = False) -> MemberObject:
    """Serialize a member with the user."""
    return MemberObject(
        # `user_json` would miss for each member of a long list, and lose the recent authors.
        user=user_object(user),
        roles=[str(role_id) for role_id in member.roles],
        joined_at=timestamp(member.joined_at_ms),
        nick=member.nick,
        avatar=member.avatar,
        banner=member.banner,
        communication_disabled_until=_format_timeout(member),
        flags=member.public_flags,
        deaf=member.deaf,
        mute=member.mute,
        pending=member.pending,
        holds=member.holds or UNSET,
        guild_id=str(member.guild_id) if in_event else UNSET,
    )


@lru_cache(2048)
def partial_member_json(member: Member) -> PartialMemberObject:
    """Return a member without the user as JSON, which is cached."""
    return to_raw_json(
        PartialMemberObject(
            roles=[str(role_id) for role_id in member.roles],
            joined_at=timestamp(member.joined_at_ms),
            nick=member.nick,
            avatar=member.avatar,
            banner=member.banner,
            communication_disabled_until=_format_timeout(member),
            flags=member.public_flags,
            deaf=member.deaf,
            mute=member.mute,
            pending=member.pending,
            holds=member.holds or UNSET,
        )
    )


Nick = Annotated[str, name_limits(0, 32)]
"""A member's name in one guild."""


class MemberPatch(Form, kw_only=True):
    """Request body for update_guild_member."""

    nick: Nick | UnsetType | None = UNSET
    roles: Annotated[list[Snowflake], skipping_null(350)] | UnsetType | None = UNSET
    mute: bool | UnsetType | None = UNSET
    deaf: bool | UnsetType | None = UNSET
    channel_id: Snowflake | UnsetType | None = UNSET
    communication_disabled_until: str | UnsetType | None = UNSET
    flags: Bits | UnsetType | None = UNSET

    @property
    def until_ms(self) -> int | None:
        """The requested end of the timeout; None for no timeout."""
        text = self.communication_disabled_until
        return parse_timestamp(text) if isinstance(text, str) else None

    def problems(self) -> Iterable[FormProblem]:
        """Yield an error if the end of the timeout is not a timestamp."""
        text = self.communication_disabled_until
        if isinstance(text, str) and parse_timestamp(text) is None:
            message = f"Could not parse {text[:100]}. Should be ISO8601."
            yield ("communication_disabled_until",), "DATE_TIME_TYPE_PARSE", message


class MyMemberPatch(Struct, kw_only=True):
    """Request body for update_my_guild_member."""

    nick: Nick | UnsetType | None = UNSET
    bio: Annotated[str, Meta(max_length=190)] | UnsetType | None = UNSET
    avatar: str | UnsetType | None = UNSET
    banner: str | UnsetType | None = UNSET


class MyNick(Struct, kw_only=True):
    """Request and response body for update_my_nick."""

    nick: Nick | UnsetType | None = UNSET


class MemberPut(Struct, kw_only=True):
    """Request body for add_guild_member."""

    access_token: Annotated[str, Meta(max_length=10240)]
    nick: Nick | None = None
    roles: Annotated[list[Snowflake], Meta(max_length=250)] | None = None
    mute: bool | None = None
    deaf: bool | None = None
    flags: Bits | None = None


class MembersQuery(Struct, kw_only=True):
    """Query parameters for list_guild_members."""

    limit: Annotated[int, Meta(ge=1, le=1000)] = 1
    after: Snowflake = 0


class MemberSearchQuery(Struct, kw_only=True):
    """Query parameters for search_guild_members. `match_part` finds any part of a name."""

    query: Annotated[str, Meta(min_length=1, max_length=100)]
    limit: Annotated[int, Meta(ge=1, le=1000)] = 1
    match_part: bool = False


TIMEOUT_TOO_LONG: FormProblem = (
    ("communication_disabled_until",),
    "INVALID_COMMUNICATION_DISABLED_TIMESTAMP",
    "Communication disabled timestamp must be within 28 days of now.",
)
"""The error for a timeout longer than `MAX_TIMEOUT_MS`."""
