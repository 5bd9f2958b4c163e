"""Attachments and pending uploads in SQL."""

from collections.abc import Iterable, Sequence

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.errors import BODY_TOO_LARGE, ApiError
from hearth.core.messages.files.attachments import PendingUpload, StoredFile, UploadPart
from hearth.core.ports.preconditions import StorageQuota
from hearth.store.metadata.base import BaseQueries, aggregate_of, in_partitions
from hearth.store.metadata.queries.channels import is_hidden_sql
from hearth.store.metadata.queries.guilds import GUILDS
from hearth.store.metadata.queries.users import USERS
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection, Value

ATTACHMENTS = Table(StoredFile, "attachments", ids=["id"], parents=[("channels", "channel_id")])
UPLOADS = Table(PendingUpload, "uploads", ["name"])
UPLOAD_PARTS = Table(UploadPart, "upload_parts", ["upload_name", "start"])

_RESERVED_BYTES = "CASE WHEN u.epoch > 0 OR u.blob IS NOT NULL THEN u.size ELSE 0 END"
"""`PendingUpload.reserved_bytes`, which counts against the upload's sender."""

_STORED_BYTES = "CASE WHEN u.blob IS NOT NULL THEN u.size ELSE u.received_bytes END"
"""The bytes that count against other members. A mere reservation must not lock them out."""

_RECORD_SENDER = (
    "INSERT INTO file_senders (id, user_id) SELECT ?, id FROM users WHERE id = ?"
    " ON CONFLICT (id) DO UPDATE SET user_id = excluded.user_id"
)
"""Deleting a bot or webhook must not free the room that its files still take."""

_SENDERS = (
    "SELECT bot_id FROM applications WHERE owner_id = ?",
    "SELECT id FROM file_senders WHERE user_id = ?",
    # A follower webhook posts other people's files, which take no more room.
    "SELECT id FROM webhooks WHERE user_id = ? AND source_channel_id IS NULL",
    "SELECT w.id FROM applications a JOIN webhooks w ON w.user_id = a.bot_id"
    " WHERE a.owner_id = ? AND w.source_channel_id IS NULL",
)
"""The bots and webhooks that share a person's allowance."""


def enforce_quota(connection: SqlConnection, quota: StorageQuota) -> None:
    """Enforce `StorageQuota`."""
    if quota.max_user_bytes:
        person_id = _find_person(connection, quota.user_id)
        USERS.lock(connection, "id = ?", [person_id])
        if person_id != quota.user_id:
            connection.execute(_RECORD_SENDER, (quota.user_id, person_id))
    if quota.max_guild_bytes:
        GUILDS.lock(connection, "id = ?", [quota.guild_id])
    _check_quota(connection, quota)


def _check_quota(connection: SqlConnection, quota: StorageQuota) -> None:
    if quota.guild_id is not None and quota.max_guild_bytes:
        used_bytes = _guild_file_bytes(connection, quota.guild_id)
        used_bytes += _guild_upload_bytes(connection, quota)
        if used_bytes + quota.added_bytes > quota.max_guild_bytes:
            raise ApiError(BODY_TOO_LARGE, {"reason": "guild quota"})
    if quota.max_user_bytes:
        used_bytes = _user_file_bytes(connection, quota.user_id)
        if used_bytes + quota.added_bytes > quota.max_user_bytes:
            raise ApiError(BODY_TOO_LARGE, {"reason": "user quota"})


def _guild_file_bytes(connection: SqlConnection, guild_id: int) -> int:
    source = "channels c JOIN attachments a ON a.channel_id = c.id WHERE c.guild_id = ?"
    return _sum(connection, "a.size", source, guild_id)


def _guild_upload_bytes(connection: SqlConnection, quota: StorageQuota) -> int:
    """Return the size of a user's uploads in a guild, and of other members' recent ones."""
    size = f"CASE WHEN u.user_id = ? THEN {_RESERVED_BYTES} ELSE {_STORED_BYTES} END"
    source = (
        "channels c JOIN uploads u ON u.channel_id = c.id"
        " LEFT JOIN members m ON m.guild_id = c.guild_id AND m.user_id = u.user_id"
        " WHERE c.guild_id = ?"
        " AND (u.user_id = ? OR (m.user_id IS NOT NULL AND u.created_at_ms >= ?))"
    )
    values = quota.user_id, quota.guild_id, quota.user_id, quota.reserved_since_ms
    return _sum(connection, size, source, *values)


def _find_person(connection: SqlConnection, sender_id: int) -> int:
    """Return a bot's owner or a webhook's creator. Other senders answer for themselves."""
    webhook = connection.one("SELECT user_id FROM webhooks WHERE id = ?", (sender_id,))
    user_id = int(webhook[0]) if webhook and webhook[0] else sender_id
    bot = connection.one("SELECT owner_id FROM applications WHERE bot_id = ?", (user_id,))
    return int(bot[0]) if bot else user_id


