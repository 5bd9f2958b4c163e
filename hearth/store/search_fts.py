"""The search index: SQLite's FTS5 in a file of its own.

`core.words` splits the text, so FTS5's tokenizer finds only spaces. Words contain no quotes, so a
query can never become FTS5 syntax. The table `documents` keeps the indexed text, because FTS5 needs
it again to remove a message.
"""

import asyncio
import logging
from collections.abc import Iterable, Sequence
from itertools import chain
from pathlib import Path

import msgspec

from hearth.core.models.search import Hits
from hearth.core.ports.failures import Unusable
from hearth.core.search import MOST, Document, Phrase, Progress, Wanted
from hearth.store.sql.database import Connection, Database
from hearth.store.sql.sqlite import Sqlite

logger = logging.getLogger(__name__)

FORMAT = 2
"""Version of the indexed words and tags. Raise it when `core.words` or `core.search` change them.

At the next start, all messages are indexed again. Meanwhile the old words are searched.
"""

FEW = 8
"""Up to this many channels are searched by their own tags, more by the tag of their home."""

MOSTLY = 0.5
"""If a home has more than this part of all messages, a search with words leaves out the home's tag.

Reading the long list of this tag would cost more than skipping the messages of other homes.
"""

NICENESS = 10
"""Lower priority of the thread that indexes. Beside a busy chat, it gets a tenth of the core."""

_BUILDING, _BUILT, _RENEWING = range(3)
"""Values of the column `built`."""

_SCHEMA = (
    "CREATE TABLE documents (id INTEGER PRIMARY KEY, channel_id INTEGER NOT NULL,"
    " tags TEXT NOT NULL, words TEXT NOT NULL) STRICT",
    "CREATE TABLE channels (id INTEGER PRIMARY KEY) STRICT",
    "CREATE TABLE state (format INTEGER NOT NULL, documents INTEGER NOT NULL,"
    " cursor INTEGER NOT NULL, built INTEGER NOT NULL,"
    " channel_id INTEGER NOT NULL, message_id INTEGER NOT NULL) STRICT",
    "CREATE VIRTUAL TABLE found USING fts5(tags, words, content='documents', content_rowid='id',"
    " tokenize='ascii', columnsize=0)",
)

_FIND = """
WITH hits AS MATERIALIZED (
  SELECT found.rowid AS id, channel_id, length(documents.words) AS size
  FROM found CROSS JOIN documents ON documents.id = found.rowid
  WHERE found MATCH ? AND found.rowid > ? AND found.rowid < ?
    AND channel_id IN (SELECT value FROM json_each(?))
  ORDER BY found.rowid {order}
  LIMIT ?
)
SELECT (SELECT count(*) FROM hits), (
  SELECT json_group_array(json_array(channel_id, id))
  FROM (SELECT * FROM hits ORDER BY {by} LIMIT ? OFFSET ?)
)
"""


