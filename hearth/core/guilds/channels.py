"""Channels, threads and permission overwrites (Discord reference, "Channel resource")."""

from collections.abc import Iterable
from enum import IntEnum
from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Raw, Struct, UnsetType, json, msgpack

from hearth.core.caches import ByteCache
from hearth.core.guilds.display_names import name_limits, text_channel_name
from hearth.core.guilds.member_lists import member_list_id, visibility_key
from hearth.core.guilds.settings import Setting, requested_values
from hearth.core.imports.bridge.models import Agreement
from hearth.core.serialization import Bits, Form, Snowflake, documented_as, timestamp
from hearth.core.threads.forums import (
    AppliedTags,
    EmojiChoice,
    EmojiChoiceObject,
    ForumTag,
    TagObject,
    Tags,
    TagSetting,
    default_reaction_object,
    tag_object,
)
from hearth.core.validation import FormProblem


class ChannelType(IntEnum):
    """Discord's channel types that Hearth can store."""

    GUILD_TEXT = 0
    DM = 1
    GUILD_VOICE = 2
    GROUP_DM = 3
    GUILD_CATEGORY = 4
    GUILD_ANNOUNCEMENT = 5
    ANNOUNCEMENT_THREAD = 10
    PUBLIC_THREAD = 11
    PRIVATE_THREAD = 12
    GUILD_STAGE_VOICE = 13
    GUILD_FORUM = 15
    GUILD_MEDIA = 16


TEXT_CHANNELS = frozenset(
    {
        ChannelType.GUILD_TEXT,
        ChannelType.DM,
        ChannelType.GUILD_VOICE,
        ChannelType.GROUP_DM,
        ChannelType.GUILD_ANNOUNCEMENT,
        ChannelType.ANNOUNCEMENT_THREAD,
        ChannelType.PUBLIC_THREAD,
        ChannelType.PRIVATE_THREAD,
        ChannelType.GUILD_STAGE_VOICE,
    }
)
"""Channel types that hold messages."""

FORUM_TYPES = frozenset({ChannelType.GUILD_FORUM, ChannelType.GUILD_MEDIA})
"""Channel types that hold posts."""

_VOICE_TYPES = frozenset({ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE})
_TEXT_TYPES = frozenset({ChannelType.GUILD_TEXT, ChannelType.GUILD_ANNOUNCEMENT, *FORUM_TYPES})

CHANNEL_SETTINGS = (
    Setting("topic"),
    Setting("nsfw"),
    Setting("rate_limit_per_user"),
    Setting("bitrate", _VOICE_TYPES),
    Setting("user_limit", _VOICE_TYPES),
    Setting("rtc_region", _VOICE_TYPES, in_templates=False, in_exports=False),
    Setting("video_quality_mode", _VOICE_TYPES, in_templates=False),
    Setting("voice_encryption", frozenset({ChannelType.GUILD_VOICE})),
    Setting("creates_rooms", frozenset({ChannelType.GUILD_VOICE})),
    Setting("default_auto_archive_duration"),
    Setting("default_thread_rate_limit_per_user"),
    Setting("link_previews"),
    Setting("default_sort_order", FORUM_TYPES),
    Setting("default_forum_layout", FORUM_TYPES),
    Setting("default_tag_setting", FORUM_TYPES),
    Setting("questions", FORUM_TYPES),
)
"""The plain settings of channels. docs/develop/recipes.md has the steps for a new one."""

FORUM_SETTINGS = tuple(each for each in CHANNEL_SETTINGS if each.types == FORUM_TYPES)
"""Requests and the audit log ignore these for channels of other types."""

COMMON_SETTINGS = tuple(each for each in CHANNEL_SETTINGS if each not in FORUM_SETTINGS)

MAX_GUILD_CHANNELS, MAX_CHANNELS_PER_CATEGORY = 500, 50
"""Threads do not count toward the guild limit."""

MAX_CHANNEL_OVERWRITES = 1000
"""Maximum permission overwrites per channel."""

MAX_GUILD_OVERWRITES = 10_000
"""The same for all channels of a guild, because a commit or a login can read them in one step."""


class OverwriteType(IntEnum):
    """Whether a permission overwrite is for a role or for a member."""

    ROLE = 0
    MEMBER = 1


class Overwrite(Struct, frozen=True, gc=False):
    """Permissions that a channel allows and denies to one role or member, as bits of `P`."""

    id: int
    type: int
    allow: int = 0
    deny: int = 0


class ChannelBridge(Struct, frozen=True, gc=False):
    """An ID from when a channel's bridge went live, and the audience that it needs."""

    audience: str
    """Only earlier versions use this digest."""
    since_id: int
    agreement: Agreement | None = None


