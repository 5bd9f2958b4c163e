"""Lets a server that runs from the executable continue as the program that has this name now.

`hearth upgrade` sends `SIGNAL` to the process behind the admin socket. The process keeps its ID and
its inherited sockets, so systemd notices nothing.
"""

import asyncio
import logging
import os
import signal
from collections.abc import Callable, Generator
from contextlib import contextmanager

from hearth.server.installation import executable
from hearth.server.succession import own_command, trial_error

logger = logging.getLogger(__name__)

SIGNAL = signal.SIGUSR2

_FIRST = 3
"""The descriptor of the first inherited socket; see sd_listen_fds(3)."""

_asked = asyncio.Event()


def listen(stopping: asyncio.Event, stop: Callable[[], None], *, is_worker: bool) -> None:
    """Restart at `SIGNAL`: a single process calls `stop`, and a worker tells its launcher."""
    loop, launcher = asyncio.get_running_loop(), os.getppid()

    def restart() -> None:
        if is_worker:
            os.kill(launcher, signal.SIGHUP)
        else:
            # The trial also unpacks the new program, while this one still serves.
            trial = loop.run_in_executor(None, trial_error, os.environ, stopping.is_set)
            trial.add_done_callback(tried)

    def tried(trial: "asyncio.Future[str | None]") -> None:
        if stopping.is_set():
            return
        if (error := trial.result()) is not None:
            logger.error("server not restarted reason=%s", error)
            return
        stop()
        _asked.set()

    if executable() is not None:
        loop.add_signal_handler(SIGNAL, restart)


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
        os.execv(program, own_command())  # noqa: S606
