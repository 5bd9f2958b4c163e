"""Settings of forums and media channels: tags, default reaction, order and layout."""

from enum import IntFlag
from typing import Annotated, Literal

from msgspec import Meta, Struct

from hearth.core.guilds.display_names import name_limits
from hearth.core.serialization import Snowflake, skipping_null

MAX_TAGS = 20
"""Maximum tags per forum."""

MAX_APPLIED_TAGS = 5
"""Maximum tags per post."""


class ChannelFlag(IntFlag):
    """Discord's flags of forums and media channels."""

    REQUIRE_TAG = 1 << 4
    HIDE_MEDIA_DOWNLOAD_OPTIONS = 1 << 15


class ForumTag(Struct, frozen=True, gc=False, kw_only=True):
    """A label for posts. Only members with MANAGE_THREADS set or remove a `moderated` one."""

    id: int
    name: str
    moderated: bool = False
    emoji_id: int | None = None
    emoji_name: str | None = None


class EmojiChoiceObject(Struct, gc=False, kw_only=True):
    """An emoji of the guild by its ID, or a Unicode emoji as `emoji_name`."""

    emoji_id: str | None
    emoji_name: str | None


class TagObject(EmojiChoiceObject, gc=False, kw_only=True):
    """A tag in responses and events."""

    id: str
    name: str
    moderated: bool


def default_reaction_object(
    emoji_id: int | None, emoji_name: str | None
) -> EmojiChoiceObject | None:
    """Serialize a forum's default reaction, if it has one."""
    if emoji_id is None and emoji_name is None:
        return None
    shown_id = None if emoji_id is None else str(emoji_id)
    return EmojiChoiceObject(emoji_id=shown_id, emoji_name=emoji_name)


def tag_object(tag: ForumTag) -> TagObject:
    """Serialize a tag."""
    return TagObject(
        id=str(tag.id),
        name=tag.name,
        moderated=tag.moderated,
        emoji_id=None if tag.emoji_id is None else str(tag.emoji_id),
        emoji_name=tag.emoji_name,
    )


class EmojiChoice(Struct, kw_only=True):
    """An emoji in a request. If both fields are given, the ID counts."""

    emoji_id: Snowflake | None = None
    emoji_name: Annotated[str, Meta(max_length=100)] | None = None


class TagRequest(EmojiChoice, kw_only=True):
    """A tag in the body of a channel. Without the ID of an existing tag, it is a new tag."""

    name: Annotated[str, name_limits(0, 50)]
    id: Snowflake | None = None
    moderated: bool | None = None


Tags = Annotated[list[TagRequest], skipping_null(MAX_TAGS)]
AppliedTags = Annotated[list[Snowflake], Meta(max_length=MAX_APPLIED_TAGS)]
TagSetting = Literal["match_some", "match_all"]
