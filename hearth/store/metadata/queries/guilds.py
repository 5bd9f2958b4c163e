"""Guilds in SQL."""

from collections.abc import Collection, Iterable, Sequence
from itertools import chain, filterfalse
from typing import TypeVar

from msgspec import Struct

from hearth.core.community.role_menus.models import RoleMenu
from hearth.core.community.scheduled_events.models import ACTIVE, ScheduledEvent
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.member_table import MemberTable, find_guests
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.expressions.stickers import Sticker
from hearth.core.moderation.automod.models import AutomodRule
from hearth.core.voice.soundboard import Sound
from hearth.core.webhooks.models import Webhook
from hearth.store.metadata.base import BaseQueries, is_live_sql
from hearth.store.metadata.queries.automod import AUTOMOD_RULES
from hearth.store.metadata.queries.channels import CHANNELS, IS_DELETED
from hearth.store.metadata.queries.emojis import EMOJIS
from hearth.store.metadata.queries.members import (
    MEMBERS,
    UserLookup,
    load_guild_members,
    load_member_users,
    request_first_users,
    request_member_page,
)
from hearth.store.metadata.queries.oauth import INTEGRATIONS
from hearth.store.metadata.queries.roles import ROLES
from hearth.store.metadata.queries.scheduled_events import SCHEDULED_EVENTS
from hearth.store.metadata.queries.soundboard import SOUNDS
from hearth.store.metadata.queries.stickers import STICKERS
from hearth.store.metadata.queries.threads import assemble_threads
from hearth.store.metadata.queries.webhooks import WEBHOOKS
from hearth.store.metadata.queries.welcome import ROLE_MENUS
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import Deferred, SqlConnection

_MARK_DELETED = (
    "INSERT INTO deleted_guilds (guild_id) SELECT id FROM guilds WHERE id = ?"
    " ON CONFLICT DO NOTHING"
)

_IS_LIVE = is_live_sql("guilds.id")


class _GuildTable(Table[Guild]):
    """Deleting a guild only hides it, so each query that doesn't load it needs `is_live_sql`."""

    def delete(self, connection: SqlConnection, structs: Sequence[Struct]) -> None:
        for guild_id in (struct.id for struct in structs if isinstance(struct, Guild)):
            connection.execute(_MARK_DELETED, (guild_id,))
            connection.execute("DELETE FROM guild_exports WHERE guild_id = ?", (guild_id,))


GUILDS = _GuildTable(Guild, "guilds", ids=["id"])

Part = TypeVar(
    "Part", AutomodRule, Role, RoleMenu, Emoji, Sticker, Sound, Channel, Webhook, ScheduledEvent
)

_GUILD_COLUMNS = {
    **dict.fromkeys(("channels", "roles", "emojis", "stickers", "webhooks"), "guild_id"),
    **dict.fromkeys(("users", "application_emojis"), "-1"),
    "guilds": "id",
}
"""Tables whose IDs appear in URLs or as aggregate IDs, with the SQL for a row's guild."""


def request_guild_snapshots(
    connection: SqlConnection,
    ids: list[int],
    get_cached: UserLookup | None = None,
    with_members: bool = True,
) -> Deferred[dict[int, Snapshot]]:
    """Request whole guilds by ID, each table in order of its IDs, but no cached users."""

    def request(table: Table[Part], condition: str = "") -> Deferred[dict[int, dict[int, Part]]]:
        groups = table.request_groups(connection, "guild_id", ids, f"{condition} ORDER BY id")

        def index() -> dict[int, dict[int, Part]]:
            rows = groups()
            return {key: {row.id: row for row in rows[key]} for key in ids}

        return index

    get_guilds = GUILDS.request_groups(connection, "id", ids, f"AND {_IS_LIVE}")
    get_channels = request(CHANNELS, f"AND archived = 0 AND NOT {IS_DELETED}")
    get_roles = request(ROLES)
    get_rules = request(AUTOMOD_RULES)
    get_webhooks = request(WEBHOOKS)
    get_emojis = request(EMOJIS)
    get_stickers = request(STICKERS)
    get_sounds = request(SOUNDS)
    get_events = request(SCHEDULED_EVENTS, f"AND status <= {int(ACTIVE)}")
    get_menus = request(ROLE_MENUS)
    get_integrations = INTEGRATIONS.request_groups(connection, "guild_id", ids, "ORDER BY bot_id")
    pages = {key: request_member_page(connection, key) for key in ids if with_members}
    # With a cache, reading only the missing users is worth another round trip.
    get_first_users = request_first_users(connection, () if get_cached else pages)

    def assemble() -> dict[int, Snapshot]:
        guilds = get_guilds()
        if not guilds:
            return {}
        members = {
            key: load_guild_members(connection, key, pages[key]) if with_members else MemberTable()
            for key in guilds
        }
        users = get_first_users()
        user_ids = chain.from_iterable(members.values())
        users |= load_member_users(connection, filterfalse(get_cached or users.get, user_ids))
        all_channels = get_channels()
        roles, rules, webhooks = get_roles(), get_rules(), get_webhooks()
        emojis, stickers, sounds = get_emojis(), get_stickers(), get_sounds()
        events, menus, integrations = get_events(), get_menus(), get_integrations()
        snapshots: dict[int, Snapshot] = {}
        active: list[Channel] = []
        for key, (guild,) in guilds.items():
            rows = all_channels[key].values()
            channels = {row.id: row for row in rows if not row.is_thread}
            active += [row for row in rows if row.is_thread and row.parent_id in channels]
            snapshots[key] = Snapshot(
                guild=guild,
                channels=channels,
                threads={},
                roles=roles[key],
                members=members[key],
                guests=find_guests(members[key]),
                users={user.id: user for user in map(users.get, members[key]) if user},
                presences={},
                integrations={row.bot_id: row for row in integrations[key]},
                emojis=emojis[key],
                stickers=stickers[key],
                automod_rules=rules[key],
                role_menus=menus[key],
                sounds=sounds[key],
                scheduled_events=events[key],
                webhooks={i: row for i, row in webhooks[key].items() if row.channel_id in channels},
            )
        for thread in assemble_threads(connection, active):
            snapshots[thread.channel.guild_id or 0].threads[thread.channel.id] = thread
        return snapshots

    return assemble


