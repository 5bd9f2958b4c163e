"""Rules for imported authors: IDs, names, and reassigning authorship."""

import hashlib
import re
from collections.abc import Iterator, Mapping

from msgspec.structs import replace

from hearth.core.encryption import keyed_hash
from hearth.core.guilds import display_names
from hearth.core.imports.claims.models import AuthorReassignment, ImportOrigin
from hearth.core.imports.foreign import ForeignUser
from hearth.core.messages.models import Message
from hearth.core.text.unicode import truncate
from hearth.core.users import usernames
from hearth.core.users.models import User

MAX_NAME_LENGTH = 32

ALL_GUILDS = -1
"""A sentinel guild ID that means every source guild."""

PURGED = -2
"""A sentinel guild ID for objections that record a local account purge."""

_MENTION = re.compile(r"<@(!?)([0-9]{1,19})>")

_REPLACEMENT_ID_BASE = 1 << 56
"""Replacement IDs fall between this value and twice it, so they date from 2015 or early 2016."""


def hash_author_id(key: bytes, guild_id: int, foreign_id: int) -> str:
    """Return the keyed hash of a user ID within one source guild or `ALL_GUILDS`.

    The service is not hashed, because a Hearth export keeps the IDs from earlier imports.
    """
    return keyed_hash(key, "imported author", f"{guild_id}/{foreign_id}".encode())[:16].hex()


def author_hashes(key: bytes, origin: ImportOrigin, foreign_id: int) -> tuple[str, str]:
    """Return a user's hashes for this origin's guild and for all guilds."""
    return hash_author_id(key, origin.foreign_id, foreign_id), hash_author_id(
        key, ALL_GUILDS, foreign_id
    )


def derive_author_id(guild_id: int, id_hash: str, attempt: int) -> int:
    """Derive a replacement ID for an author. It reveals nothing about the foreign ID."""
    digest = hashlib.sha256(f"{guild_id}/{id_hash}/{attempt}".encode()).digest()
    return _REPLACEMENT_ID_BASE + int.from_bytes(digest[:7])


def clean_display_name(text: str | None) -> str | None:
    """Sanitize a foreign name for display. Return None if nothing visible remains."""
    spaced = display_names.clean_name((text or "")[: MAX_NAME_LENGTH * 4])
    printable = display_names.CONTROL_CHARACTERS.sub("", spaced)
    name = truncate(printable.encode(errors="replace").decode(), MAX_NAME_LENGTH).strip()
    return None if display_names.name_problem(name, 1, MAX_NAME_LENGTH) else name


def fold_names(*texts: str | None) -> str:
    """Normalize names for search."""
    return "\n".join(dict.fromkeys(usernames.normalize_username(text) for text in texts if text))


def build_anonymous_user(id: int, guild_id: int) -> User:
    """Build the user for an imported author who requested deletion."""
    # Real usernames are lowercase, so this one cannot collide with them or be used to log in.
    return User(
        id=id, username=f"Imported-{id:x}", imported_in=guild_id, imported_name="deleted_user"
    )


def build_imported_user(id: int, guild_id: int, foreign: ForeignUser, nick: str | None) -> User:
    """Build the user for an imported author, with the name their messages showed."""
    name = clean_display_name(foreign.global_name)
    username = clean_display_name(foreign.username) or name or "unknown"
    return replace(
        build_anonymous_user(id, guild_id),
        imported_name=username,
        global_name=nick or name,
        bot=foreign.bot,
    )


def referenced_user_ids(message: Message) -> Iterator[int]:
    """Yield the user IDs in a message that a claim could reassign or has reassigned."""
    if not message.by_webhook:
        yield message.author_id
    yield from message.mentions
    yield from message.page.editor_ids if message.page else ()
    if "<@" in message.content:
        yield from (int(move[2]) for move in _MENTION.finditer(message.content))
    yield from (move.author_id for move in message.moves or ())


def original_author_id(message: Message) -> int:
    """Return the author that a message had before any claim."""
    return next((move.author_id for move in message.moves or () if move.wrote), message.author_id)


def reattribute(message: Message, claimers: Mapping[int, int | None]) -> Message:
    """Return a message with imported authors replaced by their claimants. None means unclaimed.

    The message records each reassignment, so that a later call can reverse it.
    """
    for move in message.moves or ():
        if claimers.get(move.author_id, move.user_id) != move.user_id:
            rest = tuple(other for other in message.moves or () if other != move)
            message = _apply_reassignment(message, move, move.user_id, move.author_id, rest)
    for author_id in dict.fromkeys(referenced_user_ids(message)):
        user_id, moves = claimers.get(author_id), message.moves or ()
        if user_id is None or any(move.author_id == author_id for move in moves):
            continue
        wrote = message.author_id == author_id and not message.by_webhook
        # If a message mentions both, an undo could not tell the two apart.
        mentioned = _mentions_user(message, author_id) and not _mentions_user(message, user_id)
        if wrote or mentioned or author_id in message.editor_ids:
            move = AuthorReassignment(author_id, user_id, wrote, mentioned)
            message = _apply_reassignment(message, move, author_id, user_id, (*moves, move))
    return message


def _mentions_user(message: Message, user_id: int) -> bool:
    text = message.content
    return user_id in message.mentions or f"<@{user_id}>" in text or f"<@!{user_id}>" in text


def _apply_reassignment(
    message: Message,
    move: AuthorReassignment,
    old: int,
    new: int,
    moves: tuple[AuthorReassignment, ...],
) -> Message:
    if move.mentioned:
        text = message.content.replace(f"<@{old}>", f"<@{new}>")
        mentions = dict.fromkeys(new if mention == old else mention for mention in message.mentions)
        text = text.replace(f"<@!{old}>", f"<@!{new}>")
        message = replace(message, content=text, mentions=tuple(mentions))
    author_id = new if move.wrote else message.author_id
    return replace(message, author_id=author_id, moves=moves or None)
