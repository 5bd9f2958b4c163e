"""Opens the file storage backend: the local disk or an S3 bucket."""

import asyncio
import logging
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from msgspec import Struct

from hearth.config import Config
from hearth.config.sections import StorageConfig
from hearth.core.messages.files.blobs import BlobStore
from hearth.core.operator.stamps import BUCKET_STAMPS
from hearth.core.ports.errors import (
    StorageOpenError,
    StorageUnavailableError,
    StorageUnreachableError,
)
from hearth.runtime.stamps import StampLedger, StoreGuard
from hearth.store.files.disk import DiskBlobStore
from hearth.store.files.dual_write import DualWriteBlobStore
from hearth.store.files.marker import (
    EXPECTED_FILE,
    SAMPLE_SIZE,
    adopt_blobs,
    require_blobs,
    write_marker,
)
from hearth.store.known_addresses import KnownAddresses
from hearth.store.metadata import SqlMetadataStore
from hearth.store.transfer.file_state import (
    DISK,
    FileTransfer,
    begin_transfer,
    get_active_transfer,
    get_prepared_transfer,
)
from hearth.store.upgrades.snapshot import SNAPSHOT_DIR
from hearth.util.metrics import Metrics

if TYPE_CHECKING:
    from hearth.runtime.runtime import Runtime
    from hearth.store.files.bucket import S3Bucket
    from hearth.store.files.bucket_location import BucketLocation
    from hearth.store.files.s3 import S3BlobStore

logger = logging.getLogger(__name__)

STARTUP_TIMEOUT_S = 5.0
"""How long startup waits for a known bucket before it continues without it."""


class FileStorage(Struct, frozen=True):
    """A process's file storage. `previous` is the old backend during a transfer.

    `guard` belongs to `current`, if that is a bucket.
    """

    blobs: BlobStore
    current: "DiskBlobStore | S3BlobStore"
    previous: "DiskBlobStore | S3BlobStore | None" = None
    guard: StoreGuard | None = None

    @property
    def bucket(self) -> "S3Bucket | None":
        """The bucket of the settings, if they name one."""
        return None if isinstance(self.current, DiskBlobStore) else self.current.bucket

    def attach(self, runtime: "Runtime", storage: StorageConfig) -> None:
        """Set up the bucket-only features: export storage, alerts and presigned URLs."""
        current, blobs, previous = self.current, self.blobs, self.previous
        runtime.stamps.bucket = self.guard
        if not isinstance(current, DiskBlobStore):
            from hearth.server.operator.service_alerts import alert_reporter

            runtime.exports.bucket = current.exports(runtime.settings.key)
            for access, health in current.bucket.health.items():
                health.connect(alert_reporter(runtime, f"bucket-{access}"))
        # After a transfer, messages can still name uploads that are in the former bucket.
        buckets = [
            backend
            for backend in (current, previous)
            if not isinstance(backend, DiskBlobStore | None)
        ]
        if not buckets:
            return
        s3 = buckets[0]
        from hearth.store.files.presigned import S3DirectAccess

        def has_all() -> bool:
            moving = isinstance(blobs, DualWriteBlobStore) and blobs.is_transferring()
            return s3.bucket.is_ready() and not moving

        runtime.files.presigner = S3DirectAccess(
            s3.bucket.location,
            storage.s3_public_endpoint,
            runtime.clock.wall,
            s3.may_delete,
            downloads=has_all if storage.direct_downloads and s3 is current else None,
            uploads=storage.direct_uploads and s3 is current,
            previous=buckets[1].bucket.location if buckets[1:] else None,
        )