class Temporary(Struct, frozen=True, gc=False, kw_only=True):
    """The state of a voice room. See `core/voice/voice_rooms.py`."""

    lobby_id: int
    creator_id: int | None
    """None once the creator has left the guild."""
    locked: bool = False
    guest_ids: tuple[int, ...] = ()
    lobby_overwrites: tuple[Overwrite, ...] = ()
    """A copy, so that deleting the lobby opens nothing."""
    edits: tuple[Overwrite, ...] = ()
    """The permissions that moderators have set on this channel itself."""
    moderated_fields: tuple[str, ...] = ()
    """The settings that a moderator has decided, and that the creator can no longer change."""
    reportable_until_id: int = 0
    """The newest message when the lock last shut somebody out. They can report up to this one."""


class Channel(Struct, frozen=True, gc=False, kw_only=True):
    """A channel or thread. A DM has no guild (`hearth.core.messages.dms.models`).

    `parent_id` is the category, or the channel of a thread. `pair` identifies the two users of a
    DM. `icon` is the hash of the image of a group DM (`hearth.core.messages.files.assets`).
    `link_previews` indicates whether links in its messages get previews.
    """

    id: int
    guild_id: int | None
    type: int
    name: str
    position: int = 0
    parent_id: int | None = None
    topic: str | None = None
    nsfw: bool = False
    rate_limit_per_user: int = 0
    overwrites: tuple[Overwrite, ...] = ()
    bitrate: int | None = None
    user_limit: int | None = None
    rtc_region: str | None = None
    video_quality_mode: int | None = None
    default_auto_archive_duration: int | None = None
    default_thread_rate_limit_per_user: int | None = None
    flags: int = 0
    owner_id: int | None = None
    pair: str | None = None
    icon: str | None = None
    link_previews: bool = True
    nicks: tuple[tuple[int, str], ...] = ()
    """The names that a bot gave to the users of its group DM, by user ID."""
    available_tags: tuple[ForumTag, ...] = ()
    default_reaction_id: int | None = None
    default_reaction_name: str | None = None
    default_sort_order: int | None = None
    default_forum_layout: int | None = None
    default_tag_setting: str | None = None
    archived: bool = False
    locked: bool = False
    invitable: bool = True
    auto_archive_duration: int | None = None
    archive_changed_ms: int | None = None
    """The last time at which a thread was created, archived, unarchived or got a new duration."""
    created_at_ms: int | None = None
    """Stored because a thread started from a message reuses that message's older ID."""
    name_words: str | None = None
    """A thread's name, normalized by `searchable_name`."""
    applied_tags: tuple[int, ...] = ()
    voice_encryption: str | None = None
    """Whether calls are end-to-end encrypted: `off`, `required`, or by default `preferred`."""
    published: bool = False
    """Whether a manager wants it in the public archive. `public_channel` says whether it is."""
    publish_apps: bool = False
    archive_invite: str | None = None
    renamed_by: int | None = None
    """The user who last renamed a thread. The public archive needs their consent."""
    renamed_in_public: bool = False
    bridge: ChannelBridge | None = None
    bridged_title_ms: int | None = None
    """When a thread's title was written, or 0 if its channel wasn't bridged then."""
    creates_rooms: bool = False
    temporary: Temporary | None = None
    questions: bool = False
    """Whether a forum's posts are questions, which can have an answer."""
    answer_id: int | None = None
    """The reply that is marked as a post's answer. `ThreadCount.solved` says whether it exists."""
    answer_post_id: int | None = None
    """Like `answer_id`, if another post is the answer. Some readers may not see that post."""
    contact: bool = False
    """Whether a private thread is its owner's request to the moderators."""
    roster: str | None = None
    """The hash of an encrypted DM's latest roster."""

    @property
    def is_thread(self) -> bool:
        """Whether the permissions come from the parent channel."""
        return 10 <= self.type <= 12


class OverwriteObject(Struct, gc=False, kw_only=True):
    """A permission overwrite in responses and events."""

    id: str
    type: Annotated[int, documented_as(OverwriteType)]
    allow: str
    deny: str


def overwrite_object(overwrite: Overwrite) -> OverwriteObject:
    """Serialize a permission overwrite."""
    return OverwriteObject(
        id=str(overwrite.id),
        type=overwrite.type,
        allow=str(overwrite.allow),
        deny=str(overwrite.deny),
    )


class _RenderedOverwrites(Struct, gc=False):
    """The parts of a channel's object that depend only on its overwrites."""

    json: Raw
    member_list_id: str = ""
    """Empty until an event needs it, because the hash is slow."""


