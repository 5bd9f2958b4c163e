"""Keeps the data as they were before their last migration, so that an upgrade can be undone.

version                       the version that opened the data last
upgrades/snapshot             a backup from before the last migration, and `upgrade.json`
upgrades/rollback             exists while a rollback replaces the stores
upgrades/rolled-back-TIME     a backup from before a rollback
upgrades/unfinished           is being written or deleted; the next start deletes it
"""

import logging
import shutil
import time
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth import __version__
from hearth.core.ports.backups import MESSAGES
from hearth.core.ports.failures import StorageFull, Unreachable, Unusable
from hearth.store.copying import flush, flush_disk
from hearth.store.free_space import NO_ROOM, disk_full, free_bytes
from hearth.store.message_place import known_id
from hearth.store.moving_state import write
from hearth.store.upgrades.metadata import Schema, StoredMetadata, known_schema
from hearth.store.upgrades.still_backup import back_up, needed_bytes
from hearth.store.whole import has_messages, require_messages

logger = logging.getLogger(__name__)

REPORT = "rollback.json"
"""The result of a rollback. A copy stays with the data that it has set aside."""

VERSION = "version"
FOLDER = "upgrades"
SNAPSHOT, ROLLBACK, UNFINISHED = (f"{FOLDER}/{n}" for n in ("snapshot", "rollback", "unfinished"))
KEPT = "rolled-back-"
UPGRADE = "upgrade.json"

_NEEDED = "The upgrade needs a snapshot, and has changed nothing."
_WITHOUT = "If you have a backup of your own, set snapshot = false in section [updates] instead."


class Upgrade(Struct, frozen=True):
    """The upgrade that a snapshot was made for, at the Unix time `wall`.

    `version` wrote the data; early versions left no note, so it can be empty. `before` and `after`
    are the migrations of the data. `database` and `bucket` name the storage servers, if any, and
    so does `keyspace`.
    """

    version: str
    wall: float
    before: Schema
    after: Schema
    database: str
    bucket: str
    keyspace: str = ""


def last_upgrade(data: Path) -> Upgrade | None:
    """Return what the snapshot of a data directory was made for, or None if there is none."""
    try:
        return msgspec.json.decode((data / SNAPSHOT / UPGRADE).read_bytes(), type=Upgrade)
    except (FileNotFoundError, msgspec.DecodeError):
        return None


def require_no_rollback(data: Path) -> None:
    """Raise `Unusable` if a rollback has replaced only a part of the stores."""
    if (data / ROLLBACK).exists():
        raise Unusable(f"A rollback of {data} was interrupted. Complete it with: hearth rollback")


def will_migrate(metadata: StoredMetadata) -> bool:
    """Return whether this version changes the form of existing data when it opens them."""
    return frozenset[str]() < metadata.schema() < known_schema()


def require_room(metadata: StoredMetadata, reserve_bytes: int) -> None:
    """Raise `StorageFull` if the disk has no room for a snapshot."""
    needed = needed_bytes(metadata) + reserve_bytes
    if free_bytes(metadata.data) < needed:
        raise _no_room(disk_full(metadata.data, needed))


def take_snapshot(metadata: StoredMetadata, wall: float, reserve_bytes: int) -> None:
    """Replace the snapshot by one of the present data, whose lock the caller holds.

    A failure leaves everything as it was. Raises `StorageFull`, `Unusable`, `Unreachable`.
    """
    data, began = metadata.data, time.monotonic()
    if not has_messages(data):
        if metadata.has_users():
            require_messages(data)
        return  # The first start was interrupted, so there is nothing to lose.
    new = data / UNFINISHED / "new"
    logger.info("making a snapshot before the upgrade path=%s", data / SNAPSHOT)
    try:
        manifest = back_up(metadata, new, wall, reserve_bytes)
        schema = frozenset(manifest.schema)
        places = metadata.id(), manifest.bucket, known_id(data)
        upgrade = Upgrade(version_of(data), wall, schema, known_schema(), *places)
        write(new / UPGRADE, msgspec.json.encode(upgrade, order="sorted"))
        flush_disk(new)
        if (data / SNAPSHOT).exists():
            (data / SNAPSHOT).rename(data / UNFINISHED / "old")
        new.rename(data / SNAPSHOT)
        flush(data / FOLDER)
    except StorageFull as error:
        raise _no_room(error) from error
    except Unreachable:
        raise
    except Exception as error:
        if isinstance(error, OSError) and error.errno in NO_ROOM:
            raise _no_room(disk_full(data)) from error
        reason = f"It failed in {data}: {str(error).rstrip('.')}."
        raise Unusable(f"{_NEEDED} {reason} {_WITHOUT}") from error
    finally:
        tidy(data)
    counts, seconds = manifest.counts, time.monotonic() - began
    logger.info(
        "snapshot verified messages=%d files=%d seconds=%.2f",
        counts.messages,
        counts.blobs,
        seconds,
    )


def _no_room(error: StorageFull) -> StorageFull:
    return StorageFull(f"{_NEEDED} {error} {_WITHOUT}")


def discard(data: Path, name: str) -> None:
    """Take a folder away at once, so that nobody finds half of it. `tidy` deletes it."""
    if (data / name).exists():
        (data / UNFINISHED).mkdir(mode=0o700, exist_ok=True)
        (data / name).rename(data / UNFINISHED / Path(name).name)
        flush(data / FOLDER)


def tidy(data: Path) -> None:
    """Delete what was discarded, and what an interrupted snapshot or rollback has left."""
    if (data / FOLDER).exists():
        for name in staged(data).values():
            # A journal would spoil the next copy.
            for suffix in ("-journal", "-wal", "-shm", ""):
                Path(f"{name}{suffix}").unlink(missing_ok=True)
        shutil.rmtree(data / UNFINISHED, ignore_errors=True)
        with suppress(OSError):
            (data / FOLDER).rmdir()  # If it is empty.


def staged(data: Path) -> dict[str, Path]:
    """Return where a rollback prepares each store: beside it, which may be on another disk."""
    return {name: Path(f"{(data / name).resolve()}.rollback") for name in (MESSAGES, "metadata.db")}


def forget_derived(data: Path) -> None:
    """Delete saved sessions and the search index, which know of things that a rollback undoes."""
    for path in (*data.glob("sessions*"), *data.glob("search.db*")):
        path.unlink()


def version_of(data: Path) -> str:
    """Return the version that opened the data last, or an empty text if it left no note."""
    try:
        return (data / VERSION).read_text("ascii", "replace").strip()
    except OSError:
        return ""


def note_version(data: Path, version: str = __version__) -> None:
    """Note which version the data belong to. A full disk must not stop a start for this."""
    with suppress(OSError):
        if version_of(data) != version:
            write(data / VERSION, f"{version}\n".encode())
