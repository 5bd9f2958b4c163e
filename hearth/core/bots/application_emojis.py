"""Emojis that belong to an application (Discord reference, "Emoji resource")."""

from msgspec import UNSET, Struct, UnsetType

from hearth.core.messages.expressions.emojis import EmojiName, EmojiObject
from hearth.core.users.models import User, user_json


class ApplicationEmoji(Struct, frozen=True, gc=False, kw_only=True):
    """An emoji that the application's bot can use everywhere. `user_id` uploaded it."""

    id: int
    application_id: int
    name: str
    user_id: int
    animated: bool = False


class ApplicationEmojis(Struct, gc=False):
    """Response of list_application_emojis."""

    items: list[EmojiObject]


def application_emoji_object(emoji: ApplicationEmoji, user: User) -> EmojiObject:
    """Serialize an emoji with the `user` who uploaded it."""
    return EmojiObject(
        id=str(emoji.id),
        name=emoji.name,
        roles=[],
        require_colons=True,
        managed=False,
        animated=emoji.animated,
        available=True,
        user=user_json(user),
    )


class ApplicationEmojiCreate(Struct, kw_only=True):
    """Body of create_application_emoji. `image` is a data URI."""

    name: EmojiName
    image: str


class ApplicationEmojiPatch(Struct, kw_only=True):
    """Body of update_application_emoji."""

    name: EmojiName | UnsetType = UNSET
