"""SQL storage for imports and their ledger."""

from collections.abc import Sequence

from hearth.core.imports.models import ImportCursor, ImportedEntity, ImportedPage, ImportRun
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

_OF_CHANNEL = [("channels", "channel_id")]

IMPORTS = Table(ImportRun, "imports", ids=["id"])
IMPORT_CURSORS = Table(
    ImportCursor, "import_cursors", ["import_id", "channel_id"], parents=_OF_CHANNEL
)
IMPORTED_ENTITIES = Table(ImportedEntity, "imported_things", ["guild_id", "kind", "id"])
IMPORTED_PAGES = Table(
    ImportedPage, "imported_pages", ["channel_id", "first_id"], parents=_OF_CHANNEL
)

IMPORT_TABLES = (IMPORTS, IMPORT_CURSORS, IMPORTED_ENTITIES, IMPORTED_PAGES)

_BY_MESSAGE = (
    ("attachments", "message_id", "channel_id"),
    ("open_polls", "message_id", "channel_id"),
    ("crossposts", "message_id", "source_channel_id"),
    ("kept_messages", "id", "channel_id"),
)
"""Tables that find a message by its ID alone, with the columns of that ID and of the channel."""


class ImportQueries(BaseQueries):
    """Queries for imports."""

    async def get_import_run(self, id: int) -> ImportRun | None:
        """Return one import."""
        return await self._one(IMPORTS, "id = ?", id)

    async def list_import_runs(self) -> list[ImportRun]:
        """Return all imports, oldest first."""
        return await self._few(IMPORTS, "ORDER BY id")

    async def list_import_cursors(self, import_id: int) -> list[ImportCursor]:
        """Return how far an import has read each channel."""
        return await self._many(
            IMPORT_CURSORS, "WHERE import_id = ? ORDER BY channel_id", import_id
        )

    async def list_imported_entities(self, guild_id: int) -> list[ImportedEntity]:
        """Return a guild's ledger, without its messages."""
        return await self._many(IMPORTED_ENTITIES, "WHERE guild_id = ? ORDER BY kind, id", guild_id)

    async def list_imported_pages(
        self, channel_id: int, first: int, last: int
    ) -> list[ImportedPage]:
        """Return a channel's ledger pages that overlap a range of message IDs."""
        clause = "WHERE channel_id = ? AND first_id <= ? AND last_id >= ? ORDER BY last_id"
        return await self._few(IMPORTED_PAGES, clause, channel_id, last, first)

    async def get_last_imported_ids(self, channel_ids: Sequence[int]) -> dict[int, int]:
        """Return the greatest message ID in the ledger of each channel that has one."""

        def read(connection: SqlConnection) -> dict[int, int]:
            condition, ids = connection.in_condition("id", channel_ids)
            last_id = "(SELECT max(last_id) FROM imported_pages WHERE channel_id = channels.id)"
            rows = connection.bulk(["id", last_id], f"FROM channels WHERE {condition}", (ids,))
            return {channel_id: last_id for channel_id, last_id in rows if last_id}

        return await self._database.read(read)

    async def find_conflicting_message_ids(
        self, message_ids: Sequence[int], channel_id: int
    ) -> set[int]:
        """Return the IDs that rows for messages in other channels already use."""

        def read(connection: SqlConnection) -> set[int]:
            conflicts: set[int] = set()
            for table, message, channel in _BY_MESSAGE:
                condition, ids = connection.in_condition(message, message_ids)
                source = f"FROM {table} WHERE {condition} AND {channel} <> ?"
                conflicts.update(
                    r[0] for r in connection.bulk([message], source, (ids, channel_id))
                )
            return conflicts

        return await self._database.read(read)
