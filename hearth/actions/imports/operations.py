"""Operator operations for imports, shared by `hearth admin import` and the console."""

from collections.abc import Iterable
from pathlib import PurePath
from typing import Annotated

from msgspec import Meta, Struct
from msgspec.structs import replace

from hearth.actions.imports.job import can_own_guild, encrypt_bot_token
from hearth.actions.imports.ledger import get_creating_import_id
from hearth.actions.imports.tasks import ALERT_KEY, start_import_task, stop_import_task
from hearth.actions.imports.throttle import available_import_bytes
from hearth.actions.imports.undo import count_added_since_import
from hearth.actions.operator.alerts import clear_alert
from hearth.actions.operator.operator_log import get_operator_id, log_operator_action
from hearth.actions.operator.provisioning import find_user
from hearth.core.errors import (
    IMPORT_RUNNING,
    IMPORT_STEP_IMPOSSIBLE,
    TOO_MANY_CHECKS,
    UNKNOWN_IMPORT,
    ApiError,
    invalid_form,
)
from hearth.core.ids import created_ms
from hearth.core.imports.foreign import ImportLoss
from hearth.core.imports.forms import (
    BotToken,
    ClosedChannelObject,
    ImportActionForm,
    ImportList,
    ImportObject,
    ImportRef,
    ImportSourceForm,
    ImportUndoPreview,
    ImportWarningObject,
    PreflightObject,
    ReasonObject,
)
from hearth.core.imports.models import DRAFT_STATES, ImportRun, ImportStatus, PreflightResult
from hearth.core.imports.ports import BotReport, ImportSourceError
from hearth.core.imports.progress import (
    available_steps,
    build_loss_report,
    estimate_remaining_s,
    percent_done,
)
from hearth.core.imports.reasons import describe_reason
from hearth.core.operations import SYSTEM, operation
from hearth.core.serialization import timestamp
from hearth.runtime.dispatch import dispatch
from hearth.runtime.moderation.retention import postpone_expiry
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildLeaderScope, OperatorScope

MAX_CONCURRENT_CHECKS = 3

_UNFINISHED_STATES = frozenset({ImportStatus.PAUSED, ImportStatus.STOPPED})
_STATES_WITHOUT_CONTENT = frozenset(
    {ImportStatus.FAILED, ImportStatus.UNDOING, ImportStatus.UNDONE}
)
_WRITING_STATES = frozenset({ImportStatus.RUNNING, ImportStatus.FOLLOWING, ImportStatus.UNDOING})


class ImportBotForm(Struct, kw_only=True):
    """A bot on Discord, or on the Hearth server at `address`."""

    token: BotToken
    address: Annotated[str, Meta(min_length=1, max_length=300)] | None = None


@operation()
async def describe_import_bot(scope: OperatorScope, body: ImportBotForm) -> BotReport:
    """Return a bot's guilds and invite links. The token is not stored.

    Failures are validation errors whose code is the uppercased reason.
    """
    try:
        return await scope.runtime.imports.discord().describe_bot(body.token, body.address)
    except ImportSourceError as failed:
        field = "address" if body.address and not failed.reason.startswith("token") else "token"
        raise invalid_form(
            ((field,), failed.reason.upper(), describe_reason(failed.reason))
        ) from None


@operation()
async def check_import(scope: OperatorScope, body: ImportSourceForm) -> ImportObject:
    """Start the preflight check of a source. Only its result is stored."""
    runtime, uses_bot = scope.runtime, body.kind == "discord"
    if not (body.token if uses_bot else body.path):
        needed = "token" if uses_bot else "path"
        raise invalid_form(((needed,), "BASE_TYPE_REQUIRED", "This field is required"))
    if "\0" in body.path or (get_operator_id(scope) and PurePath(body.path).is_absolute()):
        text = "Name a folder or zip file in the import folder."
        raise invalid_form((("path",), "IMPORT_PATH_INVALID", text))
    async with runtime.imports.lock:
        runs = await runtime.metadata.list_import_runs()
        checking = [run for run in runs if run.state == ImportStatus.CHECKING]
        if sum(other.id in runtime.imports.tasks for other in checking) >= MAX_CONCURRENT_CHECKS:
            raise ApiError(TOO_MANY_CHECKS)
        run = ImportRun(id=runtime.make_id(), kind=body.kind, source_guild_id=body.guild_id)
        if uses_bot and body.token:
            run = replace(run, token=encrypt_bot_token(runtime, body.token), address=body.address)
        else:
            run = replace(run, path=body.path)
        await log_operator_action(scope, "check_import", run.id)
        await runtime.write([run])
        start_import_task(runtime, run)
    return await import_object(runtime, run)


@operation()
async def list_imports(scope: OperatorScope) -> ImportList:
    """List all imports, newest first."""
    runs = await scope.runtime.metadata.list_import_runs()
    return ImportList([await import_object(scope.runtime, run) for run in reversed(runs)])


@operation()
async def show_import(scope: OperatorScope, body: ImportRef) -> ImportObject:
    """Return an import with its check, its progress and its report."""
    return await import_object(scope.runtime, await _get_run(scope.runtime, body.id))


