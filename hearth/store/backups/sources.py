"""The two kinds of backups that a test or the console can restore into a scratch directory."""

import asyncio
from collections.abc import Callable, Sequence
from pathlib import Path

from msgspec import Struct

from hearth.core.backups.manifest import BLOB_LIST_FILE, BLOBS_DIR, BackupManifest
from hearth.store.backups import download
from hearth.store.backups.offline import link_blobs
from hearth.store.backups.repository import BackupRepository
from hearth.store.backups.restore import copy_stores, read_blob_list, read_manifest
from hearth.store.files.bucket import blob_key
from hearth.store.files.scrub import is_intact
from hearth.store.filesystem import FileCopier, make_private_dirs


class EncryptedBackup(Struct, frozen=True):
    """A backup at a destination. `keys` decrypt its archive, and `file_keys` a file's hash."""

    repository: BackupRepository
    name: str
    keys: Sequence[str]
    file_keys: Callable[[str], Sequence[str]]

    async def fetch_stores(self, folder: Path, copier: FileCopier) -> BackupManifest:
        """Put all but the uploaded files into `folder`."""
        return await download.fetch_stores(self.repository, self.name, folder, self.keys, copier)

    async def fetch_files(
        self, folder: Path, manifest: BackupManifest, copier: FileCopier, *, keep: bool
    ) -> tuple[set[str], list[str]]:
        """Return the intact and the damaged hashes. With `keep`, `folder` gets the intact files."""
        return await download.fetch_files(
            self.repository, folder, manifest, self.file_keys, copier, keep=keep
        )


class LocalBackup(Struct, frozen=True):
    """A plain backup on the same disk as the scratch directory."""

    path: Path

    async def fetch_stores(self, folder: Path, copier: FileCopier) -> BackupManifest:
        """See `EncryptedBackup`."""
        manifest = read_manifest(self.path)
        await asyncio.to_thread(copy_stores, copier, self.path, folder, manifest)
        return manifest

    async def fetch_files(
        self, folder: Path, manifest: BackupManifest, copier: FileCopier, *, keep: bool
    ) -> tuple[set[str], list[str]]:
        """See `EncryptedBackup`. A test reads no files: they are the server's, which it scrubs."""
        listed = {hash for hash, _ in read_blob_list(folder / BLOB_LIST_FILE)}
        make_private_dirs(folder / BLOBS_DIR)
        if manifest.bucket:  # The backup has looked them up there.
            return listed, []
        if keep:
            intact = await asyncio.to_thread(self._link_intact, folder / BLOBS_DIR, listed, copier)
        else:
            intact = {hash for hash in listed if (self.path / BLOBS_DIR / blob_key(hash)).is_file()}
        return intact, sorted(listed - intact)

    def _link_intact(self, target: Path, listed: set[str], copier: FileCopier) -> set[str]:
        intact: set[str] = set()
        for hash in link_blobs(copier, self.path / BLOBS_DIR, target):
            if hash in listed and is_intact(target / blob_key(hash), copier.checkpoint):
                intact.add(hash)
            else:
                (target / blob_key(hash)).unlink()
        return intact
