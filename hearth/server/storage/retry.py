"""Opens the stores at the start, and waits for storage servers that are away."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager, AsyncExitStack, suppress
from math import inf
from typing import TypeVar

from hearth.core.ports.errors import StorageUnreachableError

T = TypeVar("T")

logger = logging.getLogger(__name__)

MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S = 0.5, 10.0
"""Seconds between attempts: the first pause, and the last."""

LEADER_TIMEOUT_S = 20.0
"""Seconds that the owner of a cluster tries. Perhaps only this node cannot reach the servers, so
another one should own the cluster then."""

_LOG_INTERVAL_S = 60.0
"""Seconds between two lines in the log with the same reason."""


async def connect_with_retry(connect: Callable[[], Awaitable[T]]) -> T:
    """Return the result of `connect`.

    While it raises `StorageUnreachableError`, try again after pauses.
    """
    delay_s, reason = MIN_RETRY_DELAY_S, ""
    while True:
        try:
            return await connect()
        except StorageUnreachableError as error:
            if str(error) != reason:
                reason = str(error)
                _log_wait(error)
        await asyncio.sleep(delay_s)
        delay_s = min(2 * delay_s, MAX_RETRY_DELAY_S)


async def enter_with_retry(
    stack: AsyncExitStack,
    open_context: Callable[[], AbstractAsyncContextManager[T]],
    stop: asyncio.Event,
    timeout_s: float = inf,
) -> T | None:
    """Enter the context that `open_context` returns, which `stack` then closes.

    While it raises `StorageUnreachableError`, try again after growing pauses. Return None once
    `stop` is set. After `timeout_s`, raise the error instead.
    """
    deadline = time.monotonic() + timeout_s
    delay_s, logged_at, reason = MIN_RETRY_DELAY_S, 0.0, ""
    while not stop.is_set():
        try:
            value = await stack.enter_async_context(open_context())
        except StorageUnreachableError as error:
            if time.monotonic() >= deadline:
                raise
            if str(error) != reason or time.monotonic() > logged_at + _LOG_INTERVAL_S:
                reason, logged_at = str(error), time.monotonic()
                _log_wait(error)
            with suppress(TimeoutError):
                await asyncio.wait_for(stop.wait(), delay_s)
            delay_s = min(2 * delay_s, MAX_RETRY_DELAY_S)
        else:
            if reason:
                logger.info("storage servers are back")
            return value
    return None


def _log_wait(error: StorageUnreachableError) -> None:
    logger.warning(
        "waiting for a storage server setting=storage.%s reason=%s", error.setting, error
    )
