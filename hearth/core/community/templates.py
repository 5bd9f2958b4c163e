"""Templates: the roles, channels and settings of a guild (Discord reference, "Guild template")."""

from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.channels import OverwriteObject
from hearth.core.guilds.display_names import name_limits
from hearth.core.guilds.forms import GuildName
from hearth.core.guilds.roles import RoleColorsObject
from hearth.core.users.models import UserObject


class TemplateRole(Struct, gc=False, kw_only=True):
    """A role of a template. Its `id` is a small number, and 0 for @everyone."""

    id: int
    name: str
    permissions: str
    color: int
    colors: RoleColorsObject
    hoist: bool
    mentionable: bool
    unicode_emoji: str | None
    icon: None = None


class TemplateTag(Struct, gc=False, kw_only=True):
    """A tag of a forum in a template. Custom emojis stay in their guild."""

    id: int
    name: str
    emoji_name: str | None
    moderated: bool
    emoji_id: None = None


class TemplateEmoji(Struct, gc=False, kw_only=True):
    """The default reaction of a forum in a template."""

    emoji_name: str
    emoji_id: None = None


class TemplateChannel(Struct, gc=False, kw_only=True):
    """A channel of a template. Its `id` is a small number."""

    id: int
    type: int
    """Text, voice, category or forum: Discord's templates have no other types."""
    name: str
    position: int
    topic: str | None
    bitrate: int
    user_limit: int
    nsfw: bool
    rate_limit_per_user: int
    parent_id: str | None
    permission_overwrites: list[OverwriteObject]
    default_auto_archive_duration: int | None
    default_thread_rate_limit_per_user: int | None
    available_tags: list[TemplateTag] | None = None
    default_reaction_emoji: TemplateEmoji | None = None
    default_sort_order: int | None = None
    default_forum_layout: int | None = None
    default_tag_setting: str | None = None
    template: str = ""
    theme_color: None = None
    exact_type: int | UnsetType = UNSET
    """The type in a new guild, such as stage, if it is not `type`. A Hearth extension."""
    link_previews: bool | UnsetType = UNSET
    """False if links get no previews. A Hearth extension."""
    flags: int | UnsetType = UNSET
    """The flags of a forum that has some. A Hearth extension."""
    voice_encryption: str | UnsetType = UNSET
    """The encryption mode of a voice channel, if it was set. A Hearth extension."""
    creates_rooms: bool | UnsetType = UNSET
    """True if joining the voice channel creates a voice room. A Hearth extension."""
    questions: bool | UnsetType = UNSET
    """True if the forum's posts are questions. A Hearth extension."""


class TemplateGuild(Struct, gc=False, kw_only=True):
    """The content of a template. It is stored in this form, so new fields need a default."""

    name: str
    description: str | None
    verification_level: int
    default_message_notifications: int
    explicit_content_filter: int
    preferred_locale: str
    afk_channel_id: str | None
    afk_timeout: int
    system_channel_id: str | None
    system_channel_flags: int
    roles: list[TemplateRole]
    """From the lowest to the highest."""
    channels: list[TemplateChannel]
    """Categories come first."""
    region: None = None


class Template(Struct, frozen=True, gc=False, kw_only=True):
    """The template of a guild. Everyone who knows its `code` can use its public channels."""

    code: str
    guild_id: int
    creator_id: int
    name: str
    description: str | None
    created_at_ms: int
    updated_at_ms: int
    content: TemplateGuild
    channel_ids: tuple[int, ...] | None = None
    """The channels that `content` describes. Earlier versions did not record them."""
    usage_count: int = 0


class TemplateObject(Struct, gc=False, kw_only=True):
    """A template in responses. `is_dirty` tells managers whether the guild has changed since."""

    code: str
    name: str
    description: str | None
    usage_count: int
    creator_id: str
    creator: UserObject
    created_at: str
    updated_at: str
    source_guild_id: str
    serialized_source_guild: TemplateGuild
    is_dirty: bool | None


Name = Annotated[str, name_limits(1, 100)]
Description = Annotated[str, Meta(max_length=120)]


class TemplateCreate(Struct, kw_only=True):
    """Request body for create_guild_template."""

    name: Name
    description: Description | None = None


class TemplatePatch(Struct, kw_only=True):
    """Request body for update_guild_template."""

    name: Name | UnsetType = UNSET
    description: Description | UnsetType | None = UNSET


class TemplateUse(Struct, kw_only=True):
    """Request body for create_guild_from_template."""

    name: GuildName
    icon: str | None = None
