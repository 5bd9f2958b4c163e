"""The intermediate model that every import source produces.

Field names and meanings follow Discord's API, so `msgspec` decodes its responses with
`strict=False`. All of it is untrusted: strings may be too long, and IDs may be dangling. A `url` is
whatever the source needs to locate the file.
"""

from collections.abc import Sequence
from typing import Any

from msgspec import Struct


class ForeignUser(Struct, kw_only=True, omit_defaults=True, gc=False):
    """An author, or someone who was mentioned or has reacted."""

    id: int
    username: str = ""
    global_name: str | None = None
    bot: bool = False
    avatar_url: str | None = None


class ForeignMember(Struct, kw_only=True, omit_defaults=True):
    """A member of the source guild."""

    user: ForeignUser
    nick: str | None = None
    roles: list[int] = []
    joined_at: str | None = None
    mute: bool = False
    deaf: bool = False
    pending: bool = False
    flags: int = 0


class ForeignBan(Struct, kw_only=True, omit_defaults=True):
    """A ban in the source guild."""

    user: ForeignUser
    reason: str | None = None


class ForeignColors(Struct, kw_only=True, omit_defaults=True):
    """The additional colors of a gradient role."""

    secondary_color: int | None = None
    tertiary_color: int | None = None


class ForeignRole(Struct, kw_only=True, omit_defaults=True):
    """A role. The @everyone role has the ID of the guild."""

    id: int
    name: str = ""
    permissions: int = 0
    position: int = 0
    color: int = 0
    colors: ForeignColors | None = None
    hoist: bool = False
    mentionable: bool = False
    managed: bool = False
    unicode_emoji: str | None = None
    icon_url: str | None = None
    tags: dict[str, Any] = {}
    """The manager of the role, such as a bot or a subscription."""


class ForeignOverwrite(Struct, kw_only=True):
    """A permission overwrite for a role (`type` 0) or a member (`type` 1)."""

    id: int
    type: int
    allow: int = 0
    deny: int = 0


class ForeignTag(Struct, kw_only=True, omit_defaults=True):
    """A forum's tag."""

    id: int
    name: str = ""
    moderated: bool = False
    emoji_id: int | None = None
    emoji_name: str | None = None


class ForeignDefaultReaction(Struct, kw_only=True, omit_defaults=True):
    """The emoji that a forum offers under each post."""

    emoji_id: int | None = None
    emoji_name: str | None = None


class ForeignThreadState(Struct, kw_only=True, omit_defaults=True):
    """The state of a thread."""

    archived: bool = True
    locked: bool = False
    invitable: bool = True
    auto_archive_duration: int = 4320
    archive_timestamp: str | None = None
    create_timestamp: str | None = None


class ForeignChannel(Struct, kw_only=True, omit_defaults=True):
    """A category, channel, thread or forum post."""

    id: int
    type: int
    name: str = ""
    parent_id: int | None = None
    position: int = 0
    topic: str | None = None
    nsfw: bool = False
    flags: int = 0
    rate_limit_per_user: int = 0
    bitrate: int | None = None
    user_limit: int = 0
    video_quality_mode: int | None = None
    voice_encryption: str | None = None
    permission_overwrites: list[ForeignOverwrite] | None = None
    """None if the source does not know who could see the channel."""
    available_tags: list[ForeignTag] = []
    default_auto_archive_duration: int | None = None
    default_thread_rate_limit_per_user: int | None = None
    default_reaction_emoji: ForeignDefaultReaction | None = None
    default_sort_order: int | None = None
    default_forum_layout: int | None = None
    default_tag_setting: str | None = None
    link_previews: bool = True
    applied_tags: list[int] = []
    owner_id: int | None = None
    thread_metadata: ForeignThreadState | None = None
    member_ids: list[int] = []
    """The members of a thread."""
    creates_rooms: bool = False
    contact: bool = False
    questions: bool = False
    answer_id: int | None = None
    answer_post_id: int | None = None


class ForeignEmoji(Struct, kw_only=True, omit_defaults=True):
    """A custom emoji. Without an `id`, `name` is a standard emoji."""

    id: int | None = None
    name: str | None = None
    animated: bool = False
    roles: list[int] = []
    url: str | None = None


class ForeignSticker(Struct, kw_only=True, omit_defaults=True):
    """A sticker of the guild or of a message."""

    id: int
    name: str = ""
    description: str | None = None
    tags: str = ""
    format_type: int = 1
    url: str | None = None


class ForeignMenuOption(Struct, kw_only=True, omit_defaults=True):
    """A role in a role menu."""

    role_id: int
    emoji: ForeignEmoji | None = None
    label: str = ""


class ForeignRoleMenu(Struct, kw_only=True, omit_defaults=True):
    """A role menu from another Hearth. `style` is "buttons" or "reactions"."""

    message_id: int
    channel_id: int
    style: str
    single_select: bool = False
    options: list[ForeignMenuOption] = []


class ForeignFeed(Struct, kw_only=True, omit_defaults=True):
    """A feed. It has no `url` if that may contain a secret."""

    id: int
    channel_id: int
    name: str = ""
    url: str | None = None
    role_id: int | None = None
    tag_id: int | None = None


