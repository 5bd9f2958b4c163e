"""SQL queries for moderator actions and their retained data."""

from collections.abc import Collection, Iterable, Mapping, Sequence

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.guilds.channels import Channel
from hearth.core.ids import MAX_ID
from hearth.core.moderation.undo.models import (
    GROUP_REMOVAL_REASON,
    DeletedChannel,
    ModeratorAction,
    RetainedBlob,
    RetainedMember,
    RetainedMessage,
)
from hearth.core.webhooks.models import Webhook
from hearth.store.metadata.base import BaseQueries, in_partitions
from hearth.store.metadata.queries.channels import CHANNELS, is_hidden_sql
from hearth.store.metadata.queries.webhooks import WEBHOOKS
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection, Value

ACTIONS = Table(ModeratorAction, "moderator_actions", ids=["id"])
DELETED_CHANNELS = Table(DeletedChannel, "deleted_channels", ["channel_id"])
RETAINED_MEMBERS = Table(
    RetainedMember, "kept_members", ["action_id", "user_id"], delete_by=["guild_id", "user_id"]
)
RETAINED_MESSAGES = Table(RetainedMessage, "kept_messages", ["action_id", "id"], ids=["id"])
RETAINED_BLOBS = Table(RetainedBlob, "kept_blobs", ["action_id", "name"])

UNDO_TABLES = (ACTIONS, DELETED_CHANNELS, RETAINED_MEMBERS, RETAINED_MESSAGES, RETAINED_BLOBS)

_RETAINS_TEXT = (
    "(EXISTS (SELECT 1 FROM kept_messages m WHERE m.action_id = moderator_actions.id)"
    " OR EXISTS (SELECT 1 FROM page_versions v WHERE v.action_id = moderator_actions.id)"
    " OR EXISTS (SELECT 1 FROM kept_titles t WHERE t.action_id = moderator_actions.id))"
)
_AWAITS_GROUP = (
    "EXISTS (SELECT 1 FROM kept_members k WHERE k.action_id = moderator_actions.id"
    " AND moderator_actions.user_id IS NULL AND moderator_actions.undone = 0"
    " AND moderator_actions.reason LIKE ? AND NOT EXISTS"
    " (SELECT 1 FROM members m WHERE m.guild_id = k.guild_id AND m.user_id = k.user_id))"
)
_HAS_NEWER_PART = (
    "EXISTS (SELECT 1 FROM moderator_actions part WHERE part.group_id = moderator_actions.group_id"
    " AND part.undone = 0 AND part.id > moderator_actions.id)"
)
_DELETIONS = "12, 32, 62, 92, 102, 112, 132, 142"
"""The audit log's types for the deletion of a channel, a role, a thread or a `RestorableObject`."""


