"""Brings a new message log, and a keyspace in Cassandra, to the content of a server's log.

The new log always says what the keyspace has. So each run copies only the rows that differ, also
after an interruption, and while the server writes.
"""

import hashlib
import shutil
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from struct import Struct as Layout
from typing import Any

import lmdb
import msgspec
from msgspec import Struct

from hearth.core.ports.failures import StorageAway, Unusable
from hearth.store.cassandra.address import parsed
from hearth.store.cassandra.forms import (
    EPOCH_BITS,
    ITEMS,
    MESSAGES,
    NAMES,
    POSITION,
    Changes,
    local_row,
    place_of,
)
from hearth.store.cassandra.line import Line
from hearth.store.cassandra.local_copy import Behind
from hearth.store.cassandra.moving import PIECE_BYTES, TOGETHER, WRITE_S, Sums, add, copy_rest
from hearth.store.cassandra.opening import create_tables, faults, opened, server, update
from hearth.store.cassandra.owners import begin_epoch, renew_lease
from hearth.store.cassandra.settler import Row, write_rows
from hearth.store.free_space import disk_full, free_bytes, meaning
from hearth.store.messages.swap import pinned

_LOOKED = 100_000
"""Maximum rows that one transaction compares. A longer one would make the server's file grow."""

_PAUSES_S = 1.0, 3.0, 10.0
"""Seconds between attempts to reach Cassandra."""

_READERS = 4
"""Partitions that are read at the same time."""

_PARTITION = (
    "SELECT channel_id, id, item, value FROM {}.messages WHERE channel_id = ? AND bucket = ?"
)

STATE = b"move"
"""A table of the new log. It has a hash of each partition as it was read from the keyspace, which
is empty while the partition must be read again."""

_SENT = b"sent"
"""A key of this table. Its value has the keys of the rows that were sent to the keyspace last."""

_partition = Layout(">QQ")

Told = Callable[[str, float], None]
"""Called now and then with the work that is being done, and how much of it is complete (0 to 1)."""


class Copied(Struct, frozen=True):
    """The number of messages and channels, and the hash of all messages on both sides."""

    messages: int
    channels: int
    before: str
    after: str


class Target:
    """An empty keyspace that gets the messages of a server."""

    def __init__(self, address: str, id: str, *, known: str, former: str, continues: bool) -> None:
        """`id` is that of the new data. `known` is the ID of the server's present keyspace, and
        `former` that of a keyspace which it used before an earlier move.

        `continues` says that there is a log with the content of this keyspace. Raises `Unusable`.
        """
        self.id = id
        self.line = line = Line(parsed(address))
        try:
            for text, todo in faults(line):
                raise Unusable(f"{text} {todo}")
            create_tables(line)
            stored = server(line)
            owner = stored.get("id", "")
            if known and owner == known:
                raise Unusable("Both settings files name the same Cassandra keyspace.")
            if owner not in ("", id, former):
                raise Unusable(
                    f"The messages of another server are in {line.place.name}. Name an empty"
                    " keyspace in messages in section [storage] of the new settings."
                )
            # `hearth messages copy` reads this value too, and sees that it is not its own.
            mark = msgspec.json.encode({"source": f"move {id}"}).decode()
            self.continues = continues and (owner == id or stored.get("filling") == mark)
            if not self.continues:
                if owner or "filling" in stored:
                    for table in ("changes", "messages", "server"):
                        line.change_tables(f"TRUNCATE {{}}.{table}")
                line.all("INSERT INTO {}.server (name, value) VALUES ('filling', ?)", (mark,))
            self._epoch = begin_epoch(line, 1, 0, None)
        except BaseException:
            line.close()
            raise
        self._at = self._epoch << EPOCH_BITS

    def write(self, changes: Changes) -> None:
        """Write rows. Raises `StorageAway` after some attempts."""
        self._at += 1
        for pause_s in (*_PAUSES_S, 0.0):
            try:
                self.line.run(write_rows(self.line, [Row(0, self._at, changes, 0)]), WRITE_S)
                return
            except StorageAway:
                if not pause_s:
                    raise
            time.sleep(pause_s)

    def sum(self, key: bytes) -> int:
        """Return the sum of hashes of a partition."""
        channel_id, bucket = _partition.unpack(key)
        sums: Sums = {}
        for page in self.line.pages(_PARTITION, (channel_id, bucket), 5_000):
            for channel, id, item, value in page:
                add(sums, *local_row(channel, id, item), value)
        return sums.get(channel_id, 0)

    def complete(self, env: lmdb.Environment, tables: list[Any]) -> None:
        """Write what the keyspace has beside messages. From then on, a server can use it."""
        line = self.line
        with env.begin() as txn:
            position = copy_rest(line, txn, tables, self.id, self._epoch << EPOCH_BITS)
        meta = env.open_db(b"meta")
        with env.begin(write=True) as txn:
            txn.put(POSITION, msgspec.msgpack.encode(position), db=meta)
        line.all("DELETE FROM {}.server WHERE name = 'start'")
        line.all("INSERT INTO {}.server (name, value) VALUES ('id', ?)", (self.id,))
        line.all("DELETE FROM {}.server WHERE name = 'filling'")


