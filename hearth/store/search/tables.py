"""The tables of the search index, and the changes to them.

The table `documents` keeps the indexed text, because FTS5 needs it again to remove a message.
"""

import sqlite3
from collections.abc import Sequence
from itertools import chain

import msgspec
from msgspec import Struct

from hearth.core.messages.search.index import IndexedAggregate, IndexProgress, SearchDocument
from hearth.store.sql.database import SqlConnection

INDEX_FORMAT = 5
"""Increment this when tokenization or tags change.

The next start reindexes all messages. Until that finishes, searches use the old tokens.
"""

_BUILDING, _BUILT, _RENEWING = range(3)
"""Values of the column `built`."""

_SCHEMA = (
    "CREATE TABLE documents (id INTEGER NOT NULL, channel_id INTEGER NOT NULL,"
    " tags TEXT NOT NULL, words TEXT NOT NULL) STRICT",
    "CREATE INDEX documents_by_id ON documents (id, channel_id, length(words))",
    "CREATE TABLE channels (id INTEGER PRIMARY KEY) STRICT",
    "CREATE TABLE state (format INTEGER NOT NULL, documents INTEGER NOT NULL,"
    " cursor INTEGER NOT NULL, built INTEGER NOT NULL,"
    " channel_id INTEGER NOT NULL, message_id INTEGER NOT NULL) STRICT",
    "CREATE VIRTUAL TABLE found USING fts5(tags, words, content='documents', content_rowid='id',"
    " tokenize='ascii', columnsize=0)",
)
"""`documents` is stored in insertion order.

In ID order, each import batch would rewrite pages all over the table. Older files use ID order and
still work. The index covers the text length, so that relevance sorting need not read the table.
"""

_AGGREGATES = (
    "CREATE TABLE IF NOT EXISTS aggregates (id INTEGER PRIMARY KEY, state TEXT NOT NULL) STRICT"
)

_PROBE = (
    "SELECT channel_id, documents.words FROM found CROSS JOIN documents ON id = found.rowid"
    " WHERE found MATCH 'tags : none AND words : none'"
)
"""Fails if the part of the schema that searches use is damaged."""


class IndexChange(Struct):
    """Documents to add or replace, the IDs of those to remove, and the progress afterward."""

    documents: Sequence[SearchDocument]
    gone: list[int]
    progress: IndexProgress


def read_progress(connection: SqlConnection) -> IndexProgress:
    """Return the state of the index."""
    row = connection.one("SELECT cursor, built, channel_id, message_id FROM state")
    if row is None or not all(isinstance(value, int) for value in row):
        raise sqlite3.DatabaseError("the state is unreadable")
    return IndexProgress(row[0], row[1] == _BUILT, row[2], row[3], row[1] == _RENEWING)


def apply(connection: SqlConnection, change: IndexChange) -> None:
    """Apply a change in the open transaction. Idempotent."""
    # Imported messages of two channels can have one ID. FTS5 must get each ID once.
    documents = {document.id: document for document in change.documents}.values()
    deleted, progress = change.gone, change.progress
    rows = sorted(
        [
            (document.id, document.channel_id, document.tags, document.words)
            for document in documents
        ]
    )
    ids = {document.id for document in documents}.union(deleted)
    # Use few statements, because each one has to reacquire the GIL.
    ids_json = msgspec.json.encode(sorted(ids)).decode()
    channels = msgspec.json.encode({document.channel_id for document in documents}).decode()
    removed = 0
    if ids:
        connection.execute(
            "INSERT INTO found (found, rowid, tags, words)"
            " SELECT 'delete', id, tags, words FROM documents"
            " WHERE id IN (SELECT value FROM json_each(?))",
            (ids_json,),
        )
        connection.execute(
            "DELETE FROM documents WHERE id IN (SELECT value FROM json_each(?))", (ids_json,)
        )
        row = connection.one("SELECT changes()")
        removed = 0 if row is None else row[0]
    if rows:
        _insert(connection, rows)
        connection.execute(
            "INSERT INTO found (rowid, tags, words) SELECT id, tags, words FROM documents"
            " WHERE id IN (SELECT value FROM json_each(?)) ORDER BY id",
            (ids_json,),
        )
        connection.execute(
            "INSERT OR IGNORE INTO channels SELECT value FROM json_each(?)", (channels,)
        )
    connection.execute(
        "UPDATE state SET documents = documents + ?, cursor = ?, built = ?,"
        " channel_id = ?, message_id = ?",
        (
            len(rows) - removed,
            progress.cursor,
            _state(progress),
            progress.channel_id,
            progress.message_id,
        ),
    )


