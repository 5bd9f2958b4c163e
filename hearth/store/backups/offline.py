"""Backs up an idle data directory of any version, without migrating it.

The result is a regular backup that `hearth admin restore` can read.
"""

import logging
import os
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from hearth import __version__
from hearth.core.backups.manifest import (
    BACKUP_FORMAT,
    BLOB_LIST_FILE,
    BLOBS_DIR,
    KEY_FILE,
    MESSAGES_FILE,
    METADATA_FILE,
    BackupCounts,
    BackupManifest,
    FileDigest,
)
from hearth.core.ports.errors import StorageOpenError
from hearth.core.serialization import timestamp
from hearth.store.backups.damage import (
    count_messages,
    count_missing_messages,
    find_damaged_stores,
    read_best_key,
)
from hearth.store.backups.online import count_rows, write_manifest
from hearth.store.files.scrub import HASH_PREFIXES
from hearth.store.filesystem import (
    FileCopier,
    digest_file,
    make_private_dirs,
    read_chunks,
    read_surviving_chunks,
)
from hearth.store.free_space import NO_SPACE_ERRNOS, disk_full_error, free_bytes
from hearth.store.upgrades.metadata import StoredMetadata, open_immutable, open_writable

if TYPE_CHECKING:
    from hearth.store.cassandra.stored import StoredKeyspace

logger = logging.getLogger(__name__)

_FOLDER_BYTES = 4_096
"""Space that a folder with some links takes."""

_HASH = re.compile("[0-9a-f]{64}")


def estimate_backup_bytes(metadata: StoredMetadata) -> int:
    """Return about how much space a backup takes in the data directory."""
    data = metadata.data
    blobs = data / BLOBS_DIR
    needed = metadata.size()
    with suppress(FileNotFoundError):  # A keyspace's size shows only while it is copied.
        needed += (data / MESSAGES_FILE).stat().st_size
    if not can_link_blobs(data, data):
        needed += sum(entry.stat().st_size for _, entry in _iter_blobs(blobs))
    return needed + _FOLDER_BYTES * sum(len(_list_dir(blobs / name)) for name in HASH_PREFIXES)


def can_link_blobs(data: Path, folder: Path) -> bool:
    """Test for hard links in `folder`. Some file systems lack them, and none cross mounts."""
    own = (
        entry for _, entry in _iter_blobs(data / BLOBS_DIR) if os.access(entry, os.R_OK | os.W_OK)
    )
    if (first := next(own, None)) is None:
        return True
    try:
        os.link(first.path, folder / "link.trial")
    except OSError as error:
        return isinstance(error, FileExistsError) or error.errno in NO_SPACE_ERRNOS
    else:
        return True
    finally:
        with suppress(OSError):
            (folder / "link.trial").unlink()


def get_bucket_url(data: Path) -> str:
    """Return the bucket that has the files of a data directory, or an empty string."""
    if not (data / "bucket").exists():
        return ""
    from hearth.store.files.bucket_claim import read_bucket_claim

    known = read_bucket_claim(data)
    return "" if known is None else known.place


def create_offline_backup(
    metadata: StoredMetadata,
    target: Path,
    wall: float,
    reserve_bytes: int,
    keyspace: "StoredKeyspace | None" = None,
) -> BackupManifest:
    """Fill the new directory `target`, and verify it. The caller deletes it after a failure.

    The caller must have fenced `keyspace`. Small files are durable only after a sync. Raises
    `StorageError`, `StorageOpenError`, OSError.
    """
    data = metadata.data
    needed = estimate_backup_bytes(metadata) + reserve_bytes
    if free_bytes(data) < needed:
        raise disk_full_error(data, needed)
    try:
        make_private_dirs((target / MESSAGES_FILE).parent)
        copier = FileCopier(target, reserve_bytes=reserve_bytes)
        metadata.copy(target / METADATA_FILE, copier.checkpoint)
        if keyspace is None or keyspace.has_first_format():
            messages = copy_verified(
                copier, data / MESSAGES_FILE, target / MESSAGES_FILE, read_surviving_chunks
            )
        else:
            with open_writable(target / METADATA_FILE) as sql:
                keyspace.export((target / MESSAGES_FILE).parent, sql, copier.checkpoint)
            messages = digest_file(target / MESSAGES_FILE)
        files = {METADATA_FILE: digest_file(target / METADATA_FILE), MESSAGES_FILE: messages}
        certificates = [
            f"tls/{entry.name}"
            for entry in _list_dir(data / "tls")
            if entry.is_file() and not _is_unreadable(entry.path)
        ]
        files[KEY_FILE] = copier.write([read_best_key(data, target)], target / KEY_FILE)
        for name in certificates:
            make_private_dirs((target / name).parent)
            files[name] = copy_verified(copier, data / name, target / name)
        sizes = link_blobs(copier, data / BLOBS_DIR, target / BLOBS_DIR)
        bucket = get_bucket_url(data)
        listed = {} if bucket else sizes
        lines = (f"{name} {size}\n".encode() for name, size in listed.items())
        files[BLOB_LIST_FILE] = copier.write(lines, target / BLOB_LIST_FILE)
        manifest = BackupManifest(
            format=BACKUP_FORMAT,
            version=__version__,
            made_at=timestamp(int(wall * 1000)),
            schema=tuple(sorted(metadata.schema())),
            counts=BackupCounts(*count_contents(target), len(listed), sum(listed.values())),
            files=files,
            bucket=bucket,
            damaged_stores=find_damaged_stores(target),
            missing_messages=count_missing_messages(target),
        )
        write_manifest(copier, target, manifest)
    except OSError as error:
        if error.errno in NO_SPACE_ERRNOS:
            raise disk_full_error(data) from error
        raise
    return manifest


