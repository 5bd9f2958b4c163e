"""Characters: names and avatars that a member posts under. A message keeps its real author."""

from collections.abc import Iterable
from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.display_names import clean_name, name_limits
from hearth.core.serialization import Form
from hearth.core.users.usernames import skeleton
from hearth.core.validation import FormProblem

MAX_CHARACTERS = 2000
"""Maximum characters per user. PluralKit allows 1,000."""

MAX_CHARACTER_NAME_LENGTH = 80
MAX_CHARACTER_TAGS = 10
MAX_TAG_PART_LENGTH = 100

CHARACTER_USER_MARKER = "character_user/"
"""Marks a user whose messages may have a character. Only their deletion needs a scan of the log."""

_RESERVED_NAMES = frozenset(map(skeleton, ("system", "hearth", "automod", "deleteduser")))

_TagPart = Annotated[str, Meta(max_length=MAX_TAG_PART_LENGTH)]


class CharacterTag(Struct, frozen=True, gc=False):
    """Text around a message that makes the client post it as a character."""

    prefix: _TagPart = ""
    suffix: _TagPart = ""

    @property
    def is_blank(self) -> bool:
        """Whether it would match every message."""
        return not (self.prefix + self.suffix).strip()


class Character(Struct, frozen=True, gc=False, kw_only=True):
    """An entry of a user's private list. `source` identifies it in the export that it came from."""

    id: int
    user_id: int
    name: str
    avatar: str | None = None
    tags: tuple[CharacterTag, ...] = ()
    source: str | None = None

    @property
    def avatar_path(self) -> str:
        """The path of the current avatar's `Asset`, which goes when the avatar is replaced."""
        return f"avatars/{self.id}"


class PostedCharacter(Struct, frozen=True, gc=False, array_like=True):
    """A character as it was when a message was written."""

    id: int
    name: str
    avatar: str | None = None

    @property
    def avatar_path(self) -> str:
        """The path of the avatar's `Asset`, which stays until the character is deleted."""
        return f"avatars/{self.id}/{self.avatar}"


class PostedCharacterObject(Struct, gc=False, kw_only=True):
    """The character of a message. The image is at /cdn/avatars/{id}/{avatar}."""

    id: str
    name: str
    avatar: str | None


class CharacterObject(PostedCharacterObject, gc=False, kw_only=True):
    """A character as its owner sees it."""

    tags: tuple[CharacterTag, ...]


def posted_character_object(character: PostedCharacter) -> PostedCharacterObject:
    """Serialize the character of a message."""
    return PostedCharacterObject(id=str(character.id), name=character.name, avatar=character.avatar)


def character_object(character: Character) -> CharacterObject:
    """Serialize a character for its owner."""
    return CharacterObject(
        id=str(character.id), name=character.name, avatar=character.avatar, tags=character.tags
    )


def is_reserved_name(name: str) -> bool:
    """Return whether a name looks like one under which the server itself speaks."""
    return "".join(filter(str.isalnum, skeleton(name))) in _RESERVED_NAMES


_Name = Annotated[str, name_limits(1, MAX_CHARACTER_NAME_LENGTH)]
_Tags = Annotated[list[CharacterTag], Meta(max_length=MAX_CHARACTER_TAGS)]


class CharacterPatch(Form, kw_only=True):
    """Request body for update_character. `avatar` is a data URI."""

    name: _Name | UnsetType = UNSET
    tags: _Tags | UnsetType = UNSET
    avatar: str | UnsetType | None = UNSET

    def problems(self) -> Iterable[FormProblem]:
        """Check the name and the tags."""
        name = clean_name(self.name or "")
        if len(name) <= MAX_CHARACTER_NAME_LENGTH and is_reserved_name(name):
            yield ("name",), "CHARACTER_NAME_RESERVED", "This name is reserved."
        for index, tag in enumerate(self.tags or ()):
            if tag.is_blank:
                yield ("tags", index), "CHARACTER_TAG_BLANK", "Enter a prefix or a suffix."


class CharacterCreate(CharacterPatch, kw_only=True):
    """Request body for create_character. `avatar` is a data URI."""

    name: _Name  # pyright: ignore[reportGeneralTypeIssues, reportIncompatibleVariableOverride]


class AvatarDownload(Struct, kw_only=True):
    """Request body for download_character_avatar."""

    url: Annotated[str, Meta(max_length=2048)]
