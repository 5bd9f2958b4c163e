"""Gives up partitions in an orderly way, so that their next leader finds everything stored."""

import asyncio
import logging
from collections.abc import Callable, Iterable, Set
from contextlib import suppress

from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import ApiError
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

DRAIN_TIMEOUT_S = 3.0
"""How long running calls may delay each step. A slower call gets a 503 at its next write."""

LOCK_TIMEOUT_S = 1.0
"""How much longer a call may hold its aggregate's lock before it is interrupted."""

POLL_INTERVAL_S = 0.005


async def release_partitions(runtime: Runtime, partitions: Iterable[int]) -> None:
    """Stop leading partitions, in the order that `LedPartitions` describes.

    On return, all their changes are stored and were passed to the bus. The caller then flushes the
    bus, closes the journals and returns the leases.
    """
    led = runtime.partitions
    leaving = led.epochs.keys() & partitions
    if not leaving:
        return

    def has_calls() -> bool:
        return any(led.calls[partition] for partition in leaving)

    led.draining |= leaving
    try:
        await _wait_while(has_calls, DRAIN_TIMEOUT_S)
        for stop in [*led.releasing]:
            try:
                await stop(leaving)
            except Exception:  # The next leader recovers as it would from a crash.
                logger.exception("handover step failed")
        # Jobs, and calls in other partitions of this process, may have started more calls.
        await _wait_while(has_calls, DRAIN_TIMEOUT_S)
        for partition in leaving:
            del led.epochs[partition]
        await _end_lock_holders(runtime, leaving)
        # No timeout: a write that landed after the next leader's load would be lost.
        await _wait_while(lambda: any(led.writes[partition] for partition in leaving), None)
        await runtime.read_states.flush()
        await runtime.interactions.flush()
        await runtime.outbox.flush()
        runtime.evict([id for id in runtime.aggregates if partition_of(id) in leaving])
        for drop in led.released:
            drop(leaving)
    finally:
        led.draining -= leaving


async def _end_lock_holders(runtime: Runtime, leaving: Set[int]) -> None:
    """Interrupt slow holders. They may be calling a partition that waits for this handover."""
    holders = runtime.partitions.lock_holders
    if deadlines := [deadline for deadline, partition in holders.items() if partition in leaving]:
        for deadline in deadlines:
            deadline.reschedule(asyncio.get_running_loop().time() + LOCK_TIMEOUT_S)
        await _wait_while(lambda: any(deadline in holders for deadline in deadlines), None)
        with suppress(ApiError):
            await runtime.write([])  # Writes are serial, so an interrupted one precedes this.


async def _wait_while(is_busy: Callable[[], bool], timeout_s: float | None) -> None:
    """Poll, which keeps wakeups off the path of every call."""
    with suppress(TimeoutError):
        async with asyncio.timeout(timeout_s):
            while is_busy():  # noqa: ASYNC110
                await asyncio.sleep(POLL_INTERVAL_S)
