"""Downloads the parts of an encrypted backup that `hearth admin repair` needs."""

import asyncio
import shutil
from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from typing import BinaryIO, NamedTuple

import click

from hearth.commands.admin.client import AdminClient
from hearth.commands.backups import (
    load_backup_config,
    read_key_file,
    select_backup,
    with_repository,
)
from hearth.config import Config
from hearth.core.backups.manifest import BLOB_LIST_FILE, BLOBS_DIR, KEY_FILE, MESSAGES_FILE
from hearth.core.backups.retention import BackupRecord
from hearth.core.ports.errors import StorageOpenError
from hearth.server.storage.files import get_bucket_location
from hearth.store.backups import age
from hearth.store.backups.archive import OBJECT_LIST_FILE
from hearth.store.backups.download import fetch_file, fetch_stores
from hearth.store.backups.errors import CorruptBackupError
from hearth.store.backups.online import write_manifest
from hearth.store.backups.repository import BackupRepository, run_concurrently
from hearth.store.backups.restore import read_blob_list, read_manifest
from hearth.store.files.bucket import S3Bucket, blob_key
from hearth.store.filesystem import FileCopier, digest_file, make_private_dirs, read_or_empty
from hearth.store.messages.gaps import read_gaps
from hearth.store.repair.identity import require_same_server
from hearth.store.repair.uploads import Uploads, find_intact_copy
from hearth.store.transfer.file_state import DISK

_SOURCE_FILE = "source"
"""Has the hash of the archive that the folder's stores came from."""


class ChosenBackup(NamedTuple):
    """A backup's name. If it lacks messages itself, `earlier` is the last one that had them."""

    name: str
    earlier: str | None


def open_files_bucket(config: Config) -> S3Bucket | None:
    """Return the bucket with the server's uploaded files, if they are in one."""
    storage = config.storage
    return None if storage.files == DISK else S3Bucket(get_bucket_location(storage, storage.files))


def fetch_backup(
    operator: AdminClient,
    folder: Path,
    *,
    key: BinaryIO,
    name: str | None = None,
    place: str | None = None,
    progress: Callable[[float], None] = lambda share: None,
) -> ChosenBackup:
    """Make `folder` a plain backup with only the uploaded files that the server lacks.

    It is the backup `name`, or else the newest undamaged one. A second call keeps what
    `folder` already has, and the caller deletes it in the end. The server may be running. Raises
    `click.ClickException`, `StorageOpenError`, `StorageError`, OSError.
    """
    config = load_backup_config(operator, place)
    keys = read_key_file(key)
    make_private_dirs(folder)
    download = _Download(config, folder, keys, progress)
    return with_repository(config, folder, lambda each: download.run(each, name), retry=True)


class _Download:
    """Fills `folder` from a repository."""

    def __init__(
        self, config: Config, folder: Path, keys: list[str], progress: Callable[[float], None]
    ) -> None:
        self._config = config
        self._folder = folder
        self._keys = keys
        self._progress = progress
        self._copier = FileCopier(folder, reserve_bytes=config.storage.reserve_bytes)

    async def run(self, repository: BackupRepository, name: str | None) -> ChosenBackup:
        records = (await repository.list_backups()).records
        chosen = await self._fetch_best(repository, records, name)
        data, metadata = self._config.server.data, self._config.storage.metadata
        try:
            await asyncio.to_thread(require_same_server, data, self._folder, metadata)
        except StorageOpenError:
            self._clear()
            raise
        uploads = Uploads(data, metadata, open_files_bucket(self._config))
        listed = (hash for hash, _ in read_blob_list(self._folder / BLOB_LIST_FILE))
        survey = await asyncio.to_thread(uploads.survey, self._progress, listed)
        # Files are shared by all backups, so a file that only another backup has is found too.
        secret = read_or_empty(self._folder / KEY_FILE)
        recipients = dict.fromkeys(record.public_keys for record in reversed(records))
        keyrings = [age.FileKeyring(secret, public_keys) for public_keys in recipients]
        await run_concurrently(
            sorted(survey.needed), lambda hash: self._fetch_file(repository, keyrings, hash)
        )
        lost_at = read_gaps(self._folder / MESSAGES_FILE).found_at
        older = takewhile(lambda record: record.name != chosen, records)
        earlier = [each for each in older if each.is_good and each.made_at.timestamp() < lost_at]
        return ChosenBackup(chosen, earlier[-1].name if earlier else None)

    async def _fetch_best(
        self, repository: BackupRepository, records: Sequence[BackupRecord], name: str | None
    ) -> str:
        """Fetch the stores of the named backup, or of the best one whose archive is intact."""
        public_keys = set(map(age.derive_public_key, self._keys))
        usable = [record for record in records if public_keys & set(record.public_keys)]
        ranked = sorted(usable, key=lambda record: record.is_good)[::-1]
        names = [name] if name or not ranked else [record.name for record in ranked]
        archives = {record.name: record.archive.sha256 for record in records}
        for candidate in names[:-1]:
            try:
                return await self._fetch_stores(repository, candidate, archives)
            except CorruptBackupError as error:
                click.echo(f"{error.problem.text} Trying another backup.", err=True)
        return await self._fetch_stores(repository, names[-1], archives)

    async def _fetch_stores(
        self, repository: BackupRepository, name: str | None, archives: dict[str, str]
    ) -> str:
        name = await select_backup(repository, name, self._keys)
        archive = archives.get(name, "")
        if await asyncio.to_thread(self._has_stores, archive):
            return name
        self._clear()
        manifest = await fetch_stores(repository, name, self._folder, self._keys, self._copier)
        (self._folder / OBJECT_LIST_FILE).unlink()
        write_manifest(self._copier, self._folder, manifest)
        (self._folder / _SOURCE_FILE).write_text(archive)
        return name

    def _has_stores(self, archive: str) -> bool:
        if not archive or read_or_empty(self._folder / _SOURCE_FILE) != archive.encode():
            return False
        with suppress(StorageOpenError, OSError):
            files = read_manifest(self._folder).files
            return all(digest_file(self._folder / name) == files[name] for name in files)
        return False

    def _clear(self) -> None:
        """Delete all but the uploaded files, which are the same in every backup."""
        for path in list(self._folder.iterdir()):
            if not path.is_dir():
                path.unlink()
            elif path.name != BLOBS_DIR:
                shutil.rmtree(path)

    async def _fetch_file(
        self, repository: BackupRepository, keyrings: Sequence[age.FileKeyring], hash: str
    ) -> None:
        blobs = self._folder / BLOBS_DIR
        if await asyncio.to_thread(find_intact_copy, hash, [blobs]):
            return
        target = blobs / blob_key(hash)
        make_private_dirs(target.parent)
        for keyring in keyrings:
            target.unlink(missing_ok=True)
            keys = [keyring.private_key(hash)]
            digest = await fetch_file(repository, keyring.name(hash), target, keys, self._copier)
            if digest is not None and digest.sha256 == hash:
                return
        target.unlink(missing_ok=True)