@operation()
async def preview_import_undo(scope: OperatorScope, body: ImportRef) -> ImportUndoPreview:
    """Count the members and messages that an undo would delete besides the imported ones."""
    run = await _get_run(scope.runtime, body.id)
    if "undo" not in available_steps(run):
        raise ApiError(IMPORT_STEP_IMPOSSIBLE)
    return await count_added_since_import(scope.runtime, run)


@operation()
async def steer_import(scope: OperatorScope, body: ImportActionForm) -> ImportObject:
    """Start, pause, resume, finish, undo or discard an import."""
    runtime = scope.runtime
    async with runtime.imports.lock:
        run = await _get_run(runtime, body.id)
        if not _is_resumed_already(run, body):
            _require_step(run, body)
            await log_operator_action(scope, f"{body.step}_import", run.id)
        params = {"guild_id": run.guild_id or 0}
        return await dispatch(runtime, apply_import_step, SYSTEM, params, body)


def _is_resumed_already(run: ImportRun, body: ImportActionForm) -> bool:
    return body.step == "resume" and run.state in _WRITING_STATES and body.token is None


@operation()
async def apply_import_step(scope: GuildLeaderScope, body: ImportActionForm) -> ImportObject:
    """Change an import in the process that runs its task."""
    runtime = scope.runtime
    async with runtime.imports.task_lock:
        if not runtime.leads(scope.aggregate.id):
            raise runtime.partitions.reject(scope.aggregate.id)
        run = await _get_run(runtime, body.id)
        if _is_resumed_already(run, body):
            start_import_task(runtime, run)  # Without a running server, it has no task yet.
            return await import_object(runtime, run)
        others = await _list_dependent_runs(runtime, run) if body.step == "undo" else []
        halted = [run, *others]
        try:
            for other in halted:
                await stop_import_task(runtime, other.id)
            run = await _get_run(runtime, body.id)  # The task may have saved more progress.
            _require_step(run, body)
            if body.step == "discard":
                await runtime.write([], [run])
                return await import_object(runtime, run)
            changed = await _apply_step(runtime, run, body)
            if any(other.state == ImportStatus.DONE for other in changed):
                await postpone_expiry(runtime, scope.aggregate.id, "guild", [scope.aggregate.id])
            await _close_bridges(runtime, changed)
            await runtime.write(changed)
            if all(
                other.state != ImportStatus.STOPPED
                for other in await runtime.metadata.list_import_runs()
            ):
                await clear_alert(runtime, ALERT_KEY)
        finally:
            for other in halted:
                if (stored := await runtime.metadata.get_import_run(other.id)) is not None:
                    start_import_task(runtime, stored)
    return await import_object(runtime, changed[0])


async def _close_bridges(runtime: Runtime, runs: list[ImportRun]) -> None:
    from hearth.actions.imports.bridge.service import close_bridge

    for run in runs:
        if run.token is None:
            await close_bridge(runtime, run)


async def _apply_step(runtime: Runtime, run: ImportRun, body: ImportActionForm) -> list[ImportRun]:
    """Return the updated import, followed by any other affected imports of the same guild."""
    others = await _list_related_runs(runtime, run)
    if body.step == "pause":
        return [replace(run, state=ImportStatus.PAUSED.value)]
    if body.step == "undo":
        undone = [run, *await _list_dependent_runs(runtime, run)]
        return [
            replace(undone_run, state=ImportStatus.UNDOING.value, token=None)
            for undone_run in undone
        ]
    if body.step == "finish" and run.state in _UNFINISHED_STATES and not run.follow:
        if body.token is not None:
            text = "Finishing ends this import as it is. Resume it to use the new token."
            raise invalid_form((("token",), "IMPORT_TOKEN_UNUSED", text))
        return [_mark_finished(run, guild_deleted=run.reason == "community_deleted")]
    if any(other.state in _WRITING_STATES for other in others):
        raise ApiError(IMPORT_RUNNING)
    running = replace(run, state=ImportStatus.RUNNING.value, reason="", subject="")
    if body.step in ("finish", "resume"):
        if body.token is not None and run.kind == "discord":
            running = replace(running, token=encrypt_bot_token(runtime, body.token))
        return [replace(running, follow=run.follow and body.step == "resume")]
    guild_deleted = (await runtime.load_aggregate(run.guild_id or 0)).snapshot is None
    if run.is_reimport and guild_deleted:
        return [
            replace(run, state=ImportStatus.FAILED.value, reason="community_deleted", token=None)
        ]
    if body.follow and run.kind != "discord":
        text = "Only an import with a bot can follow new messages."
        raise invalid_form((("follow",), "IMPORT_CANNOT_FOLLOW", text))
    started = replace(
        running,
        owner_id=await _resolve_owner_id(runtime, run, body.owner),
        follow=body.follow,
        open_channels=body.open_channels,
        started_at_ms=runtime.wall_ms(),
    )
    return [
        started,
        *(
            _mark_finished(other, guild_deleted=guild_deleted)
            for other in others
            if other.state in _UNFINISHED_STATES
        ),
    ]


