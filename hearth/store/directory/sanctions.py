"""Former members and suspended accounts in SQL."""

from collections.abc import Iterable

from hearth.core.models.accounts import SUSPENDED
from hearth.core.models.invites import Invite
from hearth.core.models.members import Departure
from hearth.store.directory.invites import INVITES
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table
from hearth.store.sql.database import Connection

DEPARTURES = Table(Departure, "departures", ["guild_id", "user_id"])


def suspended(column: str) -> str:
    """Return the condition that the user in `column` is suspended, or a bot whose owner is."""
    return (
        f"EXISTS (SELECT 1 FROM accounts s WHERE s.disabled = {SUSPENDED} AND s.user_id IN"  # noqa: S608
        f" ({column}, (SELECT o.owner_id FROM applications o WHERE o.bot_id = {column})))"
    )


class SanctionQueries(Queries):
    """Reads of sanctions."""

    async def departures(self, guild_id: int, user_ids: Iterable[int]) -> list[Departure]:
        wanted = list(user_ids)

        def read(connection: Connection) -> list[Departure]:
            condition, ids = connection.among("user_id", wanted)
            rest = f"WHERE guild_id = ? AND {condition} ORDER BY user_id"
            return DEPARTURES.many(connection, rest, (guild_id, ids))

        return await self._database.read(read)

    async def is_suspended(self, user_id: int) -> bool:
        statement = f"SELECT 1 FROM users u WHERE u.id = ? AND {suspended('u.id')}"  # noqa: S608
        return await self._value(statement, user_id) is not None

    async def invites_by(self, user_id: int) -> list[Invite]:
        return await self._many(INVITES, "WHERE inviter_id = ? ORDER BY code", user_id)
