"""SQL storage for the bridge."""

from collections.abc import Collection
from typing import Literal

from hearth.core.imports.bridge.models import (
    FINISHED,
    UNDELETED,
    BridgeChange,
    BridgeConsent,
    BridgedChannel,
    BridgeMember,
    BridgePair,
    BridgeStream,
    BridgeTitle,
)
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

_OF_GUILD, _OF_CHANNEL = [("guilds", "guild_id")], [("bridged_channels", "channel_id")]

CHANNELS = Table(BridgedChannel, "bridged_channels", parents=_OF_GUILD)
STREAMS = Table(BridgeStream, "bridge_streams", parents=_OF_CHANNEL, monotonic="last_id")
PAIRS = Table(BridgePair, "bridge_pairs", ["channel_id", "id"], parents=_OF_CHANNEL)
CHANGES = Table(BridgeChange, "bridge_changes", ids=["id"], parents=_OF_CHANNEL)
CONSENTS = Table(BridgeConsent, "bridge_consents", ["guild_id", "user_id"], parents=_OF_GUILD)
MEMBERS = Table(BridgeMember, "bridge_members", parents=[("imported_authors", "id")])
TITLES = Table(BridgeTitle, "bridge_titles", parents=_OF_CHANNEL)

BRIDGE_TABLES = (CHANNELS, STREAMS, PAIRS, CHANGES, CONSENTS, MEMBERS, TITLES)

_HAS_PAIR = (
    "EXISTS (SELECT 1 FROM bridge_pairs p WHERE p.channel_id = bridge_changes.channel_id"
    " AND p.id = bridge_changes.message_id)"
)
_QUEUES = {
    "removals": "is_removal = 1",
    "edits": f"is_removal = 0 AND {_HAS_PAIR}",
    "posts": f"is_removal = 0 AND NOT {_HAS_PAIR}",
}


