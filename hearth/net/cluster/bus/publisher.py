"""Sends a leader's records to the broker in batches, in order and exactly once."""

import asyncio
import logging
import secrets
import time
from collections.abc import Callable
from math import inf

import msgspec
from msgspec import Raw, Struct

from hearth.core.caches import BoundedDict
from hearth.core.cluster.partitions import partition_of
from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.ports.broker import Broker, Position, Publication, Topic
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.cluster.bus.records import BROADCAST, DIGEST, USER, Record, epoch_of
from hearth.net.cluster.bus.sent_log import SentLog

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.Encoder().encode

HIGH_WATER_BYTES = 8 << 20
"""The buffer size above which new calls are rejected."""

MAX_BUFFER_BYTES = 32 << 20
"""The buffer size at which the leader gives up. Its successor recovers as after a crash."""

MAX_POSITIONS = 100_000
"""How many topics' positions are remembered. Workers ask the broker for the others."""

OUTAGE_GRACE_S = 2.0
"""How long the broker may fail before calls are rejected, so that a reconnect goes unnoticed."""

STALL_TIMEOUT_S = 30.0
"""How long a batch may be in flight, even without an error, before calls are rejected."""

RETRY_DELAY_S = 0.1


def bus_unavailable() -> ApiError:
    """Return the 503 for a call whose events or permissions depend on an unreachable broker."""
    return StorageUnavailableError("The broker is unavailable.", "broker away", 1).to_api_error()


class PendingEntry(Struct, gc=False):
    """One topic's part of a batch. `sequence` and `row` are those of its last record."""

    records: list[Raw]
    sequence: int = 0
    row: int = 0
    contents: list[Commit | Record] = []
    """The records before encoding, if the topic has digests."""

    def encode(self, producer: int, batch: int) -> bytes:
        """Return the `Entry`."""
        return _encode((self.row, self.records, bool(self.contents), producer, batch))


class Publisher:
    """Keeps one batch in flight, and collects the next meanwhile.

    Records that are added in one event loop step share a batch. `on_fatal` must end the process.
    """

    def __init__(
        self, broker: Broker, on_fatal: Callable[[str], None], *, is_durable: bool = True
    ) -> None:
        self._broker, self._is_durable = broker, is_durable
        self.sent = SentLog()
        """Stays empty if the broker ends with this process."""
        self._on_fatal = on_fatal
        self.producer = secrets.randbits(52)
        self.added = 0
        """The number of records so far."""
        self.positions = BoundedDict[Topic, Position](MAX_POSITIONS)
        """Where the last entries of recently used topics went. Excludes users and digests."""
        self.buffered_bytes = 0
        self.sent_bytes = 0
        self.summarize: Callable[[int, Position, PendingEntry, bytes], None]
        """Gets each published entry that has `contents`."""
        self._pending: dict[Topic, PendingEntry] = {}
        self._pending_sent = asyncio.Event()
        self._in_flight: dict[Topic, PendingEntry] = {}
        self._in_flight_sent = asyncio.Event()
        self._wake = asyncio.Event()
        self._failing_since: float | None = None
        self._stalls_at = inf

    @property
    def is_available(self) -> bool:
        """Whether new records can be expected to reach the broker soon."""
        since = self._failing_since
        is_failing = since is not None and time.monotonic() - since >= OUTAGE_GRACE_S
        return not is_failing and not self.is_full and time.monotonic() < self._stalls_at

    @property
    def is_full(self) -> bool:
        """Whether even reads must stop, because loading an aggregate adds a record."""
        return self.buffered_bytes >= HIGH_WATER_BYTES

    def add(
        self,
        topic: Topic,
        record: Record,
        *,
        row: int | None = None,
        content: Commit | Record | None = None,
    ) -> None:
        """Queue a record. An aggregate's records have a journal `row`, and are fenced by epoch."""
        data = _encode(record)
        entry = self._pending.get(topic)
        if entry is None:
            entry = self._pending[topic] = PendingEntry([])
        entry.records.append(Raw(data))
        if row is not None:
            entry.sequence, entry.row = record.sequence, row
        if content is not None:
            entry.contents.append(content)
        self.added += 1
        self.buffered_bytes += len(data)
        self._wake.set()
        if self.buffered_bytes > MAX_BUFFER_BYTES:
            self._on_fatal("too many events are waiting for the broker")

    def has_unsent(self, topic: Topic) -> bool:
        """Return whether the broker may lack some of a topic's records."""
        return topic in self._pending or topic in self._in_flight

    async def flush(self) -> None:
        """Wait until the broker has every record that was added so far."""
        if self._pending:
            await self._pending_sent.wait()
        elif self._in_flight:
            await self._in_flight_sent.wait()

    async def run(self) -> None:
        """Send batches until canceled or fenced."""
        batch_number = 0
        while True:
            await self._wake.wait()
            self._wake.clear()
            self._in_flight, self._pending = self._pending, {}
            self._in_flight_sent, self._pending_sent = self._pending_sent, asyncio.Event()
            batch_bytes = self.buffered_bytes
            batch_number += 1
            # Caches are updated first, because events are rendered from them.
            entries = sorted(self._in_flight.items(), key=lambda item: item[0] != BROADCAST)
            stamp = self.producer, batch_number
            batch = [
                Publication(topic, epoch_of(entry.sequence), entry.encode(*stamp))
                for topic, entry in entries
            ]
            self._stalls_at = time.monotonic() + STALL_TIMEOUT_S
            positions = await self._send(batch_number, batch)
            self._stalls_at = inf
            for (topic, entry), sent, position in zip(entries, batch, positions, strict=True):
                if position is None:
                    self._on_fatal(f"partition {partition_of(topic.id)} has a newer leader")
                    return
                self._remember(topic, position)
                if entry.contents:
                    self.summarize(topic.id, position, entry, sent.data)
                if self._is_durable and topic.kind != DIGEST:
                    self.sent.add(sent, position)
            self.buffered_bytes -= batch_bytes
            self.sent_bytes += batch_bytes
            self._in_flight = {}
            self._in_flight_sent.set()

    async def _send(self, number: int, batch: list[Publication]) -> list[Position | None]:
        """Repeat a batch until it succeeds. The broker recognizes it by its number."""
        while True:
            try:
                positions = await self._broker.publish(self.producer, number, batch)
            except StorageUnavailableError as error:
                if self._failing_since is None:
                    self._failing_since = time.monotonic()
                    logger.warning("broker unavailable, queuing events reason=%s", error)
                await asyncio.sleep(RETRY_DELAY_S)
            except Exception:
                self._on_fatal("publishing failed")  # Otherwise every call would hang.
                raise
            else:
                self._failing_since = None
                return positions

    def _remember(self, topic: Topic, position: Position) -> None:
        if topic.kind not in (USER, DIGEST):
            self.positions[topic] = position
