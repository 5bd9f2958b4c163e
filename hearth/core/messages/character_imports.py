"""Reads the export files of PluralKit and Tupperbox.

Only what these bots show on a message is read. Descriptions, pronouns, birthdays, groups and
switches are not, so they cannot become public.
"""

import json
import re
from collections.abc import Callable, Sequence
from itertools import zip_longest
from typing import Annotated, Any, Literal

import msgspec
from msgspec import Meta, Struct

from hearth.core.errors import invalid_form
from hearth.core.guilds.display_names import CONTROL_CHARACTERS, clean_name, name_problem
from hearth.core.imports.sanitize import sanitize_text
from hearth.core.messages.characters import (
    MAX_CHARACTER_NAME_LENGTH,
    MAX_CHARACTER_TAGS,
    MAX_CHARACTERS,
    MAX_TAG_PART_LENGTH,
    Character,
    CharacterTag,
    is_reserved_name,
)

MAX_CHARACTER_FILE_BYTES = 8 << 20

MAX_FILE_ENTRIES = 5000

_DISCORD_ATTACHMENT = re.compile(r"https?://\w+\.discordapp\.(?:com|net)/attachments/")
_EXPIRY = re.compile(r"[?&]ex=([0-9a-f]{1,16})")

CharacterSkipReason = Literal[
    "entry_invalid",
    "name_invalid",
    "too_many",
    "tag_invalid",
    "tag_taken",
    "tags_not_kept",
    "avatar_private",
    "avatar_expired",
]
"""The first three skip a whole character, and the others a part of it."""


class CharacterFile(Struct, kw_only=True):
    """Request body for import_characters. `file` is the text of an export."""

    file: str


class CharacterSkip(Struct, gc=False):
    """Something that an import left out."""

    name: str
    reason: CharacterSkipReason


class MissingAvatar(Struct, gc=False, kw_only=True):
    """An avatar to pass to download_character_avatar."""

    character_id: str
    name: str
    url: str


class CharacterImportObject(Struct, gc=False, kw_only=True):
    """The result of an import. Characters that already exist stay as they are."""

    created: int
    existing: int
    skipped: list[CharacterSkip]
    avatars: list[MissingAvatar]


class _Entry(Struct, kw_only=True):
    """A member of PluralKit or a tupper. Their fields don't conflict."""

    id: str | int | None = None
    name: str
    avatar_url: str | None = None
    # PluralKit
    uuid: str | None = None
    display_name: str | None = None
    webhook_avatar_url: str | None = None
    proxy_tags: Annotated[list[dict[str, str | None]], Meta(max_length=500)] | None = None
    keep_proxy: bool | None = None
    privacy: dict[str, str | None] | None = None
    avatar_privacy: str | None = None
    """Version 1 of the format has no `privacy` object."""
    # Tupperbox
    nick: str | None = None
    brackets: Annotated[list[str | None], Meta(max_length=1000)] | None = None
    show_brackets: bool | None = None

    @property
    def shown_name(self) -> str:
        """The name on its messages. `name` may be private, so it never replaces another one."""
        name = CONTROL_CHARACTERS.sub(" ", self.display_name or self.nick or self.name)
        return sanitize_text(clean_name(name))[:MAX_CHARACTER_NAME_LENGTH].rstrip()

    @property
    def tags(self) -> list[CharacterTag]:
        """The tags in order. Tupperbox lists prefixes and suffixes alternately."""
        brackets = self.brackets or []
        pairs = [(tag.get("prefix"), tag.get("suffix")) for tag in self.proxy_tags or ()]
        pairs += zip_longest(brackets[::2], brackets[1::2])
        return [*dict.fromkeys(CharacterTag(start or "", end or "") for start, end in pairs)]


class _Export(Struct):
    members: Annotated[list[Any], Meta(max_length=MAX_FILE_ENTRIES)] | None = None
    tuppers: Annotated[list[Any], Meta(max_length=MAX_FILE_ENTRIES)] | None = None


