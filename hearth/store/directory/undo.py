"""Actions of moderators, and what is kept for them, in SQL."""

from collections.abc import Iterable

from hearth.core.ids import MAX_ID
from hearth.core.models.channels import Channel
from hearth.core.models.undo import (
    DeletedChannel,
    KeptBlob,
    KeptMember,
    KeptMessage,
    ModeratorAction,
)
from hearth.core.models.webhooks import Webhook
from hearth.store.directory.channels import CHANNELS, hidden
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table
from hearth.store.directory.webhooks import WEBHOOKS
from hearth.store.sql.database import Connection, Value

ACTIONS = Table(ModeratorAction, "moderator_actions", ids=["id"])
DELETED_CHANNELS = Table(DeletedChannel, "deleted_channels", ["channel_id"])
KEPT_MEMBERS = Table(
    KeptMember, "kept_members", ["action_id", "user_id"], delete_by=["guild_id", "user_id"]
)
KEPT_MESSAGES = Table(KeptMessage, "kept_messages", ["action_id", "id"], ids=["id"])
KEPT_BLOBS = Table(KeptBlob, "kept_blobs", ["action_id", "name"])

UNDO_TABLES = (ACTIONS, DELETED_CHANNELS, KEPT_MEMBERS, KEPT_MESSAGES, KEPT_BLOBS)

_KEEPS_TEXT = (
    "(EXISTS (SELECT 1 FROM kept_messages m WHERE m.action_id = moderator_actions.id)"
    " OR EXISTS (SELECT 1 FROM kept_titles t WHERE t.action_id = moderator_actions.id))"
)
_DELETIONS = "12, 32, 112"
"""The audit log's types for the deletion of a channel, a role and a thread."""


class UndoQueries(Queries):
    """Reads of what can be undone and restored."""

    async def moderator_actions(self, guild_id: int, ids: Iterable[int]) -> list[ModeratorAction]:
        wanted = list(ids)

        def read(connection: Connection) -> list[ModeratorAction]:
            condition, parameter = connection.among("id", wanted)
            rest = f"WHERE guild_id = ? AND {condition} ORDER BY id DESC"
            return ACTIONS.many(connection, rest, (guild_id, parameter))

        return await self._database.read(read)

    async def standing_actions(
        self,
        guild_id: int,
        limit: int,
        *,
        after: int,
        before: int | None = None,
        user_id: int | None = None,
        deleted: bool = False,
    ) -> list[ModeratorAction]:
        where = "WHERE guild_id = ? AND id > ? AND id < ? AND undone = 0"
        parameters: list[Value] = [guild_id, after, MAX_ID if before is None else before]
        if user_id is not None:
            where += " AND user_id = ?"
            parameters.append(user_id)
        if deleted:
            where += f" AND (action_type IN ({_DELETIONS}) OR {_KEEPS_TEXT})"
        return await self._many(ACTIONS, f"{where} ORDER BY id DESC LIMIT ?", *parameters, limit)

    async def actions_on(
        self, guild_id: int, target_ids: Iterable[int], after: int
    ) -> list[ModeratorAction]:
        wanted = list(target_ids)

        def read(connection: Connection) -> list[ModeratorAction]:
            condition, parameter = connection.among("target_id", wanted)
            where = f"WHERE guild_id = ? AND id > ? AND (target_id IS NULL OR {condition})"
            rest = f"{where} ORDER BY id DESC"
            return ACTIONS.many(connection, rest, (guild_id, after, parameter))

        return await self._database.read(read)

    async def expired_actions(self, before: int, limit: int) -> list[ModeratorAction]:
        return await self._many(ACTIONS, "WHERE id < ? ORDER BY id LIMIT ?", before, limit)

    async def unfinished_restores(self) -> list[ModeratorAction]:
        return await self._many(ACTIONS, f"WHERE undone = 1 AND {_KEEPS_TEXT} ORDER BY id")

    async def deleted_channels(self, guild_id: int) -> list[tuple[DeletedChannel, Channel]]:
        def read(connection: Connection) -> list[tuple[DeletedChannel, Channel]]:
            columns = ["d.action_id", *(f"c.{name}" for name in CHANNELS.columns)]
            source = (
                "FROM deleted_channels d JOIN channels c ON c.id = d.channel_id"
                " WHERE +c.guild_id = ? ORDER BY d.channel_id"
            )
            rows = connection.bulk(columns, source, (guild_id,))
            found = [(row[0], CHANNELS.struct_of(row[1:])) for row in rows]
            return [(DeletedChannel(channel_id=each.id, action_id=id), each) for id, each in found]

        return await self._database.read(read)

    async def is_deleted(self, channel_id: int) -> bool:
        return await self._value(f"SELECT 1 WHERE {hidden('?')}", channel_id) is not None

    async def hidden_webhooks(self, guild_id: int) -> list[Webhook]:
        rest = f"WHERE guild_id = ? AND {hidden('webhooks.channel_id')} ORDER BY id"
        return await self._few(WEBHOOKS, rest, guild_id)

    async def kept_members(self, action_id: int) -> list[KeptMember]:
        return await self._many(KEPT_MEMBERS, "WHERE action_id = ? ORDER BY user_id", action_id)

    async def kept_blobs(self, action_id: int) -> list[KeptBlob]:
        return await self._few(KEPT_BLOBS, "WHERE action_id = ? ORDER BY name", action_id)

    async def kept_counts(self, action_ids: Iterable[int]) -> dict[int, dict[int, int]]:
        wanted = list(action_ids)

        def read(connection: Connection) -> dict[int, dict[int, int]]:
            condition, parameter = connection.among("action_id", wanted)
            source = f"FROM kept_messages WHERE {condition} GROUP BY action_id, channel_id"
            columns = ["action_id", "channel_id", "count(*)"]
            found: dict[int, dict[int, int]] = {}
            for action_id, channel_id, count in connection.bulk(columns, source, (parameter,)):
                found.setdefault(action_id, {})[channel_id] = count
            return found

        return await self._database.read(read)

    async def kept_messages(self, action_id: int, limit: int) -> list[KeptMessage]:
        return await self._few(
            KEPT_MESSAGES, "WHERE action_id = ? ORDER BY id LIMIT ?", action_id, limit
        )

    async def kept_copies(self, message_id: int) -> list[KeptMessage]:
        return await self._few(KEPT_MESSAGES, "WHERE id = ? ORDER BY action_id", message_id)

    async def kept_messages_by(self, author_id: int, after: int, limit: int) -> list[KeptMessage]:
        rest = "WHERE author_id = ? AND id > ? ORDER BY id LIMIT ?"
        return await self._few(KEPT_MESSAGES, rest, author_id, after, limit)
