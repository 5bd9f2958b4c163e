"""DMs and their recipients in SQL."""

from collections.abc import Collection

from hearth.core.e2ee.rosters import StoredRoster
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.dms.models import DmChannel, Recipient
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.queries.channels import CHANNELS
from hearth.store.metadata.queries.users import USERS
from hearth.store.metadata.tables import Table, group_rows
from hearth.store.sql.database import Deferred, SqlConnection, Value

RECIPIENTS = Table(Recipient, "recipients", ["channel_id", "user_id"])
ROSTERS = Table(StoredRoster, "rosters", ["channel_id", "position"])


def _request_dms(
    connection: SqlConnection, is_wanted: str, parameter: Value
) -> Deferred[dict[int, DmChannel]]:
    """Request the DMs that match a condition, in which `{}` stands for the channel's ID."""
    clause = f"WHERE {is_wanted.format('id')}"
    get_channels = CHANNELS.request_many(connection, clause, [parameter])
    clause = f"WHERE {is_wanted.format('channel_id')} ORDER BY 1, 2"
    get_recipients = RECIPIENTS.request_many(connection, clause, [parameter])

    def assemble() -> dict[int, DmChannel]:
        channels = [channel for channel in get_channels() if channel.guild_id is None]
        recipients = group_rows(get_recipients() if channels else (), "channel_id")
        return {row.id: DmChannel(row, tuple(recipients[row.id])) for row in channels}

    return assemble


def request_dm_snapshots(
    connection: SqlConnection, ids: Collection[int]
) -> Deferred[dict[int, Snapshot]]:
    """Request DMs by ID, each with its recipients ordered by ID."""
    is_wanted, parameter = connection.in_condition("{}", ids)
    get_dms = _request_dms(connection, is_wanted, parameter)
    user_ids = f"SELECT user_id FROM recipients WHERE {is_wanted.format('channel_id')}"  # noqa: S608
    get_users = USERS.request_many(connection, f"WHERE id IN ({user_ids})", [parameter])

    def assemble() -> dict[int, Snapshot]:
        dms = get_dms()
        users = group_rows(get_users() if dms else (), "id")
        return {
            key: Snapshot.of_dm(dm, (user for row in dm.recipients for user in users[row.user_id]))
            for key, dm in dms.items()
        }

    return assemble


def request_open_dms(
    connection: SqlConnection, user_ids: list[int]
) -> Deferred[dict[int, list[DmChannel]]]:
    """Request the DMs in each user's list, ordered by ID."""
    if not user_ids:
        return dict
    is_listed, parameter = connection.in_condition("user_id", user_ids)
    is_wanted = f"{{}} IN (SELECT channel_id FROM recipients WHERE {is_listed} AND open = 1)"  # noqa: S608
    get_dms = _request_dms(connection, is_wanted, parameter)

    def assemble() -> dict[int, list[DmChannel]]:
        lists: dict[int, list[DmChannel]] = {user_id: [] for user_id in user_ids}
        for _, dm in sorted(get_dms().items()):
            for recipient in dm.recipients:
                if recipient.open and recipient.user_id in lists:
                    lists[recipient.user_id].append(dm)
        return lists

    return assemble


def _load_open_dms(connection: SqlConnection, user_ids: list[int]) -> dict[int, list[DmChannel]]:
    return request_open_dms(connection, user_ids)()


def _load_recipients(connection: SqlConnection, user_ids: list[int]) -> dict[int, list[Recipient]]:
    return RECIPIENTS.group_by(connection, "user_id", user_ids, "ORDER BY 2, 1")


class DmQueries(BaseQueries):
    """Queries for DMs."""

    async def open_dms(self, user_id: int) -> list[DmChannel]:
        """Return the DMs in a user's list, by ID."""
        return await self._database.read_batched(_load_open_dms, user_id, consistent=True) or []

    async def recipient_rows(self, user_id: int) -> list[Recipient]:
        """Return a user's recipient rows, including those of closed DMs."""
        return await self._database.read_batched(_load_recipients, user_id) or []

    async def dm_channel_ids(self, user_id: int) -> list[int]:
        """Return the IDs of all DMs that a user is in, ascending."""
        return [recipient.channel_id for recipient in await self.recipient_rows(user_id)]

    async def dm_by_pair(self, pair: str) -> int | None:
        """Return the ID of the DM with this `dm_pair_key`."""
        return await self._value("SELECT id FROM channels WHERE pair = ?", pair)

    async def rosters(self, channel_id: int, limit: int) -> list[StoredRoster]:
        """Return a DM's newest rosters, oldest first."""
        clause = "WHERE channel_id = ? ORDER BY position DESC LIMIT ?"
        return (await self._few(ROSTERS, clause, channel_id, limit))[::-1]

    async def latest_roster(self, channel_id: int) -> StoredRoster | None:
        """Return a DM's newest roster."""
        return next(iter(await self.rosters(channel_id, 1)), None)
