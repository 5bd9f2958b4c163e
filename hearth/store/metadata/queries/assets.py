"""Images that users have set, and the blobs that stored data refers to, in SQL."""

from collections.abc import Iterable

from hearth.core.messages.files.assets import Asset
from hearth.store.metadata.base import BaseQueries, is_live_sql
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

ASSETS = Table(Asset, "assets", ["path"])

_GUILD_OF_ASSET = (
    "coalesce(assets.guild_id, (SELECT guild_id FROM emojis WHERE id = assets.emoji_id),"
    " (SELECT guild_id FROM stickers WHERE id = assets.sticker_id),"
    " (SELECT guild_id FROM roles WHERE id = assets.role_id))"
)

BLOB_COLUMNS = (
    ("assets", "blob"),
    ("attachments", "blob"),
    ("uploads", "blob"),
    ("kept_blobs", "blob"),
    ("report_files", "blob"),
)
"""Every table and column that refers to a lasting blob."""

_TEMPORARY_BLOB_COLUMNS = (("upload_parts", "blob"),)
"""Garbage collection spares these blobs. Backups and checks omit them: they can go at any time."""


def referenced_blobs(connection: SqlConnection, after: bytes, limit: int) -> list[bytes]:
    """Return up to `limit` blobs above `after` that stored data refers to, each once, ascending."""
    union = " UNION ".join(
        f"SELECT {column} FROM {table} WHERE {column} > ?"  # noqa: S608
        for table, column in BLOB_COLUMNS
    )
    rows = connection.all(f"{union} ORDER BY 1 LIMIT ?", (*([after] * len(BLOB_COLUMNS)), limit))
    return [bytes(row[0]) for row in rows]


class AssetQueries(BaseQueries):
    """Queries for assets and blob references."""

    async def asset(self, path: str) -> Asset | None:
        """Return the image at a path, unless its guild is deleted."""
        return await self._one(ASSETS, f"path = ? AND {is_live_sql(_GUILD_OF_ASSET)}", path)

    async def referenced_blobs(self, after: bytes, limit: int) -> list[bytes]:
        """Return up to `limit` blobs above `after` that stored data refers to, ascending."""
        return await self._database.read(lambda c: referenced_blobs(c, after, limit))

    async def filter_referenced_blobs(self, blobs: Iterable[bytes]) -> set[bytes]:
        """Return those of the given blobs that are still referenced."""
        requested = list(blobs)

        def read(connection: SqlConnection) -> set[bytes]:
            unused = {*requested}
            for table, column in (*BLOB_COLUMNS, *_TEMPORARY_BLOB_COLUMNS):
                query = f"SELECT 1 FROM {table} WHERE {column} = ? LIMIT 1"  # noqa: S608
                unused = {blob for blob in unused if not connection.one(query, (blob,))}
            return {*requested} - unused

        return await self._database.read(read)
