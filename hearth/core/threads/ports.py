"""Queries for threads, as part of `MetadataStore`."""

from collections.abc import Iterable
from typing import Protocol

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.threads.models import Thread, ThreadCount, ThreadFilter, ThreadMember


class ThreadStore(Protocol):
    """Active and archived threads. Snapshots have the active ones."""

    async def threads(
        self, guild_id: int, thread_ids: Iterable[int], *, deleted: bool = False
    ) -> list[Thread]:
        """Return those of a guild's threads that have these IDs, by ID."""
        ...

    async def find_threads(
        self, criteria: ThreadFilter, limit: int, offset: int = 0
    ) -> list[Thread]:
        """Return a page of matching threads, in the filter's order."""
        ...

    async def count_threads(self, criteria: ThreadFilter) -> int:
        """Count the matching threads."""
        ...

    async def thread_ids(
        self, guild_id: int, parent_id: int | None = None, *, sent_after: int | None = None
    ) -> list[int]:
        """Return the IDs of all threads of a guild or of one of its channels, ascending.

        With `sent_after`, only threads count that ever had a message with a greater ID.
        """
        ...

    async def archived_thread_ids(
        self, parent_ids: Iterable[int], moderated_ids: Iterable[int], user_id: int
    ) -> list[int]:
        """Return the IDs of the archived threads of some channels that a user sees.

        Private threads count if the user has joined them, or if their channel is `moderated`.
        """
        ...

    async def thread_counts(self, channel_ids: Iterable[int]) -> list[ThreadCount]:
        """Return the counters of those channels that are threads."""
        ...

    async def thread_memberships(self, user_id: int) -> list[ThreadMember]:
        """Return a user's memberships in active and archived threads, by thread ID."""
        ...

    async def threads_joined_by(
        self, guild_id: int, user_ids: Iterable[int]
    ) -> list[tuple[int, int]]:
        """Return the memberships of these members, as pairs of a thread's and a user's ID."""
        ...

    async def guilds_with_idle_threads(
        self, wall_ms: int, partitions: PartitionFilter = None
    ) -> list[int]:
        """Return the guilds with active threads that are due to be archived, ascending."""
        ...