def copy_verified(
    copier: FileCopier,
    source: Path,
    target: Path,
    read: Callable[[Path], Iterator[bytes]] = read_chunks,
) -> FileDigest:
    """Copy a file, read the copy back from the disk, and return its hash.

    Raises `StorageOpenError`.
    """
    written = copier.write(read(source), target)
    with target.open("rb") as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    if digest_file(target) != written:
        raise StorageOpenError(f"The copy {target} differs from {source}. Check the disk.")
    return written


def link_blobs(copier: FileCopier, source: Path, target: Path) -> dict[str, int]:
    """Give `target` the files of `source` that it lacks. Return the sizes of all, by name.

    Nothing ever changes such a file, so a hard link is as good as a copy. One that can be neither
    linked nor read is left out: the server cannot read it either.
    """
    sizes: dict[str, int] = {}
    last_folder = ""
    for folder, entry in _iter_blobs(source):
        if folder != last_folder:
            copier.checkpoint(_FOLDER_BYTES)
            if folder[:2] != last_folder[:2]:
                make_private_dirs(target / folder[:2])
            with suppress(FileExistsError):
                os.mkdir(f"{target}/{folder}", 0o700)
            last_folder = folder
        try:
            _link(copier, entry.path, f"{target}/{folder}/{entry.name}", target)
            sizes[entry.name] = entry.stat().st_size
        except OSError:
            if not _is_unreadable(entry.path):
                raise
    return sizes


def _link(copier: FileCopier, source: str, link_path: str, target: Path) -> None:
    """Link a file, or else copy it. Disks without links reject them with all kinds of errors."""
    try:
        os.link(source, link_path)
    except FileExistsError:
        pass
    except OSError:
        temp_path = target / "draft"  # Never expose a partial file.
        temp_path.unlink(missing_ok=True)
        try:
            copy_verified(copier, Path(source), temp_path)
            temp_path.rename(link_path)
        finally:
            temp_path.unlink(missing_ok=True)


def _is_unreadable(path: str) -> bool:
    """Return whether a file cannot be read, and log it if so."""
    try:
        digest_file(Path(path))
    except OSError as error:
        logger.warning("unreadable file skipped path=%s reason=%s", path, error.strerror)
        return True
    return False


def _iter_blobs(path: Path) -> Iterator[tuple[str, os.DirEntry[str]]]:
    """Yield each file with its folder `ab/cd`, in the order of their names."""
    for first in HASH_PREFIXES:
        for second in _list_dir(path / first):
            for entry in _list_dir(second.path):
                if _HASH.fullmatch(entry.name) and entry.is_file():
                    yield f"{first}/{second.name}", entry


def _list_dir(path: Path | str) -> list[os.DirEntry[str]]:
    try:
        with os.scandir(path) as entries:
            return sorted(entries, key=lambda entry: entry.name)
    except (FileNotFoundError, NotADirectoryError):
        return []
    except PermissionError:
        logger.warning("unreadable directory skipped path=%s", path)
        return []


def count_contents(backup: Path) -> tuple[int, int, int, int]:
    """Return the numbers of messages, channels, guilds and users. Damage makes them 0."""
    with open_immutable(backup / METADATA_FILE) as sql:
        return count_messages(backup), *count_rows(sql)
