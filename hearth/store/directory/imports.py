"""Imports and their ledger in SQL."""

from collections.abc import Sequence

from hearth.core.imports.state import Import, ImportCursor, ImportedPage, ImportedThing
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table
from hearth.store.sql.database import Connection

_OF_CHANNEL = [("channels", "channel_id")]

IMPORTS = Table(Import, "imports", ids=["id"])
CURSORS = Table(ImportCursor, "import_cursors", ["import_id", "channel_id"], follows=_OF_CHANNEL)
THINGS = Table(ImportedThing, "imported_things", ["guild_id", "kind", "id"])
PAGES = Table(ImportedPage, "imported_pages", ["channel_id", "first_id"], follows=_OF_CHANNEL)

IMPORT_TABLES = (IMPORTS, CURSORS, THINGS, PAGES)

_BY_MESSAGE = (
    ("attachments", "message_id", "channel_id"),
    ("open_polls", "message_id", "channel_id"),
    ("crossposts", "message_id", "source_channel_id"),
    ("kept_messages", "id", "channel_id"),
)
"""Tables that find a message by its ID alone, with the columns of that ID and of the channel."""


class ImportQueries(Queries):
    """Reads of imports."""

    async def import_run(self, id: int) -> Import | None:
        return await self._one(IMPORTS, "id = ?", id)

    async def import_runs(self) -> list[Import]:
        return await self._few(IMPORTS, "ORDER BY id")

    async def import_cursors(self, import_id: int) -> list[ImportCursor]:
        return await self._many(CURSORS, "WHERE import_id = ? ORDER BY channel_id", import_id)

    async def imported_things(self, guild_id: int) -> list[ImportedThing]:
        return await self._many(THINGS, "WHERE guild_id = ? ORDER BY kind, id", guild_id)

    async def imported_pages(self, channel_id: int, first: int, last: int) -> list[ImportedPage]:
        rest = "WHERE channel_id = ? AND first_id <= ? AND last_id >= ? ORDER BY first_id"
        return await self._few(PAGES, rest, channel_id, last, first)

    async def newest_imported(self, channel_id: int) -> int:
        statement = "SELECT max(last_id) FROM imported_pages WHERE channel_id = ?"
        return await self._value(statement, channel_id) or 0

    async def messages_elsewhere(self, message_ids: Sequence[int], channel_id: int) -> set[int]:
        def read(connection: Connection) -> set[int]:
            found: set[int] = set()
            for table, message, channel in _BY_MESSAGE:
                condition, ids = connection.among(message, message_ids)
                source = f"FROM {table} WHERE {condition} AND {channel} <> ?"
                found.update(r[0] for r in connection.bulk([message], source, (ids, channel_id)))
            return found

        return await self._database.read(read)
