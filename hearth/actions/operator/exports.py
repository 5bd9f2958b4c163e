"""Data exports: a zip file with all of a user's data, for the user or the operator.

`export_contents` defines what it contains.
"""

import errno
import logging
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.operator.export_files import (
    get_export_path,
    get_exports_dir,
    remove_export,
    store_export,
    sweep_exports,
)
from hearth.actions.operator.operator_log import log_operator_action
from hearth.actions.operator.provisioning import UserSelector, find_user
from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.cooldowns import cooldown_left_ms
from hearth.core.errors import ROUTE_NOT_FOUND, STORAGE_FULL, ApiError, rate_limited
from hearth.core.ids import created_ms
from hearth.core.operations import FileDownload, operation
from hearth.core.operator.exports import (
    COMPLETED,
    EXPORT_TTL_MS,
    FAILED,
    QUEUED,
    GuildExport,
    Harvest,
    HarvestObject,
    harvest_object,
)
from hearth.core.ports.errors import (
    ConflictError,
    StorageError,
    StorageFullError,
    StorageUnavailableError,
)
from hearth.runtime.refetch import refetch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, OperatorScope

logger = logging.getLogger(__name__)

EXPORT_INTERVAL_MS = 24 * 3_600_000
"""Minimum interval between a user's exports, divided by `limits.scale`."""


class CreatedExport(Struct):
    """The path of an export on the server's disk. The caller removes the file."""

    path: str


# Self-service


@operation("GET", "/users/@me/harvest", extension=True)
async def get_harvest(scope: HumanScope) -> HarvestObject | None:
    """Return the caller's last export, as long as it is kept."""
    harvest = await scope.runtime.metadata.harvest(scope.caller.user_id)
    return None if harvest is None else harvest_object(harvest)


# On a crash: a job repeats the step.
@operation(
    "POST", "/users/@me/harvest", lock="call", extension=True, retry=refetch(Harvest, get_harvest)
)
async def create_harvest(scope: HumanScope) -> HarvestObject:
    """Start an export of the caller's data. Limited to one a day, unless the last one failed."""
    runtime, user_id = scope.runtime, scope.caller.user_id
    get_exports_dir(runtime)  # Fails early without a data directory.
    now = runtime.wall_ms()
    last = await runtime.metadata.harvest(user_id)
    if last is not None and last.status != FAILED:
        interval_ms = EXPORT_INTERVAL_MS / runtime.settings.scale
        remaining_ms = cooldown_left_ms(last.created_at_ms, interval_ms, now)
        if remaining_ms > 0 or last.status == QUEUED:
            raise rate_limited(max(round(remaining_ms / 1000, 3), 1.0))
    harvest = Harvest(user_id=user_id, id=runtime.make_id(), created_at_ms=now)
    await runtime.commit(scope.aggregate, store_only=[harvest])
    if last is not None:
        await remove_export(runtime, last.id)
    runtime.jobs.start(user_id, _run_export(runtime, harvest), name="export")
    return harvest_object(harvest)


@operation("GET", "/users/@me/harvest/{harvest_id}/download", extension=True)
async def download_harvest(scope: HumanScope, harvest_id: int) -> FileDownload:
    """Return the file of the caller's export."""
    harvest = await scope.runtime.metadata.harvest(scope.caller.user_id)
    if harvest is None or harvest.id != harvest_id or harvest.status != COMPLETED:
        raise ApiError(ROUTE_NOT_FOUND)
    path = str(get_export_path(scope.runtime, harvest_id))
    return FileDownload(path=path, name=f"data-{harvest_id}.zip", export_id=harvest_id)


# Operator actions


