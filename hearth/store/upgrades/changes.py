"""Finds what was written between two backups, and writes the messages among it to a file."""

import shutil
import sqlite3
from collections import Counter
from collections.abc import Generator, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import lmdb
import msgspec
from msgspec import Struct

from hearth.core.ids import created_ms
from hearth.core.ports.backups import MESSAGES, METADATA
from hearth.core.record import BadRecord, decode, verify
from hearth.core.wire import timestamp
from hearth.store.copying import Copier
from hearth.store.sql.migrate import migrate, migrations
from hearth.store.sql.sqlite import Sqlite
from hearth.store.sql.sqlite_tools import column_names, sqlite_tools
from hearth.store.upgrades.metadata import Schema, frozen, table_names

EXPORT = "messages.jsonl"
"""File with one line for each message that is new or was edited."""

_SUBJECTS = {
    "users": "accounts",
    "credentials": "passwords",
    "second_factors": "authenticators",
    "passkeys": "passkeys",
    "identities": "links to providers",
    "tokens": "log-ins and tokens",
    "authorizations": "authorized applications",
    "guilds": "communities",
    "channels": "channels",
    "roles": "roles",
    "members": "members",
    "bans": "bans",
    "invites": "invites",
    "relationships": "friendships and blocks",
    "emojis": "emojis",
    "stickers": "stickers",
    "sounds": "sounds",
    "attachments": "files",
    "scheduled_messages": "scheduled messages",
    "webhooks": "webhooks",
    "stored_settings": "settings of the console",
    "commands": "commands of bots",
    "command_permissions": "limits of commands",
    "interactions": "interactions",
    "ephemeral_messages": "ephemeral messages",
}
"""The tables that people miss rows of, with their names for the operator."""

Rows = Iterator[tuple[bytes, bytes]]


class Changed(Struct, frozen=True):
    """How many things of one kind were added, changed and deleted."""

    subject: str
    new: int = 0
    changed: int = 0
    deleted: int = 0


def find_changes(
    earlier: Path, later: Path, schema: Schema, copier: Copier, scratch: Path
) -> list[Changed]:
    """Return what differs between two backups, and write `EXPORT` into the later one.

    `schema` is that of `later`. `scratch` is a file for temporary use.
    """
    kinds = Counter[str]()
    with frozen(later / METADATA) as sql:
        copier.write(_lines(earlier, later, sql, kinds), later / EXPORT)
    found = [Changed("messages", **kinds)]
    with _rows(earlier, b"pins") as before, _rows(later, b"pins") as after:
        found.append(Changed("pins", **Counter(each[0] for each in _differences(before, after))))
    with _rows(earlier, b"marks") as before, _rows(later, b"marks") as after:
        kinds = Counter(each[0] for each in _differences(before, after))
        found.append(Changed("reactions", **kinds))
    # The changes of the migrations themselves are nothing that anybody wrote.
    shutil.copyfile(earlier / METADATA, scratch)
    with closing(Sqlite(scratch).connect(write=True)) as connection:
        migrate(connection, Sqlite.words, [each for each in migrations() if each.name in schema])
    # sqlite-utils cannot inspect an attached database, so `scratch` is also opened directly.
    with frozen(later / METADATA) as sql, frozen(scratch) as earlier_sql:
        sql.execute("ATTACH ? AS earlier", (f"{scratch.absolute().as_uri()}?immutable=1",))
        tables = table_names(sql)
        found += [_changed(sql, earlier_sql, table) for table in _SUBJECTS if table in tables]
    return [each for each in found if each.new or each.changed or each.deleted]


def _changed(sql: sqlite3.Connection, earlier: sqlite3.Connection, table: str) -> Changed:
    """Compare a table with that of the database `earlier`, in the columns that both have."""
    present = column_names(sql, table)
    shared = [name for name in column_names(earlier, table) if name in present]
    primary_key = sqlite_tools(earlier).table(table).pks
    columns = ", ".join(shared)
    key = ", ".join(name for name in shared if name in primary_key) or columns

    def only(names: str, one: str, other: str) -> int:
        rows = f"SELECT {names} FROM {one}.{table} EXCEPT SELECT {names} FROM {other}.{table}"  # noqa: S608
        return sql.execute(f"SELECT count(*) FROM ({rows})").fetchone()[0]  # noqa: S608

    if not columns:
        return Changed(_SUBJECTS[table])
    new = only(key, "main", "earlier")
    changed = only(columns, "main", "earlier") - new
    return Changed(_SUBJECTS[table], new, changed, only(key, "earlier", "main"))


def _lines(
    earlier: Path, later: Path, sql: sqlite3.Connection, kinds: Counter[str]
) -> Iterator[bytes]:
    """Yield a line for each new or edited message, and count all differences in `kinds`."""

    def name(column: str, table: str, id: int) -> str | None:
        row = sql.execute(f"SELECT {column} FROM {table} WHERE id = ?", (id,)).fetchone()  # noqa: S608
        return row and row[0]

    with _rows(earlier, b"messages") as before, _rows(later, b"messages") as after:
        for kind, key, stored in _differences(before, after):
            kinds[kind] += 1
            with suppress(BadRecord):  # It is deleted, or damaged.
                message = decode(verify(key, stored))
                line = {
                    "change": kind,
                    "id": str(message.id),
                    "timestamp": timestamp(created_ms(message.id)),
                    "channel_id": str(message.channel_id),
                    "channel": name("name", "channels", message.channel_id),
                    "author_id": str(message.author_id),
                    "author": (message.via and message.via.name)
                    or name("username", "users", message.author_id),
                    "content": message.text,
                    "attachments": [
                        {"filename": each.filename, "sha256": each.blob.hex()}
                        for each in message.attachments
                    ],
                }
                yield msgspec.json.encode(line) + b"\n"


@contextmanager
def _rows(backup: Path, table: bytes) -> Generator[Rows]:
    """Return the rows of a table of the message log, in the order of their keys."""
    folder = str((backup / MESSAGES).parent)
    with lmdb.open(folder, readonly=True, lock=False, max_dbs=16) as env, env.begin() as txn:
        is_there = txn.get(table) is not None
        yield iter(txn.cursor(env.open_db(table, txn=txn, create=False)) if is_there else ())


def _differences(before: Rows, after: Rows) -> Iterator[tuple[str, bytes, bytes]]:
    """Yield each row that differs: a field of `Changed`, its key, and its later value."""
    old = next(before, None)
    for key, value in after:
        while old is not None and old[0] < key:
            yield "deleted", old[0], b""
            old = next(before, None)
        if old is None or old[0] != key:
            yield "new", key, value
            continue
        if old[1] != value:
            yield "changed", key, value
        old = next(before, None)
    while old is not None:
        yield "deleted", old[0], b""
        old = next(before, None)
