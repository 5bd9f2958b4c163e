"""A user's settings of clients and notifications, and read states (discord-userdoccers)."""

from collections.abc import Iterable
from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.serialization import Form, Snowflake, parse_timestamp, timestamp
from hearth.core.users.models import ReadState
from hearth.core.users.relationships import Relationship, UserNote
from hearth.core.validation import FormProblem
from hearth.core.wire_names import wire_name

JSON_SETTINGS = 0
"""Kinds 1 to 3 hold the clients' protocol buffers."""

MAX_PROTO_BYTES = 128 * 1024
"""Maximum size of one kind of protocol buffers."""

INHERIT = 3
"""The notification level that stands for the guild's or the server's default."""

MAX_OVERRIDES = 1000

MAX_FAVORITE_CHANNELS = 100
"""Counts favorite channels and pinned DMs together."""
MAX_FAVORITE_EMOJIS = 100


@wire_name("Setting")
class UserSetting(Struct, frozen=True, gc=False, kw_only=True):
    """One kind of a user's settings, as bytes."""

    user_id: int
    kind: int
    data: bytes


class ChannelOverride(Struct, frozen=True, gc=False, kw_only=True):
    """The notification settings of one channel, or of all channels in a category."""

    channel_id: int
    message_notifications: int = INHERIT
    muted: bool = False
    mute_until_ms: int | None = None
    mute_window_s: int | None = None
    collapsed: bool = False
    flags: int = 0

    def is_muted_at(self, wall_ms: int) -> bool:
        """Return whether the channel is muted at this time."""
        return self.muted and (self.mute_until_ms is None or wall_ms < self.mute_until_ms)


class NotificationSettings(Struct, frozen=True, gc=False, kw_only=True):
    """The notification settings of a guild, or of DMs if `guild_id` is 0."""

    user_id: int
    guild_id: int
    message_notifications: int = INHERIT
    muted: bool = False
    mute_until_ms: int | None = None
    mute_window_s: int | None = None
    suppress_everyone: bool = False
    suppress_roles: bool = False
    mobile_push: bool = True
    hide_muted_channels: bool = False
    mute_scheduled_events: bool = False
    notify_highlights: int = 0
    flags: int = 0
    version: int = 0
    overrides: tuple[ChannelOverride, ...] = ()

    def is_muted_at(self, wall_ms: int) -> bool:
        """Return whether the guild is muted at this time."""
        return self.muted and (self.mute_until_ms is None or wall_ms < self.mute_until_ms)


class PinAck(Struct, frozen=True, gc=False, kw_only=True):
    """The newest pin of a channel that a user has seen."""

    user_id: int
    channel_id: int
    at_ms: int


class DismissedMention(Struct, frozen=True, gc=False, kw_only=True):
    """A mention that a user removed from the list of recent mentions."""

    user_id: int
    message_id: int


class UserState(Struct, frozen=True, gc=False, kw_only=True):
    """A user's relationships, notes, settings and read states."""

    relationships: list[Relationship] = []
    notes: list[UserNote] = []
    settings: list[UserSetting] = []
    notification_settings: list[NotificationSettings] = []
    read_states: list[ReadState] = []
    pin_acks: list[PinAck] = []
    dismissed_mentions: list[DismissedMention] = []


# Responses


class MuteConfig(Struct, gc=False, kw_only=True):
    """The end of a mute, and its length in seconds."""

    end_time: str | None = None
    selected_time_window: int | None = None


class ChannelOverrideObject(Struct, gc=False, kw_only=True):
    """The notification settings of one channel."""

    channel_id: str
    message_notifications: int
    muted: bool
    mute_config: MuteConfig | None
    collapsed: bool
    flags: int


class NotificationSettingsObject(Struct, gc=False, kw_only=True):
    """The notification settings of a guild, or of DMs without a `guild_id`."""

    guild_id: str | None
    message_notifications: int
    muted: bool
    mute_config: MuteConfig | None
    suppress_everyone: bool
    suppress_roles: bool
    mobile_push: bool
    hide_muted_channels: bool
    mute_scheduled_events: bool
    notify_highlights: int
    flags: int
    version: int
    channel_overrides: list[ChannelOverrideObject]


def _mute_config(muted: bool, until_ms: int | None, window_s: int | None) -> MuteConfig | None:
    if not muted or (until_ms is None and window_s is None):
        return None
    return MuteConfig(
        end_time=None if until_ms is None else timestamp(until_ms), selected_time_window=window_s
    )


