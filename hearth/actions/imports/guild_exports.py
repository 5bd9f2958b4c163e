"""Exports of communities: the owner or the operator asks for a zip file with everything in one.

The files lie beside those of people's exports, and `operator/exports.py` deletes expired ones.
"""

import errno
import logging
from asyncio import to_thread
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.imports.export_writer import write_guild
from hearth.actions.operator.admin import GuildNamed, find_guild_id
from hearth.actions.operator.export_files import folder_of, path_of, remove, store
from hearth.actions.operator.exports import ExportMade
from hearth.actions.operator.operator_log import person_of, write_down
from hearth.actions.people import tickets
from hearth.actions.people.auth import prove
from hearth.core.errors import (
    MISSING_PERMISSIONS,
    ROUTE_NOT_FOUND,
    STORAGE_FULL,
    USERS_ONLY,
    Refused,
    rate_limited,
)
from hearth.core.file_names import address_name, dated_name
from hearth.core.ids import created_ms
from hearth.core.limits import Rate
from hearth.core.models.accounts import ACTIVE
from hearth.core.models.audit import AuditAction
from hearth.core.models.exports import (
    COMPLETED,
    FAILED,
    QUEUED,
    GuildExport,
    GuildExportCreate,
    GuildExportObject,
    Progress,
    guild_export_object,
)
from hearth.core.operations import OPERATIONS, SYSTEM, File, operation
from hearth.core.patch import Change
from hearth.core.ports.failures import Conflict, StorageFull
from hearth.core.wire import timestamp
from hearth.world.gate import call
from hearth.world.scopes import AsOperator, Audit, InGuild, Open
from hearth.world.world import World

logger = logging.getLogger(__name__)

PAUSE_S = 3600
"""Time between two exports of a guild; `scale` of `[limits]` shortens it."""

LINK_S = 600
"""Time in which a download must begin after its address was signed."""

_LINK = "download of a guild's export"
_CONSOLE_LINK = "download of an operator's export"
_PATH = "/guilds/{guild_id}/export"


class ExportLink(Struct):
    """The path from which an operator downloads an export."""

    download_url: str


class AsGuildOwner(InGuild):
    """For the person who owns the guild `guild_id`."""

    def admit(self) -> None:
        super().admit()
        if self.who.kind != "user":
            raise Refused(USERS_ONLY)
        if self.who.user_id != self.guild.owner_id:
            raise Refused(MISSING_PERMISSIONS)


@operation("POST", _PATH, rate=Rate(10, per=60), commits=True)
async def create_guild_export(here: AsGuildOwner, body: GuildExportCreate) -> GuildExportObject:
    """Start an export of the guild, once an hour; a failed one may be repeated at once."""
    world, now = here.world, here.world.wall_ms()
    folder_of(world)  # Refuses on a server without a disk.
    await prove(here, body.password)
    last = await world.directory.guild_export(here.guild.id)
    if last is not None and last.status != FAILED:
        left_s = _wait_s(world, last)
        if left_s > 0 or last.status == QUEUED:
            raise rate_limited(max(round(left_s, 3), 1.0))
    export = GuildExport(guild_id=here.guild.id, id=world.make_id(), created_at_ms=now)
    await here.commit(beside=[export], audit=[_audit(export.guild_id, export.id)])
    world.tasks.start(_make(world, export), name="guild-export")
    if last is not None:
        await remove(world, last.id)
    return guild_export_object(export, Progress(), None, _wait_s(world, export))


@operation("GET", _PATH)
async def get_guild_export(here: AsGuildOwner) -> GuildExportObject | None:
    """Return the last export of the guild, as long as it is kept."""
    world = here.world
    export = await world.directory.guild_export(here.guild.id)
    if export is None:
        return None
    url = None
    if export.status == COMPLETED:
        ticket = tickets.issue(world, _LINK, (export.guild_id, export.id, here.who.user_id), LINK_S)
        url = f"/api/v10/guild-exports/{ticket}"
    progress = world.export_progress.get(export.id, Progress())
    return guild_export_object(export, progress, url, _wait_s(world, export))


def _wait_s(world: World, last: GuildExport) -> float:
    """Return the time until the pause after an export ends. A failed one has no pause."""
    left_s = (last.created_at_ms - world.wall_ms()) / 1000 + PAUSE_S / world.settings.scale
    return 0 if last.status == FAILED else max(left_s, 0)


