"""Loads archived threads from SQL into snapshots while they are in use."""

import asyncio
from collections.abc import Callable, Iterable, Sequence

from msgspec.structs import replace

from hearth.core.commits import Entity
from hearth.core.guilds.models import Snapshot
from hearth.core.ports.clock import Clock
from hearth.core.threads.models import Thread
from hearth.core.threads.snapshots import thread_rows
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.metadata import MetadataStore
from hearth.util.tasks import BackgroundTasks

IDLE_TTL_S = 300.0
"""Idle seconds before an archived thread is evicted from its snapshot."""

SOFT_LIMIT, OVER_LIMIT_TTL_S = 500, 30.0
"""With this many archived threads in a snapshot, the shorter timeout applies."""

Publish = Callable[[Aggregate, Sequence[Entity], Sequence[Entity]], None]


class ArchivedThreadCache:
    """Reads archived threads, and keeps those in use in the snapshots of every process."""

    def __init__(
        self, metadata: MetadataStore, tasks: BackgroundTasks, clock: Clock, publish: Publish
    ) -> None:
        self._metadata = metadata
        self._tasks = tasks
        self._clock = clock
        self._publish = publish
        self._loading: dict[int, asyncio.Task[Exception | None]] = {}
        self._used_at: dict[int, float] = {}
        """The time of the last call, by thread."""

    async def extend_snapshot(self, snapshot: Snapshot, channel_ids: Iterable[int]) -> Snapshot:
        """Return a snapshot that includes the archived threads among these IDs.

        The result is for a single read: the aggregate is unchanged, and commits don't update the
        result.
        """
        missing = {channel_id for channel_id in channel_ids if snapshot.channel(channel_id) is None}
        if not missing or snapshot.guild is None:
            return snapshot
        return snapshot.with_threads(await self._metadata.threads(snapshot.guild.id, missing))

    async def load(self, aggregate: Aggregate, *channel_ids: int) -> None:
        """Put archived threads into the snapshot of their aggregate, which this process owns.

        Other IDs change nothing. Only a thread in the snapshot can change, so this needs no lock.
        """
        snapshot = aggregate.snapshot
        if snapshot is None or snapshot.guild is None:
            return
        missing: set[int] = set()
        for channel_id in channel_ids:
            if channel_id not in snapshot.threads and channel_id not in snapshot.channels:
                self._used_at[channel_id] = self._clock.now()
                if channel_id not in snapshot.archived:
                    missing.add(channel_id)
        if unread := {channel_id for channel_id in missing if channel_id not in self._loading}:
            task = self._tasks.start(self._load(aggregate, unread), name=f"threads-{aggregate.id}")
            self._loading |= dict.fromkeys(unread, task)
        for loading in {self._loading[channel_id] for channel_id in missing}:
            if (error := await asyncio.shield(loading)) is not None:
                raise error

    async def _load(self, aggregate: Aggregate, thread_ids: set[int]) -> Exception | None:
        try:
            rows = await self._metadata.threads(aggregate.id, thread_ids)
        except Exception as error:  # noqa: BLE001 - each caller raises it
            return error
        finally:
            for thread_id in thread_ids:
                del self._loading[thread_id]
        snapshot = aggregate.snapshot
        if snapshot is None:
            return None
        threads: list[Thread] = []
        for thread in rows:
            channel = thread.channel
            # The channel or some members may have left the guild during the read.
            is_wanted = channel.archived and channel.parent_id in snapshot.channels
            if is_wanted and snapshot.thread(channel.id) is None:
                members = {i: each for i, each in thread.members.items() if i in snapshot.members}
                threads.append(replace(thread, members=members))
        if threads:
            if len(snapshot.archived) >= SOFT_LIMIT:
                self._unload(aggregate, OVER_LIMIT_TTL_S)
            self._publish(aggregate, thread_rows(threads), ())
        return None

    def unload(self, aggregates: Iterable[Aggregate]) -> None:
        """Evict idle archived threads from these aggregates."""
        remaining = [
            thread_id
            for aggregate in aggregates
            for thread_id in self._unload(aggregate, IDLE_TTL_S)
        ]
        self._used_at = {thread_id: self._used_at[thread_id] for thread_id in remaining}

    def _unload(self, aggregate: Aggregate, unused_s: float) -> list[int]:
        """Evict an aggregate's idle archived threads; return the rest."""
        archived = {} if aggregate.snapshot is None else aggregate.snapshot.archived
        now = self._clock.now()
        unused = {id for id in archived if now - self._used_at.setdefault(id, now) >= unused_s}
        if unused:
            self._publish(aggregate, (), [archived[id].channel for id in unused])
        return [id for id in archived if id not in unused]
