"""The shares of the disk that members' files may take."""

import asyncio
import shutil
from pathlib import Path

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
    total_bytes, _ = await asyncio.to_thread(_measure_files_disk, settings.data)
    return int(total_bytes * USER_FRACTION)


async def max_recent_bytes(settings: RuntimeSettings) -> int:
    """Return how much one person may upload until deleted files are gone, or 0 for no limit.

    Beyond their allowance, nobody takes more of the disk than they leave for everybody else.
    """
    allowance_bytes = await max_user_bytes(settings)
    if not allowance_bytes or settings.data is None:
        return 0
    total_bytes, free_bytes = await asyncio.to_thread(_measure_files_disk, settings.data)
    room_bytes = free_bytes - low_space_threshold(total_bytes, settings.reserve_bytes)
    return max(allowance_bytes, room_bytes)


def _measure_files_disk(data: Path) -> tuple[int, int]:
    """Return the size and the free space of the disk for uploaded files."""
    blobs = data / BLOBS_DIR
    # An unmounted disk can leave a dangling link. The store then refuses the file.
    disk = shutil.disk_usage(blobs if blobs.exists() else data)
    return disk.total, disk.free
