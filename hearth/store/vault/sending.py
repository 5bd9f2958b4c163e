"""Encrypts a plain backup and sends it to a place, with the files that the place lacks."""

import asyncio
import errno
import hashlib
from collections.abc import Iterable, Sequence
from datetime import datetime
from pathlib import Path

from msgspec.structs import replace

from hearth.core.backup_records import Record
from hearth.core.ports.backups import BLOB_LIST, BLOBS, MANIFEST, SEAL, Manifest, Part
from hearth.store.backup import seal
from hearth.store.bucket import key_of as blob_key
from hearth.store.copying import Copier, pieces
from hearth.store.restore import listed
from hearth.store.vault import age
from hearth.store.vault.archive import OBJECT_LIST, packed
from hearth.store.vault.fetching import fetch_file
from hearth.store.vault.places import Place
from hearth.store.vault.vault import ARCHIVE, NEEDS, Vault, file_key, for_each, key_of


class Sender:
    """Sends the plain backup in `folder`, and uses it up.

    If it has only the list of people's files, they come from `bucket`: a restore must not need the
    bucket, which forgets files within hours.
    """

    def __init__(
        self,
        vault: Vault,
        folder: Path,
        manifest: Manifest,
        keys: age.FileKeys,
        copier: Copier,
        bucket: Place | None,
    ) -> None:
        self._vault, self._folder, self._keys = vault, folder, keys
        self._copier, self._bucket = copier, bucket
        self._sizes = dict(listed(folder / BLOB_LIST))
        self.manifest = manifest
        """The manifest of the backup. `send` makes it that of the archive."""
        self.sent_files = self.sent_bytes = 0

    def wanted(self) -> set[str]:
        """Return the names at the place of all files that the server refers to."""
        return {self._keys.name(hash) for hash in (*self._sizes, *self.manifest.lost)}

    async def send(self, name: str, now: datetime, more_keys: Sequence[str] = ()) -> Record:
        """Store the backup as `name`. Its archive is also encrypted for `more_keys`."""
        lost, rescued = await self._send_files()
        await asyncio.to_thread(self._describe, lost, rescued)
        manifest, public_keys = self.manifest, self._keys.public_keys
        members = [MANIFEST, SEAL, OBJECT_LIST, *manifest.files]
        with self._vault.temporary() as path:
            plain = packed(self._folder, members)
            _, archive = await asyncio.to_thread(
                age.encrypt, plain, path, [*public_keys, *more_keys], self._copier
            )
            for member in members:  # A test restore needs their room.
                (self._folder / member).unlink()
            await self._vault.place.put(key_of(name, ARCHIVE), path)
        self.sent_bytes += archive.size
        needs = "".join(sorted(f"{self._keys.name(hash)}\n" for hash in self._sizes)).encode()
        await self._vault.write(key_of(name, NEEDS), needs)
        record = Record(
            name=name,
            made_at=now,
            version=manifest.version,
            public_keys=public_keys,
            archive=archive,
            needs=Part(len(needs), hashlib.sha256(needs).hexdigest()),
            files=manifest.counts.blobs,
            file_bytes=manifest.counts.blob_bytes,
            damaged=len(manifest.lost) + len(manifest.damaged_messages),
        )
        await self._vault.save(record)
        return record

    async def send_again(self, hashes: Iterable[str]) -> None:
        """Replace files that are damaged at the place."""
        await self._vault.require_claim()
        await for_each(hashes, self._send_file)

    async def _send_files(self) -> tuple[list[str], list[str]]:
        """Send the new files. Return those without a sound copy, and those only the place has."""
        there = await self._vault.files()
        lost, rescued = list(self.manifest.lost), list[str]()
        # Encryption adds bytes, so an object that is not larger than its file is cut short.
        name_of, sizes = self._keys.name, self._sizes
        new = [hash for hash, size in sizes.items() if there.get(name_of(hash), 0) <= size]
        self._vault.place.require_room(sum(sizes[hash] for hash in new))

        async def send(hash: str) -> None:
            if not await self._send_file(hash):
                lost.append(hash)

        async def rescue(hash: str) -> None:
            """Keep an earlier copy in this backup. Otherwise, thinning would delete it one day."""
            self._sizes.pop(hash, None)
            name, key = self._keys.name(hash), self._keys.private_key(hash)
            part = await fetch_file(self._vault, name, None, [key], self._copier)
            if part is not None and part.sha256 == hash:
                self._sizes[hash] = part.size
                rescued.append(hash)

        await for_each(new, send)
        await for_each(lost, rescue)
        return sorted(set(lost).difference(rescued)), sorted(rescued)

    async def _send_file(self, hash: str) -> bool:
        """Send a file. Return whether the server has it, and its bytes match its hash."""
        source = self._folder / BLOBS / blob_key(hash)
        public_keys = [*self._keys.public_keys, age.public_key_of(self._keys.private_key(hash))]
        with self._vault.temporary() as fetched, self._vault.temporary() as path:
            if self._bucket is not None and not source.exists():
                source = fetched
                self._copier.breathe(self._sizes[hash])
                if not await self._bucket.get(blob_key(hash), fetched):
                    return False
            try:
                plain, encrypted = await asyncio.to_thread(
                    age.encrypt, pieces(source), path, public_keys, self._copier
                )
            except OSError as error:
                if error.errno not in (errno.ENOENT, errno.EIO):
                    raise
                return False
            if plain.sha256 != hash:
                return False
            await self._vault.place.put(file_key(self._keys.name(hash)), path)
        self.sent_files += 1
        self.sent_bytes += encrypted.size
        return True

    def _describe(self, lost: list[str], rescued: list[str]) -> None:
        """Write the lists and the manifest anew, for the files that the place really has."""
        folder, manifest, sizes = self._folder, self.manifest, sorted(self._sizes.items())
        for name in (BLOB_LIST, MANIFEST, SEAL):
            (folder / name).unlink()
        lines = (f"{hash} {size}\n".encode() for hash, size in sizes)
        blob_list = self._copier.write(lines, folder / BLOB_LIST)
        lines = (f"{hash} {size} {self._keys.name(hash)}\n".encode() for hash, size in sizes)
        self._copier.write(lines, folder / OBJECT_LIST)
        self.manifest = replace(
            manifest,
            counts=replace(manifest.counts, blobs=len(sizes), blob_bytes=sum(self._sizes.values())),
            files=manifest.files | {BLOB_LIST: blob_list},
            lost=tuple(lost),
            replaced=tuple(rescued),
            bucket="",
        )
        seal(self._copier, folder, self.manifest)
