"""Private channels and their recipients in SQL."""

from collections.abc import Collection

from hearth.core.models.guilds import Snapshot
from hearth.core.models.private import PrivateChannel, Recipient, as_member
from hearth.store.directory.channels import CHANNELS
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table
from hearth.store.directory.users import USERS
from hearth.store.sql.database import Connection

RECIPIENTS = Table(Recipient, "recipients", ["channel_id", "user_id"])


def _channels(connection: Connection, ids: Collection[int]) -> dict[int, PrivateChannel]:
    """Return the private channels among these IDs."""
    found = CHANNELS.by(connection, "id", ids)
    channels = {key: each for key, (each,) in found.items() if each.guild_id is None}
    recipients = RECIPIENTS.by(connection, "channel_id", channels, "ORDER BY 1, 2")
    return {key: PrivateChannel(each, tuple(recipients[key])) for key, each in channels.items()}


def snapshots(connection: Connection, ids: Collection[int]) -> dict[int, Snapshot]:
    """Return private channels by ID, each with its recipients in order of their IDs."""
    found = _channels(connection, ids)
    users = USERS.by(
        connection, "id", {e.user_id for one in found.values() for e in one.recipients}
    )
    return {
        key: Snapshot(
            guild=None,
            channels={key: one.channel},
            roles={},
            members={each.user_id: as_member(each) for each in one.recipients},
            users={user.id: user for each in one.recipients for user in users[each.user_id]},
            presences={},
            recipients={each.user_id: each for each in one.recipients},
        )
        for key, one in found.items()
    }


def private_channels(
    connection: Connection, user_ids: list[int]
) -> dict[int, list[PrivateChannel]]:
    """Return the private channels in each user's list, in order of their IDs."""
    listed = RECIPIENTS.by(connection, "user_id", user_ids, "AND open = 1 ORDER BY 2, 1")
    found = _channels(connection, {each.channel_id for its in listed.values() for each in its})
    return {i: [found[each.channel_id] for each in its] for i, its in listed.items()}


def _joined(connection: Connection, user_ids: list[int]) -> dict[int, list[Recipient]]:
    return RECIPIENTS.by(connection, "user_id", user_ids, "ORDER BY 2, 1")


class PrivateQueries(Queries):
    """Reads of private channels."""

    async def private_channels(self, user_id: int) -> list[PrivateChannel]:
        return await self._database.read_for(private_channels, user_id, one_moment=True) or []

    async def recipient_rows(self, user_id: int) -> list[Recipient]:
        return await self._database.read_for(_joined, user_id) or []

    async def private_channel_ids(self, user_id: int) -> list[int]:
        return [each.channel_id for each in await self.recipient_rows(user_id)]

    async def dm_of(self, pair: str) -> int | None:
        return await self._value("SELECT id FROM channels WHERE pair = ?", pair)
