"""Opens the place of people's files: the disk, or a bucket."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING

from msgspec import Struct

from hearth.config import Config
from hearth.config.sections import Storage
from hearth.core.ports.blobs import Blobs
from hearth.core.ports.failures import StorageAway, Unreachable, Unusable
from hearth.edge.metrics import Metrics
from hearth.store.addresses import Addresses
from hearth.store.blobs_disk import DiskBlobs
from hearth.store.blobs_moving import MovingBlobs
from hearth.store.directory import SqlDirectory
from hearth.store.file_move import (
    DISK,
    FileMove,
    begin_move,
    prepared_move,
    running_move,
)
from hearth.store.upgrades.snapshot import SNAPSHOT

if TYPE_CHECKING:
    from hearth.store.blobs_s3 import S3Blobs
    from hearth.store.bucket import Bucket, Place
    from hearth.world.world import World

logger = logging.getLogger(__name__)

START_S = 5.0
"""Time for a known bucket to answer at the start. Afterwards the server starts without it."""


class Files(Struct, frozen=True):
    """The files of a process: `here` is the place of the settings, `former` that before a move."""

    blobs: Blobs
    here: "DiskBlobs | S3Blobs"
    former: "DiskBlobs | S3Blobs | None" = None

    @property
    def bucket(self) -> "Bucket | None":
        """The bucket of the settings, if they name one."""
        return None if isinstance(self.here, DiskBlobs) else self.here.bucket

    def connect(self, world: "World", storage: Storage) -> None:
        """Give a world what only a bucket has: data exports, alerts and signed addresses."""
        here, blobs, former = self.here, self.blobs, self.former
        if not isinstance(here, DiskBlobs):
            from hearth.server.service_alerts import reporter

            world.exports = here.exports(world.settings.key)
            for access, health in here.bucket.health.items():
                health.connect(reporter(world, f"bucket-{access}"))
        # After a move, messages can still name uploads that are in the former bucket.
        buckets = [each for each in (here, former) if not isinstance(each, DiskBlobs | None)]
        if not buckets:
            return
        s3 = buckets[0]
        from hearth.store.direct import BucketDirect

        def has_all() -> bool:
            moving = isinstance(blobs, MovingBlobs) and blobs.is_moving()
            return s3.bucket.is_ready() and not moving

        world.direct = BucketDirect(
            s3.bucket.place,
            storage.s3_public_endpoint,
            world.clock.wall,
            s3.may_delete,
            downloads=has_all if storage.direct_downloads and s3 is here else None,
            uploads=storage.direct_uploads and s3 is here,
            former=buckets[1].bucket.place if buckets[1:] else None,
        )


async def open_files(
    config: Config, directory: SqlDirectory, wall: Callable[[], float], keep_until: float = 0.0
) -> Files:
    """Return the files of a server. If the settings name a prepared place, begin the move to it.

    A bucket keeps unused files until the Unix time `keep_until`, for the snapshot of another node.
    Raises `Unusable` if the settings name another place than the one that has the files.
    """
    data, storage = config.server.data, config.storage
    move = running_move(data)
    begins = move is None and (move := _wanted_move(config)) is not None
    former = None if move is None else move.other(storage.files)
    if move is not None and (former is None or _lacks_key(storage)):
        raise Unusable(
            f"The files of this server are moving from {move.source} to {move.target}. Name the"
            " server's settings with --config. Until the move is finished, section [storage] needs"
            " one of these places in files, and the key of the bucket."
        )
    if storage.files == DISK:
        if move is None:
            await _require_disk(config, directory)
        here = DiskBlobs(data / "blobs", wall=wall, reserve_bytes=storage.reserve_bytes)
    else:
        here = await _open_bucket(config, directory, wall, keep_until, moving=move is not None)
    if former is None:
        return Files(here, here)
    old = _beside(config, former, directory, wall, "tmp-former")
    if begins:
        begin_move(data)
    return Files(MovingBlobs(here, old, data), here, old)


def open_copy(
    config: Config,
    directory: SqlDirectory,
    wall: Callable[[], float],
    draft: str,
    hold: Callable[[bytes], Awaitable[None]],
) -> Files:
    """Return the files in a worker beside the owner, which alone deletes them."""
    data, files = config.server.data, config.storage.files
    here = _beside(config, files, directory, wall, draft, hold)
    move = running_move(data)
    if move is None or (former := move.other(files)) is None:
        return Files(here, here)
    old = _beside(config, former, directory, wall, f"{draft}-former")
    return Files(MovingBlobs(here, old, data), here, old)


def start_move(config: Config, world: "World") -> None:
    """Finish the move of files in the background, if there is one."""
    move = running_move(config.server.data)
    if move is not None and (former := move.other(config.storage.files)) is not None:
        from hearth.server.file_move import finish_move

        world.tasks.start(finish_move(world, config, former), name="file-move")


def _wanted_move(config: Config) -> FileMove | None:
    """Return the prepared move if the settings name its target.

    The nodes of a cluster cannot move: each of them knows only its own data directory.
    """
    move = prepared_move(config.server.data)
    if move is None or move.target != config.storage.files or config.cluster.address is not None:
        return None
    from hearth.store.file_place import known_place

    known = known_place(config.server.data)
    return move if move.source == (DISK if known is None else known.place) else None


def _lacks_key(storage: Storage) -> bool:
    return storage.s3_key_id is None or storage.s3_secret is None


async def _require_disk(config: Config, directory: SqlDirectory) -> None:
    """Raise `Unusable` if the server has files in a bucket."""
    data = config.server.data
    if (data / "bucket").exists():
        from hearth.store.file_place import known_place, leave_place

        known = known_place(data)
        if known is not None:
            if await directory.held_blobs(b"", 1):
                raise _elsewhere(known.place, DISK)
            leave_place(data)


def _beside(
    config: Config,
    place: str,
    directory: SqlDirectory,
    wall: Callable[[], float],
    draft: str,
    hold: Callable[[bytes], Awaitable[None]] | None = None,
) -> "DiskBlobs | S3Blobs":
    """Return the files of a place, for a process that deletes none of them."""
    data, storage = config.server.data, config.storage
    reserve_bytes = storage.reserve_bytes
    if place == DISK:
        return DiskBlobs(data / "blobs", wall=wall, reserve_bytes=reserve_bytes, draft=draft)
    from hearth.store.blobs_s3 import S3Blobs
    from hearth.store.bucket import Bucket
    from hearth.store.file_place import FOLDER

    async def never() -> bool:
        return False

    return S3Blobs(
        Bucket(place_of(storage, place)),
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
    config: Config,
    directory: SqlDirectory,
    wall: Callable[[], float],
    keep_until: float,
    *,
    moving: bool,
) -> "S3Blobs":
    from hearth.store.blobs_s3 import S3Blobs
    from hearth.store.bucket import Bucket
    from hearth.store.bucket_errors import explain
    from hearth.store.file_place import FOLDER, keep_place, known_place, owner_of, owns

    data, storage = config.server.data, config.storage
    known = known_place(data)
    is_new = not moving and (known is None or known.place != storage.files)
    if is_new and await directory.held_blobs(b"", 1):
        raise _elsewhere(DISK if known is None else known.place, storage.files)
    ours = owner_of(data, storage.files)
    bucket = Bucket(place_of(storage, storage.files))
    addresses = Addresses(data, storage)
    owned: bool | None = None
    try:
        async with asyncio.timeout(None if is_new else START_S):
            owned = await owns(bucket, ours.owner)
    except (StorageAway, TimeoutError) as error:
        fault = bucket.fault or explain(bucket.place, error)
        # A server that used the bucket before starts without it: messages need no files.
        if is_new or fault.stops_start:
            raise Unusable(f"{fault.text} {fault.todo}") from error
        addresses.require_same(Unreachable(f"{fault.text} {fault.todo}", "s3_endpoint"))
        logger.warning("files cannot be opened until the bucket answers place=%s", storage.files)
    else:
        await asyncio.to_thread(addresses.keep, "s3_endpoint")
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
    return S3Blobs(
        bucket,
        recent,
        data / FOLDER,
        directory.held_blobs,
        wall=wall,
        may_delete=may_delete,
        # A rollback needs files that were deleted since.
        keeps_all=lambda: wall() < keep_until or (data / SNAPSHOT).exists(),
        recent_bytes=config.media.cache_bytes,
    )


def _elsewhere(known: str, wanted: str) -> Unusable:
    where = "on the disk" if known == DISK else f"in {known}"
    text = f"The files of this server are {where}, but files in section [storage] is {wanted}."
    if wanted == DISK:
        # This is the default, so the command may lack the server's settings.
        text += " Name the server's settings with --config."
        return Unusable(f"{text} To move the files to the disk: hearth files copy --to {wanted}")
    return Unusable(f"{text} Copy them first: hearth files copy --to {wanted}")
