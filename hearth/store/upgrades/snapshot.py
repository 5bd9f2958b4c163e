"""Snapshots the data before a migration, so that an upgrade can be rolled back.

version                       the version that opened the data last
upgrades/snapshot             a backup from before the last migration, and `upgrade.json`
upgrades/snapshot/previous    the last good snapshot, if this one has damage
upgrades/rollback             exists while a rollback replaces the stores
upgrades/rolled-back-TIME     a backup from before a rollback
upgrades/unfinished           is being written or deleted; the next start deletes it
"""

import logging
import shutil
import time
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec
from msgspec import Struct

from hearth import __version__
from hearth.core.backups.manifest import MESSAGES_FILE
from hearth.core.operator.releases import MIN_ROLLBACK_FORMAT
from hearth.core.operator.upgrade_notes import get_data_format
from hearth.core.ports.errors import (
    StorageError,
    StorageOpenError,
    StorageUnreachableError,
)
from hearth.store.backups.offline import create_offline_backup, estimate_backup_bytes
from hearth.store.data_directory import delete_search_index, has_messages, require_messages
from hearth.store.filesystem import read_or_empty, sync_filesystem
from hearth.store.free_space import NO_SPACE_ERRNOS, disk_full_error, free_bytes
from hearth.store.messages.backend import read_keyspace_id
from hearth.store.messages.tombstones import TOMBSTONES_FILE
from hearth.store.suspicion import report_suspicion
from hearth.store.upgrades.metadata import Schema, StoredMetadata, known_schema
from hearth.util.atomic_write import fsync_dir, write_atomically
from hearth.util.session_files import delete_session_files

if TYPE_CHECKING:
    from hearth.store.cassandra.stored import StoredKeyspace

logger = logging.getLogger(__name__)

REPORT_FILE = "rollback.json"
"""The result of a rollback. A copy stays with the data that it has set aside."""

VERSION_FILE = "version"
UPGRADES_DIR = "upgrades"
SNAPSHOT_DIR, ROLLBACK_DIR, SCRATCH_DIR = (
    f"{UPGRADES_DIR}/{n}" for n in ("snapshot", "rollback", "unfinished")
)
ROLLED_BACK_PREFIX = "rolled-back-"
UPGRADE_FILE = "upgrade.json"
_PREVIOUS_DIR = "previous"

_SNAPSHOT_REQUIRED = "The upgrade needs a snapshot. Nothing was changed."
_OPT_OUT_HINT = "If you have a backup of your own, set updates.snapshot = false instead."


class UpgradeRecord(Struct, frozen=True):
    """The upgrade that a snapshot was taken for, at Unix time `wall`.

    `version` wrote the data; it is empty for early versions. `before` and `after` list the applied
    migrations. `database`, `bucket` and `keyspace` identify the storage servers, if any.
    """

    version: str
    wall: float
    before: Schema
    after: Schema
    database: str
    bucket: str
    keyspace: str = ""


def read_last_upgrade(data: Path) -> UpgradeRecord | None:
    """Return what the snapshot of a data directory was made for, or None if there is none."""
    try:
        return msgspec.json.decode(
            read_or_empty(data / SNAPSHOT_DIR / UPGRADE_FILE), type=UpgradeRecord
        )
    except ValueError:
        return None


def find_rollback_obstacle(data: Path, upgrade: UpgradeRecord) -> str | None:
    """Return what to do instead, if the snapshot is too old for a rollback."""
    data_format = get_data_format(upgrade.before)
    if data_format >= MIN_ROLLBACK_FORMAT:
        return None
    return (
        f"The last upgrade cannot be rolled back: its snapshot has data format {data_format}, and"
        f" a rollback needs {MIN_ROLLBACK_FORMAT} or later. To go back, restore the snapshot with"
        f" the earlier version: hearth admin restore {data / SNAPSHOT_DIR} --data NEW"
    )


def require_no_rollback(data: Path) -> None:
    """Raise `StorageOpenError` if a rollback has replaced only a part of the stores."""
    if (data / ROLLBACK_DIR).exists():
        raise StorageOpenError(
            f"A rollback of {data} was interrupted. Complete it with: hearth rollback"
        )


def will_migrate(metadata: StoredMetadata) -> bool:
    """Return whether this version will migrate the existing data on open."""
    return frozenset[str]() < metadata.schema() < known_schema()


def require_space(metadata: StoredMetadata, reserve_bytes: int) -> None:
    """Raise `StorageError` if the disk has no room for a snapshot."""
    needed = estimate_backup_bytes(metadata) + reserve_bytes
    if free_bytes(metadata.data) < needed:
        raise _no_space_error(disk_full_error(metadata.data, needed))


