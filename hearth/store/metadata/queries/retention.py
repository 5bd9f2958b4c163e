"""Retention rules in SQL."""

from collections.abc import Collection, Sequence

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.guilds.channels import Channel
from hearth.core.moderation.retention.models import HoldKind, RetentionRule
from hearth.core.serialization import encode
from hearth.store.metadata.base import BaseQueries, in_partitions
from hearth.store.metadata.queries import consumers
from hearth.store.metadata.queries.channels import CHANNELS, IS_THREAD, is_hidden_sql
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

RETENTION_RULES = Table(RetentionRule, "retention_rules", ["target_id"])

_HOLD_PREFIX = "retention-hold:"
"""A hold is a named cursor whose position is the time at which it ends."""


def _old_entries(guild_id: int | None, before: int) -> tuple[str, list[int]]:
    if guild_id is None:
        return "FROM audit_log WHERE id < ?", [before]
    return "FROM audit_log WHERE guild_id = ? AND id < ?", [guild_id, before]


class RetentionQueries(BaseQueries):
    """Queries for retention."""

    async def retention_rules(self, target_ids: Collection[int]) -> list[RetentionRule]:
        """Return the rules of these targets, broadest first."""

        def read(connection: SqlConnection) -> list[RetentionRule]:
            condition, ids = connection.in_condition("target_id", target_ids)
            order = "coalesce(guild_id, 0), coalesce(channel_id, 0)"
            return RETENTION_RULES.few(connection, f"WHERE {condition} ORDER BY {order}", [ids])

        return await self._database.read(read)

    async def led_retention_rules(self, partitions: PartitionFilter) -> list[RetentionRule]:
        """Return the rules in these partitions. The server's is in partition 0."""
        led = in_partitions("coalesce(guild_id, 0)", partitions)
        return await self._many(RETENTION_RULES, f"WHERE {led}")

    async def guild_retention_rules(self, guild_id: int) -> list[RetentionRule]:
        """Return the rules of the server, a guild and its channels."""
        return await self._many(RETENTION_RULES, "WHERE target_id = 0 OR guild_id = ?", guild_id)

    async def save_retention_clocks(self, rules: Sequence[RetentionRule]) -> None:
        """Store clocks and grace periods, except for rules that were edited in the meantime."""

        def write(connection: SqlConnection) -> None:
            for rule in rules:
                interim = encode(rule.interim).decode()
                connection.execute(
                    "UPDATE retention_rules SET wait_ms = ?, clock_ms = ?, interim = ?"
                    " WHERE target_id = ? AND revision = ?",
                    [rule.wait_ms, rule.clock_ms, interim, rule.target_id, rule.revision],
                )

        await self._database.write(write)

    async def channels_under_rule(
        self,
        guild_id: int | None,
        channel_id: int | None,
        include_dms: bool,
        partitions: PartitionFilter,
        after: int,
        limit: int,
    ) -> list[Channel]:
        """Return a page of a rule's channels and threads, without deleted ones, ascending."""
        led = in_partitions("coalesce(guild_id, id)", partitions)
        rest = f"{led} AND id > ? AND NOT {is_hidden_sql('channels.id')} ORDER BY id LIMIT ?"

        async def read(condition: str, *values: int) -> list[Channel]:
            clause = f"WHERE {condition} AND {rest}"
            return await self._many(CHANNELS, clause, *values, after, limit)

        if channel_id:
            # With OR, the database would sort all remaining threads for each page.
            channels = await read("id = ?", channel_id)
            channels += await read(f"parent_id = ? AND {IS_THREAD}", channel_id)
            return sorted(channels, key=lambda channel: channel.id)[:limit]
        if guild_id:
            return await read("guild_id = ?", guild_id)
        return await read("1 = 1" if include_dms else "guild_id IS NOT NULL")

    async def message_ids_with_files(
        self, channel_id: int, after: int, before: int, limit: int
    ) -> list[int]:
        """Return a page of the messages that have files, ascending."""
        source = (
            "FROM attachments WHERE channel_id = ? AND message_id > ? AND message_id < ?"
            " GROUP BY message_id ORDER BY message_id LIMIT ?"
        )
        return await self._ids("message_id", source, channel_id, after, before, limit)

    async def count_old_audit_entries(self, guild_id: int | None, before: int) -> int:
        """Count the entries below an ID, in one guild or in all."""
        source, values = _old_entries(guild_id, before)
        return await self._value(f"SELECT count(*) {source}", *values) or 0

    async def delete_old_audit_entries(self, guild_id: int | None, before: int, limit: int) -> int:
        """Delete up to `limit` entries below an ID, in one guild or in all. Return the count."""
        source, values = _old_entries(guild_id, before)
        ids = await self._ids("id", f"{source} ORDER BY id LIMIT ?", *values, limit)

        def write(connection: SqlConnection) -> None:
            condition, parameter = connection.in_condition("id", ids)
            connection.execute(f"DELETE FROM audit_log WHERE {condition}", [parameter])  # noqa: S608

        if ids:
            await self._database.write(write)
        return len(ids)

    async def has_retention_rules(self, aggregate_id: int) -> bool:
        """Return whether the server, this guild or one of its channels has a rule."""
        statement = "SELECT 1 FROM retention_rules WHERE target_id = 0 OR guild_id = ? LIMIT 1"
        return await self._value(statement, aggregate_id) is not None

    async def save_retention_holds(
        self, kind: HoldKind, ids: Collection[int], until_ms: int, aggregate_id: int = 0
    ) -> None:
        """Put content on hold until a time, which becomes a deadline of the aggregate."""

        def write(connection: SqlConnection) -> None:
            for id in ids:
                consumers.advance(connection, {f"{_HOLD_PREFIX}{kind}:{id}": until_ms})
            if aggregate_id:
                name = f"{_HOLD_PREFIX}in:{aggregate_id}:{until_ms // 60_000}"
                consumers.advance(connection, {name: until_ms})

        await self._database.write(write)

    async def filter_held(self, kind: HoldKind, ids: Collection[int], wall_ms: int) -> set[int]:
        """Return the IDs that are on hold."""
        deadlines = await self.hold_deadlines(kind, ids)
        return {id for id, until_ms in deadlines.items() if wall_ms < until_ms}

    async def next_retention_deadline(self, aggregate_id: int, after_ms: int) -> int | None:
        """Return when the next hold in a guild or DM ends."""
        statement = "SELECT min(n) FROM cursors WHERE consumer LIKE ? AND n > ?"
        return await self._value(statement, f"{_HOLD_PREFIX}in:{aggregate_id}:%", after_ms)

    async def hold_deadlines(self, kind: HoldKind, ids: Collection[int]) -> dict[int, int]:
        """Return when the holds on these IDs end."""
        names = {f"{_HOLD_PREFIX}{kind}:{id}": id for id in ids}
        holds = await self._database.read(lambda connection: consumers.read(connection, [*names]))
        return {names[name]: until_ms for name, until_ms in holds.items()}

    async def delete_retention_holds(self, before_ms: int) -> None:
        """Delete the holds that have ended."""
        source = "FROM cursors WHERE consumer LIKE ? AND n < ?"
        values = f"{_HOLD_PREFIX}%", before_ms
        if await self._value(f"SELECT count(*) {source}", *values):
            await self._database.write(lambda sql: sql.execute(f"DELETE {source}", values))
