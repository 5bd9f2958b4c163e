"""Read states and mentions in SQL, and the unread counts that follow from both."""

from collections.abc import Collection, Iterable, Sequence

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.ids import EPOCH_MS
from hearth.core.messages.mentions import Mention
from hearth.core.outbox import StreamPosition
from hearth.core.users.models import ReadState
from hearth.store.metadata.base import BaseQueries, in_partitions
from hearth.store.metadata.queries.outbox import STREAM_POSITIONS
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

READ_STATES = Table(
    ReadState,
    "read_states",
    ["user_id", "channel_id"],
    parents=[("users", "user_id"), ("channels", "channel_id")],
)
MONOTONIC_READ_STATES = Table(
    ReadState,
    "read_states",
    ["user_id", "channel_id"],
    parents=[("users", "user_id"), ("channels", "channel_id")],
    monotonic="last_message_id",
)
"""The same table, for read states that must not move back."""

# Editing or deleting a message deletes its mentions. Their targets are unknown by then, so deletes
# go by the message.
MENTIONS = Table(
    Mention,
    "mentions",
    ["channel_id", "message_id", "target_id"],
    delete_by=["channel_id", "message_id"],
    parents=[("channels", "channel_id")],
)

SINGLE_MENTIONS = Table(Mention, "mentions", ["channel_id", "message_id", "target_id"])
"""The same table, with deletes that go by the whole key."""

TRIM_BATCH_SIZE = 1000
"""Maximum mentions that one transaction deletes."""

# Messages of blocked users do not count.
_NOT_BLOCKED = (
    " AND NOT EXISTS (SELECT 1 FROM relationships b"
    " WHERE b.user_id = ? AND b.other_id = n.author_id AND b.type = 2)"
)

# In a join, PostgreSQL may read the channel's read states of all users for each mention.
_IS_UNREAD = (
    "n.message_id > coalesce((SELECT last_message_id FROM read_states r"
    " WHERE r.user_id = ? AND r.channel_id = n.channel_id), 0)"
)

_NOT_DISMISSED = (
    "NOT EXISTS (SELECT 1 FROM dismissed_mentions d"
    " WHERE d.user_id = ? AND d.message_id = n.message_id)"
)


# A mention that nobody can see as unread any more. The target decides:
# - one user: the user has read the message, or is a bot
# - a private channel: all people in it have read the message
# - a role or @everyone: the message is old
_IS_OBSOLETE = (
    "CASE WHEN t.id IS NOT NULL THEN t.bot = 1 OR EXISTS (SELECT 1 FROM read_states r"
    " WHERE r.user_id = t.id AND r.channel_id = n.channel_id"
    " AND r.last_message_id >= n.message_id)"
    " WHEN n.target_id = n.channel_id AND NOT EXISTS (SELECT 1 FROM guilds WHERE id = n.target_id)"
    " THEN NOT EXISTS (SELECT 1 FROM recipients p"
    " JOIN users u ON u.id = p.user_id AND u.bot = 0"
    " LEFT JOIN read_states r ON r.user_id = p.user_id AND r.channel_id = p.channel_id"
    " WHERE p.channel_id = n.channel_id AND coalesce(r.last_message_id, 0) < n.message_id)"
    " ELSE n.message_id < ? END"
)


MentionReader = tuple[int, frozenset[int]]
"""A user, and the targets of the mentions that count for this user."""


