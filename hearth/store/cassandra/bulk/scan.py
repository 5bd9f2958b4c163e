"""Reads a whole keyspace without disturbing its writers.

Scans go from heads to ID blocks to records, as requests do. They see exactly what users see, and
never step over the tombstones of deleted messages, of which Cassandra allows only so many.
"""

import logging
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import chain, groupby

from msgspec import Struct

from hearth.core.batches import batched
from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.ids import MAX_ID
from hearth.core.messages.log import JournalRow
from hearth.store.cassandra.bulk.content import Content, MessageKey, Pins
from hearth.store.cassandra.bulk.requests import run_each, select_each
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.fencing import PartitionRow, read_partitions
from hearth.store.cassandra.mutations import in_lists
from hearth.store.cassandra.session import unavailable_error
from hearth.store.cassandra.tables import (
    BUCKET_BITS,
    SEGMENT_BITS,
    StoredBatch,
    Write,
    decode_entries,
    decode_ids,
    decode_pins,
    decode_tallies,
)

logger = logging.getLogger(__name__)

SETTLE_TIMEOUT_S = 60.0
"""How long to wait for batches in flight. This outlasts a failover."""

_POLL_INTERVAL_S = 0.5

_PAGE_BLOCKS, _PAGE_ROWS, _PAGES_AT_ONCE = 8, 256, 8

_HEADS = "SELECT channel_id, part, last_id, pins FROM {}.heads WHERE part IN ?"
_BLOCKS = "SELECT start, ids FROM {}.message_ids WHERE channel_id = ? AND start <= ? LIMIT ?"
_RECORDS = (
    "SELECT channel_id, id, value, tallies FROM {}.messages"
    " WHERE channel_id = ? AND bucket = ? AND id IN ? AND item = 0x"
)
_MARKS = "SELECT name, user_id, at_ms FROM {}.marks WHERE channel_id = ? AND id = ?"
_JOURNAL = (
    "SELECT part, n, changes FROM {}.journal WHERE part = ? AND segment = ? AND n >= ? AND n <= ?"
)

Positions = Mapping[int, int]
"""A journal row for each partition."""


class ChannelHead(Struct, frozen=True):
    """A row of `heads`."""

    partition: int
    last_id: int | None
    pins: Pins


def read_states(connection: CassandraConnection) -> dict[int, PartitionRow]:
    """Return the rows of all partitions."""
    return run_each(connection, read_partitions, [connection.session])[0]


def last_rows(states: Mapping[int, PartitionRow]) -> Positions:
    """Return the ends of the journals, including batches in flight."""
    return {partition: row.checkpoint.last_row for partition, row in states.items()}


def trimmed_rows(states: Mapping[int, PartitionRow]) -> Positions:
    """Return the rows after which the journals begin."""
    return {partition: row.checkpoint.trimmed for partition, row in states.items()}


def settled_rows(states: Mapping[int, PartitionRow]) -> Positions:
    """Return the rows up to which all tables are certainly complete."""
    return {
        partition: max(row.checkpoint.last_row - (row.batch is not None), 0)
        for partition, row in states.items()
    }


def wait_until_settled(
    connection: CassandraConnection,
    states: Mapping[int, PartitionRow],
    check_canceled: Callable[[], None] = lambda: None,
) -> Positions:
    """Wait until the batches of `states` are applied or revoked. Return where they ended."""
    ends = {**last_rows(states)}
    waiting = {partition for partition, row in states.items() if row.batch is not None}
    deadline = time.monotonic() + SETTLE_TIMEOUT_S
    while waiting:
        if time.monotonic() > deadline:
            raise unavailable_error(
                f"No node is completing the writes to partition {min(waiting)}."
            )
        check_canceled()
        time.sleep(_POLL_INTERVAL_S)
        current = read_states(connection)
        for partition in [*waiting]:
            row, end = current[partition], ends[partition]
            if row.batch is None or row.checkpoint.last_row != end or _is_cleanup(row.batch):
                ends[partition] = min(end, row.checkpoint.last_row)
                waiting.remove(partition)
    return ends


def _is_cleanup(batch: StoredBatch) -> bool:
    """Return whether a batch is a purge or trim, which starts after the last row is complete."""
    return all(kind is not Write.JOURNAL for kind, _, _ in batch.mutations)


def read_heads(
    connection: CassandraConnection, partitions: Iterable[int] = range(PARTITIONS)
) -> dict[int, ChannelHead]:
    """Return the channels that have messages."""
    pages = select_each(connection, _HEADS, [(some,) for some in in_lists([*partitions])])
    return {
        channel_id: ChannelHead(partition, last_id, decode_pins(pins) if pins else [])
        for channel_id, partition, last_id, pins in chain(*pages)
    }


def scan_keys(
    connection: CassandraConnection, channel_ids: Iterable[int]
) -> Iterator[list[MessageKey]]:
    """Yield the keys of these channels' messages in batches.

    Blocks are read newest first, so a concurrent write can repeat an ID but not hide it.
    """
    pending = [(channel_id, MAX_ID, _PAGE_BLOCKS) for channel_id in channel_ids]
    while pending:
        queries = [pending.pop() for _ in pending[-_PAGES_AT_ONCE:]]
        keys: list[MessageKey] = []
        for query, blocks in zip(queries, select_each(connection, _BLOCKS, queries), strict=True):
            keys += [(query[0], id) for _, ids in blocks for id in decode_ids(ids)]
            if len(blocks) == _PAGE_BLOCKS:
                pending.append((query[0], blocks[-1][0] - 1, _PAGE_BLOCKS))
        yield keys


def read_messages(
    connection: CassandraConnection, keys: Iterable[MessageKey]
) -> dict[MessageKey, Content]:
    """Return the messages that exist, with their marks."""
    queries = [
        (*bucket, ids)
        for bucket, group in groupby(sorted(keys), lambda key: (key[0], key[1] >> BUCKET_BITS))
        for ids in in_lists([id for _, id in group])
    ]
    found = {
        (channel_id, id): Content(value or b"", decode_tallies(tallies) if tallies else ())
        for channel_id, id, value, tallies in chain(*select_each(connection, _RECORDS, queries))
    }
    marked = [key for key, content in found.items() if content.tallies]
    for key, marks in zip(marked, select_each(connection, _MARKS, marked), strict=True):
        found[key] = Content(found[key].value, found[key].tallies, tuple(sorted(marks)))
    return found


def scan_journals(
    connection: CassandraConnection, after: Positions, until: Positions
) -> Iterator[tuple[int, JournalRow]]:
    """Yield the readable rows between two positions, each with its partition, in order."""
    queries = (
        (part, start >> SEGMENT_BITS, max(start, first), min(start + _PAGE_ROWS - 1, last))
        for part, last in until.items()
        if (first := after[part] + 1) <= last
        for start in range(first - first % _PAGE_ROWS, last + 1, _PAGE_ROWS)
    )
    for some in batched(queries, _PAGES_AT_ONCE):
        for partition, n, stored in chain(*select_each(connection, _JOURNAL, some)):
            try:
                yield partition, JournalRow(n, decode_entries(stored or b""))
            except ValueError as error:
                logger.error("damaged journal row partition=%d n=%d reason=%s", partition, n, error)
