"""Restores a backup into an empty data directory, after comparing each file with its hash."""

import os
import re
import shutil
import sqlite3
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import datetime
from pathlib import Path

import lmdb
import msgspec
from msgspec import Struct

from hearth.core.ports.backups import (
    BLOB_LIST,
    BLOBS,
    FORMAT,
    KEY,
    MANIFEST,
    MESSAGES,
    METADATA,
    SEAL,
    Counts,
    Manifest,
    Part,
)
from hearth.core.ports.failures import Unusable
from hearth.store.backup import table_counts
from hearth.store.bucket import Bucket, Listing
from hearth.store.carrying import at_rest, carry_deletions, in_use, is_outdated, shared_key
from hearth.store.copying import Copier, flush, folders, part_of
from hearth.store.file_place import keep_place, new_owner
from hearth.store.free_space import disk_full, free_bytes
from hearth.store.message_place import move_in
from hearth.store.metadata import fill_database
from hearth.store.sql.migrate import migrations
from hearth.store.whole import ELSEWHERE, RESTORING

_FILE = re.compile(
    f"{re.escape(METADATA)}|{re.escape(MESSAGES)}|{KEY}|{re.escape(BLOB_LIST)}|tls/[^/]+"
)
"""Names that files of a backup may have."""

_NEEDED = {METADATA, MESSAGES, KEY, BLOB_LIST}

_IDLE_MARGIN_S = 3600
"""A manifest has the time at which its backup ended, but the metadata were copied earlier."""


class Restored(Struct):
    """The restored data, and the damage in the backup.

    `left_out` has files without a sound copy. `damaged_messages` (`CHANNEL/MESSAGE`) are hidden.
    `bucket` is the place of the files, if the backup has only their list. `lost` has the files
    that the server had lost before it made the backup.
    """

    counts: Counts
    left_out: list[str]
    damaged_messages: tuple[str, ...]
    bucket: str = ""
    lost: tuple[str, ...] = ()
    kept_deleted: int | None = None
    """Accounts that stay deleted although the backup has them. None without newer data."""


def _no_bucket(place: str) -> Bucket:
    raise Unusable(f"The files of this backup are in {place}.")


def restore(
    backup: Path,
    data: Path,
    *,
    metadata: str | None = None,
    messages: str | None = None,
    map_size_bytes: int = 1 << 40,
    reserve_bytes: int = 0,
    without_damaged: bool = False,
    opened: Callable[[str], Bucket] = _no_bucket,
    newer: Sequence[Path] = (),
    require_newer: bool = False,
) -> Restored:
    """Fill the empty directory `data`, which the caller has locked, with what `backup` has.

    All files are written into one folder of it and hashed on the way. They move to their places
    once they match the manifest. A restore that fails leaves nothing. One that is killed leaves the
    folder, and no server starts beside it. `without_damaged` leaves out files that are damaged or
    missing. `opened` returns the bucket of a backup that has only the list of its files. `metadata`
    is the address of an empty PostgreSQL database for the metadata, and `messages` that of an empty
    Cassandra keyspace for the messages.
    Raises Unusable, StorageFull, OSError.
    """
    manifest = read_manifest(backup)
    bucket = opened(manifest.bucket) if manifest.bucket else None
    room = sum(part.size for part in manifest.files.values())
    room += 0 if bucket is not None else manifest.counts.blob_bytes
    if free_bytes(data) < room + reserve_bytes:
        raise disk_full(data, room + reserve_bytes)
    with staged(data) as stage:
        copier = Copier(stage, reserve_bytes=reserve_bytes)
        for name, part in manifest.files.items():
            folders((stage / name).parent)
            if not (backup / name).is_file():
                raise Unusable(f"{backup / name} is missing from the backup.")
            if copier.copy(backup / name, stage / name) != part:
                raise Unusable(f"{backup / name} is damaged: its bytes are not the manifest's.")
        newer = select_newer(stage, manifest, newer, required=require_newer)
        if bucket is None:
            left_out = _blobs(copier, backup, stage, manifest, without_damaged)
        else:
            left_out = _find_blobs(bucket, stage, without_damaged)
            keep_place(stage, new_owner(manifest.bucket))
        deleted = settle(stage, manifest, metadata, messages, map_size_bytes, newer)
    return Restored(
        manifest.counts,
        left_out,
        manifest.damaged_messages,
        manifest.bucket,
        manifest.lost,
        deleted,
    )


