"""Restores the ID of a data directory's database or keyspace from that storage server.

The ID keeps a server away from another one's data, so a repair needs other proof of ownership.
"""

from contextlib import closing
from pathlib import Path

from hearth.core.backups.manifest import KEY_FILE, MESSAGES_FILE, METADATA_FILE
from hearth.core.ports.errors import StorageOpenError
from hearth.store.data_directory import CASSANDRA_ID_FILE, POSTGRES_ID_FILE
from hearth.store.filesystem import read_or_empty
from hearth.store.messages.backend import STARTS_FILE, require_driver
from hearth.store.repair.report import RepairReport
from hearth.store.secret_key import get_fingerprint, read_fingerprint
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.util.atomic_write import write_atomically


def repair_storage_ids(
    data: Path, metadata: str | None, messages: str | None, *, dry_run: bool
) -> RepairReport:
    """Repair the ID files for these storage settings. Raises `StorageOpenError`."""
    found: dict[str, tuple[str, bool]] = {}
    if metadata is not None and not (data / METADATA_FILE).exists():
        found[POSTGRES_ID_FILE] = _ask_database(data, metadata)
    if messages is not None and not (data / MESSAGES_FILE).exists():
        found[CASSANDRA_ID_FILE] = _ask_keyspace(data, messages)
    report = RepairReport()
    for name, (id, is_own) in found.items():
        if not id or read_or_empty(data / name).strip() == id.encode():
            continue
        if not is_own:
            raise StorageOpenError(
                f"{data / name} is damaged or missing, or the storage settings are another"
                f" server's. If you are sure that they are right, write {id} to this file."
            )
        verb = "can be replaced" if dry_run else "was replaced"
        report.lines.append(f"The damaged or missing {name} {verb}.")
        if not dry_run:
            write_atomically(data / name, f"{id}\n".encode())
    return report


def _ask_database(data: Path, address: str) -> tuple[str, bool]:
    """Return the database's ID, and whether it knows this directory's key."""
    with StoredMetadata(data, address).connect() as connection:
        if connection.one("SELECT 1 WHERE to_regclass('cursors') IS NOT NULL") is None:
            return "", False
        row = connection.one("SELECT id FROM hearth_server")
        is_own = read_fingerprint(connection) == get_fingerprint(read_or_empty(data / KEY_FILE))
    return ("" if row is None else row[0]), is_own


def _ask_keyspace(data: Path, address: str) -> tuple[str, bool]:
    """Return the keyspace's ID, and whether this directory was the last to start on it."""
    require_driver()
    from hearth.store.cassandra.connection import CassandraConnection
    from hearth.store.cassandra.keyspace import explain_open_errors, has_tables, read_server_table
    from hearth.store.cassandra.url import parse_cassandra_url

    location = parse_cassandra_url(address)
    with explain_open_errors(location), closing(CassandraConnection(location)) as connection:
        stored = read_server_table(connection) if has_tables(connection) else {}
    starts = read_or_empty(data / STARTS_FILE).split()
    return stored.get("id", ""), stored.get("start", "").encode() in starts
