"""SQL queries for join sources, former names, flags, notes and last-seen dates."""

from collections.abc import Iterable

from hearth.core.moderation.member_records import (
    FormerName,
    GreetingState,
    JoinSource,
    LastSeen,
    MemberFlag,
    ModeratorNote,
)
from hearth.core.text.words import fold
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.name_search import name_condition
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection, Value

JOIN_SOURCES = Table(JoinSource, "arrivals", ["guild_id", "user_id"])
FORMER_NAMES = Table(FormerName, "former_names", ["guild_id", "user_id", "name"])
MEMBER_FLAGS = Table(MemberFlag, "member_flags", ["guild_id", "user_id"])
MODERATOR_NOTES = Table(ModeratorNote, "moderator_notes", ids=["id"])
LAST_SEEN = Table(LastSeen, "visits", ["user_id"], parents=[("users", "user_id")], monotonic="day")

MEMBER_RECORD_TABLES = (JOIN_SOURCES, FORMER_NAMES, MEMBER_FLAGS, MODERATOR_NOTES, LAST_SEEN)

_PAGE_SIZE = 10_000
"""IDs decoded per page. Each page blocks the event loop for about a millisecond."""


def _former_name_condition(
    connection: SqlConnection, guild_id: int, text: str
) -> tuple[str, list[Value]]:
    source = "FROM former_names WHERE guild_id = ?"
    return name_condition(
        connection, [text], "folded", id="user_id", source=source, parameters=[guild_id]
    )


class MemberRecordQueries(BaseQueries):
    """Queries for moderation records."""

    async def get_join_source(self, guild_id: int, user_id: int) -> JoinSource | None:
        """Return the invite with which a user last joined a guild."""
        return await self._one(JOIN_SOURCES, "guild_id = ? AND user_id = ?", guild_id, user_id)

    async def list_join_sources(self, user_id: int) -> list[JoinSource]:
        """Return the invites with which a user joined guilds."""
        return await self._many(JOIN_SOURCES, "WHERE user_id = ? ORDER BY guild_id", user_id)

    async def list_due_greetings(self, guild_id: int, user_ids: Iterable[int]) -> list[JoinSource]:
        """Return the join sources of those users whose greeting is due."""
        id_list = list(user_ids)

        def read(connection: SqlConnection) -> list[JoinSource]:
            condition, ids = connection.in_condition("user_id", id_list)
            clause = f"WHERE guild_id = ? AND {condition} AND greeting = {GreetingState.DUE}"
            return JOIN_SOURCES.many(connection, f"{clause} ORDER BY user_id", (guild_id, ids))

        return await self._database.read(read)

    async def list_former_names(
        self, user_id: int, guild_id: int | None = None
    ) -> list[FormerName]:
        """Return a user's former names in one guild or in all, latest first."""
        order = "ORDER BY until_ms DESC, name"
        if guild_id is None:
            return await self._many(FORMER_NAMES, f"WHERE user_id = ? {order}", user_id)
        clause = f"WHERE guild_id = ? AND user_id = ? {order}"
        return await self._many(FORMER_NAMES, clause, guild_id, user_id)

    async def search_former_names(self, guild_id: int, folded: str) -> set[int]:
        """Return the users of a guild with a former name that contains `folded`."""
        condition, values = await self._database.read(
            lambda c: _former_name_condition(c, guild_id, folded)
        )
        source = f"FROM former_names m WHERE m.guild_id = ? AND {condition}"
        return await self._select_user_ids(source, guild_id, *values)

    async def get_matching_former_names(
        self, guild_id: int, user_ids: Iterable[int], folded: str
    ) -> dict[int, str]:
        """Return each user's most recent former name that contains `folded`."""
        id_list = list(user_ids)

        def read(connection: SqlConnection) -> dict[int, str]:
            condition, ids = connection.in_condition("user_id", id_list)
            clause = f"WHERE guild_id = ? AND {condition} ORDER BY until_ms"
            rows = FORMER_NAMES.many(connection, clause, (guild_id, ids))
            return {entry.user_id: entry.name for entry in rows if fold(folded) in fold(entry.name)}

        return await self._database.read(read)

    async def get_flagged_user_ids(self, guild_id: int) -> set[int]:
        """Return the users whom the moderators of a guild have flagged."""
        return await self._select_user_ids("FROM member_flags m WHERE m.guild_id = ?", guild_id)

    async def list_moderator_notes(self, guild_id: int, user_id: int) -> list[ModeratorNote]:
        """Return the notes about a user, newest first."""
        clause = "WHERE user_id = ? AND guild_id = ? ORDER BY id DESC"
        return await self._many(MODERATOR_NOTES, clause, user_id, guild_id)

    async def list_notes_by_author(self, author_id: int) -> list[ModeratorNote]:
        """Return the notes that a moderator wrote, oldest first."""
        return await self._many(MODERATOR_NOTES, "WHERE author_id = ? ORDER BY id", author_id)

    async def get_last_seen_days(self, user_ids: Iterable[int]) -> dict[int, int]:
        """Return the last-seen day for each of these users who has one."""
        id_list = list(user_ids)

        def read(connection: SqlConnection) -> dict[int, int]:
            condition, ids = connection.in_condition("user_id", id_list)
            rows = LAST_SEEN.many(connection, f"WHERE {condition}", (ids,))
            return {entry.user_id: entry.day for entry in rows}

        return await self._database.read(read)

    async def get_active_member_ids(self, guild_id: int, since_day: int) -> set[int]:
        """Return the members of a guild who were last seen on or after this day."""
        source = (
            "FROM members m JOIN visits v ON v.user_id = m.user_id"
            " WHERE m.guild_id = ? AND v.day >= ?"
        )
        return await self._select_user_ids(source, guild_id, since_day)

    async def _select_user_ids(self, source: str, *parameters: Value) -> set[int]:
        """Return `m.user_id` of all rows of `source`, which ends with a condition."""
        paged = f"{source} AND m.user_id > ? ORDER BY m.user_id LIMIT ?"
        user_ids: set[int] = set()
        after = -1
        while True:
            page = await self._ids("m.user_id", paged, *parameters, after, _PAGE_SIZE)
            user_ids.update(page)
            if len(page) < _PAGE_SIZE:
                return user_ids
            after = page[-1]
