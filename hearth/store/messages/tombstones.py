"""A file beside the log that lists what was deleted or replaced, by ID.

A repair takes rows from backups and from unused pages, and must not bring back what has been
deleted or edited since. The journal can't prove that alone: it is trimmed, and shares the log's
damage. This file follows the journal, and catches up with it after a crash.
"""

import logging
import os
import struct
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple
from zlib import crc32

from hearth.core.messages.log import REMOVALS, EntryKind, JournalRow, LogEntry
from hearth.core.messages.record import CorruptRecordError, decode_record
from hearth.store.filesystem import read_or_empty
from hearth.store.messages.marks import mark_prefix
from hearth.util.atomic_write import write_atomically

logger = logging.getLogger(__name__)

TOMBSTONES_FILE = "tombstones"

RECORDED_KINDS = REMOVALS | {EntryKind.UPDATE, EntryKind.RESTORE}

PURGE = 100
"""A channel's messages were deleted."""
START = 101
"""The file lists all changes after this row."""
CHECKPOINT = 102
"""The file has caught up with this row."""
COMPACTION = 103
"""The log has no unused page from before this row."""

MAX_FILE_BYTES = 16 << 20
"""Room for half a million changes. Beyond it, a start or a compaction drops the older half."""

_CHECKPOINT_ROWS = 1_000
"""A start after a crash reads up to this many journal rows."""

_ENTRY = struct.Struct(">7sB16sI")
_ENTRY_BYTES = _ENTRY.size + 4
"""Each entry ends with its CRC-32."""
_key = struct.Struct(">QQ")


class Tombstone(NamedTuple):
    """A change in a journal row. `kind` is an `EntryKind`, or one of the constants above.

    `checksum` is the new record's version, the CRC-32 of a removed mark or a cleared name, or 0.
    """

    row: int
    kind: int
    key: bytes = b""
    checksum: int = 0


