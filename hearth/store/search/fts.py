"""The search index: SQLite's FTS5 in a file of its own.

`core.text.words` splits the text, so FTS5's tokenizer finds only spaces. Words contain no quotes,
so a query can never become FTS5 syntax.
"""

import asyncio
import logging
import sys
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar

import msgspec
from msgspec.structs import replace

from hearth.core.messages.search.index import (
    MAX_RESULTS,
    IndexDamagedError,
    IndexedAggregate,
    IndexProgress,
    Phrase,
    SearchCriteria,
    SearchDocument,
    id_word,
)
from hearth.core.messages.search.models import SearchHits
from hearth.core.ports.errors import StorageError
from hearth.store.search import tables
from hearth.store.search.integrity import is_damage
from hearth.store.sql.database import Database, SqlConnection
from hearth.store.sql.sqlite import SqliteConnection, SqliteEngine, compact_sqlite
from hearth.store.suspicion import report_suspicion
from hearth.util.fair_queue import FairQueue

if TYPE_CHECKING:
    from hearth.store.search.bulk import BulkWriter

logger = logging.getLogger(__name__)

T = TypeVar("T")

MAX_CHANNEL_TAGS = 8
"""Up to this many channels are searched by their own tags, more by the tag of their aggregate."""

PROBE_AGGREGATE_TAGS = 16
"""Each of a lookup's hundreds of probes repeats the aggregates' tags, so more are left out."""

DOMINANT_SHARE = 0.5
"""Searches omit the tags of aggregates that hold at least this share of all messages.

Reading their long posting lists would cost more than filtering out the other messages.
"""

READERS = 2
"""The threads that search one index."""

NICENESS = 10
"""The indexing thread gets about a tenth of a core when the server is busy."""

_SEARCH_SQL = """
WITH hits AS MATERIALIZED (
  SELECT found.rowid AS id, channel_id, {size} AS size
  FROM found CROSS JOIN documents ON documents.id = found.rowid
  WHERE found MATCH ? AND found.rowid > ? AND found.rowid < ?
    AND +channel_id IN (SELECT value FROM json_each(?))
  ORDER BY found.rowid {order}
  LIMIT ?
), remaining AS NOT MATERIALIZED (SELECT * FROM hits WHERE (size, -id) > (?, -?))
SELECT (SELECT count(*) FROM remaining), (
  SELECT json_group_array(json_array(channel_id, id, size))
  FROM (SELECT * FROM remaining ORDER BY {by} LIMIT ? OFFSET ?)
)
"""
"""Without the unary plus, SQLite would look up each result once per channel."""

_NEWEST_SQL = """
SELECT found.rowid FROM found CROSS JOIN documents ON documents.id = found.rowid
WHERE found MATCH {match} AND found.rowid < {below}
  AND +documents.channel_id IN (SELECT value FROM json_each(?1))
ORDER BY found.rowid DESC LIMIT 1
"""

_NEWEST_OF_EACH_SQL = f"""
SELECT json_group_array(json_array(channel_id, id)) FROM (
  SELECT hit.channel_id, hit.id FROM json_each(?2) AS probe CROSS JOIN documents AS hit
  ON hit.id = ({_NEWEST_SQL.format(match="probe.value", below="?3")})
  LIMIT ?4
)
"""  # noqa: S608

_NEWEST_BY_AUTHORS_SQL = f"""
WITH RECURSIVE hits (channel_id, id, skipped) AS (
  SELECT 0, ?3, 'none'
  UNION ALL
  SELECT hit.channel_id, hit.id,
    skipped || ' OR' || substr(tags, instr(tags, ' a'), instr(tags, ' t') - instr(tags, ' a'))
  FROM hits CROSS JOIN documents AS hit ON hit.id = (
    {_NEWEST_SQL.format(match="'(' || ?2 || ') NOT tags : (' || skipped || ')'", below="hits.id")}
  )
  LIMIT ?4 OFFSET 1
)
SELECT json_group_array(json_array(channel_id, id)) FROM hits
"""  # noqa: S608
"""Each step continues below the last hit and skips its author, so all steps make one pass."""

