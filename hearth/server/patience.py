"""Opens the stores at the start, and waits for storage servers that are away."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager, AsyncExitStack, suppress
from math import inf
from typing import TypeVar

from hearth.core.ports.failures import Unreachable

T = TypeVar("T")

logger = logging.getLogger(__name__)

PAUSE_S, LONGEST_PAUSE_S = 0.5, 10.0
"""Seconds between attempts: the first pause, and the last."""

OWNER_S = 20.0
"""Seconds that the owner of a cluster tries. Perhaps only this node cannot reach the servers, so
another one should own the cluster then."""

_TOLD_S = 60.0
"""Seconds between two lines in the log with the same reason."""


async def patiently(connect: Callable[[], Awaitable[T]]) -> T:
    """Return the result of `connect`. While it raises `Unreachable`, try again after pauses."""
    pause_s, reason = PAUSE_S, ""
    while True:
        try:
            return await connect()
        except Unreachable as error:
            if str(error) != reason:
                reason = str(error)
                _tell(error)
        await asyncio.sleep(pause_s)
        pause_s = min(2 * pause_s, LONGEST_PAUSE_S)


async def entered(
    stack: AsyncExitStack,
    opened: Callable[[], AbstractAsyncContextManager[T]],
    stop: asyncio.Event,
    limit_s: float = inf,
) -> T | None:
    """Enter the context that `opened` returns, which `stack` then closes.

    While it raises `Unreachable`, try again after growing pauses. Return None once `stop` is set.
    After `limit_s`, raise the error instead.
    """
    end = time.monotonic() + limit_s
    pause_s, told_at, reason = PAUSE_S, 0.0, ""
    while not stop.is_set():
        try:
            found = await stack.enter_async_context(opened())
        except Unreachable as error:
            if time.monotonic() >= end:
                raise
            if str(error) != reason or time.monotonic() > told_at + _TOLD_S:
                reason, told_at = str(error), time.monotonic()
                _tell(error)
            with suppress(TimeoutError):
                await asyncio.wait_for(stop.wait(), pause_s)
            pause_s = min(2 * pause_s, LONGEST_PAUSE_S)
        else:
            if reason:
                logger.info("storage servers are back")
            return found
    return None


def _tell(error: Unreachable) -> None:
    logger.warning(
        "waiting for a storage server setting=storage.%s reason=%s", error.setting, error
    )