class LogCopy:
    """The copy in `path` of the log in `source`, and of what `target` has."""

    def __init__(
        self,
        source: Path,
        path: Path,
        target: Target | None,
        told: Told,
        *,
        map_size_bytes: int,
        reserve_bytes: int,
    ) -> None:
        """`reserve_bytes` stay free on the disk. Raises `Unusable`."""
        if target is not None and not target.continues:
            shutil.rmtree(path, ignore_errors=True)
        self._path, self._target, self._told = path, target, told
        self._map_size_bytes, self._reserve_bytes = map_size_bytes, reserve_bytes
        self._pin = ExitStack()
        self._pin.enter_context(pinned(source))
        self._source = lmdb.open(
            str(source), map_size=map_size_bytes, max_dbs=16, readonly=True, create=False
        )
        self._theirs = [_table(self._source, name) for name in NAMES]
        self._env = opened(path, map_size_bytes, sync=True)
        self._tables = [self._env.open_db(name) for name in NAMES]
        self._state = self._env.open_db(STATE)

    def close(self) -> None:
        """Close both logs and the connection to the keyspace."""
        self._source.close()
        self._pin.close()
        self._env.close()
        if self._target is not None:
            self._target.line.close()

    def bring(self) -> None:
        """Copy the messages that differ. The server may write meanwhile.

        Raises `StorageFull`, and `StorageAway` if the keyspace cannot be reached.
        """
        self._copy(ITEMS, None)
        self._verify()

    def complete(self) -> Copied:
        """Copy all rows that differ, and compare both sides. Nobody writes meanwhile.

        Raises `Unusable` if they differ, and the errors of `bring`.
        """
        here: Sums = {}
        self._copy(range(len(NAMES)), here)
        self._verify()
        there = self._sums()
        for channel_id in sorted(here.keys() | there.keys()):
            if here.get(channel_id) != there.get(channel_id):
                self._begin_again(channel_id)
        meta, theirs = self._env.open_db(b"meta"), _table(self._source, b"meta")
        with self._source.begin() as txn:
            form = txn.get(b"format", b"", db=theirs)
        with self._env.begin(write=True) as txn:
            txn.drop(meta, delete=False)
            txn.put(b"format", form, db=meta)
        if self._target is not None:
            self._target.complete(self._env, self._tables)
        with self._env.begin() as txn:
            messages = txn.stat(self._tables[MESSAGES])["entries"]
        return Copied(messages, len(here), _hash(here), _hash(there))

    def _copy(self, numbers: Iterable[int], sums: Sums | None) -> None:
        self._send_again()
        with self._source.begin() as txn:
            total = txn.stat(self._theirs[MESSAGES])["entries"] if self._theirs[MESSAGES] else 0
        for number in numbers:
            after, seen = b"", 0
            while after is not None:
                changes, after, looked = self._differences(number, after, sums)
                if changes:
                    self._write(changes)
                seen += looked
                if number == MESSAGES:
                    self._told("messages", min(seen / max(total, 1), 1.0))

    def _differences(
        self, number: int, after: bytes, sums: Sums | None
    ) -> tuple[dict[tuple[int, bytes], bytes | None], bytes | None, int]:
        """Return some rows of a table that the copy lacks, and the key up to which it is equal.

        The key is None at the end. Also return how many rows were compared. `sums` gets the hash of
        each row of the source.
        """
        changes: dict[tuple[int, bytes], bytes | None] = {}
        key, size, looked = after, 0, 0
        with self._source.begin() as source, self._env.begin() as copy:
            theirs = _rows(source, self._theirs[number], after)
            ours = _rows(copy, self._tables[number], after)
            one, two = next(theirs, None), next(ours, None)
            while one is not None or two is not None:
                if one is None or (two is not None and two[0] < one[0]):
                    assert two is not None
                    key = two[0]
                    changes[number, key] = None
                    two = next(ours, None)
                else:
                    key, value = one
                    if sums is not None and number in ITEMS:
                        add(sums, number, key, value)
                    if two is None or two[0] != key:
                        changes[number, key] = value
                        size += len(value)
                    else:
                        if two[1] != value:
                            changes[number, key] = value
                            size += len(value)
                        two = next(ours, None)
                    one = next(theirs, None)
                looked += 1
                if len(changes) == TOGETHER or size >= PIECE_BYTES or looked == _LOOKED:
                    return changes, key, looked
        return changes, None, looked

    def _write(self, changes: Changes) -> None:
        """Store rows here, then in the keyspace."""
        if free_bytes(self._path) < self._reserve_bytes + 4 * PIECE_BYTES:
            raise disk_full(self._path, self._reserve_bytes + 4 * PIECE_BYTES)
        is_sent = self._target is not None and next(iter(changes))[0] in ITEMS
        try:
            with self._env.begin(write=True) as txn:
                for (table, key), value in changes.items():
                    if value is None:
                        txn.delete(key, db=self._tables[table])
                    else:
                        txn.put(key, value, db=self._tables[table])
                if is_sent:
                    txn.put(_SENT, msgspec.msgpack.encode(list(changes)), db=self._state)
                    for partition in {place_of(key)[:2] for _, key in changes}:
                        txn.put(_partition.pack(*partition), b"", db=self._state)
        except lmdb.Error as error:
            raise meaning(error, self._path, self._map_size_bytes) from error
        if is_sent:
            assert self._target is not None
            self._target.write(changes)

    def _send_again(self) -> None:
        """Send the last rows of an interrupted run, because nobody knows whether they arrived."""
        if self._target is None:
            return
        with self._env.begin() as txn:
            found = txn.get(_SENT, db=self._state)
            if found is None:
                return
            keys = msgspec.msgpack.decode(found, type=list[tuple[int, bytes]])
            changes = {(table, key): txn.get(key, db=self._tables[table]) for table, key in keys}
        self._target.write(changes)

    def _verify(self) -> None:
        """Read each partition that has changed from the keyspace, and compare it."""
        if self._target is None:
            return
        with self._env.begin() as txn, txn.cursor(self._state) as cursor:
            keys = [key for key, value in cursor.iternext() if key != _SENT and not value]
        with ThreadPoolExecutor(_READERS, "compare") as pool:
            for first in range(0, len(keys), TOGETHER):
                some = keys[first : first + TOGETHER]
                there = dict(zip(some, pool.map(self._target.sum, some), strict=True))
                with self._env.begin() as txn:
                    wrong = [key for key in some if there[key] != self._sum(txn, key)]
                if wrong:
                    self._begin_again(_partition.unpack(wrong[0])[0])
                with self._env.begin(write=True) as txn:
                    for key, value in there.items():
                        txn.put(key, value.to_bytes(32), db=self._state)
                self._told("comparison", (first + len(some)) / len(keys))

    def _sum(self, txn: Any, key: bytes) -> int:
        """Return the sum of hashes of a partition here."""
        channel_id, bucket = _partition.unpack(key)
        low = _partition.pack(channel_id, bucket << 52)
        high = _partition.pack(channel_id, (bucket + 1 << 52) - 1) + b"\xff"
        sums: Sums = {}
        for table in ITEMS:
            with txn.cursor(self._tables[table]) as cursor:
                for row, value in cursor.iternext() if cursor.set_range(low) else ():
                    if row > high:
                        break
                    add(sums, table, row, value)
        return sums.get(channel_id, 0)

    def _sums(self) -> Sums:
        """Return the sums of all channels, as the keyspace has them, or else the new log."""
        sums: Sums = {}
        with self._env.begin() as txn:
            if self._target is None:
                for table in ITEMS:
                    for key, value in _rows(txn, self._tables[table], b""):
                        add(sums, table, key, value)
                return sums
            for key, value in _rows(txn, self._state, b""):
                if key != _SENT and any(value):
                    channel_id = _partition.unpack(key)[0]
                    sums[channel_id] = (sums.get(channel_id, 0) + int.from_bytes(value)) % (
                        1 << 256
                    )
        return sums

    def _begin_again(self, channel_id: int) -> None:
        """Let the next run copy everything, and raise `Unusable`."""
        self._env.close()
        shutil.rmtree(self._path)
        raise Unusable(
            f"Channel {channel_id} has other messages in the new place. Nothing was switched. Run"
            " the command again: it copies all messages anew."
        )


