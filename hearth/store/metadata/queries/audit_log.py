"""Audit log entries in SQL."""

from collections.abc import Collection

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.guilds.audit_log import AuditEntry
from hearth.core.ids import MAX_ID
from hearth.store.metadata.base import BaseQueries, in_partitions
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection, Value

AUDIT_LOG = Table(AuditEntry, "audit_log", ids=["id"], json=["changes", "options"])


class AuditQueries(BaseQueries):
    """Queries for the audit log."""

    async def guilds_with_deadlines(
        self, after: int, actions: Collection[int], wall_ms: int, partitions: PartitionFilter
    ) -> list[int]:
        """Return the guilds with such entries above an ID, or with times in the future.

        This reads whole tables, so it runs only after a correction of the clock.
        """
        types = ", ".join(str(int(action)) for action in actions)
        source = (
            f"FROM guilds WHERE {in_partitions('id', partitions)} AND (raid_detected_at_ms > ?"  # noqa: S608
            f" OR id IN (SELECT guild_id FROM audit_log WHERE id > ? AND action_type IN ({types}))"
            " OR id IN (SELECT guild_id FROM channels WHERE archive_changed_ms > ?))"
        )
        return await self._ids("id", source, wall_ms, after, wall_ms)

    async def audit_entries(
        self,
        guild_id: int,
        limit: int,
        *,
        before: int | None = None,
        after: int | None = None,
        user_id: int | None = None,
        action_type: int | None = None,
        target_id: int | None = None,
        hidden_channel_ids: Collection[int] = (),
    ) -> list[AuditEntry]:
        """Return up to `limit` entries of a guild's audit log below `before`, newest first.

        With `after` they are the oldest above it, oldest first. `user_id`, `action_type` and
        `target_id` select the entries of one actor, one action and one target. Entries stored with
        one of `hidden_channel_ids` are skipped.
        """
        where = "WHERE guild_id = ? AND id < ? AND id > ?"
        parameters: list[Value] = [
            guild_id,
            MAX_ID if before is None else before,
            -1 if after is None else after,
        ]
        # The narrowest filter comes first. A plus keeps the database from using another's index.
        only = {"target_id": target_id, "user_id": user_id, "action_type": action_type}
        prefix = ""
        for column, value in only.items():
            if value is not None:
                where += f" AND {prefix}{column} = ?"
                parameters.append(value)
                prefix = "+"
        order = "DESC" if after is None else "ASC"

        def read(connection: SqlConnection) -> list[AuditEntry]:
            condition, values = where, parameters
            if hidden_channel_ids:
                is_hidden, ids = connection.in_condition("channel_id", hidden_channel_ids)
                condition += f" AND (channel_id IS NULL OR NOT ({is_hidden}))"
                values = [*parameters, ids]
            clause = f"{condition} ORDER BY id {order} LIMIT ?"
            return AUDIT_LOG.many(connection, clause, [*values, limit])

        return await self._database.read(read)
