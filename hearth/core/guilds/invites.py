"""Invites into guilds (Discord reference, "Invite resource")."""

from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.community.scheduled_events.objects import ScheduledEventObject
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role, RoleColorsObject, role_object
from hearth.core.serialization import Bits, Form, Snowflake, parse_path_id, timestamp
from hearth.core.users.models import User, UserObject, user_json

HAS_TARGET_USERS = 1 << 4
"""The flag of an invite that only certain users can accept."""

GUEST_INVITE = 1 << 0
"""The flag of an invite to one voice channel, without a membership."""

STREAM_TARGET = 1
"""The `target_type` of an invite to a member's stream."""


class Invite(Struct, frozen=True, gc=False, kw_only=True):
    """An invite to a guild. A `max_age_s` or `max_uses` of 0 means no limit.

    Users who join by a `temporary` invite leave with the end of their last session, unless they get
    a role.
    """

    code: str
    guild_id: int
    channel_id: int
    inviter_id: int | None
    created_at_ms: int
    max_age_s: int = 0
    max_uses: int = 0
    uses: int = 0
    temporary: bool = False
    role_ids: tuple[int, ...] = ()
    streamer_id: int | None = None
    """The member whose stream the invite leads to."""
    targeted: bool = False
    """Whether only the users of its `InviteTargets` can use the invite."""
    guest: bool = False
    """Whether this is a guest link, with which visitors can only knock."""

    @property
    def flags(self) -> int:
        """The flags that clients see."""
        return (HAS_TARGET_USERS if self.targeted else 0) | (GUEST_INVITE if self.guest else 0)

    @property
    def expires_at_ms(self) -> int | None:
        """Time of expiry; None if the invite never expires."""
        return self.created_at_ms + self.max_age_s * 1000 if self.max_age_s else None

    @property
    def open_role_ids(self) -> tuple[int, ...]:
        """The roles that anybody gets who knows the code."""
        return () if self.targeted else self.role_ids

    def is_expired(self, wall_ms: int) -> bool:
        """Return whether the invite has expired or is used up."""
        expires = self.expires_at_ms
        used_up = 0 < self.max_uses <= self.uses
        return used_up or (expires is not None and expires <= wall_ms)


class InviteGuildObject(Struct, gc=False, kw_only=True):
    """The guild of an invite, as users outside the guild see it."""

    id: str
    name: str
    icon: str | None
    description: str | None
    features: tuple[str, ...]
    verification_level: int
    nsfw_level: int
    nsfw: bool
    splash: str | None = None
    banner: str | None = None
    vanity_url_code: str | None = None
    premium_subscription_count: int = 0


class InviteChannelObject(Struct, gc=False, kw_only=True):
    """The channel of an invite."""

    id: str
    type: int
    name: str


class InviteRoleObject(Struct, gc=False, kw_only=True):
    """A role that an invite gives."""

    id: str
    name: str
    position: int
    color: int
    colors: RoleColorsObject
    icon: str | None
    unicode_emoji: str | None


def invite_role_object(role: Role) -> InviteRoleObject:
    """Return a role as users outside the guild see it."""
    rendered = role_object(role)
    names = InviteRoleObject.__struct_fields__
    return InviteRoleObject(**{name: getattr(rendered, name) for name in names})


class InviteObject(Struct, gc=False, kw_only=True):
    """An invite in responses. Only users who manage invites see the number of uses."""

    code: str
    guild: InviteGuildObject
    guild_id: str
    channel: InviteChannelObject | None
    expires_at: str | None
    type: int = 0
    flags: int = 0
    inviter: UserObject | UnsetType = UNSET
    approximate_member_count: int | UnsetType = UNSET
    approximate_presence_count: int | UnsetType = UNSET
    uses: int | UnsetType = UNSET
    max_uses: int | UnsetType = UNSET
    max_age: int | UnsetType = UNSET
    temporary: bool | UnsetType = UNSET
    created_at: str | UnsetType = UNSET
    guild_scheduled_event: ScheduledEventObject | UnsetType = UNSET
    paused: bool | UnsetType = UNSET
    """True while the inviter is sanctioned. A Hearth extension."""
    new_member: bool | UnsetType = UNSET
    show_verification_form: bool | UnsetType = UNSET
    is_member: bool | UnsetType = UNSET
    """False if the caller accepted the invite but has yet to be approved. A Hearth extension."""
    """Whether the user has to fill in the guild's form next."""
    roles: list[InviteRoleObject] | UnsetType = UNSET
    target_type: int | UnsetType = UNSET
    target_user: UserObject | UnsetType = UNSET


