"""Outlines: a log entry's events without their content, from which a new leader rebuilds them."""

from collections.abc import Iterable

import msgspec
from msgspec import Struct

from hearth.core.events.base import Event
from hearth.core.messages.events import (
    MessageCreate,
    ReactionAdd,
    ReactionRemove,
    ReactionRemoveEmoji,
)
from hearth.core.messages.polls.events import PollVoteAdd
from hearth.core.messages.reactions import ReactionEmoji

OUTLINE_TTL_S = 3600
"""Outlines name users, so they expire even if their journal row is never trimmed."""


class EventOutline(Struct, frozen=True, gc=False, omit_defaults=True):
    """An event's gateway name, and what its journal entry and its message don't say."""

    name: str
    nonce: str | int | None = None
    user_id: int = 0
    emoji: ReactionEmoji | None = None
    author_id: int = 0
    answer_id: int = 0
    changes_voters: bool = False


RowOutlines = list[tuple[EventOutline, ...]]
"""The outlines of each entry of a journal row."""

encode_outlines = msgspec.msgpack.Encoder().encode
decode_outlines = msgspec.msgpack.Decoder(RowOutlines).decode


def outline_events(events: Iterable[Event]) -> tuple[EventOutline, ...]:
    """Return the outlines of one entry's events."""
    return tuple(map(_outline, events))


def _outline(event: Event) -> EventOutline:
    name = event.name
    match event:
        case MessageCreate():
            return EventOutline(name, event.nonce)
        case ReactionAdd():
            return EventOutline(name, None, event.user, event.emoji, event.author_id)
        case ReactionRemove():
            return EventOutline(name, user_id=event.user, emoji=event.emoji)
        case ReactionRemoveEmoji():
            return EventOutline(name, emoji=event.emoji)
        case PollVoteAdd():
            return EventOutline(
                name,
                user_id=event.user,
                answer_id=event.answer_id,
                changes_voters=event.changes_voters,
            )
        case _:
            return EventOutline(name)
