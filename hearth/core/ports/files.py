"""Reads of files and pictures: a part of the `Directory` port. Their bytes are in `Blobs`."""

from collections.abc import Iterable
from typing import Protocol

from hearth.core.models.assets import Asset
from hearth.core.models.attachments import PendingUpload, StoredFile


class Files(Protocol):
    """Attachments, uploads and pictures, and the blobs that they refer to."""

    async def asset(self, path: str) -> Asset | None:
        """Return the picture at a path."""
        ...

    async def referenced(self, blobs: Iterable[bytes]) -> set[bytes]:
        """Return those of the blobs that stored data refers to."""
        ...

    async def held_blobs(self, after: bytes, limit: int) -> list[bytes]:
        """Return up to `limit` blobs above `after` that stored data refers to, ascending."""
        ...

    async def file(self, id: int) -> StoredFile | None:
        """Return the attachment with this ID."""
        ...

    async def files_by_id(self, ids: Iterable[int]) -> list[StoredFile]:
        """Return the attachments with these IDs, also those of deleted channels."""
        ...

    async def files_of(self, message_ids: Iterable[int]) -> list[StoredFile]:
        """Return the known attachments of messages."""
        ...

    async def unclaimed_files(self, before: int, limit: int) -> list[StoredFile]:
        """Return up to `limit` attachments below the ID `before` without a known message, by ID.

        Those of scheduled messages are left out.
        """
        ...

    async def file_bytes_of(self, guild_id: int) -> int:
        """Return the total size of a guild's attachments, in bytes."""
        ...

    async def file_bytes_by(self, user_id: int) -> int:
        """Return the total size of a user's attachments, in bytes.

        Attachments that earlier versions stored do not count.
        """
        ...

    async def upload(self, name: str) -> PendingUpload | None:
        """Return the file of this name that is uploaded before its message."""
        ...

    async def lapsed_uploads(self, before_ms: int, limit: int) -> list[PendingUpload]:
        """Return up to `limit` uploads that were announced before `before_ms`, the oldest first."""
        ...
