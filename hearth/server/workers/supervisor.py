"""The pre-fork supervisor: starts the leader and the workers, and restarts any that exit.

The supervisor serves no requests. It imports the code once and forks, so all children share that
memory. It also holds the listening sockets: while a worker restarts, new connections queue up
instead of being refused.

Slot 0 runs the leader (in a cluster, the node agent), and each further slot runs a worker. The
supervisor blocks its signals and handles them one at a time:

- SIGTERM and SIGINT stop the server.
- SIGCHLD restarts the children that have exited.
- SIGALRM, from a timer, kills the workers that hang.
- SIGHUP and `restart.RESTART_SIGNAL` re-execute the supervisor (see `reexec`), which then replaces
  the children.
- `restart.RECOVERY_SIGNAL` stops all children for a restore or a rollback.
"""

import gc
import logging
import os
import select
import signal
import socket
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from itertools import count
from math import inf
from typing import NoReturn

from msgspec import Struct

from hearth.net.listeners import bind_worker_sockets, inherited_sockets, unlink_unix_sockets
from hearth.net.tls.ticket_keys import SHARED_PERIODS, TicketKeys
from hearth.server.upgrades import restart
from hearth.server.workers import reexec
from hearth.server.workers.reexec import STANDBY_TIMEOUT_S, SupervisorHandover, WorkerProcess
from hearth.server.workers.watchdog import TICK_S, Watchdog, wait_for_signal
from hearth.util.parent_process import exit_with_parent
from hearth.util.shared_counters import SharedCounter, create_shared_counters, create_shared_int
from hearth.util.shared_uplink import uplink_descriptor
from hearth.util.signals import SERVER_SIGNALS, STOP_SIGNALS, is_stop_pending

logger = logging.getLogger(__name__)

LEADER_SLOT = 0
"""The leader's slot, which is also its worker number."""

MIN_UPTIME_S = 5.0
"""A worker that exits sooner than this counts as a failed start."""

RESTART_DELAY_S = 1.0
"""Delay before retrying a failed start."""

MAX_FAILURES = 5
"""Consecutive failed starts that are tolerated. One more stops the server."""

HANDOVER_TIMEOUT_S = 240.0
"""How long a retiring worker may take before it is killed. Moving sessions can take minutes."""

HANDOVER_S_PER_CONNECTION = 0.4
"""A crowd gets longer, because a nearly full machine moves only a few clients per second."""

SLOW_START_S = 10.0
"""A replacement that takes longer may need the database connections of the replaced workers."""

POLL_INTERVAL_S = 0.2
"""How often to check for stop signals and a dead leader while a worker starts."""

EXIT_POLL_INTERVAL_S = 0.02
"""How often to check whether a retiring worker has exited."""

EXIT_RESTART = 76
"""Exit code with which a leader that is not ready yet asks for a restart with new settings."""

_READY, _STANDBY = "up", "standby"
_RELOAD_SIGNALS = SERVER_SIGNALS - STOP_SIGNALS
_SIGNALS = SERVER_SIGNALS | {signal.SIGCHLD}


class Worker(Struct):
    """The resources that a child process receives from the supervisor."""

    slot: int
    """A worker shares its slot with its replacement during a rolling restart."""
    number: int
    """Unique among the running workers, from 0 to 1023."""
    sockets: Sequence[socket.socket]
    requests: SharedCounter
    """Open HTTP connections per client address, across all workers."""
    sessions: SharedCounter
    """Open gateway connections per client address, across all workers."""
    crashes: memoryview
    """Shared memory whose only item counts the workers that exited with an error."""
    peers: Sequence[int]
    """The PIDs of the other children that were running at the fork, or when a standby took over."""
    status_fd: int
    """The pipe to the supervisor, or -1 after `signal_ready`."""
    replaces: bool = False
    """Whether a predecessor serves the same sockets until this worker is ready."""
    pool_size: int = 1
    """How many workers serve clients, which is also the highest slot."""
    ticket_keys: TicketKeys | None = None
    """Created before the fork, so that every worker accepts the others' session tickets."""
    watchdog: Watchdog | None = None
    """Armed by `signal_ready`. The leader has none."""
    predecessors: Sequence[int] = ()
    """In a reload, the PID of the old leader. It retires after `signal_standby`."""

    @property
    def running_peers(self) -> int:
        """The number of `peers`."""
        return len(self.peers)

    def report_status(self, line: str) -> None:
        """Send a line to the supervisor. Call this only before `signal_ready`."""
        with suppress(BrokenPipeError):  # A supervisor that is stopping has closed the pipe.
            os.write(self.status_fd, f"{line}\n".encode())

    def signal_standby(self) -> None:
        """Report that the old leader can retire."""
        self.report_status(_STANDBY)

    def signal_ready(self) -> None:
        """Report that startup is complete. Repeated calls do nothing."""
        if self.status_fd >= 0:
            self.report_status(_READY)
            os.close(self.status_fd)
            self.status_fd = -1
            if self.watchdog is not None:
                self.watchdog.feed()

    def close_sockets(self) -> None:
        """Close this process's copies of the listening sockets."""
        for sock in self.sockets:
            sock.close()
        self.sockets = ()


