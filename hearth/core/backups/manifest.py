"""The backup manifest, and the port that backs up a running server."""

from typing import Protocol

from msgspec import Struct

BACKUP_FORMAT = 1
"""Format of a backup. A restore rejects others."""

MANIFEST_FILE, CHECKSUM_FILE = "manifest.json", "manifest.sha256"
"""The file that describes a backup, and its SHA-256 in the format of `sha256sum`."""

METADATA_FILE, MESSAGES_FILE, KEY_FILE = "metadata.db", "messages/data.mdb", "key"
BLOBS_DIR, BLOB_LIST_FILE = "blobs", "blobs.list"
"""The directory of uploaded files, and their index: sorted lines of hash and size."""

REPAIR_HINT = "Stop the server, and run `hearth admin repair`."


class BackupError(Exception):
    """The backup failed, and nothing was left behind. The message is for the operator."""


class FileDigest(Struct, frozen=True):
    """A file's size in bytes and its hexadecimal SHA-256."""

    size: int
    sha256: str


class BackupCounts(Struct, frozen=True):
    """Object counts of a backup. `blobs` are images and attachments."""

    messages: int
    channels: int
    guilds: int
    users: int
    blobs: int
    blob_bytes: int


class BackupManifest(Struct, frozen=True, kw_only=True):
    """Describes the contents of a backup.

    `version` is the Hearth version that created it, and `schema` lists the applied migrations.
    `files` covers everything except blobs, which are named by their SHA-256.

    `lost` blobs were already missing or corrupt, and `replaced` ones were recovered from the
    previous backup. Likewise, `damaged_messages` were copied as they are, and `replaced_messages`
    were recovered. Messages are identified as `CHANNEL/MESSAGE`.

    `damaged_stores` names the files that were copied with their damage. The log lacks at least
    `missing_messages` that an older backup may have. `written_off` are the `lost` blobs that a
    repair has given up on, which no longer count as damage.

    If the backup only lists its blobs, `bucket` says where they are, such as `s3://bucket/prefix`.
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
    damaged_stores: tuple[str, ...] = ()
    missing_messages: int = 0
    written_off: tuple[str, ...] = ()

    def count_damage(self) -> int:
        """Return how many stores, messages and uploads are damaged or missing."""
        messages = len(self.damaged_messages) + self.missing_messages
        return len(self.damaged_stores) + messages + len({*self.lost} - {*self.written_off})


class BackupWriter(Protocol):
    """Backs up the data of the running server."""

    async def create(
        self, directory: str, previous: str | None, *, only_list_files: bool = False
    ) -> tuple[BackupManifest, float]:
        """Write a backup to the new `directory`.

        Return its manifest and the length of the write pause in milliseconds. `previous` is an
        earlier backup to hard-link files and repair corruption from. The caller must prevent blob
        deletion until this returns. With `only_list_files`, the backup relies on the server's own
        files. Raises `BackupError`.
        """
        ...

    async def close(self) -> None:
        """Stop a running backup and delete it. Idempotent."""
        ...
