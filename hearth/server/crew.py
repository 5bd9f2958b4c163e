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

from hearth.edge.parent import end_with
from hearth.edge.tally import Column, columns, shared_number
from hearth.net.listen import close_unix, inherited, shared_sockets
from hearth.server import restart, succession
from hearth.server.succession import Legacy, Running

logger = logging.getLogger(__name__)

OWNER = 0
"""The number of the worker that owns all homes."""

CALM_S = 5.0
"""A worker that lived for less than this time failed."""

PAUSE_S = 1.0
"""Pause before a worker that failed is replaced."""

MOST_FAILURES = 5
"""Workers that may fail one after the other. Then the server stops."""

AGAIN = 76
"""Exit code of an owner whose server must open again with other settings, before it is `up`."""

_UP = "up"
_STOP = {signal.SIGTERM, signal.SIGINT}
_SIGNALS = {*_STOP, signal.SIGCHLD, signal.SIGHUP, restart.GO_BACK}

LOOK_S = 0.2
"""Interval at which the launcher looks for signals and a lost owner while a worker starts."""

END_LOOK_S = 0.02
"""Interval at which the launcher looks whether a worker that is replaced has ended."""

HAND_OVER_S = 240.0
"""Time for a worker that is replaced to end. Then it is killed. Its sessions can need minutes."""


class Worker(Struct):
    """One worker as it starts: its place, its listening sockets, and a pipe to the launcher.

    While a worker is being replaced, it and its successor have the same place.
    """

    place: int
    number: int
    """A number that no other running worker has, from 0 to 1023. The owner's is 0."""
    sockets: Sequence[socket.socket]
    requests: Column
    """The open HTTP connections of each address, in all workers."""
    sessions: Column
    """The open gateway connections of each address, in all workers."""
    crashes: memoryview
    """The number of workers that have ended with an error, at index 0."""
    others: int
    """The number of the other workers that run already."""
    told: int
    replaces: bool = False
    """Whether another worker serves on the same sockets until this one is up."""
    size: int = 1
    """The number of workers that serve clients. It is also the highest place."""

    def say(self, line: str) -> None:
        """Tell the launcher something before `up`. A launcher that must stop does not listen."""
        with suppress(BrokenPipeError):
            os.write(self.told, f"{line}\n".encode())

    def up(self) -> None:
        """Tell the launcher that this worker has started, unless it knows."""
        if self.told >= 0:
            self.say(_UP)
            os.close(self.told)
            self.told = -1

    def close_sockets(self) -> None:
        """Leave the ports to the other workers."""
        for each in self.sockets:
            each.close()
        self.sockets = ()


Work = Callable[[Worker], int]
"""Runs in the worker's process, and returns its exit code."""


def _must_stop() -> bool:
    return bool(signal.sigpending() & _STOP)


def _ask_to_go_back() -> None:
    """Restart after the workers have ended, unless the server was told to stop meanwhile."""
    while (waiting := signal.sigtimedwait(_SIGNALS, 0)) is not None:
        if waiting.si_signo in _STOP:
            return
    restart.ask(going_back=True)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, _SIGNALS)  # The next program inherits the mask.


def _lives(pid: int) -> bool:
    """Return whether a worker still runs. It can have ended without being replaced yet."""
    return os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None


def _read(pipe: int, look: Callable[[], bool]) -> bytes:
    """Return everything from a pipe, or nothing once `look` returns False."""
    said = b""
    with open(pipe, "rb", buffering=0) as file:
        while look():
            if select.select([file], [], [], LOOK_S)[0]:
                data = file.read(4096)
                if not data:
                    return said
                said += data
    return b""