class ForeignGuild(Struct, kw_only=True, omit_defaults=True):
    """A guild with its roles, channels, emojis and stickers, but without threads."""

    id: int
    name: str
    description: str | None = None
    icon_url: str | None = None
    banner_url: str | None = None
    owner_id: int | None = None
    system_channel_id: int | None = None
    rules_channel_id: int | None = None
    public_updates_channel_id: int | None = None
    safety_alerts_channel_id: int | None = None
    afk_channel_id: int | None = None
    afk_timeout: int = 300
    system_channel_flags: int = 0
    verification_level: int = 0
    explicit_content_filter: int = 0
    nsfw_level: int = 0
    mfa_level: int = 0
    premium_progress_bar_enabled: bool = False
    widget_enabled: bool = False
    raid_protection: bool = True
    raid_limit: int | None = None
    default_message_notifications: int = 1
    preferred_locale: str = "en-US"
    issue_url: str | None = None
    roles: list[ForeignRole] = []
    channels: list[ForeignChannel] = []
    emojis: list[ForeignEmoji] = []
    stickers: list[ForeignSticker] = []
    feeds: list[ForeignFeed] = []
    features: list[str] = []
    incidents_data: dict[str, Any] = {}
    greeting_text: str | None = None
    greeting_channel_id: int | None = None
    role_menus: list[ForeignRoleMenu] = []
    auto_role_id: int | None = None
    contact_channel_id: int | None = None
    contact_role_id: int | None = None


class ForeignAttachment(Struct, kw_only=True, omit_defaults=True):
    """A message attachment. Without a `url`, the file is unavailable."""

    id: int
    filename: str = ""
    size: int = 0
    url: str | None = None
    description: str | None = None
    title: str | None = None
    content_type: str | None = None
    duration_secs: float | None = None
    waveform: str | None = None
    flags: int = 0


class ForeignReaction(Struct, kw_only=True, omit_defaults=True):
    """A reaction. `count` can exceed the number of `users`."""

    emoji: ForeignEmoji
    count: int = 0
    users: list[ForeignUser] = []


class ForeignReference(Struct, kw_only=True, omit_defaults=True):
    """The message that a message replies to, or forwards (`type` 1)."""

    type: int = 0
    message_id: int | None = None
    channel_id: int | None = None
    guild_id: int | None = None


class ForeignInteraction(Struct, kw_only=True, omit_defaults=True):
    """The command that a bot's message answers."""

    id: int
    user: ForeignUser
    name: str = ""
    target_user: ForeignUser | None = None
    target_message_id: int | None = None


class ForeignPageVersion(Struct, kw_only=True, gc=False):
    """An earlier text of a shared page. Its ID encodes the time at which `author` saved it."""

    id: int
    author: ForeignUser
    content: str


class ForeignPage(Struct, kw_only=True, gc=False):
    """The roles and editors of a shared page. `versions` are the earlier ones, oldest first."""

    roles: Sequence[int] = ()
    version_id: int
    editor: ForeignUser
    editors: Sequence[ForeignUser] = ()
    versions: Sequence[ForeignPageVersion] = ()
    widened_id: int = 0


class ForeignMessage(Struct, kw_only=True, omit_defaults=True, gc=False):
    """A message. Its ID encodes its timestamp, and `content` is Discord Markdown.

    `embeds`, `components`, `poll` and `message_snapshots` use Discord's response formats. Their
    images are copied if they have a `file_url` next to `url`, or an `icon_file_url`. Defaults are
    tuples, because empty lists would trigger garbage collection on every page and delay live
    messages.
    """

    id: int
    author: ForeignUser
    type: int = 0
    content: str = ""
    flags: int = 0
    edited_timestamp: str | None = None
    pinned: bool = False
    pinned_at: str | None = None
    tts: bool = False
    webhook_id: int | None = None
    application_id: int | None = None
    mention_everyone: bool = False
    mentions: Sequence[ForeignUser] = ()
    mention_roles: Sequence[int] = ()
    attachments: Sequence[ForeignAttachment] = ()
    sticker_items: Sequence[ForeignSticker] = ()
    reactions: Sequence[ForeignReaction] = ()
    message_reference: ForeignReference | None = None
    interaction: ForeignInteraction | None = None
    embeds: Sequence[dict[str, Any]] = ()
    components: Sequence[dict[str, Any]] = ()
    message_snapshots: Sequence[dict[str, Any]] = ()
    poll: dict[str, Any] | None = None
    voters: dict[int, list[ForeignUser]] = {}
    """The users who chose each answer of the poll, by the answer's ID."""
    emojis: Sequence[ForeignEmoji] = ()
    """The custom emojis in its texts and reactions, which may belong to other guilds."""
    permalinks: Sequence[tuple[str, int, int]] = ()
    """URLs in `content` that link to this guild's messages, with channel and message IDs."""
    former_channel_ids: Sequence[int] | None = None
    """The channels that it was moved from. Empty if only a reply to it was moved."""
    page: ForeignPage | None = None
    character: ForeignUser | None = None
    """The name and avatar that the author posted under."""
    roll_number: int | None = None
    """Present if the first line of `content` is a dice roll that the server made."""
    parts_left_out: int = 0
    """The number of visible parts that this model has no field for."""
    synthetic: bool = False
    """Whether the source generated it as a thread starter. Reports do not count it."""


class ImportLoss(Struct, frozen=True, kw_only=True):
    """Something that could not be imported.

    `reason` is a key that the web client and CLI translate. `subject` is the file or channel name.
    """

    reason: str
    subject: str = ""
    count: int = 1


class SourceSurvey(Struct, kw_only=True):
    """The result of inspecting a source before anything is written."""

    guild: ForeignGuild
    threads: int = 0
    members: int = 0
    messages: dict[int, int] = {}
    """The number of messages by the ID of their channel or thread."""
    message_bytes: int = 0
    files: int = 0
    file_bytes: int = 0
    """The size of the attachments. A shared file counts once for each message."""
    stored_bytes: int | None = None
    """The size of all distinct files and images, if the source knows it."""
    exact: bool = True
    """False if the numbers of messages and files are estimates."""
    waiting_s: float = 0.0
    """Estimated time spent waiting on the source, for example for rate limits."""
    losses: list[ImportLoss] = []