def _count_unread(
    connection: SqlConnection, readers: list[MentionReader]
) -> dict[MentionReader, dict[int, tuple[int, int]]]:
    """Return each reader's unread mentions by channel, as (total, direct)."""
    rows = [
        (i, user_id, target_id)
        for i, (user_id, target_ids) in enumerate(readers)
        for target_id in target_ids
    ]
    if not rows:
        return {}
    reader, user_ids, targets = zip(*rows, strict=True)
    requested, parameters = connection.table(reader=reader, user_id=user_ids, target_id=targets)
    # SQLite keeps the order of a cross join. `<< 22` makes the smallest ID of the millisecond in
    # which the user joined (core/ids.py).
    source = (
        f"FROM {requested} w CROSS JOIN mentions n"
        " JOIN channels c ON c.id = n.channel_id"
        " LEFT JOIN members m ON m.guild_id = c.guild_id AND m.user_id = w.user_id"
        " LEFT JOIN recipients p ON p.channel_id = c.id AND p.user_id = w.user_id"
        " WHERE n.target_id = w.target_id AND n.author_id <> w.user_id"
        " AND (m.user_id IS NOT NULL OR p.user_id IS NOT NULL)"
        f" AND {_IS_UNREAD.replace('?', 'w.user_id')}"
        " AND n.message_id >= (coalesce(m.joined_at_ms, p.joined_at_ms) - ?) << 22"
        # A dismissed message in a DM is still an unread message.
        " AND (p.user_id IS NOT NULL AND n.target_id = n.channel_id"
        f" OR {_NOT_DISMISSED.replace('?', 'w.user_id')})"
        f"{_NOT_BLOCKED.replace('?', 'w.user_id')} GROUP BY w.reader, n.channel_id"
    )
    # A message that mentions a user both directly and by a role counts once.
    counts = ["count(DISTINCT n.message_id)", "count(CASE WHEN n.target_id = w.user_id THEN 1 END)"]
    found: dict[MentionReader, dict[int, tuple[int, int]]] = {}
    columns = ["w.reader", "n.channel_id", *counts]
    for i, channel_id, total, direct in connection.bulk(columns, source, [*parameters, EPOCH_MS]):
        found.setdefault(readers[int(i)], {})[channel_id] = total, direct
    return found


