"""Diffs two backups and exports the messages written between them."""

import shutil
import sqlite3
from collections import Counter
from collections.abc import Generator, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import lmdb
import msgspec
from msgspec import Struct

from hearth.core.backups.manifest import MESSAGES_FILE, METADATA_FILE
from hearth.core.messages.record import CorruptRecordError, decode_record, verify_checksum
from hearth.core.serialization import timestamp
from hearth.store.filesystem import FileCopier
from hearth.store.sql.migrate import load_migrations, migrate
from hearth.store.sql.sqlite import SqliteEngine
from hearth.store.sql.sqlite_tools import column_names, sqlite_tools
from hearth.store.upgrades.metadata import Schema, open_immutable, table_names

EXPORT_FILE = "messages.jsonl"
"""File with one line for each message that is new or was edited."""

_SUBJECTS = {
    "users": "accounts",
    "guilds": "communities",
    "channels": "channels",
    "roles": "roles",
    "members": "members",
    "bans": "bans",
    "invites": "invites",
    "emojis": "emojis",
    "stickers": "stickers",
    "sounds": "sounds",
    "attachments": "files",
    "scheduled_messages": "scheduled messages",
    "retention_rules": "retention rules",
    "webhooks": "webhooks",
    "stored_settings": "settings of the console",
    "commands": "commands of bots",
    "command_permissions": "command permissions",
    "interactions": "interactions",
    "ephemeral_messages": "ephemeral messages",
}
"""The tables whose rows users would miss, and that a rollback does not keep, with their names."""

Rows = Iterator[tuple[bytes, bytes]]


class ChangeCount(Struct, frozen=True):
    """How many things of one kind were added, changed and deleted."""

    subject: str
    new: int = 0
    changed: int = 0
    deleted: int = 0


def find_changes(
    earlier: Path, later: Path, schema: Schema, copier: FileCopier, scratch: Path
) -> list[ChangeCount]:
    """Return what differs between two backups, and write `EXPORT_FILE` into the later one.

    `schema` is that of `later`. `scratch` is a file for temporary use.
    """
    kinds = Counter[str]()
    with open_immutable(later / METADATA_FILE) as sql:
        copier.write(_export_lines(earlier, later, sql, kinds), later / EXPORT_FILE)
    changes = [ChangeCount("messages", **kinds)]
    with _open_rows(earlier, b"pins") as before, _open_rows(later, b"pins") as after:
        changes.append(
            ChangeCount("pins", **Counter(item[0] for item in _diff_rows(before, after)))
        )
    with _open_rows(earlier, b"marks") as before, _open_rows(later, b"marks") as after:
        kinds = Counter(item[0] for item in _diff_rows(before, after))
        changes.append(ChangeCount("reactions", **kinds))
    # Changes made by the migrations themselves are not user data.
    shutil.copyfile(earlier / METADATA_FILE, scratch)
    with closing(SqliteEngine(scratch).connect(write=True)) as connection:
        migrate(
            connection,
            SqliteEngine.keywords,
            [item for item in load_migrations() if item.name in schema],
        )
    # sqlite-utils cannot inspect an attached database, so `scratch` is also opened directly.
    with open_immutable(later / METADATA_FILE) as sql, open_immutable(scratch) as earlier_sql:
        sql.execute("ATTACH ? AS earlier", (f"{scratch.absolute().as_uri()}?immutable=1",))
        tables = table_names(sql)
        changes += [_diff_table(sql, earlier_sql, table) for table in _SUBJECTS if table in tables]
    return [item for item in changes if item.new or item.changed or item.deleted]


def _diff_table(sql: sqlite3.Connection, earlier: sqlite3.Connection, table: str) -> ChangeCount:
    """Compare a table with that of the database `earlier`, in the columns that both have."""
    current_columns = column_names(sql, table)
    shared = [name for name in column_names(earlier, table) if name in current_columns]
    primary_key = sqlite_tools(earlier).table(table).pks
    columns = ", ".join(shared)
    key = ", ".join(name for name in shared if name in primary_key) or columns

    def only(names: str, one: str, other: str) -> int:
        rows = f"SELECT {names} FROM {one}.{table} EXCEPT SELECT {names} FROM {other}.{table}"  # noqa: S608
        return sql.execute(f"SELECT count(*) FROM ({rows})").fetchone()[0]  # noqa: S608

    if not columns:
        return ChangeCount(_SUBJECTS[table])
    new = only(key, "main", "earlier")
    changed = only(columns, "main", "earlier") - new
    return ChangeCount(_SUBJECTS[table], new, changed, only(key, "earlier", "main"))


def _export_lines(
    earlier: Path, later: Path, sql: sqlite3.Connection, kinds: Counter[str]
) -> Iterator[bytes]:
    """Yield a line for each new or edited message, and count all differences in `kinds`."""

    def name(column: str, table: str, id: int) -> str | None:
        row = sql.execute(f"SELECT {column} FROM {table} WHERE id = ?", (id,)).fetchone()  # noqa: S608
        return row and row[0]

    with _open_rows(earlier, b"messages") as before, _open_rows(later, b"messages") as after:
        for kind, key, stored in _diff_rows(before, after):
            kinds[kind] += 1
            with suppress(CorruptRecordError):  # It is deleted, or damaged.
                message = decode_record(verify_checksum(key, stored))
                line = {
                    "change": kind,
                    "id": str(message.id),
                    "timestamp": timestamp(message.sent_at_ms),
                    "channel_id": str(message.channel_id),
                    "channel": name("name", "channels", message.channel_id),
                    "author_id": str(message.author_id),
                    "author": (message.via and message.via.name)
                    or name("username", "users", message.author_id),
                    "content": message.text,
                    "attachments": [
                        {"filename": attachment.filename, "sha256": attachment.blob.hex()}
                        for attachment in message.attachments
                    ],
                }
                yield msgspec.json.encode(line) + b"\n"


@contextmanager
def _open_rows(backup: Path, table: bytes) -> Generator[Rows]:
    """Return the rows of a table of the message log, in the order of their keys."""
    folder = str((backup / MESSAGES_FILE).parent)
    with lmdb.open(folder, readonly=True, lock=False, max_dbs=16) as env, env.begin() as txn:
        exists = txn.get(table) is not None
        yield iter(txn.cursor(env.open_db(table, txn=txn, create=False)) if exists else ())


def _diff_rows(before: Rows, after: Rows) -> Iterator[tuple[str, bytes, bytes]]:
    """Yield each row that differs: a field of `ChangeCount`, its key, and its later value."""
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
