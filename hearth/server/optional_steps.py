"""Keeps an optional step of a start or a stop from aborting the steps after it."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager

from hearth.core.errors import ApiError
from hearth.core.ports.errors import StorageError, failure_reason

logger = logging.getLogger(__name__)

STEP_TIMEOUT_S = 10.0
"""Time for one optional step of a stop. A healthy one needs at most two seconds."""

Step = Callable[[], Awaitable[object]]


@contextmanager
def optional_step(name: str) -> Generator[None]:
    """Log an error of the block, and continue after the block."""
    try:
        yield
    except (ApiError, StorageError) as error:
        logger.warning("step skipped name=%s reason=%s", name, failure_reason(error))
    except OSError as error:
        logger.error("step skipped name=%s reason=%s", name, str(error) or "timeout")
    except Exception:
        logger.exception("step failed name=%s", name)


async def run_optional(*steps: Step) -> None:
    """Run the steps of a stop in order. One that fails or hangs doesn't prevent the others."""
    for step in steps:
        with optional_step(getattr(step, "func", step).__qualname__):
            async with asyncio.timeout(STEP_TIMEOUT_S):
                await step()