def read_aggregates(connection: SqlConnection) -> list[IndexedAggregate]:
    """Return the aggregates of a partition's shard."""
    connection.execute(_AGGREGATES)
    rows = connection.bulk(["state"], "FROM aggregates")
    return [msgspec.json.decode(row[0], type=IndexedAggregate) for row in rows]


def save_aggregates(connection: SqlConnection, aggregates: Sequence[IndexedAggregate]) -> None:
    """Store the state of aggregates."""
    connection.execute(_AGGREGATES)
    connection.execute(
        "INSERT OR REPLACE INTO aggregates"
        " SELECT json_extract(value, '$.id'), value FROM json_each(?)",
        (msgspec.json.encode(aggregates).decode(),),
    )


def evict(connection: SqlConnection, aggregate_id: int, limit: int) -> bool:
    """Remove some of an aggregate's documents, and its state with the last. Return True then."""
    rows = connection.all(
        "SELECT rowid FROM found WHERE found MATCH ? LIMIT ?", (f'tags : "g{aggregate_id}"', limit)
    )
    apply(connection, IndexChange((), [row[0] for row in rows], read_progress(connection)))
    if len(rows) < limit:
        connection.execute("DELETE FROM aggregates WHERE id = ?", (aggregate_id,))
    return len(rows) < limit


def _insert(connection: SqlConnection, rows: Sequence[tuple[int, int, str, str]]) -> None:
    """Add rows to `documents`. Statements have only three sizes, because each one is cached."""
    start = 0
    for size in (128, 16, 1):
        sql = "INSERT INTO documents VALUES " + ",".join(["(?,?,?,?)"] * size)  # noqa: S608
        while start + size <= len(rows):
            connection.execute(sql, list(chain.from_iterable(rows[start : start + size])))
            start += size


def _state(progress: IndexProgress) -> int:
    if progress.built:
        return _BUILT
    return _RENEWING if progress.renewing else _BUILDING


def initialize(connection: SqlConnection) -> None:
    """Create the tables, or schedule reindexing if their format is outdated."""
    # A power failure rolls back the cursor with the data, so lost changes are replayed.
    connection.execute("PRAGMA synchronous = NORMAL")
    exists = connection.one("SELECT count(*) FROM sqlite_master WHERE name = 'state'")
    if exists is not None and exists[0]:
        row = connection.one("SELECT format, built FROM state")
        if row is not None and row[0] == INDEX_FORMAT:
            connection.one(_PROBE)
            return
        needs_reindex = row is not None and row[0] < INDEX_FORMAT and row[1] != _BUILDING
    else:
        needs_reindex = False
    connection.begin(write=True)
    try:
        if needs_reindex:
            connection.execute(
                "UPDATE state SET format = ?, built = ?, channel_id = 0, message_id = 0",
                (INDEX_FORMAT, _RENEWING),
            )
        else:
            recreate(connection)
        connection.commit()
    except BaseException:
        connection.rollback()
        raise


def recreate(connection: SqlConnection) -> None:
    """Drop and recreate all tables."""
    for name in ("found", "documents", "channels", "state", "aggregates"):
        connection.execute(f"DROP TABLE IF EXISTS {name}")
    for statement in _SCHEMA:
        connection.execute(statement)
    connection.execute("INSERT INTO state VALUES (?, 0, 0, 0, 0, 0)", (INDEX_FORMAT,))
