"""Restores a backup into an empty data directory, after comparing each file with its hash."""

import os
import re
import shutil
import time
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager, suppress
from datetime import datetime
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth.core.backups.manifest import (
    BACKUP_FORMAT,
    BLOB_LIST_FILE,
    BLOBS_DIR,
    CHECKSUM_FILE,
    KEY_FILE,
    MANIFEST_FILE,
    MESSAGES_FILE,
    METADATA_FILE,
    BackupCounts,
    BackupManifest,
    FileDigest,
)
from hearth.core.ports.errors import StorageOpenError
from hearth.store.backups.carry_over import (
    carry_deletions,
    carry_refresh_tokens,
    get_shared_key,
    immutable_uri,
    is_outdated,
    mark_as_restored,
    pause_bridges,
    postpone_retention,
    readonly_uri,
    unpublish_channels,
)
from hearth.store.backups.choices import (
    descends_from,
    find_fork,
    keep_choices,
    keep_revocations,
    record_gap,
)
from hearth.store.backups.damage import count_missing_messages, find_damaged_stores
from hearth.store.backups.edits import EDITS_NOT_KEPT, keep_edits
from hearth.store.backups.offline import count_contents
from hearth.store.backups.restrictions import RESTRICTIONS_NOT_KEPT, keep_restrictions
from hearth.store.data_directory import POSTGRES_ID_FILE, RESTORE_DIR
from hearth.store.files.bucket import BucketListing, S3Bucket
from hearth.store.files.bucket_claim import (
    BUCKET_STATE_DIR,
    new_bucket_claim,
    read_bucket_claim,
    save_bucket_claim,
)
from hearth.store.files.marker import write_marker
from hearth.store.files.scrub import Scrubber
from hearth.store.filesystem import (
    FileCopier,
    digest_file,
    make_private_dirs,
    read_surviving_chunks,
)
from hearth.store.free_space import disk_full_error, free_bytes
from hearth.store.metadata.backends import load_into_postgres
from hearth.store.sql.migrate import load_migrations
from hearth.store.suspicion import SUSPICION_FILE
from hearth.store.upgrades.keyspace import keyspace_at
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.util.atomic_write import fsync_dir, write_atomically

_ALLOWED_FILES = re.compile(
    f"{re.escape(METADATA_FILE)}|{re.escape(MESSAGES_FILE)}|{KEY_FILE}|{re.escape(BLOB_LIST_FILE)}|tls/[^/]+"
)
"""Names that files of a backup may have."""

_REQUIRED_FILES = {METADATA_FILE, MESSAGES_FILE, KEY_FILE, BLOB_LIST_FILE}

_IDLE_MARGIN_S = 3600
"""A manifest has the time at which its backup ended, but the metadata were copied earlier."""


class RestoreResult(Struct):
    """A summary of the restored data and of any corruption in the backup.

    `left_out` lists files without an intact copy, and `lost` those that were already missing at
    backup time. `damaged_messages` (`CHANNEL/MESSAGE`) stay hidden. `bucket` holds the files if the
    backup only lists them.
    """

    counts: BackupCounts
    left_out: list[str]
    damaged_messages: tuple[str, ...]
    bucket: str = ""
    lost: tuple[str, ...] = ()
    kept_deleted: int | None = None
    """Accounts that stay deleted although the backup has them. None without newer data."""
    retention: list[str] = []
    """Notices about later decisions and restored rules, in lines."""
    damaged_stores: tuple[str, ...] = ()
    missing_messages: int = 0


def _no_bucket(location: str) -> S3Bucket:
    raise StorageOpenError(f"The files of this backup are in {location}.")


