"""Server status, statistics and background maintenance tasks for the console."""

import logging
from collections import Counter
from collections.abc import Awaitable
from contextlib import suppress
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct
from msgspec.structs import replace

from hearth import __version__
from hearth.actions.messages.search import rebuild_search
from hearth.actions.operator.account_deletion import finish_deletions
from hearth.actions.operator.alerts import flush_alerts
from hearth.actions.operator.expiry_alerts import can_confirm_clock_in_console
from hearth.actions.operator.operator_log import log_operator_action
from hearth.actions.operator.stamps import can_confirm_data_in_console
from hearth.actions.operator.statistics import show_stats
from hearth.core.backups.takeover import get_takeover_reason
from hearth.core.errors import FEATURE_DISABLED, ApiError, invalid_form
from hearth.core.messages.erasure.ports import CompactionResult, Compactor
from hearth.core.operations import SYSTEM, operation
from hearth.core.operator.maintenance import (
    MaintenanceState,
    MaintenanceTask,
    RecoveryForm,
    RecoveryStep,
    StatisticsSample,
    TaskFinding,
)
from hearth.core.operator.models import AlertObject, OperatorLogEntry, alert_object
from hearth.core.operator.ports import Maintenance, MaintenanceTaskName
from hearth.core.operator.statistics import (
    SLOT_COUNTS,
    STEP_SECONDS,
    StatisticsSpan,
    oldest_period_start,
)
from hearth.core.serialization import timestamp
from hearth.runtime.dispatch import dispatch_to_all, dispatch_to_available
from hearth.runtime.maintenance import check_stores, purge_orphans
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope, SystemScope

logger = logging.getLogger(__name__)

TaskName = Literal[
    MaintenanceTaskName,
    "check",
    "compact",
    "search",
    "stats",
    "backup",
    "backup_test",
    "take_over",
    "delete_backups",
]

_TASK_SUMMARIES: dict[TaskName, str] = {
    "doctor": "Check the server",
    "voice": "Check voice",
    "mail": "Send a test email",
    "renew": "Renew the certificate",
    "look": "Check for updates",
    "upgrade": "Install the newer version",
    "restart": "Restart the server",
    "check": "Verify all data",
    "compact": "Compact the data files",
    "delete_backups": "Compact the data files, and delete the local backups",
    "search": "Rebuild the search index",
    "stats": "Measure the data",
    "backup": "Make a backup",
    "backup_test": "Make a backup, and restore it for a test",
    "take_over": "Take over the backup destination",
}

_STEP_SUMMARIES: dict[RecoveryStep, str] = {
    "find": "List the backups",
    "test_key": "Test a private key with the backup {}",
    "prepare": "Fetch the backup {} for a restore",
    "restore": "Replace all data by the backup {}",
    "discard": "Cancel a fetch, or discard the fetched backup",
    "rollback": "Roll the last upgrade back",
    "delete_kept": "Delete the data that restores and rollbacks have set aside",
}

_CANCELABLE_STEPS = "find", "test_key", "prepare"
"""The steps that `discard` cancels."""

MAX_FINDINGS = 100
"""Maximum number of problems that a storage check reports."""

MAX_ROOMS = 100
"""Maximum voice channels that are listed."""


class TaskForm(Struct):
    """The task to start. `address` gets the test email."""

    name: TaskName
    address: Annotated[str, Meta(max_length=254)] = ""


class CompactionForm(Struct):
    """Whether to also delete the upgrade's snapshot, orphaned messages and the local backups."""

    delete_snapshot: bool = False
    delete_orphans: bool = False
    delete_backups: bool = False


class RoomSummary(Struct):
    """A voice channel in use. A private call has no names."""

    guild: str | None
    channel: str | None
    people: int


class ServerOverview(Struct, kw_only=True):
    """The data behind the console's server pages."""

    version: str
    machine: MaintenanceState
    alerts: list[AlertObject]
    tasks: dict[str, MaintenanceTask]
    rooms: list[RoomSummary]
    search_ready: bool
    can_confirm_data: bool
    can_confirm_clock: bool


class StatisticsForm(Struct):
    """The time span of the graphs."""

    span: StatisticsSpan = "hour"


class StatisticsSeries(Struct, kw_only=True):
    """The current sample, and `slots` consecutive periods of `step_s` from `first_s` on."""

    now: StatisticsSample | None
    first_s: int
    step_s: int
    slots: int
    past: list[StatisticsSample]


class BackupKey(Struct):
    """A new key pair for backups. The server keeps neither key."""

    private_key: str
    public_key: str


def summarize_task(body: TaskForm) -> str:
    """Return the operator log summary for a task."""
    return _TASK_SUMMARIES[body.name]