class TombstoneWriter:
    """Appends to the file. An error never fails a write to the log: the next call tries again."""

    def __init__(self, folder: Path, *, sync: bool) -> None:
        self._path = folder / TOMBSTONES_FILE
        self._sync = sync
        self._unwritten = b""
        self._size = 0
        self._row = 0
        self._written_row = 0
        self._covered_row = 0
        """After `resume`, the file lists all changes up to this row, even if the row is lost."""

    def resume(self, last_row: int) -> int:
        """Continue the file of a log whose journal ends at `last_row`. Return the row it knows."""
        last = self._read_last()
        # A file that is ahead belongs to another log, as after a rollback.
        if last is None or last.row > last_row:
            self._size = 0
            self._covered_row = 0
            with suppress(OSError):  # A new file leaves a bad block behind.
                self._path.unlink()
            self._append([Tombstone(0, START)])
        else:
            self._written_row = self._row = last.row
            # Rows without a tombstone leave no entry until the next checkpoint.
            self._covered_row = last.row + _CHECKPOINT_ROWS
            if last.kind < START:  # A crash may have cut this row short.
                self._row = max(last.row - 1, 0)
        return self._row

    def catch_up(self, rows: Iterable[JournalRow]) -> None:
        """Add the journal rows that follow the result of `resume`."""
        tombstones: list[Tombstone] = []
        for row in rows:
            is_lost = not row.entries
            if is_lost and row.n > self._covered_row:
                tombstones.append(Tombstone(row.n, START))
            elif row.n != self._row + 1:
                tombstones.append(Tombstone(row.n - 1, START))
            missed = list_tombstones(row)
            if missed and row.n > self._written_row:  # The file has lost its end.
                self._covered_row = 0
            tombstones += missed
            self._row = row.n
        if tombstones:
            self._append([*tombstones, Tombstone(self._row, CHECKPOINT)])
        self._drop_oldest()

    def add_row(self, row: int, entries: list[tuple[bytes, LogEntry]]) -> None:
        """Add a committed row, given its entries of `RECORDED_KINDS` with their keys."""
        self._row = row
        if entries:
            # Link previews make edits frequent, so only a deletion waits for the disk.
            self._append(
                [Tombstone(row, entry.kind, key, _checksum(key, entry)) for key, entry in entries],
                durable=any(entry.kind is EntryKind.DELETE for _, entry in entries),
            )
        elif row - self._written_row >= _CHECKPOINT_ROWS:
            self.checkpoint()

    def add_purge(self, channel_id: int) -> None:
        """Record that a channel's messages were deleted."""
        self._append([Tombstone(self._row, PURGE, _key.pack(channel_id, 0))], durable=True)

    def add_compaction(self, row: int) -> None:
        """Record that the log is a new file, whose copying began at a journal row."""
        self._append([Tombstone(row, COMPACTION), Tombstone(self._row, CHECKPOINT)])
        self._drop_oldest()

    def checkpoint(self) -> None:
        """Spare the next start from catching up."""
        if self._row != self._written_row or self._unwritten:
            self._append([Tombstone(self._row, CHECKPOINT)])

    def _append(self, tombstones: list[Tombstone], *, durable: bool = False) -> None:
        was_failing = bool(self._unwritten)
        self._unwritten += b"".join(map(_encode, tombstones))
        self._written_row = self._row
        try:
            flags = os.O_WRONLY | os.O_CREAT | (0 if self._size else os.O_TRUNC)
            with os.fdopen(os.open(self._path, flags, 0o600), "wb") as file:
                file.seek(self._size)
                file.write(self._unwritten)
                file.flush()
                if durable and self._sync:
                    os.fdatasync(file)
        except OSError as error:
            if not was_failing:
                logger.warning("tombstones not written reason=%s", error.strerror)
            return
        self._size += len(self._unwritten)
        self._unwritten = b""

    def _read_last(self) -> Tombstone | None:
        """Return the last intact entry, and continue writing after it."""
        with suppress(OSError), self._path.open("rb") as file:
            count = os.fstat(file.fileno()).st_size // _ENTRY_BYTES
            for index in reversed(range(count)):
                file.seek(index * _ENTRY_BYTES)
                if (last := _decode(file.read(_ENTRY_BYTES))) is not None:
                    self._size = file.tell()
                    os.truncate(self._path, self._size)
                    return last
        return None

    def _drop_oldest(self) -> None:
        if self._size <= MAX_FILE_BYTES:
            return
        try:
            kept = self._path.read_bytes()[self._size - MAX_FILE_BYTES // 2 : self._size]
            write_atomically(self._path, kept)
        except OSError as error:
            logger.warning("tombstones not trimmed reason=%s", error.strerror)
        else:
            self._size = len(kept)


def list_tombstones(row: JournalRow) -> list[Tombstone]:
    """Return the tombstones of a journal row, which has no checksums."""
    return [
        Tombstone(row.n, kind, _key.pack(channel_id, id))
        for kind, channel_id, id in row.entries
        if kind in RECORDED_KINDS
    ]


def read_tombstones(folder: Path) -> Iterator[Tombstone | None]:
    """Yield a log's tombstones in order, and None for each damaged one."""
    content = read_or_empty(folder / TOMBSTONES_FILE)
    for end in range(_ENTRY_BYTES, len(content) + 1, _ENTRY_BYTES):
        yield _decode(content[end - _ENTRY_BYTES : end])


def was_deleted(folder: Path, key: bytes) -> bool:
    """Return whether a message has been deleted, and not restored."""
    content = read_or_empty(folder / TOMBSTONES_FILE)
    deleted_at = content.rfind(bytes([EntryKind.DELETE]) + key)
    return deleted_at > content.rfind(bytes([EntryKind.RESTORE]) + key)


def _checksum(key: bytes, entry: LogEntry) -> int:
    if entry.value is not None:
        return get_version(entry.value)
    if entry.kind is EntryKind.UNMARK:
        return crc32(mark_prefix(key, entry.name) + entry.user_id.to_bytes(8))
    if entry.kind is EntryKind.CLEAR:
        return crc32(entry.name)
    return 0


def get_version(record: bytes) -> int:
    """Return a number that tells a message's versions apart.

    It outlasts the message, so it ignores the text: a checksum would confirm a guess at it.
    """
    try:
        message = decode_record(record)
    except CorruptRecordError:
        return 0
    facts = len(record), message.edited_at_ms or 0, message.author_id, message.flags
    return crc32(b"%d %d %d %d" % facts)


def _encode(tombstone: Tombstone) -> bytes:
    body = _ENTRY.pack(tombstone.row.to_bytes(7), *tombstone[1:])
    return body + crc32(body).to_bytes(4)


def _decode(entry: bytes) -> Tombstone | None:
    body = entry[: _ENTRY.size]
    if entry[_ENTRY.size :] != crc32(body).to_bytes(4):
        return None
    row, *rest = _ENTRY.unpack(body)
    return Tombstone(int.from_bytes(row), *rest)
