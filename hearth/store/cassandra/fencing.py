"""Takes partitions over, so that their previous writers can commit nothing more.

A writer stores a batch in `partitions` and then looks for itself in `fenced`. Its successor adds it
to `fenced` and then reads `partitions`. Both use quorums, so either the writer sees the fence or
the successor sees the batch. No clock is involved.

A writer's ID is its lease holder's, or outside a cluster, the negative of a new epoch.
"""

import asyncio
import re
import secrets
from collections import defaultdict
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from msgspec import Struct

from hearth.core.batches import batched
from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.ids import MAX_ID
from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError, SupersededDataError
from hearth.store.cassandra.connection import SCHEMA_TIMEOUT_S, CassandraConnection
from hearth.store.cassandra.mutations import write_mutations
from hearth.store.cassandra.session import CassandraSession, Rows
from hearth.store.cassandra.tables import (
    EPOCH_BITS,
    NO_WRITER,
    Checkpoint,
    Mutation,
    StoredBatch,
    Write,
    decode_batch,
    decode_checkpoint,
    encode_value,
)
from hearth.store.filesystem import read_or_empty
from hearth.util.atomic_write import write_atomically

_MAX_ATTEMPTS = 5
"""Attempts to acquire a new epoch."""

_HISTORY_SIZE = 5
"""Startup IDs to keep. The latest may belong to a start that crashed."""

_PARTITIONS_PER_REQUEST = 32
"""Each one is a separate quorum operation. On a busy ring, hundreds at once keep timing out."""

_PARTITIONS = "SELECT part, writer, WRITETIME(writer), checkpoint, last_batch FROM {}.partitions"
_SET_WRITER = (
    "UPDATE {}.partitions USING TIMESTAMP ? SET writer = ?, last_batch = 0x WHERE part IN ?"
)
_LAST_EPOCH = "SELECT epoch FROM {}.epochs WHERE log = 0 ORDER BY epoch DESC LIMIT 1"


class FencedError(StorageOpenError):
    """Another process has taken over from this one."""

    def __init__(self) -> None:
        super().__init__("Another server has taken over the messages. Stop one of them.")


class PartitionRow(Struct):
    """A row of the `partitions` table."""

    writer: int = NO_WRITER
    epoch: int = 0
    """The epoch of the row's timestamps. Each takeover raises it, so that late writes lose."""
    checkpoint: Checkpoint = Checkpoint()
    """The totals, including `batch`."""
    batch: StoredBatch | None = None


async def read_partitions(
    session: CassandraSession, partitions: Collection[int] = range(PARTITIONS)
) -> dict[int, PartitionRow]:
    """Return the rows of partitions."""
    if len(partitions) > PARTITIONS // 2:
        # A scan is faster, but waits for a hung replica: only reads by key are speculative.
        with suppress(StorageUnavailableError):
            return _decode_rows(await session.select(_PARTITIONS), partitions)
    rows: Rows = []
    for some in batched([*partitions], _PARTITIONS_PER_REQUEST):
        rows += await session.select(_PARTITIONS + " WHERE part IN ?", some)
    return _decode_rows(rows, partitions)


def _decode_rows(rows: Rows, partitions: Collection[int]) -> dict[int, PartitionRow]:
    decoded = {partition: PartitionRow() for partition in partitions}
    for partition, writer, timestamp, checkpoint, batch in rows:
        if (row := decoded.get(partition)) is not None:
            row.writer, row.epoch = writer or NO_WRITER, (timestamp or 0) >> EPOCH_BITS
            if batch:
                row.batch = decode_batch(batch)
                row.checkpoint = row.batch.checkpoint
            elif checkpoint:
                row.checkpoint = decode_checkpoint(checkpoint)
    return decoded


async def fence(session: CassandraSession, writer: int) -> None:
    """Keep a writer from committing ever again."""
    await session.write(("INSERT INTO {}.fenced (writer) VALUES (?)", (writer,)))


async def check_fence(session: CassandraSession, writer: int) -> None:
    """Raise `FencedError` if a writer was fenced."""
    if await session.select("SELECT writer FROM {}.fenced WHERE writer = ?", writer, kind="fence"):
        raise FencedError


async def take_over(
    session: CassandraSession, writer: int, partitions: Collection[int]
) -> dict[int, PartitionRow]:
    """Fence the partitions' writers, apply their last batches, and return the new rows.

    It can be repeated after an error. This process may itself be frozen and replaced at any point,
    so it checks its own fence between each read and the writes that follow from it.
    """
    harmless = {NO_WRITER, writer}
    while True:
        rows = await read_partitions(session, partitions)
        last_epoch = await _require_current(session, writer)
        previous = {row.writer for row in rows.values()} - harmless
        if not previous:
            break
        await asyncio.gather(*(fence(session, other) for other in previous))
        harmless |= previous

    # Rewrite each row as it was read, so that a batch that is still on its way never appears.
    rewritten: list[Mutation] = []
    replayed: list[Mutation] = []
    for partition, row in rows.items():
        row.writer, row.epoch = writer, max(row.epoch, last_epoch) + 1
        if row.batch is not None:
            values = writer, encode_value(row.batch), partition
            rewritten.append((Write.LAST_BATCH, row.epoch << EPOCH_BITS, values))
            replayed += row.batch.mutations
    await write_mutations(session, rewritten)
    await set_writer(session, writer, {p: row for p, row in rows.items() if row.batch is None}, 0)
    await _require_current(session, writer)
    await write_mutations(session, replayed)
    return rows


