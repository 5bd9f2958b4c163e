"""Retries the requests of long jobs, such as backups and restores, during an outage."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from typing import TypeVar

from hearth.core.retry import FailureKind, backoff_s

logger = logging.getLogger(__name__)

T = TypeVar("T")

RETRY_TIMEOUT_S = 600.0
"""How long to keep retrying after the first failure."""

FIRST_CONTACT_TIMEOUT_S = 5.0
"""The same for a server that has never answered. Most likely, its address is wrong."""

MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S = 1.0, 30.0


class ServiceError(Exception):
    """A classified failure of a storage server. `answered` says whether the server replied."""

    kind = FailureKind.TEMPORARY
    answered = False
    retry_s = 0.0
    summary = ""
    """One sentence about the failure, without advice."""


def _log(text: str) -> None:
    logger.warning("storage request failed: %s", text)


class Retrier:
    """Retries requests to one server after transient failures, and calls `notify` on each wait.

    Checks that must fail fast pass `enabled=False`.
    """

    def __init__(self, notify: Callable[[str], None] = _log, *, enabled: bool = True) -> None:
        self._notify, self._enabled = notify, enabled
        self._answered = False
        self._quiet_until = 0.0

    async def run(self, request: Callable[[], Awaitable[T]]) -> T:
        """Return the result of `request`, or raise its last error."""
        failures: list[float] = []
        while True:
            try:
                result = await request()
            except ServiceError as error:
                await asyncio.sleep(self._wait_s(error, failures))
            else:
                self._answered = True
                return result

    def run_blocking(self, request: Callable[[], T], check: Callable[[], None]) -> T:
        """Blocking version of `run`. `check` is called while waiting, and may raise to cancel."""
        failures: list[float] = []
        while True:
            try:
                result = request()
            except ServiceError as error:
                until = time.monotonic() + self._wait_s(error, failures)
                while time.monotonic() < until:
                    check()
                    time.sleep(0.05)
            else:
                self._answered = True
                return result

    def _wait_s(self, error: ServiceError, failures: list[float]) -> float:
        """Record a failure. Return the retry delay, or raise the error."""
        if not self._enabled or error.kind is not FailureKind.TEMPORARY:
            raise error
        failures.append(now := time.monotonic())
        self._answered |= error.answered
        if now - failures[0] >= (RETRY_TIMEOUT_S if self._answered else FIRST_CONTACT_TIMEOUT_S):
            self._enabled = False  # The job has failed, and its cleanup must not wait again.
            raise error
        wait_s = backoff_s(len(failures) - 1, MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S, error.retry_s)
        if now >= self._quiet_until:  # Parallel requests fail together.
            self._quiet_until = now + wait_s
            self._notify(f"{error.summary} Retrying in {wait_s:.0f} s.")
        return wait_s
