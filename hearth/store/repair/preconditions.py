"""Keeps a repair from mistaking a wrong setting, an unfinished job or newer data for damage."""

from pathlib import Path

from hearth.core.backups.manifest import MESSAGES_FILE, METADATA_FILE
from hearth.core.ports.errors import StorageOpenError
from hearth.store.backups.restore import read_manifest
from hearth.store.data_directory import CASSANDRA_ID_FILE, require_settled
from hearth.store.filesystem import digest_file
from hearth.store.messages.backend import missing_keyspace_error
from hearth.store.repair.identity import require_same_server, try_read
from hearth.store.sql.database import SqlConnection
from hearth.store.upgrades.metadata import known_schema
from hearth.store.upgrades.snapshot import require_no_rollback


def require_repairable(data: Path, metadata: str | None, messages: str | None) -> None:
    """Raise `StorageOpenError` unless this version can repair `data` with these settings."""
    require_settled(data, uses_postgres=metadata is not None)
    require_no_rollback(data)
    if messages is None and (data / CASSANDRA_ID_FILE).exists():
        raise missing_keyspace_error(data)
    for path in (data / METADATA_FILE, data / MESSAGES_FILE, (data / MESSAGES_FILE).parent):
        if path.is_symlink() and not path.resolve().parent.exists():
            raise StorageOpenError(f"{path} links to a missing directory. Mount its disk first.")
    # Damage can change a migration's name, but it can't add one.
    if (try_read(data, metadata, _count_migrations) or 0) > len(known_schema()):
        raise StorageOpenError(f"A newer version of Hearth has written {data}. Use that version.")


def require_usable_backup(data: Path, backup: Path, metadata: str | None) -> None:
    """Raise `StorageOpenError` unless a plain backup is this server's, with unchanged stores."""
    files = read_manifest(backup).files
    require_same_server(data, backup, metadata)
    for name in (METADATA_FILE, MESSAGES_FILE):
        if digest_file(backup / name) != files[name]:
            raise StorageOpenError(f"{backup / name} is damaged too. Use another backup.")


def _count_migrations(sql: SqlConnection) -> int:
    return len(sql.all("SELECT name FROM _sqlite_migrations WHERE migration_set = 'hearth'"))
