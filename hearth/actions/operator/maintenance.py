"""The state and the figures of the running server, and long work that runs in the background."""

import logging
from collections import Counter
from collections.abc import Awaitable
from contextlib import suppress
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct
from msgspec.structs import replace

from hearth import __version__
from hearth.actions.messages.search import clear
from hearth.actions.operator.alerts import settle_alerts
from hearth.actions.operator.operator_log import write_down
from hearth.actions.operator.statistics import show_stats
from hearth.core.errors import FEATURE_DISABLED, Refused, invalid_form
from hearth.core.figures import SLOTS, STEPS, Span, first_of
from hearth.core.models.maintenance import (
    Figures,
    Finding,
    MachineState,
    RecoveryAsked,
    RecoveryStep,
    Task,
)
from hearth.core.models.operators import AlertObject, OperatorEntry, alert_object
from hearth.core.operations import operation
from hearth.core.ports.compaction import Compacted, Compactor
from hearth.core.ports.maintenance import Machine, MachineTask
from hearth.core.take_over import doubt_of
from hearth.core.wire import timestamp
from hearth.world import future_ids
from hearth.world.scopes import AsOperator
from hearth.world.upkeep import check
from hearth.world.world import World

logger = logging.getLogger(__name__)

TaskName = Literal[
    MachineTask, "check", "compact", "search", "stats", "backup", "backup_test", "take_over"
]

_SUMMARIES: dict[TaskName, str] = {
    "doctor": "Check the server",
    "voice": "Check voice",
    "mail": "Send a test mail",
    "renew": "Renew the certificate",
    "look": "Look for a newer version",
    "upgrade": "Install the newer version",
    "restart": "Restart the server",
    "check": "Verify all data",
    "compact": "Compact the data files",
    "search": "Rebuild the search index",
    "stats": "Measure the data",
    "backup": "Make a backup",
    "backup_test": "Make a backup, and restore it for a test",
    "take_over": "Take the place of backups over",
}

_STEPS: dict[RecoveryStep, str] = {
    "find": "List the backups",
    "test_key": "Test a private key with the backup {}",
    "prepare": "Fetch the backup {} for a restore",
    "restore": "Replace all data by the backup {}",
    "discard": "Cancel a fetch, or discard the fetched backup",
    "rollback": "Roll the last upgrade back",
    "delete_kept": "Delete the data that restores and rollbacks have set aside",
}

_CANCELLABLE = "find", "test_key", "prepare"
"""The steps that `discard` ends."""

MOST_FINDINGS = 100
"""Maximum faults that the check of the data shows."""

MOST_ROOMS = 100
"""Maximum voice channels that are listed."""


class TaskAsked(Struct):
    """The task to start. `address` gets the test mail."""

    name: TaskName
    address: Annotated[str, Meta(max_length=254)] = ""


class CompactionAsked(Struct):
    """Whether to delete the snapshot of the last upgrade too, which a rollback needs."""

    delete_snapshot: bool = False


class RoomShown(Struct):
    """A voice channel in use. A private call has no names."""

    guild: str | None
    channel: str | None
    people: int


class ServerShown(Struct, kw_only=True):
    """Everything that the pages about the server show."""

    version: str
    machine: MachineState
    alerts: list[AlertObject]
    tasks: dict[str, Task]
    rooms: list[RoomShown]
    search_ready: bool


class FiguresAsked(Struct):
    """The time that the graphs show."""

    span: Span = "hour"


class FiguresShown(Struct, kw_only=True):
    """The figures of now, and of `slots` periods of `step_s` from `first_s` on, without gaps."""

    now: Figures | None
    first_s: int
    step_s: int
    slots: int
    past: list[Figures]


class BackupKey(Struct):
    """A new key pair for backups. The server keeps neither key."""

    private_key: str
    public_key: str


def task_summary(body: TaskAsked) -> str:
    """Return the entry of the operator log for a task."""
    return _SUMMARIES[body.name]


def recovery_summary(body: RecoveryAsked) -> str:
    """Return the entry of the operator log for a step. It has neither the key nor a password."""
    place = body.place.get("backups.place")
    at = f" at {place.rpartition('@')[2]}" if isinstance(place, str) else ""
    return _STEPS[body.step].format(body.backup) + at


@operation(name="show_server")
async def show_server(here: AsOperator) -> ServerShown:
    """Return the state of the running server."""
    world = here.world
    machine = await _machine(world).state()
    await settle_alerts(world)
    return ServerShown(
        version=__version__,
        machine=machine,
        alerts=[alert_object(each) for each in world.alerts.active()],
        tasks=world.console_tasks,
        rooms=_rooms(world),
        search_ready=world.indexing.ready,
    )


@operation(name="show_figures")
async def show_figures(here: AsOperator, body: FiguresAsked) -> FiguresShown:
    """Return the figures of now, and those of an hour, a day or a month."""
    step_s = STEPS[body.span]
    now, past = await _machine(here.world).figures(step_s)
    first_s = first_of(step_s, here.world.clock.wall())
    return FiguresShown(now=now, first_s=first_s, step_s=step_s, slots=SLOTS[step_s], past=past)


