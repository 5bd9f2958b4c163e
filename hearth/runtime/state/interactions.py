"""The leader's pending and recently answered interactions.

Responses must not wait for SQL, so rows are written behind in batches.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Set
from contextlib import suppress
from itertools import islice
from typing import Generic, TypeVar

from msgspec import Struct, field

from hearth.core.bots.interactions.models import EphemeralMessage, Interaction
from hearth.core.bots.interactions.ports import InteractionTransport
from hearth.core.cluster.partitions import partition_of
from hearth.core.ports.errors import ConflictError, StorageError
from hearth.runtime.metadata import MetadataStore
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

FLUSH_DELAY_S = 0.25
"""Seconds until a change is written. A crash before that loses the change."""

RETRY_DELAY_S = 5.0
"""Retry delay after a failed write, in seconds."""

MAX_CACHED = 2000
"""Maximum flushed rows cached per table."""

MAX_UNWRITTEN = 50_000
"""Maximum unflushed rows per table while writes are failing."""

Row = TypeVar("Row", Interaction, EphemeralMessage)


class PendingInteraction(Struct, kw_only=True):
    """An interaction without a response. `deadline` is in monotonic seconds."""

    interaction: Interaction
    nonce: str | int | None
    deadline: float
    custom_id: str = ""
    """The custom ID of the component or modal."""
    by_http: bool = False
    offline: bool = False
    """Whether the bot uses the gateway, and appeared offline when the interaction began."""
    rejected: bool = False
    """Whether a callback was rejected."""
    responding: bool = False
    """Whether a callback is running."""
    done: asyncio.Event = field(default_factory=asyncio.Event)
    """Set once the interaction has a response or has failed."""


class WriteBehindCache(Generic[Row]):
    """A write-behind cache for one table."""

    def __init__(
        self, read: Callable[[int], Awaitable[Row | None]], on_change: Callable[[], None]
    ) -> None:
        self._read: Callable[[int], Awaitable[Row | None]] = read
        self._on_change = on_change
        self._rows: dict[int, Row | None] = {}
        """Rows by ID, least recently changed first. None marks a deletion."""
        self._unwritten: dict[int, Row] = {}

    def get(self, id: int) -> Row | None:
        """Return the current version of a recently fetched row, or None."""
        return self._rows.get(id)

    async def find(self, id: int) -> Row | None:
        """Return a row, or None."""
        if id in self._rows:
            row = self._rows[id] = self._rows.pop(id)
            return row
        row = await self._read(id)
        if row is None:
            return self._rows.get(id)
        self._evict()
        return self._rows.setdefault(id, row)

    def cache(self, row: Row) -> None:
        """Keep a row in memory for a while, without writing it."""
        self._rows[row.id] = row
        self._evict()

    def save(self, row: Row) -> None:
        """Add or replace a row."""
        self._rows.pop(row.id, None)
        self._rows[row.id] = self._unwritten[row.id] = row
        self._on_change()

    def delete(self, row: Row) -> None:
        """Delete a row."""
        self.save(row)
        self._rows[row.id] = None

    async def write(self, metadata: MetadataStore) -> None:
        """Write all changes. On `StorageError`, they remain pending."""
        while len(self._unwritten) > MAX_UNWRITTEN:
            oldest = next(iter(self._unwritten))
            del self._unwritten[oldest], self._rows[oldest]
        if changes := {id: (row, self._rows[id]) for id, row in self._unwritten.items()}:
            save = [current for _, current in changes.values() if current is not None]
            await metadata.commit(
                save, [row for row, current in changes.values() if current is None]
            )
        for id, (_, written) in changes.items():
            if self._rows[id] is written:
                del self._unwritten[id]
        self._evict()

    def invalidate(self, is_stale: Callable[[int], bool]) -> None:
        """Forget the written rows of the channels that `is_stale` selects."""
        for id, row in [*self._rows.items()]:
            if row is not None and id not in self._unwritten and is_stale(row.channel_id):
                del self._rows[id]

    def _evict(self) -> None:
        for id in list(islice(self._rows, max(0, len(self._rows) - MAX_CACHED))):
            if id not in self._unwritten:
                del self._rows[id]


class InteractionState:
    """The interactions and ephemeral messages of the aggregates that this process owns."""

    def __init__(self, metadata: MetadataStore, tasks: BackgroundTasks) -> None:
        self._metadata = metadata
        self._tasks = tasks
        self.pending: dict[int, PendingInteraction] = {}
        """Interactions without a response by ID, oldest first."""
        self.watching = False
        """Whether a task watches the deadlines."""
        self.acknowledged = WriteBehindCache(metadata.get_interaction, self._schedule_flush)
        self.ephemeral = WriteBehindCache(metadata.get_ephemeral_message, self._schedule_flush)
        self.endpoints: InteractionTransport | None = None
        """The client for HTTP interactions, if the operator has enabled them."""
        self._flush_scheduled = False
        self._lock = asyncio.Lock()

    async def flush(self) -> None:
        """Write all changes now, or retry later if that fails."""
        async with self._lock:
            try:
                await self.acknowledged.write(self._metadata)
                await self.ephemeral.write(self._metadata)
            except (
                ConflictError
            ):  # A channel or user was deleted meanwhile. The next write skips its rows.
                self._schedule_flush()
            except StorageError as error:
                logger.warning("interactions not saved reason=%s", error.reason)
                self._schedule_flush(RETRY_DELAY_S)

    def invalidate(self, gained: Set[int], aggregate_id_of: Callable[[int], int | None]) -> None:
        """Forget rows from the last time that this process led these partitions."""

        def is_stale(channel_id: int) -> bool:
            aggregate_id = aggregate_id_of(channel_id)
            return aggregate_id is None or partition_of(aggregate_id) in gained

        self.acknowledged.invalidate(is_stale)
        self.ephemeral.invalidate(is_stale)

    def _schedule_flush(self, delay_s: float = FLUSH_DELAY_S) -> None:
        if not self._flush_scheduled:
            self._flush_scheduled = True
            with suppress(RuntimeError):  # The process is stopping, and flushes on exit.
                self._tasks.start(self._flush_later(delay_s), name="interactions")

    async def _flush_later(self, delay_s: float) -> None:
        await asyncio.sleep(delay_s)
        self._flush_scheduled = False
        await self.flush()
