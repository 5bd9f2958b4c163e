"""The search index: SQLite's FTS5 in a file of its own.

`core.text.words` splits the text, so FTS5's tokenizer finds only spaces. Words contain no quotes,
so a query can never become FTS5 syntax.
"""

import asyncio
import logging
import sys
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar

import msgspec

from hearth.core.models.search import Hits
from hearth.core.ports.failures import Unusable
from hearth.core.search import MOST, Document, Phrase, Progress, Wanted, id_word
from hearth.store import search_tables as tables
from hearth.store.sql.database import Connection, Database
from hearth.store.sql.sqlite import Sqlite, compact_sqlite

if TYPE_CHECKING:
    from hearth.store.search_bulk import BulkWriter

logger = logging.getLogger(__name__)

T = TypeVar("T")

FEW = 8
"""Up to this many channels are searched by their own tags, more by the tag of their home."""

MOSTLY = 0.5
"""If a home has more than this part of all messages, a search with words leaves out the home's tag.

Reading the long list of this tag would cost more than skipping the messages of other homes.
"""

NICENESS = 10
"""Lower priority of the thread that indexes. Beside a busy chat, it gets a tenth of the core."""

_FIND = """
WITH hits AS MATERIALIZED (
  SELECT found.rowid AS id, channel_id, {size} AS size
  FROM found CROSS JOIN documents ON documents.id = found.rowid
  WHERE found MATCH ? AND found.rowid > ? AND found.rowid < ?
    AND +channel_id IN (SELECT value FROM json_each(?))
  ORDER BY found.rowid {order}
  LIMIT ?
)
SELECT (SELECT count(*) FROM hits), (
  SELECT json_group_array(json_array(channel_id, id))
  FROM (SELECT * FROM hits ORDER BY {by} LIMIT ? OFFSET ?)
)
"""
"""Without the plus sign, SQLite would look each result up once for every channel."""


class FtsSearch:
    """Implements the `Search` port."""

    def __init__(self, database: Database, path: Path | None) -> None:
        self._database, self._path = database, path
        self._bulk: BulkWriter | None = None
        self._writing = asyncio.Lock()
        self._shares: dict[int, tuple[int, float]] = {}
        """Number of documents and share of each home, as last counted."""

    @classmethod
    async def open(cls, path: Path | None) -> "FtsSearch":
        """Open the index at `path`, or one in memory for None. An unusable file is replaced.

        Raises `StorageFull`.
        """

        def connect() -> Database:
            try:
                return Database(Sqlite(path), tables.bring_up, niceness=NICENESS)
            except Unusable as error:
                if path is None:
                    raise
                logger.warning("index made anew reason=%s", error)
                for suffix in ("", "-wal", "-shm"):
                    path.with_name(path.name + suffix).unlink(missing_ok=True)
                return Database(Sqlite(path), tables.bring_up, niceness=NICENESS)

        return cls(await asyncio.to_thread(connect), path)

    async def progress(self) -> Progress:
        """See the port."""
        return await self._database.read(tables.progress)

    async def put(
        self,
        documents: Sequence[Document],
        gone: Iterable[int],
        progress: Progress,
        *,
        bulk: bool = False,
    ) -> None:
        """See the port."""
        change = tables.Change(documents, list(gone), progress)
        if bulk and self._path is not None and sys.platform == "linux":
            from hearth.store.search_bulk import BulkWriter

            self._bulk = self._bulk or BulkWriter(self._path)
            async with self._writing:
                if await self._bulk.put(change):
                    return
        await self._write(lambda connection: tables.apply(connection, change))

    async def _write(self, write: Callable[[Connection], T]) -> T:
        async with self._writing:
            if self._bulk is not None:
                await self._bulk.settle()
            return await self._database.write(write)

    async def find(self, wanted: Wanted) -> Hits:
        """See the port."""
        order = "ASC" if wanted.ascending and not wanted.by_relevance else "DESC"
        by = "size, id DESC" if wanted.by_relevance else f"id {order}"
        size = "length(documents.words)" if wanted.by_relevance else "0"
        sql = _FIND.format(order=order, by=by, size=size)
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

        return await self._write(write)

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
        await self._write(tables.make)

    async def compact(self, reserve_bytes: int) -> None:
        """Rewrite the file without deleted words, which FTS5 keeps until it merges its segments."""
        async with self._writing:
            if self._bulk is not None:
                await self._bulk.settle()
                await self._bulk.close()
            await compact_sqlite(self._database, reserve_bytes, "found")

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
        if self._bulk is not None:
            async with self._writing:
                await self._bulk.settle()
                await self._bulk.close()
        await self._database.close()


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
    text = " ".join(phrase.words)
    quoted = f'"{text}"' + (" *" if phrase.prefix else "")
    return f'({quoted} OR "{id_word(text)}")' if text.isdecimal() else quoted


_decode_hits = msgspec.json.Decoder(list[tuple[int, int]]).decode