def restore(
    backup: Path,
    data: Path,
    *,
    metadata: str | None = None,
    messages: str | None = None,
    map_size_bytes: int = 1 << 40,
    reserve_bytes: int = 0,
    without_damaged: bool = False,
    open_bucket: Callable[[str], S3Bucket] = _no_bucket,
    newer: Sequence[Path] = (),
    require_newer: bool = False,
) -> RestoreResult:
    """Restore `backup` into the empty directory `data`, which the caller has locked.

    Files are copied to a staging directory, and move into position once they match the manifest. A
    failed restore leaves nothing behind. A killed one leaves the staging directory, which blocks
    startup.

    `without_damaged` accepts a backup with damage. `open_bucket` opens the bucket of a backup
    that only lists its files. `metadata` and `messages` are the URLs of an empty PostgreSQL
    database and an empty Cassandra keyspace. Raises `StorageOpenError`, `StorageError`,
    OSError.
    """
    manifest = read_manifest(backup)
    bucket = open_bucket(manifest.bucket) if manifest.bucket else None
    needed_bytes = sum(digest.size for digest in manifest.files.values())
    needed_bytes += 0 if bucket is not None else manifest.counts.blob_bytes
    if free_bytes(data) < needed_bytes + reserve_bytes:
        raise disk_full_error(data, needed_bytes + reserve_bytes)
    with staging_directory(data) as stage:
        copier = FileCopier(stage, reserve_bytes=reserve_bytes)
        copy_stores(copier, backup, stage, manifest)
        manifest = examine_stores(stage, manifest)
        if not without_damaged:
            require_undamaged(manifest)
        newer = select_newer(stage, manifest, newer, required=require_newer)
        if bucket is None:
            skipped = _copy_blobs(copier, backup, stage, manifest, without_damaged)
        else:
            skipped = _find_blobs(bucket, stage, without_damaged)
            save_bucket_claim(stage, new_bucket_claim(manifest.bucket))
        deleted, retention = finalize_restore(
            stage, manifest, metadata, messages, map_size_bytes, newer
        )
    return RestoreResult(
        manifest.counts,
        skipped,
        manifest.damaged_messages,
        manifest.bucket,
        manifest.lost,
        deleted,
        retention,
        manifest.damaged_stores,
        manifest.missing_messages,
    )


def copy_stores(copier: FileCopier, backup: Path, stage: Path, manifest: BackupManifest) -> None:
    """Copy all of a plain backup but its uploads. Raises `StorageOpenError` for a damaged file."""
    for name, digest in manifest.files.items():
        make_private_dirs((stage / name).parent)
        if not (backup / name).is_file():
            raise StorageOpenError(f"{backup / name} is missing from the backup.")
        if copier.copy(backup / name, stage / name) != digest:
            raise StorageOpenError(f"{backup / name} is damaged: it does not match the manifest.")


def examine_stores(stage: Path, manifest: BackupManifest) -> BackupManifest:
    """Return the manifest with all damage in the stores. Earlier versions didn't look for it."""
    return msgspec.structs.replace(
        manifest,
        damaged_stores=find_damaged_stores(stage, check_messages=not manifest.damaged_messages),
        missing_messages=count_missing_messages(stage),
    )


def require_undamaged(manifest: BackupManifest) -> None:
    """Raise `StorageOpenError` if a backup was made from damaged data."""
    if manifest.count_damage():
        subject = ", ".join(manifest.damaged_stores) or "messages or uploads"
        raise StorageOpenError(
            f"This backup was made from damaged data: {subject}. Choose another one, or restore it"
            " in a terminal with --without-damaged, and then run `hearth admin repair`."
        )


@contextmanager
def staging_directory(
    data: Path, resumable: Callable[[BaseException], bool] | None = None
) -> Generator[Path]:
    """Return a folder in `data`, whose contents move to `data` if the block succeeds.

    Uploaded files stay in the folder after an error that is `resumable`. The next call with this
    argument finds them there, and keeps them until it succeeds.
    """
    stage = data / RESTORE_DIR
    _clear(stage, keep_files=resumable is not None)
    resumed = stage.exists()
    make_private_dirs(stage)
    try:
        yield stage
        os.sync()
    except BaseException as error:
        with suppress(OSError):
            _clear(stage, keep_files=resumed or (resumable is not None and resumable(error)))
        raise
    for path in list(stage.iterdir()):
        path.rename(data / path.name)
    fsync_dir(data)
    # No server starts on the directory before this.
    stage.rmdir()
    fsync_dir(data)


def _clear(stage: Path, *, keep_files: bool) -> None:
    if not keep_files or not any((stage / BLOBS_DIR).glob("*/*/*")):
        shutil.rmtree(stage, ignore_errors=True)
        return
    for path in list(stage.iterdir()):
        if not path.is_dir():
            path.unlink()
        elif path.name != BLOBS_DIR:
            shutil.rmtree(path)


