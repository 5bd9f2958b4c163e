"""Members in SQL."""

from collections.abc import Callable, Iterable, Sequence
from itertools import filterfalse, groupby
from operator import attrgetter
from typing import Any

from msgspec import Struct

from hearth.core.batches import batched
from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.guilds.member_table import MemberTable
from hearth.core.guilds.members import Member
from hearth.core.users.models import User
from hearth.store.metadata.base import BaseQueries, in_partitions, is_live_sql
from hearth.store.metadata.queries.users import USERS
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import Deferred, SqlConnection

UserLookup = Callable[[int], User | None]


class _MemberTable(Table[Member]):
    def delete(self, connection: SqlConnection, structs: Sequence[Struct]) -> None:
        """Delete members. Their thread memberships go first, in the order of the table.

        The cascade would go member by member, and return to the same pages again and again.
        """
        for guild_id, members in groupby(structs, attrgetter("guild_id")):
            user_ids = [*map(attrgetter("user_id"), members)]
            if len(user_ids) > 1:
                among, ids = connection.in_condition("user_id", user_ids)
                sql = f"DELETE FROM thread_members WHERE {among} AND guild_id = ?"  # noqa: S608
                connection.execute(sql, (ids, guild_id))
        super().delete(connection, structs)


MEMBERS = _MemberTable(Member, "members", ["guild_id", "user_id"])

_PAGE_SIZE = 2_000
"""Rows decoded at a time. They take about a millisecond, in which the event loop cannot run."""

_PAGE = "FROM members WHERE guild_id = ? AND user_id > ? ORDER BY user_id LIMIT ?"

Page = list[list[Any]]

_ID = USERS.columns.index("id")


def load_guild_members(
    connection: SqlConnection, guild_id: int, first_page: Deferred[Page] | None = None
) -> MemberTable:
    """Return a guild's members by user ID. The caller may have requested their `first_page`.

    Members who differ only in their first two columns share one object, as do equal roles.
    """
    members = MemberTable()
    ids: dict[int, int] = {}
    sets: dict[str, tuple[int, ...]] = {}

    def intern_roles(text: str) -> tuple[int, ...]:
        if (role_ids := sets.get(text)) is None:
            roles = MEMBERS.decode_field("roles", text)
            role_ids = sets[text] = tuple([ids.setdefault(role, role) for role in roles])
        return role_ids

    decode_member = MEMBERS.reader(roles=intern_roles)
    alike: dict[tuple[Any, ...], Member] = {}
    page = first_page or request_member_page(connection, guild_id)
    while rows := page():
        for row in rows:
            rest = tuple(row[2:])
            template = alike.get(rest)
            if template is None:
                template = decode_member((guild_id, *row))
                if len(alike) < _PAGE_SIZE:
                    alike[rest] = template
            members.pack(row[0], row[1], template)
        if len(rows) < _PAGE_SIZE:
            break
        page = request_member_page(connection, guild_id, after=rows[-1][0])
    return members


def load_member_users(connection: SqlConnection, user_ids: Iterable[int]) -> dict[int, User]:
    """Return users by ID."""
    users: dict[int, User] = {}
    for page in batched(sorted({*user_ids}), _PAGE_SIZE):
        condition, parameter = connection.in_condition("id", page)
        for row in connection.bulk(USERS.columns, f"FROM users WHERE {condition}", (parameter,)):
            users[row[_ID]] = USERS.from_row(row)
    return users


def request_member_page(
    connection: SqlConnection, guild_id: int, after: int = -1
) -> Deferred[Page]:
    """Request rows without their first column, which is the guild's ID."""
    return connection.request_bulk(MEMBERS.columns[1:], _PAGE, (guild_id, after, _PAGE_SIZE))


def request_first_users(
    connection: SqlConnection, guild_ids: Iterable[int]
) -> Deferred[dict[int, User]]:
    """Request the users on the first page of each guild's members."""
    source = f"FROM users WHERE id IN (SELECT user_id {_PAGE})"
    pages = [
        connection.request_bulk(USERS.columns, source, (id, -1, _PAGE_SIZE)) for id in guild_ids
    ]
    return lambda: {row[_ID]: USERS.from_row(row) for page in pages for row in page()}


class MemberQueries(BaseQueries):
    """Queries for memberships."""

    async def load_members(
        self, guild_id: int, get_cached: UserLookup
    ) -> tuple[MemberTable, dict[int, User]]:
        """Return a guild's members, and those of their users that `get_cached` doesn't find.

        This reads no other table, so it works before most pending migrations.
        """

        def read(connection: SqlConnection) -> tuple[MemberTable, dict[int, User]]:
            members = load_guild_members(connection, guild_id)
            return members, load_member_users(connection, filterfalse(get_cached, members))

        return await self._database.read(read, consistent=True)

    async def has_more_memberships(self, limit: int) -> bool:
        """Return whether all guilds together have more than `limit` members."""
        sql = "SELECT 1 FROM members LIMIT 1 OFFSET ?"
        return await self._database.read(lambda c: c.one(sql, (limit,)) is not None)

    async def temporary_members(self, partitions: PartitionFilter = None) -> list[Member]:
        """Return the temporary members without a role, of every guild.

        They leave a few minutes after their last session.
        """
        led = " OR ".join(in_partitions(column, partitions) for column in ("guild_id", "user_id"))
        return await self._many(MEMBERS, f"WHERE temporary = 1 AND roles = '[]' AND ({led})")

    async def temporary_memberships(self, user_ids: list[int]) -> list[Member]:
        """Like `temporary_members`, but for up to a few hundred users."""
        marks = ", ".join("?" * len(user_ids))
        clause = f"WHERE user_id IN ({marks}) AND temporary = 1 AND roles = '[]'"
        return await self._many(MEMBERS, clause, *user_ids) if user_ids else []

    async def user_guild_ids(self, user_id: int) -> list[int]:
        """Return the IDs of the guilds that a user is a member of, ascending."""
        source = (
            f"FROM members m WHERE user_id = ? AND {is_live_sql('m.guild_id')} ORDER BY guild_id"
        )
        return await self._ids("guild_id", source, user_id)

    async def shared_guilds(self, user_id: int, other_id: int, wall_ms: int) -> dict[int, bool]:
        """Map the users' shared guilds to whether each lets `user_id` start a DM.

        A guild does not while its DMs are paused or the user is on hold.
        """
        statement = (
            "SELECT g.id, a.holds, g.dms_disabled_until_ms FROM members a"  # noqa: S608
            " JOIN members b ON b.guild_id = a.guild_id AND b.user_id = ?"
            f" JOIN guilds g ON g.id = a.guild_id WHERE a.user_id = ? AND {is_live_sql('g.id')}"
        )
        rows = await self._database.query(lambda c: c.request_all(statement, (other_id, user_id)))
        return {row[0]: not row[1] and (row[2] or 0) <= wall_ms for row in rows}
