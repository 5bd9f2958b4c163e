"""Tracks the outbox entries that this process is working on, and deletes the finished ones.

An entry is stored with the first step of a change. The job in `follow_ups.py` retries every stored
entry that nobody is working on.
"""

import asyncio
import secrets
from collections.abc import Awaitable, Callable, Collection, Generator, Sequence
from contextlib import contextmanager
from itertools import count
from typing import NamedTuple

import msgspec
from msgspec import Struct

from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import ApiError
from hearth.core.outbox import AffectedUsers, OutboxEntry, StreamPosition
from hearth.core.ports.errors import ConflictError, StorageError, StorageUnavailableError
from hearth.runtime.metadata import MetadataStore
from hearth.runtime.partitions import LedPartitions
from hearth.util.tasks import BackgroundTasks

RETRY_DELAY_S = 3.0

FLUSH_TIMEOUT_S = 1.0
"""How long a handover or shutdown waits for deletions. The next leader repeats the rest."""

PUBLISH_TIMEOUT_S = 0.25
"""How long a delayed write waits for the bus before it takes an entry instead."""

_RESYNC = "resync_users"


class Step(NamedTuple):
    """A call of an internal operation, which must be safe to repeat."""

    operation: str
    params: dict[str, int | str]
    body: Struct | None = None


class Outbox:
    """A leader's part of the outbox."""

    def __init__(self, metadata: MetadataStore, tasks: BackgroundTasks, led: LedPartitions) -> None:
        self._metadata, self._tasks, self._led = metadata, tasks, led
        self.confirm: Callable[[Sequence[int]], Awaitable[Sequence[StreamPosition]]] | None = None
        """Waits until all commits have left this process, and returns some users' positions.

        None if all sessions end with this process.
        """
        self.claimed: set[int] = set()
        """The entries that the job must leave alone."""
        self.retries: dict[int, asyncio.Task[bool]] = {}
        """The running retries, by entry."""
        self.backoffs: dict[int, tuple[int, float]] = {}
        """For entries that raised an unexpected error: how often, and when the delay ends."""
        self.found_at: dict[int, float] = {}
        """When the job first found each entry that is still stored."""
        self.wakeup = asyncio.Event()
        self._retry: asyncio.TimerHandle | None = None
        self._ids = count(secrets.randbits(62))
        self._finished: list[OutboxEntry] = []
        self._deleting: asyncio.Task[None] | None = None

    def oldest_age_s(self, now: float) -> float:
        """Return for how long this leader has known its oldest unfinished entry."""
        return now - min(self.found_at.values(), default=now) if self._led.epochs else 0.0

    def claim(self, aggregate_id: int, steps: Sequence[Step]) -> list[OutboxEntry]:
        """Return unsaved entries, in a partition that is taken over if this process dies."""
        partition, led = partition_of(aggregate_id), self._led
        if steps and partition not in led.epochs:
            partition = next((each for each in led.epochs if each not in led.draining), partition)
        entries = [
            OutboxEntry(
                id=next(self._ids),
                partition_id=partition,
                operation=step.operation,
                params=step.params,
                body=msgspec.msgpack.encode(step.body),
            )
            for step in steps
        ]
        self.claimed.update(entry.id for entry in entries)
        return entries

    @contextmanager
    def attempt(self, entries: Sequence[OutboxEntry]) -> Generator[None]:
        """Drop claimed entries if the block is rejected. Leave them to the job if it fails."""
        try:
            yield
        except BaseException as error:
            if isinstance(error, ApiError) and error.error.status < 500:
                self.finish(entries)
            else:
                self.abandon(entries)
            raise

    def abandon(self, entries: Sequence[OutboxEntry]) -> None:
        """Leave claimed entries to the job."""
        self.claimed.difference_update(entry.id for entry in entries)
        if entries and self._retry is None:
            self._retry = asyncio.get_running_loop().call_later(RETRY_DELAY_S, self._wake)

    def _wake(self) -> None:
        self._retry = None
        self.wakeup.set()

    @contextmanager
    def on_failure(self, aggregate_id: int, *steps: Step) -> Generator[list[OutboxEntry]]:
        """Yield entries to store with the block's first write. They run only if it fails later."""
        entries = self.claim(aggregate_id, steps)
        with self.attempt(entries):
            yield entries
        self.finish(entries)

    @contextmanager
    def delegating(self, aggregate_id: int, steps: Sequence[Step]) -> Generator[list[OutboxEntry]]:
        """Yield entries to store with the block's write. The job runs them right after it."""
        entries = self.claim(aggregate_id, steps)
        with self.attempt(entries):
            yield entries
        if entries:
            self.claimed.difference_update(entry.id for entry in entries)
            self.wakeup.set()

    @contextmanager
    def announcing(
        self, aggregate_id: int, user_ids: Collection[int]
    ) -> Generator[list[OutboxEntry]]:
        """Like `on_failure`, for a block that stores a change and then tells these users."""
        is_needed = user_ids and self.confirm is not None
        steps = [Step(_RESYNC, {}, AffectedUsers([*user_ids]))] if is_needed else []
        with self.on_failure(aggregate_id, *steps) as entries:
            yield entries

    async def cover_published(self, user_ids: Collection[int]) -> Sequence[StreamPosition]:
        """Precede a delayed write, whose events to these users may still be in this process.

        Return the positions to store with it.
        """
        if self.confirm is None:
            return ()
        try:
            async with asyncio.timeout(PUBLISH_TIMEOUT_S):
                return await self.confirm([*user_ids])
        except (TimeoutError, StorageUnavailableError):
            with self.announcing(0, user_ids) as entries:
                await self._metadata.commit(entries, ())
            return ()

    def finish(self, entries: Sequence[OutboxEntry]) -> None:
        """Delete claimed entries, once everything published so far has left this process."""
        self._finished += entries
        if entries and (self._deleting is None or self._deleting.done()):
            self._deleting = self._tasks.start(self._delete_finished(), name="outbox-delete")

    async def flush(self) -> None:
        """Wait briefly until the finished entries are deleted."""
        if self._deleting is not None and not self._deleting.done():
            await asyncio.wait([self._deleting], timeout=FLUSH_TIMEOUT_S)

    async def _delete_finished(self) -> None:
        while batch := [*self._finished]:
            try:
                positions = await self.confirm(_affected_users(batch)) if self.confirm else ()
                await self._metadata.finish_outbox_entries(batch, positions)
            except (StorageError, ConflictError):
                await asyncio.sleep(RETRY_DELAY_S)
            else:
                del self._finished[: len(batch)]
                self.claimed.difference_update(entry.id for entry in batch)


def _affected_users(entries: Sequence[OutboxEntry]) -> list[int]:
    """Return the users in order, so that leaders' transactions cannot deadlock."""
    bodies = (entry.body for entry in entries if entry.operation == _RESYNC)
    decoded = (msgspec.msgpack.decode(body, type=AffectedUsers) for body in bodies)
    return sorted({user_id for each in decoded for user_id in each.user_ids})
