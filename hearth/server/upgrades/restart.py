"""Restarts the server in place, with the installed version and the current configuration.

`hearth upgrade` sends `RESTART_SIGNAL` to the process behind the admin socket; from the console,
that process signals itself. The PID and the sockets survive the exec, so systemd notices nothing,
and new connections wait.
"""

import asyncio
import faulthandler
import logging
import os
import signal
import threading
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from pathlib import Path

from hearth.server.workers.reexec import dry_run, own_command
from hearth.util import kept_sockets

logger = logging.getLogger(__name__)

RESTART_SIGNAL = signal.SIGUSR2

RECOVERY_SIGNAL = signal.SIGUSR1
"""Stops all workers, runs `apply_recovery`, and restarts."""

TAKES_SOCKETS = "takes-sockets"
"""A line that a dry run prints. Versions that don't would find their own ports in use."""

QUEUED_NOTICE = "An earlier reload is still moving clients. The server restarts when it has ended."

_LISTEN_FDS_START = 3
"""The descriptor of the first inherited socket; see sd_listen_fds(3)."""

STOP_TIMEOUT_S = 60.0
"""A stop that takes longer is cut short. That is as safe as a crash."""

_restart_requested, _recovery_requested = asyncio.Event(), asyncio.Event()
_restart_deferred = asyncio.Event()
_stop_timer: threading.Timer | None = None
_spare_sockets: list[int] = []
"""Copies of the inherited sockets, which the server closes when it stops."""


def _has_terminal() -> bool:
    try:
        os.close(os.open(os.ctermid(), os.O_RDONLY))
    except OSError:
        return False
    return True


_HAS_TERMINAL = _has_terminal()
"""Whether SIGHUP means that a terminal has closed. After that, there is no way to tell."""


def install_handlers(stopping: asyncio.Event, stop: Callable[[], None], *, is_worker: bool) -> None:
    """Handle the restart signals. A single process calls `stop`; a worker forwards them."""
    loop, supervisor_pid = asyncio.get_running_loop(), os.getppid()

    def restart() -> None:
        if is_worker:
            os.kill(supervisor_pid, signal.SIGHUP)
        else:
            # The dry run also unpacks the new executable while this one still serves.
            preflight = loop.run_in_executor(None, dry_run, os.environ, stopping.is_set)
            preflight.add_done_callback(on_preflight_done)

    def on_preflight_done(preflight: "asyncio.Future[tuple[str, str | None]]") -> None:
        if stopping.is_set():
            return
        output, error = preflight.result()
        if error is not None:
            logger.error("server not restarted reason=%s", error)
            return
        stop()
        _restart_requested.set()
        if TAKES_SOCKETS in output.splitlines():
            kept_sockets.keep()

    def recover() -> None:
        if is_worker:
            os.kill(supervisor_pid, RECOVERY_SIGNAL)
        elif not stopping.is_set():
            stop()
            request_restart(recovery=True)

    loop.add_signal_handler(RESTART_SIGNAL, restart)
    loop.add_signal_handler(RECOVERY_SIGNAL, recover)
    if is_worker:
        return
    if _restart_deferred.is_set():
        _restart_deferred.clear()
        restart()
    if not _HAS_TERMINAL:
        loop.add_signal_handler(signal.SIGHUP, restart)  # A reload, as with workers.
    elif signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:  # Not under nohup.
        loop.add_signal_handler(signal.SIGHUP, stop)


def is_queued(supervisor_pid: int) -> bool:
    """Return whether a supervisor has a reload waiting behind the one that is running."""
    with suppress(OSError, IndexError):
        status = Path(f"/proc/{supervisor_pid}/status").read_bytes()
        pending = int(status.partition(b"ShdPnd:")[2].split()[0], 16)
        return bool(pending & 1 << (signal.SIGHUP - 1))
    return False


def _ignore_signals(*, defer: bool = False) -> None:
    """Keep the restart signals from killing a process that has no handlers, also after an exec.

    `defer` saves a restart for `install_handlers`, because the settings have been read already.
    """
    blocked = signal.pthread_sigmask(signal.SIG_BLOCK, ())  # A supervisor still has to read these.
    numbers = {RESTART_SIGNAL, RECOVERY_SIGNAL, *(() if _HAS_TERMINAL else [signal.SIGHUP])}
    for number in numbers - blocked:
        if defer and number != RECOVERY_SIGNAL:
            signal.signal(number, lambda _number, _frame: _restart_deferred.set())
        else:
            signal.signal(number, signal.SIG_IGN)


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
    kept_sockets.release()


def cancel_on_stop_signal() -> None:
    """Let a stop signal cancel the restart. A closed event loop's handlers would swallow it."""

    def on_signal(*_: object) -> None:
        _restart_requested.clear()

    if _restart_requested.is_set():
        for number in signal.SIGTERM, signal.SIGINT:
            signal.signal(number, on_signal)


@contextmanager
def exec_on_restart() -> Generator[None]:
    """Re-execute this process after the block if a restart was requested, even after an error."""
    _ignore_signals(defer=True)
    kept_sockets.receive()
    is_passed = os.environ.get("LISTEN_PID") == str(os.getpid())
    count = int(os.environ.get("LISTEN_FDS", "0")) if is_passed else 0
    _spare_sockets[:] = [os.dup(_LISTEN_FDS_START + i) for i in range(count)]
    try:
        yield
    except Exception:
        if not _restart_requested.is_set():
            raise
        logger.exception("stop failed")
    finally:
        kept_sockets.close_unclaimed()
    _ignore_signals()
    _exec_if_requested()
    kept_sockets.release()


def start_stop_timer() -> None:
    """End or restart this process after `STOP_TIMEOUT_S`, whatever its event loop is doing."""
    global _stop_timer

    def force_stop() -> None:
        logger.error("stop timed out timeout_s=%.0f", STOP_TIMEOUT_S)
        try:
            faulthandler.dump_traceback()
            _exec_if_requested()
        finally:
            os._exit(1)

    if _stop_timer is None:
        _stop_timer = threading.Timer(STOP_TIMEOUT_S, force_stop)
        _stop_timer.daemon = True
        _stop_timer.start()


def continue_after_stop() -> None:
    """Let a process whose event loop has closed go on with other work."""
    global _stop_timer
    _ignore_signals()
    if _stop_timer is not None:
        _stop_timer.cancel()
    _stop_timer = None


def _exec_if_requested() -> None:
    if _restart_requested.is_set():
        command = own_command()
        logger.info("restarting program=%s", command[0])
        for i, spare in enumerate(_spare_sockets):
            os.dup2(spare, _LISTEN_FDS_START + i)
        os.execve(command[0], command, os.environ | kept_sockets.pass_on())  # noqa: S606
