"""Writes large index changes in a subprocess, so that they do not delay new messages.

SQLite flushes megabytes at a time, and a message's fsync would queue behind that. The subprocess
writes the data back in small chunks first. It also runs at idle CPU priority, which is unsafe for a
thread in the server. Linux only.
"""

import asyncio
import ctypes
import logging
import os
import select
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO

import msgspec
from msgspec.structs import replace

from hearth.core.messages.search.index import SearchDocument
from hearth.core.retry import backoff_s
from hearth.store.filesystem import sync_filesystem
from hearth.store.search.tables import IndexChange, apply
from hearth.store.sql.database import SqlConnection
from hearth.store.sql.sqlite import SqliteEngine
from hearth.util import child_process
from hearth.util.child_process import Process
from hearth.util.parent_process import init_child
from hearth.util.priority import cpu_idle_s, set_idle_priority

logger = logging.getLogger(__name__)

STEP_TIMEOUT_S = 5.0
"""After this, the machine is assumed to have no idle CPU, and the server writes the change."""

INITIAL_BACKOFF_S, MAX_BACKOFF_S = 5.0, 3600.0
"""Bounds of the exponential backoff after a subprocess fails."""

MIN_IDLE_CPU = 0.1
"""The fraction of a core that must be idle before retrying after a failure.

A failure delays indexing and syncs the whole disk, so a saturated machine must not retry.
"""

IDLE_TIMEOUT_S = 30.0
"""The server stops using an idle subprocess after this. It exits by itself after twice as long."""

FRAME_DOCUMENTS, FRAME_DELAY_S = 200, 0.002
"""Documents per frame, and the pause between frames that lets the server do other work."""

FLUSH_CHUNK_BYTES = 128 << 10

WRITE_SLICE_S = 0.0002
"""How long the subprocess writes before it yields the disk."""

MAX_FLUSH_S = 1.5
"""After this, the rest is flushed in one go, so that a slow disk cannot stall indexing."""

_MAX_PAUSE_S = 0.1
"""Caps the pause after a disk stall, which would otherwise trigger the server's timeout."""

_CLEAN_CHUNK_S = 0.00005
"""A chunk that syncs faster than this had no dirty pages."""

_WRITE_AND_WAIT = 7
"""The three flags of sync_file_range(2)."""

_TIMEOUT_SLICES = 5
"""The timeout is split up, so that a pause of the whole machine consumes only one slice."""

_SIZE_BYTES = 4
_DONE = b"."
_decode_frame = msgspec.msgpack.Decoder(list[SearchDocument] | IndexChange).decode


class BulkWriter:
    """Controls the subprocess. Nothing else may write to the index during a call."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._process: Process | None = None
        self._is_flushing = False
        """Whether the process still works on the files after a commit."""
        self._used_at = self._backoff_until = 0.0
        self._failures = 0
        """The last backoff, or 0 after a success."""
        self._last_cpu_sample = 0.0, 0.0
        """The time and value of the last `cpu_idle_s` sample."""

    async def put(self, change: IndexChange) -> bool:
        """Commit a change. If this returns False, the caller must write the change itself."""
        await self.wait_idle()
        if self._failures and not self._can_retry():
            return False
        if self._process is None:
            try:
                self._process = await child_process.start_module(__name__, self._path)
            except OSError as error:
                self._back_off(error)
                return False
        try:
            for start in range(0, len(change.documents), FRAME_DOCUMENTS):
                self._send(change.documents[start : start + FRAME_DOCUMENTS])
                await asyncio.sleep(FRAME_DELAY_S)
        except asyncio.CancelledError:
            await self.close()
            raise
        self._send(replace(change, documents=()))
        self._is_flushing = await self._wait_for_step()
        self._used_at = time.monotonic()
        return self._is_flushing

    async def wait_idle(self) -> None:
        """Wait until other writers may proceed, and stop the subprocess if it has been idle."""
        if self._is_flushing:
            if await self._wait_for_step():
                self._failures = 0
            self._is_flushing = False
        if time.monotonic() > self._used_at + IDLE_TIMEOUT_S:
            await self.close()

    async def close(self) -> None:
        """End the process."""
        if (process := self._process) is None:
            return
        await child_process.stop(process)
        if self._is_flushing:
            # The next write reuses the WAL, so the main file must be durable first. Opening and
            # closing that file here would release SQLite's locks on it.
            await asyncio.to_thread(sync_filesystem, self._path.parent)
        self._process, self._is_flushing = None, False

    def _send(self, frame: Sequence[SearchDocument] | IndexChange) -> None:
        assert self._process is not None
        assert self._process.stdin is not None
        if not self._process.stdin.is_closing():
            data = msgspec.msgpack.encode(frame)
            self._process.stdin.write(len(data).to_bytes(_SIZE_BYTES) + data)

    async def _wait_for_step(self) -> bool:
        """Return whether the process has finished its next step. If not, it has been ended."""
        self._is_flushing = True
        try:
            await self._read_ack()
        except (TimeoutError, asyncio.IncompleteReadError) as error:
            self._back_off(error)
            await self.close()
            return False
        except asyncio.CancelledError:
            await self.close()
            raise
        return True

    async def _read_ack(self) -> None:
        """Wait until the process has finished its next step. Raises `TimeoutError`."""
        assert self._process is not None
        assert self._process.stdout is not None
        for _ in range(_TIMEOUT_SLICES):
            with suppress(TimeoutError):
                async with asyncio.timeout(STEP_TIMEOUT_S / _TIMEOUT_SLICES):
                    await self._process.stdout.readexactly(len(_DONE))
                return
        raise TimeoutError

    def _back_off(self, error: Exception) -> None:
        logger.info("falling back to in-process search indexing reason=%s", type(error).__name__)
        delay_s = backoff_s(self._failures, INITIAL_BACKOFF_S, MAX_BACKOFF_S)
        self._failures += 1
        self._backoff_until = time.monotonic() + delay_s
        self._last_cpu_sample = time.monotonic(), cpu_idle_s()

    def _can_retry(self) -> bool:
        """Return whether the backoff has elapsed and there was idle CPU since the last sample."""
        now, idle = time.monotonic(), cpu_idle_s()
        (then, idle_then), self._last_cpu_sample = self._last_cpu_sample, (now, idle)
        return now >= self._backoff_until and idle - idle_then >= MIN_IDLE_CPU * (now - then)


# The subprocess


def main() -> None:
    """Write the server's changes until they stop coming."""
    init_child(set_idle_priority)
    # After a failure, the server writes the change itself, and then reports the reason.
    with suppress(Exception):
        _serve(Path(sys.argv[2]), sys.stdin.buffer, sys.stdout.buffer)
    os._exit(0)  # Closing the connection could flush everything at once.


