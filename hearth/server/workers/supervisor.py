"""Starts the workers of a server on one port, replaces those that end, and stops them in order.

The launcher does no work of its own. It has imported the code, and each worker is a fork of it, so
they share its memory. It keeps the listening sockets open: new connections to a worker that has
ended wait for its successor.
"""

import gc
import logging
import os
import select
import signal
import socket
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from itertools import count

from msgspec import Struct

from hearth.net.listeners import bind_worker_sockets, inherited_sockets, unlink_unix_sockets
from hearth.server.upgrades import restart
from hearth.server.workers import reexec
from hearth.server.workers.reexec import SupervisorHandover, WorkerProcess
from hearth.util.parent_process import exit_with_parent
from hearth.util.shared_counters import SharedCounter, create_shared_counters, create_shared_int

logger = logging.getLogger(__name__)

LEADER_SLOT = 0
"""The number of the worker that owns all aggregates."""

MIN_UPTIME_S = 5.0
"""A worker that lived for less than this time failed."""

RESTART_DELAY_S = 1.0
"""Pause before a worker that failed is replaced."""

MAX_FAILURES = 5
"""Workers that may fail one after the other. Then the server stops."""

EXIT_RESTART = 76
"""Exit code of an owner whose server must open again with other settings, before it is `up`."""

_READY = "up"
_STOP_SIGNALS = {signal.SIGTERM, signal.SIGINT}
_SIGNALS = {*_STOP_SIGNALS, signal.SIGCHLD, signal.SIGHUP, restart.RECOVERY_SIGNAL}

POLL_INTERVAL_S = 0.2
"""Interval at which the launcher looks for signals and a lost owner while a worker starts."""

EXIT_POLL_INTERVAL_S = 0.02
"""Interval at which the launcher looks whether a worker that is replaced has ended."""

HANDOVER_TIMEOUT_S = 240.0
"""Time for a worker that is replaced to end. Then it is killed. Its sessions can need minutes."""


class Worker(Struct):
    """One worker as it starts: its place, its listening sockets, and a pipe to the launcher.

    While a worker is being replaced, it and its successor have the same place.
    """

    slot: int
    number: int
    """A number that no other running worker has, from 0 to 1023. The owner's is 0."""
    sockets: Sequence[socket.socket]
    requests: SharedCounter
    """The open HTTP connections of each address, in all workers."""
    sessions: SharedCounter
    """The open gateway connections of each address, in all workers."""
    crashes: memoryview
    """The number of workers that have ended with an error, at index 0."""
    running_peers: int
    """The number of the other workers that run already."""
    status_fd: int
    replaces: bool = False
    """Whether another worker serves on the same sockets until this one is up."""
    pool_size: int = 1
    """The number of workers that serve clients. It is also the highest place."""

    def report_status(self, line: str) -> None:
        """Tell the launcher something before `signal_ready`.

        A launcher that must stop does not listen.
        """
        with suppress(BrokenPipeError):
            os.write(self.status_fd, f"{line}\n".encode())

    def signal_ready(self) -> None:
        """Tell the launcher that this worker has started, unless it knows."""
        if self.status_fd >= 0:
            self.report_status(_READY)
            os.close(self.status_fd)
            self.status_fd = -1

    def close_sockets(self) -> None:
        """Leave the ports to the other workers."""
        for sock in self.sockets:
            sock.close()
        self.sockets = ()


WorkerMain = Callable[[Worker], int]
"""Runs in the worker's process, and returns its exit code."""


def _must_stop() -> bool:
    return bool(signal.sigpending() & _STOP_SIGNALS)


def _request_rollback() -> None:
    """Restart after the workers have ended, unless the server was told to stop meanwhile."""
    while (waiting := signal.sigtimedwait(_SIGNALS, 0)) is not None:
        if waiting.si_signo in _STOP_SIGNALS:
            return
    restart.request_restart(recovery=True)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, _SIGNALS)  # The next program inherits the mask.


def _is_alive(pid: int) -> bool:
    """Return whether a worker still runs. It can have ended without being replaced yet."""
    return os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None


def _read_pipe(pipe: int, should_continue: Callable[[], bool]) -> bytes:
    """Return everything from a pipe, or nothing once `should_continue` returns False."""
    output = b""
    with open(pipe, "rb", buffering=0) as file:
        while should_continue():
            if select.select([file], [], [], POLL_INTERVAL_S)[0]:
                data = file.read(4096)
                if not data:
                    return output
                output += data
    return b""


