"""Guild exports: a zip file of a whole guild, requested by its owner or the operator.

The files are stored next to user data exports, and expire the same way.
"""

import errno
import logging
from asyncio import to_thread
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.operator.export_files import (
    get_export_path,
    get_exports_dir,
    remove_export,
    store_export,
)
from hearth.actions.operator.exports import CreatedExport
from hearth.actions.operator.operator_log import log_operator_action
from hearth.actions.operator.provisioning import GuildSelector, find_guild_id
from hearth.actions.users.auth import tickets
from hearth.actions.users.auth.login import reauthenticate
from hearth.core.cooldowns import cooldown_left_ms
from hearth.core.errors import (
    MISSING_PERMISSIONS,
    ROUTE_NOT_FOUND,
    STORAGE_FULL,
    USERS_ONLY,
    ApiError,
    rate_limited,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.ids import created_ms
from hearth.core.messages.files.filenames import dated_name, url_filename
from hearth.core.operations import SYSTEM, FileDownload, operation
from hearth.core.operator.exports import (
    COMPLETED,
    FAILED,
    QUEUED,
    ExportProgress,
    GuildExport,
    GuildExportCreate,
    GuildExportObject,
    guild_export_object,
)
from hearth.core.patch import FieldChange
from hearth.core.ports.errors import ConflictError, StorageError, StorageFullError
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.core.users.auth.models import ACTIVE
from hearth.runtime.dispatch import dispatch
from hearth.runtime.refetch import refetch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, GuildScope, OperatorScope, PublicScope

logger = logging.getLogger(__name__)

EXPORT_COOLDOWN_S = 3600
"""Minimum time between exports of a guild, divided by `scale` in `[limits]`."""

LINK_TTL_S = 600
"""How long a signed download URL stays valid."""

_LINK_PURPOSE = "session's download of a guild's export"
_CONSOLE_LINK_PURPOSE = "session's download of an operator's export"
_PATH = "/guilds/{guild_id}/export"

_LinkClaims = tuple[int, int, bytes]
"""The IDs of a guild and its export, and the hash of the requester's token."""


class ExportLink(Struct):
    """The path from which an operator downloads an export."""

    download_url: str


class GuildOwnerScope(GuildScope):
    """Admits only the owner of `guild_id`."""

    def authorize(self) -> None:
        super().authorize()
        if self.caller.kind != "user":
            raise ApiError(USERS_ONLY)
        if self.caller.user_id != self.guild.owner_id:
            raise ApiError(MISSING_PERMISSIONS)


@operation("GET", _PATH, extension=True)
async def get_guild_export(scope: GuildOwnerScope) -> GuildExportObject | None:
    """Return the guild's latest export, unless it has expired."""
    runtime = scope.runtime
    export = await runtime.metadata.guild_export(scope.guild.id)
    if export is None:
        return None
    url = None
    if export.status == COMPLETED:
        ticket = tickets.issue(
            runtime, _LINK_PURPOSE, (export.guild_id, export.id, scope.caller.token), LINK_TTL_S
        )
        url = f"/api/v10/guild-exports/{ticket}"
    progress = runtime.exports.progress.get(export.id, ExportProgress())
    return guild_export_object(export, progress, url, _cooldown_s(runtime, export))


# On a crash: a job repeats the step.
@operation(
    "POST",
    _PATH,
    rate=Rate(10, per=60),
    lock="call",
    extension=True,
    retry=refetch(GuildExport, get_guild_export),
)
async def create_guild_export(scope: GuildOwnerScope, body: GuildExportCreate) -> GuildExportObject:
    """Start a guild export. Limited to one per hour, but a failed export can be retried."""
    runtime, now = scope.runtime, scope.runtime.wall_ms()
    get_exports_dir(runtime)  # Raises if the server has no data directory.
    await reauthenticate(scope, body.password)
    last = await runtime.metadata.guild_export(scope.guild.id)
    if last is not None and last.status != FAILED:
        remaining_s = _cooldown_s(runtime, last)
        if remaining_s > 0 or last.status == QUEUED:
            raise rate_limited(max(round(remaining_s, 3), 1.0))
    export = GuildExport(guild_id=scope.guild.id, id=runtime.make_id(), created_at_ms=now)
    await scope.commit(store_only=[export], audit=[_build_audit(export.guild_id, export.id)])
    work = _run_export(runtime, export, owner_id=scope.caller.user_id)
    runtime.jobs.start(export.guild_id, work, name="guild-export")
    if last is not None:
        await remove_export(runtime, last.id)
    return guild_export_object(export, ExportProgress(), None, _cooldown_s(runtime, export))


def _cooldown_s(runtime: Runtime, last: GuildExport) -> float:
    """Return the remaining cooldown after an export. Failed exports have none."""
    if last.status == FAILED:
        return 0
    period_ms = EXPORT_COOLDOWN_S * 1000 / runtime.settings.scale
    return cooldown_left_ms(last.created_at_ms, period_ms, runtime.wall_ms()) / 1000


@operation("GET", "/guild-exports/{ticket}", extension=True)
async def download_guild_export(scope: PublicScope, ticket: str) -> FileDownload:
    """Download an export through a signed URL, valid while its requester owns the guild.

    A URL from the console is valid while its requester is an operator. Both end with the session.
    """
    runtime = scope.runtime
    console_claims = tickets.read(runtime, _CONSOLE_LINK_PURPOSE, ticket, _LinkClaims)
    claims = console_claims or tickets.read(runtime, _LINK_PURPOSE, ticket, _LinkClaims)
    if claims is None:
        raise ApiError(ROUTE_NOT_FOUND)
    guild_id, id, login = claims
    token = await runtime.metadata.token(login)
    if token is None:
        raise ApiError(ROUTE_NOT_FOUND)
    if console_claims:
        account = await runtime.metadata.account(token.user_id)
        if account is None or not account.operator or account.disabled != ACTIVE:
            raise ApiError(ROUTE_NOT_FOUND)
        return await _build_download(runtime, guild_id, id)
    export = await runtime.metadata.guild_export(guild_id)
    if export is None or export.id != id or export.status != COMPLETED:
        raise ApiError(ROUTE_NOT_FOUND)
    if guild_id not in await runtime.metadata.guilds_owned_by(token.user_id):
        raise ApiError(ROUTE_NOT_FOUND)
    return await _build_download(runtime, guild_id, id)


async def _build_download(runtime: Runtime, guild_id: int, id: int) -> FileDownload:
    """Return an export as a download named after its guild and UTC date."""
    name = (await runtime.metadata.get_guild_names([guild_id])).get(guild_id, "")
    title = dated_name(name, timestamp(created_ms(id))[:10], ".zip")
    return FileDownload(
        path=str(get_export_path(runtime, id)), name=url_filename(title), export_id=id, title=title
    )


@operation()
async def export_guild(scope: OperatorScope, body: GuildSelector) -> CreatedExport:
    """Write a guild to a file. The operator log and the guild's audit log record it first."""
    _, id = await _export_now(scope, body)
    return CreatedExport(str(get_export_path(scope.runtime, id)))


@operation()
async def export_guild_for_download(scope: OperatorScope, body: GuildSelector) -> ExportLink:
    """Export a guild from the console. The file is kept for at most a day.

    It replaces the guild's previous console export, so that retries do not fill the disk.
    """
    guild_id, id = await _export_now(scope, body)
    last_id, scope.runtime.exports.console_ids[guild_id] = (
        scope.runtime.exports.console_ids.get(guild_id),
        id,
    )
    if last_id is not None:
        await remove_export(scope.runtime, last_id)
    try:
        await store_export(scope.runtime, id)
    except StorageError as error:
        await remove_export(scope.runtime, id)
        raise error.to_api_error() from error
    login = bytes.fromhex(str(scope.params.get("operator_login", "")))
    ticket = tickets.issue(scope.runtime, _CONSOLE_LINK_PURPOSE, (guild_id, id, login), LINK_TTL_S)
    return ExportLink(f"/api/v10/guild-exports/{ticket}")


async def _export_now(scope: OperatorScope, body: GuildSelector) -> tuple[int, int]:
    """Record and write an operator's export. Return the IDs of the guild and of the export."""
    from hearth.actions.imports.export_writer import write_guild_export

    runtime = scope.runtime
    folder = get_exports_dir(runtime)
    guild_id = await find_guild_id(runtime, body.guild)
    id = await log_operator_action(scope, "export_guild", guild_id)
    params = {"guild_id": guild_id, "export_id": id}
    await dispatch(runtime, audit_guild_export, SYSTEM, params)
    async with runtime.exports.turn(guild_id=guild_id):
        try:
            await write_guild_export(
                runtime, guild_id, get_export_path(runtime, id), ExportProgress()
            )
        except StorageError as error:  # File storage is unavailable.
            raise error.to_api_error() from error
        except OSError as error:
            logger.warning("export failed guild=%d reason=%s", guild_id, error.strerror)
            if error.errno != errno.ENOSPC:
                raise ApiError(STORAGE_FULL) from error
            full = StorageFullError(f"Not enough disk space in {folder} for this export.")
            raise full.to_api_error() from full
    return guild_id, id


@operation()
async def audit_guild_export(scope: GuildScope, export_id: int) -> None:
    """Record an operator's export in the guild's audit log."""
    await scope.write_audit(_build_audit(scope.guild.id, export_id))


def _build_audit(guild_id: int, export_id: int) -> AuditDraft:
    # Bot libraries crash on audit log action types that Discord does not have.
    return AuditDraft(
        AuditAction.GUILD_UPDATE, guild_id, [FieldChange("export", None, str(export_id))]
    )


async def resume_guild_exports(runtime: Runtime) -> None:
    """Rerun the exports that a restart interrupted."""
    for export in await runtime.metadata.guild_exports():
        if export.status == QUEUED and runtime.settings.data is not None:
            await runtime.jobs.run(export.guild_id, _run_export(runtime, export))


async def _run_export(runtime: Runtime, export: GuildExport, owner_id: int = 0) -> None:
    """Write the file of an export and record the outcome."""
    async with runtime.exports.turn(user_id=owner_id, guild_id=export.guild_id):
        if await runtime.metadata.guild_export(export.guild_id) != export:
            return
        progress = runtime.exports.progress[export.id] = ExportProgress()
        try:
            done = await _write_export(runtime, export, progress)
            # The guild may be deleted, or the disk full. The next startup then retries.
            with suppress(ConflictError, ApiError):
                await runtime.write([done])
        finally:
            del runtime.exports.progress[export.id]
        if done.status == FAILED or await runtime.metadata.guild_export(export.guild_id) != done:
            await remove_export(runtime, export.id)


async def _write_export(
    runtime: Runtime, export: GuildExport, progress: ExportProgress
) -> GuildExport:
    from hearth.actions.imports.export_writer import write_guild_export

    path = get_export_path(runtime, export.id)
    try:
        await write_guild_export(runtime, export.guild_id, path, progress)
        size = (await to_thread(path.stat)).st_size
        await store_export(runtime, export.id)
    except (OSError, StorageError, ApiError) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        logger.warning("export failed guild=%d reason=%s", export.guild_id, reason)
        return replace(export, status=FAILED)
    except Exception:
        logger.exception("export failed guild=%d", export.guild_id)
        return replace(export, status=FAILED)
    counts = {"messages": progress.messages, "files": progress.files}
    return replace(export, status=COMPLETED, size_bytes=size, **counts)
