"""Reactions as they are stored and shown (Discord reference, "Message resource").

The message log stores a reaction as a mark. Its name is `r` with the emoji: a Unicode emoji as
UTF-8, a guild's emoji as its ID. The label is `a` (animated) or `s` (static) with the emoji's name
at its first use, because the emoji may belong to another guild or be deleted.
"""

from collections.abc import Mapping
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.serialization import Snowflake

REACTION_PREFIX = b"r"
"""First byte of the names of all reactions."""

MAX_MESSAGE_REACTIONS = 20
"""Maximum different emoji on a message."""


class ReactionEmoji(Struct, frozen=True, gc=False):
    """The emoji of a reaction: a Unicode emoji by `name`, or a guild's emoji by `id`."""

    id: int | None
    name: str
    animated: bool = False

    @property
    def mark(self) -> bytes:
        """Return the name of its mark."""
        return REACTION_PREFIX + (self.name if self.id is None else str(self.id)).encode()

    @property
    def label(self) -> bytes:
        """Return the label that is stored with the mark."""
        if self.id is None:
            return b""
        return (("a" if self.animated else "s") + self.name).encode()


def emoji_from_mark(name: bytes, label: bytes, emojis: Mapping[int, Emoji]) -> ReactionEmoji:
    """Return the emoji of a mark. Emojis of this guild have their current name."""
    text = name[1:].decode(errors="replace")  # Marks have no checksum.
    if not text.isdecimal():
        return ReactionEmoji(None, text)
    custom = emojis.get(int(text))
    if custom is not None:
        return ReactionEmoji(custom.id, custom.name, custom.animated)
    return ReactionEmoji(int(text), label[1:].decode(errors="replace"), label[:1] == b"a")


class ReactionEmojiObject(Struct, gc=False, kw_only=True):
    """The emoji of a reaction. `animated` is present for emojis of guilds."""

    id: str | None
    name: str | None
    animated: bool | UnsetType = UNSET


class ReactionRoleObject(Struct, gc=False, kw_only=True):
    """The role that a reaction gives in a role menu."""

    emoji: ReactionEmojiObject
    role_id: str


class CountDetailsObject(Struct, gc=False, kw_only=True):
    """The number of reactions by kind. Super reactions do not exist."""

    normal: int
    burst: int = 0


class ReactionObject(Struct, gc=False, kw_only=True):
    """All reactions to a message with one emoji. `me` indicates whether the reader reacted."""

    emoji: ReactionEmojiObject
    count: int
    count_details: CountDetailsObject
    me: bool
    me_burst: bool = False
    burst_colors: tuple[()] = ()


def reaction_emoji_object(emoji: ReactionEmoji) -> ReactionEmojiObject:
    """Return an emoji as reactions and their events show it."""
    if emoji.id is None:
        return ReactionEmojiObject(id=None, name=emoji.name)
    return ReactionEmojiObject(id=str(emoji.id), name=emoji.name or None, animated=emoji.animated)


def reaction_object(emoji: ReactionEmoji, count: int, *, mine: bool) -> ReactionObject:
    """Return the reactions with one emoji as the message shows them."""
    return ReactionObject(
        emoji=reaction_emoji_object(emoji),
        count=count,
        count_details=CountDetailsObject(normal=count),
        me=mine,
    )


class ReactionsQuery(Struct, kw_only=True):
    """Query parameters for list_message_reactions_by_emoji. `type` 1 stands for super reactions."""

    after: Snowflake | None = None
    limit: Annotated[int, Meta(ge=1, le=100)] = 25
    type: Literal[0, 1] = 0
