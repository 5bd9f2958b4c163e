"""Channel heads: the only stored message data that a worker keeps without a local log.

The leader sends them with each snapshot and change.
"""

from array import array
from bisect import bisect_left
from collections.abc import Iterable, Set
from itertools import chain, compress

import msgspec
from msgspec import Struct

from hearth.core.guilds.models import Snapshot
from hearth.core.ids import find_id
from hearth.core.messages.log import EntryKind, MessageLog
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.workers.log_reads import UNAVAILABLE

SHARDS = 251
"""Keeps an insertion fast with millions of heads. A prime, since the low bits of IDs repeat."""

PIN_CHANGES = frozenset({EntryKind.PIN, EntryKind.UNPIN, EntryKind.DELETE})
"""The entries that can change a channel's pins."""


class ChannelHead(Struct, array_like=True, gc=False):
    """The newest message of a channel, and its pins."""

    channel_id: int
    last_id: int | None
    pins: list[tuple[int, int]] | None
    """The time and the message of each pin, newest first. None means that they are unchanged."""
    version: int = 0
    """See `MessageLog.channel_version`."""


_EMPTY = ChannelHead(0, None, None)


def channel_ids_of(snapshot: Snapshot) -> Iterable[int]:
    """Return the channels whose heads a replica needs."""
    return chain(snapshot.channels, snapshot.threads, snapshot.archived)


def channel_head(log: MessageLog, channel_id: int, *, with_pins: bool = True) -> ChannelHead:
    """Return the head of a channel in the leader's log."""
    pins = log.pins_nowait(channel_id) if with_pins else None
    return ChannelHead(channel_id, log.last_id(channel_id), pins, log.channel_version(channel_id))


async def handle_heads(log: MessageLog, frame: bytes) -> bytes:
    """Respond to a `HEADS` request, which may name channels of any leader."""
    channel_ids = msgspec.msgpack.decode(frame, type=list[int])
    try:
        await log.load_heads(channel_ids)
    except StorageUnavailableError:
        return UNAVAILABLE
    return msgspec.msgpack.encode([channel_head(log, channel_id) for channel_id in channel_ids])


class _HeadShard:
    """Heads without their pins, in columns that are sorted by channel ID."""

    __slots__ = ("ids", "is_recent", "last_ids", "versions")

    def __init__(self) -> None:
        self.ids = array("Q")
        self.last_ids = array("Q")
        """0 if the channel has no message."""
        self.versions = array("Q")
        self.is_recent = bytearray()
        """Whether each was updated since `prune`. Its snapshot may still be on its way."""

    def put(self, head: ChannelHead) -> None:
        index = find_id(self.ids, head.channel_id)
        if index is None:
            index = bisect_left(self.ids, head.channel_id)
            for column in (self.ids, self.last_ids, self.versions, self.is_recent):
                column.insert(index, 0)
            self.ids[index] = head.channel_id
        self.last_ids[index] = head.last_id or 0
        self.versions[index] = head.version
        self.is_recent[index] = True

    def prune(self, needed: Set[int]) -> None:
        is_kept = bytes(map(int.__or__, self.is_recent, map(needed.__contains__, self.ids)))
        if not all(is_kept):
            self.ids = array("Q", compress(self.ids, is_kept))
            self.last_ids = array("Q", compress(self.last_ids, is_kept))
            self.versions = array("Q", compress(self.versions, is_kept))
        self.is_recent = bytearray(len(self.ids))


class ChannelHeadCache:
    """The methods of `MessageLog` that READY and events use.

    A head takes 25 bytes in arrays. As an object in a dict, it would take about 160.
    """

    def __init__(self) -> None:
        self._shards = [_HeadShard() for _ in range(SHARDS)]
        self._pins: dict[int, list[tuple[int, int]]] = {}
        """Only for the channels that have any."""

    def _get(self, channel_id: int) -> ChannelHead:
        shard = self._shards[channel_id % SHARDS]
        index = find_id(shard.ids, channel_id)
        if index is None:
            return _EMPTY
        last_id, pins = shard.last_ids[index] or None, self._pins.get(channel_id)
        return ChannelHead(channel_id, last_id, pins, shard.versions[index])

    def update_heads(self, heads: Iterable[ChannelHead]) -> None:
        """Store the heads sent by the leader."""
        for head in heads:
            self._shards[head.channel_id % SHARDS].put(head)
            if head.pins:
                self._pins[head.channel_id] = head.pins
            elif head.pins is not None:
                self._pins.pop(head.channel_id, None)

    def prune(self, replicas: Iterable[Snapshot]) -> None:
        """Drop the heads of channels that no replica has, unless they are new."""
        needed = {*chain.from_iterable(map(channel_ids_of, replicas))}
        for shard in self._shards:
            shard.prune(needed)
        for channel_id in self._pins.keys() - needed:
            if self._get(channel_id) is _EMPTY:
                del self._pins[channel_id]

    def last_id(self, channel_id: int) -> int | None:
        """Return the ID of the newest message of a channel."""
        return self._get(channel_id).last_id

    def channel_version(self, channel_id: int) -> int:
        """Return the cache key of a channel's content, or 0."""
        return self._get(channel_id).version

    async def pins(self, channel_id: int) -> list[tuple[int, int]]:
        """Return the time and the message of each pin, newest first."""
        return [*(self._pins.get(channel_id, ()))]

    def is_pinned(self, channel_id: int, id: int) -> bool:
        """Return whether a message is pinned."""
        return any(pinned == id for _, pinned in self._pins.get(channel_id, ()))

    def last_pin_ms(self, channel_id: int) -> int | None:
        """Return the time of a channel's newest pin."""
        pins = self._pins.get(channel_id)
        return pins[0][0] if pins else None
