"""Guilds in SQL."""

from collections.abc import Iterable
from typing import TypeVar

from hearth.core.models.automod import AutomodRule
from hearth.core.models.channels import Channel
from hearth.core.models.emojis import Emoji
from hearth.core.models.guilds import Guild, Snapshot
from hearth.core.models.roles import Role
from hearth.core.models.scheduled_events import ACTIVE, ScheduledEvent
from hearth.core.models.sounds import Sound
from hearth.core.models.stickers import Sticker
from hearth.core.models.webhooks import Webhook
from hearth.store.directory.automod import AUTOMOD_RULES
from hearth.store.directory.channels import CHANNELS, IS_DELETED
from hearth.store.directory.emojis import EMOJIS
from hearth.store.directory.members import of_guild
from hearth.store.directory.oauth import INTEGRATIONS
from hearth.store.directory.queries import Queries
from hearth.store.directory.roles import ROLES
from hearth.store.directory.scheduled_events import SCHEDULED_EVENTS
from hearth.store.directory.sounds import SOUNDS
from hearth.store.directory.stickers import STICKERS
from hearth.store.directory.tables import Table
from hearth.store.directory.threads import with_parts
from hearth.store.directory.webhooks import WEBHOOKS
from hearth.store.sql.database import Connection

GUILDS = Table(Guild, "guilds", ids=["id"])

Part = TypeVar("Part", AutomodRule, Role, Emoji, Sticker, Sound, Channel, Webhook, ScheduledEvent)

_GUILD_OF = {
    **dict.fromkeys(("channels", "roles", "emojis", "stickers", "webhooks"), "guild_id"),
    **dict.fromkeys(("users", "application_emojis"), "-1"),
    "guilds": "id",
}
"""Tables whose IDs appear in addresses or as keys of homes, with the guild of a row."""


def snapshots(connection: Connection, ids: list[int]) -> dict[int, Snapshot]:
    """Return whole guilds by ID, each table in order of its IDs."""
    guilds = GUILDS.by(connection, "id", ids)

    def parts(table: Table[Part], condition: str = "") -> dict[int, dict[int, Part]]:
        rows = table.by(connection, "guild_id", guilds, f"{condition} ORDER BY id")
        return {key: {row.id: row for row in rows[key]} for key in guilds}

    places = parts(CHANNELS, f"AND archived = 0 AND NOT {IS_DELETED}")
    roles, rules, webhooks = parts(ROLES), parts(AUTOMOD_RULES), parts(WEBHOOKS)
    emojis, stickers, sounds = parts(EMOJIS), parts(STICKERS), parts(SOUNDS)
    events = parts(SCHEDULED_EVENTS, f"AND status <= {int(ACTIVE)}")
    integrations = INTEGRATIONS.by(connection, "guild_id", guilds, "ORDER BY bot_id")
    found: dict[int, Snapshot] = {}
    for key, (guild,) in guilds.items():
        members, users = of_guild(connection, key)
        rows = places[key].values()
        channels = {row.id: row for row in rows if not row.is_thread}
        active = [row for row in rows if row.is_thread and row.parent_id in channels]
        found[key] = Snapshot(
            guild=guild,
            channels=channels,
            threads={each.channel.id: each for each in with_parts(connection, active)},
            roles=roles[key],
            members=members,
            users=users,
            presences={},
            integrations={each.bot_id: each for each in integrations[key]},
            emojis=emojis[key],
            stickers=stickers[key],
            automod_rules=rules[key],
            sounds=sounds[key],
            scheduled_events=events[key],
            webhooks={i: each for i, each in webhooks[key].items() if each.channel_id in channels},
        )
    return found


class GuildQueries(Queries):
    """Reads of guilds."""

    async def guild(self, guild_id: int) -> Snapshot | None:
        return await self._database.read_for(snapshots, guild_id, one_moment=True)

    async def guild_ids(self) -> list[int]:
        return await self._ids("id", "FROM guilds ORDER BY id")

    async def guilds_named(self, name: str) -> list[int]:
        return await self._ids("id", "FROM guilds WHERE name = ? ORDER BY id", name)

    async def listed_guilds(self) -> list[Guild]:
        return await self._many(GUILDS, "WHERE features LIKE ? ORDER BY id", '%"DISCOVERABLE"%')

    async def member_count(self, guild_id: int) -> int:
        return await self._value("SELECT count(*) FROM members WHERE guild_id = ?", guild_id) or 0

    async def guilds_owned_by(self, user_id: int) -> list[int]:
        return await self._ids("id", "FROM guilds WHERE owner_id = ? ORDER BY id", user_id)

    async def ids_outside(self, guild_id: int, ids: Iterable[int]) -> set[int]:
        wanted = list(ids)

        def read(connection: Connection) -> set[int]:
            condition, parameter = connection.among("id", wanted)
            return {
                id
                for table, owner in _GUILD_OF.items()
                for id, of in connection.bulk(
                    ["id", owner], f"FROM {table} WHERE {condition}", (parameter,)
                )
                if of != guild_id
            }

        return await self._database.read(read)
