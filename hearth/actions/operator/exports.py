"""Data exports: a person or the operator asks for a zip file with everything of that person.

`export_contents` says what is in it.
"""

import errno
import logging
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.operator.admin import UserNamed, find_user
from hearth.actions.operator.export_contents import write_export
from hearth.actions.operator.export_files import folder_of, path_of, remove, store, sweep
from hearth.actions.operator.operator_log import write_down
from hearth.core.errors import (
    ROUTE_NOT_FOUND,
    STORAGE_FULL,
    Refused,
    rate_limited,
)
from hearth.core.ids import created_ms
from hearth.core.models.exports import (
    COMPLETED,
    FAILED,
    KEEP_MS,
    QUEUED,
    GuildExport,
    Harvest,
    HarvestObject,
    harvest_object,
)
from hearth.core.operations import File, operation
from hearth.core.ports.failures import Conflict, StorageAway, StorageFull
from hearth.world.scopes import AsOperator, AsPerson
from hearth.world.world import World

logger = logging.getLogger(__name__)

DAY_MS = 24 * 3_600_000
"""Time between two exports of a person; `scale` of `[limits]` shortens it."""


class ExportMade(Struct):
    """The path of an export on the server's disk. The caller removes the file."""

    path: str


# Operations of people


@operation("POST", "/users/@me/harvest", commits=True)
async def create_harvest(here: AsPerson) -> HarvestObject:
    """Start an export of the caller's data, once a day; a failed one may be repeated at once."""
    world, me = here.world, here.who.user_id
    folder_of(world)  # Refuses on a server without a disk.
    now = world.wall_ms()
    last = await world.directory.harvest(me)
    if last is not None and last.status != FAILED:
        left_ms = last.created_at_ms + DAY_MS / world.settings.scale - now
        if left_ms > 0 or last.status == QUEUED:
            raise rate_limited(max(round(left_ms / 1000, 3), 1.0))
    harvest = Harvest(user_id=me, id=world.make_id(), created_at_ms=now)
    await world.commit(here.home, [], [], [], [harvest])
    if last is not None:
        await remove(world, last.id)
    world.tasks.start(_make(world, harvest), name="export")
    return harvest_object(harvest)


@operation("GET", "/users/@me/harvest")
async def get_harvest(here: AsPerson) -> HarvestObject | None:
    """Return the caller's last export, as long as it is kept."""
    harvest = await here.world.directory.harvest(here.who.user_id)
    return None if harvest is None else harvest_object(harvest)


@operation("GET", "/users/@me/harvest/{harvest_id}/download")
async def download_harvest(here: AsPerson, harvest_id: int) -> File:
    """Return the file of the caller's export."""
    harvest = await here.world.directory.harvest(here.who.user_id)
    if harvest is None or harvest.id != harvest_id or harvest.status != COMPLETED:
        raise Refused(ROUTE_NOT_FOUND)
    path = str(path_of(here.world, harvest_id))
    return File(path=path, name=f"data-{harvest_id}.zip", export_id=harvest_id)


# Operations of the operator


@operation(name="export_user")
async def export_user(here: AsOperator, body: UserNamed) -> ExportMade:
    """Write all data of a person or bot to a file. The operator log records it first."""
    world = here.world
    folder = folder_of(world)
    user = await find_user(world, body.user)
    path = path_of(world, await write_down(here, "export_user", user.id))
    async with world.exporting:
        try:
            await write_export(world, user.id, path)
        except StorageFull as error:  # The storage of files is away.
            raise error.refused() from error
        except OSError as error:
            logger.warning("export failed user=%d reason=%s", user.id, error.strerror)
            if error.errno != errno.ENOSPC:
                raise Refused(STORAGE_FULL) from error
            full = StorageFull(f"The disk of {folder} has no room for this export.")
            raise full.refused() from full
    return ExportMade(str(path))


# Files of exports


async def forget_export(world: World, user_id: int) -> None:
    """Remove the file of a deleted person; SQL deletes its row with the account."""
    harvest = await world.directory.harvest(user_id)
    if harvest is not None and world.settings.data is not None:
        await remove(world, harvest.id)


async def finish_exports(world: World) -> None:
    """Remove unfinished and unknown files, then make the exports that a restart interrupted."""
    if world.settings.data is None:
        return
    await _tidy(world, grace_ms=0)
    for harvest in await world.directory.harvests():
        if harvest.status == QUEUED:
            await _make(world, harvest)


async def tidy_exports(world: World) -> None:
    """Remove expired exports."""
    if world.settings.data is not None:
        await _tidy(world, grace_ms=DAY_MS)


async def _tidy(world: World, grace_ms: int) -> None:
    """Delete expired exports, and files older than `grace_ms` that belong to no export."""
    now = world.wall_ms()
    known = [*await world.directory.harvests(), *await world.directory.guild_exports()]
    old = [each for each in known if each.created_at_ms <= now - KEEP_MS]
    if old:
        await world.write([], old)
    kept = {each.id for each in known if each not in old and each.status == COMPLETED}
    with suppress(StorageAway):  # The bucket itself logs that it is away.
        await sweep(world, lambda id: id not in kept and created_ms(id) <= now - grace_ms)
        for each in known:
            if each.id in kept and not await store(world, each.id):
                await _give_up(world, each)


async def _give_up(world: World, export: Harvest | GuildExport) -> None:
    """Let a person repeat an export whose file is lost, as after a restore or a move."""
    if isinstance(export, Harvest):
        last = await world.directory.harvest(export.user_id)
    else:
        last = await world.directory.guild_export(export.guild_id)
    if last == export:
        with suppress(Conflict):  # The person or the guild was deleted meanwhile.
            await world.write([replace(export, status=FAILED)])


async def _make(world: World, harvest: Harvest) -> None:
    """Write the file of an export and record the outcome. One export runs at a time."""
    user_id = harvest.user_id
    path = path_of(world, harvest.id)
    async with world.exporting:
        if await world.directory.harvest(user_id) != harvest:
            return
        try:
            await write_export(world, user_id, path)
            await store(world, harvest.id)
            status = COMPLETED
        except (OSError, StorageFull) as error:
            reason = error.strerror if isinstance(error, OSError) else error
            logger.warning("export failed user=%d reason=%s", user_id, reason)
            await remove(world, harvest.id)
            status = FAILED
        done = replace(harvest, status=status, completed_at_ms=world.wall_ms())
        try:
            await world.write([done])
        except (Conflict, Refused):
            # The person was deleted meanwhile, or the disk is full; the next start tries again.
            await remove(world, harvest.id)
