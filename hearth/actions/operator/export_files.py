"""The files of data exports. They are written to the disk, and go to the bucket if there is one."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from hearth.core.errors import FEATURE_DISABLED, Refused
from hearth.core.ports.failures import StorageAway
from hearth.edge.archive import UNFINISHED
from hearth.world.world import World

FOLDER = "exports"


def folder_of(world: World) -> Path:
    """Return the folder of all exports. Refuse with 40006 if the server has no disk."""
    if world.settings.data is None:
        raise Refused(FEATURE_DISABLED)
    return world.settings.data / FOLDER


def path_of(world: World, id: int) -> Path:
    """Return the place of an export on this disk."""
    return folder_of(world) / f"{id}.zip"


async def store(world: World, id: int) -> bool:
    """Bring a finished export to its place; return False if it is lost. Raises `StorageAway`."""
    path = path_of(world, id)
    if not await asyncio.to_thread(path.exists):
        return world.exports is not None and await world.exports.size(id) is not None
    if world.exports is not None:
        await world.exports.put(id, str(path))
        await asyncio.to_thread(path.unlink, missing_ok=True)
    return True


async def remove(world: World, id: int) -> None:
    """Delete an export. If the bucket is away, `sweep` does so later."""
    with suppress(FileNotFoundError, NotADirectoryError):
        await asyncio.to_thread(path_of(world, id).unlink)
    if world.exports is not None:
        with suppress(StorageAway):
            await world.exports.delete(id)


async def sweep(world: World, is_unused: Callable[[int], bool]) -> None:
    """Delete the files whose IDs are unused. Raises `StorageAway` after those of the disk."""

    def sweep_disk() -> None:
        for path in folder_of(world).glob("*"):
            name = path.name.removesuffix(UNFINISHED).removesuffix(".zip")
            if is_unused(int(name) if name.isdecimal() else 0):
                path.unlink(missing_ok=True)

    await asyncio.to_thread(sweep_disk)
    if world.exports is not None:
        for id in filter(is_unused, await world.exports.ids()):
            await world.exports.delete(id)