_rendered_overwrites = ByteCache(4 << 20)
"""Has room for a full guild. Without it, overwrites are most of the work of rendering one."""


def _render_overwrites(overwrites: tuple[Overwrite, ...]) -> _RenderedOverwrites:
    key = msgpack.encode(overwrites)
    rendered = _rendered_overwrites.get(key)
    if rendered is None:
        rendered = _RenderedOverwrites(Raw(json.encode([*map(overwrite_object, overwrites)])))
        _rendered_overwrites.put(key, rendered, len(key) + len(rendered.json))
    return rendered


class ChannelArchiveObject(Struct, gc=False):
    """Whether a published channel includes bots and webhooks, and lets readers join."""

    apps: bool
    invite: bool


class VoiceRoomObject(Struct, gc=False, kw_only=True):
    """A voice room's origin, and who may join it while it is locked."""

    lobby_id: str
    creator_id: str | None
    locked: bool
    guest_ids: list[str]
    moderated_fields: list[str]
    """Those of `name`, `user_limit` and `locked` that the creator can no longer change."""


class ChannelObject(Struct, gc=False, kw_only=True):
    """A guild channel in responses and events, without fields that its type lacks."""

    id: str
    type: int
    guild_id: str
    name: str
    position: int
    parent_id: str | None
    permission_overwrites: Annotated[Raw, documented_as(list[OverwriteObject])]
    nsfw: bool
    flags: int
    topic: str | UnsetType | None = UNSET
    last_message_id: str | UnsetType | None = UNSET
    last_pin_timestamp: str | UnsetType | None = UNSET
    rate_limit_per_user: int | UnsetType = UNSET
    default_auto_archive_duration: int | UnsetType = UNSET
    default_thread_rate_limit_per_user: int | UnsetType = UNSET
    bitrate: int | UnsetType = UNSET
    user_limit: int | UnsetType = UNSET
    rtc_region: str | UnsetType | None = UNSET
    video_quality_mode: int | UnsetType = UNSET
    available_tags: list[TagObject] | UnsetType = UNSET
    default_reaction_emoji: EmojiChoiceObject | UnsetType | None = UNSET
    default_sort_order: int | UnsetType | None = UNSET
    default_tag_setting: Annotated[str, documented_as(TagSetting)] | UnsetType = UNSET
    default_forum_layout: int | UnsetType = UNSET
    member_list_id: str | UnsetType = UNSET
    """The `id` of its list in GUILD_MEMBER_LIST_UPDATE. Only events for channels have it."""
    link_previews: bool | UnsetType = UNSET
    """False if links in messages get no previews. Other channels lack the field."""
    voice_encryption: Literal["off", "required"] | UnsetType = UNSET
    """`off` or `required`. Voice channels without the field encrypt calls when possible."""
    archive: ChannelArchiveObject | UnsetType = UNSET
    """Present if the channel is published on the web. Clients should tell writers."""
    bridged: bool | UnsetType = UNSET
    """True if messages here and in public threads also go to Discord."""
    creates_rooms: bool | UnsetType = UNSET
    """True if a user who joins this voice channel gets a voice room instead."""
    temporary: VoiceRoomObject | UnsetType = UNSET
    """Present in a voice room, which is deleted with its messages once it is empty."""
    questions: bool | UnsetType = UNSET
    """True if the posts of this forum are questions, which can have an answer."""


