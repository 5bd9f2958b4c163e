"""The base class for metadata queries."""

from typing import TypeVar

from msgspec import Struct

from hearth.core.cluster.partitions import PARTITIONS, PartitionFilter
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import Database, Value

Row = TypeVar("Row", bound=Struct)


def is_live_sql(guild_id: str) -> str:
    """Return the condition that a guild isn't deleted."""
    return f"coalesce({guild_id}, 0) NOT IN (SELECT guild_id FROM deleted_guilds)"  # noqa: S608


IN_LIVE_GUILD = is_live_sql("guild_id")
"""Matches the rows of a table whose `guild_id` isn't a deleted guild."""


def in_partitions(aggregate_id: str, partitions: PartitionFilter) -> str:
    """Return the condition that an aggregate belongs to one of these partitions.

    A deleted guild belongs to none, so no job finds work in its remaining rows.
    """
    is_live = is_live_sql(aggregate_id)
    if partitions is None:
        return is_live
    numbers = ", ".join(f"{partition:d}" for partition in sorted(partitions))
    return f"({aggregate_id} % {PARTITIONS} IN ({numbers or -1}) AND {is_live})"


def aggregate_of(channel_id: str) -> str:
    """Return the expression for a channel's aggregate ID. Qualify the column with its table."""
    return f"COALESCE((SELECT guild_id FROM channels WHERE id = {channel_id}), {channel_id})"  # noqa: S608


class BaseQueries:
    """Queries on one database.

    Each module in `queries/` defines a subclass for its subject, and `SqlMetadataStore` combines
    them. The ports document their public methods.
    """

    def __init__(self, database: Database) -> None:
        self._database = database

    async def _one(self, table: Table[Row], where: str, *parameters: Value) -> Row | None:
        """Return the row of `table` that matches `where`."""
        return await self._database.query(lambda c: table.request_one(c, where, parameters))

    async def _few(self, table: Table[Row], rest: str, *parameters: Value) -> list[Row]:
        """Return a small result set; see `Table.few`."""
        return await self._database.query(lambda c: table.request_few(c, rest, parameters))

    async def _many(self, table: Table[Row], rest: str, *parameters: Value) -> list[Row]:
        """Return a large result set; see `Table.many`."""
        return await self._database.query(lambda c: table.request_many(c, rest, parameters))

    async def _ids(self, column: str, source: str, *parameters: Value) -> list[int]:
        """Return the IDs in `column` of `source`, which begins with FROM."""
        rows = await self._database.query(lambda c: c.request_bulk([column], source, parameters))
        return [row[0] for row in rows]

    async def _value(self, statement: str, *parameters: Value) -> int | None:
        """Return the only value of a statement's first row, or None if there is no row."""
        row = await self._database.query(lambda c: c.request_one(statement, parameters))
        return None if row is None else row[0]
