"""A community as another service describes it. Every source of an import fills this one model.

Names and meanings are those of Discord's API, so `msgspec` decodes its replies with `strict=False`.
Nothing here is trusted: texts may be too long, and IDs may refer to nothing. A `url` is whatever
the source needs to find the file again.
"""

from collections.abc import Sequence
from typing import Any

from msgspec import Struct


class ForeignUser(Struct, kw_only=True, omit_defaults=True, gc=False):
    """An author, or somebody who was mentioned or has reacted."""

    id: int
    username: str = ""
    global_name: str | None = None
    bot: bool = False
    avatar_url: str | None = None


class ForeignMember(Struct, kw_only=True, omit_defaults=True):
    """A member of the old community."""

    user: ForeignUser
    nick: str | None = None
    roles: list[int] = []
    joined_at: str | None = None


class ForeignBan(Struct, kw_only=True, omit_defaults=True):
    """A ban in the old community."""

    user: ForeignUser
    reason: str | None = None


class ForeignColors(Struct, kw_only=True, omit_defaults=True):
    """The further colors of a role with a gradient."""

    secondary_color: int | None = None
    tertiary_color: int | None = None


class ForeignRole(Struct, kw_only=True, omit_defaults=True):
    """A role. The role @everyone has the ID of the community."""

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


class ForeignOverwrite(Struct, kw_only=True):
    """A channel's rule for a role (`type` 0) or a member (`type` 1)."""

    id: int
    type: int
    allow: int = 0
    deny: int = 0


class ForeignTag(Struct, kw_only=True, omit_defaults=True):
    """A tag of a forum."""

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


class ForeignEmoji(Struct, kw_only=True, omit_defaults=True):
    """A custom emoji. Without an `id`, `name` is a standard emoji."""

    id: int | None = None
    name: str | None = None
    animated: bool = False
    roles: list[int] = []
    url: str | None = None


class ForeignSticker(Struct, kw_only=True, omit_defaults=True):
    """A sticker of the community or of a message."""

    id: int
    name: str = ""
    description: str | None = None
    tags: str = ""
    format_type: int = 1
    url: str | None = None


class ForeignGuild(Struct, kw_only=True, omit_defaults=True):
    """A community with its roles, channels, emojis and stickers, but without threads."""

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
    bots_capped: bool = False
    raid_protection: bool = True
    raid_limit: int | None = None
    default_message_notifications: int = 1
    preferred_locale: str = "en-US"
    roles: list[ForeignRole] = []
    channels: list[ForeignChannel] = []
    emojis: list[ForeignEmoji] = []
    stickers: list[ForeignSticker] = []


class ForeignAttachment(Struct, kw_only=True, omit_defaults=True):
    """A file of a message. Without a `url`, the source knows that it is lost."""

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
    """One emoji under a message. `count` can exceed the number of `users`."""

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


class ForeignMessage(Struct, kw_only=True, omit_defaults=True, gc=False):
    """A message. Its ID gives its time, and its `content` is Discord's Markdown.

    `embeds`, `components`, `poll` and `message_snapshots` have the forms of Discord's replies.
    An image in them is copied if it has a `file_url` beside its `url`, or an `icon_file_url`.
    Empty lists as defaults would start the garbage collector for every page, and delay posts.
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
    """The people who chose each answer of the poll, by the answer's ID."""
    emojis: Sequence[ForeignEmoji] = ()
    """The custom emojis in its texts and reactions, which may belong to other communities."""
    permalinks: Sequence[tuple[str, int, int]] = ()
    """The URLs in `content` that mean messages of this community, with channel and message ID."""
    parts_left_out: int = 0
    """The number of visible parts that this model has no field for."""
    synthetic: bool = False
    """Whether the source has made it up, to open a thread. Reports do not count it."""


class ImportLoss(Struct, frozen=True, kw_only=True):
    """Something that does not come over.

    `reason` is a key that screens and commands put into words. `subject` names the file or channel.
    """

    reason: str
    subject: str = ""
    count: int = 1


class SourceSurvey(Struct, kw_only=True):
    """The result of looking at a source, before anything is written."""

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
    """The size of all different files and images, if the source knows it."""
    exact: bool = True
    """False if the numbers of messages and files are estimates."""
    waiting_s: float = 0.0
    """The expected time that the source itself takes, such as for its rate limits."""
    losses: list[ImportLoss] = []