async def open_files(
    config: Config, metadata: SqlMetadataStore, wall: Callable[[], float], keep_until: float = 0.0
) -> FileStorage:
    """Open the file storage, and begin a prepared transfer if its target is configured.

    A bucket keeps unused files until the Unix time `keep_until`, for another node's snapshot.
    Raises `StorageOpenError` if the configured backend is not the one that has the files.
    """
    data, storage = config.server.data, config.storage
    transfer = get_active_transfer(data)
    begins = transfer is None and (transfer := _requested_transfer(config)) is not None
    previous = _get_previous_backend(storage, transfer)
    if storage.files == DISK and transfer is None:
        await _require_disk(config, metadata)
    if DISK in (storage.files, previous):
        if transfer is not None and transfer.target == DISK:
            await asyncio.to_thread(write_marker, data / "blobs")  # Its files are still arriving.
        sample = await metadata.referenced_blobs(b"", SAMPLE_SIZE)
        await asyncio.to_thread(adopt_blobs, data, sample)
    if storage.files == DISK:
        current = DiskBlobStore(
            data / "blobs",
            wall=wall,
            reserve_bytes=storage.reserve_bytes,
            list_referenced=metadata.referenced_blobs,
            needs_marker=True,
        )
        guard = None
    else:
        current, guard = await _open_bucket(
            config, metadata, wall, keep_until, moving=transfer is not None
        )
        if previous != DISK:
            (data / EXPECTED_FILE).unlink(missing_ok=True)
    if previous is None:
        return FileStorage(current, current, guard=guard)
    old = _open_secondary(config, previous, metadata, wall, "tmp-former")
    if begins:
        begin_transfer(data)
    return FileStorage(DualWriteBlobStore(current, old, data), current, old, guard)


def open_upload_parts(
    config: Config, wall: Callable[[], float], temp_dir: str = "tmp"
) -> DiskBlobStore | None:
    """Open the local store for parts of uploads. A cluster has none: all its nodes need them."""
    if config.cluster.address is not None:
        return None
    path = config.server.data / "parts"
    reserve_bytes = config.storage.reserve_bytes
    if config.storage.files != DISK:
        # This disk isn't sized for files, and abandoned uploads must not stop all others.
        reserve_bytes *= 2
    return DiskBlobStore(path, wall=wall, reserve_bytes=reserve_bytes, temp_dir=temp_dir)


async def check_files(config: Config, *, has_files: bool, sample: Sequence[bytes] = ()) -> None:
    """Raise like `open_files`, but claim no bucket and begin no transfer.

    `sample` has some of the files that the metadata names.
    """
    from hearth.store.files.bucket import S3Bucket
    from hearth.store.files.bucket_claim import read_bucket_claim

    storage = config.storage
    transfer = get_active_transfer(config.server.data) or _requested_transfer(config)
    _get_previous_backend(storage, transfer)
    known = read_bucket_claim(config.server.data)
    backend = DISK if known is None else known.place
    is_new = transfer is None and backend != storage.files
    if storage.files == DISK:
        if is_new and has_files:
            raise _wrong_backend_error(backend, DISK)
        if transfer is None:
            require_blobs(config.server.data, sample)
        return
    if is_new and has_files:
        raise _new_bucket_error(config)
    bucket = S3Bucket(get_bucket_location(storage, storage.files))
    await _reach_bucket(config, bucket, _probe_claim(bucket), is_new=is_new)


async def _probe_claim(bucket: "S3Bucket") -> None:
    """Try the requests with which a start claims a bucket."""
    from hearth.store.files.bucket_claim import CLAIM_KEY

    async def chunks() -> AsyncIterator[bytes]:
        yield b"?"

    if await bucket.get(CLAIM_KEY) is None:
        key = f"probe-{secrets.token_hex(8)}"
        await bucket.put(key, chunks(), 1)
        with suppress(StorageUnavailableError):  # A start deletes nothing.
            await bucket.delete(key)


def _get_previous_backend(storage: StorageConfig, transfer: FileTransfer | None) -> str | None:
    """Return a transfer's other backend. Raises `StorageOpenError` if the settings don't fit."""
    previous = None if transfer is None else transfer.other(storage.files)
    if transfer is not None and (previous is None or _lacks_key(storage)):
        raise StorageOpenError(
            f"This server's files are being moved from {transfer.source} to {transfer.target}."
            " Pass the server's config file with --config. Until the move is finished,"
            " storage.files must be one of these backends, and the bucket's access key must be"
            " set."
        )
    return previous


def open_worker_files(
    config: Config,
    metadata: SqlMetadataStore,
    wall: Callable[[], float],
    temp_dir: str,
    hold: Callable[[bytes], Awaitable[None]],
) -> FileStorage:
    """Open the file storage in a worker. Only the leader collects unused files."""
    data, files = config.server.data, config.storage.files
    current = _open_secondary(config, files, metadata, wall, temp_dir, hold)
    transfer = get_active_transfer(data)
    if transfer is None or (previous := transfer.other(files)) is None:
        return FileStorage(current, current)
    old = _open_secondary(config, previous, metadata, wall, f"{temp_dir}-former")
    return FileStorage(DualWriteBlobStore(current, old, data), current, old)


