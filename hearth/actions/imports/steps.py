"""The operator's calls about imports. `hearth admin import` and the console share them."""

from collections.abc import Iterable
from pathlib import PurePath

from msgspec.structs import replace

from hearth.actions.imports.course import can_own, sealed
from hearth.actions.imports.ledger import creator_of
from hearth.actions.imports.pace import room_bytes
from hearth.actions.imports.runs import ALERT, halt, launch
from hearth.actions.imports.undoing import added_since
from hearth.actions.operator.admin import find_user
from hearth.actions.operator.alerts import clear_alert
from hearth.actions.operator.operator_log import person_of, write_down
from hearth.core.errors import Refused, invalid_form
from hearth.core.ids import created_ms
from hearth.core.import_errors import (
    IMPORT_RUNNING,
    IMPORT_STEP_IMPOSSIBLE,
    TOO_MANY_CHECKS,
    UNKNOWN_IMPORT,
)
from hearth.core.imports.foreign import Loss
from hearth.core.imports.progress import percent, remaining_s, report_of, steps_of
from hearth.core.imports.reasons import sentence
from hearth.core.imports.state import DRAFTS, Check, Import, State
from hearth.core.models.imports import (
    CheckObject,
    ClosedChannelObject,
    ImportAsked,
    ImportList,
    ImportNamed,
    ImportObject,
    ImportStep,
    ReasonObject,
    UndoObject,
)
from hearth.core.operations import operation
from hearth.core.wire import timestamp
from hearth.world.scopes import AsOperator
from hearth.world.world import World

MOST_CHECKS = 3
"""Maximum checks that run at the same time."""

_UNFINISHED = frozenset({State.PAUSED, State.STOPPED})
_WRITING = frozenset({State.RUNNING, State.FOLLOWING, State.UNDOING})


@operation(name="check_import")
async def check_import(here: AsOperator, body: ImportAsked) -> ImportObject:
    """Start the check of a source. It writes nothing but its result."""
    world, live = here.world, body.kind == "discord"
    if not (body.token if live else body.path):
        needed = "token" if live else "path"
        raise invalid_form(((needed,), "BASE_TYPE_REQUIRED", "This field is required"))
    if "\0" in body.path or (person_of(here) and PurePath(body.path).is_absolute()):
        text = "Name a folder or zip file in the import folder."
        raise invalid_form((("path",), "IMPORT_PATH_INVALID", text))
    async with world.importing.turn:
        runs = await world.directory.import_runs()
        checking = [each for each in runs if each.state == State.CHECKING]
        if sum(each.id in world.importing.tasks for each in checking) >= MOST_CHECKS:
            raise Refused(TOO_MANY_CHECKS)
        run = Import(id=world.make_id(), kind=body.kind, source_guild_id=body.guild_id)
        if live and body.token:
            run = replace(run, token=sealed(world, body.token), address=body.address)
        else:
            run = replace(run, path=body.path)
        await write_down(here, "check_import", run.id)
        await world.write([run])
        launch(world, run)
    return import_object(world, run)


@operation(name="list_imports")
async def list_imports(here: AsOperator) -> ImportList:
    """List all imports, the newest first."""
    runs = await here.world.directory.import_runs()
    return ImportList([import_object(here.world, each) for each in reversed(runs)])


@operation(name="show_import")
async def show_import(here: AsOperator, body: ImportNamed) -> ImportObject:
    """Return an import with its check, its progress and its report."""
    return import_object(here.world, await _find(here.world, body.id))


@operation(name="preview_import_undo")
async def preview_import_undo(here: AsOperator, body: ImportNamed) -> UndoObject:
    """Count the members and messages that an undo would delete besides the imported ones."""
    run = await _find(here.world, body.id)
    if "undo" not in steps_of(run):
        raise Refused(IMPORT_STEP_IMPOSSIBLE)
    return await added_since(here.world, run)


@operation(name="steer_import")
async def steer_import(here: AsOperator, body: ImportStep) -> ImportObject:
    """Start, pause, resume, finish, undo or discard an import."""
    world = here.world
    async with world.importing.turn:
        run = await _find(world, body.id)
        if body.step == "resume" and run.state in _WRITING and body.token is None:
            launch(world, run)  # Without a server, it has no task yet.
            return import_object(world, run)
        _require_step(run, body)
        await write_down(here, f"{body.step}_import", run.id)
        others = await _undone_with(world, run) if body.step == "undo" else []
        halted = [run, *others]
        try:
            for each in halted:
                await halt(world, each.id)
            run = await _find(world, body.id)  # Its task has stored more.
            _require_step(run, body)
            if body.step == "discard":
                await world.write([], [run])
                return import_object(world, run)
            changed = await _after(world, run, body)
            await world.write(changed)
            if all(each.state != State.STOPPED for each in await world.directory.import_runs()):
                await clear_alert(world, ALERT)
        finally:
            for each in halted:
                if (stored := await world.directory.import_run(each.id)) is not None:
                    launch(world, stored)
    return import_object(world, changed[0])


