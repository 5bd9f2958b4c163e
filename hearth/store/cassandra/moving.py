"""Copies a message log into a keyspace, and compares both."""

import hashlib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import msgspec
from msgspec import Struct

from hearth.core.ports.failures import Unusable
from hearth.store.cassandra.address import Place
from hearth.store.cassandra.forms import (
    EPOCH_BITS,
    ITEMS,
    JOURNAL,
    MESSAGES,
    NAMES,
    POSITION,
    WRITE,
    Changes,
    Position,
    encode_changes,
    local_row,
    part_of,
    ranges,
)
from hearth.store.cassandra.line import REQUEST_S, Line
from hearth.store.cassandra.local_copy import Behind
from hearth.store.cassandra.opening import (
    RANGES,
    SCAN,
    create_tables,
    faults,
    opened,
    server,
    update,
)
from hearth.store.cassandra.owners import begin_epoch
from hearth.store.cassandra.recent import RECENT
from hearth.store.cassandra.settler import Row, write_rows

TOGETHER = 2_000
"""Maximum rows that are copied between two notes of the progress."""

PIECE_BYTES = 4 << 20
"""Size of such rows. Cassandra refuses a row of `changes` with more than 16 MiB."""

WRITE_S = 120.0
"""Seconds that such a piece may take."""

_REST = (JOURNAL, NAMES.index(b"nonces"), NAMES.index(b"purged"))
"""Tables that Cassandra has in its changes only."""

Told = Callable[[int], None]
"""Called now and then with the number of messages that are copied."""

Sums = dict[int, int]
"""A sum of hashes for each channel. It does not depend on the order of the rows."""


class Copied(Struct, frozen=True):
    """The result of a copy. `hash` is the same on both sides."""

    messages: int
    hash: str


class _Filling(Struct):
    """How far a copy is: the table and its last key. `source` tells the content of the log."""

    source: str
    table: int = 0
    key: bytes = b""


def copy_in(
    path: Path,
    place: Place,
    id: str,
    keep: Callable[[str], None],
    map_size_bytes: int,
    told: Told = lambda count: None,
) -> Copied:
    """Copy the log in `path` into an empty keyspace, which then belongs to the data directory `id`.

    An interrupted copy continues where it was, unless the log has changed since. At the end,
    `keep` stores the ID of the data directory durably. Raises `Unusable`, `StorageAway`.
    """
    line = Line(place)
    try:
        for text, todo in faults(line):
            raise Unusable(f"{text} {todo}")
        create_tables(line)
        with opened(path, map_size_bytes) as env:
            tables = [env.open_db(name) for name in NAMES]
            with env.begin() as txn:
                stored = server(line)
                filling = _continue(line, stored, _source(txn, tables))
                id = stored.get("id", id)  # Only the last step was missing.
                epoch = begin_epoch(line, 1, 0, None)
                _copy_messages(line, txn, tables, filling, epoch << EPOCH_BITS | 1, told)
                position = copy_rest(line, txn, tables, id, epoch << EPOCH_BITS)
                done = _compare(txn, tables, line)
            with env.begin(write=True) as txn:
                value = msgspec.msgpack.encode(position)
                txn.put(POSITION, value, db=env.open_db(b"meta", txn=txn))
                # These rows belong to an earlier keyspace, whose numbers mean something else.
                txn.drop(env.open_db(RECENT, txn=txn), delete=False)
            env.sync(True)
        line.all("DELETE FROM {}.server WHERE name = 'start'")  # It was another server's.
        line.all("INSERT INTO {}.server (name, value) VALUES ('id', ?)", (id,))
        keep(id)
        line.all("DELETE FROM {}.server WHERE name = 'filling'")
        return done
    finally:
        line.close()


def copy_out(
    path: Path, place: Place, id: str, forget: Callable[[], None], map_size_bytes: int
) -> Copied:
    """Bring the log in `path` up to date, and make it independent of the keyspace.

    If the keyspace has lost messages, the log is not compared: it alone has all of them.
    `forget` deletes the ID of the data directory. Raises `Unusable`, `StorageAway`.
    """
    line = Line(place)
    try:
        for text, todo in faults(line):
            raise Unusable(f"{text} {todo}")
        create_tables(line)
        stored = server(line)
        if stored.get("id") != id:
            raise Unusable(f"The messages of this data directory are not in {place.name}.")
        if "lease" in stored:  # The lock of this directory does not stop the other nodes.
            raise Unusable(
                f"The messages in {place.name} belong to a cluster, and another node may write"
                " them now. Stop all nodes, remove section [cluster], and start Hearth once on this"
                " machine. Then stop it and repeat the command."
            )
        try:
            _, rows = update(line, path, stored, map_size_bytes)
            line.run(write_rows(line, rows), WRITE_S)
            is_behind = False
        except Behind:
            is_behind = True
        with opened(path, map_size_bytes) as env:
            tables = [env.open_db(name) for name in NAMES]
            with env.begin() as txn:
                done = _found(txn, tables) if is_behind else _compare(txn, tables, line)
            # Without its position, this log would be replaced by the content of the keyspace.
            forget()
            with env.begin(write=True) as txn:
                txn.delete(POSITION, db=env.open_db(b"meta", txn=txn))
            env.sync(True)
        leave(line)
        return done
    finally:
        line.close()


