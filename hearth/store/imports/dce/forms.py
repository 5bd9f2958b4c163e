"""The forms in DiscordChatExporter's JSON files. Older files lack many fields."""

from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.ids import MAX_ID

Id = Annotated[int, Meta(ge=1, le=MAX_ID)]

CHANNEL_TYPES = {
    "GuildTextChat": 0,
    "DirectTextChat": 1,
    "GuildVoiceChat": 2,
    "DirectGroupTextChat": 3,
    "GuildCategory": 4,
    "GuildNews": 5,
    "GuildNewsThread": 10,
    "GuildPublicThread": 11,
    "GuildPrivateThread": 12,
    "GuildStageVoice": 13,
    "GuildForum": 15,
}

MESSAGE_TYPES = {
    "Default": 0,
    "RecipientAdd": 1,
    "RecipientRemove": 2,
    "Call": 3,
    "ChannelNameChange": 4,
    "ChannelIconChange": 5,
    "ChannelPinnedMessage": 6,
    "GuildMemberJoin": 7,
    "ThreadCreated": 18,
    "Reply": 19,
    "ChatInputCommand": 20,
    "ThreadStarterMessage": 21,
    "ContextMenuCommand": 23,
    "PollResult": 46,
}

STICKER_FORMATS = {"Png": 1, "Apng": 2, "PngAnimated": 2, "Lottie": 3, "Gif": 4}


def number_of(name: str | int, numbers: dict[str, int], default: int = 0) -> int:
    """Return Discord's number of a type. Types without a name in the exporter are digits."""
    name = str(name)
    return int(name) if name.isdecimal() and len(name) < 4 else numbers.get(name, default)


def id_of(text: str | int | None) -> int | None:
    """Return an ID that may be missing, empty or invalid."""
    text = str(text)
    return int(text) if text.isdecimal() and len(text) < 20 and 0 < int(text) <= MAX_ID else None


def color_of(text: str | None) -> int:
    """Return a colour such as "#E91E63" as a number, or 0."""
    try:
        return int((text or "").removeprefix("#")[-6:], 16) & 0xFFFFFF
    except ValueError:
        return 0


class Form(Struct, frozen=True, gc=False, kw_only=True, rename="camel"):
    """The base of all forms."""


class Guild(Form, frozen=True):
    """The community. Direct messages have the ID 0."""

    id: str | int
    name: str = ""
    icon_url: str | None = None


class Channel(Form, frozen=True):
    """A channel. The category of a thread is its channel."""

    id: Id
    type: str | int = 0
    category_id: str | int | None = None
    category: str | None = None
    name: str = ""
    topic: str | None = None


class Head(Form, frozen=True):
    """Everything in a file before its messages."""

    guild: Guild
    channel: Channel
    exported_at: str | None = None


class Role(Form, frozen=True):
    """A role of an author."""

    id: Id
    name: str = ""
    color: str | None = None
    position: int = 0


class User(Form, frozen=True):
    """A person, bot or webhook. `nickname` is the name that the community showed."""

    id: Id
    name: str = ""
    discriminator: str | int | None = None
    nickname: str | None = None
    is_bot: bool = False
    roles: tuple[Role, ...] = ()
    avatar_url: str | None = None


class Attachment(Form, frozen=True):
    """A file. With `--media`, its `url` is a path."""

    id: Id
    url: str | None = None
    file_name: str = ""
    file_size_bytes: int = 0


class Emoji(Form, frozen=True):
    """An emoji. A standard one has an empty ID."""

    id: str | int | None = None
    name: str | None = None
    is_animated: bool = False
    image_url: str | None = None


class Sticker(Form, frozen=True):
    """A sticker of a message."""

    id: Id
    name: str = ""
    format: str | int = "Png"
    source_url: str | None = None


class Reaction(Form, frozen=True):
    """One emoji under a message."""

    emoji: Emoji
    count: int = 0
    users: tuple[User, ...] = ()


class Reference(Form, frozen=True):
    """The message that a message replies to, forwards or reports."""

    type: str | int | None = None
    message_id: str | int | None = None
    channel_id: str | int | None = None
    guild_id: str | int | None = None


class Picture(Form, frozen=True):
    """A picture or video of an embed."""

    url: str | None = None
    canonical_url: str | None = None
    width: int | None = None
    height: int | None = None


class Caption(Form, frozen=True):
    """The author (`name`) or the footer (`text`) of an embed."""

    name: str | None = None
    text: str | None = None
    url: str | None = None
    icon_url: str | None = None
    icon_canonical_url: str | None = None


class Field(Form, frozen=True):
    """A field of an embed."""

    name: str | None = None
    value: str | None = None
    is_inline: bool = False


class Embed(Form, frozen=True):
    """An embed. `images` repeats `image`, and has the further pictures of a gallery."""

    title: str | None = None
    url: str | None = None
    timestamp: str | None = None
    description: str | None = None
    color: str | None = None
    author: Caption | None = None
    footer: Caption | None = None
    thumbnail: Picture | None = None
    image: Picture | None = None
    video: Picture | None = None
    images: tuple[Picture, ...] = ()
    fields: tuple[Field, ...] = ()
    inline_emojis: tuple[Emoji, ...] = ()


class Interaction(Form, frozen=True):
    """The command that a bot answers."""

    id: Id
    name: str = ""
    user: User | None = None


class Content(Form, frozen=True, kw_only=True):
    """The parts that a message and a forwarded message have in common."""

    timestamp: str | None = None
    timestamp_edited: str | None = None
    content: str | None = None
    attachments: tuple[Attachment, ...] = ()
    embeds: tuple[Embed, ...] = ()
    stickers: tuple[Sticker, ...] = ()


class Message(Content, frozen=True, kw_only=True):
    """A message."""

    id: Id
    author: User
    type: str | int = "Default"
    is_pinned: bool = False
    reactions: tuple[Reaction, ...] = ()
    mentions: tuple[User, ...] = ()
    reference: Reference | None = None
    forwarded_message: Content | None = None
    interaction: Interaction | None = None
    inline_emojis: tuple[Emoji, ...] = ()
