"""Shared pages and their versions in SQL."""

from collections.abc import Collection

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.guilds.channels import Channel
from hearth.core.messages.pages import PageEntry, PageVersion
from hearth.store.metadata.base import BaseQueries, in_partitions
from hearth.store.metadata.queries.channels import CHANNELS
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

PAGES = Table(
    PageEntry, "pages", ["channel_id", "message_id"], parents=[("channels", "channel_id")]
)
PAGE_VERSIONS = Table(
    PageVersion, "page_versions", ["guild_id", "page_id", "id"], parents=[("guilds", "guild_id")]
)

# A restore keeps `erased_messages`, so a version that was removed doesn't return with a backup.
_IS_ERASED = (
    "EXISTS (SELECT 1 FROM erased_messages e"
    " WHERE e.channel_id = page_versions.page_id AND e.id = page_versions.id)"
)
_IS_ORPHAN = (
    "NOT EXISTS (SELECT 1 FROM pages p"
    " WHERE p.page_id = page_versions.page_id AND p.guild_id = page_versions.guild_id)"
)


class PageQueries(BaseQueries):
    """Queries for shared pages."""

    async def list_pages(self, guild_id: int, before: int, limit: int) -> list[PageEntry]:
        """Return a guild's listed pages below a message ID, newest first."""
        listed = "guild_id = ? AND message_id < ? AND title IS NOT NULL"
        clause = f"WHERE {listed} ORDER BY message_id DESC LIMIT ?"
        return await self._many(PAGES, clause, guild_id, before, limit)

    async def list_channel_pages(self, channel_id: int, after: int, limit: int) -> list[PageEntry]:
        """Return a channel's pages above a message ID, oldest first."""
        clause = "WHERE channel_id = ? AND message_id > ? ORDER BY message_id LIMIT ?"
        return await self._many(PAGES, clause, channel_id, after, limit)

    async def list_channels_with_pages(
        self, partitions: PartitionFilter, after: int, limit: int
    ) -> list[Channel]:
        """Return the channels and threads above an ID that have pages, also deleted ones."""
        led = in_partitions("guild_id", partitions)
        ids = f"SELECT channel_id FROM pages WHERE channel_id > ? AND {led}"  # noqa: S608
        return await self._many(CHANNELS, f"WHERE id IN ({ids}) ORDER BY id LIMIT ?", after, limit)

    async def find_pages(self, keys: Collection[tuple[int, int]]) -> list[PageEntry]:
        """Return the pages among these pairs of channel ID and message ID."""

        def read(connection: SqlConnection) -> list[PageEntry]:
            inside, channel_ids = connection.in_condition("channel_id", {key[0] for key in keys})
            among, message_ids = connection.in_condition("message_id", {key[1] for key in keys})
            return PAGES.many(connection, f"WHERE {inside} AND {among}", [channel_ids, message_ids])

        return await self._database.read(read) if keys else []

    async def list_pages_written_by(self, user_ids: Collection[int]) -> list[PageEntry]:
        """Return the pages that these users started, or of which they saved a version."""

        def read(connection: SqlConnection) -> list[PageEntry]:
            wrote, ids = connection.in_condition("author_id", user_ids)
            edited, _ = connection.in_condition("editor_id", user_ids)
            page_ids = (
                f"SELECT page_id FROM pages WHERE {wrote}"  # noqa: S608
                f" UNION SELECT page_id FROM pages WHERE {edited}"
                f" UNION SELECT page_id FROM page_versions WHERE {wrote}"
            )
            return PAGES.many(connection, f"WHERE page_id IN ({page_ids})", [ids, ids, ids])

        return await self._database.read(read)

    async def list_pages_reverted_by(self, action_ids: Collection[int]) -> list[PageEntry]:
        """Return the pages from which these actions have removed versions."""

        def read(connection: SqlConnection) -> list[PageEntry]:
            removed, ids = connection.in_condition("action_id", action_ids)
            page_ids = f"SELECT page_id FROM page_versions WHERE {removed}"  # noqa: S608
            return PAGES.many(connection, f"WHERE page_id IN ({page_ids})", [ids])

        return await self._database.read(read) if action_ids else []

    async def list_page_versions(self, guild_id: int, page_id: int) -> list[PageVersion]:
        """Return a page's stored versions, oldest first, with those that an action hides."""
        clause = f"WHERE guild_id = ? AND page_id = ? AND NOT {_IS_ERASED} ORDER BY id"
        return await self._many(PAGE_VERSIONS, clause, guild_id, page_id)

    async def delete_unused_page_versions(self, entry: PageEntry | None = None) -> None:
        """Delete the versions that were erased or have lost their page. None means all pages."""
        statement = f"DELETE FROM page_versions WHERE ({_IS_ORPHAN} OR {_IS_ERASED})"  # noqa: S608
        parameters: list[int] = []
        if entry is not None:
            statement += " AND guild_id = ? AND page_id = ?"
            parameters = [entry.guild_id, entry.page_id]
        await self._database.write(lambda connection: connection.execute(statement, parameters))