def _serve(path: Path, requests: BinaryIO, responses: BinaryIO) -> None:
    connection = SqliteEngine(path).connect(write=True)
    connection.execute("PRAGMA wal_autocheckpoint = 0")
    connection.execute("PRAGMA cache_size = -16000")
    connection.set_progress_handler(
        os.sched_yield
    )  # Flushes of posts would wait for the next tick.
    # Never close these: closing a file releases all of this process's POSIX locks on it.
    main_file, log_file = os.open(path, os.O_RDWR), os.open(f"{path}-wal", os.O_RDWR)
    while select.select([requests], [], [], 2 * IDLE_TIMEOUT_S)[0]:
        change = _next_change(requests)
        connection.execute("PRAGMA synchronous = NORMAL")
        connection.begin(write=True)
        apply(connection, change)
        connection.commit()
        os.write(responses.fileno(), _DONE)
        _checkpoint(connection, main_file, log_file)
        os.write(responses.fileno(), _DONE)


def _next_change(requests: BinaryIO) -> IndexChange:
    """Read frames of documents, up to the frame with the rest of their change."""
    documents: list[SearchDocument] = []
    while True:
        frame = _decode_frame(requests.read(int.from_bytes(requests.read(_SIZE_BYTES))))
        if isinstance(frame, IndexChange):
            return replace(frame, documents=documents)
        documents += frame


def _checkpoint(connection: SqlConnection, main_file: int, log_file: int) -> None:
    """Checkpoint the WAL, with the same two syncs in the same order as SQLite."""
    _flush_slowly(log_file, main_file)
    connection.execute("PRAGMA synchronous = OFF")
    connection.all("PRAGMA wal_checkpoint(PASSIVE)")
    _flush_slowly(main_file, log_file)


def _flush_slowly(file: int, clean_file: int) -> None:
    """Make a file durable, with pauses in which the disk is free.

    Flushing `clean_file` only empties the disk's cache, which the next post would have to do.
    """
    write = ctypes.CDLL(None).sync_file_range
    write.argtypes = ctypes.c_int, ctypes.c_int64, ctypes.c_int64, ctypes.c_uint
    deadline, spent_s = time.monotonic() + MAX_FLUSH_S, 0.0
    for start in range(0, os.fstat(file).st_size, FLUSH_CHUNK_BYTES):
        started_at = time.monotonic()
        if started_at > deadline:
            break
        write(file, start, FLUSH_CHUNK_BYTES, _WRITE_AND_WAIT)
        if (taken_s := time.monotonic() - started_at) > _CLEAN_CHUNK_S:
            spent_s += taken_s
        if spent_s > WRITE_SLICE_S:
            os.fdatasync(clean_file)
            time.sleep(min(2 * (time.monotonic() - started_at), _MAX_PAUSE_S))
            spent_s = 0.0
    os.fdatasync(file)


if __name__ == "__main__":
    main()