class ReadStateQueries(BaseQueries):
    """Queries for read states and mentions, and the clean-up of old mentions."""

    async def read_states(self, user_id: int) -> list[ReadState]:
        """Return how far a user has read in each channel, by channel ID."""
        return await self._many(READ_STATES, "WHERE user_id = ? ORDER BY channel_id", user_id)

    async def find_read_states(self, keys: Collection[tuple[int, int]]) -> list[ReadState]:
        """Return the read states for these pairs of user and channel."""

        def read(connection: SqlConnection) -> list[ReadState]:
            user_ids, channel_ids = zip(*keys, strict=True)
            requested, parameters = connection.table(reader=user_ids, channel=channel_ids)
            source = (
                f"FROM {requested} w CROSS JOIN read_states"
                " WHERE user_id = w.reader AND channel_id = w.channel"
            )
            rows = connection.bulk(READ_STATES.columns, source, parameters)
            return [*map(READ_STATES.from_row, rows)]

        return await self._database.read(read) if keys else []

    async def mark_read(
        self,
        forward: Sequence[ReadState],
        back: Sequence[ReadState],
        positions: Sequence[StreamPosition] = (),
    ) -> None:
        """Store how far users have read. Only those in `back` can move back."""

        def write(connection: SqlConnection) -> None:
            MONOTONIC_READ_STATES.save(connection, forward)
            READ_STATES.save(connection, back)
            STREAM_POSITIONS.save(connection, positions)

        # Logins and system messages wait for a flush, so it must not last as long as an outage.
        await self._database.write(write, is_idempotent=True)

    async def cap_read_states(self, id: int, partitions: PartitionFilter = None) -> None:
        """Clamp the read states of these partitions' channels to the message ID `id`."""
        statement = "UPDATE read_states SET last_message_id = ? WHERE last_message_id > ?"
        if partitions is not None:
            led = in_partitions("COALESCE(guild_id, id)", partitions)
            statement += f" AND channel_id IN (SELECT id FROM channels WHERE {led})"  # noqa: S608
        await self._database.write(lambda c: c.execute(statement, (id, id)))

    async def mention_counts(
        self, user_id: int, targets: Iterable[int], muted: Iterable[int] = ()
    ) -> dict[int, int]:
        """Return the number of unread messages per channel that mention one of `targets`.

        `targets` are the IDs of the user, the user's roles and the user's guilds (for @everyone). A
        message is unread if it comes after the read state and, in a guild, after the user joined.
        Dismissed mentions, messages of blocked users and guilds that the user has left do not
        count. In the channels `muted`, only mentions of the user count. Channels without any are
        omitted.
        """
        found = await self._database.read_batched(_count_unread, (user_id, frozenset(targets)))
        if not found:
            return {}
        muted_ids = set(muted)
        counts = {i: direct if i in muted_ids else total for i, (total, direct) in found.items()}
        return {i: count for i, count in counts.items() if count}

    async def message_mentions(self, keys: Collection[tuple[int, int]]) -> list[Mention]:
        """Return the stored mentions of messages, given as (channel ID, message ID)."""

        def read(connection: SqlConnection) -> list[Mention]:
            in_channels, channel_ids = connection.in_condition("channel_id", {k[0] for k in keys})
            in_messages, message_ids = connection.in_condition("message_id", {k[1] for k in keys})
            clause = f"WHERE {in_channels} AND {in_messages}"
            return MENTIONS.few(connection, clause, (channel_ids, message_ids))

        return await self._database.read(read) if keys else []

    async def recent_mentions(
        self,
        user_id: int,
        targets: Iterable[int],
        channels: Iterable[int],
        limit: int,
        *,
        before: int,
        after: int,
        recent: int,
    ) -> list[Mention]:
        """Return up to `limit` messages in `channels` that mention one of `targets`.

        Their IDs are between `after` and `before`, newest first, each message once. Messages that
        the user wrote or dismissed, that are older than the user's membership, or that come from
        blocked users are omitted. So are read messages below the ID `recent`.
        """
        requested, visible = list(targets), list(channels)

        def read(connection: SqlConnection) -> list[Mention]:
            condition, parameter = connection.in_condition("n.target_id", requested)
            # The plus keeps SQLite from using an index for this condition: there are more channels
            # than mentions of one target.
            is_visible, visible_parameter = connection.in_condition("+n.channel_id", visible)
            source = (
                "FROM mentions n"
                " JOIN channels c ON c.id = n.channel_id"
                " LEFT JOIN members m ON m.guild_id = c.guild_id AND m.user_id = ?"
                " LEFT JOIN recipients p ON p.channel_id = c.id AND p.user_id = ?"
                f" WHERE {condition} AND {is_visible}"
                f" AND (n.message_id >= ? OR {_IS_UNREAD})"
                " AND n.message_id < ? AND n.message_id > ? AND n.author_id <> ?"
                " AND (m.user_id IS NOT NULL OR p.user_id IS NOT NULL)"
                " AND n.message_id >= (coalesce(m.joined_at_ms, p.joined_at_ms) - ?) << 22"
                f" AND {_NOT_DISMISSED}{_NOT_BLOCKED}"
                " GROUP BY n.message_id ORDER BY n.message_id DESC LIMIT ?"
            )
            parameters = (
                *(user_id, user_id, parameter, visible_parameter, recent, user_id),
                *(before, after, user_id, EPOCH_MS, user_id, user_id, limit),
            )
            columns = [
                *("min(n.channel_id)", "n.message_id"),
                *("min(n.target_id)", "min(n.author_id)"),
            ]
            return [
                Mention(channel_id=row[0], message_id=row[1], target_id=row[2], author_id=row[3])
                for row in connection.bulk(columns, source, parameters)
            ]

        return await self._database.read(read)

    async def trim_mentions(self, recent: int, badge: int) -> int:
        """Delete old mentions and dismissals of messages below the ID `recent`.

        Return the number of deleted mentions. A mention that still counts as unread for someone
        stays if it names one user, or everyone in a DM. Mentions of roles and of @everyone are
        deleted below the ID `badge`.
        """
        deleted = start = 0
        while True:
            rows = await self._database.read(
                lambda c, start=start: _find_obsolete_mentions(c, recent, badge, start)
            )
            if rows:
                await self._database.write(lambda c, rows=rows: SINGLE_MENTIONS.delete(c, rows))
                deleted, start = deleted + len(rows), rows[-1].message_id
            if len(rows) < TRIM_BATCH_SIZE:
                break
        # A dismissal stays as long as its mention, which would otherwise count again.
        statement = (
            "DELETE FROM dismissed_mentions WHERE message_id < ? AND NOT EXISTS"
            " (SELECT 1 FROM mentions n WHERE n.message_id = dismissed_mentions.message_id)"
        )
        await self._database.write(lambda c: c.execute(statement, (recent,)))
        return deleted


def _find_obsolete_mentions(
    connection: SqlConnection, recent: int, badge: int, start: int
) -> list[Mention]:
    """Return the first mentions that count for nobody, with IDs from `start` and below `recent`."""
    source = (
        "FROM mentions n LEFT JOIN users t ON t.id = n.target_id"
        f" WHERE n.message_id >= ? AND n.message_id < ? AND {_IS_OBSOLETE}"
        " ORDER BY n.message_id LIMIT ?"
    )
    parameters = (start, recent, badge, TRIM_BATCH_SIZE)
    columns = ["n.channel_id", "n.message_id", "n.target_id"]
    return [
        Mention(channel_id=row[0], message_id=row[1], target_id=row[2])
        for row in connection.bulk(columns, source, parameters)
    ]