class UndoQueries(BaseQueries):
    """Queries for undoable actions and retained data."""

    async def get_moderator_actions(
        self, guild_id: int, ids: Iterable[int]
    ) -> list[ModeratorAction]:
        """Return a guild's actions with these IDs, newest first."""
        id_list = list(ids)

        def read(connection: SqlConnection) -> list[ModeratorAction]:
            condition, parameter = connection.in_condition("id", id_list)
            clause = f"WHERE guild_id = ? AND {condition} ORDER BY id DESC"
            return ACTIONS.many(connection, clause, (guild_id, parameter))

        return await self._database.read(read)

    async def list_grouped_actions(
        self, guild_id: int, group_ids: Iterable[int]
    ) -> list[ModeratorAction]:
        """Return a guild's actions in these groups, newest first."""
        id_list = list(group_ids)

        def read(connection: SqlConnection) -> list[ModeratorAction]:
            condition, parameter = connection.in_condition("group_id", id_list)
            clause = f"WHERE +guild_id = ? AND {condition} ORDER BY id DESC"
            return ACTIONS.many(connection, clause, (guild_id, parameter))

        return await self._database.read(read) if id_list else []

    async def is_group_undone(self, group_id: int) -> bool:
        """Return whether any action of a group is undone."""
        statement = "SELECT 1 FROM moderator_actions WHERE group_id = ? AND undone = 1 LIMIT 1"
        return await self._value(statement, group_id) is not None

    async def list_undoable_actions(
        self,
        guild_id: int,
        limit: int,
        *,
        after: int,
        before: int | None = None,
        user_id: int | None = None,
        deleted: bool = False,
        one_per_group: bool = False,
    ) -> list[ModeratorAction]:
        """Return actions that are not undone, newest first; with `deleted`, deletions only."""
        where = "WHERE guild_id = ? AND id > ? AND id < ? AND undone = 0"
        parameters: list[Value] = [guild_id, after, MAX_ID if before is None else before]
        if user_id is not None:
            where += " AND user_id = ?"
            parameters.append(user_id)
        if one_per_group:
            where += f" AND NOT {_HAS_NEWER_PART}"
        if deleted:
            where += f" AND (action_type IN ({_DELETIONS}) OR {_RETAINS_TEXT})"
        return await self._many(ACTIONS, f"{where} ORDER BY id DESC LIMIT ?", *parameters, limit)

    async def list_actions_by_target(
        self, guild_id: int, target_ids: Iterable[int], after: int
    ) -> list[ModeratorAction]:
        """Return the actions above an ID that have one of these targets or none, newest first."""
        id_list = list(target_ids)

        def read(connection: SqlConnection) -> list[ModeratorAction]:
            condition, parameter = connection.in_condition("target_id", id_list)
            where = f"WHERE guild_id = ? AND id > ? AND (target_id IS NULL OR {condition})"
            clause = f"{where} ORDER BY id DESC"
            return ACTIONS.many(connection, clause, (guild_id, after, parameter))

        return await self._database.read(read)

    async def list_expired_actions(
        self, before: int, limit: int, partitions: PartitionFilter = None
    ) -> list[ModeratorAction]:
        """Return actions of all guilds below an ID, oldest first.

        A kick by single sign-on groups doesn't expire while its user is away.
        """
        led = in_partitions("guild_id", partitions)
        clause = f"WHERE {led} AND id < ? AND NOT {_AWAITS_GROUP} ORDER BY id LIMIT ?"
        return await self._many(ACTIONS, clause, before, f"{GROUP_REMOVAL_REASON}%", limit)

    async def list_unfinished_restores(
        self, partitions: PartitionFilter = None
    ) -> list[ModeratorAction]:
        """Return the actions that are undone and still have retained messages."""
        led = in_partitions("guild_id", partitions)
        return await self._many(
            ACTIONS, f"WHERE {led} AND undone = 1 AND {_RETAINS_TEXT} ORDER BY id"
        )

    async def list_deleted_channels(self, guild_id: int) -> list[tuple[DeletedChannel, Channel]]:
        """Return a guild's deleted channels, by ID."""

        def read(connection: SqlConnection) -> list[tuple[DeletedChannel, Channel]]:
            columns = ["d.action_id", *(f"c.{name}" for name in CHANNELS.columns)]
            source = (
                "FROM deleted_channels d CROSS JOIN channels c"
                " WHERE c.id = d.channel_id AND +c.guild_id = ? ORDER BY d.channel_id"
            )
            rows = connection.bulk(columns, source, (guild_id,))
            deleted = [(row[0], CHANNELS.from_row(row[1:])) for row in rows]
            return [
                (DeletedChannel(channel_id=item.id, action_id=id), item) for id, item in deleted
            ]

        return await self._database.read(read)

    async def is_channel_deleted(self, channel_id: int) -> bool:
        """Return whether a channel, or a thread's parent, is soft-deleted."""
        return await self._value(f"SELECT 1 WHERE {is_hidden_sql('?')}", channel_id) is not None

    async def find_deleted_channels(self, channel_ids: Sequence[int]) -> set[int]:
        """Return the channels for which `is_channel_deleted` is true."""

        def read(connection: SqlConnection) -> set[int]:
            condition, ids = connection.in_condition("id", channel_ids)
            source = f"FROM channels WHERE {condition} AND {is_hidden_sql('channels.id')}"
            return {row[0] for row in connection.bulk(["id"], source, (ids,))}

        return await self._database.read(read)

    async def list_hidden_webhooks(self, guild_id: int) -> list[Webhook]:
        """Return the webhooks of a guild's deleted channels."""
        clause = f"WHERE guild_id = ? AND {is_hidden_sql('webhooks.channel_id')} ORDER BY id"
        return await self._few(WEBHOOKS, clause, guild_id)

    async def list_stored_webhooks(self, guild_id: int) -> list[Webhook]:
        """Return a guild's webhooks, even if the guild or their channel is deleted."""
        return await self._few(WEBHOOKS, "WHERE guild_id = ? ORDER BY id", guild_id)

    async def list_retained_members(
        self, action_ids: Collection[int]
    ) -> Mapping[int, list[RetainedMember]]:
        """Return the memberships that each of these actions ended, by user ID."""
        return await self._database.query(
            lambda c: RETAINED_MEMBERS.request_groups(
                c, "action_id", action_ids, "ORDER BY user_id"
            )
        )

    async def list_retained_blobs(
        self, action_ids: Collection[int]
    ) -> Mapping[int, list[RetainedBlob]]:
        """Return the images and files that each of these actions keeps, by name."""
        return await self._database.query(
            lambda c: RETAINED_BLOBS.request_groups(c, "action_id", action_ids, "ORDER BY name")
        )

    async def count_retained_messages(self, action_ids: Iterable[int]) -> dict[int, dict[int, int]]:
        """Return the numbers of retained messages, by action and channel."""
        id_list = list(action_ids)

        def read(connection: SqlConnection) -> dict[int, dict[int, int]]:
            condition, parameter = connection.in_condition("action_id", id_list)
            source = f"FROM kept_messages WHERE {condition} GROUP BY action_id, channel_id"
            columns = ["action_id", "channel_id", "count(*)"]
            counts: dict[int, dict[int, int]] = {}
            for action_id, channel_id, count in connection.bulk(columns, source, (parameter,)):
                counts.setdefault(action_id, {})[channel_id] = count
            return counts

        return await self._database.read(read)

    async def list_retained_messages(self, action_id: int, limit: int) -> list[RetainedMessage]:
        """Return the oldest retained messages of an action."""
        return await self._few(
            RETAINED_MESSAGES, "WHERE action_id = ? ORDER BY id LIMIT ?", action_id, limit
        )

    async def list_retained_copies(self, message_id: int) -> list[RetainedMessage]:
        """Return the copies of a message. Only a crash leaves more than one."""
        return await self._few(RETAINED_MESSAGES, "WHERE id = ? ORDER BY action_id", message_id)

    async def list_retained_messages_by_author(
        self, author_id: int, after: int, limit: int
    ) -> list[RetainedMessage]:
        """Return a user's retained messages above an ID, oldest first."""
        clause = "WHERE author_id = ? AND id > ? ORDER BY id LIMIT ?"
        return await self._few(RETAINED_MESSAGES, clause, author_id, after, limit)