def settle(path: Path) -> None:
    """Remove the table that only the move needed."""
    # Some systems allow little address space, and this change needs only a few pages.
    map_size_bytes = (path / "data.mdb").stat().st_size + (64 << 20)
    with opened(path, map_size_bytes, sync=True) as env, env.begin(write=True) as txn:
        txn.drop(env.open_db(STATE, txn=txn))


def bring_up(path: Path, address: str, known: str, map_size_bytes: int) -> None:
    """Bring the log of a server up to date with its keyspace, as each start does.

    If the keyspace has lost messages, the log alone has all of them. Raises `Unusable`,
    `StorageAway`.
    """
    line = Line(parsed(address))
    try:
        stored = server(line)
        if stored.get("id") != known:
            raise Unusable(f"The messages of this data directory are not in {line.place.name}.")
        update(line, path, stored, map_size_bytes, owned="lease" not in stored)
    except Behind:
        return
    finally:
        line.close()


def forget_lease(address: str) -> None:
    """Let a cluster with another database use the same keyspace. Raises `Unusable`."""
    line = Line(parsed(address))
    try:
        renew_lease(line, None)
    finally:
        line.close()


def _table(env: lmdb.Environment, name: bytes) -> Any:
    """Return a table of a log that is open for reading, or None if an earlier version made it."""
    try:
        return env.open_db(name, create=False)
    except lmdb.NotFoundError:
        return None


def _rows(txn: Any, table: Any, after: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Return the rows of a table behind a key."""
    if table is None:
        return iter(())
    cursor = txn.cursor(table)
    found = cursor.set_range(after + b"\0") if after else cursor.first()
    return cursor.iternext() if found else iter(())


def _hash(sums: Sums) -> str:
    return hashlib.sha256(repr(sorted(sums.items())).encode()).hexdigest()
