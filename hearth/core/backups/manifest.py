"""The contents of a backup, and the port by which a server backs up its own data."""

from typing import Protocol

from msgspec import Struct

BACKUP_FORMAT = 1
"""Format of a backup. A restore refuses others."""

MANIFEST_FILE, CHECKSUM_FILE = "manifest.json", "manifest.sha256"
"""The file that describes a backup, and its SHA-256 in the format of `sha256sum`."""

METADATA_FILE, MESSAGES_FILE, KEY_FILE = "metadata.db", "messages/data.mdb", "key"
BLOBS_DIR, BLOB_LIST_FILE = "blobs", "blobs.list"
"""The folder of people's files, and their list: a hash and a size in each line, by hash."""


class BackupError(Exception):
    """No backup was made, and nothing is left of it. The text is for the operator."""


class FileDigest(Struct, frozen=True):
    """A file of a backup: its size in bytes and its SHA-256 in hexadecimal."""

    size: int
    sha256: str


class BackupCounts(Struct, frozen=True):
    """The number of each thing in a backup. `blobs` are images and attachments."""

    messages: int
    channels: int
    guilds: int
    users: int
    blobs: int
    blob_bytes: int


class BackupManifest(Struct, frozen=True, kw_only=True):
    """The contents of a backup.

    `version` is the Hearth that made it, `schema` the migrations of its metadata, and `files` all
    files but the blobs, whose names are their SHA-256.

    `lost` are blobs that were gone or damaged before. `replaced` were so too, and came from the
    earlier backup. Messages are named as `CHANNEL/MESSAGE`: `damaged_messages` were copied with
    their damage, and `replaced_messages` are as the earlier backup had them.

    `bucket` is the place of all blobs, such as `s3://bucket/prefix`, if the backup has only their
    list.
    """

    format: int
    version: str
    made_at: str
    schema: tuple[str, ...]
    counts: BackupCounts
    files: dict[str, FileDigest]
    lost: tuple[str, ...] = ()
    replaced: tuple[str, ...] = ()
    damaged_messages: tuple[str, ...] = ()
    replaced_messages: tuple[str, ...] = ()
    bucket: str = ""


class BackupWriter(Protocol):
    """Backs up the data of the running server."""

    async def create(self, directory: str, previous: str | None) -> tuple[BackupManifest, float]:
        """Write a backup to the new `directory`.

        Return its manifest, and for how many milliseconds writing stopped. `previous` is an earlier
        backup, from which files are linked and damage is repaired. The caller must keep files from
        being deleted meanwhile. Raises `BackupError`.
        """
        ...

    async def close(self) -> None:
        """Stop a running backup and delete it. May be called again."""
        ...