class Crew:
    """`size` workers that listen on the same addresses, and one process at the owner's place.

    `legacy` are the workers and sockets of a launcher that this one replaces. `node` says whether
    this is a node of a cluster.
    """

    def __init__(
        self,
        addresses: Sequence[str],
        size: int,
        work: Work,
        legacy: Legacy | None = None,
        *,
        node: bool = False,
    ) -> None:
        self._addresses = addresses
        self._work = work
        self._node = node
        self._running: dict[int, Running] = {}
        """The workers by process."""
        if legacy is None:
            self._passed = inherited()
            self._sockets = shared_sockets(addresses, self._passed, size)
        else:
            self._passed, self._sockets = succession.sockets(legacy)
            self._running = succession.running(legacy, node=node)
        self._places = [self._sockets[0], *self._sockets]
        """The sockets of each place. The owner needs its sockets only before others start."""
        # While a place has two workers, they count in one column each.
        most = 2 * len(self._places)
        self._requests, self._sessions = columns(most), columns(most)
        self._crashes = shared_number()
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
            self._renew(old)
        elif not self._begin(ready):
            told = _must_stop()
            codes = self._stop()
            return 0 if told else AGAIN if codes == [AGAIN] else 1
        while (got := signal.sigwait(_SIGNALS)) not in _STOP:
            if got is signal.SIGHUP:
                left = succession.bequest(
                    self._addresses, self._sockets, self._passed, self._running, node=self._node
                )
                succession.succeed(left, _must_stop)
            elif got is restart.GO_BACK:
                self._stop()
                _ask_to_go_back()
                return 0
            elif not self._replace():
                self._stop()
                return 1
        self._stop()
        return 0

    def _begin(self, ready: Callable[[Sequence[str]], None]) -> bool:
        """Start all workers; return False if one cannot start."""
        said: list[str] = []
        for place in range(len(self._places)):
            told = self._start(place)
            if told is None:
                return False
            said += told
        ready(said)
        return True

    def _renew(self, old: Mapping[int, Running]) -> None:
        """Replace the workers of an old version, beginning with the owner.

        The owner must end before its successor starts. Others end afterwards, so that the successor
        can take over their sessions.
        """
        for place in range(len(self._places)):
            if _must_stop():
                return
            # A place is empty if the owner of an earlier version served clients.
            before = [pid for pid, worker in old.items() if worker.place == place]
            if place == OWNER:
                self._end(before)
                self._start(place)
            elif self._start(place) is not None:
                self._end(before)
        kept = len(old.keys() & self._running.keys())
        if kept and not _must_stop():
            logger.error("workers not replaced kept=%d reason=no successor started", kept)
        elif not kept:
            logger.info("workers replaced count=%d", len(self._sockets))

    def _start(self, place: int) -> list[str] | None:
        """Start a worker; return what it said, or None if it ended at its start."""
        taken = {each.number for each in self._running.values()}
        number = OWNER if place == OWNER else next(i for i in count(1) if i not in taken)
        read, write = os.pipe()
        others, launcher = sum(map(_lives, self._running)), os.getpid()
        pid = os.fork()
        if pid == 0:
            os.close(read)
            self._become(place, number, others, write, launcher)
        os.close(write)
        self._running[pid] = Running(place, number, time.monotonic())
        if place == OWNER and not self._node:
            logger.info("owner starts pid=%d", pid)
        said = _read(read, lambda: self._may_wait(place)).decode().splitlines()
        return said[:-1] if said and said[-1] == _UP else None

    def _may_wait(self, place: int) -> bool:
        """Return whether the launcher may wait for a worker that starts or ends.

        Other workers need an owner for both, so an owner that has ended is replaced.
        """
        if place != OWNER:
            for pid in [pid for pid, each in self._running.items() if each.place == OWNER]:
                ended, status = os.waitpid(pid, os.WNOHANG)
                if ended:
                    self._replace_one(pid, status)
        return not _must_stop() and self._failures <= MOST_FAILURES

    def _become(self, place: int, number: int, others: int, told: int, launcher: int) -> None:
        """Do a worker's work in this new process, and end the process."""
        code = 1
        try:
            mine = set(self._places[place])
            for each in {sock for sockets in self._sockets for sock in sockets} - mine:
                each.close()
            # The terminal sends SIGINT to all processes, but the launcher stops the workers.
            signal.signal(signal.SIGINT, signal.SIG_IGN)
            requests, sessions = self._requests[number], self._sessions[number]
            requests.clear()
            sessions.clear()
            if end_with(launcher, serves_clients=True):
                if place != OWNER:
                    # The owner takes signals once it can stop in order: see `run.Stop`.
                    signal.pthread_sigmask(signal.SIG_UNBLOCK, _SIGNALS)
                replaces = any(each.place == place for each in self._running.values())
                counts = requests, sessions, self._crashes
                worker = Worker(place, number, self._places[place], *counts, others, told, replaces)
                worker.size = len(self._sockets)
                code = self._work(worker)
        except Exception:
            logger.exception("worker failed worker=%d", number)
        finally:
            os._exit(code)

    def _end(self, pids: Sequence[int]) -> None:
        """Let the workers of one place give their sessions away and end. The others continue."""
        for pid in pids:
            if pid in self._running:
                self._end_one(pid)

    def _end_one(self, pid: int) -> None:
        os.kill(pid, signal.SIGHUP)
        latest = time.monotonic() + HAND_OVER_S
        while not os.waitpid(pid, os.WNOHANG)[0]:
            if not self._may_wait(self._running[pid].place):
                return
            if time.monotonic() > latest:
                logger.error("worker killed, it did not end worker=%d", self._running[pid].number)
                os.kill(pid, signal.SIGKILL)
                os.waitpid(pid, 0)
                break
            time.sleep(END_LOOK_S)
        del self._running[pid]

    def _replace(self) -> bool:
        """Replace the workers that have ended; return False if too many failed."""
        while self._running and self._failures <= MOST_FAILURES:
            pid, status = os.waitpid(-1, os.WNOHANG)
            if pid == 0:
                break
            self._replace_one(pid, status)
        return self._failures <= MOST_FAILURES

    def _replace_one(self, pid: int, status: int) -> None:
        """Replace a worker that has ended, unless it has a successor or too many failed."""
        worker = self._running.pop(pid, None)
        if worker is None:
            return
        lived_s = time.monotonic() - worker.began
        logger.log(
            logging.ERROR if status else logging.INFO,
            "worker ended worker=%d code=%d lived_s=%.0f",
            worker.number, os.waitstatus_to_exitcode(status), lived_s,
        )  # fmt: skip
        self._crashes[0] += bool(status)
        self._failures = self._failures + 1 if lived_s < CALM_S else 0
        if self._failures > MOST_FAILURES:
            return
        if self._failures:
            time.sleep(PAUSE_S)
        if all(each.place != worker.place for each in self._running.values()):
            self._start(worker.place)

    def _stop(self) -> list[int]:
        """Stop the workers, and return their exit codes. The owner waits for the others."""
        opened = {sock for sockets in self._sockets for sock in sockets}
        close_unix(opened - set(self._passed))
        for sock in opened:
            sock.close()
        for pid in self._running:
            # SIGINT says that the whole server stops. Workers that are starting only take SIGTERM.
            os.kill(pid, signal.SIGINT)
            os.kill(pid, signal.SIGTERM)
        return [os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) for pid in self._running]
