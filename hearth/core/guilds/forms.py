"""Request bodies that create and change guilds (Discord reference, "Guild resource")."""

from collections.abc import Iterable
from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.channels import ChannelCreateForm
from hearth.core.guilds.display_names import name_limits
from hearth.core.guilds.models import GUILD_SETTINGS, Guild
from hearth.core.guilds.roles import RoleCreate
from hearth.core.guilds.settings import requested_values
from hearth.core.serialization import Bits, Form, Snowflake
from hearth.core.users.auth.models import CurrentPassword
from hearth.core.validation import FormProblem

GuildName = Annotated[str, name_limits(2, 100)]
VerificationLevel = Literal[0, 1, 2, 3, 4]
ContentFilterLevel = Literal[0, 1, 2]
NotificationLevel = Literal[0, 1]
AfkTimeout = Literal[60, 300, 900, 1800, 3600]
IssueUrl = Annotated[
    str, Meta(max_length=300, pattern=r"^https?://[^\s/?#@{}\\]+/\S*\{number\}\S*\Z")
]
Locale = Literal[
    "ar", "bg", "cs", "da", "de", "el", "en-GB", "en-US", "es-419", "es-ES", "fi", "fr", "he",
    "hi", "hr", "hu", "id", "it", "ja", "ko", "lt", "nl", "no", "pl", "pt-BR", "ro", "ru",
    "sv-SE", "th", "tr", "uk", "vi", "zh-CN", "zh-TW",
]  # fmt: skip

MUTABLE_FEATURES = frozenset(
    {
        "COMMUNITY",
        "DISCOVERABLE",
        "INVITES_DISABLED",
        "RAID_ALERTS_DISABLED",
        "PRUNE_REQUIRES_ADMIN",
    }
)
"""Features that members can turn on and off."""

_NULLABLE = (
    "description",
    "afk_channel_id",
    "system_channel_id",
    "rules_channel_id",
    "public_updates_channel_id",
    "safety_alerts_channel_id",
)


class GuildPatch(Form, kw_only=True):
    """Request body for update_guild. `region` is accepted for old clients and has no effect."""

    name: GuildName | UnsetType = UNSET
    description: Annotated[str, Meta(max_length=300)] | UnsetType | None = UNSET
    region: Annotated[str, Meta(max_length=100)] | UnsetType | None = UNSET
    verification_level: VerificationLevel | UnsetType | None = UNSET
    default_message_notifications: NotificationLevel | UnsetType | None = UNSET
    explicit_content_filter: ContentFilterLevel | UnsetType | None = UNSET
    preferred_locale: Locale | UnsetType | None = UNSET
    afk_timeout: AfkTimeout | UnsetType | None = UNSET
    afk_channel_id: Snowflake | UnsetType | None = UNSET
    system_channel_id: Snowflake | UnsetType | None = UNSET
    system_channel_flags: Bits | UnsetType | None = UNSET
    rules_channel_id: Snowflake | UnsetType | None = UNSET
    public_updates_channel_id: Snowflake | UnsetType | None = UNSET
    safety_alerts_channel_id: Snowflake | UnsetType | None = UNSET
    premium_progress_bar_enabled: bool | UnsetType | None = UNSET
    issue_url: IssueUrl | UnsetType | None = UNSET
    """The target of `#1234` in messages, with `{number}` in its path. A Hearth extension."""
    features: Annotated[list[str | None], Meta(max_length=1521)] | UnsetType | None = UNSET
    owner_id: Snowflake | UnsetType = UNSET
    icon: str | UnsetType | None = UNSET
    splash: str | UnsetType | None = UNSET
    banner: str | UnsetType | None = UNSET
    discovery_splash: str | UnsetType | None = UNSET
    home_header: str | UnsetType | None = UNSET
    password: CurrentPassword | None = None
    """A user's proof of identity, which a new `owner_id` needs. A Hearth extension."""

    def values(self) -> dict[str, Any]:
        """Return the requested fields of `Guild`, except for features and owner."""
        values = requested_values(GUILD_SETTINGS, self, Guild)
        if self.name is not UNSET:
            values["name"] = self.name
        for name in _NULLABLE:
            value = getattr(self, name)
            if value is not UNSET:
                values[name] = value or None
        return values


class InitialChannelForm(ChannelCreateForm, kw_only=True):
    """A channel of a new guild. Other parts of the request refer to it by the placeholder `id`."""

    id: Snowflake | None = None


class InitialRoleForm(RoleCreate, kw_only=True):
    """A role of a new guild. The first one is @everyone, and `id` is a placeholder."""

    id: Snowflake | None = None


class GuildCreate(Form, kw_only=True):
    """Request body for create_my_guild (discord-userdoccers, "Create guild")."""

    name: GuildName
    description: Annotated[str, Meta(max_length=300)] | None = None
    region: Annotated[str, Meta(max_length=100)] | None = None
    verification_level: VerificationLevel | None = None
    default_message_notifications: NotificationLevel | None = None
    explicit_content_filter: ContentFilterLevel | None = None
    preferred_locale: Locale | None = None
    roles: Annotated[list[InitialRoleForm], Meta(max_length=250)] | None = None
    channels: Annotated[list[InitialChannelForm], Meta(max_length=500)] | None = None
    afk_channel_id: Snowflake | None = None
    afk_timeout: AfkTimeout | None = None
    system_channel_id: Snowflake | None = None
    system_channel_flags: Bits | None = None
    icon: str | UnsetType | None = UNSET

    def values(self) -> dict[str, Any]:
        """Return the requested fields of `Guild` that contain no channel ID."""
        names = ("name", "description", *(setting.name for setting in GUILD_SETTINGS))
        by_name = {name: getattr(self, name, None) for name in names}
        return {name: value for name, value in by_name.items() if value is not None}

    def problems(self) -> Iterable[FormProblem]:
        """Yield validation errors for the channels and roles."""
        for name, forms in (("channels", self.channels), ("roles", self.roles)):
            for index, form in enumerate(forms or ()):
                for path, code, text in form.problems():
                    yield (name, index, *path), code, text


Position = Annotated[int, Meta(ge=0, le=(1 << 31) - 1)]


class RolePosition(Struct, kw_only=True):
    """The new position of a role. Without ID or position, nothing changes."""

    id: Snowflake | None = None
    position: Position | None = None


class RoleMove(Struct, kw_only=True):
    """Request body for move_guild_role. The role takes the position of `target_id`."""

    target_id: Snowflake


class ChannelPosition(Struct, kw_only=True):
    """A channel's new position, and whether to sync its overwrites with its category."""

    id: Snowflake | None = None
    position: Position | UnsetType | None = UNSET
    parent_id: Snowflake | UnsetType | None = UNSET
    lock_permissions: bool | None = None
