"""The message log's LMDB tables and low-level reads."""

import errno
import logging
import os
import struct
from collections.abc import Callable
from contextlib import suppress
from itertools import islice, starmap, takewhile
from pathlib import Path
from typing import Any

import lmdb

from hearth.core.messages.log import JournalRow
from hearth.core.messages.record import CorruptRecordError, verify_checksum
from hearth.core.ports.errors import StorageOpenError
from hearth.store.messages import journal
from hearth.store.messages.channel_heads import ChannelHeads, seek_last
from hearth.store.messages.check import check_integrity
from hearth.store.messages.gaps import GAPS_KEY, KeyRanges, decode_gaps
from hearth.store.messages.lmdb_format import open_lmdb
from hearth.store.messages.marks import MarkTables
from hearth.store.messages.residency import FileMapping
from hearth.store.messages.swap import DATA_FILE
from hearth.store.suspicion import DAMAGE_ERRORS, report_suspicion

logger = logging.getLogger(__name__)

MAX_UINT64 = (1 << 64) - 1
"""The greatest number that a part of a key can have."""

MAX_READERS = 2048
"""LMDB's default of 126 is too few for a reload of 64 workers. A slot takes 64 bytes."""

_FORMAT = b"1"

_TABLE_NAMES = (
    b"meta",
    b"messages",
    b"journal",
    b"nonces",
    b"purged",
    b"pins",
    b"tallies",
    b"marks",
    b"newest",
)

message_key = struct.Struct(">QQ")
"""The key of a message: channel ID, message ID."""

_pack = message_key.pack


class UnknownLogFormatError(StorageOpenError):
    """A later version of Hearth wrote the log in another format."""


