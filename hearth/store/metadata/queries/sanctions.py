"""SQL for former members and suspended accounts."""

from collections.abc import Iterable

from hearth.core.guilds.invites import Invite
from hearth.core.guilds.members import Departure
from hearth.core.users.auth.models import SUSPENDED
from hearth.store.metadata.base import IN_LIVE_GUILD, BaseQueries
from hearth.store.metadata.queries.invites import INVITES
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

DEPARTURES = Table(Departure, "departures", ["guild_id", "user_id"])


def suspended_condition(column: str) -> str:
    """Return the condition that the user in `column` is suspended, or a bot whose owner is."""
    owner = f"SELECT o.owner_id FROM applications o WHERE o.bot_id = {column}"  # noqa: S608
    return (
        f"EXISTS (SELECT 1 FROM accounts s WHERE s.disabled = {SUSPENDED}"  # noqa: S608
        f" AND s.user_id IN ({column}, ({owner})))"
    )


class SanctionQueries(BaseQueries):
    """Sanction queries."""

    async def list_creator_ids(self, guild_id: int) -> set[int]:
        """Return the users behind a guild's invites, webhooks, templates and bots."""
        statement = (
            "SELECT inviter_id FROM invites WHERE guild_id = ?"
            " UNION SELECT user_id FROM webhooks WHERE guild_id = ?"
            " UNION SELECT creator_id FROM templates WHERE guild_id = ?"
            " UNION SELECT user_id FROM integrations WHERE guild_id = ?"
            " UNION SELECT owner_id FROM applications WHERE EXISTS (SELECT 1 FROM members m"
            " WHERE m.guild_id = ? AND m.user_id = applications.bot_id)"
        )
        rows = await self._database.query(lambda c: c.request_all(statement, [guild_id] * 5))
        return {user_id for (user_id,) in rows if user_id}

    async def list_departures(self, guild_id: int, user_ids: Iterable[int]) -> list[Departure]:
        """Return how these users last left a guild, if they ever did."""
        wanted = list(user_ids)

        def read(connection: SqlConnection) -> list[Departure]:
            condition, ids = connection.in_condition("user_id", wanted)
            rest = f"WHERE guild_id = ? AND {condition} ORDER BY user_id"
            return DEPARTURES.many(connection, rest, (guild_id, ids))

        return await self._database.read(read)

    async def is_suspended(self, user_id: int) -> bool:
        """Return whether the operator has disabled an account, or the owner of a bot."""
        statement = f"SELECT 1 FROM users u WHERE u.id = ? AND {suspended_condition('u.id')}"  # noqa: S608
        return await self._value(statement, user_id) is not None

    async def list_invites_by_user(self, user_id: int) -> list[Invite]:
        """Return the invites that a user created, in all guilds."""
        clause = f"WHERE inviter_id = ? AND {IN_LIVE_GUILD} ORDER BY code"
        return await self._many(INVITES, clause, user_id)
