"""Channels and threads in SQL."""

from collections.abc import Sequence

from msgspec import Struct

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.guilds.channels import Channel
from hearth.core.messages.log import PURGE_MARKER
from hearth.store.metadata.base import BaseQueries, in_partitions, is_live_sql
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

IS_THREAD = "type BETWEEN 10 AND 12"

IS_DELETED = "EXISTS (SELECT 1 FROM deleted_channels WHERE channel_id = channels.id)"
"""Matches soft-deleted rows of `channels` (see `DeletedChannel`)."""


def is_hidden_sql(column: str) -> str:
    """Return a condition: the channel in `column`, its parent or its guild is soft-deleted."""
    # The offset keeps PostgreSQL from turning this into a join. It would expect nearly all rows to
    # be hidden, and sort a whole table to fill one page.
    return (
        f"EXISTS (SELECT 1 FROM channels h WHERE h.id = {column}"  # noqa: S608
        " AND (EXISTS (SELECT 1 FROM deleted_channels d WHERE d.channel_id IN (h.id, h.parent_id))"
        f" OR NOT {is_live_sql('h.guild_id')}) LIMIT 1 OFFSET 0)"
    )


def mark_purges_sql(condition: str) -> str:
    """Return the statement that must precede a deletion of channels, in the same transaction."""
    return (
        f"INSERT INTO cursors (consumer, n) SELECT '{PURGE_MARKER}' || id, coalesce(guild_id, id)"  # noqa: S608
        f" FROM channels WHERE {condition} ON CONFLICT (consumer) DO UPDATE SET n = excluded.n"
    )


class _ChannelTable(Table[Channel]):
    """Deleting a channel cascades to its threads."""

    def delete(self, connection: SqlConnection, structs: Sequence[Struct]) -> None:
        ids = [struct.id for struct in structs if isinstance(struct, Channel)]
        is_deleted, deleted = connection.in_condition("id", ids)
        condition, parents = connection.in_condition("parent_id", ids)
        connection.execute(mark_purges_sql(is_deleted), (deleted,))
        connection.execute(mark_purges_sql(f"{condition} AND {IS_THREAD}"), (parents,))
        super().delete(connection, structs)
        connection.execute(f"DELETE FROM channels WHERE {condition} AND {IS_THREAD}", (parents,))  # noqa: S608


CHANNELS = _ChannelTable(Channel, "channels", ids=["id"])


def _load_aggregate_ids(connection: SqlConnection, channel_ids: list[int]) -> dict[int, int]:
    condition, ids = connection.in_condition("id", channel_ids)
    source = f"FROM channels WHERE {condition}"
    return {
        row[0]: row[1] for row in connection.bulk(["id", "coalesce(guild_id, id)"], source, [ids])
    }


class ChannelQueries(BaseQueries):
    """Queries for channels."""

    async def channel_ids(self, aggregate_id: int | None = None) -> list[int]:
        """Return the channels and threads of one aggregate or all, even hidden ones, ascending."""
        if aggregate_id is not None:
            source = "FROM channels WHERE guild_id = ? OR (guild_id IS NULL AND id = ?) ORDER BY id"
            return await self._ids("id", source, aggregate_id, aggregate_id)
        return await self._ids("id", "FROM channels ORDER BY id")

    async def guilds_with_voice_rooms(self, partitions: PartitionFilter = None) -> list[int]:
        """Return the guilds that have voice rooms, ascending."""
        source = (
            f"FROM channels WHERE temporary IS NOT NULL AND NOT {IS_DELETED}"
            f" AND {in_partitions('guild_id', partitions)} GROUP BY guild_id ORDER BY guild_id"
        )
        return await self._ids("guild_id", source)

    async def get_channel_name(self, channel_id: int) -> str | None:
        """Return a channel's name, even if it is deleted, without loading its guild."""
        query = "SELECT name FROM channels WHERE id = ?"
        row = await self._database.read(lambda sql: sql.one(query, (channel_id,)))
        return None if row is None else str(row[0])

    async def aggregate_id_of(self, channel_id: int) -> int | None:
        """Return a channel's aggregate ID: the guild's ID, or the channel's own for a DM."""
        return await self._database.read_batched(_load_aggregate_ids, channel_id)

    async def guild_id_of(self, channel_id: int) -> int | None:
        """Return the ID of a channel's guild, or None for a DM or an unknown channel."""
        return await self._value("SELECT guild_id FROM channels WHERE id = ?", channel_id)
