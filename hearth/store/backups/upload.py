"""Encrypts a backup, and uploads it with the files that the destination lacks."""

import asyncio
import errno
import hashlib
from collections.abc import Iterable, Sequence
from datetime import datetime
from pathlib import Path

from msgspec.structs import replace

from hearth.core.backups.manifest import (
    BLOB_LIST_FILE,
    BLOBS_DIR,
    CHECKSUM_FILE,
    MANIFEST_FILE,
    BackupManifest,
    FileDigest,
)
from hearth.core.backups.retention import BackupRecord
from hearth.store.backups import age
from hearth.store.backups.archive import OBJECT_LIST_FILE, pack
from hearth.store.backups.destinations import BackupDestination
from hearth.store.backups.download import fetch_file
from hearth.store.backups.online import write_manifest
from hearth.store.backups.repository import (
    ARCHIVE_SUFFIX,
    NEEDS_SUFFIX,
    BackupRepository,
    backup_key,
    file_key,
    run_concurrently,
)
from hearth.store.backups.restore import read_blob_list
from hearth.store.files.bucket import blob_key
from hearth.store.filesystem import FileCopier, read_chunks


class BackupUploader:
    """Uploads the unencrypted backup in `folder`, and consumes it.

    If the backup only lists its files, they are read from `bucket`. A restore must not depend on
    that bucket, which drops deleted files within hours.
    """

    def __init__(
        self,
        repository: BackupRepository,
        folder: Path,
        manifest: BackupManifest,
        keys: age.FileKeyring,
        copier: FileCopier,
        bucket: BackupDestination | None,
    ) -> None:
        self._repository, self._folder, self._keys = repository, folder, keys
        self._copier, self._bucket = copier, bucket
        self._sizes = dict(read_blob_list(folder / BLOB_LIST_FILE))
        self.manifest = manifest
        """The manifest of the backup. `upload` makes it that of the archive."""
        self.sent_files = self.sent_bytes = 0

    def referenced_files(self) -> set[str]:
        """Return the names at the destination of all files that the server refers to."""
        return {self._keys.name(hash) for hash in (*self._sizes, *self.manifest.lost)}

    async def upload(
        self, name: str, now: datetime, extra_keys: Sequence[str] = ()
    ) -> BackupRecord:
        """Store the backup as `name`. Its archive is also encrypted for `extra_keys`."""
        lost, rescued = await self._upload_files()
        await asyncio.to_thread(self._rewrite_manifest, lost, rescued)
        manifest, public_keys = self.manifest, self._keys.public_keys
        members = [MANIFEST_FILE, CHECKSUM_FILE, OBJECT_LIST_FILE, *manifest.files]
        with self._repository.temp_file() as path:
            plain = pack(self._folder, members)
            _, archive = await asyncio.to_thread(
                age.encrypt, plain, path, [*public_keys, *extra_keys], self._copier
            )
            for member in members:  # Free the space for the test restore.
                (self._folder / member).unlink()
            await self._repository.destination.put(backup_key(name, ARCHIVE_SUFFIX), path)
        self.sent_bytes += archive.size
        needs = "".join(sorted(f"{self._keys.name(hash)}\n" for hash in self._sizes)).encode()
        await self._repository.write(backup_key(name, NEEDS_SUFFIX), needs)
        record = BackupRecord(
            name=name,
            made_at=now,
            version=manifest.version,
            public_keys=public_keys,
            archive=archive,
            needs=FileDigest(len(needs), hashlib.sha256(needs).hexdigest()),
            files=manifest.counts.blobs,
            file_bytes=manifest.counts.blob_bytes,
            damaged=manifest.count_damage(),
        )
        await self._repository.save(record)
        return record

    async def reupload(self, hashes: Iterable[str]) -> None:
        """Replace files that are damaged at the destination."""
        await self._repository.require_claim()
        await run_concurrently(hashes, self._upload_file)

    async def _upload_files(self) -> tuple[list[str], list[str]]:
        """Upload new files. Return those that are lost, and those that only the destination has."""
        existing = await self._repository.list_files()
        lost, rescued = list(self.manifest.lost), list[str]()
        # Encryption adds bytes, so an object that is not larger than its file is truncated.
        name_of, sizes = self._keys.name, self._sizes
        new = [hash for hash, size in sizes.items() if existing.get(name_of(hash), 0) <= size]
        self._repository.destination.require_space(sum(sizes[hash] for hash in new))

        async def send(hash: str) -> None:
            if not await self._upload_file(hash):
                lost.append(hash)

        async def rescue(hash: str) -> None:
            """Keep an earlier copy in this backup. Otherwise, pruning would delete it one day."""
            self._sizes.pop(hash, None)
            name, key = self._keys.name(hash), self._keys.private_key(hash)
            digest = await fetch_file(self._repository, name, None, [key], self._copier)
            if digest is not None and digest.sha256 == hash:
                self._sizes[hash] = digest.size
                rescued.append(hash)

        await run_concurrently(new, send)
        await run_concurrently(lost, rescue)
        return sorted(set(lost).difference(rescued)), sorted(rescued)

    async def _upload_file(self, hash: str) -> bool:
        """Send a file. Return whether the server has it, and its bytes match its hash."""
        source = self._folder / BLOBS_DIR / blob_key(hash)
        public_keys = [*self._keys.public_keys, age.derive_public_key(self._keys.private_key(hash))]
        with self._repository.temp_file() as fetched, self._repository.temp_file() as path:
            if self._bucket is not None and not source.exists():
                source = fetched
                self._copier.checkpoint(self._sizes[hash])
                if not await self._bucket.get(blob_key(hash), fetched):
                    return False
            try:
                plain, encrypted = await asyncio.to_thread(
                    age.encrypt, read_chunks(source), path, public_keys, self._copier
                )
            except OSError as error:
                if error.errno not in (errno.ENOENT, errno.EIO):
                    raise
                return False
            if plain.sha256 != hash:
                return False
            await self._repository.destination.put(file_key(self._keys.name(hash)), path)
        self.sent_files += 1
        self.sent_bytes += encrypted.size
        return True

    def _rewrite_manifest(self, lost: list[str], rescued: list[str]) -> None:
        """Rewrite the lists and the manifest to match what the destination really has."""
        folder, manifest, sizes = self._folder, self.manifest, sorted(self._sizes.items())
        for name in (BLOB_LIST_FILE, MANIFEST_FILE, CHECKSUM_FILE):
            (folder / name).unlink()
        lines = (f"{hash} {size}\n".encode() for hash, size in sizes)
        blob_list = self._copier.write(lines, folder / BLOB_LIST_FILE)
        lines = (f"{hash} {size} {self._keys.name(hash)}\n".encode() for hash, size in sizes)
        self._copier.write(lines, folder / OBJECT_LIST_FILE)
        self.manifest = replace(
            manifest,
            counts=replace(manifest.counts, blobs=len(sizes), blob_bytes=sum(self._sizes.values())),
            files=manifest.files | {BLOB_LIST_FILE: blob_list},
            lost=tuple(lost),
            replaced=tuple(rescued),
            bucket="",
        )
        write_manifest(self._copier, folder, self.manifest)