def _user_file_bytes(connection: SqlConnection, user_id: int) -> int:
    person_id = _find_person(connection, user_id)
    rows = connection.all(" UNION ".join(_SENDERS), [person_id] * len(_SENDERS))
    sender_ids = [person_id, *(int(row[0]) for row in rows)]
    sent, ids = connection.in_condition("user_id", sender_ids)
    uploaded, _ = connection.in_condition("uploader_id", sender_ids)
    attached_bytes = _sum(connection, "size", f"attachments WHERE {sent}", ids)
    pending_bytes = _sum(connection, _RESERVED_BYTES, f"uploads u WHERE {sent}", ids)
    asset_bytes = _sum(connection, "size", f"assets WHERE {uploaded}", ids)
    retained_bytes = _sum(connection, "size", f"kept_blobs WHERE {uploaded}", ids)
    return attached_bytes + pending_bytes + asset_bytes + retained_bytes


def _sum(connection: SqlConnection, expression: str, source: str, *parameters: Value) -> int:
    row = connection.one(f"SELECT coalesce(sum({expression}), 0) FROM {source}", parameters)  # noqa: S608
    return int(row[0]) if row else 0


class AttachmentQueries(BaseQueries):
    """Queries for attachments and uploads."""

    async def file(self, id: int) -> StoredFile | None:
        """Return the attachment with this ID."""
        return await self._one(
            ATTACHMENTS, f"id = ? AND NOT {is_hidden_sql('attachments.channel_id')}", id
        )

    async def files_by_id(self, ids: Iterable[int]) -> list[StoredFile]:
        """Return the attachments with these IDs, including those of deleted channels."""
        requested = list(ids)

        def read(connection: SqlConnection) -> list[StoredFile]:
            condition, parameter = connection.in_condition("id", requested)
            return ATTACHMENTS.few(connection, f"WHERE {condition}", (parameter,))

        return await self._database.read(read)

    async def message_files(self, message_ids: Iterable[int]) -> list[StoredFile]:
        """Return the known attachments of messages."""
        requested = list(message_ids)

        def read(connection: SqlConnection) -> list[StoredFile]:
            condition, parameter = connection.in_condition("message_id", requested)
            return ATTACHMENTS.few(connection, f"WHERE {condition}", (parameter,))

        files = await self._database.read(read) if requested else []
        return sorted(files, key=lambda file: (file.message_id or 0, file.id))

    async def unclaimed_files(
        self, before: int, limit: int, partitions: PartitionFilter = None
    ) -> list[StoredFile]:
        """Return up to `limit` attachments below the ID `before` without a known message, by ID.

        Those of scheduled messages are omitted.
        """
        led = in_partitions(aggregate_of("attachments.channel_id"), partitions)
        unclaimed = "message_id IS NULL AND scheduled_id IS NULL"
        clause = f"WHERE {led} AND {unclaimed} AND id < ? ORDER BY id LIMIT ?"
        return await self._few(ATTACHMENTS, clause, before, limit)

    async def guild_file_bytes(self, guild_id: int) -> int:
        """Return the total size of a guild's attachments, in bytes."""
        return await self._database.read(lambda c: _guild_file_bytes(c, guild_id))

    async def user_file_bytes(self, user_id: int) -> int:
        """Return the size of the files and begun uploads of a person, their bots and webhooks.

        Files that earlier versions stored do not count.
        """
        return await self._database.read(lambda c: _user_file_bytes(c, user_id))

    async def find_person(self, sender_id: int) -> int:
        """Return the person whose allowance a user, bot or webhook uses."""
        return await self._database.read(lambda c: _find_person(c, sender_id))

    async def check_quota(self, quota: StorageQuota) -> None:
        """Raise what a write with this precondition would raise now."""
        await self._database.read(lambda c: _check_quota(c, quota))

    async def upload(self, name: str) -> PendingUpload | None:
        """Return a pending upload by name."""
        return await self._one(UPLOADS, "name = ?", name)

    async def expired_uploads(self, before_ms: int, limit: int) -> list[PendingUpload]:
        """Return up to `limit` uploads that were announced before `before_ms`, oldest first."""
        clause = "WHERE created_at_ms < ? ORDER BY created_at_ms LIMIT ?"
        return await self._few(UPLOADS, clause, before_ms, limit)

    async def upload_guild_id(self, upload: PendingUpload) -> int | None:
        """Return the guild that an upload is meant for, or None for a DM."""
        return await self._value("SELECT guild_id FROM channels WHERE id = ?", upload.channel_id)

    async def upload_parts(self, name: str) -> list[UploadPart]:
        """Return the parts of an unfinished upload, in order."""
        return await self._few(UPLOAD_PARTS, "WHERE upload_name = ? ORDER BY start", name)

    async def swap_upload(
        self,
        before: PendingUpload,
        after: PendingUpload,
        part: UploadPart | None,
        quotas: Sequence[StorageQuota],
    ) -> bool:
        """Replace an upload and add a part, if the upload still equals `before`.

        Return whether it did. An upload that is finished or starts over loses its parts.
        """
        key = [before.name]

        def write(connection: SqlConnection) -> bool:
            UPLOADS.lock(connection, "name = ?", key)
            if UPLOADS.one(connection, "name = ?", key) != before:
                return False
            for quota in quotas:
                enforce_quota(connection, quota)
            UPLOADS.save(connection, [after])
            if part is not None:
                UPLOAD_PARTS.insert(connection, [part])
            elif after.blob is not None or after.received_bytes == 0:
                connection.execute("DELETE FROM upload_parts WHERE upload_name = ?", key)
            return True

        return await self._database.write(write)