def invite_guild_object(guild: Guild) -> InviteGuildObject:
    """Return a guild for users outside it."""
    return InviteGuildObject(
        id=str(guild.id),
        name=guild.name,
        icon=guild.icon,
        description=guild.description,
        features=guild.features,
        verification_level=guild.verification_level,
        nsfw_level=guild.nsfw_level,
        nsfw=guild.nsfw_level in (1, 3),
        splash=guild.splash,
        banner=guild.banner,
        vanity_url_code=guild.vanity_code,
    )


def invite_object(
    invite: Invite,
    guild: Guild,
    channel: Channel | None,
    inviter: User | None,
    *,
    counts: tuple[int, int] | None = None,
    with_metadata: bool = False,
) -> InviteObject:
    """Serialize an invite, optionally with member counts and metadata."""
    expires = invite.expires_at_ms
    rendered = InviteObject(
        code=invite.code,
        guild=invite_guild_object(guild),
        guild_id=str(guild.id),
        channel=None
        if channel is None
        else InviteChannelObject(id=str(channel.id), type=channel.type, name=channel.name),
        flags=invite.flags,
        expires_at=None if expires is None else timestamp(expires),
        inviter=UNSET if inviter is None else user_json(inviter),
    )
    if counts is not None:
        rendered.approximate_member_count, rendered.approximate_presence_count = counts
    if with_metadata:
        rendered.uses = invite.uses
        rendered.max_uses = invite.max_uses
        rendered.max_age = invite.max_age_s
        rendered.temporary = invite.temporary
        rendered.created_at = timestamp(invite.created_at_ms)
    return rendered


MAX_LISTED_USERS = 1000
"""Maximum IDs in one request's list of target users. A file can have more."""

TargetUserIds = Annotated[list[Snowflake], Meta(max_length=MAX_LISTED_USERS)]

IdList = Annotated[str, Meta(max_length=6000)]
"""IDs with commas between them."""


class InviteCreateForm(Form, kw_only=True):
    """Request body for create_channel_invite."""

    max_age: Annotated[int, Meta(ge=0, le=60 * 24 * 3600)] | UnsetType | None = UNSET
    max_uses: Annotated[int, Meta(ge=0, le=100)] | UnsetType | None = UNSET
    temporary: bool | UnsetType | None = UNSET
    unique: bool | UnsetType | None = UNSET
    target_type: Literal[1, 2] | UnsetType | None = UNSET
    target_user_id: Snowflake | UnsetType | None = UNSET
    target_application_id: Snowflake | UnsetType | None = UNSET
    role_ids: Annotated[list[Snowflake], Meta(max_length=250)] | IdList | None = None
    target_users_file: str | None = None
    """The CSV file with the only users who can accept the invite, if it is not sent as a file."""
    target_user_ids: TargetUserIds | None = None
    """The only users who can accept the invite, instead of `target_users_file`."""
    flags: Bits | None = None

    def roles(self) -> tuple[int, ...]:
        """Return the IDs of the roles that the invite gives, ascending."""
        requested = self.role_ids or ()
        if isinstance(requested, str):
            requested = [parse_path_id("role_ids", part.strip()) for part in requested.split(",")]
        return tuple(sorted({*requested}))

    def values(self) -> dict[str, Any]:
        """Return the requested fields of `Invite`. By default, an invite expires after a day."""
        day = 24 * 3600
        age = self.max_age
        return {
            "max_age_s": day if age is UNSET or age is None else age,
            "max_uses": self.max_uses or 0,
            "temporary": bool(self.temporary),
            "role_ids": self.roles(),
            "guest": bool((self.flags or 0) & GUEST_INVITE),
        }


class InviteQuery(Struct, kw_only=True):
    """Query parameters for invite_resolve. The response always includes the expiration."""

    with_counts: bool = False
    with_expiration: bool = True
    guild_scheduled_event_id: Snowflake | None = None
    target_channel_id: Snowflake | None = None
    target_message_id: Snowflake | None = None
    with_accepted: bool = False
    """Also find an ended invite that the caller joined or applied with. A Hearth extension."""


class TargetsPut(Struct, kw_only=True):
    """Request body for update_invite_target_users. The CSV can come as a file, or as this text."""

    target_users_file: str | None = None


class TargetUsersForm(Struct, kw_only=True):
    """Request body for adding or removing several target users of an invite."""

    user_ids: TargetUserIds


class TargetsJobObject(Struct, gc=False, kw_only=True):
    """The processing status of an invite's target list. Status 2 means completed."""

    status: int = 2
    total_users: int
    processed_users: int
    created_at: str
    completed_at: str
    error_message: None = None


class VanityObject(Struct, gc=False, kw_only=True):
    """A guild's vanity URL."""

    code: str | None
    uses: int


class VanityPatch(Struct, kw_only=True):
    """Request body for update_guild_vanity_url."""

    code: Annotated[str, Meta(max_length=100)] | None
