"""A real server whose clocks a test moves. Its jobs, intervals and schedules are unchanged.

Three things differ from a normal server. It runs on asyncio's event loop instead of uvloop. A timer
fires only once in a skipped period. And a backup runs in a thread, because its child process would
have the real time, and takes half a second to start.
"""

import asyncio
import os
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
from tests.support.growth.event_loop import SkippingLoop
from tests.support.harness import Server

_SETTLE_S = 0.1
"""Jobs pause briefly to let requests go first, so waits up to this long count as work."""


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


class _ClockLoop(SkippingLoop):
    """The server's event loop. It moves the clocks of the whole process."""

    def __init__(self, data: Path, wall: float) -> None:
        real_monotonic = time.monotonic
        self._passed_s = 0.0
        self._wall_offset_s = wall - real_monotonic()
        time.monotonic = lambda: real_monotonic() + self._passed_s
        time.time = lambda: time.monotonic() + self._wall_offset_s
        super().__init__()
        self._markers = {data / MARKER_FILE: 0, data / SUSPICION_FILE: 0}
        """Files whose modification time schedules a job, and that time as it was last seen."""

    def jump(self, seconds: float) -> None:
        self._passed_s += seconds

    async def handle(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Carry out one command of the test."""
        verb, wall = (await reader.readline()).split()
        await self._settle()  # Work in flight would time out.
        seconds = float(wall) - time.time()
        if verb == b"set":
            self._wall_offset_s += seconds
        else:
            assert seconds > 0, "time cannot pass backward"
            self.jump(seconds)
        await self._settle()
        writer.write(b"done\n")
        writer.close()

    async def _settle(self) -> None:
        await self.skip(_SETTLE_S, _wait_for_threads)
        for file, seen_ns in self._markers.items():
            with suppress(FileNotFoundError):
                if file.stat().st_mtime_ns != seen_ns:  # The kernel has used the real time.
                    os.utime(file, (time.time(), time.time()))
                    self._markers[file] = file.stat().st_mtime_ns


def _has_busy_thread() -> bool:
    time.sleep(0.0002)  # A thread that waits for the GIL seems to sleep.
    is_busy = False
    for thread in Path("/proc/self/task").iterdir():
        if int(thread.name) != threading.get_native_id():
            with suppress(OSError):
                is_busy |= ") S " not in (thread / "stat").read_text()
    return is_busy


async def _wait_for_threads() -> bool:
    """Yield to the other threads, and return whether one of them is at work."""
    is_busy = _has_busy_thread()
    await asyncio.sleep(0)
    return is_busy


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
        loop = _ClockLoop(Path(data), wall)
        with asyncio.Runner(loop_factory=lambda: loop) as runner:
            runner.run(asyncio.start_unix_server(loop.handle, _socket_path(Path(data))))
            runner.run(work)

    time.tzset()  # A fork has its parent's time zone.
    hearth.server.run.run_loop = run_loop
    BackupScheduler._run_process = _back_up_in_thread
    main()
