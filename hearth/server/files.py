"""Opens the place of people's files: the disk, or a bucket."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING

from hearth.config import Config
from hearth.config.sections import Storage
from hearth.core.ports.failures import StorageAway, Unusable
from hearth.edge.metrics import Metrics
from hearth.store.blobs_disk import DiskBlobs
from hearth.store.directory import SqlDirectory
from hearth.store.upgrades.snapshot import SNAPSHOT

if TYPE_CHECKING:
    from hearth.store.blobs_s3 import S3Blobs
    from hearth.store.bucket import Bucket, Place

logger = logging.getLogger(__name__)

DISK = "disk"

START_S = 5.0
"""Time for a known bucket to answer at the start. Afterwards the server starts without it."""


async def open_files(
    config: Config, directory: SqlDirectory, wall: Callable[[], float]
) -> "tuple[DiskBlobs | S3Blobs, Bucket | None]":
    """Return the files of a server, and their bucket if they are in one.

    Raises `Unusable` if the settings name another place than the one that has the files.
    """
    data, storage = config.server.data, config.storage
    if storage.files != DISK:
        return await _open_bucket(config, directory, wall)
    if (data / "bucket").exists():
        from hearth.store.file_place import known_place, leave_place

        known = known_place(data)
        if known is not None:
            if await directory.held_blobs(b"", 1):
                raise _elsewhere(known.place, DISK)
            leave_place(data)
    return DiskBlobs(data / "blobs", wall=wall, reserve_bytes=storage.reserve_bytes), None


def open_copy(
    config: Config,
    directory: SqlDirectory,
    wall: Callable[[], float],
    draft: str,
    hold: Callable[[bytes], Awaitable[None]],
) -> "DiskBlobs | S3Blobs":
    """Return the files in a worker beside the owner, which alone deletes them."""
    data, storage = config.server.data, config.storage
    reserve_bytes = storage.reserve_bytes
    if storage.files == DISK:
        return DiskBlobs(data / "blobs", wall=wall, reserve_bytes=reserve_bytes, draft=draft)
    from hearth.store.blobs_s3 import S3Blobs
    from hearth.store.bucket import Bucket
    from hearth.store.file_place import FOLDER

    async def never() -> bool:
        return False

    return S3Blobs(
        Bucket(place_of(storage, storage.files)),
        DiskBlobs(data / "recent", wall=wall, reserve_bytes=reserve_bytes, draft=draft),
        data / FOLDER,
        directory.held_blobs,
        wall=wall,
        may_delete=never,
        recent_bytes=config.media.cache_bytes,
        hold=hold,
    )


def count_bucket(metrics: Metrics, bucket: "Bucket") -> None:
    """Show the requests to the bucket that has the files."""
    metrics.read("hearth_bucket_requests_total", "counter", "Requests to the bucket for files.",
                 lambda: bucket.requests)  # fmt: skip
    metrics.read("hearth_bucket_failures_total", "counter",
                 "Requests to the bucket that failed.", lambda: bucket.failures)  # fmt: skip
    metrics.read("hearth_bucket_available", "gauge",
                 "1 if the last request to the bucket succeeded.",
                 lambda: int(bucket.fault is None))  # fmt: skip


def place_of(storage: Storage, files: str) -> "Place":
    """Return a place such as `s3://bucket/prefix` with the key from the settings."""
    from hearth.store.bucket import Place

    if storage.s3_key_id is None or storage.s3_secret is None:
        raise Unusable(f"{files} needs s3_key_id and s3_secret in section [storage].")
    bucket, _, prefix = files.removeprefix("s3://").partition("/")
    endpoint = storage.s3_endpoint or f"https://s3.{storage.s3_region}.amazonaws.com"
    return Place(bucket, prefix, endpoint, storage.s3_region, storage.s3_key_id, storage.s3_secret)


async def _open_bucket(
    config: Config, directory: SqlDirectory, wall: Callable[[], float]
) -> "tuple[S3Blobs, Bucket]":
    from hearth.store.blobs_s3 import S3Blobs
    from hearth.store.bucket import Bucket, explain
    from hearth.store.file_place import FOLDER, keep_place, known_place, owner_for, owns

    data, storage = config.server.data, config.storage
    known = known_place(data)
    is_new = known is None or known.place != storage.files
    if is_new and await directory.held_blobs(b"", 1):
        raise _elsewhere(DISK if known is None else known.place, storage.files)
    ours = owner_for(data, storage.files) if known is None or is_new else known
    bucket = Bucket(place_of(storage, storage.files))
    owned: bool | None = None
    try:
        async with asyncio.timeout(None if is_new else START_S):
            owned = await owns(bucket, ours.owner)
    except (StorageAway, TimeoutError) as error:
        fault = bucket.fault or explain(bucket.place, error)
        # A server that used the bucket before starts without it: messages need no files.
        if is_new or fault.code:
            raise Unusable(f"{fault.text} {fault.todo}") from error
        logger.warning("files cannot be opened until the bucket answers place=%s", storage.files)
    if is_new:
        keep_place(data, ours)

    async def may_delete() -> bool:
        nonlocal owned
        if owned is None:
            owned = await owns(bucket, ours.owner)
        if not owned:
            logger.warning(
                "unused files not deleted, because another server owns the bucket; if it is gone,"
                " stop this one and run: hearth files copy --to %s",
                storage.files,
            )
        return owned

    recent = DiskBlobs(data / "recent", wall=wall, reserve_bytes=storage.reserve_bytes)
    blobs = S3Blobs(
        bucket,
        recent,
        data / FOLDER,
        directory.held_blobs,
        wall=wall,
        may_delete=may_delete,
        keeps_all=(data / SNAPSHOT).exists,  # A rollback needs files that were deleted since.
        recent_bytes=config.media.cache_bytes,
    )
    return blobs, bucket


def _elsewhere(known: str, wanted: str) -> Unusable:
    where = "on the disk" if known == DISK else f"in {known}"
    text = f"The files of this server are {where}, but files in section [storage] is {wanted}."
    if wanted == DISK:
        # This is the default, so the command may lack the server's settings.
        text += " Name the server's settings with --config."
        return Unusable(f"{text} To move the files to the disk: hearth files copy --to {wanted}")
    return Unusable(f"{text} Copy them first: hearth files copy --to {wanted}")
