"""Keeps a start that needs a metadata repair from being repeated endlessly."""

import logging
import signal
import sys
from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import cache

from hearth.core.ports.errors import DamagedMetadataError
from hearth.util import server_lock, signals
from hearth.util.containers import in_image
from hearth.util.shared_counters import create_shared_int

logger = logging.getLogger(__name__)

EXIT_NEEDS_REPAIR = 65
"""EX_DATAERR. The systemd unit doesn't restart the server after it."""


@cache
def _get_damage_flag() -> memoryview:
    """Return the shared memory in which a leader notes that damage has ended it."""
    return create_shared_int()


@contextmanager
def note_damage() -> Generator[None]:
    """Tell `halt_on_damage` in the supervisor if damaged metadata ends the leader's block."""
    flag = _get_damage_flag()
    flag[0] = 0
    try:
        yield
    except DamagedMetadataError:
        flag[0] = 1
        raise


def halt_on_damage(serve: Callable[[], int]) -> int:
    """Return the exit code of `serve`, or `EXIT_NEEDS_REPAIR` if damaged metadata has ended it.

    Docker's restart policies can't exempt an exit code, so the image first waits for a stop signal.
    The data directory is unlocked by then, which lets the repair run in the same container.
    """
    flag = _get_damage_flag()  # It must exist before the leader is forked.
    try:
        exit_code = serve()
        if not (exit_code and flag[0]):
            return exit_code
        problem = "The metadata is damaged. Run `hearth admin repair`."
    except DamagedMetadataError as error:
        problem = str(error)
    print(f"Error: {problem}", file=sys.stderr, flush=True)  # noqa: T201
    if in_image():
        signals.hold()
        server_lock.release()
        logger.critical("not serving until you run `hearth admin repair` and restart the container")
        signal.sigwait(signals.STOP_SIGNALS)
    return EXIT_NEEDS_REPAIR