class Supervisor:
    """`size` workers that listen on the same addresses, and one process at the owner's place.

    `handover` are the workers and sockets of a launcher that this one replaces. `is_node` says
    whether this is a node of a cluster.
    """

    def __init__(
        self,
        addresses: Sequence[str],
        size: int,
        worker_main: WorkerMain,
        handover: SupervisorHandover | None = None,
        *,
        is_node: bool = False,
    ) -> None:
        self._addresses = addresses
        self._worker_main = worker_main
        self._is_node = is_node
        self._running: dict[int, WorkerProcess] = {}
        """The workers by process."""
        if handover is None:
            self._inherited = inherited_sockets()
            self._sockets = bind_worker_sockets(addresses, self._inherited, size)
        else:
            self._inherited, self._sockets = reexec.adopt_sockets(handover)
            self._running = reexec.adopt_workers(handover, node=is_node)
        self._slots = [self._sockets[0], *self._sockets]
        """The sockets of each place. The owner needs its sockets only before others start."""
        # While a place has two workers, they count in one column each.
        column_count = 2 * len(self._slots)
        self._requests, self._sessions = (
            create_shared_counters(column_count),
            create_shared_counters(column_count),
        )
        self._crashes = create_shared_int()
        self._failures = 0

    def run(self, ready: Callable[[Sequence[str]], None]) -> int:
        """Run all workers until SIGTERM or SIGINT; return the exit code.

        `ready` gets what the owner said, once all workers serve clients.
        """
        logger.info("launcher pid=%d", os.getpid())
        gc.freeze()
        signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)
        old = dict(self._running)
        if old:
            self._rolling_restart(old)
        elif not self._start_all(ready):
            was_stopped = _must_stop()
            codes = self._stop()
            return 0 if was_stopped else EXIT_RESTART if codes == [EXIT_RESTART] else 1
        while (received := signal.sigwait(_SIGNALS)) not in _STOP_SIGNALS:
            if received is signal.SIGHUP:
                handover = reexec.build_handover(
                    self._addresses,
                    self._sockets,
                    self._inherited,
                    self._running,
                    node=self._is_node,
                )
                reexec.exec_successor(handover, _must_stop)
            elif received is restart.RECOVERY_SIGNAL:
                self._stop()
                _request_rollback()
                return 0
            elif not self._replace_exited():
                self._stop()
                return 1
        self._stop()
        return 0

    def _start_all(self, ready: Callable[[Sequence[str]], None]) -> bool:
        """Start all workers; return False if one cannot start."""
        output: list[str] = []
        for slot in range(len(self._slots)):
            lines = self._start(slot)
            if lines is None:
                return False
            output += lines
        ready(output)
        return True

    def _rolling_restart(self, old: Mapping[int, WorkerProcess]) -> None:
        """Replace the workers of an old version, beginning with the owner.

        The owner must end before its successor starts. Others end afterwards, so that the successor
        can take over their sessions.
        """
        for slot in range(len(self._slots)):
            if _must_stop():
                return
            # A place is empty if the owner of an earlier version served clients.
            before = [pid for pid, worker in old.items() if worker.place == slot]
            if slot == LEADER_SLOT:
                self._retire(before)
                self._start(slot)
            elif self._start(slot) is not None:
                self._retire(before)
        remaining = len(old.keys() & self._running.keys())
        if remaining and not _must_stop():
            logger.error("workers not replaced kept=%d reason=no successor started", remaining)
        elif not remaining:
            logger.info("workers replaced count=%d", len(self._sockets))

    def _start(self, slot: int) -> list[str] | None:
        """Start a worker; return what it said, or None if it ended at its start."""
        taken = {process.number for process in self._running.values()}
        number = LEADER_SLOT if slot == LEADER_SLOT else next(i for i in count(1) if i not in taken)
        read_fd, write_fd = os.pipe()
        running_peers, supervisor_pid = sum(map(_is_alive, self._running)), os.getpid()
        pid = os.fork()
        if pid == 0:
            os.close(read_fd)
            self._run_worker(slot, number, running_peers, write_fd, supervisor_pid)
        os.close(write_fd)
        self._running[pid] = WorkerProcess(slot, number, time.monotonic())
        if slot == LEADER_SLOT and not self._is_node:
            logger.info("owner starts pid=%d", pid)
        output = _read_pipe(read_fd, lambda: self._should_keep_waiting(slot)).decode().splitlines()
        return output[:-1] if output and output[-1] == _READY else None

    def _should_keep_waiting(self, slot: int) -> bool:
        """Return whether the launcher may wait for a worker that starts or ends.

        Other workers need an owner for both, so an owner that has ended is replaced.
        """
        if slot != LEADER_SLOT:
            for pid in [
                pid for pid, process in self._running.items() if process.place == LEADER_SLOT
            ]:
                ended, status = os.waitpid(pid, os.WNOHANG)
                if ended:
                    self._replace_one(pid, status)
        return not _must_stop() and self._failures <= MAX_FAILURES

    def _run_worker(
        self, slot: int, number: int, running_peers: int, status_fd: int, supervisor_pid: int
    ) -> None:
        """Do a worker's work in this new process, and end the process."""
        code = 1
        try:
            own_sockets = set(self._slots[slot])
            for other in {sock for sockets in self._sockets for sock in sockets} - own_sockets:
                other.close()
            # The terminal sends SIGINT to all processes, but the launcher stops the workers.
            signal.signal(signal.SIGINT, signal.SIG_IGN)
            requests, sessions = self._requests[number], self._sessions[number]
            requests.clear()
            sessions.clear()
            if exit_with_parent(supervisor_pid, serves_clients=True):
                if slot != LEADER_SLOT:
                    # The owner takes signals once it can stop in order: see `run.Stop`.
                    signal.pthread_sigmask(signal.SIG_UNBLOCK, _SIGNALS)
                replaces = any(other.place == slot for other in self._running.values())
                counts = requests, sessions, self._crashes
                worker = Worker(
                    slot, number, self._slots[slot], *counts, running_peers, status_fd, replaces
                )
                worker.pool_size = len(self._sockets)
                code = self._worker_main(worker)
        except Exception:
            logger.exception("worker failed worker=%d", number)
        finally:
            os._exit(code)

    def _retire(self, pids: Sequence[int]) -> None:
        """Let the workers of one place give their sessions away and end. The others continue."""
        for pid in pids:
            if pid in self._running:
                self._retire_one(pid)

    def _retire_one(self, pid: int) -> None:
        os.kill(pid, signal.SIGHUP)
        deadline = time.monotonic() + HANDOVER_TIMEOUT_S
        while not os.waitpid(pid, os.WNOHANG)[0]:
            if not self._should_keep_waiting(self._running[pid].place):
                return
            if time.monotonic() > deadline:
                logger.error("worker killed, it did not end worker=%d", self._running[pid].number)
                os.kill(pid, signal.SIGKILL)
                os.waitpid(pid, 0)
                break
            time.sleep(EXIT_POLL_INTERVAL_S)
        del self._running[pid]

    def _replace_exited(self) -> bool:
        """Replace the workers that have ended; return False if too many failed."""
        while self._running and self._failures <= MAX_FAILURES:
            pid, status = os.waitpid(-1, os.WNOHANG)
            if pid == 0:
                break
            self._replace_one(pid, status)
        return self._failures <= MAX_FAILURES

    def _replace_one(self, pid: int, status: int) -> None:
        """Replace a worker that has ended, unless it has a successor or too many failed."""
        worker = self._running.pop(pid, None)
        if worker is None:
            return
        uptime_s = time.monotonic() - worker.began
        logger.log(
            logging.ERROR if status else logging.INFO,
            "worker ended worker=%d code=%d lived_s=%.0f",
            worker.number, os.waitstatus_to_exitcode(status), uptime_s,
        )  # fmt: skip
        self._crashes[0] += bool(status)
        self._failures = self._failures + 1 if uptime_s < MIN_UPTIME_S else 0
        if self._failures > MAX_FAILURES:
            return
        if self._failures:
            time.sleep(RESTART_DELAY_S)
        if all(process.place != worker.place for process in self._running.values()):
            self._start(worker.place)

    def _stop(self) -> list[int]:
        """Stop the workers, and return their exit codes. The owner waits for the others."""
        opened = {sock for sockets in self._sockets for sock in sockets}
        unlink_unix_sockets(opened - set(self._inherited))
        for sock in opened:
            sock.close()
        for pid in self._running:
            # SIGINT says that the whole server stops. Workers that are starting only take SIGTERM.
            os.kill(pid, signal.SIGINT)
            os.kill(pid, signal.SIGTERM)
        return [os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) for pid in self._running]