def channel_object(
    channel: Channel,
    last_message_id: int | None = None,
    last_pin_ms: int | None = None,
    *,
    in_event: bool = False,
) -> ChannelObject:
    """Serialize a guild channel. `in_event` adds the member list ID."""
    overwrites = _render_overwrites(channel.overwrites)
    rendered = ChannelObject(
        id=str(channel.id),
        type=channel.type,
        guild_id=str(channel.guild_id),
        name=channel.name,
        position=channel.position,
        parent_id=None if channel.parent_id is None else str(channel.parent_id),
        permission_overwrites=overwrites.json,
        nsfw=channel.nsfw,
        flags=channel.flags,
    )
    kind = channel.type
    if kind == ChannelType.GUILD_CATEGORY:
        return rendered
    rendered.last_message_id = None if last_message_id is None else str(last_message_id)
    rendered.last_pin_timestamp = None if last_pin_ms is None else timestamp(last_pin_ms)
    rendered.rate_limit_per_user = channel.rate_limit_per_user
    if not channel.link_previews:
        rendered.link_previews = False
    if channel.published:
        rendered.archive = ChannelArchiveObject(channel.publish_apps, bool(channel.archive_invite))
    if channel.bridge is not None:
        rendered.bridged = True
    if in_event:
        if not overwrites.member_list_id:
            overwrites.member_list_id = member_list_id(visibility_key(channel.overwrites))
        rendered.member_list_id = overwrites.member_list_id
    if kind != ChannelType.GUILD_VOICE:
        rendered.topic = channel.topic
    elif channel.voice_encryption in ("off", "required"):
        rendered.voice_encryption = channel.voice_encryption
    if channel.creates_rooms and kind == ChannelType.GUILD_VOICE:
        rendered.creates_rooms = True
    if state := channel.temporary:
        rendered.temporary = VoiceRoomObject(
            lobby_id=str(state.lobby_id),
            creator_id=None if state.creator_id is None else str(state.creator_id),
            locked=state.locked,
            guest_ids=[str(id) for id in state.guest_ids],
            moderated_fields=[*state.moderated_fields],
        )
    if kind in _VOICE_TYPES:
        rendered.bitrate = 64_000 if channel.bitrate is None else channel.bitrate
        rendered.user_limit = channel.user_limit or 0
        rendered.rtc_region = channel.rtc_region
        rendered.video_quality_mode = channel.video_quality_mode or 1
        return rendered
    rendered.default_thread_rate_limit_per_user = channel.default_thread_rate_limit_per_user or 0
    if channel.default_auto_archive_duration is not None:
        rendered.default_auto_archive_duration = channel.default_auto_archive_duration
    if kind in FORUM_TYPES:
        rendered.available_tags = [tag_object(tag) for tag in channel.available_tags]
        rendered.default_reaction_emoji = default_reaction_object(
            channel.default_reaction_id, channel.default_reaction_name
        )
        rendered.default_sort_order = channel.default_sort_order
        rendered.default_forum_layout = channel.default_forum_layout or 0
        rendered.default_tag_setting = channel.default_tag_setting or "match_some"
        rendered.questions = channel.questions or UNSET
    return rendered


class OverwritePut(Struct, kw_only=True):
    """Request body for set_channel_permission_overwrite."""

    type: Literal[0, 1] | None = None
    allow: Bits | None = None
    deny: Bits | None = None


class OverwriteRequest(OverwritePut, kw_only=True):
    """A permission overwrite in the body of a channel."""

    id: Snowflake

    def to_overwrite(self) -> Overwrite:
        """Return the overwrite to store. Without a type, it is for a role."""
        return Overwrite(self.id, self.type or 0, self.allow or 0, self.deny or 0)


ChannelName = Annotated[str, name_limits(1, 100)]
SlowModeSeconds = Annotated[int, Meta(ge=0, le=21600)]
ArchiveMinutes = Literal[60, 1440, 4320, 10080]
RequestedType = Literal[0, 2, 4, 5, 13, 15, 16]
VoiceEncryption = Literal["off", "preferred", "required"]


SPOILER_CHANNEL = 1 << 21
"""Discord's flag of a channel whose readers must opt in. Hearth has no such gate."""

MAX_TOPIC_LENGTH = 1024
"""Maximum length of a channel's topic."""

MAX_FORUM_TOPIC_LENGTH = 4096
"""Maximum length of the topic of a forum or media channel."""


