"""Schedules backups, runs them in a child process, and raises their alerts.

The server only takes the snapshot, in a thread. `backup_process` compresses, encrypts, uploads and
tests it. In a cluster, only the leader runs the scheduler.
"""

import asyncio
import hashlib
import logging
import os
import secrets
import shutil
from collections.abc import Iterator, Sequence
from contextlib import AsyncExitStack, suppress
from datetime import datetime, time, timedelta
from pathlib import Path

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.actions.operator.stamps import verify_stamps
from hearth.config import Config
from hearth.core.backups.local import OFFSITE_ALERT
from hearth.core.backups.manifest import REPAIR_HINT, BackupError
from hearth.core.backups.retention import BackupRecord
from hearth.core.backups.schedule import BackupProblem, BackupReport
from hearth.core.ids import created_ms
from hearth.core.operator.maintenance import BackupsState
from hearth.core.operator.stamps import BACKUP_STAMPS
from hearth.core.ports.errors import StorageError
from hearth.core.serialization import timestamp
from hearth.runtime.checked_clock import estimate_wall
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime
from hearth.runtime.stamps import StampLedger
from hearth.server.backups.request import BACKUP_WORK_DIR, SNAPSHOT, BackupRequest
from hearth.server.operator.stored_settings import LiveSettings
from hearth.store.data_directory import POSTGRES_ID_FILE
from hearth.store.location import Location, identify_instance, identify_location
from hearth.util import child_process
from hearth.util.atomic_write import write_atomically
from hearth.util.child_process import Process
from hearth.util.metrics import Metrics
from hearth.util.shared_uplink import uplink_descriptor

logger = logging.getLogger(__name__)

BACKUP_STATE_FILE = "backups/state.json"
"""A path in the data directory."""

ALERTS = BACKUP_ALERT, TEST_ALERT, DESTINATION_ALERT, GAP_ALERT = (
    "backup",
    "backup-test",
    "backup-place",
    "backup-gap",
)

DISABLED_ALERT = "backup-off"
"""Raised if the destination is no longer set, usually because `--config` was omitted."""

DISABLED_MARKER = "backups/off"
"""Records that `DISABLED_ALERT` was raised, so that it stays cleared once dismissed."""

POLL_INTERVAL_S = 60.0
"""The scheduler polls because the wall clock can jump. This is also the startup delay."""

RETRY_DELAY_S = 3600.0
"""Delay after a failed backup."""

STALL_TIMEOUT_S = 86_400.0
"""A backup that takes longer raises an alert. A lost network share can block forever."""

MOVE_GRACE_S = 2 * 86_400.0
"""How long tighter retention waits after a reboot. If this is a clone, the original can object."""

_ID_SKEW_S = 60.0
"""How far an ID can be ahead of a correct clock."""

_MAX_REPORT_BYTES = 64 << 20
_RETRY_HINT = "Fix the cause, then run: hearth backups run"


class SchedulerState(Struct):
    """The data directory's random ID (`mark`), and what it knows of its backups at `place`.

    `location` is the instance that was accepted last, with its `retention`.
    `moved_at` is the first run as another one. Times are Unix seconds, and 0 means never.
    `taken_over_in` is where unconfirmed data ran a takeover. Only earlier versions use `directory`.
    """

    mark: str
    place: str = ""
    made_at: float = 0
    passed_at: float = 0
    count: int = 0
    kept: list[BackupRecord] = []
    location: str = ""
    moved_at: float = 0
    directory: Location | None = None
    retention: tuple[int, int, int] = 0, 0, 0
    taken_over_in: Location | None = None


def last_due(times: Sequence[str], wall: float) -> float:
    """Return the last moment until `wall` at which the local clock showed one of `times`."""
    return max(due for due in _scheduled_times(times, wall) if due <= wall)


def next_due(times: Sequence[str], wall: float) -> float:
    """Return the first moment after `wall` at which the local clock shows one of `times`."""
    return min(due for due in _scheduled_times(times, wall) if due > wall)


async def find_due_time(runtime: Runtime, times: Sequence[str]) -> float | None:
    """Return the last scheduled time, or None if the server had no account then."""
    if (account_id := await runtime.metadata.oldest_account_id()) is None:
        return None
    wall = runtime.clock.wall()
    due_at = last_due(times, wall)
    # An ID from the future says nothing about the server's age.
    return None if due_at < created_ms(account_id) / 1000 <= wall + _ID_SKEW_S else due_at