@operation("GET", "/guild-exports/{ticket}")
async def download_guild_export(here: Open, ticket: str) -> File:
    """Return the file of an export. The address is the proof, while its reader owns the guild.

    An address from the console works while its reader is an operator.
    """
    world = here.world
    if of_console := tickets.read(world, _CONSOLE_LINK, ticket, tuple[int, int, int]):
        guild_id, id, operator_id = of_console
        account = await world.directory.account(operator_id)
        if account is None or not account.operator or account.disabled != ACTIVE:
            raise Refused(ROUTE_NOT_FOUND)
        return await _file(world, guild_id, id)
    guild_id, id, owner_id = tickets.read(world, _LINK, ticket, tuple[int, int, int]) or (0, 0, 0)
    export = await world.directory.guild_export(guild_id)
    if export is None or export.id != id or export.status != COMPLETED:
        raise Refused(ROUTE_NOT_FOUND)
    if guild_id not in await world.directory.guilds_owned_by(owner_id):
        raise Refused(ROUTE_NOT_FOUND)
    return await _file(world, guild_id, id)


async def _file(world: World, guild_id: int, id: int) -> File:
    """Return an export under the name of its guild and its day in UTC."""
    name = (await world.directory.guild_names([guild_id])).get(guild_id, "")
    title = dated_name(name, timestamp(created_ms(id))[:10], ".zip")
    return File(path=str(path_of(world, id)), name=address_name(title), export_id=id, title=title)


@operation(name="export_guild")
async def export_guild(here: AsOperator, body: GuildNamed) -> ExportMade:
    """Write a guild to a file. The operator log and the guild's audit log record it first."""
    _, id = await _export_now(here, body)
    return ExportMade(str(path_of(here.world, id)))


@operation(name="export_guild_for_download")
async def export_guild_for_download(here: AsOperator, body: GuildNamed) -> ExportLink:
    """Export a guild for an operator in the console. The file stays for a day at most.

    It replaces the console's last export of the guild, so repeated tries do not fill the disk.
    """
    guild_id, id = await _export_now(here, body)
    last_id, here.world.console_exports[guild_id] = here.world.console_exports.get(guild_id), id
    if last_id is not None:
        await remove(here.world, last_id)
    try:
        await store(here.world, id)
    except StorageFull as error:
        await remove(here.world, id)
        raise error.refused() from error
    ticket = tickets.issue(here.world, _CONSOLE_LINK, (guild_id, id, person_of(here)), LINK_S)
    return ExportLink(f"/api/v10/guild-exports/{ticket}")


async def _export_now(here: AsOperator, body: GuildNamed) -> tuple[int, int]:
    """Record and write an operator's export. Return the IDs of the guild and of the export."""
    world = here.world
    folder = folder_of(world)
    guild_id = await find_guild_id(world, body.guild)
    id = await write_down(here, "export_guild", guild_id)
    params = {"guild_id": guild_id, "export_id": id}
    await call(world, OPERATIONS["audit_guild_export"], SYSTEM, params)
    async with world.exporting:
        try:
            await write_guild(world, guild_id, path_of(world, id), Progress())
        except StorageFull as error:  # The storage of files is away.
            raise error.refused() from error
        except OSError as error:
            logger.warning("export failed guild=%d reason=%s", guild_id, error.strerror)
            if error.errno != errno.ENOSPC:
                raise Refused(STORAGE_FULL) from error
            full = StorageFull(f"The disk of {folder} has no room for this export.")
            raise full.refused() from full
    return guild_id, id


@operation(name="audit_guild_export")
async def audit_guild_export(here: InGuild, export_id: int) -> None:
    """Note an export of the operator in the guild's audit log."""
    await here.write_audit(_audit(here.guild.id, export_id))


def _audit(guild_id: int, export_id: int) -> Audit:
    # Libraries fail at types of entries that Discord does not have.
    return Audit(AuditAction.GUILD_UPDATE, guild_id, [Change("export", None, str(export_id))])


async def finish_guild_exports(world: World) -> None:
    """Make the exports that a restart has interrupted."""
    for export in await world.directory.guild_exports():
        if export.status == QUEUED and world.settings.data is not None:
            await _make(world, export)


async def _make(world: World, export: GuildExport) -> None:
    """Write the file of an export and record the outcome. One export runs at a time."""
    async with world.exporting:
        if await world.directory.guild_export(export.guild_id) != export:
            return
        progress = world.export_progress[export.id] = Progress()
        done = await _written(world, export, progress)
        # The guild may be deleted, or the disk full. The next start then tries again.
        with suppress(Conflict, Refused):
            await world.write([done])
        del world.export_progress[export.id]
        if done.status == FAILED or await world.directory.guild_export(export.guild_id) != done:
            await remove(world, export.id)


async def _written(world: World, export: GuildExport, progress: Progress) -> GuildExport:
    path = path_of(world, export.id)
    try:
        await write_guild(world, export.guild_id, path, progress)
        size = (await to_thread(path.stat)).st_size
        await store(world, export.id)
    except (OSError, StorageFull, Refused) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        logger.warning("export failed guild=%d reason=%s", export.guild_id, reason)
        return replace(export, status=FAILED)
    except Exception:
        logger.exception("export failed guild=%d", export.guild_id)
        return replace(export, status=FAILED)
    counts = {"messages": progress.messages, "files": progress.files}
    return replace(export, status=COMPLETED, size_bytes=size, **counts)
