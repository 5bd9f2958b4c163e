"""Pictures that people have set, and the blobs that stored data refers to, in SQL."""

from collections.abc import Iterable

from hearth.core.models.assets import Asset
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table
from hearth.store.sql.database import Connection

ASSETS = Table(Asset, "assets", ["path"])

HOLDERS = (("assets", "blob"), ("attachments", "blob"), ("uploads", "blob"), ("kept_blobs", "blob"))
"""Every table and column that refers to a blob."""


def held(connection: Connection, after: bytes, limit: int) -> list[bytes]:
    """Return up to `limit` blobs above `after` that stored data refers to, each once, ascending."""
    each = " UNION ".join(
        f"SELECT {column} FROM {table} WHERE {column} > ?"  # noqa: S608
        for table, column in HOLDERS
    )
    rows = connection.all(f"{each} ORDER BY 1 LIMIT ?", (*([after] * len(HOLDERS)), limit))
    return [bytes(row[0]) for row in rows]


class AssetQueries(Queries):
    """Reads of pictures and of references to blobs."""

    async def asset(self, path: str) -> Asset | None:
        return await self._one(ASSETS, "path = ?", path)

    async def held_blobs(self, after: bytes, limit: int) -> list[bytes]:
        return await self._database.read(lambda c: held(c, after, limit))

    async def referenced(self, blobs: Iterable[bytes]) -> set[bytes]:
        wanted = list(blobs)

        def read(connection: Connection) -> set[bytes]:
            return {
                blob
                for blob in wanted
                for table, column in HOLDERS
                if connection.one(f"SELECT 1 FROM {table} WHERE {column} = ? LIMIT 1", (blob,))  # noqa: S608
            }

        return await self._database.read(read)
