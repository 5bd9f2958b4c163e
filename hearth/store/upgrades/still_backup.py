"""Backs up a data directory that nothing writes to, in whatever form its version gave it.

The result is a backup like any other, so `hearth admin restore` reads it.
"""

import logging
import os
import re
import sqlite3
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import lmdb

from hearth import __version__
from hearth.core.ports.backups import (
    BLOB_LIST,
    BLOBS,
    FORMAT,
    KEY,
    MESSAGES,
    METADATA,
    Counts,
    Manifest,
    Part,
)
from hearth.core.ports.failures import Unusable
from hearth.core.wire import timestamp
from hearth.store.backup import seal, table_counts
from hearth.store.comparing import FOLDERS
from hearth.store.copying import Copier, folders, part_of
from hearth.store.free_space import NO_ROOM, disk_full, free_bytes
from hearth.store.upgrades.metadata import StoredMetadata, frozen

logger = logging.getLogger(__name__)

_FOLDER_BYTES = 4_096
"""Space that a folder with some links takes."""

_HASH = re.compile("[0-9a-f]{64}")


def needed_bytes(metadata: StoredMetadata) -> int:
    """Return about how much space a backup takes in the data directory."""
    data = metadata.data
    blobs = data / BLOBS
    needed = metadata.size() + (data / MESSAGES).stat().st_size
    if not _can_link(data):
        needed += sum(entry.stat().st_size for _, entry in _blobs(blobs))
    return needed + _FOLDER_BYTES * sum(len(_entries(blobs / name)) for name in FOLDERS)


def _can_link(data: Path) -> bool:
    """Try a link. Some disks have none, and none leads from one mount of a disk to another."""
    own = (entry for _, entry in _blobs(data / BLOBS) if os.access(entry, os.R_OK | os.W_OK))
    if (first := next(own, None)) is None:
        return True
    try:
        os.link(first.path, data / "link.trial")
    except OSError as error:
        return isinstance(error, FileExistsError) or error.errno in NO_ROOM
    else:
        return True
    finally:
        with suppress(OSError):
            (data / "link.trial").unlink()


def bucket_of(data: Path) -> str:
    """Return the bucket that has the files of a data directory, or an empty text."""
    if not (data / "bucket").exists():
        return ""
    from hearth.store.file_place import known_place  # Loads the driver for buckets.

    known = known_place(data)
    return "" if known is None else known.place


def back_up(metadata: StoredMetadata, target: Path, wall: float, reserve_bytes: int) -> Manifest:
    """Fill the new directory `target`, and verify it. The caller deletes it after a failure.

    Small files are durable only after a sync. Raises `StorageFull`, `Unusable`, OSError.
    """
    data = metadata.data
    needed = needed_bytes(metadata) + reserve_bytes
    if free_bytes(data) < needed:
        raise disk_full(data, needed)
    try:
        folders((target / MESSAGES).parent)
        copier = Copier(target, reserve_bytes=reserve_bytes)
        metadata.copy(target / METADATA, copier.breathe)
        files = {METADATA: part_of(target / METADATA)}
        certificates = [
            f"tls/{each.name}"
            for each in _entries(data / "tls")
            if each.is_file() and not _is_lost(each.path)
        ]
        for name in (MESSAGES, KEY, *certificates):
            folders((target / name).parent)
            files[name] = copy_verified(copier, data / name, target / name)
        sizes = link_blobs(copier, data / BLOBS, target / BLOBS)
        bucket = bucket_of(data)
        listed = {} if bucket else sizes
        lines = (f"{name} {size}\n".encode() for name, size in listed.items())
        files[BLOB_LIST] = copier.write(lines, target / BLOB_LIST)
        manifest = Manifest(
            format=FORMAT,
            version=__version__,
            made_at=timestamp(int(wall * 1000)),
            schema=tuple(sorted(metadata.schema())),
            counts=Counts(*_counts(target), len(listed), sum(listed.values())),
            files=files,
            bucket=bucket,
        )
        seal(copier, target, manifest)
    except OSError as error:
        if error.errno in NO_ROOM:
            raise disk_full(data) from error
        raise
    return manifest


def copy_verified(copier: Copier, source: Path, target: Path) -> Part:
    """Copy a file, read the copy back from the disk, and return its hash. Raises `Unusable`."""
    written = copier.copy(source, target)
    with target.open("rb") as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    if part_of(target) != written:
        raise Unusable(f"The copy {target} differs from {source}. Check the disk.")
    return written


def link_blobs(copier: Copier, source: Path, target: Path) -> dict[str, int]:
    """Give `target` the files of `source` that it lacks. Return the sizes of all, by name.

    Nothing ever changes such a file, so a hard link is as good as a copy. One that can be neither
    linked nor read is left out: the server cannot read it either.
    """
    sizes: dict[str, int] = {}
    made = ""
    for folder, entry in _blobs(source):
        if folder != made:
            copier.breathe(_FOLDER_BYTES)
            if folder[:2] != made[:2]:
                folders(target / folder[:2])
            with suppress(FileExistsError):
                os.mkdir(f"{target}/{folder}", 0o700)
            made = folder
        try:
            _link(copier, entry.path, f"{target}/{folder}/{entry.name}", target)
            sizes[entry.name] = entry.stat().st_size
        except OSError:
            if not _is_lost(entry.path):
                raise
    return sizes


def _link(copier: Copier, source: str, place: str, target: Path) -> None:
    """Link a file, or else copy it. Disks without links refuse them with all kinds of errors."""
    try:
        os.link(source, place)
    except FileExistsError:
        pass
    except OSError:
        draft = target / "draft"  # A file must never be there in part.
        draft.unlink(missing_ok=True)
        try:
            copy_verified(copier, Path(source), draft)
            draft.rename(place)
        finally:
            draft.unlink(missing_ok=True)


def _is_lost(path: str) -> bool:
    """Return whether a file cannot be read, and log it if so."""
    try:
        part_of(Path(path))
    except OSError as error:
        logger.warning("unreadable file left out path=%s reason=%s", path, error.strerror)
        return True
    return False


def _blobs(path: Path) -> Iterator[tuple[str, os.DirEntry[str]]]:
    """Yield each file with its folder `ab/cd`, in the order of their names."""
    for first in FOLDERS:
        for second in _entries(path / first):
            for entry in _entries(second.path):
                if _HASH.fullmatch(entry.name) and entry.is_file():
                    yield f"{first}/{second.name}", entry


def _entries(path: Path | str) -> list[os.DirEntry[str]]:
    try:
        with os.scandir(path) as entries:
            return sorted(entries, key=lambda entry: entry.name)
    except (FileNotFoundError, NotADirectoryError):
        return []
    except PermissionError:
        logger.warning("unreadable folder left out path=%s", path)
        return []


def _counts(backup: Path) -> tuple[int, int, int, int]:
    """Return the numbers of messages, channels, guilds and users. Damage makes them 0."""
    folder = str((backup / MESSAGES).parent)
    try:
        with lmdb.open(folder, readonly=True, lock=False, max_dbs=16) as env, env.begin() as txn:
            messages = txn.stat(env.open_db(b"messages", txn=txn, create=False))["entries"]
        with frozen(backup / METADATA) as sql:
            return messages, *table_counts(sql)
    except (lmdb.Error, sqlite3.DatabaseError):
        return 0, 0, 0, 0
