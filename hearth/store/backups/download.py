"""Downloads an encrypted backup and verifies its checksums."""

import asyncio
import re
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from hearth.core.backups.manifest import (
    BLOBS_DIR,
    CHECKSUM_FILE,
    MANIFEST_FILE,
    BackupManifest,
    FileDigest,
)
from hearth.store.backups import age
from hearth.store.backups.archive import OBJECT_LIST_FILE, unpack
from hearth.store.backups.errors import CorruptBackupError
from hearth.store.backups.repository import (
    ARCHIVE_SUFFIX,
    BackupRepository,
    backup_key,
    file_key,
    run_concurrently,
)
from hearth.store.backups.restore import read_manifest
from hearth.store.files.bucket import blob_key
from hearth.store.filesystem import FileCopier, digest_file, make_private_dirs

_LINE = re.compile(rb"([0-9a-f]{64}) (\d{1,19}) ([0-9a-f]{32})\n")


async def fetch_stores(
    repository: BackupRepository,
    name: str,
    folder: Path,
    private_keys: Sequence[str],
    copier: FileCopier,
) -> BackupManifest:
    """Unpack the archive of a backup into `folder`.

    Raises `StorageOpenError`, `StorageError`, OSError.
    """
    with repository.temp_file() as archive:
        with repository.temp_file() as encrypted:
            if not await repository.destination.get(backup_key(name, ARCHIVE_SUFFIX), encrypted):
                raise CorruptBackupError(f"The archive of {name} is missing.")
            try:
                await asyncio.to_thread(age.decrypt, encrypted, archive, private_keys, copier)
            except age.DecryptionError:
                raise CorruptBackupError(f"The archive of {name} is damaged.") from None
        digests = await asyncio.to_thread(unpack, archive, folder, copier)
    manifest = read_manifest(folder)
    others = {MANIFEST_FILE, CHECKSUM_FILE, OBJECT_LIST_FILE}
    stores = {member: digest for member, digest in digests.items() if member not in others}
    if stores != manifest.files or OBJECT_LIST_FILE not in digests:
        raise CorruptBackupError(f"The archive of {name} does not match its manifest.")
    for member in (MANIFEST_FILE, CHECKSUM_FILE):
        (folder / member).unlink()
    return manifest


async def fetch_files(
    repository: BackupRepository,
    folder: Path,
    manifest: BackupManifest,
    keys_for: Callable[[str], Sequence[str]],
    copier: FileCopier,
    *,
    keep: bool,
) -> tuple[set[str], list[str]]:
    """Download the files after `fetch_stores`. Return the intact and the corrupt hashes.

    `keys_for` returns the private keys for a hash. Without `keep`, files are only verified. Files
    left in `folder` by an interrupted restore are verified instead of downloaded.
    """
    intact, damaged = set[str](), list[str]()
    resumed = (folder / BLOBS_DIR).exists()
    make_private_dirs(folder / BLOBS_DIR)

    async def fetch(line: bytes) -> None:
        if (match := _LINE.fullmatch(line)) is None:
            raise CorruptBackupError(f"{OBJECT_LIST_FILE} in the archive is damaged.")
        hash, size, name = match[1].decode(), int(match[2]), match[3].decode()
        target = folder / BLOBS_DIR / blob_key(hash)
        if resumed and target.exists():
            if await asyncio.to_thread(digest_file, target) == FileDigest(size, hash):
                intact.add(hash)
                return
            target.unlink()
        if keep:
            make_private_dirs(target.parent)
        copier.checkpoint(size)
        digest = await fetch_file(
            repository, name, target if keep else None, keys_for(hash), copier
        )
        if digest == FileDigest(size, hash):
            intact.add(hash)
        else:
            target.unlink(missing_ok=True)
            damaged.append(hash)

    with (folder / OBJECT_LIST_FILE).open("rb") as lines:
        await run_concurrently(lines, fetch)
    (folder / OBJECT_LIST_FILE).unlink()
    if resumed:  # The interrupted restore may have been that of another backup.
        for path in _iter_files(folder):
            if path.name not in intact:
                path.unlink()
    if len(intact) + len(damaged) != manifest.counts.blobs:
        raise CorruptBackupError(
            f"{OBJECT_LIST_FILE} and {MANIFEST_FILE} in the archive disagree on the number of"
            " files."
        )
    return intact, sorted(damaged)


def fetched_bytes(folder: Path) -> int:
    """Return the size of the files that an interrupted restore has left in `folder`."""
    return sum(path.stat().st_size for path in _iter_files(folder))


def _iter_files(folder: Path) -> Iterator[Path]:
    return (folder / BLOBS_DIR).glob("*/*/*")


async def fetch_file(
    repository: BackupRepository,
    name: str,
    target: Path | None,
    private_keys: Sequence[str],
    copier: FileCopier,
) -> FileDigest | None:
    """Decrypt a file into `target`. Return its size and hash, or None if it cannot be read."""
    with repository.temp_file() as encrypted:
        if not await repository.destination.get(file_key(name), encrypted):
            return None
        try:
            return await asyncio.to_thread(age.decrypt, encrypted, target, private_keys, copier)
        except age.DecryptionError:
            return None
