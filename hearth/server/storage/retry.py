"""Retries opening the stores while a storage server is unreachable."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager, AsyncExitStack, suppress
from math import inf
from typing import TypeVar

from hearth.core.ports.errors import StorageUnreachableError
from hearth.core.retry import backoff_s

T = TypeVar("T")

logger = logging.getLogger(__name__)

MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S = 0.5, 10.0
"""Bounds of the exponential backoff."""

LEADER_TIMEOUT_S = 20.0
"""How long a cluster's leader retries before it yields to a node that may have access."""

_LOG_INTERVAL_S = 60.0
"""Minimum interval between identical log lines."""


async def connect_with_retry(connect: Callable[[], Awaitable[T]]) -> T:
    """Call `connect`, retrying with backoff on `StorageUnreachableError`."""
    failures, reason = 0, ""
    while True:
        try:
            return await connect()
        except StorageUnreachableError as error:
            if str(error) != reason:
                reason = str(error)
                _log_wait(error)
        await asyncio.sleep(backoff_s(failures, MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S))
        failures += 1


async def enter_with_retry(
    stack: AsyncExitStack,
    open_context: Callable[[], AbstractAsyncContextManager[T]],
    stop: asyncio.Event,
    timeout_s: float = inf,
    on_retry: Callable[[], None] = lambda: None,
) -> T | None:
    """Enter `open_context()` on `stack`, retrying on `StorageUnreachableError`.

    Return None once `stop` is set. After `timeout_s`, raise the last error.
    """
    deadline = time.monotonic() + timeout_s
    failures, logged_at, reason = 0, 0.0, ""
    while not stop.is_set():
        try:
            value = await stack.enter_async_context(open_context())
        except StorageUnreachableError as error:
            if time.monotonic() >= deadline:
                raise
            on_retry()
            if str(error) != reason or time.monotonic() > logged_at + _LOG_INTERVAL_S:
                reason, logged_at = str(error), time.monotonic()
                _log_wait(error)
            delay_s = backoff_s(failures, MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S)
            with suppress(TimeoutError):
                await asyncio.wait_for(stop.wait(), delay_s)
            failures += 1
        else:
            if reason:
                logger.info("storage servers available again")
            return value
    return None


def _log_wait(error: StorageUnreachableError) -> None:
    logger.warning(
        "waiting for a storage server setting=storage.%s reason=%s", error.setting, error
    )
