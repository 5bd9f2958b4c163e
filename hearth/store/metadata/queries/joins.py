"""The reads of a join, which holds its guild's lock while it waits for them."""

from hearth.core.guilds.join_facts import JoinFacts
from hearth.core.users.settings import JSON_SETTINGS
from hearth.store.metadata.base import BaseQueries, is_live_sql
from hearth.store.metadata.queries.audit_log import AUDIT_LOG
from hearth.store.metadata.queries.bans import BANS
from hearth.store.metadata.queries.member_records import JOIN_SOURCES
from hearth.store.metadata.queries.relationships import SETTINGS
from hearth.store.metadata.queries.sanctions import DEPARTURES
from hearth.store.metadata.queries.users import USERS
from hearth.store.sql.database import SqlConnection

_IS_PAIR = "guild_id = ? AND user_id = ?"
_GUILD_COUNT = f"SELECT count(*) FROM members m WHERE user_id = ? AND {is_live_sql('m.guild_id')}"  # noqa: S608
_NEWEST_ENTRIES = "WHERE guild_id = ? AND target_id = ? ORDER BY id DESC LIMIT ?"


class JoinQueries(BaseQueries):
    """Queries for joins."""

    async def load_join_facts(self, guild_id: int, user_id: int, max_entries: int) -> JoinFacts:
        """Return what a join checks, with up to `max_entries` of the audit log."""
        pair = guild_id, user_id

        def read(connection: SqlConnection) -> JoinFacts:
            user = USERS.request_one(connection, "id = ?", [user_id])
            settings = SETTINGS.request_one(
                connection, "user_id = ? AND kind = ?", (user_id, JSON_SETTINGS)
            )
            guild_count = connection.request_all(_GUILD_COUNT, [user_id])
            ban = BANS.request_one(connection, _IS_PAIR, pair)
            departure = DEPARTURES.request_one(connection, _IS_PAIR, pair)
            source = JOIN_SOURCES.request_one(connection, _IS_PAIR, pair)
            entries = AUDIT_LOG.request_many(connection, _NEWEST_ENTRIES, (*pair, max_entries))
            stored = settings()
            return JoinFacts(
                user=user(),
                settings=None if stored is None else stored.data,
                guild_count=guild_count()[0][0],
                is_banned=ban() is not None,
                departure=departure(),
                earlier_source=source(),
                audit_entries=entries(),
            )

        return await self._database.read(read)