class LogTables:
    """The open LMDB environment of a message log.

    messages    channel ID, message ID   the record behind its checksum (`core.messages.record`)
    journal     row number               the changes of one transaction
    nonces      nonce                    message ID, when it expires
    purged      channel ID               nothing; the channel's messages were deleted at once
    meta        "format"                 the format of all tables
                "gaps"                   what damage has cost (`gaps.py`)

    `MarkTables` has pins and reactions, `ChannelHeads` the last message of each channel. Every
    method may be called in any thread.
    """

    def __init__(
        self, path: Path, map_size_bytes: int, *, sync: bool = True, read_only: bool = False
    ) -> None:
        """Open or create the log in the directory `path`. Raises `StorageOpenError`.

        With `read_only`, another process has created the log and writes to it.
        """
        self.path = path
        self.damaged: set[bytes] = set()
        """Keys of the messages that were found corrupt since the start."""
        self.on_damaged: Callable[[tuple[int, int]], object] = lambda key: None
        """Called in any thread with the channel and the ID of each of these messages."""
        path.mkdir(mode=0o700, parents=True, exist_ok=True)
        try:
            self.env = env = open_lmdb(
                path,
                map_size=map_size_bytes,
                max_dbs=16,
                max_readers=MAX_READERS,
                mode=0o600,
                sync=sync,
                metasync=sync,
                readonly=read_only,
            )
            self.map_size_bytes: int = env.info()["map_size"]
            self._open_tables(write=not read_only)
        except lmdb.Error as error:
            if isinstance(error, DAMAGE_ERRORS):
                report_suspicion(str(error))
            raise StorageOpenError(_explain_open_error(error, map_size_bytes)) from error
        self.mapping = FileMapping(path / DATA_FILE)
        if read_only:
            return
        # LMDB flushes its files, but not the directories that name them.
        for directory in (path, path.parent):
            descriptor = os.open(directory, os.O_RDONLY)
            try:
                os.fsync(descriptor)
            finally:
                os.close(descriptor)

    def _open_tables(self, *, write: bool) -> None:
        env = self.env
        if not write:
            # A handle opened in a read-only transaction would become invalid when it ends.
            for name in _TABLE_NAMES:
                env.open_db(name, create=False)
        with env.begin(write=write) as txn:
            self.meta = meta = env.open_db(b"meta", txn=txn)
            self.messages = env.open_db(b"messages", txn=txn)
            self.journal = env.open_db(b"journal", txn=txn)
            self.nonces = env.open_db(b"nonces", txn=txn)
            self.purged = env.open_db(b"purged", txn=txn)
            self.marks = MarkTables(env, txn)
            self.gaps = decode_gaps(txn.get(GAPS_KEY, db=meta))
            stored_format = txn.get(b"format", _FORMAT, db=meta)
            if stored_format == _FORMAT:
                if write:
                    txn.put(b"format", _FORMAT, db=meta)
                self.heads = ChannelHeads(
                    env, txn, self.messages, journal.last_row(txn, self.journal)
                )
        if stored_format != _FORMAT:
            env.close()
            raise UnknownLogFormatError(
                f"{self.path} has format {stored_format.decode(errors='replace')}; this version"
                " reads 1. If no newer version has used this data, run `hearth admin repair`."
            )

    def by_name(self) -> dict[bytes, Any]:
        """Return the handles of all tables but `meta`, by name."""
        return {
            b"messages": self.messages,
            b"journal": self.journal,
            b"nonces": self.nonces,
            b"purged": self.purged,
            b"newest": self.heads.table,
            **self.marks.by_name(),
        }

    def release_pages(self) -> None:
        """Shrink the process's resident memory. This must not run concurrently with `env.close`."""
        with suppress(lmdb.Error):
            self.env.info()  # Raises once closed, when the addresses may belong to other memory.
            self.mapping.release()

    # Messages

    def get(self, key: bytes) -> bytes | None:
        """Return the record under `key`; None if there is none, or a corrupt one."""
        with self.env.begin() as txn:
            stored = txn.get(key, db=self.messages)
        return None if stored is None else self.verify_record(key, stored)

    def get_many(self, keys: list[bytes]) -> list[bytes]:
        """Return the records under `keys`, without missing and corrupt ones."""
        with self.env.begin() as txn, txn.cursor(self.messages) as cursor:
            pairs = cursor.getmulti(keys)
        try:
            return list(starmap(verify_checksum, pairs))
        except CorruptRecordError:
            return [record for row in pairs if (record := self.verify_record(*row)) is not None]

    def page_backward(self, channel_id: int, limit: int, top: int) -> list[bytes]:
        """Return the newest records with IDs up to `top`, newest first."""
        low = _pack(channel_id, 0)
        records: list[bytes] = []
        if top < 0:
            return records
        with self.env.begin() as txn, txn.cursor(self.messages) as cursor:
            if seek_last(cursor, _pack(channel_id, min(top, MAX_UINT64))):
                for key, stored in cursor.iterprev():
                    if key < low or len(records) == limit:
                        break
                    try:
                        records.append(verify_checksum(key, stored))
                    except CorruptRecordError as error:
                        self._report_damage(key, error)
        return records

    def page_forward(self, channel_id: int, limit: int, after: int) -> list[bytes]:
        """Return the oldest records with IDs above `after`, newest first."""
        end = _pack(channel_id, MAX_UINT64)
        records: list[bytes] = []
        if after >= MAX_UINT64:
            return records
        with self.env.begin() as txn, txn.cursor(self.messages) as cursor:
            if cursor.set_range(_pack(channel_id, max(after + 1, 0))):
                for key, stored in cursor.iternext():
                    if key > end or len(records) == limit:
                        break
                    try:
                        records.append(verify_checksum(key, stored))
                    except CorruptRecordError as error:
                        self._report_damage(key, error)
        records.reverse()
        return records

    def count_after(self, channel_id: int, after: int, limit: int) -> tuple[int, int]:
        """Return the number of messages with IDs above `after`, at most `limit`, and the last ID.

        This reads keys only, which takes about a microsecond for each message.
        """
        if after >= MAX_UINT64:
            return 0, after
        end = _pack(channel_id, MAX_UINT64)
        keys: list[bytes] = []
        with self.env.begin() as txn, txn.cursor(self.messages) as cursor:
            if cursor.set_range(_pack(channel_id, max(after + 1, 0))):
                following = islice(cursor.iternext(values=False), limit)
                keys = list(takewhile(end.__ge__, following))
        return len(keys), message_key.unpack(keys[-1])[1] if keys else after

    def verify_record(self, key: bytes, stored: bytes) -> bytes | None:
        """Return the record that is stored under `key`. Log a corrupt one, and return None."""
        try:
            return verify_checksum(key, stored)
        except CorruptRecordError as error:
            self._report_damage(key, error)
            return None

    def _report_damage(self, key: bytes, error: CorruptRecordError) -> None:
        """Log a corrupt record once."""
        if key not in self.damaged:
            self.damaged.add(key)
            report_suspicion("A message is damaged.")
            is_message = len(key) == message_key.size
            channel_id, id = message_key.unpack(key) if is_message else (key.hex(), "")
            logger.error("damaged message channel=%s id=%s reason=%s", channel_id, id, error)
            if is_message:
                self.on_damaged(message_key.unpack(key))

    # Everything else

    def find_nonce(self, key: bytes, wall_ms: int) -> int | None:
        """Return the ID of the message that was created under a nonce, until it expires."""
        with self.env.begin() as txn:
            value = txn.get(key, db=self.nonces)
        if value is None:
            return None
        id, expires_ms = message_key.unpack(value)
        return id if wall_ms < expires_ms else None

    def journal_rows(self, after: int, limit: int, entries: int | None = None) -> list[JournalRow]:
        """Return up to `limit` journal rows after row `after`, until they exceed `entries`."""
        rows: list[JournalRow] = []
        seen = 0
        with self.env.begin() as txn:
            for row in islice(journal.iter_rows(txn, self.journal, after), max(limit, 0)):
                rows.append(row)
                seen += len(row.entries)
                if entries is not None and seen > entries:
                    break
        return rows

    def max_id(self) -> int:
        """Return the greatest ID, by the end of the journal or by the newest messages."""
        with self.env.begin() as txn:
            created = journal.max_created_id(txn, self.journal)
            return created or max(self.heads.all(txn).values(), default=0)

    def check(self, tail_rows: int) -> list[str]:
        """Check all tables, and return a message for each problem."""
        gaps = KeyRanges(self.gaps.messages)
        with self.env.begin() as txn:
            with txn.cursor(self.messages) as cursor:
                for key, stored in cursor.iternext():
                    self.verify_record(key, stored)
            tables = self.messages, self.journal, self.purged
            problems = [
                *check_integrity(txn, *tables, gaps, tail_rows),
                *self.heads.check_integrity(txn),
            ]
            return [*problems, *self.marks.check_integrity(txn, self.messages, gaps)]


def _explain_open_error(error: lmdb.Error, map_size_bytes: int) -> str:
    """Return why LMDB cannot open the log, and what to do."""
    if error.code == errno.ENOMEM:
        return (
            "The message log cannot be opened: the system does not allow an address space of"
            f" storage.map_size_bytes = {map_size_bytes}. Set a smaller value, or raise the limit"
            " (`ulimit -v`, or LimitAS in systemd)."
        )
    if isinstance(error, lmdb.MapFullError):
        return (
            f"The message log cannot be opened: storage.map_size_bytes = {map_size_bytes} is too"
            " small. Set a larger value."
        )
    if isinstance(error, DAMAGE_ERRORS):
        return f"The message log cannot be opened: {error}. Run `hearth admin repair`."
    return f"The message log cannot be opened: {error}."
