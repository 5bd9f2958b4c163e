"""Makes a keyspace equal to a log file, writing only what differs.

A local *ledger* holds the hash of each message as read back from the keyspace. An interrupted
load, or one whose source has changed meanwhile, skips the messages whose hash still matches.
"""

import secrets
import shutil
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import count, groupby, takewhile
from pathlib import Path

import lmdb
from msgspec.structs import replace

from hearth.core.batches import batched
from hearth.core.cluster.partitions import partition_of
from hearth.core.ids import MAX_ID
from hearth.core.messages.log import EntryKind, JournalRow
from hearth.store.cassandra.bulk.content import (
    Content,
    ContentHash,
    CopyResult,
    MessageKey,
    MismatchError,
    digest,
)
from hearth.store.cassandra.bulk.journals import read_aggregates, split_journal
from hearth.store.cassandra.bulk.log_file import BATCH_MESSAGES, LogFile
from hearth.store.cassandra.bulk.requests import write_all, write_each
from hearth.store.cassandra.bulk.scan import read_heads, read_messages, read_states, scan_keys
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.fencing import begin_epoch
from hearth.store.cassandra.tables import (
    BUCKET_BITS,
    EPOCH_BITS,
    MAX_BLOCK_IDS,
    NO_WRITER,
    SEGMENT_BITS,
    AuthorBucket,
    Checkpoint,
    Mutation,
    Write,
    author_bucket,
    decode_ids,
    encode_blocks,
    encode_value,
    reply_target,
    slot_of,
)
from hearth.store.messages.tables import message_key
from hearth.store.sql.database import SqlConnection

ProgressCallback = Callable[[int], None]
"""Called after each batch with the number of messages so far."""

_HASH_BYTES = 16
"""In the ledger, a reply's hash is followed by its target, from which the index is built."""

_UNVERIFIED = b"?"
"""The ledger's entry for a message that may be partly written."""

_DELETE_MARKS = "DELETE FROM {}.marks USING TIMESTAMP ? WHERE channel_id = ? AND id = ?"

_INDEX_TABLES = {
    "message_ids": ("channel_id",),
    "channels": ("channel_id",),
    "heads": ("part",),
    "journal": ("part", "segment"),
}
"""The tables that `complete` rewrites, with their partition keys."""