WorkerMain = Callable[[Worker], int]
"""Runs in the child process and returns its exit code."""


class Supervisor:
    """Supervises one leader and `size` workers that listen on the same addresses.

    After a re-exec, `handover` holds the children and sockets of the previous supervisor.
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
        self._children: dict[int, WorkerProcess] = {}
        """The children that have not been reaped, by PID."""
        if handover is None:
            self._inherited = inherited_sockets()
            self._worker_sockets = bind_worker_sockets(addresses, self._inherited, size)
        else:
            self._inherited, self._worker_sockets = reexec.adopt_sockets(handover)
            self._children = reexec.adopt_workers(handover)
        # The leader borrows the first worker's sockets until the workers start.
        self._slot_sockets = [self._worker_sockets[0], *self._worker_sockets]
        # A slot holds two processes during a rolling restart, and each needs its own counters.
        max_children = 2 * len(self._slot_sockets)
        self._requests = create_shared_counters(max_children)
        self._sessions = create_shared_counters(max_children)
        self._watchdogs = [Watchdog() for _ in range(max_children)]
        self._ticket_keys = TicketKeys(SHARED_PERIODS)
        self._crashes = create_shared_int()
        uplink_descriptor()  # It must exist before the first fork.
        self._failures = 0
        self._replaced: list[int] = []
        """The workers whose replacements are ready, during a rolling restart."""

    def run(self, on_ready: Callable[[Sequence[str]], None]) -> int:
        """Run until SIGTERM or SIGINT, and return the exit code.

        After a cold start, `on_ready` receives the children's status lines once all are ready.
        """
        logger.info("launcher pid=%d", os.getpid())  # Documented: scripts look for this line.
        gc.freeze()  # Otherwise garbage collection in a child would copy the shared pages.
        signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)
        if self._children:
            self._rolling_restart()
        elif not self._start_all(on_ready):
            return self._abort_startup()
        return self._handle_signals()

    def _handle_signals(self) -> int:
        while True:
            received = wait_for_signal(_SIGNALS)
            if received is signal.SIGALRM:
                self._kill_hung_workers()
                self._ticket_keys.rotate()  # Expired keys must not stay in this process either.
            if received in STOP_SIGNALS:
                self._stop_all()
                return 0
            if received is restart.RECOVERY_SIGNAL and restart.is_recovery_planned():
                self._stop_all()
                _request_recovery()
                return 0
            self._reap_children()  # A reload needs the numbers of workers that failed to start.
            if self._has_given_up():
                self._stop_all()
                return 1
            if received in _RELOAD_SIGNALS:
                self._reexec()

    # Startup

    def _start_all(self, on_ready: Callable[[Sequence[str]], None]) -> bool:
        """Start the children in slot order, and return whether all became ready."""
        status_lines: list[str] = []
        for slot in range(len(self._slot_sockets)):
            lines = self._start(slot)
            if lines is None:
                return False
            status_lines += lines
        on_ready(status_lines)
        return True

    def _abort_startup(self) -> int:
        was_stopped = is_stop_pending()
        exit_codes = self._stop_all()
        if was_stopped:
            return 0
        return EXIT_RESTART if exit_codes == [EXIT_RESTART] else 1

    def _start(self, slot: int, predecessors: Sequence[int] = ()) -> list[str] | None:
        """Fork a child and wait for it. Return its status lines, or None if it never got ready.

        A leader's `predecessors` retire once it is on standby.
        """
        number = LEADER_SLOT if slot == LEADER_SLOT else self._lowest_free_number()
        peers = [*filter(_is_alive, self._children.keys() - predecessors)]
        self._watchdogs[number].disarm()
        read_fd, write_fd = os.pipe()
        supervisor_pid = os.getpid()
        pid = os.fork()  # noqa: TID251 - workers share the imported code
        if pid == 0:
            os.close(read_fd)
            worker = self._create_worker(slot, number, peers, write_fd, predecessors)
            self._run_child(worker, supervisor_pid)
        os.close(write_fd)
        self._children[pid] = WorkerProcess(slot, number, time.monotonic())
        if predecessors and not self._take_over(pid, read_fd, predecessors):
            os.close(read_fd)
            return None
        if slot == LEADER_SLOT and not self._is_node:
            logger.info("owner starts pid=%d", pid)  # Documented: scripts look for this line.
        slow_at = time.monotonic() + SLOW_START_S

        def should_continue() -> bool:
            nonlocal slow_at
            if time.monotonic() > slow_at:
                slow_at = inf
                self._ask_to_retire(self._replaced)
            return self._should_keep_waiting(slot)

        output = _read_pipe(read_fd, should_continue)
        lines = output.decode().splitlines()
        return lines[:-1] if lines and lines[-1] == _READY else None

    def _create_worker(
        self,
        slot: int,
        number: int,
        peers: Sequence[int],
        status_fd: int,
        predecessors: Sequence[int],
    ) -> Worker:
        return Worker(
            slot=slot,
            number=number,
            sockets=self._slot_sockets[slot],
            requests=self._requests[number],
            sessions=self._sessions[number],
            crashes=self._crashes,
            peers=peers,
            status_fd=status_fd,
            replaces=bool(self._pids_in(slot)),
            pool_size=len(self._worker_sockets),
            ticket_keys=self._ticket_keys,
            watchdog=None if slot == LEADER_SLOT else self._watchdogs[number],
            predecessors=predecessors,
        )

    def _run_child(self, worker: Worker, supervisor_pid: int) -> NoReturn:
        exit_code = 1
        try:
            for sock in self._all_sockets() - set(worker.sockets):
                sock.close()
            # Ctrl-C reaches the whole process group, but the supervisor coordinates shutdown.
            signal.signal(signal.SIGINT, signal.SIG_IGN)
            signal.signal(signal.SIGHUP, signal.SIG_DFL)  # It retires a worker that is starting.
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            signal.signal(restart.RESTART_SIGNAL, signal.SIG_IGN)
            signal.signal(restart.RECOVERY_SIGNAL, signal.SIG_IGN)
            # A crashed worker with the same number may have left counts behind.
            worker.requests.clear()
            worker.sessions.clear()
            if exit_with_parent(supervisor_pid, serves_clients=True):
                # The leader unblocks signals only once it can stop cleanly, in `StopSignal`.
                if worker.slot != LEADER_SLOT:
                    signal.pthread_sigmask(signal.SIG_UNBLOCK, _SIGNALS)
                exit_code = self._worker_main(worker)
        except Exception:
            logger.exception("worker failed worker=%d", worker.number)
        finally:
            os._exit(exit_code)  # Never unwind into the supervisor's stack.

    def _should_keep_waiting(self, slot: int) -> bool:
        """Return whether to keep waiting for the child in `slot` to start or exit.

        A worker needs the leader for both, so this also restarts a leader that has died.
        """
        if slot != LEADER_SLOT:
            self._reap(self._pids_in(LEADER_SLOT))
        return not is_stop_pending() and not self._has_given_up()

    # Rolling restarts

    def _reexec(self) -> None:
        """Become the installed version. This returns only if that fails or a stop is pending."""
        handover = reexec.build_handover(
            self._addresses,
            self._worker_sockets,
            self._inherited,
            self._children,
        )
        reexec.exec_successor(handover, _is_reload_canceled)

    def _rolling_restart(self) -> None:
        """Replace the previous supervisor's children, starting with the leader.

        One machine's workers retire together, so that no client moves to a worker that is next.
        """
        old_children = dict(self._children)
        for slot in range(len(self._slot_sockets)):
            if _is_reload_canceled():
                return
            old_pids = [pid for pid, child in old_children.items() if child.slot == slot]
            if slot == LEADER_SLOT:
                self._replace_leader(old_pids)
            elif self._start(slot) is not None:
                # The replacement starts first, so that it can take over the sessions.
                self._replaced += old_pids
                if self._is_node:
                    self._retire(old_pids)
        if not is_stop_pending():
            timeout_s = reload_timeout_s(len(self._worker_sockets), self._replaced)
            self._retire(self._replaced, timeout_s)
        self._replaced = []
        remaining = len(old_children.keys() & self._children.keys())
        if not remaining:
            logger.info("workers replaced count=%d", len(self._worker_sockets))
        elif not _is_reload_canceled():
            logger.error("workers not replaced kept=%d reason=no successor started", remaining)

    def _replace_leader(self, old_pids: list[int]) -> None:
        """Only one process at a time can lock the data directory, so the old one exits first."""
        has_workers = len(self._children) > len(old_pids)
        if has_workers and not self._is_node:
            self._start(LEADER_SLOT, old_pids)
            has_standby_failed = self._pids_in(LEADER_SLOT) == old_pids
            if _is_reload_canceled() or not has_standby_failed:
                return
        self._retire(old_pids)
        self._start(LEADER_SLOT)

    def _take_over(self, standby: int, status_fd: int, predecessors: Sequence[int]) -> bool:
        """Retire the old leader once `standby` reports. Return False if the standby has ended.

        A child that exits ends the wait, because its replacement comes after the leader's.
        """
        deadline = time.monotonic() + STANDBY_TIMEOUT_S
        while True:
            has_reported = select.select([status_fd], [], [], POLL_INTERVAL_S)[0]
            if _is_reload_canceled():
                break
            if has_reported and not os.read(status_fd, len(_STANDBY) + 1):  # It has exited.
                self._log_exit(self._children.pop(standby), os.waitpid(standby, 0)[1])
                return False
            has_lost_child = not all(map(_is_alive, self._children.keys() - {standby}))
            if has_reported or has_lost_child or time.monotonic() > deadline:
                self._retire(predecessors)
                return True
        # The old leader stays, so that it can stop the server and save the sessions.
        os.kill(standby, signal.SIGKILL)
        os.waitpid(standby, 0)
        del self._children[standby]
        return False

    def _retire(self, pids: Sequence[int], timeout_s: float = HANDOVER_TIMEOUT_S) -> None:
        """Ask children to hand over their sessions, and wait for them to exit."""
        self._ask_to_retire(pids)
        deadline = time.monotonic() + timeout_s
        for pid in pids:
            if pid in self._children:
                self._wait_for_exit(pid, deadline)

    def _ask_to_retire(self, pids: Sequence[int]) -> None:
        for pid in self._children.keys() & pids:
            os.kill(pid, signal.SIGHUP)

    def _wait_for_exit(self, pid: int, deadline: float) -> None:
        child, tick_at = self._children[pid], time.monotonic() + TICK_S
        while _is_alive(pid):
            if self._replaced and not self._is_node:
                if _is_reload_canceled():
                    return
                # Nobody else would accept the connections of a replacement that hangs or crashes.
                if time.monotonic() > tick_at:
                    tick_at = time.monotonic() + TICK_S
                    self._kill_hung_workers()
                self._reap(self._children.keys() - self._replaced)
            if not self._should_keep_waiting(child.slot):
                return
            if time.monotonic() > deadline:
                logger.error("worker killed after handover timeout worker=%d", child.number)
                os.kill(pid, signal.SIGKILL)
                os.waitpid(pid, 0)
                del self._children[pid]
                return
            time.sleep(EXIT_POLL_INTERVAL_S)
        status = os.waitpid(pid, 0)[1]
        del self._children[pid]
        # SIGHUP itself ends a worker that is still starting.
        if os.waitstatus_to_exitcode(status) not in (0, -signal.SIGHUP):
            self._log_exit(child, status)

    # Exits and shutdown

    def _kill_hung_workers(self) -> None:
        for pid, child in self._children.items():
            if self._watchdogs[child.number].tick():
                logger.error("hung worker killed worker=%d", child.number)
                os.kill(pid, signal.SIGKILL)

    def _reap_children(self) -> None:
        # Signals coalesce, so one SIGCHLD can stand for several exits.
        while self._children and not self._has_given_up():
            pid, status = os.waitpid(-1, os.WNOHANG)
            if pid == 0:
                break
            self._handle_exit(pid, status)

    def _reap(self, pids: Iterable[int]) -> None:
        for pid in pids:
            if pid in self._children and not self._has_given_up() and not _is_alive(pid):
                self._handle_exit(*os.waitpid(pid, 0))

    def _handle_exit(self, pid: int, status: int) -> None:
        """Restart a child, unless its slot has a replacement or too many starts have failed."""
        child = self._children.pop(pid, None)
        if child is None:
            return
        self._log_exit(child, status)
        uptime_s = time.monotonic() - child.started_at
        self._failures = self._failures + 1 if uptime_s < MIN_UPTIME_S else 0
        if self._has_given_up():
            return
        if self._failures:
            time.sleep(RESTART_DELAY_S)
        if all(pid in self._replaced for pid in self._pids_in(child.slot)):
            self._start(child.slot)

    def _log_exit(self, child: WorkerProcess, status: int) -> None:
        """Log an exit, and count it if it is a crash."""
        logger.log(
            logging.ERROR if status else logging.INFO,
            "worker exited worker=%d code=%d uptime_s=%.0f",
            child.number,
            os.waitstatus_to_exitcode(status),
            time.monotonic() - child.started_at,
        )
        if status:
            self._crashes[0] += 1

    def _stop_all(self) -> list[int]:
        """Stop all children and return their exit codes. The leader waits for the workers."""
        sockets = self._all_sockets()
        unlink_unix_sockets(sockets - set(self._inherited))
        for sock in sockets:
            sock.close()
        for pid in self._children:
            # SIGINT means a full shutdown, but a worker that is still starting ignores it.
            os.kill(pid, signal.SIGINT)
            os.kill(pid, signal.SIGTERM)
        # A node hands its partitions and sessions over to others.
        timeout_s = HANDOVER_TIMEOUT_S if self._is_node else restart.STOP_TIMEOUT_S
        deadline = time.monotonic() + timeout_s
        exit_codes: list[int] = []
        for pid, child in self._children.items():
            while _is_alive(pid) and time.monotonic() < deadline:
                time.sleep(EXIT_POLL_INTERVAL_S)
            if _is_alive(pid):
                logger.error("worker killed after stop timeout worker=%d", child.number)
                os.kill(pid, signal.SIGKILL)
            exit_codes.append(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
        return exit_codes

    def _has_given_up(self) -> bool:
        return self._failures > MAX_FAILURES

    def _pids_in(self, slot: int) -> list[int]:
        return [pid for pid, child in self._children.items() if child.slot == slot]

    def _lowest_free_number(self) -> int:
        in_use = {child.number for child in self._children.values()}
        return next(number for number in count(1) if number not in in_use)

    def _all_sockets(self) -> set[socket.socket]:
        return {sock for sockets in self._worker_sockets for sock in sockets}


def reload_timeout_s(pool_size: int, pids: Iterable[int]) -> float:
    """Return how long these workers may take to retire together."""
    connections = 0
    for pid in pids:
        with suppress(OSError):
            connections = max(connections, len(os.listdir(f"/proc/{pid}/fd")))
    return max(HANDOVER_TIMEOUT_S * pool_size, HANDOVER_S_PER_CONNECTION * connections)


def _is_reload_canceled() -> bool:
    """Return whether all children are about to stop. A rollback can't wait for a crowd to move."""
    if restart.RECOVERY_SIGNAL in signal.sigpending() and restart.is_recovery_planned():
        return True
    return is_stop_pending()


def _request_recovery() -> None:
    """Schedule the restore or rollback and a restart, unless a stop signal has arrived."""
    while (pending := signal.sigtimedwait(_SIGNALS, 0)) is not None:
        if pending.si_signo in STOP_SIGNALS:
            return
    restart.request_restart(recovery=True)


def _is_alive(pid: int) -> bool:
    """Return whether a child is still running, without reaping it."""
    return os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None


def _read_pipe(fd: int, should_continue: Callable[[], bool]) -> bytes:
    """Read until EOF and close the pipe. Return no bytes if `should_continue` turns false."""
    output = b""
    with open(fd, "rb", buffering=0) as pipe:
        while should_continue():
            readable, _, _ = select.select([pipe], [], [], POLL_INTERVAL_S)
            if readable:
                chunk = pipe.read(4096)
                if not chunk:
                    return output
                output += chunk
    return b""