_TAGGED_SQL = """
SELECT channel_id, found.rowid FROM found CROSS JOIN documents ON documents.id = found.rowid
WHERE found MATCH ? AND found.rowid > ? AND found.rowid < ?
ORDER BY found.rowid DESC LIMIT ?
"""

_CHECK_POSTINGS_SQL = "INSERT INTO found (found, rank) VALUES ('integrity-check', 1)"
"""Compares the postings with the documents. To SQLite's own check, they are opaque blobs."""


class FtsIndex:
    """Implements the `SearchIndex` port, and opens its file on demand."""

    def __init__(
        self, path: Path | None, on_use: Callable[[], Awaitable[None]] | None = None
    ) -> None:
        self._path, self._on_use = path, on_use
        self._database: Database | None = None
        self._searches = FairQueue(READERS, per_person=1)
        self._file_lock = asyncio.Lock()
        self.users = 0
        """The number of running calls."""
        self._bulk: BulkWriter | None = None
        self._write_lock = asyncio.Lock()
        self._shares: dict[int, tuple[int, float]] = {}
        """Number of documents and share of each aggregate, as last counted."""
        self.is_damaged = False
        self.on_damage: Callable[[], None] = lambda: None

    @classmethod
    async def open(cls, path: Path | None) -> "FtsIndex":
        """Open the index at `path`, or one in memory for None. An unusable file is replaced.

        Raises `StorageFullError`.
        """
        index = cls(path)
        async with index._use():
            return index

    @asynccontextmanager
    async def _use(self) -> AsyncGenerator[Database]:
        self.users += 1
        try:
            if self._on_use is not None:
                await self._on_use()
            while self._database is None:
                await asyncio.shield(self._connect())
            if self.is_damaged:
                raise IndexDamagedError
            yield self._database
        finally:
            self.users -= 1

    async def _connect(self) -> None:
        async with self._file_lock:
            self._database = self._database or await asyncio.to_thread(_open_database, self._path)

    async def _disconnect(self, then: Callable[[], None]) -> None:
        async with self._file_lock:
            database, self._database = self._database, None
            if database is not None:
                await database.close()
            await asyncio.to_thread(then)

    async def suspend(self) -> None:
        """Close the file until its next use."""
        await asyncio.shield(self._disconnect(lambda: None))

    async def replace_file(self, source: Path | None) -> None:
        """Delete the file, and move `source` to its place."""
        async with self._write_lock:
            await self._swap_file(source)
            self.is_damaged = False

    async def _swap_file(self, source: Path | None) -> None:
        if self._bulk is not None:
            await self._bulk.close()
        self._shares.clear()

        def swap() -> None:
            if self._path is not None:
                _delete_database(self._path)
                if source is not None:
                    source.rename(self._path)

        await asyncio.shield(self._disconnect(swap))

    @asynccontextmanager
    async def discard_on_damage(self, *, is_search: bool = False) -> AsyncGenerator[None]:
        """Delete the file and raise `IndexDamagedError` if the block meets damage."""
        try:
            yield
        except Exception as error:
            if not is_damage(error, is_search=is_search):
                raise
            await self._discard()
            raise IndexDamagedError from None

    async def _discard(self) -> None:
        if self.is_damaged:
            return
        # SQLite's reason can quote a message.
        logger.warning("rebuilding search index reason=damage path=%s", self._path)
        report_suspicion("damaged search index")  # The disk may have more bad blocks.
        self.is_damaged = True
        self.on_damage()
        async with self._write_lock:
            await self._swap_file(None)

    async def _read(self, read: Callable[[SqlConnection], T]) -> T:
        async with self.discard_on_damage(), self._use() as database:
            return await database.read(read)

    async def _search(self, read: Callable[[SqlConnection], T]) -> T:
        async with (
            self._searches.turn(),
            self.discard_on_damage(is_search=True),
            self._use() as database,
        ):
            return await database.read(read, consistent=True)

    async def _read_number(self, statement: str) -> int:
        try:
            row = await self._read(lambda c: c.one(statement))
        except IndexDamagedError:
            return 0
        return 0 if row is None else row[0]

    async def progress(self) -> IndexProgress:
        try:
            return await self._read(tables.read_progress)
        except IndexDamagedError:
            return IndexProgress()

    async def put(
        self,
        documents: Sequence[SearchDocument],
        deleted_ids: Iterable[int],
        progress: IndexProgress,
        aggregates: Sequence[IndexedAggregate] = (),
        *,
        bulk: bool = False,
    ) -> None:
        change = tables.IndexChange(documents, list(deleted_ids), progress)
        if bulk and not aggregates and self._path is not None and sys.platform == "linux":
            from hearth.store.search.bulk import BulkWriter

            self._bulk = self._bulk or BulkWriter(self._path)
            async with self._write_lock:
                if not self.is_damaged and await self._bulk.put(change):
                    return

        def write(connection: SqlConnection) -> None:
            tables.apply(connection, change)
            if aggregates:
                tables.save_aggregates(connection, aggregates)

        await self._write(write)

    async def aggregates(self) -> list[IndexedAggregate]:
        return await self._write(tables.read_aggregates)

    async def documents(self, aggregate_id: int, after: int, limit: int) -> list[SearchDocument]:
        """Return a page of an aggregate's documents, ascending."""
        source = (
            "FROM documents WHERE id IN (SELECT rowid FROM found WHERE found MATCH ? AND rowid > ?"
            " ORDER BY rowid LIMIT ?) ORDER BY id"
        )
        parameters = f'tags : "g{aggregate_id}"', after, limit
        columns = "id", "channel_id", "tags", "words"
        rows = await self._read(lambda c: c.bulk(columns, source, parameters))
        return [SearchDocument(*row) for row in rows]

    async def evict(self, aggregate_id: int, limit: int) -> bool:
        self._shares.pop(aggregate_id, None)
        return await self._write(lambda connection: tables.evict(connection, aggregate_id, limit))

    async def used_bytes(self) -> int:
        statement = (
            "SELECT (page_count - freelist_count) * page_size"
            " FROM pragma_page_count, pragma_freelist_count, pragma_page_size"
        )
        return await self._read_number(statement)

    async def _write(self, write: Callable[[SqlConnection], T]) -> T:
        async with self.discard_on_damage(), self._write_lock:
            if self._bulk is not None:
                await self._bulk.wait_idle()
            async with self._use() as database:
                return await database.write(write)

    async def find(self, query: SearchCriteria) -> SearchHits:
        order = "ASC" if query.ascending and not query.by_relevance else "DESC"
        by = "size, id DESC" if query.by_relevance else f"id {order}"
        size = "length(documents.words)" if query.by_relevance else "0"
        sql = _SEARCH_SQL.format(order=order, by=by, size=size)
        channels = msgspec.json.encode(list(query.channels)).decode()

        def read(connection: SqlConnection) -> SearchHits:
            parameters = (
                match_expression(query, by_aggregate=not self._is_dominant(connection, query)),
                query.above,
                query.below,
                channels,
                MAX_RESULTS,
                *query.after,
                query.limit,
                query.offset,
            )
            row = connection.one(sql, parameters)
            assert row is not None
            hits = _decode_hits(row[1])
            sizes = {id: size for _, id, size in hits if size}
            return SearchHits(tuple(hit[:2] for hit in hits), row[0], sizes)

        return await self._search(read)

    async def find_newest_of_each(
        self, query: SearchCriteria, groups: Sequence[Sequence[str]], limit: int
    ) -> list[tuple[int, int]]:
        probes = await self._match_each(query, groups)
        matches = msgspec.json.encode(probes).decode()
        return await self._find_newest(_NEWEST_OF_EACH_SQL, query, matches, limit)

    async def find_newest_by_webhooks(
        self, query: SearchCriteria, limit: int
    ) -> list[tuple[int, int]]:
        (match,) = await self._match_each(query, [["twebhook"]])
        return await self._find_newest(_NEWEST_BY_AUTHORS_SQL, query, match, limit)

    async def find_tagged(
        self, tags: Sequence[str], *, above: int = -1, below: int, limit: int
    ) -> list[tuple[int, int]]:
        match = " AND ".join(f'tags : "{tag}"' for tag in tags)
        rows = await self._read(lambda c: c.all(_TAGGED_SQL, (match, above, below, limit)))
        return [(row[0], row[1]) for row in rows]

    async def _match_each(
        self, query: SearchCriteria, groups: Sequence[Sequence[str]]
    ) -> list[str]:
        """Return the expression of a search with each of these further tag groups."""
        by_aggregate = len(query.homes) <= PROBE_AGGREGATE_TAGS
        if by_aggregate:
            by_aggregate = not await self._search(lambda c: self._is_dominant(c, query))
        narrowed = (replace(query, any_of=[*query.any_of, tags]) for tags in groups)
        return [match_expression(each, by_aggregate=by_aggregate) for each in narrowed]

    async def _find_newest(
        self, sql: str, query: SearchCriteria, match: str, limit: int
    ) -> list[tuple[int, int]]:
        parameters = msgspec.json.encode(list(query.channels)).decode(), match, query.below, limit
        row = await self._search(lambda c: c.one(sql, parameters))
        assert row is not None
        return msgspec.json.decode(row[0], type=list[tuple[int, int]])

    def _is_dominant(self, connection: SqlConnection, query: SearchCriteria) -> bool:
        return (
            len(query.channels) > MAX_CHANNEL_TAGS
            and self._share(connection, query.homes) >= DOMINANT_SHARE
        )

    def _share(self, connection: SqlConnection, aggregate_ids: Iterable[int]) -> float:
        """Return some aggregates' share of all documents, recounting after a 10% change."""
        row = connection.one("SELECT documents FROM state")
        documents, total = 0 if row is None else row[0], 0.0
        for id in aggregate_ids:
            counted, share = self._shares.get(id, (0, 0.0))
            if abs(documents - counted) * 10 > counted:
                row = connection.one(
                    "SELECT count(*) FROM found WHERE found MATCH ?", (f'tags : "g{id}"',)
                )
                share = 0.0 if row is None else row[0] / max(documents, 1)
                self._shares[id] = documents, share
            total += share
        return total

    async def count(self) -> int:
        return await self._read_number("SELECT documents FROM state")

    async def channels(self) -> list[int]:
        rows = await self._read(lambda c: c.all("SELECT id FROM channels ORDER BY id"))
        return [row[0] for row in rows]

    async def channel_message_ids(self, channel_id: int, limit: int) -> list[int]:

        def write(connection: SqlConnection) -> list[int]:
            rows = connection.all(
                "SELECT rowid FROM found WHERE found MATCH ? ORDER BY rowid LIMIT ?",
                (f'tags : "c{channel_id}"', limit),
            )
            if not rows:
                connection.execute("DELETE FROM channels WHERE id = ?", (channel_id,))
            return [row[0] for row in rows]

        return await self._write(write)

    async def ids_in_other_channels(self, ids: Sequence[int], channel_id: int) -> set[int]:
        statement = (
            "SELECT id FROM documents"
            " WHERE id IN (SELECT value FROM json_each(?)) AND channel_id <> ?"
        )
        parameters = msgspec.json.encode(ids).decode(), channel_id
        return {row[0] for row in await self._read(lambda c: c.all(statement, parameters))}

    async def clear(self) -> None:
        await self.replace_file(None)
        await self.progress()  # This creates the new file.

    async def compact(self, reserve_bytes: int) -> None:
        """Rewrite the file without deleted words, which FTS5 keeps until it merges its segments."""
        with suppress(IndexDamagedError):  # The words have gone with the file.
            async with self.discard_on_damage(), self._write_lock:
                if self._bulk is not None:
                    await self._bulk.wait_idle()
                    await self._bulk.close()
                async with self._use() as database:
                    await compact_sqlite(database, reserve_bytes, "found")

    async def check(self) -> list[str]:
        name = f"search/{self._path.name}" if self._on_use and self._path else "search.db"

        def is_intact(connection: SqlConnection) -> bool:
            tables.read_progress(connection)
            counts = "SELECT (SELECT count(*) FROM documents) = (SELECT documents FROM state)"
            verdict = connection.one("PRAGMA integrity_check(1)")
            return verdict == ("ok",) and connection.one(counts) == (1,)

        with suppress(IndexDamagedError):
            if await _run_interruptibly(self._read, is_intact):
                with suppress(StorageError):
                    await _run_interruptibly(self._write, lambda c: c.execute(_CHECK_POSTINGS_SQL))
                return []
        await self._discard()
        return [f"{name} was damaged. The server rebuilds it by itself."]

    async def close(self) -> None:
        if self._bulk is not None:
            async with self._write_lock:
                await self._bulk.wait_idle()
                await self._bulk.close()
        async with self._file_lock:
            if self._database is not None:
                await self._database.close()


