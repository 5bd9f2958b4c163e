"""Channel heads: the only stored message data that a worker keeps without a local log.

The leader sends them with each snapshot and change.
"""

from collections.abc import Iterable
from itertools import chain

import msgspec
from msgspec import Struct

from hearth.core.guilds.models import Snapshot
from hearth.core.messages.log import EntryKind, MessageLog
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.workers.log_reads import UNAVAILABLE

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


class ChannelHeadCache:
    """The methods of `MessageLog` that READY and events use."""

    def __init__(self) -> None:
        self._recent: dict[int, ChannelHead] = {}
        """Heads that were updated since `prune`. Their snapshot may still be on its way."""
        self._older: dict[int, ChannelHead] = {}

    def _get(self, channel_id: int) -> ChannelHead:
        return self._recent.get(channel_id) or self._older.get(channel_id, _EMPTY)

    def update_heads(self, heads: Iterable[ChannelHead]) -> None:
        """Store the heads sent by the leader."""
        for head in heads:
            pins = self._get(head.channel_id).pins if head.pins is None else head.pins
            self._recent[head.channel_id] = msgspec.structs.replace(head, pins=pins or None)

    def prune(self, replicas: Iterable[Snapshot]) -> None:
        """Drop the heads of channels that no replica has."""
        older, needed = self._older, chain.from_iterable(map(channel_ids_of, replicas))
        self._older = {i: older[i] for i in needed if i in older}
        self._older |= self._recent
        self._recent = {}

    def last_id(self, channel_id: int) -> int | None:
        """Return the ID of the newest message of a channel."""
        return self._get(channel_id).last_id

    def channel_version(self, channel_id: int) -> int:
        """Return the cache key of a channel's content, or 0."""
        return self._get(channel_id).version

    async def pins(self, channel_id: int) -> list[tuple[int, int]]:
        """Return the time and the message of each pin, newest first."""
        return [*(self._get(channel_id).pins or ())]

    def is_pinned(self, channel_id: int, id: int) -> bool:
        """Return whether a message is pinned."""
        return any(pinned == id for _, pinned in self._get(channel_id).pins or ())

    def last_pin_ms(self, channel_id: int) -> int | None:
        """Return the time of a channel's newest pin."""
        pins = self._get(channel_id).pins
        return pins[0][0] if pins else None
