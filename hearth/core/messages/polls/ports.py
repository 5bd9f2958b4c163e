"""Queries for open polls, as part of `MetadataStore`."""

from typing import Protocol

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.messages.polls.models import OpenPoll


class PollStore(Protocol):
    """Polls that have not ended yet."""

    async def open_polls(self, limit: int, partitions: PartitionFilter = None) -> list[OpenPoll]:
        """Return up to `limit` polls without a result message, earliest end first."""
        ...

    async def channels_with_open_polls(self, guild_id: int) -> list[int]:
        """Return the IDs of a guild's channels and threads that have an open poll."""
        ...