@operation()
async def export_user(scope: OperatorScope, body: UserSelector) -> CreatedExport:
    """Write all data of a user or bot to a file. The operator log records it first."""
    from hearth.actions.operator.export_contents import write_export

    runtime = scope.runtime
    folder = get_exports_dir(runtime)
    user = await find_user(runtime, body.user)
    path = get_export_path(runtime, await log_operator_action(scope, "export_user", user.id))
    async with runtime.exports.turn(user_id=user.id):
        try:
            await write_export(runtime, user.id, path)
        except StorageError as error:  # File storage is unavailable.
            raise error.to_api_error() from error
        except OSError as error:
            logger.warning("export failed user=%d reason=%s", user.id, error.strerror)
            if error.errno != errno.ENOSPC:
                raise ApiError(STORAGE_FULL) from error
            full = StorageFullError(f"Not enough disk space in {folder} for this export.")
            raise full.to_api_error() from full
    return CreatedExport(str(path))


# Export files


async def delete_user_export(runtime: Runtime, user_id: int) -> None:
    """Remove the file of a deleted user; SQL deletes its row with the account."""
    harvest = await runtime.metadata.harvest(user_id)
    if harvest is not None and runtime.settings.data is not None:
        await remove_export(runtime, harvest.id)


async def resume_exports(runtime: Runtime, partitions: PartitionFilter = None) -> None:
    """Remove partial and orphaned files, then rerun the exports that a restart interrupted."""
    if runtime.settings.data is None:
        return
    if partitions is None:  # Otherwise, such files may belong to exports that are still running.
        await _prune(runtime, grace_ms=0)
    for harvest in await runtime.metadata.harvests():
        if harvest.status == QUEUED:
            await runtime.jobs.run(harvest.user_id, _run_export(runtime, harvest))


async def prune_exports(runtime: Runtime) -> None:
    """Remove expired exports."""
    if runtime.settings.data is not None:
        await _prune(runtime, grace_ms=EXPORT_INTERVAL_MS)


async def _prune(runtime: Runtime, grace_ms: int) -> None:
    """Delete expired exports, and files older than `grace_ms` that belong to no export."""
    now = runtime.wall_ms()
    known = [*await runtime.metadata.harvests(), *await runtime.metadata.guild_exports()]
    cutoff_ms = runtime.expiry_clock.now_ms() - EXPORT_TTL_MS
    old = [export for export in known if export.created_at_ms <= cutoff_ms]
    if old:
        await runtime.write([], old)
    retained = {export.id for export in known if export not in old and export.status == COMPLETED}
    with suppress(StorageUnavailableError):  # The bucket itself logs that it is unavailable.
        await sweep_exports(
            runtime, lambda id: id not in retained and created_ms(id) <= now - grace_ms
        )
        for export in known:
            aggregate_id = export.user_id if isinstance(export, Harvest) else export.guild_id
            if (
                export.id in retained
                and runtime.leads(aggregate_id)
                and not await store_export(runtime, export.id)
            ):
                await _mark_failed(runtime, export)


async def _mark_failed(runtime: Runtime, export: Harvest | GuildExport) -> None:
    """Let a user repeat an export whose file is lost, as after a restore or a transfer."""
    if isinstance(export, Harvest):
        last = await runtime.metadata.harvest(export.user_id)
    else:
        last = await runtime.metadata.guild_export(export.guild_id)
    if last == export:
        with suppress(ConflictError):  # The user or the guild was deleted in the meantime.
            await runtime.write([replace(export, status=FAILED)])


async def _run_export(runtime: Runtime, harvest: Harvest) -> None:
    """Write the file of an export and record the outcome."""
    from hearth.actions.operator.export_contents import write_export

    user_id = harvest.user_id
    path = get_export_path(runtime, harvest.id)
    async with runtime.exports.turn(user_id=user_id):
        if await runtime.metadata.harvest(user_id) != harvest:
            return
        try:
            await write_export(runtime, user_id, path)
            await store_export(runtime, harvest.id)
            status = COMPLETED
        except (OSError, StorageError) as error:
            reason = error.strerror if isinstance(error, OSError) else error
            logger.warning("export failed user=%d reason=%s", user_id, reason)
            await remove_export(runtime, harvest.id)
            status = FAILED
        done = replace(harvest, status=status, completed_at_ms=runtime.wall_ms())
        try:
            await runtime.write([done])
        except (ConflictError, ApiError):
            # The user was deleted in the meantime, or the disk is full; the next start tries again.
            await remove_export(runtime, harvest.id)
