"""Finishes a move of files in a running server: copies what the old place got meanwhile."""

import asyncio
import logging
import time
from contextlib import AsyncExitStack
from typing import TYPE_CHECKING

from hearth.actions.messages.direct_uploads import take_in
from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.config import Config
from hearth.core.errors import Refused
from hearth.core.ports.failures import StorageFull
from hearth.server.files import DISK, place_of
from hearth.store.blobs_disk import DiskBlobs
from hearth.store.bucket import Bucket
from hearth.store.direct import FOLDER
from hearth.store.file_move import end_move, is_used
from hearth.store.file_place import keep_place, known_place, leave_place, owner_of, reserve_place
from hearth.store.moving import BucketSide, DiskSide, Side, copy_files, forget_copy

if TYPE_CHECKING:
    from hearth.world.world import World

logger = logging.getLogger(__name__)

ALERT = "file-move"

LOOK_S = 0.1
"""Interval at which the server looks whether workers with the earlier settings have ended."""

FIRST_PAUSE_S, LONGEST_PAUSE_S = 1.0, 60.0
"""Pause before another attempt. It doubles after each failure."""


async def finish_move(world: "World", config: Config, former: str) -> None:
    """Bring the last files from `former` to the place of the settings. Retry until that is done."""
    files, pause_s = config.storage.files, FIRST_PAUSE_S
    while True:
        try:
            # Backups and the deletion of unused files know one place only, so they wait.
            async with world.collecting:
                await _finish(world, config, former)
            break
        except (StorageFull, OSError) as error:
            logger.warning("files not moved retry_s=%.0f reason=%s", pause_s, error)
            text = f"The move of files from {former} to {files} cannot be finished."
            remedy = "Keep both places, and see the log for the reason. Hearth keeps trying."
            await raise_alert(world, ALERT, text, remedy)
        await asyncio.sleep(pause_s)
        pause_s = min(2 * pause_s, LONGEST_PAUSE_S)
    await clear_alert(world, ALERT)


async def _finish(world: "World", config: Config, former: str) -> None:
    data, files = config.server.data, config.storage.files
    while is_used(data, former):  # noqa: ASYNC110
        await asyncio.sleep(LOOK_S)
    if former != DISK:
        await _take_in_uploads(world, Bucket(place_of(config.storage, former)))
    async with AsyncExitStack() as stack:
        source, target = side_of(config, former), side_of(config, files, stack)
        done = await copy_files(
            source, target, files, data, lambda folders, done: None, retry=False
        )
    for name in done.damaged:
        logger.error("damaged file not moved hash=%s", name)
    known = known_place(data)
    if files != DISK:
        keep_place(data, owner_of(data, files))
        if known is not None and known.place != files:
            reserve_place(data, known)
    elif known is not None:
        leave_place(data)
    forget_copy(data)
    end_move(data)
    logger.info("files moved from=%s to=%s copied=%d", former, files, done.new)


async def _take_in_uploads(world: "World", former: Bucket) -> None:
    """Store the direct uploads that wait for a message: the old place may be deleted soon."""
    async for page in former.pages(FOLDER):
        for item in page:
            try:
                await take_in(world, item.key.removeprefix(f"{FOLDER}/"))
            except Refused as refused:
                if refused.error.status == 429 or refused.error.status >= 500:
                    raise OSError(f"An upload was not taken in: {refused}") from refused


def side_of(config: Config, place: str, written: AsyncExitStack | None = None) -> Side:
    """Return a place for a copy. To write to it, pass the stack that closes it."""
    if place != DISK:
        return BucketSide(Bucket(place_of(config.storage, place)))
    path, reserve_bytes = config.server.data / "blobs", config.storage.reserve_bytes
    if written is None:
        return DiskSide(path)
    blobs = DiskBlobs(path, wall=time.time, reserve_bytes=reserve_bytes, draft="tmp-copy")
    written.push_async_callback(blobs.close)
    return DiskSide(path, blobs)