class BridgeQueries(BaseQueries):
    """Queries for the bridge."""

    async def get_bridged_channel(self, id: int) -> BridgedChannel | None:
        """Return the state of one channel."""
        return await self._one(CHANNELS, "id = ?", id)

    async def list_bridged_channels(self, guild_id: int, import_id: int) -> list[BridgedChannel]:
        """Return the channels that were picked during an import."""
        clause = "WHERE guild_id = ? AND import_id = ? ORDER BY id"
        return await self._few(CHANNELS, clause, guild_id, import_id)

    async def find_bridged_channels(self, ids: Collection[int]) -> dict[int, tuple[int, int]]:
        """Map channels and threads with an unfinished bridge to its channel and `first_id`."""

        def read(connection: SqlConnection) -> dict[int, tuple[int, int]]:
            condition, values = connection.in_condition("c.id", ids)
            source = (
                "FROM channels c JOIN bridged_channels b ON b.id IN (c.id, c.parent_id)"
                f" WHERE {condition} AND b.first_id > 0 AND b.state <> ?"
            )
            rows = connection.bulk(["c.id", "b.id", "b.first_id"], source, (values, FINISHED))
            return {row[0]: (row[1], row[2]) for row in rows}

        return await self._database.read(read)

    async def list_bridge_streams(self, channel_id: int) -> list[BridgeStream]:
        """Return the streams of a channel and its threads."""
        return await self._many(STREAMS, "WHERE channel_id = ? ORDER BY id", channel_id)

    async def get_bridge_stream(
        self, channel_id: int, id: int, *, remote: bool = False
    ) -> BridgeStream | None:
        """Return a stream by its local or remote ID."""
        where = f"channel_id = ? AND {'remote_id' if remote else 'id'} = ?"
        return await self._one(STREAMS, where, channel_id, id)

    async def get_bridge_title(self, stream_id: int) -> BridgeTitle | None:
        """Return what is known about a thread's title."""
        return await self._one(TITLES, "id = ?", stream_id)

    async def list_outbound_titles(self, channel_id: int) -> list[BridgeTitle]:
        """Return the titles of a channel's threads that were started in Hearth."""
        clause = "WHERE channel_id = ? AND outbound = 1 ORDER BY id"
        return await self._many(TITLES, clause, channel_id)

    async def list_untitled_streams(self, channel_id: int) -> list[BridgeStream]:
        """Return the threads that crossed before their side was recorded."""
        clause = (
            "WHERE channel_id = ? AND id <> remote_id AND NOT EXISTS"
            " (SELECT 1 FROM bridge_titles t WHERE t.id = bridge_streams.id) ORDER BY id"
        )
        return await self._many(STREAMS, clause, channel_id)

    async def get_bridge_pair(self, channel_id: int, id: int) -> BridgePair | None:
        """Return a local message's pair."""
        return await self._one(PAIRS, "channel_id = ? AND id = ?", channel_id, id)

    async def list_bridge_pairs(self, channel_id: int, remote_id: int) -> list[BridgePair]:
        """Return a remote message's pairs, oldest first."""
        # The plus keeps SQLite from walking through all pairs of the channel in their order.
        clause = "WHERE channel_id = ? AND remote_id = ? ORDER BY +id"
        return await self._few(PAIRS, clause, channel_id, remote_id)

    async def list_orphaned_pairs(self, channel_id: int) -> list[BridgePair]:
        """Return the remote copies of messages in deleted threads, which the journal omits."""
        clause = (
            "WHERE outbound = 1 AND removed = 0 AND stream_id IN (SELECT s.id FROM bridge_streams s"
            " WHERE s.channel_id = ? AND s.id <> s.channel_id"
            " AND (NOT EXISTS (SELECT 1 FROM channels c WHERE c.id = s.id)"
            " OR EXISTS (SELECT 1 FROM deleted_channels d WHERE d.channel_id = s.id)))"
        )
        return await self._many(PAIRS, clause, channel_id)

    async def list_undeleted_pairs(self, channel_id: int) -> list[BridgePair]:
        """Return the copies that Discord has refused to delete."""
        clause = f"WHERE channel_id = ? AND version = '{UNDELETED}' ORDER BY id"
        return await self._many(PAIRS, clause, channel_id)

    async def list_bridge_changes(
        self, channel_id: int, queue: Literal["removals", "edits", "posts"], limit: int
    ) -> list[BridgeChange]:
        """Return a channel's queued changes of one kind, from the oldest message on."""
        clause = f"WHERE channel_id = ? AND {_QUEUES[queue]} ORDER BY message_id LIMIT ?"
        return await self._few(CHANGES, clause, channel_id, limit)

    async def get_bridge_member(self, author_id: int) -> BridgeMember | None:
        """Return how an author was last seen on Discord."""
        return await self._one(MEMBERS, "id = ?", author_id)

    async def list_claimed_bridge_members(self, guild_id: int) -> list[BridgeMember]:
        """Return how a guild's claimed authors were last seen on Discord."""
        clause = "WHERE id IN (SELECT author_id FROM claims WHERE guild_id = ?) ORDER BY id"
        return await self._many(MEMBERS, clause, guild_id)

    async def measure_bridge_queue(self, channel_id: int) -> tuple[int, int | None]:
        """Return the number of a channel's queued changes, and the ID of the oldest."""
        statement = "SELECT count(*), min(id) FROM bridge_changes WHERE channel_id = ?"
        row = await self._database.read(lambda c: c.one(statement, (channel_id,)))
        return (row[0], row[1]) if row else (0, None)

    async def list_bridge_consents(self, user_id: int) -> list[BridgeConsent]:
        """Return a user's choices in all guilds."""
        return await self._few(CONSENTS, "WHERE user_id = ? ORDER BY guild_id", user_id)

    async def get_last_bridge_opt_out_ms(self, guild_id: int) -> int:
        """Return the time of a guild's newest opt-out, or 0."""
        statement = (
            "SELECT max(changed_at_ms) FROM bridge_consents WHERE guild_id = ? AND enabled = 0"
        )
        row = await self._database.read(lambda c: c.one(statement, (guild_id,)))
        return (row[0] or 0) if row else 0

    async def count_arrivals(self, guild_id: int, user_ids: Collection[int]) -> tuple[int, int]:
        """Count the human authors who are, or were claimed by, these users, and the members."""

        def read(connection: SqlConnection) -> tuple[int, int]:
            is_author, values = connection.in_condition("a.id", user_ids)
            is_claimant, _ = connection.in_condition("c.user_id", user_ids)
            row = connection.one(
                "SELECT count(*), count(m.user_id) FROM imported_authors a"  # noqa: S608
                " JOIN users u ON u.id = a.id LEFT JOIN claims c ON c.author_id = a.id"
                " LEFT JOIN members m ON m.guild_id = a.guild_id AND m.user_id = c.user_id"
                " WHERE a.guild_id = ? AND a.state = 0 AND u.bot = 0"
                f" AND ({is_author} OR {is_claimant})",
                (guild_id, values, values),
            )
            return (row[0], row[1]) if row else (0, 0)

        return await self._database.read(read)
