"""The shares of the disk that members' files may take."""

import asyncio
import shutil

from hearth.core.backups.manifest import BLOBS_DIR
from hearth.core.operator.disk_space import USER_FRACTION, low_space_threshold
from hearth.runtime.settings import RuntimeSettings


def file_reserve_bytes(settings: RuntimeSettings) -> int:
    """Return the free space that exports and imports leave in the data directory."""
    if settings.data is None:
        return settings.reserve_bytes
    return low_space_threshold(shutil.disk_usage(settings.data).total, settings.reserve_bytes)


async def max_user_bytes(settings: RuntimeSettings) -> int:
    """Return one person's allowance, or 0 for no limit. It grows when the disk is enlarged."""
    if settings.media.user_bytes is not None or settings.data is None:
        return settings.media.user_bytes or 0
    blobs = settings.data / BLOBS_DIR
    # An unmounted disk can leave a dangling link. The store then refuses the file.
    disk = await asyncio.to_thread(
        lambda: shutil.disk_usage(blobs if blobs.exists() else blobs.parent)
    )
    return int(disk.total * USER_FRACTION)
