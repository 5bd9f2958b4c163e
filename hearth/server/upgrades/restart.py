"""Restarts the server in place, with the installed version and the current configuration.

`hearth upgrade` sends `RESTART_SIGNAL` to the process behind the admin socket; from the console,
that process signals itself. The PID and inherited sockets survive the exec, so systemd notices
nothing.
"""

import asyncio
import logging
import os
import signal
from collections.abc import Callable, Generator
from contextlib import contextmanager

from hearth.server.workers.reexec import dry_run_error, own_command

logger = logging.getLogger(__name__)

RESTART_SIGNAL = signal.SIGUSR2

RECOVERY_SIGNAL = signal.SIGUSR1
"""Stops all workers, runs `apply_recovery`, and restarts."""

_LISTEN_FDS_START = 3
"""The descriptor of the first inherited socket; see sd_listen_fds(3)."""

_restart_requested, _recovery_requested = asyncio.Event(), asyncio.Event()


def install_handlers(stopping: asyncio.Event, stop: Callable[[], None], *, is_worker: bool) -> None:
    """Handle the restart signals. A single process calls `stop`; a worker forwards them."""
    loop, supervisor_pid = asyncio.get_running_loop(), os.getppid()

    def restart() -> None:
        if is_worker:
            os.kill(supervisor_pid, signal.SIGHUP)
        else:
            # The dry run also unpacks the new executable while this one still serves.
            preflight = loop.run_in_executor(None, dry_run_error, os.environ, stopping.is_set)
            preflight.add_done_callback(on_preflight_done)

    def on_preflight_done(preflight: "asyncio.Future[str | None]") -> None:
        if stopping.is_set():
            return
        if (error := preflight.result()) is not None:
            logger.error("server not restarted reason=%s", error)
            return
        stop()
        _restart_requested.set()

    def recover() -> None:
        if is_worker:
            os.kill(supervisor_pid, RECOVERY_SIGNAL)
        elif not stopping.is_set():
            stop()
            request_restart(recovery=True)

    loop.add_signal_handler(RESTART_SIGNAL, restart)
    loop.add_signal_handler(RECOVERY_SIGNAL, recover)


def request_restart(*, recovery: bool = False) -> None:
    """Re-execute when the `exec_on_restart` block ends."""
    _restart_requested.set()
    if recovery:
        _recovery_requested.set()


def is_recovery_requested() -> bool:
    """Return whether the server has stopped for a restore or a rollback."""
    return _recovery_requested.is_set()


def cancel() -> None:
    """Cancel a requested restart."""
    _restart_requested.clear()
    _recovery_requested.clear()


@contextmanager
def exec_on_restart() -> Generator[None]:
    """Re-execute this process after the block, if a restart was requested."""
    is_passed = os.environ.get("LISTEN_PID") == str(os.getpid())
    count = int(os.environ.get("LISTEN_FDS", "0")) if is_passed else 0
    spares = [os.dup(_LISTEN_FDS_START + i) for i in range(count)]  # The server closes its sockets.
    yield
    if _restart_requested.is_set():
        command = own_command()
        logger.info("restarting program=%s", command[0])
        for i, spare in enumerate(spares):
            os.dup2(spare, _LISTEN_FDS_START + i)
        os.execv(command[0], command)  # noqa: S606
