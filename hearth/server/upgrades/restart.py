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

from hearth.server.upgrades.installation import get_executable
from hearth.server.workers.reexec import dry_run, own_command
from hearth.util import kept_sockets, server_lock, signals

logger = logging.getLogger(__name__)

RESTART_SIGNAL = signal.SIGUSR2

RECOVERY_SIGNAL = signal.SIGUSR1
"""Stops all workers, runs `apply_recovery`, and restarts. Without a plan, it only restarts."""

DRY_RUN_OUTPUT = "takes-sockets\ntakes-signals"
"""Tells a running 0.2.0 that it can hand both over to this version."""

QUEUED_NOTICE = "An earlier reload is still moving clients. The server restarts when it has ended."

_LISTEN_FDS_START = 3
"""The descriptor of the first inherited socket; see sd_listen_fds(3)."""

STOP_TIMEOUT_S = 60.0
"""A stop that takes longer is cut short. That is as safe as a crash."""

_restart_requested, _recovery_requested = asyncio.Event(), asyncio.Event()
_successor_takes_signals = asyncio.Event()
_plan_file: Path | None = None
_own_program: tuple[int, int] | None = None
_stop_timer: threading.Timer | None = None
_spare_sockets: list[int] = []
"""Copies of the inherited sockets, which the server closes when it stops."""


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
        _, error = preflight.result()
        if error is not None:
            logger.error("server not restarted reason=%s", error)
            return
        stop()
        _restart_requested.set()
        kept_sockets.keep()
        _successor_takes_signals.set()

    def recover() -> None:
        if is_worker:
            os.kill(supervisor_pid, RECOVERY_SIGNAL)
        elif not is_recovery_planned():
            restart()
        elif not stopping.is_set():
            stop()
            request_restart(recovery=True)

    loop.add_signal_handler(RESTART_SIGNAL, restart)
    loop.add_signal_handler(RECOVERY_SIGNAL, recover)
    if is_worker:
        return
    if not signals.HAS_TERMINAL:
        loop.add_signal_handler(signal.SIGHUP, restart)  # A reload, as with workers.
    elif _stops_on_hangup():
        loop.add_signal_handler(signal.SIGHUP, stop)


def _stops_on_hangup() -> bool:
    """Return whether the server runs in a terminal, and not under nohup."""
    return signals.HAS_TERMINAL and signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN


def is_queued(supervisor_pid: int) -> bool:
    """Return whether a supervisor has a reload waiting behind the one that is running."""
    with suppress(OSError, IndexError):
        status = Path(f"/proc/{supervisor_pid}/status").read_bytes()
        pending = int(status.partition(b"ShdPnd:")[2].split()[0], 16)
        return bool(pending & 1 << (signal.SIGHUP - 1))
    return False


def is_recovery_planned() -> bool:
    """Return whether `RECOVERY_SIGNAL` has had its dry run. Log rotators send that signal too."""
    return _plan_file is not None and os.path.exists(_plan_file)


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


@contextmanager
def exec_on_restart(plan_file: Path) -> Generator[None]:
    """Re-execute this process after the block if a restart was requested, even after an error.

    `plan_file` exists once the console has prepared a restore or a rollback.
    """
    global _plan_file, _own_program
    _plan_file = plan_file
    _own_program = _identify_program()
    kept_sockets.receive()
    server_lock.receive()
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
    if _restart_requested.is_set():
        _reset_handlers()
    _exec_if_requested()
    kept_sockets.release()


def _identify_program() -> tuple[int, int] | None:
    """Return a value that changes when another version is installed."""
    try:
        status = os.stat(get_executable() or __file__)
    except OSError:
        return None
    return status.st_ino, status.st_ctime_ns


def _can_pass_on_signals() -> bool:
    """Return whether the successor will unblock the signals. A restore has no dry run to ask."""
    if _successor_takes_signals.is_set():
        return True
    return _own_program is not None and _own_program == _identify_program()


def _reset_handlers() -> None:
    """Drop the pending restarts, which this one satisfies, and prepare for any successor."""
    stops = _get_stop_signals()
    for number in signals.SERVER_SIGNALS - stops:
        signal.signal(number, signal.SIG_IGN)
    # An older successor needs them unblocked, and the exec would discard their Python handlers.
    for number in stops:
        signal.signal(number, signal.SIG_DFL)


def _get_stop_signals() -> frozenset[signal.Signals]:
    if _stops_on_hangup():
        return signals.STOP_SIGNALS | {signal.SIGHUP}
    return signals.STOP_SIGNALS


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
    if _stop_timer is not None:
        _stop_timer.cancel()
    _stop_timer = None


def _exec_if_requested() -> None:
    if _restart_requested.is_set() and not signal.sigpending() & _get_stop_signals():
        command = own_command()
        logger.info("restarting program=%s", command[0])
        for i, spare in enumerate(_spare_sockets):
            os.dup2(spare, _LISTEN_FDS_START + i)
        # The mask of this thread survives the exec.
        held = signals.SERVER_SIGNALS if _can_pass_on_signals() else ()
        signal.pthread_sigmask(signal.SIG_SETMASK, held)
        environment = os.environ | kept_sockets.pass_on() | server_lock.pass_on()
        os.execve(command[0], command, environment)  # noqa: S606
