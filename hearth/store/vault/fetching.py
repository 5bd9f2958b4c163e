"""Fetches an encrypted backup from its place, and compares each part with its hash."""

import asyncio
import re
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from hearth.core.ports.backups import BLOBS, MANIFEST, SEAL, Manifest, Part
from hearth.store.bucket import key_of as blob_key
from hearth.store.copying import Copier, folders, part_of
from hearth.store.restore import read_manifest
from hearth.store.vault import age
from hearth.store.vault.archive import OBJECT_LIST, unpack
from hearth.store.vault.failures import Damaged
from hearth.store.vault.vault import ARCHIVE, Vault, file_key, for_each, key_of

_LINE = re.compile(rb"([0-9a-f]{64}) (\d{1,19}) ([0-9a-f]{32})\n")


async def fetch_stores(
    vault: Vault, name: str, folder: Path, private_keys: Sequence[str], copier: Copier
) -> Manifest:
    """Unpack the archive of a backup into `folder`. Raises `Unusable`, `StorageFull`, OSError."""
    with vault.temporary() as archive:
        with vault.temporary() as encrypted:
            if not await vault.place.get(key_of(name, ARCHIVE), encrypted):
                raise Damaged(f"The archive of {name} is missing.")
            try:
                await asyncio.to_thread(age.decrypt, encrypted, archive, private_keys, copier)
            except age.Unreadable:
                raise Damaged(f"The archive of {name} is damaged.") from None
        parts = await asyncio.to_thread(unpack, archive, folder, copier)
    manifest = read_manifest(folder)
    others = {MANIFEST, SEAL, OBJECT_LIST}
    stores = {member: part for member, part in parts.items() if member not in others}
    if stores != manifest.files or OBJECT_LIST not in parts:
        raise Damaged(f"The archive of {name} does not have the files that its manifest names.")
    for member in (MANIFEST, SEAL):
        (folder / member).unlink()
    return manifest


async def fetch_files(
    vault: Vault,
    folder: Path,
    manifest: Manifest,
    keys_for: Callable[[str], Sequence[str]],
    copier: Copier,
    *,
    keep: bool,
) -> tuple[set[str], list[str]]:
    """Fetch people's files after `fetch_stores`. Return the hashes of the sound ones, and the rest.

    `keys_for` returns the private keys for a hash. Without `keep`, files are only compared.
    Files that an interrupted restore has left in `folder` are verified, and not fetched again.
    """
    sound, damaged = set[str](), list[str]()
    resumed = (folder / BLOBS).exists()
    folders(folder / BLOBS)

    async def fetch(line: bytes) -> None:
        if (found := _LINE.fullmatch(line)) is None:
            raise Damaged(f"{OBJECT_LIST} in the archive is damaged.")
        hash, size, name = found[1].decode(), int(found[2]), found[3].decode()
        target = folder / BLOBS / blob_key(hash)
        if resumed and target.exists():
            if await asyncio.to_thread(part_of, target) == Part(size, hash):
                sound.add(hash)
                return
            target.unlink()
        if keep:
            folders(target.parent)
        copier.breathe(size)
        part = await fetch_file(vault, name, target if keep else None, keys_for(hash), copier)
        if part == Part(size, hash):
            sound.add(hash)
        else:
            target.unlink(missing_ok=True)
            damaged.append(hash)

    with (folder / OBJECT_LIST).open("rb") as lines:
        await for_each(lines, fetch)
    (folder / OBJECT_LIST).unlink()
    if resumed:  # The interrupted restore may have been that of another backup.
        for path in _files(folder):
            if path.name not in sound:
                path.unlink()
    if len(sound) + len(damaged) != manifest.counts.blobs:
        raise Damaged(f"{OBJECT_LIST} and {MANIFEST} in the archive name other numbers of files.")
    return sound, sorted(damaged)


def fetched_bytes(folder: Path) -> int:
    """Return the size of the files that an interrupted restore has left in `folder`."""
    return sum(path.stat().st_size for path in _files(folder))


def _files(folder: Path) -> Iterator[Path]:
    return (folder / BLOBS).glob("*/*/*")


async def fetch_file(
    vault: Vault, name: str, target: Path | None, private_keys: Sequence[str], copier: Copier
) -> Part | None:
    """Decrypt a file into `target`. Return its size and hash, or None if it cannot be read."""
    with vault.temporary() as encrypted:
        if not await vault.place.get(file_key(name), encrypted):
            return None
        try:
            return await asyncio.to_thread(age.decrypt, encrypted, target, private_keys, copier)
        except age.Unreadable:
            return None