def read_entries(text: str) -> list[Any]:
    """Return the unchecked characters of an export, or reject the file."""
    problem = "It lists no characters"
    try:
        # Unlike msgspec, `json` accepts the half of an emoji that is left of a cut text.
        export = msgspec.convert(json.loads(text.removeprefix("\ufeff")), _Export)
        if entries := export.members or export.tuppers:
            return entries
    except (ValueError, RecursionError) as error:
        problem = str(error)
    message = f"Choose the JSON file from pk;export or tul!export. {problem}."
    raise invalid_form((("file",), "CHARACTER_FILE_INVALID", message))


class CharacterImport:
    """Collects the `new` characters of an export, and a `report` for its owner."""

    def __init__(
        self, user_id: int, existing: Sequence[Character], make_id: Callable[[], int], wall: float
    ) -> None:
        self._user_id, self._make_id, self._wall = user_id, make_id, wall
        self._room = MAX_CHARACTERS - len(existing)
        self._by_source = {each.source: each for each in existing if each.source}
        # People have often copied their characters from one of the two bots to the other.
        self._by_look = {(each.name, each.tags[:1]): each for each in existing}
        self._used_tags = {tag for each in existing for tag in each.tags}
        self.new: list[Character] = []
        self.report = CharacterImportObject(created=0, existing=0, skipped=[], avatars=[])

    def add(self, raw: object, position: int) -> None:
        """Import one entry. A bad one is skipped, and named by its `position` if necessary."""
        try:
            entry = msgspec.convert(raw, _Entry)
        except ValueError:
            self._skip(f"#{position}", "entry_invalid")
            return
        name = entry.shown_name
        source = sanitize_text(str(entry.uuid or entry.id or name))[:MAX_CHARACTER_NAME_LENGTH]
        character = self._by_source.get(source) or self._by_look.get((name, (*entry.tags[:1],)))
        if character is not None:
            self.report.existing += 1
        elif name_problem(name, 1, MAX_CHARACTER_NAME_LENGTH) or is_reserved_name(name):
            self._skip(name or f"#{position}", "name_invalid")
        elif len(self.new) >= self._room:
            self._skip(name, "too_many")
        else:
            tags = self._claim_tags(entry, name)
            character = Character(
                id=self._make_id(), user_id=self._user_id, name=name, tags=tags, source=source
            )
            self._by_source[source] = character
            self.new.append(character)
            self.report.created += 1
        if character is not None and character.avatar is None:
            self._offer_avatar(entry, character)

    def _claim_tags(self, entry: _Entry, name: str) -> tuple[CharacterTag, ...]:
        tags = entry.tags
        valid = [tag for tag in tags if _is_valid_tag(tag)][:MAX_CHARACTER_TAGS]
        free = tuple(tag for tag in valid if tag not in self._used_tags)
        self._used_tags.update(free)
        if len(valid) < len(tags):
            self._skip(name, "tag_invalid")
        if len(free) < len(valid):
            self._skip(name, "tag_taken")
        if free and (entry.keep_proxy or entry.show_brackets):
            self._skip(name, "tags_not_kept")
        return free

    def _offer_avatar(self, entry: _Entry, character: Character) -> None:
        url = sanitize_text(entry.webhook_avatar_url or entry.avatar_url or "")
        if not url:
            return
        if "private" in (entry.avatar_privacy, (entry.privacy or {}).get("avatar_privacy")):
            self._skip(character.name, "avatar_private")
        elif _has_expired(url, self._wall):
            self._skip(character.name, "avatar_expired")
        else:
            missing = MissingAvatar(character_id=str(character.id), name=character.name, url=url)
            self.report.avatars.append(missing)

    def _skip(self, name: str, reason: CharacterSkipReason) -> None:
        self.report.skipped.append(CharacterSkip(name, reason))


def _is_valid_tag(tag: CharacterTag) -> bool:
    parts = tag.prefix, tag.suffix
    return not tag.is_blank and all(
        len(part) <= MAX_TAG_PART_LENGTH and sanitize_text(part) == part for part in parts
    )


def _has_expired(url: str, wall: float) -> bool:
    """Return whether a URL is a Discord attachment without a current signature."""
    if not _DISCORD_ATTACHMENT.match(url):
        return False
    expiry = _EXPIRY.search(url)
    return expiry is None or int(expiry[1], 16) < wall