@contextmanager
def staged(data: Path, resumable: Callable[[BaseException], bool] | None = None) -> Generator[Path]:
    """Return a folder in `data`, whose contents move to `data` if the block succeeds.

    People's files stay in the folder after an error that is `resumable`. The next call with this
    argument finds them there, and keeps them until it succeeds.
    """
    stage = data / RESTORING
    _clear(stage, keep_files=resumable is not None)
    resumed = stage.exists()
    folders(stage)
    try:
        yield stage
        os.sync()
    except BaseException as error:
        with suppress(OSError):
            _clear(stage, keep_files=resumed or (resumable is not None and resumable(error)))
        raise
    for path in list(stage.iterdir()):
        path.rename(data / path.name)
    flush(data)
    # No server starts on the directory before this.
    stage.rmdir()
    flush(data)


def _clear(stage: Path, *, keep_files: bool) -> None:
    if not keep_files or not any((stage / BLOBS).glob("*/*/*")):
        shutil.rmtree(stage, ignore_errors=True)
        return
    for path in list(stage.iterdir()):
        if not path.is_dir():
            path.unlink()
        elif path.name != BLOBS:
            shutil.rmtree(path)


def settle(
    stage: Path,
    manifest: Manifest,
    metadata: str | None,
    messages: str | None,
    map_size_bytes: int,
    newer: Sequence[Path] = (),
) -> int | None:
    """Count the restored stores, and bring them into a database and a keyspace if there are any.

    Accounts that were deleted in the directories `newer` stay deleted. Return their number, or None
    if none of these has readable data of the same server.
    """
    (stage / BLOB_LIST).unlink()
    _count(stage, manifest)
    deleted = _keep_deleted(stage, newer)
    if metadata is not None:
        fill_database(stage / METADATA, stage / ELSEWHERE, metadata)
    if messages is not None:
        move_in(stage, messages, map_size_bytes)
    return deleted


def select_newer(
    stage: Path, manifest: Manifest, candidates: Sequence[Path], *, required: bool
) -> list[Path]:
    """Return the directories with data of the same server that are not older than the backup.

    With `required`, any other directory raises Unusable.
    """
    selected: list[Path] = []
    for data in candidates:
        if (problem := _why_not_newer(data, stage, manifest)) is None:
            selected.append(data)
        elif required:
            raise Unusable(f"{data} {problem}. Name newer data of this server, or omit --newer.")
    return selected


def _why_not_newer(data: Path, stage: Path, manifest: Manifest) -> str | None:
    if shared_key(data, stage) is None:
        return "belongs to another server than the backup"
    written = (data / METADATA).stat().st_mtime
    with suppress(FileNotFoundError):
        written = max(written, (data / f"{METADATA}-wal").stat().st_mtime)
    was_idle = written + _IDLE_MARGIN_S < datetime.fromisoformat(manifest.made_at).timestamp()
    if is_outdated(_address(data), _address(stage), was_idle=was_idle):
        return "is older than the backup"
    return None


def _address(data: Path) -> str:
    return (in_use if (data / f"{METADATA}-wal").exists() else at_rest)(data / METADATA)


def _keep_deleted(stage: Path, newer: Sequence[Path]) -> int | None:
    counts: list[int] = []
    for data in newer:
        if (key := shared_key(data, stage)) is not None:
            count = carry_deletions(_address(data), stage / METADATA, key)
            counts += [] if count is None else [count]
    return sum(counts) if counts else None


