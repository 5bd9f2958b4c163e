"""Rules for the people of an imported guild: their IDs, their names, and moves of authorship."""

import hashlib
import re
from collections.abc import Iterator, Mapping

from msgspec.structs import replace

from hearth.core import display_names, names
from hearth.core.imports.foreign import ForeignUser
from hearth.core.models.authors import Move, Origin
from hearth.core.models.messages import Message
from hearth.core.models.users import User
from hearth.core.seal import keyed
from hearth.core.text.unicode import truncate

NAME_LENGTH = 32
"""Maximum characters of a name."""

EVERYWHERE = -1
"""Stands for all foreign communities. None of them has this ID."""

PURGED = -2
"""Stands for this server, in the objection that records the purge of an account."""

_MENTION = re.compile(r"<@(!?)([0-9]{1,19})>")

_OTHER_IDS = 1 << 56
"""IDs that replace foreign ones lie between this and its double: in 2015 and early 2016."""


def mark_of(key: bytes, community_id: int, foreign_id: int) -> str:
    """Return the keyed hash of a person in one foreign community, or in `EVERYWHERE`.

    The service is no part of it: an export of Hearth has the IDs that an earlier import brought.
    """
    return keyed(key, "imported author", f"{community_id}/{foreign_id}".encode())[:16].hex()


def marks_of(key: bytes, origin: Origin, foreign_id: int) -> tuple[str, str]:
    """Return the marks of a person for this origin's community, and for all communities."""
    return mark_of(key, origin.foreign_id, foreign_id), mark_of(key, EVERYWHERE, foreign_id)


def other_id(guild_id: int, mark: str, attempt: int) -> int:
    """Return an ID for an author who cannot keep theirs. It tells nothing about the foreign ID."""
    digest = hashlib.sha256(f"{guild_id}/{mark}/{attempt}".encode()).digest()
    return _OTHER_IDS + int.from_bytes(digest[:7])


def shown_name(text: str | None) -> str | None:
    """Return a foreign name as it can be shown, or None if nothing visible is left."""
    spaced = display_names.clean((text or "")[: NAME_LENGTH * 4])
    kept = (each for each in spaced if display_names.fault(f"a{each}", 0, 2) is None)
    name = truncate("".join(kept).encode(errors="replace").decode(), NAME_LENGTH).strip()
    return None if display_names.fault(name, 1, NAME_LENGTH) else name


def folded(*texts: str | None) -> str:
    """Return names in the form in which a search finds them."""
    return "\n".join(dict.fromkeys(names.normal(each) for each in texts if each))


def nameless_user(id: int, guild_id: int) -> User:
    """Return an imported author who asked for deletion."""
    # Names of accounts have no capitals, so this one takes no name away, and no log-in finds it.
    return User(
        id=id, username=f"Imported-{id:x}", imported_in=guild_id, imported_name="deleted_user"
    )


def imported_user(id: int, guild_id: int, foreign: ForeignUser, nick: str | None) -> User:
    """Return an imported author under the name that their messages had."""
    name = shown_name(foreign.global_name)
    username = shown_name(foreign.username) or name or "unknown"
    return replace(
        nameless_user(id, guild_id),
        imported_name=username,
        global_name=nick or name,
        bot=foreign.bot,
    )


def named_in(message: Message) -> Iterator[int]:
    """Yield the IDs that a claim could move in a message, or has moved."""
    if not message.by_webhook:
        yield message.author_id
    yield from message.mentions
    if "<@" in message.content:
        yield from (int(each[2]) for each in _MENTION.finditer(message.content))
    yield from (each.author_id for each in message.moves or ())


def first_author(message: Message) -> int:
    """Return the author that a message had before any claim."""
    return next((each.author_id for each in message.moves or () if each.wrote), message.author_id)


def attributed(message: Message, claimers: Mapping[int, int | None]) -> Message:
    """Return a message as it is with these accounts for imported authors; None means no claim.

    The message remembers each move, so the next call can take it back.
    """
    for move in message.moves or ():
        if claimers.get(move.author_id, move.user_id) != move.user_id:
            rest = tuple(each for each in message.moves or () if each != move)
            message = _moved(message, move, move.user_id, move.author_id, rest)
    for author_id in dict.fromkeys(named_in(message)):
        user_id, moves = claimers.get(author_id), message.moves or ()
        if user_id is None or any(each.author_id == author_id for each in moves):
            continue
        wrote = message.author_id == author_id and not message.by_webhook
        # If a message mentions both, an undo could not tell the two apart.
        mentioned = _mentions(message, author_id) and not _mentions(message, user_id)
        if wrote or mentioned:
            move = Move(author_id, user_id, wrote, mentioned)
            message = _moved(message, move, author_id, user_id, (*moves, move))
    return message


def _mentions(message: Message, user_id: int) -> bool:
    text = message.content
    return user_id in message.mentions or f"<@{user_id}>" in text or f"<@!{user_id}>" in text


def _moved(message: Message, move: Move, old: int, new: int, moves: tuple[Move, ...]) -> Message:
    if move.mentioned:
        text = message.content.replace(f"<@{old}>", f"<@{new}>")
        mentions = dict.fromkeys(new if each == old else each for each in message.mentions)
        text = text.replace(f"<@!{old}>", f"<@!{new}>")
        message = replace(message, content=text, mentions=tuple(mentions))
    author_id = new if move.wrote else message.author_id
    return replace(message, author_id=author_id, moves=moves or None)
