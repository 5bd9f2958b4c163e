"""Attachments of messages, and files that are uploaded before their message, in SQL."""

from collections.abc import Iterable

from hearth.core.models.attachments import PendingUpload, StoredFile
from hearth.store.directory.channels import hidden
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table
from hearth.store.sql.database import Connection

ATTACHMENTS = Table(StoredFile, "attachments", ids=["id"], follows=[("channels", "channel_id")])
UPLOADS = Table(PendingUpload, "uploads", ["name"])


class AttachmentQueries(Queries):
    """Reads of attachments and uploads."""

    async def file(self, id: int) -> StoredFile | None:
        return await self._one(
            ATTACHMENTS, f"id = ? AND NOT {hidden('attachments.channel_id')}", id
        )

    async def files_by_id(self, ids: Iterable[int]) -> list[StoredFile]:
        wanted = list(ids)

        def read(connection: Connection) -> list[StoredFile]:
            condition, parameter = connection.among("id", wanted)
            return ATTACHMENTS.few(connection, f"WHERE {condition}", (parameter,))

        return await self._database.read(read)

    async def files_of(self, message_ids: Iterable[int]) -> list[StoredFile]:
        wanted = list(message_ids)

        def read(connection: Connection) -> list[StoredFile]:
            found: list[StoredFile] = []
            for message_id in wanted:
                rest = "WHERE message_id = ? ORDER BY id"
                found += ATTACHMENTS.few(connection, rest, (message_id,))
            return found

        return await self._database.read(read)

    async def unclaimed_files(self, before: int, limit: int) -> list[StoredFile]:
        rest = "WHERE message_id IS NULL AND scheduled_id IS NULL AND id < ? ORDER BY id LIMIT ?"
        return await self._few(ATTACHMENTS, rest, before, limit)

    async def file_bytes_of(self, guild_id: int) -> int:
        statement = (
            "SELECT coalesce(sum(a.size), 0) FROM channels c"
            " JOIN attachments a ON a.channel_id = c.id WHERE c.guild_id = ?"
        )
        return await self._value(statement, guild_id) or 0

    async def file_bytes_by(self, user_id: int) -> int:
        statement = "SELECT coalesce(sum(size), 0) FROM attachments WHERE user_id = ?"
        return await self._value(statement, user_id) or 0

    async def upload(self, name: str) -> PendingUpload | None:
        return await self._one(UPLOADS, "name = ?", name)

    async def lapsed_uploads(self, before_ms: int, limit: int) -> list[PendingUpload]:
        rest = "WHERE created_at_ms < ? ORDER BY created_at_ms LIMIT ?"
        return await self._few(UPLOADS, rest, before_ms, limit)
