"""Lets a server that runs from the executable continue as the program that has this name now.

`hearth upgrade` sends `SIGNAL` to the process behind the admin socket. The process keeps its ID and
its inherited sockets, so systemd notices nothing.
"""

import asyncio
import logging
import os
import signal
import sys
from collections.abc import Callable, Generator
from contextlib import contextmanager

from hearth.server.installation import executable

logger = logging.getLogger(__name__)

SIGNAL = signal.SIGUSR2

_FIRST = 3
"""The descriptor of the first inherited socket; see sd_listen_fds(3)."""

_asked = asyncio.Event()


def listen(stopping: asyncio.Event, stop: Callable[[], None], *, is_worker: bool) -> None:
    """Restart at `SIGNAL`: a single process calls `stop`, and a worker tells its launcher."""

    def restart() -> None:
        if is_worker:
            os.kill(launcher, signal.SIGHUP)
        elif not stopping.is_set():
            stop()
            _asked.set()

    launcher = os.getppid()
    if executable() is not None:
        asyncio.get_running_loop().add_signal_handler(SIGNAL, restart)


def cancel() -> None:
    """Stay stopped, although a restart has begun."""
    _asked.clear()


@contextmanager
def restarting() -> Generator[None]:
    """Start the executable anew after the block, if the server in it has stopped for a restart."""
    program = executable()
    is_passed = program is not None and os.environ.get("LISTEN_PID") == str(os.getpid())
    count = int(os.environ.get("LISTEN_FDS", "0")) if is_passed else 0
    spares = [os.dup(_FIRST + i) for i in range(count)]  # The server closes its sockets.
    yield
    if program is not None and _asked.is_set():
        logger.info("restarting program=%s", program)
        for i, spare in enumerate(spares):
            os.dup2(spare, _FIRST + i)
        os.execv(program, [program, *sys.argv[1:]])  # noqa: S606