def notification_settings_object(
    settings: NotificationSettings, wall_ms: int
) -> NotificationSettingsObject:
    """Return settings as their owner sees them at `wall_ms`, without expired mutes."""
    muted = settings.is_muted_at(wall_ms)
    overrides: list[ChannelOverrideObject] = []
    for override in settings.overrides:
        is_muted = override.is_muted_at(wall_ms)
        overrides.append(
            ChannelOverrideObject(
                channel_id=str(override.channel_id),
                message_notifications=override.message_notifications,
                muted=is_muted,
                mute_config=_mute_config(is_muted, override.mute_until_ms, override.mute_window_s),
                collapsed=override.collapsed,
                flags=override.flags,
            )
        )
    return NotificationSettingsObject(
        guild_id=str(settings.guild_id) if settings.guild_id else None,
        message_notifications=settings.message_notifications,
        muted=muted,
        mute_config=_mute_config(muted, settings.mute_until_ms, settings.mute_window_s),
        suppress_everyone=settings.suppress_everyone,
        suppress_roles=settings.suppress_roles,
        mobile_push=settings.mobile_push,
        hide_muted_channels=settings.hide_muted_channels,
        mute_scheduled_events=settings.mute_scheduled_events,
        notify_highlights=settings.notify_highlights,
        flags=settings.flags,
        version=settings.version,
        channel_overrides=overrides,
    )


class ProtoObject(Struct, gc=False, kw_only=True):
    """One kind of a client's settings: protocol buffers in base64, which Hearth does not read."""

    settings: str


class AckObject(Struct):
    """The response to an ack."""

    token: None = None


class MentionCountObject(Struct, gc=False, kw_only=True):
    """The number of unread mentions in a channel."""

    mention_count: int


class UnreadStateObject(Struct, gc=False, kw_only=True):
    """Everything that a channel's badge depends on. Only threads have a `message_count`."""

    id: str
    last_message_id: str | None
    last_read_id: str
    mention_count: int
    message_count: int | None


class HiddenUnreadObject(Struct, gc=False, kw_only=True):
    """An unread thread or DM that has no badge. Only threads have a guild and a parent."""

    id: str
    guild_id: str | None
    parent_id: str | None
    last_message_id: str
    last_read_id: str


class ReadStateObject(Struct, gc=False, kw_only=True):
    """The last message that a user has read in a channel, and the mentions after it."""

    id: str
    last_message_id: str
    mention_count: int
    last_pin_timestamp: str
    flags: int = 0


# Requests

NotificationLevel = Annotated[int, Meta(ge=0, le=3)]
Bits = Annotated[int, Meta(ge=0, le=2**31 - 1)]


class MuteConfigPut(Struct, kw_only=True):
    """The end of a new mute."""

    end_time: str | None = None
    selected_time_window: Annotated[int, Meta(ge=-1, le=2**31 - 1)] | None = None

    @property
    def end_ms(self) -> int | None:
        """The end in epoch milliseconds."""
        return None if self.end_time is None else parse_timestamp(self.end_time)


def _timestamp_problem(*path: str) -> FormProblem:
    return path, "DATE_TIME_TYPE_PARSE", "Could not parse as a timestamp"


def _mute_problems(
    patch: "ChannelOverridePatch | NotificationSettingsPatch", *path: str
) -> Iterable[FormProblem]:
    """Check that the end of a mute is a valid time."""
    mute = patch.mute_config
    if mute and mute.end_time is not None and mute.end_ms is None:
        yield _timestamp_problem(*path, "mute_config", "end_time")
    if isinstance(patch, NotificationSettingsPatch):
        for name, override in (patch.channel_overrides or {}).items():
            yield from _mute_problems(override, *path, "channel_overrides", name)


class ChannelOverridePatch(Struct, kw_only=True):
    """The changed notification settings of one channel."""

    message_notifications: NotificationLevel | UnsetType | None = UNSET
    muted: bool | UnsetType | None = UNSET
    mute_config: MuteConfigPut | UnsetType | None = UNSET
    collapsed: bool | UnsetType | None = UNSET
    flags: Bits | UnsetType | None = UNSET


class NotificationSettingsPatch(Form, kw_only=True):
    """Request body for update_notification_settings."""

    message_notifications: NotificationLevel | UnsetType | None = UNSET
    muted: bool | UnsetType | None = UNSET
    mute_config: MuteConfigPut | UnsetType | None = UNSET
    suppress_everyone: bool | UnsetType | None = UNSET
    suppress_roles: bool | UnsetType | None = UNSET
    mobile_push: bool | UnsetType | None = UNSET
    hide_muted_channels: bool | UnsetType | None = UNSET
    mute_scheduled_events: bool | UnsetType | None = UNSET
    notify_highlights: Annotated[int, Meta(ge=0, le=2)] | UnsetType | None = UNSET
    flags: Bits | UnsetType | None = UNSET
    channel_overrides: (
        Annotated[dict[str, ChannelOverridePatch], Meta(max_length=5000)] | UnsetType | None
    ) = UNSET

    def problems(self) -> Iterable[FormProblem]:
        """Check the times."""
        return _mute_problems(self)


