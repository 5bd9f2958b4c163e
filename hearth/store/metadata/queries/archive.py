"""SQL for the public archive."""

from collections.abc import Collection

from hearth.core.community.archive.models import ArchiveConsent, ArchiveConsentObject
from hearth.core.guilds.channels import Channel
from hearth.core.users.auth.models import ACTIVE
from hearth.store.metadata.base import BaseQueries, is_live_sql
from hearth.store.metadata.queries.channels import CHANNELS, IS_DELETED
from hearth.store.metadata.queries.sanctions import suspended_condition
from hearth.store.metadata.queries.threads import HAS_TAG
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

ARCHIVE_CONSENTS = Table(
    ArchiveConsent, "archive_consents", ["guild_id", "user_id"], parents=[("guilds", "guild_id")]
)

_CHOICES = f"""
FROM users u
LEFT JOIN accounts a ON a.user_id = u.id
LEFT JOIN archive_consents c ON c.user_id = u.id AND c.guild_id = ?
WHERE coalesce(a.disabled, {ACTIVE}) = {ACTIVE} AND (u.bot = 0 OR NOT {suspended_condition("u.id")})
"""

_CONSENTS = f"""
SELECT g.id, g.name, coalesce(c.choice, 'new') FROM guilds g
LEFT JOIN archive_consents c ON c.guild_id = g.id AND c.user_id = ?
WHERE g.id IN (
    SELECT guild_id FROM members WHERE user_id = ?
    UNION SELECT guild_id FROM departures WHERE user_id = ?
) AND (c.choice IS NOT NULL OR g.id IN (SELECT guild_id FROM channels WHERE published = 1))
AND {is_live_sql("g.id")}
ORDER BY g.id
"""  # noqa: S608

_ROOTS = """
FROM channels c
JOIN channels r ON r.id = CASE WHEN c.type IN (10, 11) THEN c.parent_id ELSE c.id END
WHERE +r.published = 1
"""

_POSTS = "FROM channels WHERE parent_id = ? AND type = 11"

# Skipping through the index is much cheaper than numbering every row.
_CURSORS = f"""
WITH RECURSIVE page_starts (first_id) AS (
    SELECT CAST(0 AS BIGINT) UNION ALL
    SELECT (SELECT id {_POSTS} AND id >= first_id ORDER BY id LIMIT 1 OFFSET ?)
    FROM page_starts WHERE first_id IS NOT NULL
) SELECT first_id FROM page_starts WHERE first_id > 0 ORDER BY first_id DESC
"""  # noqa: S608


class ArchiveQueries(BaseQueries):
    """Queries for the public archive."""

    async def publishing_guild_ids(self) -> list[int]:
        """Return the guilds that have a published channel, even a hidden one."""
        source = "FROM channels WHERE published = 1 GROUP BY guild_id ORDER BY guild_id"
        return await self._ids("guild_id", source)

    async def archive_choices(self, guild_id: int, user_ids: Collection[int]) -> dict[int, str]:
        """Return each active account's `ConsentChoice`, or `app` for a bot."""

        def read(connection: SqlConnection) -> dict[int, str]:
            condition, ids = connection.in_condition("u.id", list(user_ids))
            source = f"{_CHOICES} AND {condition}"
            rows = connection.bulk(["u.id", "u.bot", "c.choice"], source, (guild_id, ids))
            return {id: "app" if bot else choice or "new" for id, bot, choice in rows}

        return await self._database.read(read)

    async def archive_consents(self, user_id: int) -> list[ArchiveConsentObject]:
        """Return a user's choices, with defaults for current and former guilds that publish."""
        rows = await self._database.read(lambda c: c.all(_CONSENTS, [user_id] * 3))
        return [ArchiveConsentObject(str(id), name, choice) for id, name, choice in rows]

    async def archive_threads(self, parent_id: int, ids: Collection[int]) -> dict[int, Channel]:
        """Return those of a channel's threads that are neither private nor deleted."""

        def read(connection: SqlConnection) -> list[Channel]:
            condition, wanted = connection.in_condition("id", list(ids))
            # The plus keeps SQLite from walking through all posts of the forum.
            rest = f"WHERE {condition} AND +parent_id = ? AND type IN (10, 11) AND NOT {IS_DELETED}"
            return CHANNELS.many(connection, rest, (wanted, parent_id))

        return {thread.id: thread for thread in await self._database.read(read)}

    async def published_roots(self, ids: Collection[int]) -> dict[int, int]:
        """Map each published channel among `ids` to itself, and each thread of one to it."""

        def read(connection: SqlConnection) -> dict[int, int]:
            condition, wanted = connection.in_condition("c.id", list(ids))
            rows = connection.bulk(["c.id", "r.id"], f"{_ROOTS} AND {condition}", (wanted,))
            return {row[0]: row[1] for row in rows}

        return await self._database.read(read)

    async def post_ids(self, forum_id: int, before: int, limit: int, tag_id: int = 0) -> list[int]:
        """Return a forum's newest undeleted posts below an ID, or only those with a tag."""
        source = f"{_POSTS} AND id < ? AND NOT {IS_DELETED}"
        parameters: list[int | str] = [forum_id, before]
        if tag_id:
            source += f" AND {HAS_TAG}"
            parameters.append(f"%,{tag_id},%")
        return await self._ids("id", f"{source} ORDER BY id DESC LIMIT ?", *parameters, limit)

    async def post_cursors(self, forum_id: int, step: int) -> list[int]:
        """Return the post that follows each full page of `step` posts, counted from the oldest."""
        return [
            id for (id,) in await self._database.read(lambda c: c.all(_CURSORS, (forum_id, step)))
        ]
