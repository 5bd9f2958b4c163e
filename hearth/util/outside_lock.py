"""Keeps slow waits from happening under a lock that other people need.

A handler wraps such a wait in `outside_lock`. If it holds a guild's or a DM's lock, it ends there
like a rejected call. The dispatcher releases the lock, does the work, and calls the handler again,
with all its checks. This time, `outside_lock` returns the result at once.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Generator, Hashable
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, TypeVar

T = TypeVar("T")

logger = logging.getLogger(__name__)

MAX_RESTARTS = 50
"""A post under all rules needs about 25. Only rules that keep changing can cause more."""


class Restart(BaseException):
    """Ends an attempt, so that `work` can run without the lock. No handler may catch it."""

    def __init__(self, key: Hashable, work: Callable[[], Awaitable[object]]) -> None:
        self.key = key
        self.work = work


class Attempts:
    """The state that a call keeps from one run of its handler to the next."""

    def __init__(self, operation: str) -> None:
        self.operation = operation
        self.task = asyncio.current_task()
        self.may_restart = True
        self.outcomes: dict[Hashable, Any] = {}
        self.number = 0
        self.first_done_in: dict[Hashable, int] = {}

    async def prepare_next(self, restart: Restart) -> None:
        """Do the work that the last attempt has asked for."""
        self.number += 1
        try:
            self.outcomes[restart.key] = await restart.work()
        except Exception as error:  # noqa: BLE001 - `outside_lock` raises it in the handler
            self.outcomes[restart.key] = error


_locked_call = ContextVar[Attempts | None]("locked_call", default=None)


@contextmanager
def holding(attempts: Attempts | None) -> Generator[None]:
    """Declare which call holds a shared lock during the block, or that none does."""
    token = _locked_call.set(attempts)
    try:
        yield
    finally:
        _locked_call.reset(token)
        if attempts is not None:
            attempts.may_restart = True


def _get_locked_call() -> Attempts | None:
    attempts = _locked_call.get()
    # A task that the handler has started inherits the context, but not the lock.
    return attempts if attempts and attempts.task is asyncio.current_task() else None


async def outside_lock(key: Hashable, work: Callable[[], Awaitable[T]]) -> T:
    """Return the result of `work`, which may wait for a worker or another server.

    `key` must include whatever the result depends on, apart from the request. Up to here, the
    handler must neither change its body nor do anything that a rejection wouldn't undo.
    """
    attempts = _get_locked_call()
    if attempts is not None and key in attempts.outcomes:
        outcome = attempts.outcomes[key]
        if isinstance(outcome, Exception):
            raise outcome
        return outcome
    if attempts is not None and attempts.may_restart:
        raise Restart(key, work)
    return await work()


def is_repeat(key: Hashable) -> bool:
    """Return whether an earlier attempt got here. It guards effects that outlast a rejection."""
    attempts = _get_locked_call()
    if attempts is None:
        return False
    return attempts.first_done_in.setdefault(key, attempts.number) < attempts.number


def forbid_restart() -> None:
    """Note that the handler is making a change that it must not repeat."""
    if attempts := _get_locked_call():
        attempts.may_restart = False


def check_unlocked() -> None:
    """Report a slow wait that begins under a shared lock. Tests fail on it."""
    if attempts := _get_locked_call():
        logger.warning("slow wait under a lock operation=%s", attempts.operation)
