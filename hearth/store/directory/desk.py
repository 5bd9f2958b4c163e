"""Invites, former names, flags, notes and last visits of people in SQL."""

from collections.abc import Iterable

from hearth.core.models.desk import Arrival, FormerName, MemberFlag, ModeratorNote, Visit
from hearth.core.text.words import fold
from hearth.store.directory.name_search import name_condition
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table
from hearth.store.sql.database import Connection, Value

ARRIVALS = Table(Arrival, "arrivals", ["guild_id", "user_id"])
FORMER_NAMES = Table(FormerName, "former_names", ["guild_id", "user_id", "name"])
MEMBER_FLAGS = Table(MemberFlag, "member_flags", ["guild_id", "user_id"])
MODERATOR_NOTES = Table(ModeratorNote, "moderator_notes", ids=["id"])
VISITS = Table(Visit, "visits", ["user_id"], follows=[("users", "user_id")])

DESK_TABLES = (ARRIVALS, FORMER_NAMES, MEMBER_FLAGS, MODERATOR_NOTES, VISITS)

_PAGE = 10_000
"""IDs decoded at a time. They take about a millisecond, in which the event loop cannot run."""


def _formerly_named(connection: Connection, guild_id: int, text: str) -> tuple[str, list[Value]]:
    source = "FROM former_names WHERE guild_id = ?"
    return name_condition(
        connection, [text], "folded", id="user_id", source=source, parameters=[guild_id]
    )


class DeskQueries(Queries):
    """Reads of what moderators keep of people."""

    async def arrival(self, guild_id: int, user_id: int) -> Arrival | None:
        return await self._one(ARRIVALS, "guild_id = ? AND user_id = ?", guild_id, user_id)

    async def arrivals_of(self, user_id: int) -> list[Arrival]:
        return await self._many(ARRIVALS, "WHERE user_id = ? ORDER BY guild_id", user_id)

    async def former_names(self, user_id: int, guild_id: int | None = None) -> list[FormerName]:
        order = "ORDER BY until_ms DESC, name"
        if guild_id is None:
            return await self._many(FORMER_NAMES, f"WHERE user_id = ? {order}", user_id)
        rest = f"WHERE guild_id = ? AND user_id = ? {order}"
        return await self._many(FORMER_NAMES, rest, guild_id, user_id)

    async def formerly_named(self, guild_id: int, folded: str) -> set[int]:
        named, values = await self._database.read(lambda c: _formerly_named(c, guild_id, folded))
        source = f"FROM former_names m WHERE m.guild_id = ? AND {named}"
        return await self._people(source, guild_id, *values)

    async def former_names_like(
        self, guild_id: int, user_ids: Iterable[int], folded: str
    ) -> dict[int, str]:
        wanted = list(user_ids)

        def read(connection: Connection) -> dict[int, str]:
            among, ids = connection.among("user_id", wanted)
            rest = f"WHERE guild_id = ? AND {among} ORDER BY until_ms"
            found = FORMER_NAMES.many(connection, rest, (guild_id, ids))
            return {each.user_id: each.name for each in found if fold(folded) in fold(each.name)}

        return await self._database.read(read)

    async def flagged(self, guild_id: int) -> set[int]:
        return await self._people("FROM member_flags m WHERE m.guild_id = ?", guild_id)

    async def moderator_notes(self, guild_id: int, user_id: int) -> list[ModeratorNote]:
        rest = "WHERE user_id = ? AND guild_id = ? ORDER BY id DESC"
        return await self._many(MODERATOR_NOTES, rest, user_id, guild_id)

    async def moderator_notes_by(self, author_id: int) -> list[ModeratorNote]:
        return await self._many(MODERATOR_NOTES, "WHERE author_id = ? ORDER BY id", author_id)

    async def visits(self, user_ids: Iterable[int]) -> dict[int, int]:
        wanted = list(user_ids)

        def read(connection: Connection) -> dict[int, int]:
            among, ids = connection.among("user_id", wanted)
            found = VISITS.many(connection, f"WHERE {among}", (ids,))
            return {each.user_id: each.day for each in found}

        return await self._database.read(read)

    async def visitors(self, guild_id: int, since_day: int) -> set[int]:
        source = (
            "FROM members m JOIN visits v ON v.user_id = m.user_id"
            " WHERE m.guild_id = ? AND v.day >= ?"
        )
        return await self._people(source, guild_id, since_day)

    async def _people(self, source: str, *parameters: Value) -> set[int]:
        """Return `m.user_id` of all rows of `source`, which ends with a condition."""
        paged = f"{source} AND m.user_id > ? ORDER BY m.user_id LIMIT ?"
        found: set[int] = set()
        after = -1
        while True:
            page = await self._ids("m.user_id", paged, *parameters, after, _PAGE)
            found.update(page)
            if len(page) < _PAGE:
                return found
            after = page[-1]
