"""Deletions that choose messages by author or age, and can't see those that damage has removed."""

import struct

from msgspec import Struct

from hearth.core.ids import MAX_ID, raw_id
from hearth.core.messages.models import Message, MessageType

MISSED_SWEEP_MARKER = "missed-sweep/"
"""Marks a sweep that has passed over a gap, so that a repair can finish it."""

SWEEPS_LOST_CURSOR = "sweeps-lost"
"""Is set once damage to the metadata may have cost such markers."""

_MARKER = struct.Struct(">4Q?")


class MessageSweep(Struct, frozen=True, kw_only=True):
    """Deletes a channel's messages with IDs from `oldest` to `newest`.

    Without an author, it stands for a retention rule. `action_id` is the action that can undo it.
    """

    channel_id: int
    author_id: int = 0
    oldest: int = 0
    newest: int = MAX_ID
    action_id: int = 0
    keeps_pins: bool = False

    def matches(self, message: Message) -> bool:
        """Return whether the sweep deletes one of its channel's messages, unless that is pinned."""
        if not self.oldest <= message.id <= self.newest:
            return False
        if self.author_id:
            # An alert has the user as its author, but is evidence for moderators.
            is_alert = message.type == MessageType.AUTO_MODERATION_ACTION
            return self.author_id in swept_user_ids(message) and not is_alert
        if message.type == MessageType.THREAD_STARTER_MESSAGE or message.id == self.channel_id:
            return False  # It goes with its thread.
        return raw_id(message.edited_at_ms or 0) <= self.newest

    @property
    def marker_id(self) -> int:
        """All fields but `newest`, which is the marker's value."""
        fields = self.channel_id, self.author_id, self.oldest, self.action_id, self.keeps_pins
        return int.from_bytes(_MARKER.pack(*fields))


def swept_user_ids(message: Message) -> tuple[int, ...]:
    """Return the users whose sweeps delete a message. A greeting is its members' join message."""
    if message.via is not None and message.via.is_greeting:
        return (*message.mentions, message.author_id)
    return (message.author_id,)


def decode_sweep(marker_id: int, newest: int) -> MessageSweep:
    """Return the sweep of a marker."""
    channel_id, author_id, oldest, action_id, keeps_pins = _MARKER.unpack(
        marker_id.to_bytes(_MARKER.size)
    )
    return MessageSweep(
        channel_id=channel_id,
        author_id=author_id,
        oldest=oldest,
        newest=newest,
        action_id=action_id,
        keeps_pins=keeps_pins,
    )
