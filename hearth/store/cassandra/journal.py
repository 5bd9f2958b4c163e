"""Reads the journals of partitions."""

import logging

from hearth.core.caches import ByteCache
from hearth.core.messages.log import JournalRow
from hearth.store.cassandra.fencing import read_partitions
from hearth.store.cassandra.queries import Queries
from hearth.store.cassandra.tables import SEGMENT_BITS, decode_entries
from hearth.store.cassandra.write_ahead import WriteAheadLog

logger = logging.getLogger(__name__)

CACHE_BYTES = 4 << 20
"""The size of the cache for recent rows, each of which five consumers read."""

MAX_READ_ROWS = 256

_ENTRY_BYTES = 140

_ROWS = "SELECT n, changes FROM {}.journal WHERE part = ? AND segment = ? AND n >= ? AND n <= ?"


class Journals:
    """The journals of all partitions. Committed rows never change."""

    def __init__(self, wal: WriteAheadLog, queries: Queries) -> None:
        self._wal = wal
        self._queries = queries
        self._cache = ByteCache(CACHE_BYTES)

    def remember(self, partition: int, row: JournalRow) -> None:
        """Cache a committed row."""
        self._cache.put((partition, row.n), row, _ENTRY_BYTES * len(row.entries))

    async def read(
        self, partition: int, after: int, limit: int, entries: int | None
    ) -> list[JournalRow]:
        """Return what `MessageLog.journal` does."""
        state = self._wal.partitions.get(partition)
        if state is None:
            state = (await read_partitions(self._wal.session, [partition]))[partition]
        checkpoint = state.checkpoint
        first = max(after, checkpoint.trimmed) + 1
        last = min(first + limit - 1, checkpoint.last_row)
        rows: list[JournalRow] = []
        stored: dict[int, bytes] = {}
        seen = read_until = 0
        for n in range(first, last + 1):
            row: JournalRow | None = self._cache.get((partition, n))
            if row is None:
                if n > read_until:
                    segment = n >> SEGMENT_BITS
                    read_until = min(last + 1, n + MAX_READ_ROWS, (segment + 1) << SEGMENT_BITS) - 1
                    found = await self._queries.select(_ROWS, partition, segment, n, read_until)
                    stored = {row[0]: row[1] for row in found}
                if n not in stored and n == checkpoint.last_row and state.batch is not None:
                    break  # Another leader is still writing it.
                row = _decode_row(partition, n, stored.get(n, b""))
                if row.entries:
                    self.remember(partition, row)
            rows.append(row)
            seen += len(row.entries)
            if entries is not None and seen > entries:
                break
        return rows


def _decode_row(partition: int, n: int, stored: bytes) -> JournalRow:
    """Return a lost or corrupt row as an empty one, so that consumers get past it."""
    try:
        return JournalRow(n, decode_entries(stored))
    except ValueError as error:
        logger.error("damaged journal row partition=%d n=%d reason=%s", partition, n, error)
        return JournalRow(n, ())