def take_snapshot(
    metadata: StoredMetadata,
    wall: float,
    reserve_bytes: int,
    keyspace: "StoredKeyspace | None" = None,
) -> None:
    """Replace the snapshot with one of the current data. The caller must hold the lock.

    A failure changes nothing. Raises `StorageError`, `StorageOpenError` or
    `StorageUnreachableError`.
    """
    data, started_at = metadata.data, time.monotonic()
    if not has_messages(data):
        if metadata.has_users():
            require_messages(data)
        return  # The first start was interrupted, so there is nothing to lose.
    new = data / SCRATCH_DIR / "new"
    logger.info("taking a snapshot before the upgrade path=%s", data / SNAPSHOT_DIR)
    try:
        manifest = create_offline_backup(metadata, new, wall, reserve_bytes, keyspace)
        schema = frozenset(manifest.schema)
        backends = metadata.id(), manifest.bucket, read_keyspace_id(data)
        upgrade = UpgradeRecord(read_data_version(data), wall, schema, known_schema(), *backends)
        write_atomically(new / UPGRADE_FILE, msgspec.json.encode(upgrade, order="sorted"))
        sync_filesystem(new)
        if (data / SNAPSHOT_DIR).exists():
            (data / SNAPSHOT_DIR).rename(data / SCRATCH_DIR / "old")
        new.rename(data / SNAPSHOT_DIR)
        if manifest.count_damage():
            _keep_last_good(data)
        fsync_dir(data / UPGRADES_DIR)
    except StorageError as error:
        raise _no_space_error(error) from error
    except StorageUnreachableError:
        raise
    except Exception as error:
        if isinstance(error, OSError) and error.errno in NO_SPACE_ERRNOS:
            raise _no_space_error(disk_full_error(data)) from error
        reason = f"It failed in {data}: {str(error).rstrip('.')}."
        raise StorageOpenError(f"{_SNAPSHOT_REQUIRED} {reason} {_OPT_OUT_HINT}") from error
    finally:
        clean_up(data)
    if manifest.count_damage():
        logger.error("the snapshot has damaged data; run `hearth admin repair`")
        report_suspicion("a snapshot met damage")
        return
    counts, seconds = manifest.counts, time.monotonic() - started_at
    logger.info(
        "snapshot verified messages=%d files=%d seconds=%.2f",
        counts.messages,
        counts.blobs,
        seconds,
    )


def _keep_last_good(data: Path) -> None:
    """Move the replaced snapshot into the new one, with which it expires."""
    old = data / SCRATCH_DIR / "old"
    for folder in (old / _PREVIOUS_DIR, old):
        if folder.exists():
            folder.rename(data / SNAPSHOT_DIR / _PREVIOUS_DIR)
            return


def _no_space_error(error: StorageError) -> StorageError:
    return StorageError(f"{_SNAPSHOT_REQUIRED} {error} {_OPT_OUT_HINT}", error.reason)


def discard(data: Path, name: str) -> None:
    """Atomically move a directory out of the way. `clean_up` deletes it."""
    if (data / name).exists():
        (data / SCRATCH_DIR).mkdir(mode=0o700, exist_ok=True)
        (data / name).rename(data / SCRATCH_DIR / Path(name).name)
        fsync_dir(data / UPGRADES_DIR)


def clean_up(data: Path) -> None:
    """Delete what was discarded, and what an interrupted snapshot or rollback has left."""
    if (data / UPGRADES_DIR).exists():
        for name in staging_paths(data).values():
            # A journal would spoil the next copy.
            for suffix in ("-journal", "-wal", "-shm", ""):
                Path(f"{name}{suffix}").unlink(missing_ok=True)
        shutil.rmtree(data / SCRATCH_DIR, ignore_errors=True)
        with suppress(OSError):
            (data / UPGRADES_DIR).rmdir()  # If it is empty.


def staging_paths(data: Path) -> dict[str, Path]:
    """Return where a rollback prepares each store: next to it, which may be on another disk."""
    return {
        name: Path(f"{(data / name).resolve()}.rollback") for name in (MESSAGES_FILE, "metadata.db")
    }


def delete_derived_data(data: Path) -> None:
    """Delete saved sessions, the search index and tombstones, which a rollback makes stale."""
    delete_session_files(data)
    delete_search_index(data)
    (data / MESSAGES_FILE).with_name(TOMBSTONES_FILE).unlink(missing_ok=True)


def read_data_version(data: Path) -> str:
    """Return the version that last opened the data, or an empty string if unknown."""
    try:
        return (data / VERSION_FILE).read_text("ascii", "replace").strip()
    except OSError:
        return ""


def write_data_version(data: Path, version: str = __version__) -> None:
    """Record the data's version. A full disk must not prevent startup."""
    with suppress(OSError):
        if read_data_version(data) != version:
            write_atomically(data / VERSION_FILE, f"{version}\n".encode())