def _load_guild_snapshots(connection: SqlConnection, ids: list[int]) -> dict[int, Snapshot]:
    return request_guild_snapshots(connection, ids)()


class GuildQueries(BaseQueries):
    """Queries for guilds."""

    async def guild(self, guild_id: int) -> Snapshot | None:
        """Return a whole guild with the users of its members, but without presences.

        Members, channels and roles are ordered by ID. The snapshot's `n` is 0.
        """
        return await self._database.read_batched(_load_guild_snapshots, guild_id, consistent=True)

    async def load_membership(self, guild_id: int, user_ids: Collection[int]) -> Snapshot | None:
        """Return a guild with only its roles, integrations, these members and their sponsors."""

        def read(connection: SqlConnection) -> Snapshot | None:
            in_guild = "WHERE guild_id = ?"

            def request_members(wanted: Collection[int]) -> Deferred[list[Member]]:
                is_listed, ids = connection.in_condition("user_id", wanted)
                clause = f"{in_guild} AND {is_listed}"
                return MEMBERS.request_few(connection, clause, [guild_id, ids])

            get_guild = GUILDS.request_one(connection, f"id = ? AND {_IS_LIVE}", [guild_id])
            get_roles = ROLES.request_few(connection, in_guild, [guild_id])
            get_bots = INTEGRATIONS.request_few(connection, in_guild, [guild_id])
            get_members = request_members(user_ids)
            guild = get_guild()
            if guild is None:
                return None
            roles, bots, members = get_roles(), get_bots(), get_members()
            if sponsor_ids := [bot.user_id for bot in bots if bot.bot_id in user_ids]:
                members += request_members(sponsor_ids)()
            return Snapshot(
                guild=guild,
                channels={},
                roles={role.id: role for role in roles},
                members={member.user_id: member for member in members},
                users={},
                presences={},
                integrations={bot.bot_id: bot for bot in bots},
            )

        return await self._database.read(read, consistent=True)

    async def guild_ids(self) -> list[int]:
        """Return the ID of every guild, ascending."""
        return await self._ids("id", f"FROM guilds WHERE {_IS_LIVE} ORDER BY id")

    async def guild_ids_by_name(self, name: str) -> list[int]:
        """Return the IDs of the guilds with exactly this name, ascending."""
        return await self._ids("id", f"FROM guilds WHERE name = ? AND {_IS_LIVE} ORDER BY id", name)

    async def listed_guilds(self) -> list[Guild]:
        """Return the guilds with the DISCOVERABLE feature, ordered by ID."""
        clause = f"WHERE features LIKE ? AND {_IS_LIVE} ORDER BY id"
        return await self._many(GUILDS, clause, '%"DISCOVERABLE"%')

    async def member_count(self, guild_id: int) -> int:
        """Return the number of members of a guild, without guests."""
        statement = "SELECT count(*) FROM members WHERE guild_id = ? AND guest_channel_id IS NULL"
        return await self._value(statement, guild_id) or 0

    async def has_more_members(self, guild_id: int, count: int) -> bool:
        """Return whether a guild has more than `count` members, without counting all of them."""
        statement = "SELECT 1 FROM members WHERE guild_id = ? LIMIT 1 OFFSET ?"
        return await self._value(statement, guild_id, count) is not None

    async def guilds_owned_by(self, user_id: int) -> list[int]:
        """Return the IDs of the guilds that a user owns, ascending."""
        return await self._ids(
            "id", f"FROM guilds WHERE owner_id = ? AND {_IS_LIVE} ORDER BY id", user_id
        )

    async def ids_used_elsewhere(self, guild_id: int, ids: Iterable[int]) -> set[int]:
        """Return the given IDs that are in use outside a guild.

        Checks users, guilds, channels, roles, emojis, stickers and webhooks.
        """
        requested = list(ids)

        def read(connection: SqlConnection) -> set[int]:
            condition, parameter = connection.in_condition("id", requested)
            return {
                id
                for table, owner in _GUILD_COLUMNS.items()
                for id, owner_id in connection.bulk(
                    ["id", owner], f"FROM {table} WHERE {condition}", (parameter,)
                )
                if owner_id != guild_id
            }

        return await self._database.read(read)
