"""A real server whose clocks a test moves. Its jobs, intervals and schedules are unchanged.

Three things differ from a normal server. It runs on asyncio's event loop instead of uvloop. A timer
fires only once in a skipped period. And a backup runs in a thread, because its child process would
have the real time, and takes half a second to start.
"""

import asyncio
import os
import re
import selectors
import threading
import time
from collections.abc import Coroutine
from contextlib import AsyncExitStack, suppress
from datetime import datetime
from pathlib import Path
from typing import Any, Self

import hearth.server.run
from hearth.cli import main
from hearth.core.backups.schedule import BackupReport
from hearth.server.backups.backup_process import run_backup
from hearth.server.backups.request import BackupRequest
from hearth.server.backups.schedule import BackupScheduler
from hearth.server.storage.compaction import MARKER_FILE
from hearth.store.suspicion import SUSPICION_FILE
from tests.support.harness import Server

_QUIET_S = 0.002
"""The event loop waits this long for an event before it checks whether a thread is at work."""

_WORKING = re.compile(r"\) [RD] ")

_PAUSE_S = 0.03
"""Jobs pause briefly to let requests go first, so a timer within this time counts as work."""


class SimulatedServer(Server):
    """A server with one process. Times are Unix times."""

    def boot(self, wall: float) -> Self:
        """Start the server with its clock at `wall`."""
        self.program = f"from {__name__} import serve; serve({str(self.data)!r}, {wall})"
        return self.start()

    async def run_until(self, wall: float) -> None:
        """Let time pass, and wait for the work that is then due."""
        await self._send(f"pass {wall}")

    async def set_clock(self, wall: float) -> None:
        """Step the wall clock, as NTP does. No time passes."""
        await self._send(f"set {wall}")

    async def _send(self, command: str) -> None:
        reader, writer = await asyncio.open_unix_connection(_socket_path(self.data))
        writer.write(f"{command}\n".encode())
        assert await reader.readline() == b"done\n", self.log.read_text()[-2000:]
        writer.close()


def _socket_path(data: Path) -> Path:
    return data.with_name(f"{data.name}.clock")


class _Clocks(selectors.DefaultSelector):
    """The process's clocks. As the event loop's selector, this class sees when the loop idles."""

    def __init__(self, data: Path, wall: float) -> None:
        super().__init__()
        real_monotonic = time.monotonic
        self._passed_s = 0.0
        self._wall_offset_s = wall - real_monotonic()
        time.monotonic = lambda: real_monotonic() + self._passed_s
        time.time = lambda: time.monotonic() + self._wall_offset_s
        self._idle: asyncio.Future[None] | None = None
        self._markers = {data / MARKER_FILE: 0, data / SUSPICION_FILE: 0}
        """Files whose modification time schedules a job, and that time as it was last seen."""

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        if self._idle is None or timeout is None or timeout <= _QUIET_S:
            return super().select(timeout)
        events = super().select(_QUIET_S)
        if events:
            return events
        if _has_busy_thread():
            return super().select(min(timeout, _PAUSE_S))  # Its result ends this wait.
        if events := super().select(0):  # A thread has just finished.
            return events
        if timeout <= _PAUSE_S:
            self._passed_s += timeout
        else:
            self._idle.set_result(None)
            self._idle = None
        return []

    async def handle(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Carry out one command of the test."""
        verb, wall = (await reader.readline()).split()
        await self._settle()  # Work in flight would time out.
        seconds = float(wall) - time.time()
        if verb == b"set":
            self._wall_offset_s += seconds
        else:
            self._passed_s += max(seconds, 0)
        await self._settle()
        writer.write(b"done\n")
        writer.close()

    async def _settle(self) -> None:
        self._idle = asyncio.get_running_loop().create_future()
        await self._idle
        for file, seen_ns in self._markers.items():
            with suppress(FileNotFoundError):
                if file.stat().st_mtime_ns != seen_ns:  # The kernel has used the real time.
                    os.utime(file, (time.time(), time.time()))
                    self._markers[file] = file.stat().st_mtime_ns


def _has_busy_thread() -> bool:
    """Return whether another thread or a child process is at work."""
    others: list[str] = []
    for thread in os.listdir("/proc/self/task"):
        others += _read(f"/proc/self/task/{thread}/children").split()
        if int(thread) != threading.get_native_id():
            others.append(f"self/task/{thread}")
    return any(_WORKING.search(_read(f"/proc/{other}/stat")) for other in others)


def _read(path: str) -> str:
    with suppress(OSError), open(path, "rb", buffering=0) as file:
        return file.read(200).decode()
    return ""  # The thread has ended.


async def _back_up_in_thread(scheduler: BackupScheduler, request: BackupRequest) -> BackupReport:
    loop = asyncio.get_running_loop()
    now = datetime.fromtimestamp(int(time.time())).astimezone()
    async with AsyncExitStack() as stack:

        def snapshot() -> None:
            asyncio.run_coroutine_threadsafe(scheduler._snapshot(stack), loop).result()

        return await asyncio.to_thread(asyncio.run, run_backup(request, now, snapshot))


def serve(data: str, wall: float) -> None:
    """Run the command `hearth serve` with these clocks."""

    def run_loop(work: Coroutine[Any, Any, None]) -> None:
        clocks = _Clocks(Path(data), wall)
        with asyncio.Runner(loop_factory=lambda: asyncio.SelectorEventLoop(clocks)) as runner:
            runner.run(asyncio.start_unix_server(clocks.handle, _socket_path(Path(data))))
            runner.run(work)

    time.tzset()  # A fork has its parent's time zone.
    hearth.server.run.run_loop = run_loop
    BackupScheduler._run_process = _back_up_in_thread
    main()
