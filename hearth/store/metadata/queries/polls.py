"""Open polls in SQL."""

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.messages.polls.models import OpenPoll
from hearth.store.metadata.base import BaseQueries, aggregate_of, in_partitions
from hearth.store.metadata.tables import Table

OPEN_POLLS = Table(OpenPoll, "open_polls", ["message_id"], parents=[("channels", "channel_id")])


class PollQueries(BaseQueries):
    """Queries for open polls."""

    async def open_polls(self, limit: int, partitions: PartitionFilter = None) -> list[OpenPoll]:
        """Return up to `limit` polls without a result message, earliest end first."""
        led = in_partitions(aggregate_of("open_polls.channel_id"), partitions)
        return await self._few(
            OPEN_POLLS, f"WHERE {led} ORDER BY ends_at_ms, message_id LIMIT ?", limit
        )

    async def channels_with_open_polls(self, guild_id: int) -> list[int]:
        """Return the IDs of a guild's channels and threads that have an open poll."""
        # The plus keeps SQLite from walking through all threads of the guild.
        source = "FROM open_polls JOIN channels ON channels.id = channel_id WHERE +guild_id = ?"
        return await self._ids("channel_id", source, guild_id)