class KeyspaceLoader:
    """One run of a load. Methods raise `StorageOpenError` and `StorageUnavailableError`."""

    def __init__(
        self, connection: CassandraConnection, ledger: Path, token: str, map_size_bytes: int
    ) -> None:
        """`token` is the one that the keyspace remembers from the last run.

        The ledger is valid only with it, because someone else may have loaded the keyspace since.
        """
        self.connection = connection
        self.timestamps = count(begin_epoch(connection) << EPOCH_BITS)
        self.is_resumed = token.isalnum() and (ledger / token).is_dir()
        self.token = token if self.is_resumed else secrets.token_hex(16)
        if not self.is_resumed:
            shutil.rmtree(ledger, ignore_errors=True)
            ledger.mkdir(mode=0o700)
            (ledger / self.token).mkdir(mode=0o700)
        self._ledger = lmdb.open(
            str(ledger / self.token), map_size=map_size_bytes, mode=0o600, lock=False
        )

    def close(self) -> None:
        """Close the ledger."""
        self._ledger.close()

    def sync(self, file: LogFile, on_progress: ProgressCallback) -> ContentHash:
        """Copy records and marks, and return their hash. A server may be writing to the file."""
        total, start = ContentHash(), (0, 0)
        for batch in file.batches():
            last = next(reversed(batch))
            known = {key: value[:_HASH_BYTES] for key, value in self._read_ledger(start, last)}
            hashes = {key: digest(key, content) for key, content in batch.items()}
            changed = {key: batch[key] for key in batch if known.get(key) != hashes[key]}
            self._delete(known.keys() - batch.keys())
            if changed:
                self._clear_marks(known.keys() & changed.keys())
                hashes |= self._store(changed)
            for key, value in hashes.items():
                total.add_message(key[0], value)
            start = last[0], last[1] + 1
            on_progress(total.messages)
        self._delete([key for key, _ in self._read_ledger(start)])
        return total

    def _store(self, messages: dict[MessageKey, Content]) -> dict[MessageKey, bytes]:
        """Write messages, read them back, and return their hashes."""
        self._write_ledger(dict.fromkeys(messages, _UNVERIFIED))
        stored = read_messages(self.connection, messages)
        timestamp, authors = next(self.timestamps), set[AuthorBucket]()
        mutations: list[Mutation] = []
        targets: dict[MessageKey, bytes] = {}
        for key, content in messages.items():
            old, message = stored.get(key), content.decode(key)
            # A flipped bit on this disk must not replace an intact record.
            if message is None and old is not None and (message := old.decode(key)):
                messages[key] = replace(content, value=old.value)
            buckets = {author_bucket(mark[1], *key, is_mark=True) for mark in content.marks}
            if message is not None:
                buckets.add(author_bucket(message.author_id, *key, is_mark=False))
            authors |= buckets
            if target := reply_target(message):
                targets[key] = target.to_bytes(8)
            mutations += [(Write.AUTHORED, timestamp, (True, *bucket, *key)) for bucket in buckets]
            mutations.append((Write.LOCATION, timestamp, (True, slot_of(key[1]), *key)))
            mutations += _diff(key, old, messages[key], timestamp)
        mutations += [(Write.AUTHOR, timestamp, (True, *author)) for author in authors]
        write_all(self.connection, mutations)
        written = [key for key, content in messages.items() if stored.get(key) != content]
        stored |= read_messages(self.connection, written)
        for key in written:
            if stored.get(key) != messages[key]:
                raise MismatchError(key[0])
        hashes = {key: digest(key, content) for key, content in stored.items()}
        self._write_ledger({key: value + targets.get(key, b"") for key, value in hashes.items()})
        return hashes

    def _delete(self, keys: Iterable[MessageKey]) -> None:
        for some in batched(keys, BATCH_MESSAGES):
            self._clear_marks(some)
            timestamp = next(self.timestamps)
            rows = ((channel_id, id >> BUCKET_BITS, [id]) for channel_id, id in some)
            write_all(self.connection, ((Write.DELETE_MESSAGES, timestamp, row) for row in rows))
            self._write_ledger(dict.fromkeys(some))

    def _clear_marks(self, keys: Iterable[MessageKey]) -> None:
        """Delete all marks of messages. Reads miss those whose tally was never written."""
        timestamp, entries = next(self.timestamps), dict.fromkeys(keys, _UNVERIFIED)
        self._write_ledger(entries)
        write_each(self.connection, ([(_DELETE_MARKS, (timestamp, *key))] for key in entries))

    def _read_ledger(
        self, first: MessageKey = (0, 0), last: MessageKey = (MAX_ID, MAX_ID)
    ) -> Iterator[tuple[MessageKey, bytes]]:
        end = message_key.pack(*last)
        with self._ledger.begin() as txn, txn.cursor() as cursor:
            if cursor.set_range(message_key.pack(*first)):
                for key, value in takewhile(lambda row: row[0] <= end, cursor.iternext()):
                    yield message_key.unpack(key), value

    def _write_ledger(self, hashes: Mapping[MessageKey, bytes | None]) -> None:
        with self._ledger.begin(write=True) as txn:
            for key, value in hashes.items():
                if value is None:
                    txn.delete(message_key.pack(*key))
                else:
                    txn.put(message_key.pack(*key), value)

    def complete(
        self,
        file: LogFile,
        sql: SqlConnection,
        on_progress: ProgressCallback,
        journals: Iterable[tuple[int, JournalRow]] | None = None,
    ) -> CopyResult:
        """Copy everything from an idle file, and verify the keyspace.

        The cursors in `sql` are converted, unless the `journals` of another keyspace are given.
        """
        expected = self.sync(file, on_progress)
        for channel_id, pins in file.pins().items():
            expected.add_pins(channel_id, pins)
        self._clear_index()
        aggregates = read_aggregates(sql)
        rows = split_journal(file, sql, aggregates) if journals is None else journals
        write_all(self.connection, self._build_index(file, aggregates, rows))
        return expected.verify(self._read_back())

    def _clear_index(self) -> None:
        """Delete what an earlier run has built. Unlike TRUNCATE, this needs only a quorum."""
        timestamp = next(self.timestamps)
        for table, key in _INDEX_TABLES.items():
            where = " AND ".join(f"{column} = ?" for column in key)
            delete = f"DELETE FROM {{}}.{table} USING TIMESTAMP ? WHERE {where}"  # noqa: S608
            # In Cassandra 5.0.5, DISTINCT fails on a live row inside a range tombstone.
            select = f"SELECT {', '.join(key)} FROM {{}}.{table}"  # noqa: S608
            for page in self.connection.pages(select):
                write_each(self.connection, ([(delete, (timestamp, *row))] for row in {*page}))

    def _build_index(
        self,
        file: LogFile,
        aggregates: Mapping[int, int],
        journals: Iterable[tuple[int, JournalRow]],
    ) -> Iterator[Mutation]:
        at, pins, wall_ms = next(self.timestamps), file.pins(), time.time() * 1000
        counts, max_ids, ends = Counter[int](), Counter[int](), Counter[int]()
        trimmed: dict[int, int] = {}
        for channel_id, rows in groupby(self._read_ledger(), lambda row: row[0][0]):
            # The server purges the channels that SQL lacks, in whichever partition they are.
            aggregate_id = aggregates.get(channel_id, channel_id)
            partition, last_id = partition_of(aggregate_id), 0
            entries = ((key[1], int.from_bytes(value[_HASH_BYTES:])) for key, value in rows)
            for start, block in encode_blocks(entries, MAX_BLOCK_IDS):
                yield Write.BLOCK, at, (block, channel_id, start)
                ids = decode_ids(block)
                counts[partition] += len(ids)
                last_id = ids[-1]
            max_ids[partition] = max(max_ids[partition], last_id)
            head = partition, aggregate_id, channel_id
            yield Write.CHANNEL, at, (aggregate_id, True, channel_id)
            yield Write.HEAD, at, (last_id, *head)
            if channel_id in pins:
                yield Write.PINS, at, (encode_value(pins[channel_id]), *head)
        for partition, row in journals:
            n = ends[partition] = row.n
            trimmed.setdefault(partition, n - 1)
            created = (id for kind, _, id in row.entries if kind == EntryKind.CREATE)
            max_ids[partition] = max([max_ids[partition], *created])
            yield Write.JOURNAL, at, (encode_value(row.entries), partition, n >> SEGMENT_BITS, n)
        yield from ((Write.NONCE, at, nonce) for nonce in file.nonces() if nonce[1] > wall_ms)
        for part, state in read_states(self.connection).items():
            if part in max_ids or state.checkpoint != Checkpoint():
                new = Checkpoint(ends[part], trimmed.get(part, 0), counts[part], max_ids[part], at)
                yield Write.CHECKPOINT, at, (NO_WRITER, encode_value(new), b"", part)

    def _read_back(self) -> ContentHash:
        """Return the hash of the messages that a server would find."""
        total, heads = ContentHash(), read_heads(self.connection)
        with self._ledger.begin() as txn:
            for keys in scan_keys(self.connection, heads):
                for key in keys:
                    value = txn.get(message_key.pack(*key)) or _UNVERIFIED
                    total.add_message(key[0], value[:_HASH_BYTES])
        for channel_id, head in heads.items():
            total.add_pins(channel_id, head.pins)
        return total


def _diff(key: MessageKey, old: Content | None, new: Content, at: int) -> Iterator[Mutation]:
    """Yield the mutations that turn one message into another."""
    row = key[0], key[1] >> BUCKET_BITS, key[1]
    if old is None or old.value != new.value:
        yield Write.RECORD, at, (new.value, *row)
    old = old or Content(b"")
    if old.tallies != new.tallies:
        yield Write.TALLIES, at, (encode_value(new.tallies) if new.tallies else b"", *row)
    if old.marks != new.marks:
        for mark in {mark[:2] for mark in old.marks} - {mark[:2] for mark in new.marks}:
            yield Write.DELETE_MARK, at, (*key, *mark)
        for name, user_id, at_ms in new.marks:
            yield Write.MARK, at, (at_ms, *key, name, user_id)