@operation(name="create_backup_key")
async def create_backup_key(here: AsOperator) -> BackupKey:
    """Return a new key pair. Backups use it once its public key is in the settings."""
    return BackupKey(*await _machine(here.world).new_backup_key())


@operation(name="compact_storage")
async def compact_storage(here: AsOperator, body: CompactionAsked) -> Compacted:
    """Rewrite the data files without the remains of deleted data."""
    compactor = _compactor(here.world)
    await write_down(here, "compact_storage")
    return await compactor.run(delete_snapshot=body.delete_snapshot)


@operation(name="start_task")
async def start_task(here: AsOperator, body: TaskAsked) -> Task:
    """Start long work in the background, unless it runs already. `show_server` has its result."""
    world = here.world
    _machine(world)
    await write_down(here, "start_task", summary=task_summary(body))
    task = world.console_tasks.get(body.name)
    if task is None or task.ended_at is not None:
        task = world.console_tasks[body.name] = Task(started_at=timestamp(world.wall_ms()))
        world.tasks.start(
            _run(world, body.name, _work(here, body, task), task), name=f"task-{body.name}"
        )
    return task


@operation(name="start_recovery")
async def start_recovery(here: AsOperator, body: RecoveryAsked) -> Task:
    """Start a step of a restore or a rollback in the background. `show_server` has its result."""
    world, tasks = here.world, here.world.console_tasks
    _machine(world)
    entry_id = await write_down(here, "start_recovery", summary=recovery_summary(body))
    entry = await world.directory.operator_entry(entry_id)
    assert entry is not None
    running = {name for name in _STEPS if name in tasks and tasks[name].ended_at is None}
    if running.difference(_CANCELLABLE if body.step == "discard" else ()):
        raise invalid_form((("step",), "RECOVERY_RUNNING", "Another step is running. Wait for it."))
    task = tasks[body.step] = Task(started_at=timestamp(world.wall_ms()))
    work = _run(world, body.step, _recover(world, body, entry, task), task)
    world.tasks.start(work, name=f"task-{body.step}")
    return task


async def _recover(
    world: World, asked: RecoveryAsked, entry: OperatorEntry, task: Task
) -> list[Finding]:
    """Do a step, and mark its entry in the operator log if it fails."""

    async def mark() -> None:
        with suppress(Refused):
            await world.write([replace(entry, refused=True)])

    try:
        findings = await _machine(world).recover(asked, entry, task)
    except Exception:
        await mark()
        raise
    if any(each.state == "trouble" for each in findings):
        await mark()
    return findings


async def _run(world: World, name: str, work: Awaitable[list[Finding]], task: Task) -> None:
    try:
        task.findings = await work
    except Refused as refused:
        task.findings = [Finding("server", "trouble", refused.error.text, "Try again later.")]
    except Exception:
        logger.exception("task failed name=%s", name)
        task.findings = [Finding("server", "trouble", "The task failed.", "The log says why.")]
    task.ended_at = timestamp(world.wall_ms())


async def _work(here: AsOperator, asked: TaskAsked, task: Task) -> list[Finding]:
    world = here.world
    match asked.name:
        case "check":
            faults = [*await check(world), *await future_ids.faults(world)]
            if (more := len(faults) - MOST_FINDINGS) > 0:
                faults[MOST_FINDINGS:] = [f"Further faults: {more}."]
            return [Finding("data", "trouble", each) for each in faults]
        case "compact":
            done = await _compactor(world).run()
            return [
                *(Finding("data", "trouble", failure) for failure in done.failures),
                *(
                    Finding("data", "warning", f"Deleted data can remain in {place}.")
                    for place in done.copies
                ),
            ]
        case "search":
            await clear(world)
            return []
        case "stats":
            task.value = await show_stats(here)
            return []
        case "backup" | "backup_test" | "take_over":
            return await _back_up(world, asked.name)
        case name:
            return await _machine(world).run(name, asked.address)


async def _back_up(world: World, name: str) -> list[Finding]:
    if world.backup_schedule is None:
        return [Finding("backups", "trouble", "Backups have no place.", "Set them up first.")]
    run = world.backup_schedule.run
    report = await run(test=name == "backup_test", take_over=name == "take_over")
    troubles = filter(None, (report.backup_trouble, report.test_trouble, report.place_trouble))
    return [
        Finding("backups", "trouble", each.text, each.remedy, doubt_of(each.remedy) or UNSET)
        for each in troubles
    ]


def _rooms(world: World) -> list[RoomShown]:
    """Return the fullest voice channels."""
    rooms: list[RoomShown] = []
    for home in world.homes.values():
        if (snapshot := home.snapshot) is None or not snapshot.voice_states:
            continue
        counts = Counter(each.channel_id for each in snapshot.voice_states.values())
        for channel_id, people in counts.items():
            guild, channel = snapshot.guild, snapshot.channel(channel_id or 0)
            names = (guild.name, channel.name) if guild and channel else (None, None)
            rooms.append(RoomShown(*names, people))
    return sorted(rooms, key=lambda each: -each.people)[:MOST_ROOMS]


def _machine(world: World) -> Machine:
    if world.machine is None:
        raise Refused(FEATURE_DISABLED)
    return world.machine


def _compactor(world: World) -> Compactor:
    if world.compactor is None:
        raise Refused(FEATURE_DISABLED)
    return world.compactor
