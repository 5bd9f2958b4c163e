"""Keeps a rejected call from leaving partial changes behind.

SQL and the message log don't share transactions. Steps before the decisive write register a
compensating action in `RollbackStack`, and steps after it go into the outbox (`follow_ups.py`).
"""

import logging
from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager
from inspect import isawaitable

from hearth.core.errors import ApiError
from hearth.core.ports.errors import failure_reason

logger = logging.getLogger(__name__)


class RollbackStack(list[Callable[[], Awaitable[None] | None]]):
    """Compensating actions that the dispatcher runs if the call is rejected.

    Clear them once the change is stored.
    """

    __slots__ = ()

    async def run(self) -> None:
        """Undo the steps in reverse order."""
        while self:
            with best_effort("rollback"):
                if isawaitable(result := self.pop()()):
                    await result


@contextmanager
def best_effort(step: str) -> Generator[None]:
    """Log a storage failure instead of raising it, because the call's outcome is already final."""
    try:
        yield
    except ApiError as exc:
        if exc.error.status < 500:
            raise
        logger.warning("%s skipped reason=%s", step, failure_reason(exc))