def finalize_restore(
    stage: Path,
    manifest: BackupManifest,
    metadata: str | None,
    messages: str | None,
    map_size_bytes: int,
    newer: Sequence[Path] = (),
) -> tuple[int | None, list[str]]:
    """Verify the restored counts, and load PostgreSQL and Cassandra if they are configured.

    Accounts that were deleted in the `newer` directories stay deleted. Return their number, or None
    if none of these has readable data from the same server, and the lines for the operator.
    """
    (stage / BLOB_LIST_FILE).unlink()
    if not manifest.damaged_stores:
        _verify_counts(stage, manifest)
    elif metadata is not None or messages is not None:
        raise StorageOpenError(
            "Damaged data cannot be loaded into PostgreSQL or Cassandra. Restore it without"
            " storage.metadata and storage.messages, then run `hearth admin repair` and"
            " `hearth move`."
        )
    else:  # The first start must not trust the stores.
        write_atomically(stage / SUSPICION_FILE, b"restored with damage\n")
    if read_bucket_claim(stage) is None:
        write_marker(stage / BLOBS_DIR)
    _keep_write_offs(stage, manifest)
    deleted = _reapply_deletions(stage, newer)
    made_at = datetime.fromisoformat(manifest.made_at).timestamp()
    log = None if MESSAGES_FILE in manifest.damaged_stores else stage / MESSAGES_FILE
    choices = _keep_decisions(stage, log, newer, made_at)
    record_gap(stage, made_at, *newer)
    mark_as_restored(stage / METADATA_FILE)
    choices += carry_refresh_tokens(stage / METADATA_FILE, *map(_metadata_uri, newer))
    retention = postpone_retention(stage / METADATA_FILE, *map(_metadata_uri, newer))
    retention += pause_bridges(stage / METADATA_FILE)
    retention += unpublish_channels(stage / METADATA_FILE, *map(_metadata_uri, newer))
    if metadata is not None:
        load_into_postgres(stage / METADATA_FILE, stage / POSTGRES_ID_FILE, metadata)
    if messages is not None:
        with StoredMetadata(stage, metadata).edit() as sql:
            keyspace_at(stage, messages, map_size_bytes).move_from_disk(sql)
    return deleted, choices + retention


def _keep_decisions(
    stage: Path, log: Path | None, newer: Sequence[Path], made_at: float
) -> list[str]:
    """Carry over restrictions, users' choices and edits. Return the lines for the operator."""
    restored = stage / METADATA_FILE
    later = sorted((data for data in newer if _written_at(data) > made_at), key=_written_at)
    sources = [_metadata_uri(data) for data in later if descends_from(data, made_at)]
    if not later:
        return [RESTRICTIONS_NOT_KEPT, *keep_choices(restored, log, []), EDITS_NOT_KEPT]
    newest, uri = later[-1], _metadata_uri(later[-1])
    key = (stage / KEY_FILE).read_bytes()
    fork = find_fork(newest, made_at)
    lines = keep_restrictions(restored, uri, key, continues=fork is None)
    lines += keep_choices(restored, log, sources)
    if fork is not None:
        keep_revocations(restored, log, uri, fork)
    return lines + keep_edits(restored, log, newest, uri)


def _keep_write_offs(stage: Path, manifest: BackupManifest) -> None:
    """Keep the uploads that a repair has given up on from counting as new damage."""
    if lost := {*manifest.lost} & {*manifest.written_off}:
        folder = stage / (BLOBS_DIR if read_bucket_claim(stage) is None else BUCKET_STATE_DIR)
        make_private_dirs(folder)
        Scrubber(folder, time.time).record_repair(lost, lost)


def select_newer(
    stage: Path, manifest: BackupManifest, candidates: Sequence[Path], *, required: bool
) -> list[Path]:
    """Return the directories with data of the same server that are not older than the backup.

    With `required`, any other directory raises `StorageOpenError`.
    """
    selected: list[Path] = []
    for data in candidates:
        if (problem := _why_not_newer(data, stage, manifest)) is None:
            selected.append(data)
        elif required:
            raise StorageOpenError(
                f"{data} {problem}. Specify newer data from this server, or omit --newer."
            )
    return selected


def _why_not_newer(data: Path, stage: Path, manifest: BackupManifest) -> str | None:
    if get_shared_key(data, stage) is None:
        return "belongs to a different server than the backup"
    made_at = datetime.fromisoformat(manifest.made_at).timestamp()
    was_idle = _written_at(data) + _IDLE_MARGIN_S < made_at
    if is_outdated(_metadata_uri(data), _metadata_uri(stage), was_idle=was_idle):
        return "is older than the backup"
    return None


def _written_at(data: Path) -> float:
    """Return the Unix time of the state in a data directory or a plain backup."""
    with suppress(StorageOpenError):
        return datetime.fromisoformat(read_manifest(data).made_at).timestamp()
    written = (data / METADATA_FILE).stat().st_mtime
    with suppress(FileNotFoundError):
        written = max(written, (data / f"{METADATA_FILE}-wal").stat().st_mtime)
    return written


