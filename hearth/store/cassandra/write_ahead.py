"""Makes a batch atomic and durable, although it changes many tables.

1. Each partition's mutations are stored as one value in its row of `partitions`.
2. The writer checks its fence. From here on, the batch is committed.
3. The mutations are applied. After a crash, the partition's next writer repeats this step.

A timeout doesn't tell whether a write took effect. A batch that fails before its commit is
therefore overwritten, and one that fails afterward is completed, before anything else is written.
"""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Collection, Mapping
from typing import TypeVar

from hearth.core.messages.log import NotLoadedError
from hearth.core.ports.errors import StorageUnavailableError
from hearth.core.retry import FailureKind
from hearth.store.cassandra.fencing import (
    FencedError,
    PartitionRow,
    check_fence,
    checkpoint_mutation,
    set_writer,
    take_over,
)
from hearth.store.cassandra.mutations import write_mutations
from hearth.store.cassandra.session import CassandraSession, unavailable_error
from hearth.store.cassandra.tables import (
    EPOCH_BITS,
    NO_WRITER,
    Mutation,
    StoredBatch,
    Write,
    encode_value,
)
from hearth.store.health import StoreHealth

logger = logging.getLogger(__name__)

T = TypeVar("T")

RETRY_TIMEOUT_S = 6.0
"""How long a step is retried before messages are refused."""

_RETRY_DELAY_S = 0.1


class WriteAheadLog:
    """One writer's partitions. Only `open` may run concurrently with another coroutine."""

    def __init__(
        self, session: CassandraSession, writer: int, on_fenced: Callable[[], object]
    ) -> None:
        self.session = session
        self.partitions: dict[int, PartitionRow] = {}
        self.error: StorageUnavailableError | None = None
        """Why nothing can be written until `recover` succeeds."""
        self.unapplied: list[Mutation] = []
        """Committed mutations that the tables may lack, because of `error`."""
        self.is_unavailable = False
        self.health = StoreHealth()
        self._writer = writer
        self._on_fenced = on_fenced
        self._is_fenced = False
        self._probed_at = time.monotonic()
        self._timestamp = self._sequence = 0
        self._dirty: set[int] = set()
        """Partitions whose row may hold a batch."""

    def require(self, partition: int) -> PartitionRow:
        """Return the row of an open partition."""
        row = self.partitions.get(partition)
        if row is None:
            raise NotLoadedError(f"partition {partition} is not open")
        return row

    def require_writable(self) -> None:
        """Raise `error`, if there is one."""
        if self.error is not None:
            raise self.error.copy()

    def next_timestamp(self, above: int = 0) -> int:
        """Return a timestamp above all earlier ones of the open partitions."""
        self._timestamp = max(self._timestamp, above) + 1
        return self._timestamp

    async def open(self, partitions: Collection[int]) -> None:
        """Take partitions over."""
        closed = {*partitions} - self.partitions.keys()
        if not closed:
            return
        rows = await self.retry(lambda: take_over(self.session, self._writer, closed))
        for partition, row in rows.items():
            self.next_timestamp(max(row.checkpoint.timestamp, row.epoch << EPOCH_BITS))
            if row.batch is not None:
                row.batch = None
                self._dirty.add(partition)
        self.partitions |= rows

    async def release(self, partitions: Collection[int]) -> None:
        """Give partitions up, so that their next writer doesn't fence this one."""
        await self.retry(self.checkpoint)
        rows = {each: self.partitions[each] for each in partitions if each in self.partitions}
        self._sequence += 1
        self._dirty.update(rows)  # After a failure, the next checkpoint restores the writer.
        await self.retry(lambda: set_writer(self.session, NO_WRITER, rows, self._sequence))
        self._dirty.difference_update(rows)
        for partition in rows:
            del self.partitions[partition]

    async def commit(self, batches: Mapping[int, StoredBatch]) -> None:
        """Commit a batch for each of these partitions, or raise `StorageUnavailableError`."""
        self._sequence += 1
        self._dirty.update(batches)
        records: list[Mutation] = [
            (
                Write.LAST_BATCH,
                self.partitions[partition].epoch << EPOCH_BITS | self._sequence,
                (self._writer, encode_value(batch), partition),
            )
            for partition, batch in batches.items()
        ]

        async def store() -> None:
            await write_mutations(self.session, records)
            await check_fence(self.session, self._writer)

        try:
            await self.retry(store)
        except StorageUnavailableError as error:
            self.refuse(error)
            raise
        mutations = [mutation for batch in batches.values() for mutation in batch.mutations]
        try:
            await self.retry(lambda: write_mutations(self.session, mutations))
        except StorageUnavailableError as error:
            self.unapplied = mutations
            self.refuse(error)
        for partition, batch in batches.items():
            self.partitions[partition].checkpoint = batch.checkpoint

    async def checkpoint(self) -> None:
        """Complete the committed batches, and erase all batches from `partitions`."""
        await write_mutations(self.session, self.unapplied)
        self.unapplied = []
        self._sequence += 1
        dirty = [*self._dirty]
        rows = [checkpoint_mutation(each, self.partitions[each], self._sequence) for each in dirty]
        await write_mutations(self.session, rows)
        self._dirty.difference_update(dirty)

    async def recover(self, *, checkpoint: bool = False) -> None:
        """Check the fence, and clear `error` if Cassandra works again."""

        async def probe() -> None:
            await check_fence(self.session, self._writer)
            if checkpoint or self.error is not None:
                await self.checkpoint()

        try:
            await self._attempt(probe)
        except StorageUnavailableError as error:
            # The first failed probe doesn't refuse messages, because the outage may be brief.
            if self.error is not None or time.monotonic() > self._probed_at + RETRY_TIMEOUT_S:
                self.refuse(error)
        else:
            if self.error is not None:
                logger.warning("message writes resumed")
            self.error, self._probed_at = None, time.monotonic()

    def refuse(self, error: StorageUnavailableError) -> None:
        """Reject writes until `recover` succeeds."""
        if self.error is None:
            logger.error("messages refused reason=%s", error)
        self.error = error

    async def retry(self, step: Callable[[], Awaitable[T]]) -> T:
        """Repeat an idempotent step during a brief outage."""
        deadline = time.monotonic() + RETRY_TIMEOUT_S
        while True:
            try:
                return await self._attempt(step)
            except StorageUnavailableError as error:
                if time.monotonic() > deadline or error.failure is FailureKind.OPERATOR:
                    raise
            await asyncio.sleep(_RETRY_DELAY_S)

    async def _attempt(self, step: Callable[[], Awaitable[T]]) -> T:
        try:
            result = await step()
        except FencedError as fenced:
            error = unavailable_error(str(fenced), FailureKind.OPERATOR)
            self.health.failed(error)
            self.refuse(error)
            if not self._is_fenced:
                self._is_fenced = True
                self._on_fenced()
            raise error from fenced
        except StorageUnavailableError as error:
            self.is_unavailable = True
            self.health.failed(error)
            raise
        self.is_unavailable = False
        self.health.succeeded()
        return result
