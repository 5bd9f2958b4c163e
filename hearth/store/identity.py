"""The identity of a server: what a data directory needs to use the database, keyspace and bucket.

The nodes of a cluster share it, so a new machine begins with an empty data directory.
"""

from pathlib import Path

from msgspec import Struct

from hearth.core.backups.manifest import KEY_FILE, MESSAGES_FILE, METADATA_FILE
from hearth.core.ports.errors import StorageOpenError
from hearth.store.data_directory import CASSANDRA_ID_FILE, POSTGRES_ID_FILE
from hearth.store.files.bucket_claim import BucketClaim, read_bucket_claim, save_bucket_claim
from hearth.store.filesystem import read_or_empty
from hearth.util.atomic_write import fsync_dir, write_atomically


class ServerIdentity(Struct, frozen=True):
    """The secret key of a server, and the IDs that its database, keyspace and bucket have."""

    key: bytes
    metadata: bytes
    messages: bytes
    files: BucketClaim


def read_identity(data: Path) -> ServerIdentity | None:
    """Return the identity of a data directory, or None if no server used it with these engines."""
    files = read_bucket_claim(data)
    key, metadata, messages = (
        read_or_empty(data / name) for name in (KEY_FILE, POSTGRES_ID_FILE, CASSANDRA_ID_FILE)
    )
    if files is None or not (key and metadata and messages):
        return None
    return ServerIdentity(key, metadata, messages, files)


def adopt_identity(data: Path, identity: ServerIdentity, files: str) -> None:
    """Bind a data directory to a server identity. `files` is the `storage.files` setting.

    Raises `StorageOpenError` if the directory belongs to another server.
    """
    parts = {
        KEY_FILE: identity.key,
        CASSANDRA_ID_FILE: identity.messages,
        POSTGRES_ID_FILE: identity.metadata,
    }
    known = {name: read_or_empty(data / name) for name in parts}
    on_disk = (data / METADATA_FILE).exists() or (
        (data / MESSAGES_FILE).exists() and not known[CASSANDRA_ID_FILE]
    )
    if on_disk or any(content and content != parts[name] for name, content in known.items()):
        raise StorageOpenError(
            f"{data.absolute()} belongs to another server, not to this cluster. Set server.data to"
            " an empty directory, or storage.metadata to another database."
        )
    data.mkdir(mode=0o700, parents=True, exist_ok=True)
    for name, content in parts.items():
        if not known[name]:
            write_atomically(data / name, content)
    if read_bucket_claim(data) != identity.files and identity.files.place == files:
        save_bucket_claim(data, identity.files)
    fsync_dir(data)
