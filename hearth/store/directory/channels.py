"""Channels and threads in SQL."""

from collections.abc import Sequence

from msgspec import Struct

from hearth.core.models.channels import Channel
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table
from hearth.store.sql.database import Connection

IS_THREAD = "type BETWEEN 10 AND 12"

IS_DELETED = "EXISTS (SELECT 1 FROM deleted_channels WHERE channel_id = channels.id)"
"""The condition that a row of `channels` is deleted and kept (`DeletedChannel`)."""


def hidden(column: str) -> str:
    """Return the condition that the channel in `column`, or its parent, is deleted and kept."""
    return (
        "EXISTS (SELECT 1 FROM channels h JOIN deleted_channels d"  # noqa: S608
        f" ON d.channel_id IN (h.id, h.parent_id) WHERE h.id = {column})"
    )


class _Channels(Table[Channel]):
    """The table of channels. A deleted channel takes its threads along."""

    def delete(self, connection: Connection, structs: Sequence[Struct]) -> None:
        super().delete(connection, structs)
        ids = [each.id for each in structs if isinstance(each, Channel)]
        condition, parents = connection.among("parent_id", ids)
        connection.execute(f"DELETE FROM channels WHERE {condition} AND {IS_THREAD}", (parents,))  # noqa: S608


CHANNELS = _Channels(Channel, "channels", ids=["id"])


def _homes_of(connection: Connection, channel_ids: list[int]) -> dict[int, int]:
    condition, ids = connection.among("id", channel_ids)
    source = f"FROM channels WHERE {condition}"
    return {
        row[0]: row[1] for row in connection.bulk(["id", "coalesce(guild_id, id)"], source, [ids])
    }


class ChannelQueries(Queries):
    """Reads of channels."""

    async def home_of(self, channel_id: int) -> int | None:
        return await self._database.read_for(_homes_of, channel_id)
