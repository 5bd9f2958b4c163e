"""Brings stored changes into the table of messages, in the background."""

import asyncio
import logging
import threading
import time
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import islice

from msgspec import Struct

from hearth.core.ports.errors import StorageUnavailableError
from hearth.store.cassandra.connection import (
    REQUEST_TIMEOUT_S,
    CassandraConnection,
    DriverError,
    Statement,
    translate_error,
)
from hearth.store.cassandra.schema import Changes, build_statements
from hearth.store.health import StoreHealth

logger = logging.getLogger(__name__)

MAX_BYTES = 64 << 20
"""Bytes of waiting rows above which the log writes no more."""

_ROWS = 1_000
"""Maximum rows that are brought in together."""

_TOGETHER = 64
"""Maximum statements of a request that changes one partition."""

_PARTITIONS, _SHARED_BYTES = 10, 4_500
"""Maximum partitions and size of a request that changes several. Cassandra warns of larger ones."""

_STATEMENT_BYTES = 100
"""Size of a statement without its values of type bytes."""

_GATHER_S = 0.1
"""Seconds for which rows wait for further ones. A request costs more than ten statements."""

_REQUESTS = 16
"""Maximum requests at the same time."""

_SAVE_S = 1.0
"""Seconds between two notes of how far the work is."""

_PAUSE_S, _LONGEST_PAUSE_S = 0.2, 5.0
"""Seconds between attempts after a failure: the first pause, and the last."""

_END_S = 2.0
"""Seconds that the end of the server waits for the rest of the work."""

_SAVE = "INSERT INTO {}.server (name, value) VALUES ('settled', ?) USING TIMESTAMP ?"


class Row(Struct, frozen=True):
    """A row of the table `changes`: its number, the time of its write, its content and size."""

    n: int
    at: int
    changes: Changes
    size: int


class Settler:
    """Writes rows into the table `messages`, in any order: their times decide what is newest."""

    def __init__(self, line: CassandraConnection, rows: Iterable[Row]) -> None:
        """`rows` are those that an earlier process has left."""
        self._line = line
        self._rows = deque(rows)
        self._bytes = sum(row.size for row in self._rows)
        self._lock = threading.Lock()
        self.health = StoreHealth()
        self._saved_at = 0.0
        self._last: Row | None = None
        """The last row that is in the table, if this was not noted yet."""
        self._came = asyncio.Event()
        self._closing = asyncio.Event()
        self._idle = threading.Event()
        self._task = line.spawn(self._work())

    def add(self, row: Row) -> None:
        """Queue a row that is stored."""
        with self._lock:
            self._rows.append(row)
            self._bytes += row.size
            was_idle = self._idle.is_set()
            self._idle.clear()
        if was_idle:
            self._line.call_soon(self._came.set)

    def has_room(self) -> bool:
        """Return whether more rows may be queued."""
        return self._bytes < MAX_BYTES

    def close(self) -> None:
        """Finish the work if the cluster answers. The next start does the rest."""
        self._line.call_soon(self._closing.set)
        self._idle.wait(_END_S)
        self._line.call_soon(self._task.cancel)
        if self._last is not None:
            try:
                self._line.run(self._save(self._last), REQUEST_TIMEOUT_S)
            except StorageUnavailableError as error:
                logger.warning("place in the changes not saved reason=%s", error)

    async def _work(self) -> None:
        pause_s = _PAUSE_S
        while True:
            if 0 < len(self._rows) < _ROWS:
                with suppress(TimeoutError):
                    async with asyncio.timeout(_GATHER_S):
                        await self._closing.wait()
            with self._lock:
                rows = list(islice(self._rows, _ROWS))
                if not rows:
                    self._came.clear()
                    self._idle.set()
            if not rows:
                await self._came.wait()
                continue
            try:
                await write_rows(self._line, rows)
                self._last = rows[-1]
                if time.monotonic() > self._saved_at + _SAVE_S:
                    await self._save(self._last)
            except Exception as error:
                self.health.failed(translate_error(error))
                if not isinstance(error, DriverError):
                    logger.exception("changes not brought into the table of messages")
                elif pause_s == _PAUSE_S:
                    logger.warning("table of messages is behind reason=%s", translate_error(error))
                await asyncio.sleep(pause_s)
                pause_s = min(2 * pause_s, _LONGEST_PAUSE_S)
                continue
            self.health.succeeded()
            pause_s = _PAUSE_S
            with self._lock:
                for row in rows:
                    self._rows.popleft()
                    self._bytes -= row.size

    async def _save(self, row: Row) -> None:
        """Note how far the work is, so that the next start continues there."""
        await self._line.execute(_SAVE, (str(row.n), row.at))
        self._saved_at, self._last = time.monotonic(), None


async def write_rows(line: CassandraConnection, rows: Sequence[Row]) -> None:
    """Bring rows into the table `messages`. Raises the errors of the driver."""
    partitions: dict[tuple[int, int], list[Statement]] = {}
    for row in rows:
        for partition, text, values in build_statements(row.changes, row.at):
            partitions.setdefault(partition, []).append((text, values))
    limit = asyncio.Semaphore(_REQUESTS)

    async def write(some: list[Statement]) -> None:
        async with limit:
            if len(some) == 1:
                await line.execute(*some[0])
            else:
                await line.execute_batch(some)

    done = await asyncio.gather(*map(write, requests(partitions.values())), return_exceptions=True)
    for error in done:
        if isinstance(error, BaseException):
            raise error


def requests(partitions: Iterable[list[Statement]]) -> Iterator[list[Statement]]:
    """Yield the statements of each request. Partitions with small changes share one."""
    shared: list[Statement] = []
    count = shared_bytes = 0
    for some in partitions:
        blobs = (value for _, values in some for value in values if isinstance(value, bytes))
        size = _STATEMENT_BYTES * len(some) + sum(map(len, blobs))
        if size > _SHARED_BYTES:
            yield from (some[i : i + _TOGETHER] for i in range(0, len(some), _TOGETHER))
            continue
        if count == _PARTITIONS or shared_bytes + size > _SHARED_BYTES:
            yield shared
            shared, count, shared_bytes = [], 0, 0
        shared += some
        count, shared_bytes = count + 1, shared_bytes + size
    if shared:
        yield shared