class ChannelFields(Form, kw_only=True):
    """Fields of the bodies of create_guild_channel and update_channel."""

    type: RequestedType | UnsetType | None = UNSET
    position: Annotated[int, Meta(ge=0, le=(1 << 31) - 1)] | UnsetType | None = UNSET
    topic: Annotated[str, Meta(max_length=MAX_FORUM_TOPIC_LENGTH)] | UnsetType | None = UNSET
    nsfw: bool | UnsetType | None = UNSET
    rate_limit_per_user: SlowModeSeconds | UnsetType | None = UNSET
    bitrate: Annotated[int, Meta(ge=8000, le=384_000)] | UnsetType | None = UNSET
    user_limit: Annotated[int, Meta(ge=0, le=10_000)] | UnsetType | None = UNSET
    parent_id: Snowflake | UnsetType | None = UNSET
    permission_overwrites: (
        Annotated[list[OverwriteRequest], Meta(max_length=100)] | UnsetType | None
    ) = UNSET
    rtc_region: Annotated[str, Meta(max_length=100)] | UnsetType | None = UNSET
    video_quality_mode: Literal[1, 2] | UnsetType | None = UNSET
    default_auto_archive_duration: ArchiveMinutes | UnsetType | None = UNSET
    default_thread_rate_limit_per_user: SlowModeSeconds | UnsetType | None = UNSET
    available_tags: Tags | UnsetType | None = UNSET
    default_reaction_emoji: EmojiChoice | UnsetType | None = UNSET
    default_sort_order: Literal[0, 1] | UnsetType | None = UNSET
    default_forum_layout: Literal[0, 1, 2] | UnsetType | None = UNSET
    default_tag_setting: TagSetting | UnsetType | None = UNSET
    flags: Bits | UnsetType | None = UNSET
    link_previews: bool | UnsetType | None = UNSET
    """A Hearth extension."""
    voice_encryption: VoiceEncryption | UnsetType | None = UNSET
    """Whether a voice channel's calls are end-to-end encrypted. A Hearth extension."""
    creates_rooms: bool | UnsetType | None = UNSET
    """Whether joining a voice channel creates a voice room. A Hearth extension."""
    questions: bool | UnsetType | None = UNSET
    """Whether a forum's posts are questions, which can have an answer. A Hearth extension."""

    def values(self) -> dict[str, Any]:
        """Return the requested fields of `Channel`.

        Null resets a field to its default, and is ignored for the type and position.
        """
        values = requested_values(COMMON_SETTINGS, self, Channel)
        for name in ("type", "position"):
            value = getattr(self, name)
            if value is not UNSET and value is not None:
                values[name] = value
        if self.parent_id is not UNSET:
            values["parent_id"] = self.parent_id
        if self.permission_overwrites is not UNSET:
            requested = {
                overwrite.id: overwrite.to_overwrite()
                for overwrite in self.permission_overwrites or ()
            }
            values["overwrites"] = tuple(requested.values())
        return values


def normalize_channel_name(kind: int, name: str) -> str:
    """Normalize a name for a channel type."""
    return text_channel_name(name) if kind in _TEXT_TYPES else name


def topic_problems(kind: int, topic: str | UnsetType | None) -> Iterable[FormProblem]:
    """Yield an error if a topic is too long for channels of a type."""
    if kind not in FORUM_TYPES and topic and len(topic) > MAX_TOPIC_LENGTH:
        yield ("topic",), "BASE_TYPE_MAX_LENGTH", f"Must be {MAX_TOPIC_LENGTH} or fewer in length."


def encryption_problems(kind: int, mode: str | UnsetType | None) -> Iterable[FormProblem]:
    """Yield an error if encryption is required for a channel type that lacks it."""
    if mode == "required" and kind != ChannelType.GUILD_VOICE:
        yield (
            ("voice_encryption",),
            "BASE_TYPE_CHOICES",
            "Only voice channels can require encryption.",
        )


class ChannelCreateForm(ChannelFields, kw_only=True):
    """Request body for create_guild_channel."""

    name: ChannelName

    def values(self) -> dict[str, Any]:
        """Return the requested fields of `Channel`."""
        return {
            "name": normalize_channel_name(self.type or 0, self.name),
            **ChannelFields.values(self),
        }

    def problems(self) -> Iterable[FormProblem]:
        """Yield errors for fields that don't suit the type."""
        yield from topic_problems(self.type or 0, self.topic)
        yield from encryption_problems(self.type or 0, self.voice_encryption)
        if self.creates_rooms and self.type != ChannelType.GUILD_VOICE:
            yield LOBBY_PROBLEM


LOBBY_PROBLEM: FormProblem = (
    ("creates_rooms",),
    "CHANNEL_TYPE_INVALID",
    "Only a voice channel can create rooms, and not a room or the inactive channel.",
)


EMPTY_NAME_PROBLEM: FormProblem = (
    ("name",),
    "BASE_TYPE_BAD_LENGTH",
    "Must be between 1 and 100 in length.",
)
"""The error for a guild channel without a name."""


class ChannelPatch(ChannelFields, kw_only=True):
    """Request body for update_channel.

    `owner` and `icon` are for group DMs, and the last six fields for threads. Only a group DM can
    have an empty name.
    """

    name: Annotated[str, name_limits(0, 100)] | UnsetType | None = UNSET
    owner: Snowflake | UnsetType = UNSET
    icon: str | UnsetType | None = UNSET
    archived: bool | UnsetType | None = UNSET
    locked: bool | UnsetType | None = UNSET
    invitable: bool | UnsetType | None = UNSET
    auto_archive_duration: ArchiveMinutes | UnsetType | None = UNSET
    applied_tags: AppliedTags | UnsetType | None = UNSET
    archive_consent: bool | UnsetType = UNSET

    def values(self) -> dict[str, Any]:
        """Return the requested fields of `Channel`."""
        name_field = {} if self.name is UNSET else {"name": self.name}
        return {**name_field, **ChannelFields.values(self)}