def _requested_transfer(config: Config) -> FileTransfer | None:
    """Return the prepared transfer if its target is configured.

    Clusters do not support live transfers, because each node sees only its own data directory.
    """
    transfer = get_prepared_transfer(config.server.data)
    if (
        transfer is None
        or transfer.target != config.storage.files
        or config.cluster.address is not None
    ):
        return None
    from hearth.store.files.bucket_claim import read_bucket_claim

    known = read_bucket_claim(config.server.data)
    return transfer if transfer.source == (DISK if known is None else known.place) else None


def _lacks_key(storage: StorageConfig) -> bool:
    return storage.s3_key_id is None or storage.s3_secret is None


async def _require_disk(config: Config, metadata: SqlMetadataStore) -> None:
    """Raise `StorageOpenError` if the server has files in a bucket."""
    data = config.server.data
    if (data / "bucket").exists():
        from hearth.store.files.bucket_claim import deactivate_bucket_claim, read_bucket_claim

        known = read_bucket_claim(data)
        if known is not None:
            if await metadata.referenced_blobs(b"", 1):
                raise _wrong_backend_error(known.place, DISK)
            deactivate_bucket_claim(data)


def _open_secondary(
    config: Config,
    backend: str,
    metadata: SqlMetadataStore,
    wall: Callable[[], float],
    temp_dir: str,
    hold: Callable[[bytes], Awaitable[None]] | None = None,
) -> "DiskBlobStore | S3BlobStore":
    """Open a backend for a process that collects no unused files."""
    data, storage = config.server.data, config.storage
    reserve_bytes = storage.reserve_bytes
    if backend == DISK:
        return DiskBlobStore(
            data / "blobs",
            wall=wall,
            reserve_bytes=reserve_bytes,
            temp_dir=temp_dir,
            needs_marker=True,
        )
    from hearth.store.files.bucket import S3Bucket
    from hearth.store.files.bucket_claim import BUCKET_STATE_DIR, get_or_create_claim
    from hearth.store.files.s3 import S3BlobStore

    bucket = S3Bucket(get_bucket_location(storage, backend))
    guard = _create_guard(bucket, get_or_create_claim(data, backend).owner, metadata)
    return S3BlobStore(
        bucket,
        DiskBlobStore(data / "recent", wall=wall, reserve_bytes=reserve_bytes, temp_dir=temp_dir),
        data / BUCKET_STATE_DIR,
        metadata.referenced_blobs,
        wall=wall,
        may_delete=guard.may_delete,
        cache_bytes=config.media.cache_bytes,
        hold=hold,
    )


def _create_guard(bucket: "S3Bucket", owner: str, metadata: SqlMetadataStore) -> StoreGuard:
    from hearth.store.files.bucket_claim import BucketStamp

    return StoreGuard(BucketStamp(bucket, owner), StampLedger(metadata, BUCKET_STAMPS))


def register_bucket_metrics(metrics: Metrics, bucket: "S3Bucket") -> None:
    """Register the bucket's request metrics."""
    metrics.register("hearth_bucket_requests_total", "counter", "Requests to the bucket for files.",
                 lambda: bucket.requests)  # fmt: skip
    metrics.register("hearth_bucket_failures_total", "counter",
                 "Requests to the bucket that failed.", lambda: bucket.failures)  # fmt: skip
    metrics.register("hearth_bucket_available", "gauge",
                 "1 if the last request to the bucket succeeded.",
                 lambda: int(bucket.fault is None))  # fmt: skip


def get_bucket_location(storage: StorageConfig, files: str) -> "BucketLocation":
    """Combine a URL such as `s3://bucket/prefix` with the configured credentials."""
    from hearth.store.files.bucket_location import BucketLocation

    if storage.s3_key_id is None or storage.s3_secret is None:
        raise StorageOpenError(f"{files} needs storage.s3_key_id and storage.s3_secret.")
    bucket, _, prefix = files.removeprefix("s3://").partition("/")
    endpoint = storage.s3_endpoint or f"https://s3.{storage.s3_region}.amazonaws.com"
    return BucketLocation(
        bucket, prefix, endpoint, storage.s3_region, storage.s3_key_id, storage.s3_secret
    )


