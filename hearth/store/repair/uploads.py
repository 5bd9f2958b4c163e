"""Finds the uploaded files that are damaged or missing, and puts intact copies in their place."""

import asyncio
import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec import Struct

from hearth.core.backups.manifest import BLOBS_DIR
from hearth.store.backups.destinations import BucketDestination
from hearth.store.backups.files import list_blobs
from hearth.store.files.bucket import BucketListing, blob_key
from hearth.store.files.bucket_claim import BUCKET_STATE_DIR
from hearth.store.files.marker import EXPECTED_FILE, write_marker
from hearth.store.files.scrub import HASH_PREFIXES, Scrubber, is_intact
from hearth.store.filesystem import FileCopier, make_private_dirs
from hearth.store.metadata.queries.assets import BLOB_COLUMNS
from hearth.store.repair.identity import try_read
from hearth.store.repair.originals import set_aside
from hearth.store.retry import Retrier
from hearth.store.sql.database import SqlConnection
from hearth.store.sql.sqlite import SqliteConnection
from hearth.store.transfer.file_state import is_transferring
from hearth.util.atomic_write import fsync_dir

if TYPE_CHECKING:
    from hearth.store.files.bucket import S3Bucket

_PLACES = (
    "SELECT filename || ' (message ' || coalesce(CAST(message_id AS TEXT), 'not sent')"
    " || ' in channel ' || channel_id || ')' FROM attachments WHERE blob = ?",
    "SELECT 'the image ' || path FROM assets WHERE blob = ?",
)


class UploadSurvey(Struct):
    """The hashes of the files that need a repair.

    `unused` files are damaged, but nothing refers to them. If the metadata is unreadable,
    `is_complete` is False, and files may be missing that `needed` lacks.
    """

    needed: set[str] = set()
    unused: set[str] = set()
    is_complete: bool = True


class Uploads:
    """The uploaded files of `data`, which are in `bucket` if there is one.

    `metadata` is the `storage.metadata` setting. Blocking: for threads without an event loop.
    """

    def __init__(self, data: Path, metadata: str | None, bucket: "S3Bucket | None") -> None:
        self._data = data
        self._metadata = metadata
        self._bucket = bucket
        self.scrubber = Scrubber(data / (BUCKET_STATE_DIR if bucket else BLOBS_DIR), time.time)

    def survey(
        self, progress: Callable[[float], None], fallback: Iterator[str] | None = None
    ) -> UploadSurvey:
        """Examine every file, and change nothing.

        `fallback` yields the files to expect if the metadata is unreadable.
        """
        # Reading the references first keeps a running server's new files from looking missing.
        referenced = try_read(self._data, self._metadata, _read_references)
        expected = _group(fallback or iter(())) if referenced is None else referenced
        survey = UploadSurvey(is_complete=referenced is not None)
        may_be_elsewhere = is_transferring(self._data)
        listing = None if self._bucket is None else BucketListing(self._bucket)
        for number, prefix in enumerate(HASH_PREFIXES, 1):
            present, damaged = self._examine(prefix, listing)
            used = _split(expected.get(prefix, b""))
            if not may_be_elsewhere:
                survey.needed |= used - present
            survey.needed |= damaged & used if survey.is_complete else damaged
            survey.unused |= damaged - survey.needed
            progress(number / len(HASH_PREFIXES))
        return survey

    def _examine(self, prefix: str, listing: BucketListing | None) -> tuple[set[str], set[str]]:
        """Return the files under a prefix, and the damaged ones among them."""
        if listing is not None:
            # Downloading a whole bucket is left to `hearth admin check`, which marks the damage.
            present = set(listing.sizes(prefix))
            return present, set(filter(self.scrubber.is_damaged, present))
        present, damaged = set[str](), set[str]()
        for file in (self._data / BLOBS_DIR / prefix).glob("*/*"):
            if file != self._path(file.name):
                continue
            try:
                if not is_intact(file):
                    damaged.add(file.name)
            except FileNotFoundError:
                continue
            present.add(file.name)
        return present, damaged

    def replace(self, name: str, source: Path, originals: Path) -> None:
        """Put a copy of the intact file `source` in place."""
        if self._bucket is not None:
            destination = BucketDestination(self._bucket, Retrier(), "storage")
            asyncio.run(destination.put(blob_key(name), source))
            return
        draft = self._data / BLOBS_DIR / "tmp" / name  # The next start empties this directory.
        make_private_dirs(draft.parent)
        draft.unlink(missing_ok=True)
        FileCopier(draft.parent).copy(source, draft, durable=True)
        self.remove(name, originals)
        path = self._path(name)
        make_private_dirs(path.parent)
        draft.rename(path)
        fsync_dir(path.parent)

    def remove(self, name: str, originals: Path) -> None:
        """Move a damaged file out of the server's reach. In a bucket, it stays marked."""
        if self._bucket is None:
            set_aside(self._path(name), originals / BLOBS_DIR / name)

    def record_repair(self, lost: Sequence[str]) -> None:
        """Clear the marks of the repaired files, so that their alert ends."""
        still_there = lost if self._bucket is not None else ()
        if self._bucket is None and (lost or (self._data / EXPECTED_FILE).exists()):
            write_marker(self._data / BLOBS_DIR)
        if self.scrubber.path.is_dir():
            self.scrubber.record_repair(still_there, lost)

    def describe(self, name: str) -> str:
        """Return the name and place of a file, as users know it."""
        places = try_read(self._data, self._metadata, partial(_read_places, name))
        return ", ".join(places) if places else f"file {name}"

    def _path(self, name: str) -> Path:
        return self._data / BLOBS_DIR / blob_key(name)


def find_intact_copy(name: str, folders: Sequence[Path]) -> Path | None:
    """Return a copy of an uploaded file. One that is hard-linked to it shares its damage."""
    for folder in folders:
        path = folder / blob_key(name)
        if path.exists() and is_intact(path):
            return path
    return None


def _read_references(connection: SqlConnection) -> dict[str, bytearray] | None:
    # A damaged index can hide rows without an error.
    if isinstance(connection, SqliteConnection) and not _are_tables_intact(connection):
        return None
    return _group(list_blobs(connection, ()))


def _are_tables_intact(connection: SqliteConnection) -> bool:
    checks = (connection.one(f"PRAGMA integrity_check('{table}')") for table, _ in BLOB_COLUMNS)
    return all(row == ("ok",) for row in checks)


def _group(names: Iterator[str]) -> dict[str, bytearray]:
    """Pack hashes by prefix. As sets of strings, a million would take 150 MB."""
    groups: dict[str, bytearray] = {}
    for name in names:
        groups.setdefault(name[:2], bytearray()).extend(bytes.fromhex(name))
    return groups


def _split(packed: bytes | bytearray) -> set[str]:
    return {packed[start : start + 32].hex() for start in range(0, len(packed), 32)}


def _read_places(name: str, connection: SqlConnection) -> list[str]:
    return [row[0] for sql in _PLACES for row in connection.all(sql, [bytes.fromhex(name)])]
