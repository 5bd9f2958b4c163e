"""The tables of the message log, and everything that is read from them."""

import errno
import logging
import os
import struct
from collections.abc import Callable
from itertools import islice, starmap, takewhile
from pathlib import Path
from typing import Any

import lmdb

from hearth.core.models.messages import Message
from hearth.core.ports.failures import Unusable
from hearth.core.ports.message_log import JournalRow
from hearth.core.record import BadRecord, verify
from hearth.store.messages import journal
from hearth.store.messages.attached import AttachedTables
from hearth.store.messages.check import faults
from hearth.store.messages.newest import Newest, seek_last

logger = logging.getLogger(__name__)

MAX = (1 << 64) - 1
"""The greatest number that a part of a key can have."""

_FORMAT = b"1"

_NAMES = (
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


class UnknownFormat(Unusable):
    """A later version of Hearth wrote the log in another format."""


class Tables:
    """The open LMDB environment of a message log.

    messages    channel ID, message ID   the record behind its checksum (`core.record`)
    journal     row number               the changes of one transaction
    nonces      nonce                    message ID, when it expires
    purged      channel ID               nothing; the channel's messages were deleted at once
    meta        "format"                 the format of all tables

    `AttachedTables` has pins and reactions, `Newest` the last message of each channel. Every method
    may be called in any thread.
    """

    def __init__(
        self, path: Path, map_size_bytes: int, *, sync: bool = True, only_reads: bool = False
    ) -> None:
        """Open or create the log in the directory `path`. Raises `Unusable`.

        With `only_reads`, another process has created the log and writes to it.
        """
        self.path = path
        self.damaged: set[bytes] = set()
        """Keys of the messages that were found damaged since the start."""
        self.found: Callable[[tuple[int, int]], object] = lambda place: None
        """Called in any thread with the channel and the ID of each of these messages."""
        path.mkdir(mode=0o700, parents=True, exist_ok=True)
        try:
            self.env = env = lmdb.open(
                str(path),
                map_size=map_size_bytes,
                max_dbs=16,
                mode=0o600,
                sync=sync,
                metasync=sync,
                readonly=only_reads,
            )
            self.map_size_bytes: int = env.info()["map_size"]
            self._open_tables(write=not only_reads)
        except lmdb.Error as error:
            raise Unusable(_why(error, map_size_bytes)) from error
        if only_reads:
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
            # A handle from a transaction that only reads would end with it.
            for name in _NAMES:
                env.open_db(name, create=False)
        with env.begin(write=write) as txn:
            self.meta = meta = env.open_db(b"meta", txn=txn)
            self.messages = env.open_db(b"messages", txn=txn)
            self.journal = env.open_db(b"journal", txn=txn)
            self.nonces = env.open_db(b"nonces", txn=txn)
            self.purged = env.open_db(b"purged", txn=txn)
            self.attached = AttachedTables(env, txn)
            found = txn.get(b"format", _FORMAT, db=meta)
            if found == _FORMAT:
                if write:
                    txn.put(b"format", _FORMAT, db=meta)
                self.newest = Newest(env, txn, self.messages, journal.last(txn, self.journal))
        if found != _FORMAT:
            env.close()
            raise UnknownFormat(f"{self.path} has format {found.decode()}; this Hearth reads 1.")

    def named(self) -> dict[bytes, Any]:
        """Return the handles of all tables but `meta`, by name."""
        return {
            b"messages": self.messages,
            b"journal": self.journal,
            b"nonces": self.nonces,
            b"purged": self.purged,
            b"newest": self.newest.table,
            **self.attached.named(),
        }

    # Messages

    def get(self, key: bytes) -> bytes | None:
        """Return the record under `key`; None if there is none, or a damaged one."""
        with self.env.begin() as txn:
            stored = txn.get(key, db=self.messages)
        return None if stored is None else self.sound(key, stored)

    def get_many(self, keys: list[bytes]) -> list[bytes]:
        """Return the records under `keys`, without missing and damaged ones."""
        with self.env.begin() as txn, txn.cursor(self.messages) as cursor:
            found = cursor.getmulti(keys)
        try:
            return list(starmap(verify, found))
        except BadRecord:
            return [record for each in found if (record := self.sound(*each)) is not None]

    def page_down(self, channel_id: int, limit: int, top: int) -> list[bytes]:
        """Return the newest records with IDs up to `top`, newest first."""
        low = _pack(channel_id, 0)
        records: list[bytes] = []
        if top < 0:
            return records
        with self.env.begin() as txn, txn.cursor(self.messages) as cursor:
            if seek_last(cursor, _pack(channel_id, min(top, MAX))):
                for key, stored in cursor.iterprev():
                    if key < low or len(records) == limit:
                        break
                    try:
                        records.append(verify(key, stored))
                    except BadRecord as error:
                        self._report(key, error)
        return records

    def page_up(self, channel_id: int, limit: int, after: int) -> list[bytes]:
        """Return the oldest records with IDs above `after`, newest first."""
        end = _pack(channel_id, MAX)
        records: list[bytes] = []
        if after >= MAX:
            return records
        with self.env.begin() as txn, txn.cursor(self.messages) as cursor:
            if cursor.set_range(_pack(channel_id, max(after + 1, 0))):
                for key, stored in cursor.iternext():
                    if key > end or len(records) == limit:
                        break
                    try:
                        records.append(verify(key, stored))
                    except BadRecord as error:
                        self._report(key, error)
        records.reverse()
        return records

    def count_up(self, channel_id: int, after: int, most: int) -> tuple[int, int]:
        """Return the number of messages with IDs above `after`, at most `most`, and the last ID.

        This reads keys only, which takes about a microsecond for each message.
        """
        if after >= MAX:
            return 0, after
        end = _pack(channel_id, MAX)
        keys: list[bytes] = []
        with self.env.begin() as txn, txn.cursor(self.messages) as cursor:
            if cursor.set_range(_pack(channel_id, max(after + 1, 0))):
                following = islice(cursor.iternext(values=False), most)
                keys = list(takewhile(end.__ge__, following))
        return len(keys), message_key.unpack(keys[-1])[1] if keys else after

    def sound(self, key: bytes, stored: bytes) -> bytes | None:
        """Return the record that is stored under `key`. Log a damaged one, and return None."""
        try:
            return verify(key, stored)
        except BadRecord as error:
            self._report(key, error)
            return None

    def _report(self, key: bytes, error: BadRecord) -> None:
        """Log a damaged record once."""
        if key not in self.damaged:
            self.damaged.add(key)
            is_message = len(key) == message_key.size
            channel_id, id = message_key.unpack(key) if is_message else (key.hex(), "")
            logger.error("damaged message channel=%s id=%s reason=%s", channel_id, id, error)
            if is_message:
                self.found(message_key.unpack(key))

    # Everything else

    def nonce(self, key: bytes, wall_ms: int) -> int | None:
        """Return the ID of the message that was created under a nonce, until it expires."""
        with self.env.begin() as txn:
            found = txn.get(key, db=self.nonces)
        if found is None:
            return None
        id, expires_ms = message_key.unpack(found)
        return id if wall_ms < expires_ms else None

    def rows(self, after: int, limit: int, entries: int | None = None) -> list[JournalRow]:
        """Return up to `limit` journal rows after row `after`, until they exceed `entries`."""
        rows: list[JournalRow] = []
        seen = 0
        with self.env.begin() as txn:
            for row in islice(journal.rows(txn, self.journal, after), max(limit, 0)):
                rows.append(row)
                seen += len(row.entries)
                if entries is not None and seen > entries:
                    break
        return rows

    def greatest_id(self) -> int:
        """Return the greatest ID, by the end of the journal or by the newest messages."""
        with self.env.begin() as txn:
            created = journal.created_last(txn, self.journal)
            return created or max(self.newest.all(txn).values(), default=0)

    def check(self, decode: Callable[[bytes], Message], tail_rows: int) -> list[str]:
        """Return a sentence for each fault in any table."""
        with self.env.begin() as txn:
            with txn.cursor(self.messages) as cursor:
                for key, stored in cursor.iternext():
                    self.sound(key, stored)
            tables = self.messages, self.journal, self.purged
            found = [*faults(txn, *tables, decode, tail_rows), *self.newest.faults(txn)]
            return [*found, *self.attached.faults(txn, self.messages)]


def _why(error: lmdb.Error, map_size_bytes: int) -> str:
    """Return why LMDB cannot open the log, and what to do."""
    if error.code == errno.ENOMEM:
        return (
            "The message log cannot be opened: the system does not allow an address space of"
            f" map_size_bytes = {map_size_bytes} ([storage]). Set a smaller value, or raise the"
            " limit (`ulimit -v`, or LimitAS of systemd)."
        )
    if isinstance(error, lmdb.MapFullError):
        return (
            f"The message log cannot be opened: map_size_bytes = {map_size_bytes} ([storage]) is"
            " too small. Set a larger value."
        )
    return f"The message log cannot be opened: {error}."