def summarize_recovery(body: RecoveryForm) -> str:
    """Return the operator log summary for a recovery step, without keys or passwords."""
    destination = body.place.get("backups.place")
    at = f" at {destination.rpartition('@')[2]}" if isinstance(destination, str) else ""
    return _STEP_SUMMARIES[body.step].format(body.backup) + at


@operation()
async def show_server(scope: OperatorScope) -> ServerOverview:
    """Return the state of the running server."""
    runtime = scope.runtime
    machine = await _require_maintenance(runtime).state()
    await flush_alerts(runtime)
    return ServerOverview(
        version=__version__,
        machine=machine,
        alerts=[alert_object(alert) for alert in runtime.alerts.active()],
        tasks=runtime.operator.tasks,
        rooms=await _list_rooms(runtime),
        search_ready=runtime.search.ready,
        can_confirm_data=can_confirm_data_in_console(runtime),
        can_confirm_clock=can_confirm_clock_in_console(runtime),
    )


@operation()
async def show_figures(scope: OperatorScope, body: StatisticsForm) -> StatisticsSeries:
    """Return the current statistics, and their history for an hour, a day or a month."""
    step_s = STEP_SECONDS[body.span]
    now, past = await _require_maintenance(scope.runtime).statistics(step_s)
    first_s = oldest_period_start(step_s, scope.runtime.clock.wall())
    return StatisticsSeries(
        now=now, first_s=first_s, step_s=step_s, slots=SLOT_COUNTS[step_s], past=past
    )


@operation()
async def create_backup_key(scope: OperatorScope) -> BackupKey:
    """Return a new key pair. Backups use it once its public key is in the settings."""
    return BackupKey(*await _require_maintenance(scope.runtime).generate_backup_key())


@operation()
async def compact_storage(scope: OperatorScope, body: CompactionForm) -> CompactionResult:
    """Rewrite the data files without the remains of deleted data."""
    _require_compactor(scope.runtime)
    await log_operator_action(scope, "compact_storage")
    return await _compact_everywhere(scope.runtime, body)


# On a crash: the caller repeats what is missing.
async def _compact_everywhere(runtime: Runtime, form: CompactionForm) -> CompactionResult:
    if runtime.has_peers:
        await finish_deletions(runtime)  # Its purges must reach the other leaders first.
    results = await dispatch_to_all(runtime, compact_leader, SYSTEM, {}, form)
    return CompactionResult(
        before_bytes=sum(result.before_bytes for result in results),
        after_bytes=sum(result.after_bytes for result in results),
        failures=[failure for result in results for failure in result.failures],
        copies=[*dict.fromkeys(copy for result in results for copy in result.copies)],
    )


@operation(runs_on="any_leader")
async def compact_leader(scope: SystemScope, body: CompactionForm) -> CompactionResult:
    """Compact the data files of this leader."""
    if body.delete_orphans:
        await purge_orphans(scope.runtime, include_unknown=True)
    return await _require_compactor(scope.runtime).run(
        delete_snapshot=body.delete_snapshot, delete_backups=body.delete_backups
    )


# On a crash: the caller repeats what is missing.
@operation()
async def start_task(scope: OperatorScope, body: TaskForm) -> MaintenanceTask:
    """Start a background task unless it is running. `show_server` reports the result."""
    runtime = scope.runtime
    _require_maintenance(runtime)
    await log_operator_action(scope, "start_task", summary=summarize_task(body))
    task = runtime.operator.tasks.get(body.name)
    if task is None or task.ended_at is not None:
        task = runtime.operator.tasks[body.name] = MaintenanceTask(
            started_at=timestamp(runtime.wall_ms())
        )
        runtime.tasks.start(
            _run_task(runtime, body.name, _execute_task(scope, body, task), task),
            name=f"task-{body.name}",
        )
    return task


# On a crash: the caller repeats what is missing.
@operation()
async def start_recovery(scope: OperatorScope, body: RecoveryForm) -> MaintenanceTask:
    """Start a step of a restore or a rollback in the background. `show_server` has its result."""
    runtime, tasks = scope.runtime, scope.runtime.operator.tasks
    _require_maintenance(runtime)
    entry_id = await log_operator_action(scope, "start_recovery", summary=summarize_recovery(body))
    entry = await runtime.metadata.operator_entry(entry_id)
    assert entry is not None
    running = {name for name in _STEP_SUMMARIES if name in tasks and tasks[name].ended_at is None}
    if running.difference(_CANCELABLE_STEPS if body.step == "discard" else ()):
        raise invalid_form(
            (("step",), "RECOVERY_RUNNING", "Another task is running. Wait for it to finish.")
        )
    task = tasks[body.step] = MaintenanceTask(started_at=timestamp(runtime.wall_ms()))
    work = _run_task(runtime, body.step, _recover(runtime, body, entry, task), task)
    runtime.tasks.start(work, name=f"task-{body.step}")
    return task