def is_offsite(config: Config) -> bool:
    """Return whether the destination survives a failure of the data directory's disk."""
    from hearth.server.backups.destinations import is_same_disk

    destination = config.backups.place
    if destination is None or not destination.startswith("/"):
        return destination is not None
    try:
        return not is_same_disk(Path(destination), config.server.data)
    except OSError:  # It is on a disk that fails, which the next backup reports.
        return True


def _scheduled_times(times: Sequence[str], wall: float) -> Iterator[float]:
    today = datetime.fromtimestamp(wall).date()
    for days in range(-2, 3):
        for time_of_day in times:
            day = today + timedelta(days=days)
            yield datetime.combine(day, time.fromisoformat(time_of_day)).timestamp()


def start_backups(live: LiveSettings, runtime: Runtime, metrics: Metrics) -> None:
    """Start the scheduler, or alert that backups are off. Apply later setting changes."""
    data, start, lock = live.config.server.data, runtime.tasks.start, asyncio.Lock()
    schedule = (
        runtime.backups.schedule if isinstance(runtime.backups.schedule, BackupScheduler) else None
    )
    if schedule is not None:
        schedule.register_metrics(metrics)
    job = start(
        _disable(runtime, data) if schedule is None else schedule.run_forever(), name="backups"
    )

    async def reconfigure() -> None:
        nonlocal schedule, job
        async with lock:
            config = live.config
            if schedule is not None:
                await schedule.reconfigure(config, job)
            elif config.backups.place is not None:
                await asyncio.wait([job])
                schedule = BackupScheduler(config, runtime)
                schedule.register_metrics(metrics)
            else:
                return
            if config.backups.place is not None:
                runtime.backups.schedule, job = (
                    schedule,
                    start(schedule.run_forever(), name="backups"),
                )
                return
            runtime.backups.schedule = None
            with suppress(OSError):  # The operator knows that backups have stopped.
                await asyncio.to_thread((data / DISABLED_MARKER).touch, 0o600)
            await _disable(runtime, data)

    def on_change(before: Config, after: Config) -> None:
        if before.backups != after.backups:
            start(reconfigure(), name="backup-settings")

    live.hooks.append(on_change)


async def _disable(runtime: Runtime, data: Path) -> None:
    await asyncio.to_thread(shutil.rmtree, data / BACKUP_WORK_DIR, ignore_errors=True)
    for key in ALERTS:
        await clear_alert(runtime, key)
    if await asyncio.to_thread(os.path.exists, data / DISABLED_MARKER):
        return
    if await asyncio.to_thread(os.path.exists, data / BACKUP_STATE_FILE):
        text = "Backups have stopped: the server was started without a backup destination."
        remedy = (
            "Start it with a config file that sets backups.place: hearth serve --config FILE. If"
            f" you no longer want backups, run: hearth admin alert clear {DISABLED_ALERT}"
        )
        await raise_alert(runtime, DISABLED_ALERT, text, remedy)
        alerts = runtime.alerts
        if DISABLED_ALERT not in alerts.unsaved and any(
            alert.key == DISABLED_ALERT for alert in alerts.active()
        ):
            with suppress(OSError):  # The next start raises the alert again.
                await asyncio.to_thread((data / DISABLED_MARKER).touch, 0o600)


