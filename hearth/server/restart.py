"""Lets a server continue as the program that is installed now, with the settings of now.

`hearth upgrade` sends `SIGNAL` to the process behind the admin socket, and the console lets that
process send it to itself. The process keeps its ID and its inherited sockets, so systemd notices
nothing.
"""

import asyncio
import logging
import os
import signal
from collections.abc import Callable, Generator
from contextlib import contextmanager

from hearth.server.succession import own_command, trial_error

logger = logging.getLogger(__name__)

SIGNAL = signal.SIGUSR2

GO_BACK = signal.SIGUSR1
"""Stops all workers at once, and restarts after the order in the data directory: `going_back`."""

_FIRST = 3
"""The descriptor of the first inherited socket; see sd_listen_fds(3)."""

_asked, _going_back = asyncio.Event(), asyncio.Event()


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

    def go_back() -> None:
        if is_worker:
            os.kill(launcher, GO_BACK)
        elif not stopping.is_set():
            stop()
            ask(going_back=True)

    loop.add_signal_handler(SIGNAL, restart)
    loop.add_signal_handler(GO_BACK, go_back)


def ask(*, going_back: bool = False) -> None:
    """Start the program anew at the end of `restarting`."""
    _asked.set()
    if going_back:
        _going_back.set()


def is_going_back() -> bool:
    """Return whether the server has stopped for a restore or a rollback."""
    return _going_back.is_set()


def cancel() -> None:
    """Stay stopped, although a restart has begun."""
    _asked.clear()
    _going_back.clear()


@contextmanager
def restarting() -> Generator[None]:
    """Start the program anew after the block, if the server in it has stopped for a restart."""
    is_passed = os.environ.get("LISTEN_PID") == str(os.getpid())
    count = int(os.environ.get("LISTEN_FDS", "0")) if is_passed else 0
    spares = [os.dup(_FIRST + i) for i in range(count)]  # The server closes its sockets.
    yield
    if _asked.is_set():
        command = own_command()
        logger.info("restarting program=%s", command[0])
        for i, spare in enumerate(spares):
            os.dup2(spare, _FIRST + i)
        os.execv(command[0], command)  # noqa: S606