async def _open_bucket(
    config: Config,
    metadata: SqlMetadataStore,
    wall: Callable[[], float],
    keep_until: float,
    *,
    moving: bool,
) -> tuple["S3BlobStore", StoreGuard]:
    from hearth.store.files.bucket import S3Bucket
    from hearth.store.files.bucket_claim import (
        BUCKET_STATE_DIR,
        claim_bucket,
        get_or_create_claim,
        read_bucket_claim,
        save_bucket_claim,
    )
    from hearth.store.files.s3 import S3BlobStore

    data, storage = config.server.data, config.storage
    known = read_bucket_claim(data)
    is_new = not moving and (known is None or known.place != storage.files)
    if is_new and await metadata.referenced_blobs(b"", 1):
        raise _new_bucket_error(config)
    claim = get_or_create_claim(data, storage.files)
    bucket = S3Bucket(get_bucket_location(storage, storage.files))
    if await _reach_bucket(config, bucket, claim_bucket(bucket, claim.owner), is_new=is_new):
        await asyncio.to_thread(KnownAddresses(data, storage).record, "s3_endpoint")
    if is_new:
        save_bucket_claim(data, claim)
    guard = _create_guard(bucket, claim.owner, metadata)
    recent = DiskBlobStore(data / "recent", wall=wall, reserve_bytes=storage.reserve_bytes)
    blobs = S3BlobStore(
        bucket,
        recent,
        data / BUCKET_STATE_DIR,
        metadata.referenced_blobs,
        wall=wall,
        may_delete=guard.may_delete,
        # A rollback needs files that were deleted since.
        keeps_all=lambda: wall() < keep_until or (data / SNAPSHOT_DIR).exists(),
        cache_bytes=config.media.cache_bytes,
    )
    return blobs, guard


async def _reach_bucket(
    config: Config, bucket: "S3Bucket", request: Awaitable[object], *, is_new: bool
) -> bool:
    """Return whether `request` succeeds. Raises `StorageOpenError` if a start depends on it."""
    from hearth.store.files.bucket_errors import classify_bucket_error

    storage = config.storage
    addresses = KnownAddresses(config.server.data, storage)
    try:
        async with asyncio.timeout(None if is_new else STARTUP_TIMEOUT_S):
            await request
    except (StorageUnavailableError, TimeoutError) as error:
        fault = bucket.fault or classify_bucket_error(bucket.location, error)
        # A server that used the bucket before starts without it: messages need no files.
        if is_new or fault.stops_start:
            raise StorageOpenError(f"{fault.text} {fault.todo}") from error
        addresses.require_unchanged(
            StorageUnreachableError(f"{fault.text} {fault.todo}", "s3_endpoint")
        )
        logger.warning("files unavailable until the bucket responds bucket=%s", storage.files)
        return False
    return True


def _new_bucket_error(config: Config) -> StorageOpenError:
    """Return the error for a server that has files, but no claim on the configured bucket."""
    from hearth.store.files.bucket_claim import BUCKET_STATE_DIR, is_claim_lost, read_bucket_claim

    data = config.server.data
    storage = config.storage
    known = read_bucket_claim(data)
    if is_claim_lost(data):
        return StorageOpenError(
            f"The claim on {storage.files} in {data / BUCKET_STATE_DIR} is damaged or missing."
            " Run `hearth admin repair`."
        )
    return _wrong_backend_error(DISK if known is None else known.place, storage.files)


def _wrong_backend_error(known: str, configured: str) -> StorageOpenError:
    where = "on the disk" if known == DISK else f"in {known}"
    text = f"This server's files are {where}, but storage.files is {configured}."
    if configured == DISK:
        # This is the default, so the command may lack the server's settings.
        text += " Pass the server's config file with --config."
        return StorageOpenError(
            f"{text} To move the files to the disk: hearth files copy --to {configured}"
        )
    return StorageOpenError(f"{text} Copy them first: hearth files copy --to {configured}")