async def _after(world: World, run: Import, body: ImportStep) -> list[Import]:
    """Return an import after a step, followed by the community's other imports that change."""
    others = await _others(world, run)
    if body.step == "pause":
        return [replace(run, state=State.PAUSED.value)]
    if body.step == "undo":
        undone = [run, *await _undone_with(world, run)]
        return [replace(each, state=State.UNDOING.value, token=None) for each in undone]
    if body.step == "finish" and run.state in _UNFINISHED and not run.follow:
        if body.token is not None:
            text = "Finishing ends this import as it is. Resume it to use the new token."
            raise invalid_form((("token",), "IMPORT_TOKEN_UNUSED", text))
        return [_ended(run, gone=run.reason == "community_deleted")]
    if any(each.state in _WRITING for each in others):
        raise Refused(IMPORT_RUNNING)
    running = replace(run, state=State.RUNNING.value, reason="", subject="")
    if body.step in ("finish", "resume"):
        if body.token is not None and run.kind == "discord":
            running = replace(running, token=sealed(world, body.token))
        return [replace(running, follow=run.follow and body.step == "resume")]
    gone = (await world.home(run.guild_id or 0)).snapshot is None
    if run.again and gone:
        return [replace(run, state=State.FAILED.value, reason="community_deleted", token=None)]
    if body.follow and run.kind != "discord":
        text = "Only an import with a bot can follow new messages."
        raise invalid_form((("follow",), "IMPORT_CANNOT_FOLLOW", text))
    started = replace(
        running,
        owner_id=await _owner_id(world, run, body.owner),
        follow=body.follow,
        open_channels=body.open_channels,
        started_at_ms=world.wall_ms(),
    )
    return [started, *(_ended(each, gone=gone) for each in others if each.state in _UNFINISHED)]


def _ended(run: Import, *, gone: bool) -> Import:
    """Return an import that ends with what it has brought, or as undone if all that is `gone`."""
    state = State.UNDONE if gone else State.DONE
    return replace(run, state=state.value, token=None, phase="", channel="", reason="", subject="")


async def _owner_id(world: World, run: Import, name: str | None) -> int:
    """Return the owner of an import's community. An existing community keeps its owner."""
    snapshot = (await world.home(run.guild_id or 0)).snapshot
    if snapshot is not None and snapshot.guild is not None:
        return snapshot.guild.owner_id
    if name is None:
        text = "Name the person who will own the new community."
        raise invalid_form((("owner",), "BASE_TYPE_REQUIRED", text))
    owner = await find_user(world, name)
    if not await can_own(world, owner.id):
        text = "Only a person with an active account can own a community."
        raise invalid_form((("owner",), "IMPORT_OWNER_INVALID", text))
    return owner.id


def _require_step(run: Import, body: ImportStep) -> None:
    if body.step not in steps_of(run):
        raise Refused(IMPORT_STEP_IMPOSSIBLE)


async def _find(world: World, import_id: int) -> Import:
    run = await world.directory.import_run(import_id)
    if run is None:
        raise Refused(UNKNOWN_IMPORT)
    return run


async def _others(world: World, run: Import) -> list[Import]:
    """Return the other imports that have written into the same community."""
    return [
        each
        for each in await world.directory.import_runs()
        if each.guild_id == run.guild_id
        and each.id != run.id
        and each.state not in DRAFTS
        and each.state != State.UNDONE
    ]


async def _undone_with(world: World, run: Import) -> list[Import]:
    """Return the imports that an undo ends too: none if another one has created the community."""
    return await _others(world, run) if await creator_of(world, run) in (None, run.id) else []


# Replies


def import_object(world: World, run: Import) -> ImportObject:
    """Return an import as operators see it."""
    problem = [Loss(reason=run.reason, subject=run.subject)] if run.reason else []
    return ImportObject(
        id=str(run.id),
        state=run.state,
        steps=steps_of(run),
        kind=run.kind,
        path=run.path,
        address=run.address,
        guild_id=None if run.guild_id is None else str(run.guild_id),
        name=run.name,
        owner_id=None if run.owner_id is None else str(run.owner_id),
        follow=run.follow,
        check=None if run.checked is None else _check_object(world, run.checked),
        phase=run.phase,
        channel=run.channel,
        percent=percent(run),
        remaining_s=remaining_s(run),
        done=run.done,
        losses=_reasons(report_of(run)),
        problem=next(iter(_reasons(problem)), None),
        created_at=timestamp(created_ms(run.id)),
        started_at=None if run.started_at_ms is None else timestamp(run.started_at_ms),
        fetched_at=None if run.fetched_at_ms is None else timestamp(run.fetched_at_ms),
    )


def _check_object(world: World, check: Check) -> CheckObject:
    return CheckObject(
        counts=check.counts,
        exact=check.exact,
        again=check.again,
        duration_s=check.duration_s,
        needed_bytes=check.needed_bytes,
        free_bytes=room_bytes(world),
        closed_channels=[ClosedChannelObject(str(each.id), each.name) for each in check.closed],
        losses=_reasons(check.losses),
    )


def _reasons(losses: Iterable[Loss]) -> list[ReasonObject]:
    return [
        ReasonObject(
            reason=each.reason, text=sentence(each.reason), subject=each.subject, count=each.count
        )
        for each in losses
    ]