def _metadata_uri(data: Path) -> str:
    return (readonly_uri if (data / f"{METADATA_FILE}-wal").exists() else immutable_uri)(
        data / METADATA_FILE
    )


def _reapply_deletions(stage: Path, newer: Sequence[Path]) -> int | None:
    counts: list[int] = []
    for data in newer:
        if (key := get_shared_key(data, stage)) is not None:
            count = carry_deletions(_metadata_uri(data), stage / METADATA_FILE, key)
            counts += [] if count is None else [count]
    return sum(counts) if counts else None


def read_manifest(backup: Path) -> BackupManifest:
    """Return the manifest of a backup that this version can restore. Raises `StorageOpenError`."""
    path = backup / MANIFEST_FILE
    if not path.is_file() or not (backup / CHECKSUM_FILE).is_file():
        raise StorageOpenError(f"{backup} is not a complete backup: it has no {MANIFEST_FILE}.")
    damaged = StorageOpenError(f"{path} is damaged.")
    if (
        backup / CHECKSUM_FILE
    ).read_bytes() != f"{digest_file(path).sha256}  {MANIFEST_FILE}\n".encode():
        raise damaged
    try:
        form = msgspec.json.decode(path.read_bytes(), type=dict[str, msgspec.Raw])
        if msgspec.json.decode(form["format"]) != BACKUP_FORMAT:
            raise StorageOpenError(
                f"{backup} was made by a newer version of Hearth; restore it with that version."
            )
        manifest = msgspec.json.decode(path.read_bytes(), type=BackupManifest)
    except (KeyError, msgspec.DecodeError) as error:
        raise damaged from error
    if unknown := sorted(
        set(manifest.schema) - {migration.name for migration in load_migrations()}
    ):
        raise StorageOpenError(
            f"{backup} was made by a newer version of Hearth, {manifest.version}"
            f" ({', '.join(unknown)}); restore it with that version."
        )
    if not manifest.files.keys() >= _REQUIRED_FILES or not all(
        map(_ALLOWED_FILES.fullmatch, manifest.files)
    ):
        raise damaged
    return manifest


def _copy_blobs(
    copier: FileCopier, backup: Path, stage: Path, manifest: BackupManifest, without_damaged: bool
) -> list[str]:
    """Copy every file of the list. Return those that are left out."""
    skipped: list[str] = []
    count = size = 0
    (stage / BLOBS_DIR).mkdir(mode=0o700)
    for name, length in read_blob_list(stage / BLOB_LIST_FILE):
        location = Path(BLOBS_DIR, name[:2], name[2:4], name)
        count, size = count + 1, size + length
        if (backup / location).is_file():
            make_private_dirs((stage / location).parent)
            chunks = read_surviving_chunks(backup / location)
            if copier.write(chunks, stage / location) == FileDigest(length, name):
                continue
            (stage / location).unlink()
        if not without_damaged:
            raise StorageOpenError(
                f"{backup / location} is damaged or missing; use --without-damaged to skip such"
                " files."
            )
        skipped.append(name)
    expected = (manifest.counts.blobs, manifest.counts.blob_bytes)
    if (count, size) != expected:
        raise StorageOpenError(
            f"{backup / BLOB_LIST_FILE} lists {count} files, but the manifest lists {expected[0]}."
        )
    return skipped


def _find_blobs(bucket: S3Bucket, stage: Path, without_damaged: bool) -> list[str]:
    """Look for every file of the list in the bucket. Return those that are left out."""
    skipped: list[str] = []
    listing = BucketListing(bucket, check=lambda: None)
    folder, sizes = "", dict[str, int]()
    for name, length in read_blob_list(stage / BLOB_LIST_FILE):
        if folder != name[:2]:
            folder = name[:2]
            sizes = listing.sizes(folder)
        if sizes.get(name) == length:
            continue
        if not without_damaged:
            raise StorageOpenError(
                f"File {name} is damaged or missing in {bucket.location.name}; use"
                " --without-damaged to skip such files."
            )
        skipped.append(name)
    return skipped


def read_blob_list(path: Path) -> Iterator[tuple[str, int]]:
    """Yield the hash and size of each file in a list."""
    with path.open() as lines:
        for line in lines:
            name, _, size = line.partition(" ")
            yield name, int(size)


def _verify_counts(stage: Path, manifest: BackupManifest) -> None:
    """Raise `StorageOpenError` if the stores do not have the counts of the manifest."""
    known = manifest.counts
    if count_contents(stage) != (known.messages, known.channels, known.guilds, known.users):
        raise StorageOpenError(
            f"The restored message and user counts do not match {MANIFEST_FILE}."
        )