async def _recover(
    runtime: Runtime, form: RecoveryForm, entry: OperatorLogEntry, task: MaintenanceTask
) -> list[TaskFinding]:
    """Run a recovery step, and flag its operator log entry if it fails."""

    async def mark_failed() -> None:
        with suppress(ApiError):
            await runtime.write([replace(entry, refused=True)])

    try:
        findings = await _require_maintenance(runtime).recover(form, entry, task)
    except Exception:
        await mark_failed()
        raise
    if any(finding.state == "trouble" for finding in findings):
        await mark_failed()
    return findings


async def _run_task(
    runtime: Runtime, name: str, work: Awaitable[list[TaskFinding]], task: MaintenanceTask
) -> None:
    try:
        task.findings = await work
    except ApiError as exc:
        task.findings = [TaskFinding("server", "trouble", exc.error.text, "Try again later.")]
    except Exception:
        logger.exception("task failed name=%s", name)
        task.findings = [
            TaskFinding("server", "trouble", "The task failed.", "See the log for details.")
        ]
    task.ended_at = timestamp(runtime.wall_ms())


async def _execute_task(
    scope: OperatorScope, form: TaskForm, task: MaintenanceTask
) -> list[TaskFinding]:
    runtime = scope.runtime
    match form.name:
        case "check":
            faults = await check_stores(runtime)
            if (more := len(faults) - MAX_FINDINGS) > 0:
                faults[MAX_FINDINGS:] = [f"Additional problems: {more}."]
            return [TaskFinding("data", "trouble", fault) for fault in faults]
        case "compact" | "delete_backups":
            compaction = CompactionForm(delete_backups=form.name == "delete_backups")
            done = await _compact_everywhere(runtime, compaction)
            return [
                *(TaskFinding("data", "trouble", failure) for failure in done.failures),
                *(
                    TaskFinding("data", "warning", f"Deleted data may remain in {location}.")
                    for location in done.copies
                ),
            ]
        case "search":
            await rebuild_search(scope)
            return []
        case "stats":
            task.value = await show_stats(scope)
            return []
        case "backup" | "backup_test" | "take_over":
            return await _back_up(runtime, form.name)
        case name:
            return await _require_maintenance(runtime).run(name, form.address)


async def _back_up(runtime: Runtime, name: str) -> list[TaskFinding]:
    schedule, local = runtime.backups.schedule, runtime.backups.local
    if schedule is not None:
        report = await schedule.run(test=name == "backup_test", take_over=name == "take_over")
    elif local is not None and local.is_enabled() and name != "take_over":
        report = await local.run()
    else:
        return [
            TaskFinding(
                "backups", "trouble", "No backup destination is set.", "Set up backups first."
            )
        ]
    problems = filter(None, (report.backup_trouble, report.test_trouble, report.place_trouble))
    return [
        TaskFinding(
            "backups",
            "trouble",
            problem.text,
            problem.remedy,
            get_takeover_reason(problem.remedy) or UNSET,
        )
        for problem in problems
    ]


async def _list_rooms(runtime: Runtime) -> list[RoomSummary]:
    """Return the fullest voice channels."""
    parts = await dispatch_to_available(runtime, list_leader_rooms, SYSTEM, {})
    return _fullest([room for part in parts for room in part])


@operation(runs_on="any_leader")
async def list_leader_rooms(scope: SystemScope) -> list[RoomSummary]:
    """Return the fullest voice channels of this leader's guilds and DMs."""
    rooms: list[RoomSummary] = []
    for aggregate in scope.runtime.aggregates.values():
        if (snapshot := aggregate.snapshot) is None or not snapshot.voice_states:
            continue
        counts = Counter(state.channel_id for state in snapshot.voice_states.values())
        for channel_id, participants in counts.items():
            guild, channel = snapshot.guild, snapshot.channel(channel_id or 0)
            names = (guild.name, channel.name) if guild and channel else (None, None)
            rooms.append(RoomSummary(*names, participants))
    return _fullest(rooms)


def _fullest(rooms: list[RoomSummary]) -> list[RoomSummary]:
    return sorted(rooms, key=lambda room: -room.people)[:MAX_ROOMS]


def _require_maintenance(runtime: Runtime) -> Maintenance:
    if runtime.operator.machine is None:
        raise ApiError(FEATURE_DISABLED)
    return runtime.operator.machine


def _require_compactor(runtime: Runtime) -> Compactor:
    if runtime.messages.compactor is None:
        raise ApiError(FEATURE_DISABLED)
    return runtime.messages.compactor