async def set_writer(
    session: CassandraSession, writer: int, rows: dict[int, PartitionRow], sequence: int
) -> None:
    """Change the writer of partitions without a batch. `sequence` orders writes in an epoch."""
    by_timestamp = defaultdict[int, list[int]](list)
    for partition, row in rows.items():
        by_timestamp[row.epoch << EPOCH_BITS | sequence].append(partition)
    writes = [
        (_SET_WRITER, (timestamp, writer, some))
        for timestamp, partitions in by_timestamp.items()
        for some in batched(partitions, _PARTITIONS_PER_REQUEST)
    ]
    for write in writes:
        await session.write(write)


async def _require_current(session: CassandraSession, writer: int) -> int:
    """Return the last epoch, or raise `FencedError`."""
    rows = await session.select(_LAST_EPOCH)
    epoch = rows[0][0] if rows else 0
    if 0 < -writer < epoch:  # Without leases, the later of two concurrent starts wins.
        raise FencedError
    await check_fence(session, writer)
    return epoch


def take_over_all(connection: CassandraConnection) -> None:
    """Fence every writer and apply all last batches, so that the tables no longer change."""
    session, writer = connection.session, -begin_epoch(connection)
    rows = connection.run(take_over(session, writer, range(PARTITIONS)), SCHEMA_TIMEOUT_S)
    checkpoints = [
        checkpoint_mutation(partition, row, 1) for partition, row in rows.items() if row.batch
    ]
    connection.run(write_mutations(session, checkpoints), SCHEMA_TIMEOUT_S)


def checkpoint_mutation(partition: int, row: PartitionRow, sequence: int) -> Mutation:
    """Return the mutation that stores a partition's totals, and erases its last batch."""
    values = row.writer, encode_value(row.checkpoint), b"", partition
    return Write.CHECKPOINT, row.epoch << EPOCH_BITS | sequence, values


def begin_epoch(connection: CassandraConnection, first: int = MAX_ID, last_at: int = 0) -> int:
    """Return an epoch above `last_at` and every timestamp so far. Later takeovers exceed it.

    Only the first format reads `first`, the epoch's first row in its `changes` table. Raises
    `StorageOpenError`.
    """
    used = last_at >> EPOCH_BITS
    for row in _decode_rows(connection.all(_PARTITIONS), range(PARTITIONS)).values():
        used = max(used, row.epoch, row.checkpoint.timestamp >> EPOCH_BITS)
    for _ in range(_MAX_ATTEMPTS):
        epoch: int = max([used, *(last for (last,) in connection.all(_LAST_EPOCH))]) + 1
        insert = "INSERT INTO {}.epochs (log, epoch, first) VALUES (0, ?, ?) IF NOT EXISTS"
        if connection.all(insert, (epoch, first))[0][0]:
            return epoch
    raise StorageOpenError(
        f"Another Hearth is starting with {connection.location.name} at the same time."
    )


def superseded_error(connection: CassandraConnection) -> SupersededDataError:
    """Return the error for data that another copy has replaced in a keyspace."""
    return SupersededDataError(
        f"Another data directory has taken over the messages in {connection.location.name}, or this"
        " data went back to an earlier state. Its accounts, bans and permissions may be outdated,"
        " so start Hearth with the newest data. To keep this data instead, stop the other server,"
        " and run `hearth admin confirm-data` here. The messages of channels that are missing here"
        " then stay hidden."
    )


class StartupHistory:
    """A data directory's recent startup IDs, in a file that backups exclude.

    The keyspace stores the latest startup ID. If that is not in the list, another data directory
    has taken over the messages, and has guilds that this one does not know.
    """

    def __init__(self, path: Path) -> None:
        self._path = path

    def check(self, connection: CassandraConnection, last: str | None) -> None:
        """Raise `StorageOpenError` if another data directory has made the start `last`."""
        history = self._read()
        if last is not None and history and last not in history:
            raise superseded_error(connection)

    def add(self, last: str | None) -> str:
        """Store the ID of a new start durably, and return it.

        `last` is the start in the keyspace. If this start fails before the keyspace has its ID, the
        next one finds `last` there again.
        """
        id = secrets.token_hex(8)
        others = [entry for entry in self._read() if entry != last][2 - _HISTORY_SIZE :]
        starts = [*others, id] if last is None else [last, *others, id]
        write_atomically(self._path, "".join(f"{start}\n" for start in starts).encode())
        return id

    def _read(self) -> list[str]:
        content = read_or_empty(self._path)
        if self._path.exists() and not re.fullmatch(rb"([0-9a-f]{16}\n)+", content):
            raise StorageOpenError(
                f"{self._path} is damaged. If no other data directory has used this server's"
                " keyspace, delete the file."
            )
        return content.decode().split()