async def _run_interruptibly(
    run: Callable[[Callable[[SqlConnection], T]], Awaitable[T]], work: Callable[[SqlConnection], T]
) -> T:
    """Pass `work` to `run`. A cancellation ends its statement, which would delay a shutdown."""
    running: list[SqliteConnection] = []

    def track(connection: SqlConnection) -> T:
        assert isinstance(connection, SqliteConnection)
        running.append(connection)
        try:
            return work(connection)
        finally:
            running.clear()

    try:
        return await run(track)
    finally:
        for connection in running:
            connection.interrupt()


def _open_database(path: Path | None) -> Database:
    if path is not None:
        path.parent.mkdir(0o700, exist_ok=True)
        try:
            return Database(SqliteEngine(path, READERS), tables.initialize, niceness=NICENESS)
        except Exception as error:
            if not is_damage(error):
                raise
            logger.warning("index recreated reason=%s", error)
            _delete_database(path)
    return Database(SqliteEngine(path, READERS), tables.initialize, niceness=NICENESS)


def _delete_database(path: Path) -> None:
    for suffix in ("-wal", "-shm", ""):  # The WAL must not outlive its file.
        path.with_name(path.name + suffix).unlink(missing_ok=True)


def match_expression(query: SearchCriteria, *, by_aggregate: bool = True) -> str:
    """Return the FTS5 expression of a search, without its IDs and channels.

    Unless it is `by_aggregate`, it also matches messages of other aggregates.
    """
    if len(query.channels) <= MAX_CHANNEL_TAGS:
        scope_tags = [[f"c{channel}" for channel in query.channels]]
    elif by_aggregate or not (query.any_of or query.phrases):
        scope_tags = [[f"g{home}" for home in query.homes]]
    else:
        scope_tags = []
    parts = [f"(tags : ({_any_tag(group)}))" for group in (*scope_tags, *query.any_of)]
    parts += [f"(words : {_quote_phrase(phrase)})" for phrase in query.phrases]
    required = " AND ".join(parts)
    return f"({required}) NOT (tags : ({_any_tag(query.none_of)}))" if query.none_of else required


def _any_tag(tags: Iterable[str]) -> str:
    return " OR ".join(f'"{tag}"' for tag in tags)


def _quote_phrase(phrase: Phrase) -> str:
    text = " ".join(phrase.words)
    quoted = f'"{text}"' + (" *" if phrase.prefix else "")
    return f'({quoted} OR "{id_word(text)}")' if text.isdecimal() else quoted


_decode_hits = msgspec.json.Decoder(list[tuple[int, int, int]]).decode