def _mark_finished(run: ImportRun, *, guild_deleted: bool) -> ImportRun:
    """Return the import marked as done, or as undone if its guild was deleted."""
    state = ImportStatus.UNDONE if guild_deleted else ImportStatus.DONE
    return replace(run, state=state.value, token=None, phase="", channel="", reason="", subject="")


async def _resolve_owner_id(runtime: Runtime, run: ImportRun, name: str | None) -> int:
    """Return the owner of an import's guild. An existing guild keeps its owner."""
    snapshot = (await runtime.load_aggregate(run.guild_id or 0)).snapshot
    if snapshot is not None and snapshot.guild is not None:
        return snapshot.guild.owner_id
    if name is None:
        text = "Name the user who will own the new community."
        raise invalid_form((("owner",), "BASE_TYPE_REQUIRED", text))
    owner = await find_user(runtime, name)
    if not await can_own_guild(runtime, owner.id):
        text = "Only a human user with an active account can own a community."
        raise invalid_form((("owner",), "IMPORT_OWNER_INVALID", text))
    return owner.id


def _require_step(run: ImportRun, body: ImportActionForm) -> None:
    if body.step not in available_steps(run):
        raise ApiError(IMPORT_STEP_IMPOSSIBLE)


async def _get_run(runtime: Runtime, import_id: int) -> ImportRun:
    run = await runtime.metadata.get_import_run(import_id)
    if run is None:
        raise ApiError(UNKNOWN_IMPORT)
    return run


async def _list_related_runs(runtime: Runtime, run: ImportRun) -> list[ImportRun]:
    """Return the other imports that have written into the same guild."""
    return [
        other
        for other in await runtime.metadata.list_import_runs()
        if other.guild_id == run.guild_id
        and other.id != run.id
        and other.state not in DRAFT_STATES
        and other.state != ImportStatus.UNDONE
    ]


async def _list_dependent_runs(runtime: Runtime, run: ImportRun) -> list[ImportRun]:
    """Return the imports that are undone with this one, unless another one created the guild."""
    return (
        await _list_related_runs(runtime, run)
        if await get_creating_import_id(runtime, run) in (None, run.id)
        else []
    )


# Responses


async def import_object(runtime: Runtime, run: ImportRun) -> ImportObject:
    """Serialize an import for operators."""
    problem = [ImportLoss(reason=run.reason, subject=run.subject)] if run.reason else []
    return ImportObject(
        id=str(run.id),
        state=run.state,
        steps=available_steps(run),
        kind=run.kind,
        path=run.path,
        address=run.address,
        guild_id=None if run.guild_id is None else str(run.guild_id),
        name=run.name,
        owner_id=None if run.owner_id is None else str(run.owner_id),
        follow=run.follow,
        check=None if run.checked is None else _check_object(runtime, run.checked),
        phase=run.phase,
        channel=run.channel,
        percent=percent_done(run),
        remaining_s=estimate_remaining_s(run),
        done=run.done,
        losses=_serialize_losses(build_loss_report(run)),
        problem=next(iter(_serialize_losses(problem)), None),
        created_at=timestamp(created_ms(run.id)),
        started_at=None if run.started_at_ms is None else timestamp(run.started_at_ms),
        fetched_at=None if run.fetched_at_ms is None else timestamp(run.fetched_at_ms),
        warnings=await _find_warnings(runtime, run),
    )


async def _find_warnings(runtime: Runtime, run: ImportRun) -> list[ImportWarningObject]:
    """Return the rules as they are now, because they can change after the check."""
    if run.guild_id is None or run.state in _STATES_WITHOUT_CONTENT:
        return []
    warnings: list[ImportWarningObject] = []
    for rule in await runtime.metadata.guild_retention_rules(run.guild_id):
        if not (rule.limits.message_days or rule.limits.file_days):
            continue
        reason, subject = "retention_of_community" if rule.guild_id else "retention_of_server", ""
        if rule.channel_id:
            snapshot = (await runtime.load_aggregate(run.guild_id)).snapshot
            if not (snapshot and (channel := snapshot.channels.get(rule.channel_id))):
                continue
            reason, subject = "retention_of_channel", channel.name
        warnings.append(
            ImportWarningObject(
                reason=reason,
                text=describe_reason(reason),
                subject=subject,
                message_days=rule.limits.message_days,
                file_days=rule.limits.file_days,
            )
        )
    return warnings


def _check_object(runtime: Runtime, check: PreflightResult) -> PreflightObject:
    return PreflightObject(
        counts=check.counts,
        exact=check.exact,
        again=check.again,
        duration_s=check.duration_s,
        needed_bytes=check.needed_bytes,
        free_bytes=available_import_bytes(runtime),
        closed_channels=[
            ClosedChannelObject(str(channel.id), channel.name) for channel in check.closed
        ],
        losses=_serialize_losses(check.losses),
    )


def _serialize_losses(losses: Iterable[ImportLoss]) -> list[ReasonObject]:
    return [
        ReasonObject(
            reason=loss.reason,
            text=describe_reason(loss.reason),
            subject=loss.subject,
            count=loss.count,
        )
        for loss in losses
    ]
