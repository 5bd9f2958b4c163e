"""Users in SQL."""

from collections.abc import Iterable

from hearth.core.users.models import User
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import Deferred, SqlConnection

USERS = Table(User, "users", ids=["id"])


class UserQueries(BaseQueries):
    """Queries for users."""

    async def users(self, ids: Iterable[int]) -> list[User]:
        """Return the users that exist among `ids`, by ID."""
        requested = list(ids)

        def request(connection: SqlConnection) -> Deferred[list[User]]:
            condition, parameter = connection.in_condition("id", requested)
            return USERS.request_many(connection, f"WHERE {condition} ORDER BY id", (parameter,))

        return await self._database.query(request)

    async def user_by_name(self, username: str) -> User | None:
        """Return the user with exactly this username."""
        return await self._one(USERS, "username = ?", username)