def read_manifest(backup: Path) -> Manifest:
    """Return the manifest of a backup that this version can restore. Raises Unusable."""
    path = backup / MANIFEST
    if not path.is_file() or not (backup / SEAL).is_file():
        raise Unusable(f"{backup} is no complete backup: it has no {MANIFEST}.")
    damaged = Unusable(f"{path} is damaged.")
    if (backup / SEAL).read_bytes() != f"{part_of(path).sha256}  {MANIFEST}\n".encode():
        raise damaged
    try:
        form = msgspec.json.decode(path.read_bytes(), type=dict[str, msgspec.Raw])
        if msgspec.json.decode(form["format"]) != FORMAT:
            raise Unusable(f"{backup} was made by a newer version of Hearth; restore it with that.")
        manifest = msgspec.json.decode(path.read_bytes(), type=Manifest)
    except (KeyError, msgspec.DecodeError) as error:
        raise damaged from error
    if unknown := sorted(set(manifest.schema) - {each.name for each in migrations()}):
        raise Unusable(
            f"{backup} was made by a newer version of Hearth, {manifest.version}"
            f" ({', '.join(unknown)}); restore it with that version."
        )
    if not manifest.files.keys() >= _NEEDED or not all(map(_FILE.fullmatch, manifest.files)):
        raise damaged
    return manifest


def _blobs(
    copier: Copier, backup: Path, stage: Path, manifest: Manifest, without_damaged: bool
) -> list[str]:
    """Copy every file of the list. Return those that are left out."""
    left_out: list[str] = []
    count = size = 0
    (stage / BLOBS).mkdir(mode=0o700)
    for name, length in listed(stage / BLOB_LIST):
        place = Path(BLOBS, name[:2], name[2:4], name)
        count, size = count + 1, size + length
        if (backup / place).is_file():
            folders((stage / place).parent)
            if copier.copy(backup / place, stage / place) == Part(length, name):
                continue
            (stage / place).unlink()
        if not without_damaged:
            raise Unusable(
                f"{backup / place} is damaged or missing; --without-damaged leaves such files out."
            )
        left_out.append(name)
    found = (manifest.counts.blobs, manifest.counts.blob_bytes)
    if (count, size) != found:
        raise Unusable(f"{backup / BLOB_LIST} names {count} files, the manifest {found[0]}.")
    return left_out


def _find_blobs(bucket: Bucket, stage: Path, without_damaged: bool) -> list[str]:
    """Look for every file of the list in the bucket. Return those that are left out."""
    left_out: list[str] = []
    listing = Listing(bucket, check=lambda: None)
    folder, there = "", dict[str, int]()
    for name, length in listed(stage / BLOB_LIST):
        if folder != name[:2]:
            folder = name[:2]
            there = listing.sizes(folder)
        if there.get(name) == length:
            continue
        if not without_damaged:
            raise Unusable(
                f"File {name} is damaged or missing in {bucket.place.name}; --without-damaged"
                " leaves such files out."
            )
        left_out.append(name)
    return left_out


def listed(path: Path) -> Iterator[tuple[str, int]]:
    """Yield the hash and size of each file in a list."""
    with path.open() as lines:
        for line in lines:
            name, _, size = line.partition(" ")
            yield name, int(size)


def _count(stage: Path, manifest: Manifest) -> None:
    """Raise Unusable if the stores do not have the counts of the manifest."""
    metadata = stage / METADATA
    sql = sqlite3.connect(f"{metadata.absolute().as_uri()}?immutable=1", uri=True)
    try:
        counts = table_counts(sql)
    except sqlite3.Error as error:
        raise Unusable(f"{metadata} cannot be read: {error}.") from error
    finally:
        sql.close()
    try:
        folder = (stage / MESSAGES).parent
        with lmdb.open(str(folder), readonly=True, lock=False, max_dbs=16) as env, env.begin() as t:
            messages = t.stat(env.open_db(b"messages", txn=t, create=False))["entries"]
    except lmdb.Error as error:
        raise Unusable(f"{stage / MESSAGES} cannot be read: {error}.") from error
    known = manifest.counts
    found = (messages, *counts)
    if found != (known.messages, known.channels, known.guilds, known.users):
        raise Unusable(
            f"The restored data has other numbers of messages and users than {MANIFEST}."
        )