class NotificationSettingsBulk(Form, kw_only=True):
    """Request body for update_all_notification_settings: changes by guild ID or `@me`."""

    guilds: Annotated[dict[str, NotificationSettingsPatch], Meta(max_length=200)]

    def problems(self) -> Iterable[FormProblem]:
        """Check the times."""
        for name, patch in self.guilds.items():
            yield from _mute_problems(patch, "guilds", name)


class ProtoPatch(Struct, kw_only=True):
    """Request body for update_proto_settings: the new protocol buffers in base64."""

    settings: Annotated[str, Meta(max_length=MAX_PROTO_BYTES * 4 // 3 + 4)]
    required_data_version: int | None = None


class AckPut(Struct, kw_only=True):
    """Request body for ack_message. `manual` marks the messages after this one as unread again."""

    manual: bool | None = None
    mention_count: Annotated[int, Meta(ge=0, le=2**31 - 1)] | None = None
    last_viewed: Annotated[int, Meta(ge=0, le=2**31 - 1)] | None = None
    flags: Bits | None = None
    token: Any = None


MAX_BULK_ACKS = 5000


class BulkAck(Struct, kw_only=True):
    """One channel of ack_bulk, and its last read message.

    With `read_at`, in Unix milliseconds, it is ignored if the channel was marked as unread later.
    With `manual`, the later messages become unread again. With `to_newest`, they are read too.
    """

    channel_id: Snowflake
    message_id: Snowflake
    read_state_type: Annotated[int, Meta(ge=0, le=5)] = 0
    read_at: Annotated[int, Meta(ge=0, le=2**53 - 1)] | None = None
    manual: bool = False
    to_newest: bool = False


class BulkAckPut(Struct, kw_only=True):
    """Request body for ack_bulk."""

    read_states: Annotated[list[BulkAck], Meta(max_length=MAX_BULK_ACKS)]


class RecentMentionsQuery(Struct, kw_only=True):
    """Query parameters for list_recent_mentions: a cursor, and filters by guild and kind."""

    before: Snowflake | None = None
    limit: Annotated[int, Meta(ge=1, le=100)] = 25
    guild_id: Snowflake | None = None
    roles: bool = True
    everyone: bool = True


# Settings in JSON

Ids = Annotated[list[Snowflake], Meta(max_length=1000)]
FavoriteIds = Annotated[list[Snowflake], Meta(max_length=MAX_FAVORITE_CHANNELS)]
EmojiKey = Annotated[str, Meta(min_length=1, max_length=32)]
FavoriteEmojis = Annotated[list[EmojiKey], Meta(max_length=MAX_FAVORITE_EMOJIS)]


class FriendSources(Struct, kw_only=True):
    """The users who can send friend requests. `all` means everyone."""

    all: bool = False
    mutual_friends: bool = False
    mutual_guilds: bool = False


class GuildFolder(Struct, kw_only=True):
    """A folder in a user's list of guilds."""

    guild_ids: Ids
    id: int | None = None
    name: Annotated[str, Meta(max_length=100)] | None = None
    color: Annotated[int, Meta(ge=0, le=0xFFFFFF)] | None = None


class CustomStatus(Struct, kw_only=True):
    """A status text, which can expire."""

    text: Annotated[str, Meta(max_length=128)] | None = None
    emoji_id: Snowflake | None = None
    emoji_name: Annotated[str, Meta(max_length=100)] | None = None
    expires_at: str | None = None


class UserSettingsPatch(Form, kw_only=True, omit_defaults=True):
    """Request body for update_user_settings, and the stored form. Other keys are ignored."""

    afk_timeout: Annotated[int, Meta(ge=0, le=600)] | UnsetType = UNSET
    allow_accessibility_detection: bool | UnsetType = UNSET
    animate_emoji: bool | UnsetType = UNSET
    animate_stickers: Annotated[int, Meta(ge=0, le=2)] | UnsetType = UNSET
    contact_sync_enabled: bool | UnsetType = UNSET
    convert_emoticons: bool | UnsetType = UNSET
    custom_status: CustomStatus | UnsetType | None = UNSET
    default_guilds_restricted: bool | UnsetType = UNSET
    detect_platform_accounts: bool | UnsetType = UNSET
    developer_mode: bool | UnsetType = UNSET
    disable_games_tab: bool | UnsetType = UNSET
    enable_tts_command: bool | UnsetType = UNSET
    encryption_hint_seen: bool | UnsetType = UNSET
    """Set once Hearth's client has offered to encrypt a DM. Discord has no such setting."""
    explicit_content_filter: Annotated[int, Meta(ge=0, le=2)] | UnsetType = UNSET
    favorite_channels: FavoriteIds | UnsetType = UNSET
    """Favorite channels and pinned DMs, oldest first. Discord has no such setting."""
    favorite_emojis: FavoriteEmojis | UnsetType = UNSET
    """Standard emojis and the IDs of custom ones, oldest first. Discord has no such setting."""
    friend_discovery_flags: Bits | UnsetType = UNSET
    friend_source_flags: FriendSources | UnsetType | None = UNSET
    gif_auto_play: bool | UnsetType = UNSET
    gif_consent: Literal["", "KLIPY", "GIPHY"] | UnsetType = UNSET
    """The GIF provider that the user's clients may contact. Discord has no such setting."""
    guild_checklists: Ids | UnsetType = UNSET
    """New guilds in which Hearth's client shows its checklist. Discord has no such setting."""
    guild_folders: Annotated[list[GuildFolder], Meta(max_length=200)] | UnsetType = UNSET
    guild_positions: Ids | UnsetType = UNSET
    inline_attachment_media: bool | UnsetType = UNSET
    inline_embed_media: bool | UnsetType = UNSET
    last_channel_id: Snowflake | UnsetType | None = UNSET
    """The channel at which a new device opens. Discord has no such setting."""
    locale: Annotated[str, Meta(min_length=2, max_length=16)] | UnsetType = UNSET
    locale_confirmed: bool | UnsetType = UNSET
    """Set with `locale`. If false, English may only be a fallback. Discord has no such setting."""
    message_display_compact: bool | UnsetType = UNSET
    native_phone_integration_enabled: bool | UnsetType = UNSET
    passwordless: bool | UnsetType = UNSET
    render_embeds: bool | UnsetType = UNSET
    render_reactions: bool | UnsetType = UNSET
    restricted_guilds: Ids | UnsetType = UNSET
    show_current_game: bool | UnsetType = UNSET
    status: Literal["online", "idle", "dnd", "invisible"] | UnsetType = UNSET
    stream_notifications_enabled: bool | UnsetType = UNSET
    theme: Literal["dark", "light"] | UnsetType = UNSET
    timezone_offset: Annotated[int, Meta(ge=-1440, le=1440)] | UnsetType = UNSET
    view_nsfw_commands: bool | UnsetType = UNSET
    view_nsfw_guilds: bool | UnsetType = UNSET

    def problems(self) -> Iterable[FormProblem]:
        """Check the time at which the status expires."""
        until = self.custom_status.expires_at if self.custom_status else None
        if until is not None and parse_timestamp(until) is None:
            yield _timestamp_problem("custom_status", "expires_at")


class ClientLanguage(Struct, kw_only=True):
    """Request body for learn_locale: the header Accept-Language of a client."""

    language: str


DEFAULT_USER_SETTINGS: dict[str, Any] = {
    "afk_timeout": 600,
    "allow_accessibility_detection": False,
    "animate_emoji": True,
    "animate_stickers": 0,
    "contact_sync_enabled": False,
    "convert_emoticons": True,
    "custom_status": None,
    "default_guilds_restricted": False,
    "detect_platform_accounts": False,
    "developer_mode": False,
    "disable_games_tab": True,
    "enable_tts_command": True,
    "encryption_hint_seen": False,
    "explicit_content_filter": 0,
    "favorite_channels": [],
    "favorite_emojis": [],
    "friend_discovery_flags": 0,
    "friend_source_flags": {"all": True, "mutual_friends": True, "mutual_guilds": True},
    "gif_auto_play": True,
    "gif_consent": "",
    "guild_checklists": [],
    "guild_folders": [],
    "guild_positions": [],
    "inline_attachment_media": True,
    "inline_embed_media": True,
    "last_channel_id": None,
    "locale": "en-US",
    "locale_confirmed": False,
    "message_display_compact": False,
    "native_phone_integration_enabled": False,
    "passwordless": False,
    "render_embeds": True,
    "render_reactions": True,
    "restricted_guilds": [],
    "show_current_game": True,
    "status": "online",
    "stream_notifications_enabled": False,
    "theme": "dark",
    "timezone_offset": 0,
    "view_nsfw_commands": False,
    "view_nsfw_guilds": False,
}
"""The settings of a user who has changed nothing."""
