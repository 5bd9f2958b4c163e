"""Detects truncated store files before anything opens them.

LMDB memory-maps its file, so reading past the end of a truncated one kills the process. Both stores
treat an empty file as new, so data loss would look like a fresh install.
"""

import shutil
from contextlib import closing
from pathlib import Path

from hearth.core.ports.errors import StorageOpenError

POSTGRES_ID_FILE = "metadata.postgresql"
"""Holds the expected ID of the PostgreSQL database. Exists only if the metadata is there."""

CASSANDRA_ID_FILE = "messages.cassandra"
"""Holds the expected ID of the Cassandra keyspace. Exists only if the messages are there."""

REFUSED_FILE = "messages.refused"
"""Keeps a copy that retries its start from taking the keyspace while the original restarts."""

RESTORE_DIR = "restore.part"
"""Subdirectory that exists while a restore is running."""

PLAN_FILE = "order.json"
"""Marks a restore requested from the console, which the next start completes."""

_REMEDY = (
    "Check that the data is fully copied and its disk is mounted. If so, run `hearth admin repair`."
)


def has_data(data: Path) -> bool:
    """Return whether a server or a restore has ever stored anything in this directory."""
    names = "metadata.db", POSTGRES_ID_FILE, "messages/data.mdb", CASSANDRA_ID_FILE, RESTORE_DIR
    return any((data / name).exists() for name in names)


def has_messages(data: Path) -> bool:
    """Return whether this directory has a message log, here or in Cassandra."""
    return _size(data / "messages" / "data.mdb") > 0 or (data / CASSANDRA_ID_FILE).exists()


def require_settled(data: Path, *, uses_postgres: bool) -> None:
    """Raise `StorageOpenError` during a restore, or if the metadata isn't where it's expected."""
    if (data / RESTORE_DIR / PLAN_FILE).exists():
        raise StorageOpenError(
            f"A restore into {data} was interrupted. Start the server to complete it."
        )
    if (data / RESTORE_DIR).exists():
        raise StorageOpenError(f"A restore into {data} was interrupted. Run it again to resume.")
    metadata = data / "metadata.db"
    if uses_postgres and _size(metadata):
        raise StorageOpenError(
            f"{metadata} contains this server's metadata, but storage.metadata points to a"
            " database. Remove this setting. To move the metadata there, run `hearth move`."
        )
    if not uses_postgres and (data / POSTGRES_ID_FILE).exists():
        raise StorageOpenError(
            f"The metadata of {data} is in a PostgreSQL database. Set storage.metadata to its URL."
            " To move the metadata to this disk, run `hearth move`."
        )


def require_intact(data: Path, *, uses_postgres: bool = False) -> None:
    """Raise `StorageOpenError` if a store file is truncated, empty or missing."""
    require_settled(data, uses_postgres=uses_postgres)
    metadata, messages = data / "metadata.db", data / "messages" / "data.mdb"
    if not uses_postgres and has_messages(data) and not _size(metadata):
        raise StorageOpenError(
            f"{metadata} is empty or missing, but there are messages. Check that the data is fully"
            " copied and its disk is mounted. If so, restore a backup. To keep newer messages at"
            " the price of locked accounts and channels, run `hearth admin repair`."
        )
    if _size(metadata) and not _size(data / "metadata.db-wal"):
        with metadata.open("rb") as file:
            head = file.read(32)
        page_size = int.from_bytes(head[16:18]) if head.startswith(b"SQLite format 3\0") else 0
        if page_size and _size(metadata) < (
            page_size if page_size > 1 else 65_536
        ) * int.from_bytes(head[28:32]):
            raise StorageOpenError(f"{metadata} is truncated. {_REMEDY}")
    if _size(messages):
        # Most commands import this module, and don't need the message models.
        from hearth.store.messages.pages import PageFile
        from hearth.store.messages.scan import LogScan

        with closing(PageFile(messages)) as pages:
            if LogScan(pages).is_truncated():
                raise StorageOpenError(f"{messages} is truncated. {_REMEDY}")


def require_messages(data: Path) -> None:
    """Raise `StorageOpenError` if users exist but the message log is empty or missing."""
    messages = data / "messages" / "data.mdb"
    if not _size(messages):
        raise StorageOpenError(f"{messages} is empty or missing, but there are users. {_REMEDY}")


def delete_search_index(data: Path) -> None:
    """Delete the search index, whose cursors are invalid once the journal is renumbered."""
    for path in sorted(data.glob("search.db*"), reverse=True):  # The WAL must not outlive its file.
        path.unlink()
    if (data / "search").exists():
        shutil.rmtree(data / "search")


def _size(path: Path) -> int:
    return path.stat().st_size if path.exists() else 0