class BackupScheduler:
    """Implements the `BackupSchedule` port."""

    def __init__(self, config: Config, runtime: Runtime) -> None:
        self._config, self._runtime = config, runtime
        self.destination = config.backups.place
        self._data = config.server.data.absolute()
        self._state = self._load()
        self._stamps = StampLedger(runtime.metadata, BACKUP_STAMPS)
        self._lock = asyncio.Lock()
        self._process: Process | None = None
        self._closed = False
        self._reconfiguring = False
        """Whether a run with the previous settings is being stopped."""
        self._failures = {f'step="{step}"': 0 for step in ("backup", "test", "place")}
        self._sent_bytes = 0
        self._duration_s = 0.0

    async def run_forever(self) -> None:
        """Run each backup that is due or was missed, until the server stops."""
        clock, times = self._runtime.clock, self._config.backups.at
        async with self._lock:
            await self._clean()
        with suppress(OSError):
            await asyncio.to_thread((self._data / DISABLED_MARKER).unlink)
        await clear_alert(self._runtime, DISABLED_ALERT)
        if self._state.made_at:  # The first backup starts right away, to expose bad settings.
            await asyncio.sleep(POLL_INTERVAL_S)
        failed_for: float | None = None

        async def run_if_due() -> float:
            nonlocal failed_for
            due_at, delay_s = last_due(times, clock.wall()), POLL_INTERVAL_S
            if not due_at <= self._state.made_at <= clock.wall():
                # Retries are quiet: each new alert text would send another email.
                report = await self._run(due_at=due_at, quiet=failed_for == due_at)
                if report.backup_trouble is not None:
                    failed_for, delay_s = due_at, RETRY_DELAY_S
            return delay_s

        if times:
            await supervise("backups", run_if_due, backoff=Backoff(RETRY_DELAY_S, RETRY_DELAY_S))

    async def run(self, *, test: bool, take_over: bool) -> BackupReport:
        return await self._run(test=test, take_over=take_over)

    async def has_taken_over(self) -> bool:
        if (location := self._state.taken_over_in) is None:
            return False
        return (await asyncio.to_thread(identify_location, self._data)).matches(location)

    def state(self) -> BackupsState:
        times, wall = self._config.backups.at, self._runtime.clock.wall()
        return BackupsState(
            place=self.destination,
            running=self._lock.locked(),
            next_at=timestamp(int(next_due(times, wall) * 1000)) if times else None,
            kept=self._state.kept,
        )

    async def reconfigure(self, config: Config, task: "asyncio.Task[None]") -> None:
        """Stop the current backup and the `run_forever` task, then apply `config`."""
        self._reconfiguring = True
        try:
            child_process.kill(self._process)
            async with self._lock:
                task.cancel()
                self._config, self.destination = config, config.backups.place
                self._state = await asyncio.to_thread(self._load)
        finally:
            self._reconfiguring = False

    async def close(self) -> None:
        self._closed = True
        child_process.kill(self._process)
        if self._runtime.backups.creator is not None:
            await self._runtime.backups.creator.close()
        async with self._lock:
            pass

    def register_metrics(self, metrics: Metrics) -> None:
        """Register the backup metrics."""
        metrics.register("hearth_backup_last_success_timestamp_seconds", "gauge",
                     "Time of the newest backup, or 0.", lambda: self._state.made_at)  # fmt: skip
        metrics.register("hearth_backup_last_test_timestamp_seconds", "gauge",
                     "Time of the latest successful test restore, or 0.",
                     lambda: self._state.passed_at)  # fmt: skip
        metrics.register("hearth_backups_kept", "gauge", "Backups at the destination.",
                     lambda: self._state.count)  # fmt: skip
        metrics.register("hearth_backup_running", "gauge", "1 while a backup or its test runs.",
                     lambda: int(self._process is not None))  # fmt: skip
        metrics.register("hearth_backup_duration_seconds", "gauge",
                     "Duration of the last run.", lambda: self._duration_s)  # fmt: skip
        metrics.register("hearth_backup_sent_bytes_total", "counter",
                         "Bytes uploaded to the destination.",
                     lambda: self._sent_bytes)  # fmt: skip
        metrics.register_labeled("hearth_backup_failures_total", "counter",
                                 "Failures, by step of a run.",
                          lambda: self._failures)  # fmt: skip

    async def _run(
        self,
        *,
        test: bool = False,
        take_over: bool = False,
        due_at: float | None = None,
        quiet: bool = False,
    ) -> BackupReport:
        text = "The server is stopping, or the backup settings have changed."
        stopping = BackupReport(backup_trouble=BackupProblem(text, "Try again later."))
        async with self._lock:
            if self._closed or self._reconfiguring:
                return stopping
            started_at = self._runtime.clock.now()
            watch = self._runtime.tasks.start(self._alert_if_stalled(), name="long-backup")
            try:
                await self._clean()
                await self._track_location(take_over=take_over)
                await self._track_doubt(take_over=take_over)
                # Persist the ID before the destination sees it.
                await asyncio.to_thread(self._save)
                request = BackupRequest(
                    settings=self._config.backups,
                    storage=self._config.storage,
                    data=self._data,
                    marks=await asyncio.to_thread(self._instance_ids),
                    used=bool(self._state.made_at),
                    take_over=take_over,
                    test=test,
                    due_at=due_at,
                    uplink_descriptor=uplink_descriptor(),
                    stamp_value=await self._stamps.reserve(),
                    stamp_history=await self._stamps.load(),
                    estimated_wall=estimate_wall(self._runtime.clock),
                    may_prune=await self._may_prune(),
                )
                report = await self._run_process(request)
            except (BackupError, StorageError, OSError) as error:
                report = BackupReport(
                    backup_trouble=BackupProblem(f"{str(error).rstrip('.')}.", _RETRY_HINT)
                )
            except Exception:  # The schedule must continue, and the operators must know.
                logger.exception("backup failed")
                report = BackupReport(
                    backup_trouble=BackupProblem("See the log for details.", _RETRY_HINT)
                )
            finally:
                watch.cancel()
                if self._closed or self._reconfiguring:
                    logger.warning(
                        "backup interrupted reason=%s retry=%s",
                        "the leader is stopping" if self._closed else "its settings have changed",
                        "manual" if due_at is None else "automatic",
                    )
                await self._clean()
            if self._closed or self._reconfiguring:
                return stopping
            self._duration_s = self._runtime.clock.now() - started_at
            await self._record(report)
            await self._update_alerts(report, quiet=quiet)
            return report

    async def _track_location(self, *, take_over: bool) -> None:
        """Start or end the grace period after a reboot, which may hide an exact clone.

        Further ones don't extend it, so that a machine that reboots every day still prunes.
        """
        state, wall = self._state, self._runtime.clock.wall()
        instance = await asyncio.to_thread(identify_instance, self._data)
        is_settled = state.moved_at and abs(wall - state.moved_at) >= MOVE_GRACE_S
        if take_over or is_settled or state.location in ("", instance):
            state.location = instance
            state.moved_at = 0
            state.retention = self._get_retention()
        elif not state.moved_at:
            state.moved_at = wall

    async def _track_doubt(self, *, take_over: bool) -> None:
        """Let a takeover confirm the data for this destination, but not for a later copy."""
        if not await self._stamps.has_doubt():
            self._state.taken_over_in = None
        elif take_over:
            self._state.taken_over_in = await asyncio.to_thread(identify_location, self._data)
            await verify_stamps(self._runtime)

    def _get_retention(self) -> tuple[int, int, int]:
        settings = self._config.backups
        return settings.keep_days, settings.keep_weeks, settings.keep_months

    async def _may_prune(self) -> bool:
        """Return False if this data may be a copy, whose retention settings are not the owner's."""
        periods = zip(self._get_retention(), self._state.retention, strict=True)
        if any(current < accepted for current, accepted in periods):
            logger.info("backups not pruned for two days, because this server may be a clone")
            return False
        if await self._stamps.has_doubt() and not await self.has_taken_over():
            return False
        try:
            return all([await guard.is_current() for guard in self._runtime.stamps.guards()])
        except StorageError:
            return False

    async def _run_process(self, request: BackupRequest) -> BackupReport:
        """Run the child process, take the snapshot when it asks, and return its report."""
        process = self._process = await child_process.start_module(
            "hearth.server.backups.backup_process",
            limit=_MAX_REPORT_BYTES,
            pass_fds=(request.uplink_descriptor,),
        )
        assert process.stdin is not None
        assert process.stdout is not None
        try:
            if self._closed or self._reconfiguring:
                return BackupReport()
            # Secrets of the settings travel in the pipe, where other users cannot see them.
            process.stdin.write(msgspec.json.encode(request, enc_hook=str) + b"\n")
            async with AsyncExitStack() as stack:
                line = await process.stdout.readline()
                if line == f"{SNAPSHOT}\n".encode():
                    await self._snapshot(stack)
                    with suppress(RuntimeError):  # The process has died, which is noticed below.
                        process.stdin.write(b"\n")
                    line = await process.stdout.readline()
            code = await process.wait()
        finally:
            self._process = None
            await child_process.stop(process)
        if not line.endswith(b"\n"):
            raise BackupError(
                f"Its process exited with status {code}. It may have run out of memory. See the"
                " log for details."
            )
        return msgspec.json.decode(line, type=BackupReport)

    async def _snapshot(self, stack: AsyncExitStack) -> None:
        """Take the snapshot. If it only lists its files, `stack` blocks their deletion."""
        runtime = self._runtime
        assert runtime.backups.creator is not None
        await runtime.read_states.flush()
        await stack.enter_async_context(runtime.files.gc_lock)
        manifest, _ = await runtime.backups.creator.create(
            str(self._data / BACKUP_WORK_DIR / SNAPSHOT), None
        )
        if not manifest.bucket:
            await stack.aclose()

    async def _clean(self) -> None:
        await asyncio.to_thread(shutil.rmtree, self._data / BACKUP_WORK_DIR, ignore_errors=True)

    async def _alert_if_stalled(self) -> None:
        await asyncio.sleep(STALL_TIMEOUT_S)
        text = f"The backup to {self._config.backups.place} is still running after a day."
        remedy = (
            "A first backup of many files can take this long. Otherwise, check the destination."
        )
        await raise_alert(self._runtime, BACKUP_ALERT, text, remedy)

    async def _record(self, report: BackupReport) -> None:
        """Write a report into the log, the metrics and the state."""
        # This waits, so it comes first: the metrics must agree with the log.
        if report.stamp is not None:
            with suppress(StorageError):  # The history already has the value.
                if report.kept and not self._state.made_at:  # The destination has changed.
                    await self._stamps.pin_latest()
                await self._stamps.record(report.stamp)
        problems = report.backup_trouble, report.test_trouble, report.place_trouble
        for step, problem in zip(self._failures, problems, strict=True):
            self._failures[step] += problem is not None
        self._sent_bytes += report.sent_bytes
        if (record := report.backup) is not None:
            logger.info(
                "backup uploaded name=%s files=%d bytes=%d removed=%d",
                *(record.name, report.sent_files, report.sent_bytes, len(report.removed)),
            )
            if record.is_verified:
                logger.info(
                    "backup restored and verified name=%s files=%d", record.name, record.files
                )
        if report.kept:
            passed = [record.made_at.timestamp() for record in report.kept if record.is_verified]
            state = self._state
            state.made_at, state.count = report.kept[-1].made_at.timestamp(), len(report.kept)
            state.passed_at, state.kept = passed[-1] if passed else 0, report.kept
            # The state can be rebuilt from the destination.
            with suppress(StorageError, OSError):
                await asyncio.to_thread(self._save)

    async def _update_alerts(self, report: BackupReport, *, quiet: bool) -> None:
        """Raise or clear the alert of each step that ran. `quiet` only logs a failed backup."""
        runtime, record = self._runtime, report.backup
        steps = [(BACKUP_ALERT, report.backup_trouble, "No backup was made. ")]
        if quiet and report.backup_trouble is not None:
            logger.warning("backup failed again reason=%s", report.backup_trouble.text)
            return
        if record is not None:
            if await asyncio.to_thread(is_offsite, self._config):
                await clear_alert(runtime, OFFSITE_ALERT)
            steps.append((DESTINATION_ALERT, report.place_trouble, ""))
            gap = BackupProblem(
                f"Items that are damaged or missing on the server: {record.damaged}.",
                REPAIR_HINT,
            )
            steps.append(
                (GAP_ALERT, gap if record.damaged else None, "The newest backup is incomplete. ")
            )
            if record.tested_at is not None or report.test_trouble is not None:
                steps.append((TEST_ALERT, report.test_trouble, ""))
        for key, problem, prefix in steps:
            if problem is None:
                await clear_alert(runtime, key)
            else:
                await raise_alert(runtime, key, prefix + problem.text, problem.remedy)

    def _instance_ids(self) -> tuple[str, ...]:
        """Return the IDs of this data directory and of its database, which all nodes share."""
        database = self._data / POSTGRES_ID_FILE
        if not database.exists():
            return (self._state.mark,)
        return self._state.mark, hashlib.sha256(database.read_bytes()).hexdigest()[:32]

    def _load(self) -> SchedulerState:
        settings = self._config.backups
        destination = f"{settings.place} {settings.s3_endpoint or ''}".strip()
        try:
            state = msgspec.json.decode(
                (self._data / BACKUP_STATE_FILE).read_bytes(), type=SchedulerState
            )
        except (OSError, ValueError):
            state = SchedulerState(secrets.token_hex(16))
        if state.place == destination:
            return state
        return replace(
            state, place=destination, made_at=0, passed_at=0, count=0, kept=[], taken_over_in=None
        )

    def _save(self) -> None:
        path = self._data / BACKUP_STATE_FILE
        write_atomically(path, msgspec.json.encode(self._state), make_dir=True)
