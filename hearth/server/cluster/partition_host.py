"""Opens and closes a leader's partitions, as the cluster thread assigns them."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine, Sequence, Set
from typing import Any, TypeVar

from hearth.core.cluster.partitions import PartitionGrant
from hearth.core.errors import ApiError
from hearth.core.ids import first_id
from hearth.core.ports.errors import StorageError, failure_reason
from hearth.runtime.future_ids import TOLERANCE_MS
from hearth.runtime.handover import release_partitions
from hearth.runtime.runtime import Runtime
from hearth.store.cassandra.log import CassandraLog
from hearth.store.metadata import SqlMetadataStore

T = TypeVar("T")

logger = logging.getLogger(__name__)

RETRY_DELAY_S = 0.25

CLOSE_TIMEOUT_S = 60.0
"""A handover that takes longer ends the leader, whose partitions then move as after a crash."""


class RuntimeHost:
    """Implements `PartitionHost`. Create it on the main event loop, where it does its work."""

    def __init__(
        self, runtime: Runtime, log: CassandraLog, flush_bus: Callable[[], Awaitable[None]]
    ) -> None:
        self._runtime, self._log, self._flush_bus = runtime, log, flush_bus
        self._loop = asyncio.get_running_loop()

    async def fence(self, holder_id: int) -> None:
        await self._call(self._log.fence(holder_id))

    async def open(self, grants: Sequence[PartitionGrant]) -> None:
        await self._call(self._open(grants))

    async def close(self, partitions: Set[int]) -> None:
        await asyncio.wait_for(self._call(self._close(partitions)), CLOSE_TIMEOUT_S)

    async def _call(self, work: Coroutine[Any, Any, None]) -> None:
        await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self._loop))

    async def _open(self, grants: Sequence[PartitionGrant]) -> None:
        runtime, log = self._runtime, self._log
        await retry_during_outage(lambda: log.open_partitions(grants))
        # The previous leader's clock may have been ahead, and IDs must keep increasing.
        runtime.ids.advance(
            await retry_during_outage(
                lambda: takeover_id(runtime.metadata, log, grants, runtime.wall_ms())
            )
        )
        await retry_during_outage(lambda: runtime.partitions.acquire(grants))
        runtime.clock_watch.check()

    async def _close(self, partitions: Set[int]) -> None:
        await release_partitions(self._runtime, partitions)
        await self._flush_bus()
        await retry_during_outage(lambda: self._log.close_partitions(partitions))


async def takeover_id(
    metadata: SqlMetadataStore, log: CassandraLog, grants: Sequence[PartitionGrant], wall_ms: int
) -> int:
    """Return the lower bound for new IDs, given partitions that are open but not yet served.

    Like `starting_id`, this recovers from deleted future-dated messages, but once per partition.
    """
    limit = first_id(wall_ms + TOLERANCE_MS)
    newest = await log.newest_ids((grant.partition for grant in grants), above=limit)
    if recovered := {partition: id for partition, id in newest.items() if id <= limit}:
        cap = max(first_id(wall_ms), *recovered.values())
        # In this order, the next leader repeats an interrupted recovery.
        await metadata.cap_read_states(cap, recovered.keys())
        await log.reset_max_id(recovered.keys(), cap)
        logger.warning("future-dated messages are gone partitions=%d", len(recovered))
    stored = await metadata.greatest_id(keys_only=True)
    return max(log.max_id(), stored if stored <= limit else 0)


async def retry_during_outage(step: Callable[[], Awaitable[T]]) -> T:
    """Repeat an idempotent step until its engines are available."""
    logged = ""
    while True:
        try:
            return await step()
        except (StorageError, ApiError) as error:
            if (reason := failure_reason(error)) != logged:
                logged = reason
                logger.warning("leader is waiting for storage reason=%s", reason)
        await asyncio.sleep(RETRY_DELAY_S)