def leave(line: Line) -> None:
    """Let the keyspace belong to no server. The next copy into it begins anew."""
    _save(line, _Filling("left"))
    line.all("DELETE FROM {}.server WHERE name = 'id'")


def _source(txn: Any, tables: list[Any]) -> str:
    """Return a text that changes with each change of the log."""
    counts = [txn.stat(table)["entries"] for table in tables]
    with txn.cursor(tables[JOURNAL]) as cursor:
        last = cursor.key().hex() if cursor.last() else ""
    return f"{last} {' '.join(map(str, counts))}"


def _continue(line: Line, stored: dict[str, str], source: str) -> _Filling:
    """Return where an interrupted copy continues. Otherwise, empty the keyspace."""
    if "filling" in stored:
        filling = msgspec.json.decode(stored["filling"], type=_Filling)
        if filling.source == source:
            return filling
    if stored.get("id"):
        raise Unusable(
            f"There are messages of a server in {line.place.name} already. Name an empty keyspace."
        )
    if "filling" in stored:
        for table in ("changes", "messages", "server"):
            line.change_tables(f"TRUNCATE {{}}.{table}")
    filling = _Filling(source)
    _save(line, filling)
    return filling


def _save(line: Line, filling: _Filling) -> None:
    text = msgspec.json.encode(filling).decode()
    line.all("INSERT INTO {}.server (name, value) VALUES ('filling', ?)", (text,))


def _copy_messages(
    line: Line, txn: Any, tables: list[Any], filling: _Filling, at: int, told: Told
) -> None:
    """Copy all tables that belong to messages, and note the progress."""
    for table in ITEMS:
        if table < filling.table:
            continue
        if table > filling.table:
            filling.table, filling.key = table, b""
        count = 0
        for changes in _pieces(txn, tables, table, filling.key):
            line.run(write_rows(line, [Row(0, at, changes, 0)]), WRITE_S)
            filling.key = next(reversed(changes))[1]
            _save(line, filling)
            count += len(changes)
            if table == MESSAGES:
                told(count)


def _pieces(txn: Any, tables: list[Any], table: int, after: bytes) -> Iterator[dict[Any, bytes]]:
    """Yield the rows of a table behind a key, in pieces that can be written together."""
    with txn.cursor(tables[table]) as cursor:
        found = cursor.set_range(after + b"\0") if after else cursor.first()
        piece: dict[Any, bytes] = {}
        size = 0
        for key, value in cursor.iternext() if found else ():
            piece[table, key] = value
            size += len(key) + len(value)
            if len(piece) == TOGETHER or size >= PIECE_BYTES:
                yield piece
                piece, size = {}, 0
        if piece:
            yield piece


def copy_rest(line: Line, txn: Any, tables: list[Any], id: str, at: int) -> Position:
    """Write the other tables as transactions, from which every new copy of the log has them."""
    position = Position(id)
    pieces: list[Changes] = [{}]  # Every log has a first transaction.
    for table in _REST:
        pieces += _pieces(txn, tables, table, b"")
    for n, changes in enumerate(pieces, 1):
        journal = position.journal
        for table, key in changes:
            if table == JOURNAL:
                journal = int.from_bytes(key)
        position = Position(id, n, at + n, journal)
        values = part_of(n), n, position.at, encode_changes(changes), journal, position.at
        line.run(line.do(WRITE, values), 5 * REQUEST_S)
    line.all(
        "INSERT INTO {}.server (name, value) VALUES ('settled', ?) USING TIMESTAMP ?",
        (str(position.n), position.at),
    )
    return position


def _compare(txn: Any, tables: list[Any], line: Line) -> Copied:
    """Compare the log with the keyspace. Raises `Unusable` if they differ."""
    here, there = _sums_here(txn, tables), _sums_there(line)
    for channel_id in sorted(here.keys() | there.keys()):
        if here.get(channel_id) != there.get(channel_id):
            raise Unusable(
                f"Channel {channel_id} has other messages in {line.place.name} than in this data"
                " directory. Nothing was switched. Repeat the command."
            )
    return _found(txn, tables, here)


def _found(txn: Any, tables: list[Any], sums: Sums | None = None) -> Copied:
    """Return the number of messages in the log, and the hash of its sums."""
    sums = _sums_here(txn, tables) if sums is None else sums
    whole = hashlib.sha256(repr(sorted(sums.items())).encode()).hexdigest()
    return Copied(txn.stat(tables[MESSAGES])["entries"], whole)


def _sums_here(txn: Any, tables: list[Any]) -> Sums:
    sums: Sums = {}
    for table in ITEMS:
        with txn.cursor(tables[table]) as cursor:
            for key, value in cursor.iternext():
                add(sums, table, key, value)
    return sums


def _sums_there(line: Line) -> Sums:
    sums: Sums = {}
    for above, up_to in ranges(RANGES):
        for page in line.pages(SCAN, (above, up_to), 5_000):
            for channel_id, id, item, value in page:
                add(sums, *local_row(channel_id, id, item), value)
    return sums


def add(sums: Sums, table: int, key: bytes, value: bytes) -> None:
    """Add the hash of a row to the sum of its channel."""
    digest = hashlib.sha256(b"%d %d " % (table, len(key)) + key + value).digest()
    channel_id = int.from_bytes(key[:8])
    sums[channel_id] = (sums.get(channel_id, 0) + int.from_bytes(digest)) % (1 << 256)
