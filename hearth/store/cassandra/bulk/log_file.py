"""Reads and writes whole messages in an LMDB log of any version, without opening it as a log."""

import struct
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from typing import Any

import lmdb

from hearth.core.ids import MAX_ID
from hearth.core.messages.log import JournalRow
from hearth.core.messages.log_rules import Tally
from hearth.store.cassandra.bulk.content import Content, ContentHash, MessageKey, Pins, digest
from hearth.store.messages import journal
from hearth.store.messages.lmdb_format import open_lmdb
from hearth.store.messages.tables import message_key

BATCH_MESSAGES, BATCH_BYTES = 2_000, 4 << 20
"""Limits of a read transaction. A long one would make a running server's file grow."""

_TABLES = "messages", "tallies", "marks", "pins", "journal", "nonces"

_MARK_BYTES = 100

_pair = struct.Struct(">QQ")


class LogFile:
    """The tables that `LogTables` and `MarkTables` describe. The log rebuilds the others."""

    def __init__(self, path: Path, map_size_bytes: int, *, create: bool = False) -> None:
        """Open the log in the directory `path`. Only a new one can be changed."""
        if create:
            path.mkdir(mode=0o700, parents=True)
        self._env = open_lmdb(
            path,
            map_size=map_size_bytes,
            max_dbs=16,
            mode=0o600,
            readonly=not create,
            lock=not create,
            sync=False,
        )
        self._tables: dict[str, Any] = {}
        for name in _TABLES:
            with suppress(lmdb.NotFoundError):  # Early versions have fewer tables.
                self._tables[name] = self._env.open_db(name.encode(), create=create)

    def close(self) -> None:
        """Close the file."""
        self._env.close()

    # Reads

    def count(self) -> int:
        """Return the number of messages."""
        with self._env.begin() as txn:
            return txn.stat(self._tables["messages"])["entries"]

    def get(self, key: MessageKey) -> Content | None:
        """Return a message without its marks."""
        with self._env.begin() as txn:
            value = txn.get(message_key.pack(*key), db=self._tables["messages"])
        return None if value is None else Content(value)

    def batches(self) -> Iterator[dict[MessageKey, Content]]:
        """Yield all messages in the order of their keys."""
        start = b""
        while batch := self._read_batch(start):
            start = message_key.pack(*next(reversed(batch))) + b"\0"
            yield batch

    def _read_batch(self, start: bytes) -> dict[MessageKey, Content]:
        batch: dict[MessageKey, Content] = {}
        size = 0
        with self._env.begin() as txn:
            marked = (key[: message_key.size] for key, _ in self._rows(txn, "tallies", start))
            next_marked = next(marked, None)
            for key, value in self._rows(txn, "messages", start):
                if len(key) != message_key.size or max(message_key.unpack(key)) > MAX_ID:
                    continue  # No request can reach a corrupt key.
                while next_marked is not None and next_marked < key:
                    next_marked = next(marked, None)
                content = (
                    self._with_marks(txn, key, value) if key == next_marked else Content(value)
                )
                batch[message_key.unpack(key)] = content
                size += len(value) + _MARK_BYTES * len(content.marks)
                if len(batch) == BATCH_MESSAGES or size >= BATCH_BYTES:
                    break
        return batch

    def _with_marks(self, txn: Any, key: bytes, value: bytes) -> Content:
        tallies: list[Tally] = []
        for name, stored in self._children(txn, "tallies", key):
            count, order = _pair.unpack_from(stored)
            tallies.append(Tally(name, count, order, stored[_pair.size :]))
        tallies.sort(key=lambda tally: (tally.order, tally.name))
        marks = sorted(
            (rest[1:-8], int.from_bytes(rest[-8:]), int.from_bytes(at_ms))
            for rest, at_ms in self._children(txn, "marks", key)
        )
        return Content(value, tuple(tallies), tuple(marks))

    def pins(self) -> dict[int, Pins]:
        """Return the pins of existing messages by channel."""
        pins = defaultdict[int, Pins](list)
        with self._env.begin() as txn:
            for key, at_ms in self._rows(txn, "pins"):
                if txn.get(key, db=self._tables["messages"]) is not None:
                    channel_id, id = message_key.unpack(key)
                    pins[channel_id].append((int.from_bytes(at_ms), id))
        return {channel_id: sorted(some, reverse=True) for channel_id, some in pins.items()}

    def journal(self) -> Iterator[JournalRow]:
        """Yield the rows of the journal."""
        with self._env.begin() as txn:
            yield from journal.iter_rows(txn, self._tables["journal"], 0)

    def nonces(self) -> list[tuple[int, int, bytes]]:
        """Return (message ID, expiry, nonce) rows."""
        with self._env.begin() as txn:
            return [(*_pair.unpack(value), nonce) for nonce, value in self._rows(txn, "nonces")]

    def hash(self) -> ContentHash:
        """Read the whole file, and return its hash."""
        total = ContentHash()
        for batch in self.batches():
            for key, content in batch.items():
                total.add_message(key[0], digest(key, content))
        for channel_id, pins in self.pins().items():
            total.add_pins(channel_id, pins)
        return total

    def _rows(self, txn: Any, table: str, start: bytes = b"") -> Iterator[tuple[bytes, bytes]]:
        if table not in self._tables:
            return iter(())
        cursor = txn.cursor(self._tables[table])
        return cursor.iternext() if cursor.set_range(start) else iter(())

    def _children(self, txn: Any, table: str, prefix: bytes) -> list[tuple[bytes, bytes]]:
        """Return the rows under a prefix, without it."""
        rows = takewhile(lambda row: row[0].startswith(prefix), self._rows(txn, table, prefix))
        return [(key[len(prefix) :], value) for key, value in rows]

    # Changes

    def put(self, messages: Mapping[MessageKey, Content | None]) -> None:
        """Replace messages with their marks. None deletes one."""
        tables = self._tables
        with self._env.begin(write=True) as txn:
            for ids, content in sorted(messages.items()):
                key = message_key.pack(*ids)
                if txn.get(key, db=tables["messages"]) is not None:
                    self._delete(txn, key)
                if content is None:
                    continue
                txn.put(key, content.value, db=tables["messages"])
                for tally in content.tallies:
                    value = _pair.pack(tally.count, tally.order) + tally.label
                    txn.put(key + tally.name, value, db=tables["tallies"])
                for name, user_id, at_ms in content.marks:
                    mark = b"%b%c%b%b" % (key, len(name), name, user_id.to_bytes(8))
                    txn.put(mark, at_ms.to_bytes(8), db=tables["marks"])

    def delete_channel(self, channel_id: int) -> None:
        """Delete a channel's messages, marks and pins."""
        with self._env.begin(write=True) as txn:
            self._delete(txn, channel_id.to_bytes(8))

    def _delete(self, txn: Any, prefix: bytes) -> None:
        for name in ("messages", "tallies", "marks", "pins"):
            with txn.cursor(self._tables[name]) as cursor:
                cursor.set_range(prefix)
                while cursor.key().startswith(prefix):
                    cursor.delete()

    def put_pins(self, pins: Mapping[int, Pins]) -> None:
        """Add pins."""
        with self._env.begin(write=True) as txn:
            for channel_id, some in pins.items():
                for at_ms, id in some:
                    key = message_key.pack(channel_id, id)
                    txn.put(key, at_ms.to_bytes(8), db=self._tables["pins"])

    def append_row(self, entries: Iterable[tuple[int, int, int]]) -> int:
        """Add a row to the journal, and return its number."""
        with self._env.begin(write=True) as txn:
            return journal.append(txn, self._tables["journal"], [*entries])

    def flush(self) -> None:
        """Make all changes durable."""
        self._env.sync(True)
