"""The widget: what other sites can show of a guild (Discord reference, "Guild widget")."""

from typing import Literal

from msgspec import UNSET, Struct, UnsetType

from hearth.core.messages.files.image_processor import BannerStyle
from hearth.core.serialization import Snowflake


class WidgetSettingsObject(Struct, gc=False, kw_only=True):
    """Whether a guild has a widget, and the channel that its invite leads to."""

    enabled: bool
    channel_id: str | None


class WidgetPatch(Struct, kw_only=True):
    """Request body for update_guild_widget_settings."""

    enabled: bool | None = None
    channel_id: Snowflake | UnsetType | None = UNSET


class WidgetQuery(Struct, kw_only=True):
    """Query parameters for get_guild_widget_png."""

    style: BannerStyle = "shield"


class WidgetChannelObject(Struct, gc=False, kw_only=True):
    """A voice channel that every member can join."""

    id: str
    name: str
    position: int


class WidgetMemberObject(Struct, gc=False, kw_only=True):
    """An online member. `id` is the index in the list."""

    id: str
    username: str
    status: str
    avatar_url: str
    discriminator: Literal["0000"] = "0000"
    avatar: None = None
    channel_id: str | UnsetType = UNSET
    deaf: bool | UnsetType = UNSET
    mute: bool | UnsetType = UNSET
    self_deaf: bool | UnsetType = UNSET
    self_mute: bool | UnsetType = UNSET
    suppress: bool | UnsetType = UNSET


class WidgetObject(Struct, gc=False, kw_only=True):
    """A guild's widget."""

    id: str
    name: str
    instant_invite: str | None
    channels: list[WidgetChannelObject]
    members: list[WidgetMemberObject]
    presence_count: int
