"""Keeps the copy of the messages on this disk current while another node writes them."""

import asyncio
import logging
import threading
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import closing
from pathlib import Path

import lmdb

from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError
from hearth.store.cassandra.confirmed import ConfirmedLog
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.keyspace import (
    create_tables,
    find_keyspace_problems,
    read_server_table,
    sync_replica,
)
from hearth.store.cassandra.local_copy import LocalCopy, Outdated
from hearth.store.cassandra.schema import PART_BITS
from hearth.store.cassandra.url import KeyspaceLocation
from hearth.store.messages.compaction import compact_idle
from hearth.store.messages.tables import LogTables

logger = logging.getLogger(__name__)

_LOOK_S = 0.2
"""Seconds between two looks for new rows."""

_TRIMMED_S = 30.0
"""Seconds between two looks whether the owner has deleted rows that the copy still needs."""

_PAUSE_S, _LONGEST_PAUSE_S = 0.2, 5.0
"""Seconds between attempts after a failure: the first pause, and the last."""

_BEHIND_S = 3.0
"""Seconds without a complete copy after which `fault` says so."""


class Follower:
    """A thread that applies the changes of the owner to the copy in the directory `path`.

    After `close`, this node can open the messages as their owner. It then reads only what came
    since. The copy must have no other writer. If it is too old, it is made again in a new file,
    which other processes must open again.
    """

    def __init__(
        self, path: Path, place: KeyspaceLocation, adopt: Callable[[str], None], map_size_bytes: int
    ) -> None:
        """`adopt` gets the ID of the keyspace.

        It raises `StorageOpenError` if another server has it.
        """
        self._path = path
        self._place = place
        self._adopt = adopt
        self._map_size_bytes = map_size_bytes
        self.confirmed = ConfirmedLog()
        """Reads the copy in other threads."""
        self.row = 0
        """The last row of the changes that the copy has."""
        self.is_loading = False
        """Whether the copy gets what it lacks since the last connection."""
        self._complete_at: float | None = None
        self._reason = "The copy of the messages is not complete yet."
        self._stop = threading.Event()
        self._line: CassandraConnection | None = None
        self._compactions = deque[tuple[int, Future[None]]]()
        self._thread = threading.Thread(target=self._run, name="log-follower", daemon=True)
        self._thread.start()

    @property
    def lag_s(self) -> float | None:
        """Seconds since the copy had all messages. None if it never had since the start."""
        return None if self._complete_at is None else time.monotonic() - self._complete_at

    @property
    def fault(self) -> str | None:
        """The reason why the copy is not current, in a sentence. None if it is."""
        lag_s = self.lag_s
        return None if lag_s is not None and lag_s < _BEHIND_S else self._reason

    async def compact(self, reserve_bytes: int) -> None:
        """Rewrite the copy without the remains of deleted messages. Following pauses meanwhile."""
        done = Future[None]()
        self._compactions.append((reserve_bytes, done))
        await asyncio.wrap_future(done)

    def _compact(self, tables: LogTables, reserve_bytes: int, done: Future[None]) -> None:
        def require_running() -> None:
            if self._stop.is_set():
                raise StorageOpenError("The compaction was canceled.")

        if done.set_running_or_notify_cancel():
            try:
                done.set_result(compact_idle(tables, reserve_bytes, require_running))
            except Exception as error:  # noqa: BLE001 - the caller gets it
                done.set_exception(error)

    def close(self) -> None:
        """End the thread and its connections, also while Cassandra does not answer."""
        self._stop.set()
        if self._line is not None:
            self._line.interrupt()
        self._thread.join()

    def _run(self) -> None:
        pause_s = _PAUSE_S
        while not self._stop.is_set():
            began = time.monotonic()
            try:
                with closing(CassandraConnection(self._place)) as self._line:
                    if not self._stop.is_set():  # `close` knows this line only now.
                        self._follow(self._line)
            except Outdated:
                logger.warning("copy of the messages is made again")
            except (StorageUnavailableError, StorageOpenError, lmdb.Error, OSError) as error:
                if self._stop.is_set():
                    break
                if str(error) != self._reason:
                    logger.warning("messages not followed reason=%s", error)
                self._reason = str(error)
            if time.monotonic() > began + _LONGEST_PAUSE_S:
                pause_s = _PAUSE_S
            self._stop.wait(pause_s)
            pause_s = min(2 * pause_s, _LONGEST_PAUSE_S)

    def _follow(self, line: CassandraConnection) -> None:
        """Follow the owner until the end, or until an error."""
        for text, todo in find_keyspace_problems(line):
            raise StorageOpenError(f"{text} {todo}")
        create_tables(line)
        stored = read_server_table(line)
        if not stored.get("id"):
            raise StorageOpenError(f"No server has messages in {self._place.name} yet.")
        self._adopt(stored["id"])
        self.is_loading = True
        try:
            sync_replica(line, self._path, stored, self._map_size_bytes, owned=False)
        finally:
            self.is_loading = False
        # This completes the table of newest messages, which readers need.
        tables = LogTables(self._path, self._map_size_bytes)
        try:
            copy = LocalCopy(line, tables.env)
            self.confirmed.use(tables)
            trimmed_at = time.monotonic()
            while not self._stop.is_set():
                began = time.monotonic()
                copy.advance(keep=True)
                self.row = copy.position.n
                if not copy.is_current:
                    continue
                if self._complete_at is None or self.fault is not None:
                    logger.info("messages followed row=%d", copy.position.n)
                self._complete_at = began
                copy.recent.seen(copy.position.n)
                if began > trimmed_at + _TRIMMED_S:
                    trimmed_at = began
                    if copy.position.n < int(read_server_table(line).get("oldest", 0)) << PART_BITS:
                        raise Outdated
                if self._compactions:
                    self._compact(tables, *self._compactions.popleft())
                    return  # The next round opens the new file.
                self._stop.wait(_LOOK_S)
        finally:
            self.confirmed.use(None)
            tables.env.close()
