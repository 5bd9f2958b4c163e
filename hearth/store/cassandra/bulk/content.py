"""A message's stored content and its hash, which are the same in every backend."""

import hashlib
from collections import Counter

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.messages.log_rules import Tally
from hearth.core.messages.models import Message
from hearth.core.messages.record import CorruptRecordError, decode_record, verify_checksum
from hearth.core.ports.errors import StorageOpenError
from hearth.store.cassandra.tables import encode_value
from hearth.store.messages.tables import message_key

MessageKey = tuple[int, int]
"""A channel ID and a message ID."""

Pins = list[tuple[int, int]]
"""A channel's pins as (epoch milliseconds, message ID), newest first."""


class Content(Struct, frozen=True, array_like=True, gc=False):
    """A checksummed record, its tallies by (order, name), and sorted (name, user, time) marks."""

    value: bytes
    tallies: tuple[Tally, ...] = ()
    marks: tuple[tuple[bytes, int, int], ...] = ()

    def decode(self, key: MessageKey) -> Message | None:
        """Return the message, or None if it is corrupt."""
        try:
            return decode_record(verify_checksum(message_key.pack(*key), self.value))
        except CorruptRecordError:
            return None

    def recount(self) -> "Content":
        """Make tallies and marks agree. A reaction can arrive between the reads of the two."""
        if not self.tallies:
            return self
        counts = Counter(name for name, _, _ in self.marks)
        tallies = {t.name: replace(t, count=counts[t.name]) for t in self.tallies if counts[t.name]}
        marks = tuple(mark for mark in self.marks if mark[0] in tallies)
        return Content(self.value, tuple(tallies.values()), marks)


def digest(*parts: object) -> bytes:
    """Return a 128-bit hash."""
    return hashlib.sha256(encode_value(parts)).digest()[:16]


class ContentHash:
    """A hash of all messages, marks and pins that doesn't depend on the order of reading."""

    def __init__(self) -> None:
        self.channels = Counter[int]()
        self.messages = 0

    def add_message(self, channel_id: int, message_digest: bytes) -> None:
        """Add the `digest` of a message's key and content."""
        self.channels[channel_id] += int.from_bytes(message_digest)
        self.messages += 1

    def add_pins(self, channel_id: int, pins: Pins) -> None:
        """Add a channel's pins."""
        if pins:
            self.channels[channel_id] += int.from_bytes(digest(pins))

    def hexdigest(self) -> str:
        """Return the hash."""
        return hashlib.sha256(repr(sorted(self.channels.items())).encode()).hexdigest()

    def verify(self, copy: "ContentHash") -> "CopyResult":
        """Compare with the hash of a copy. Raises `MismatchError`."""
        for channel_id, _ in self.channels.items() ^ copy.channels.items():
            raise MismatchError(channel_id)
        return CopyResult(self.messages, len(self.channels), self.hexdigest(), copy.hexdigest())


class CopyResult(Struct, frozen=True):
    """The size of a verified copy, and the hashes of its source and target."""

    messages: int
    channels: int
    before: str
    after: str


class MismatchError(StorageOpenError):
    """A copy differs from its source."""

    def __init__(self, channel_id: int) -> None:
        super().__init__(
            f"The copy of channel {channel_id} differs from the original. Nothing was switched."
            " Check the disk and Cassandra's logs, and try again."
        )
