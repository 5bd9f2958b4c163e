"""Queries for the answers and summaries of forum posts."""

from collections.abc import Iterable

from hearth.core.cluster.partitions import PartitionFilter
from hearth.store.metadata.base import BaseQueries, in_partitions
from hearth.store.sql.database import SqlConnection

_LINKED_POST_EXISTS = (
    "EXISTS (SELECT 1 FROM channels a WHERE a.id = channels.answer_post_id"
    " AND a.id <> channels.id AND a.guild_id = channels.guild_id AND a.type = 11"
    " AND NOT EXISTS (SELECT 1 FROM deleted_channels d WHERE d.channel_id IN (a.id, a.parent_id)))"
)
_WITH_COUNTS = "FROM channels JOIN thread_counts ON thread_id = id"
_LINKS_IN_GUILD = "answer_post_id IS NOT NULL AND guild_id = ?"


class AnswerQueries(BaseQueries):
    """Queries for answers. A post is "linked" if another post is marked as its answer."""

    async def post_answers(self, post_ids: Iterable[int]) -> tuple[dict[int, int], set[int]]:
        """Return the marked reply of each post, and the linked posts whose answer exists."""
        requested = list(post_ids)

        def read(connection: SqlConnection) -> tuple[dict[int, int], set[int]]:
            condition, ids = connection.in_condition("id", requested)
            source = (
                f"FROM channels WHERE {condition}"
                f" AND (answer_id IS NOT NULL OR {_LINKED_POST_EXISTS})"
            )
            rows = connection.bulk(["id", "answer_id"], source, (ids,))
            replies = {row[0]: row[1] for row in rows if row[1] is not None}
            return replies, {row[0] for row in rows if row[1] is None}

        return await self._database.read(read)

    async def has_linked_posts(self, guild_id: int) -> bool:
        """Return whether a guild has any linked post."""
        source = f"FROM channels WHERE {_LINKS_IN_GUILD} LIMIT 1"
        return bool(await self._ids("id", source, guild_id))

    async def posts_with_stale_links(self, guild_id: int) -> list[int]:
        """Return the linked posts that are solved without their answer, or open despite it."""
        source = f"{_WITH_COUNTS} WHERE {_LINKS_IN_GUILD} AND (solved = 1) <> {_LINKED_POST_EXISTS}"
        return await self._ids("id", source, guild_id)

    async def unsummarized_posts(
        self, after: int, limit: int, partitions: PartitionFilter = None
    ) -> list[tuple[int, int]]:
        """Return the next posts without a summary, as pairs of their own and their guild's ID."""
        source = (
            f"{_WITH_COUNTS} WHERE is_summarized = 0 AND starter_id = thread_id AND thread_id > ?"
            f" AND {in_partitions('guild_id', partitions)} ORDER BY thread_id LIMIT ?"
        )

        def read(connection: SqlConnection) -> list[tuple[int, int]]:
            rows = connection.bulk(["thread_id", "guild_id"], source, (after, limit))
            return [(row[0], row[1]) for row in rows]

        return await self._database.read(read)