class FtsSearch:
    """Implements the `Search` port."""

    def __init__(self, database: Database) -> None:
        self._database = database
        self._shares: dict[int, tuple[int, float]] = {}
        """Number of documents and share of each home, as last counted."""

    @classmethod
    async def open(cls, path: Path | None) -> "FtsSearch":
        """Open the index at `path`, or one in memory for None. An unusable file is replaced.

        Raises `StorageFull`.
        """

        def connect() -> Database:
            try:
                return Database(Sqlite(path), _bring_up, niceness=NICENESS)
            except Unusable as error:
                if path is None:
                    raise
                logger.warning("index made anew reason=%s", error)
                for suffix in ("", "-wal", "-shm"):
                    path.with_name(path.name + suffix).unlink(missing_ok=True)
                return Database(Sqlite(path), _bring_up, niceness=NICENESS)

        return cls(await asyncio.to_thread(connect))

    async def progress(self) -> Progress:
        """See the port."""

        def read(connection: Connection) -> Progress:
            row = connection.one("SELECT cursor, built, channel_id, message_id FROM state")
            assert row is not None
            return Progress(row[0], row[1] == _BUILT, row[2], row[3], row[1] == _RENEWING)

        return await self._database.read(read)

    async def put(
        self, documents: Sequence[Document], gone: Iterable[int], progress: Progress
    ) -> None:
        """See the port."""
        rows = sorted([(each.id, each.channel_id, each.tags, each.words) for each in documents])
        ids = {each.id for each in documents}.union(gone)
        # All rows go into a few statements, because each statement waits for the interpreter.
        away = msgspec.json.encode(sorted(ids)).decode()
        channels = msgspec.json.encode({each.channel_id for each in documents}).decode()

        def write(connection: Connection) -> None:
            left = 0
            if ids:
                connection.execute(
                    "INSERT INTO found (found, rowid, tags, words)"
                    " SELECT 'delete', id, tags, words FROM documents"
                    " WHERE id IN (SELECT value FROM json_each(?))",
                    (away,),
                )
                connection.execute(
                    "DELETE FROM documents WHERE id IN (SELECT value FROM json_each(?))", (away,)
                )
                row = connection.one("SELECT changes()")
                left = 0 if row is None else row[0]
            if rows:
                _insert(connection, rows)
                connection.execute(
                    "INSERT INTO found (rowid, tags, words) SELECT id, tags, words FROM documents"
                    " WHERE id IN (SELECT value FROM json_each(?)) ORDER BY id",
                    (away,),
                )
                connection.execute(
                    "INSERT OR IGNORE INTO channels SELECT value FROM json_each(?)", (channels,)
                )
            connection.execute(
                "UPDATE state SET documents = documents + ?, cursor = ?, built = ?,"
                " channel_id = ?, message_id = ?",
                (
                    len(rows) - left,
                    progress.cursor,
                    _state(progress),
                    progress.channel_id,
                    progress.message_id,
                ),
            )

        await self._database.write(write)

    async def find(self, wanted: Wanted) -> Hits:
        """See the port."""
        order = "ASC" if wanted.ascending and not wanted.by_relevance else "DESC"
        by = "size, id DESC" if wanted.by_relevance else f"id {order}"
        sql = _FIND.format(order=order, by=by)
        channels = msgspec.json.encode(list(wanted.channels)).decode()

        def read(connection: Connection) -> Hits:
            mostly = len(wanted.channels) > FEW and self._share(connection, wanted.home) >= MOSTLY
            parameters = (
                expression(wanted, by_home=not mostly),
                wanted.above,
                wanted.below,
                channels,
                MOST,
                wanted.limit,
                wanted.offset,
            )
            row = connection.one(sql, parameters)
            assert row is not None
            return Hits(tuple(_decode_hits(row[1])), row[0])

        return await self._database.read(read, one_moment=True)

    def _share(self, connection: Connection, home: int) -> float:
        """Return a home's share of all documents; count again if their number changed by 10 %."""
        row = connection.one("SELECT documents FROM state")
        documents = 0 if row is None else row[0]
        counted, share = self._shares.get(home, (0, 0.0))
        if abs(documents - counted) * 10 > counted:
            row = connection.one(
                "SELECT count(*) FROM found WHERE found MATCH ?", (f'tags : "g{home}"',)
            )
            share = 0.0 if row is None else row[0] / max(documents, 1)
            self._shares[home] = documents, share
        return share

    async def count(self) -> int:
        """See the port."""
        row = await self._database.read(lambda c: c.one("SELECT documents FROM state"))
        return 0 if row is None else row[0]

    async def channels(self) -> list[int]:
        """See the port."""
        rows = await self._database.read(lambda c: c.all("SELECT id FROM channels ORDER BY id"))
        return [row[0] for row in rows]

    async def of_channel(self, channel_id: int, limit: int) -> list[int]:
        """See the port."""

        def write(connection: Connection) -> list[int]:
            rows = connection.all(
                "SELECT rowid FROM found WHERE found MATCH ? ORDER BY rowid LIMIT ?",
                (f'tags : "c{channel_id}"', limit),
            )
            if not rows:
                connection.execute("DELETE FROM channels WHERE id = ?", (channel_id,))
            return [row[0] for row in rows]

        return await self._database.write(write)

    async def elsewhere(self, ids: Sequence[int], channel_id: int) -> set[int]:
        """See the port."""
        statement = (
            "SELECT id FROM documents"
            " WHERE id IN (SELECT value FROM json_each(?)) AND channel_id <> ?"
        )
        parameters = msgspec.json.encode(ids).decode(), channel_id
        return {row[0] for row in await self._database.read(lambda c: c.all(statement, parameters))}

    async def clear(self) -> None:
        """See the port."""
        await self._database.write(_make)

    async def check(self) -> list[str]:
        """See the port."""

        def read(connection: Connection) -> list[str]:
            faults = [f"search.db: {each}" for each in connection.damage()]
            row = connection.one(
                "SELECT (SELECT count(*) FROM documents), (SELECT documents FROM state)"
            )
            if row is not None and row[0] != row[1]:
                faults.append(f"search.db counts {row[1]} messages and has {row[0]}")
            return faults

        return await self._database.read(read)

    async def close(self) -> None:
        """See the port."""
        await self._database.close()


