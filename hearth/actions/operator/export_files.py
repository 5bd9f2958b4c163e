"""Export files. They are written to disk, then uploaded to the bucket if there is one."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from hearth.core.errors import FEATURE_DISABLED, ApiError
from hearth.core.ports.errors import StorageUnavailableError
from hearth.runtime.runtime import Runtime
from hearth.util.atomic_write import TEMP_SUFFIX

EXPORTS_DIR = "exports"


def get_exports_dir(runtime: Runtime) -> Path:
    """Return the exports directory. Fails with error 40006 without a data directory."""
    if runtime.settings.data is None:
        raise ApiError(FEATURE_DISABLED)
    return runtime.settings.data / EXPORTS_DIR


def get_export_path(runtime: Runtime, id: int) -> Path:
    """Return the local path of an export."""
    return get_exports_dir(runtime) / f"{id}.zip"


async def store_export(runtime: Runtime, id: int) -> bool:
    """Move a finished export to permanent storage. Return False if the file is lost.

    Raises `StorageUnavailableError`.
    """
    path = get_export_path(runtime, id)
    if not await asyncio.to_thread(path.exists):
        return (
            runtime.exports.bucket is not None and await runtime.exports.bucket.size(id) is not None
        )
    if runtime.exports.bucket is not None:
        await runtime.exports.bucket.put(id, str(path))
        await asyncio.to_thread(path.unlink, missing_ok=True)
    return True


async def remove_export(runtime: Runtime, id: int) -> None:
    """Delete an export. If the bucket is unavailable, `sweep_exports` does so later."""
    with suppress(FileNotFoundError, NotADirectoryError):
        await asyncio.to_thread(get_export_path(runtime, id).unlink)
    if runtime.exports.bucket is not None:
        with suppress(StorageUnavailableError):
            await runtime.exports.bucket.delete(id)


async def sweep_exports(runtime: Runtime, is_unused: Callable[[int], bool]) -> None:
    """Delete unused export files, local ones first. Raises `StorageUnavailableError`."""

    def sweep_disk() -> None:
        for path in get_exports_dir(runtime).glob("*"):
            name = path.name.removesuffix(TEMP_SUFFIX).removesuffix(".zip")
            if is_unused(int(name) if name.isdecimal() else 0):
                path.unlink(missing_ok=True)

    await asyncio.to_thread(sweep_disk)
    if runtime.exports.bucket is not None and runtime.partitions.coordinating.is_set():
        for id in filter(is_unused, await runtime.exports.bucket.ids()):
            await runtime.exports.bucket.delete(id)