def _insert(connection: Connection, rows: Sequence[tuple[int, int, str, str]]) -> None:
    """Add rows to `documents`. Statements have only three sizes, because each one is cached."""
    start = 0
    for size in (128, 16, 1):
        sql = "INSERT INTO documents VALUES " + ",".join(["(?,?,?,?)"] * size)  # noqa: S608
        while start + size <= len(rows):
            connection.execute(sql, list(chain.from_iterable(rows[start : start + size])))
            start += size


def _state(progress: Progress) -> int:
    if progress.built:
        return _BUILT
    return _RENEWING if progress.renewing else _BUILDING


def _bring_up(connection: Connection) -> None:
    # After a loss of power, the cursor is as old as the data, so the rest is indexed again.
    connection.execute("PRAGMA synchronous = NORMAL")
    made = connection.one("SELECT count(*) FROM sqlite_master WHERE name = 'state'")
    if made is not None and made[0]:
        row = connection.one("SELECT format, built FROM state")
        if row is not None and row[0] == FORMAT:
            return
        renews = row is not None and row[0] < FORMAT and row[1] != _BUILDING
    else:
        renews = False
    connection.begin(write=True)
    try:
        if renews:
            connection.execute(
                "UPDATE state SET format = ?, built = ?, channel_id = 0, message_id = 0",
                (FORMAT, _RENEWING),
            )
        else:
            _make(connection)
        connection.commit()
    except BaseException:
        connection.rollback()
        raise


def _make(connection: Connection) -> None:
    for name in ("found", "documents", "channels", "state"):
        connection.execute(f"DROP TABLE IF EXISTS {name}")
    for statement in _SCHEMA:
        connection.execute(statement)
    connection.execute("INSERT INTO state VALUES (?, 0, 0, 0, 0, 0)", (FORMAT,))


def expression(wanted: Wanted, *, by_home: bool = True) -> str:
    """Return the FTS5 expression of a search, without its IDs and channels.

    Unless it is `by_home`, it also matches messages of other homes.
    """
    if len(wanted.channels) <= FEW:
        places = [[f"c{each}" for each in wanted.channels]]
    elif by_home or not (wanted.any_of or wanted.phrases):
        places = [[f"g{wanted.home}"]]
    else:
        places = []
    parts = [f"(tags : ({_either(group)}))" for group in (*places, *wanted.any_of)]
    parts += [f"(words : {_phrase(each)})" for each in wanted.phrases]
    both = " AND ".join(parts)
    return f"({both}) NOT (tags : ({_either(wanted.none_of)}))" if wanted.none_of else both


def _either(tags: Iterable[str]) -> str:
    return " OR ".join(f'"{tag}"' for tag in tags)


def _phrase(phrase: Phrase) -> str:
    return f'"{" ".join(phrase.words)}"' + (" *" if phrase.prefix else "")


_decode_hits = msgspec.json.Decoder(list[tuple[int, int]]).decode
