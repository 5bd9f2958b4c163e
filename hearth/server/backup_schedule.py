"""Decides when a backup is due, lets a process of its own make it, and raises the alerts.

The server only makes the snapshot, in a thread. Compression, encryption, the network and the test
restore are the work of `backup_process`. In a cluster, only the owner runs this.
"""

import asyncio
import hashlib
import logging
import os
import secrets
import shutil
import sys
from asyncio.subprocess import PIPE, Process
from collections.abc import Iterator, Sequence
from contextlib import AsyncExitStack, suppress
from datetime import datetime, time, timedelta
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.config import Config
from hearth.config.backups import Backups
from hearth.config.sections import Storage
from hearth.core.backup_records import Record
from hearth.core.models.maintenance import BackupsState
from hearth.core.ports.backup_schedule import Report, Trouble
from hearth.core.ports.backups import BackupFailed
from hearth.core.ports.failures import StorageFull
from hearth.core.wire import timestamp
from hearth.edge.metrics import Metrics
from hearth.server.stored_settings import LiveSettings
from hearth.store.copying import Copier, flush
from hearth.store.whole import ELSEWHERE
from hearth.world.world import World

logger = logging.getLogger(__name__)

STATE, WORK = "backups/state.json", "backups/work"
"""A file and a folder of the data directory. The folder exists only while a backup runs."""

SNAPSHOT = "snapshot"
"""The plain backup in `WORK`, and the line by which the process asks for it."""

ALERTS = BACKUP, TEST, PLACE, GAP = "backup", "backup-test", "backup-place", "backup-gap"

OFF = "backup-off"
"""The alert of a server that has lost its place, most often by a start without its settings."""

TOLD = "backups/off"
"""A file of the data directory. It says that `OFF` was raised, so a cleared one stays cleared."""

LOOK_S = 60.0
"""Time between two looks at the clock, which can jump. Also the delay after a start."""

RETRY_S = 3600.0
"""Pause after a failed backup."""

LONG_S = 86_400.0
"""Duration of a backup that raises an alert. A lost network share can block for ever."""

_REPORT_BYTES = 64 << 20
_AGAIN = "Remove the cause, then run: hearth backups run"


class Order(Struct, frozen=True, kw_only=True):
    """The input of the process. `marks`, `used` and `take_over` are those of `Vault.claim`.

    If the place has a backup from after `due_at`, no other is made: another node has made it.
    """

    settings: Backups
    storage: Storage
    data: Path
    marks: tuple[str, ...]
    used: bool
    take_over: bool
    test: bool
    due_at: float | None


class State(Struct):
    """The random name of a data directory, and what it knows of its backups at `place`.

    Times are epoch seconds, and 0 means never.
    """

    mark: str
    place: str = ""
    made_at: float = 0
    passed_at: float = 0
    count: int = 0
    kept: list[Record] = []


def last_due(times: Sequence[str], wall: float) -> float:
    """Return the last moment until `wall` at which the local clock showed one of `times`."""
    return max(each for each in _moments(times, wall) if each <= wall)


def next_due(times: Sequence[str], wall: float) -> float:
    """Return the first moment after `wall` at which the local clock shows one of `times`."""
    return min(each for each in _moments(times, wall) if each > wall)


def _moments(times: Sequence[str], wall: float) -> Iterator[float]:
    today = datetime.fromtimestamp(wall).date()
    for days in range(-2, 3):
        for each in times:
            day = today + timedelta(days=days)
            yield datetime.combine(day, time.fromisoformat(each)).timestamp()


def start_backups(live: LiveSettings, world: World, metrics: Metrics) -> None:
    """Start the schedule and its metrics, or tell that it was switched off. Follow the settings."""
    data, start, turn = live.config.server.data, world.tasks.start, asyncio.Lock()
    schedule = world.backup_schedule if isinstance(world.backup_schedule, Schedule) else None
    if schedule is not None:
        schedule.count(metrics)
    job = start(_switch_off(world, data) if schedule is None else schedule.follow(), name="backups")

    async def adjust() -> None:
        nonlocal schedule, job
        async with turn:
            config = live.config
            if schedule is not None:
                await schedule.adjust(config, job)
            elif config.backups.place is not None:
                await asyncio.wait([job])
                schedule = Schedule(config, world)
                schedule.count(metrics)
            else:
                return
            if config.backups.place is not None:
                world.backup_schedule, job = schedule, start(schedule.follow(), name="backups")
                return
            world.backup_schedule = None
            with suppress(OSError):  # The operator knows that backups have stopped.
                await asyncio.to_thread((data / TOLD).touch, 0o600)
            await _switch_off(world, data)

    def follow(before: Config, now: Config) -> None:
        if before.backups != now.backups:
            start(adjust(), name="backup-settings")

    live.hooks.append(follow)


async def _switch_off(world: World, data: Path) -> None:
    await asyncio.to_thread(shutil.rmtree, data / WORK, ignore_errors=True)
    for key in ALERTS:
        await clear_alert(world, key)
    if await asyncio.to_thread(os.path.exists, data / TOLD):
        return
    if await asyncio.to_thread(os.path.exists, data / STATE):
        text = "Backups have stopped: the server was started without a place for them."
        remedy = (
            "Start it with the settings that have section [backups]: hearth serve --config FILE."
            f" If you want no more backups, run: hearth admin alert clear {OFF}"
        )
        await raise_alert(world, OFF, text, remedy)
        alerts = world.alerts
        if OFF not in alerts.unsaved and any(each.key == OFF for each in alerts.active()):
            with suppress(OSError):  # The next start raises the alert again.
                await asyncio.to_thread((data / TOLD).touch, 0o600)


class Schedule:
    """The `BackupSchedule` of a server with a place for backups."""

    def __init__(self, config: Config, world: World) -> None:
        self._config, self._world = config, world
        self.place = config.backups.place
        self._data = config.server.data.absolute()
        self._state = self._load()
        self._turn = asyncio.Lock()
        self._process: Process | None = None
        self._closed = False
        self._adjusting = False
        """Whether the run of earlier settings is being stopped."""
        self._failures = {f'step="{each}"': 0 for each in ("backup", "test", "place")}
        self._sent_bytes = 0
        self._took_s = 0.0

    async def follow(self) -> None:
        """Make each backup that is due, also one that was missed, until the server stops."""
        clock, times = self._world.clock, self._config.backups.at
        async with self._turn:
            await self._clean()
        with suppress(OSError):
            await asyncio.to_thread((self._data / TOLD).unlink)
        await clear_alert(self._world, OFF)
        if self._state.made_at:  # The first backup begins at once, and shows wrong settings.
            await asyncio.sleep(LOOK_S)
        failed_for: float | None = None
        while times:
            due_at, pause_s = last_due(times, clock.wall()), LOOK_S
            if not due_at <= self._state.made_at <= clock.wall():
                # The text of an alert can differ each time, and operators get each text by mail.
                report = await self._run(due_at=due_at, quiet=failed_for == due_at)
                if report.backup_trouble is not None:
                    failed_for, pause_s = due_at, RETRY_S
            await asyncio.sleep(pause_s)

    async def run(self, *, test: bool, take_over: bool) -> Report:
        return await self._run(test=test, take_over=take_over)

    def state(self) -> BackupsState:
        times, wall = self._config.backups.at, self._world.clock.wall()
        return BackupsState(
            place=self.place,
            running=self._turn.locked(),
            next_at=timestamp(int(next_due(times, wall) * 1000)) if times else None,
            kept=self._state.kept,
        )

    async def adjust(self, config: Config, follower: "asyncio.Task[None]") -> None:
        """Stop a running backup and the task that runs `follow`, and take other settings."""
        self._adjusting = True
        try:
            self._kill()
            async with self._turn:
                follower.cancel()
                self._config, self.place = config, config.backups.place
                self._state = await asyncio.to_thread(self._load)
        finally:
            self._adjusting = False

    async def close(self) -> None:
        self._closed = True
        self._kill()
        if self._world.backups is not None:
            await self._world.backups.close()
        async with self._turn:
            pass

    def count(self, metrics: Metrics) -> None:
        """Show the state of the backups."""
        metrics.read("hearth_backup_last_success_timestamp_seconds", "gauge",
                     "Time of the newest backup, or 0.", lambda: self._state.made_at)  # fmt: skip
        metrics.read("hearth_backup_last_test_timestamp_seconds", "gauge",
                     "Time of the newest test restore without a fault, or 0.",
                     lambda: self._state.passed_at)  # fmt: skip
        metrics.read("hearth_backups_kept", "gauge", "Backups at the place.",
                     lambda: self._state.count)  # fmt: skip
        metrics.read("hearth_backup_running", "gauge", "1 while a backup or its test runs.",
                     lambda: int(self._process is not None))  # fmt: skip
        metrics.read("hearth_backup_duration_seconds", "gauge",
                     "Duration of the last run.", lambda: self._took_s)  # fmt: skip
        metrics.read("hearth_backup_sent_bytes_total", "counter", "Bytes sent to the place.",
                     lambda: self._sent_bytes)  # fmt: skip
        metrics.read_each("hearth_backup_failures_total", "counter", "Failures, by step of a run.",
                          lambda: self._failures)  # fmt: skip

    async def _run(
        self,
        *,
        test: bool = False,
        take_over: bool = False,
        due_at: float | None = None,
        quiet: bool = False,
    ) -> Report:
        text = "The server is stopping, or the settings for backups have changed."
        stopping = Report(backup_trouble=Trouble(text, "Try again later."))
        async with self._turn:
            if self._closed or self._adjusting:
                return stopping
            began = self._world.clock.now()
            watch = self._world.tasks.start(self._watch(), name="long-backup")
            try:
                await self._clean()
                await asyncio.to_thread(self._save)  # The place must not get a mark that is lost.
                order = Order(
                    settings=self._config.backups,
                    storage=self._config.storage,
                    data=self._data,
                    marks=await asyncio.to_thread(self._marks),
                    used=bool(self._state.made_at),
                    take_over=take_over,
                    test=test,
                    due_at=due_at,
                )
                report = await self._ask(order)
            except (BackupFailed, StorageFull, OSError) as error:
                report = Report(backup_trouble=Trouble(f"{str(error).rstrip('.')}.", _AGAIN))
            except Exception:  # The schedule must go on, and the operators must know.
                logger.exception("backup failed")
                report = Report(backup_trouble=Trouble("The log has the reason.", _AGAIN))
            finally:
                watch.cancel()
                await self._clean()
            if self._closed or self._adjusting:
                return stopping
            self._took_s = self._world.clock.now() - began
            await self._note(report)
            await self._alert(report, quiet=quiet)
            return report

    async def _ask(self, order: Order) -> Report:
        """Return the report of a new process, and make the snapshot when it asks for one."""
        words = [sys.executable, "-m", "hearth.server.backup_process", str(os.getpid())]
        process = self._process = await asyncio.create_subprocess_exec(
            *words, stdin=PIPE, stdout=PIPE, limit=_REPORT_BYTES
        )
        assert process.stdin is not None
        assert process.stdout is not None
        try:
            if self._closed or self._adjusting:
                return Report()
            # Secrets of the settings travel in the pipe, where other users cannot see them.
            process.stdin.write(msgspec.json.encode(order, enc_hook=str) + b"\n")
            async with AsyncExitStack() as holding:
                line = await process.stdout.readline()
                if line == f"{SNAPSHOT}\n".encode():
                    await self._snapshot(holding)
                    with suppress(RuntimeError):  # The process has died, which is noticed below.
                        process.stdin.write(b"\n")
                    line = await process.stdout.readline()
            code = await process.wait()
        finally:
            self._kill()
            process.stdin.close()
            self._process = None
            await process.wait()
        if not line.endswith(b"\n"):
            raise BackupFailed(
                f"Its process ended with status {code}. Memory may be short, or the log says why."
            )
        return msgspec.json.decode(line, type=Report)

    async def _snapshot(self, holding: AsyncExitStack) -> None:
        """Make the plain backup. Files that it only lists stay in their bucket during `holding`."""
        world = self._world
        assert world.backups is not None
        await world.read_marks.flush()
        await holding.enter_async_context(world.collecting)
        manifest, _ = await world.backups.make(str(self._data / WORK / SNAPSHOT), None)
        if not manifest.bucket:
            await holding.aclose()

    def _kill(self) -> None:
        if self._process is not None and self._process.returncode is None:
            with suppress(ProcessLookupError):
                self._process.kill()

    async def _clean(self) -> None:
        await asyncio.to_thread(shutil.rmtree, self._data / WORK, ignore_errors=True)

    async def _watch(self) -> None:
        await asyncio.sleep(LONG_S)
        text = f"The backup to {self._config.backups.place} has not ended after a day."
        remedy = "A first backup of many files can take so long. Otherwise, check the place."
        await raise_alert(self._world, BACKUP, text, remedy)

    async def _note(self, report: Report) -> None:
        """Write a report into the log, the metrics and the state."""
        troubles = report.backup_trouble, report.test_trouble, report.place_trouble
        for step, trouble in zip(self._failures, troubles, strict=True):
            self._failures[step] += trouble is not None
        self._sent_bytes += report.sent_bytes
        if (made := report.backup) is not None:
            logger.info(
                "backup sent name=%s files=%d bytes=%d removed=%d",
                *(made.name, report.sent_files, report.sent_bytes, len(report.removed)),
            )
            if made.passed:
                logger.info("backup restored and compared name=%s files=%d", made.name, made.files)
        if report.kept:
            passed = [each.made_at.timestamp() for each in report.kept if each.passed]
            state = self._state
            state.made_at, state.count = report.kept[-1].made_at.timestamp(), len(report.kept)
            state.passed_at, state.kept = passed[-1] if passed else 0, report.kept
            with suppress(StorageFull, OSError):  # The place has the same facts.
                await asyncio.to_thread(self._save)

    async def _alert(self, report: Report, *, quiet: bool) -> None:
        """Raise or clear the alert of each step that ran. `quiet` only logs a failed backup."""
        world, made = self._world, report.backup
        steps = [(BACKUP, report.backup_trouble, "No backup was made. ")]
        if quiet and report.backup_trouble is not None:
            logger.warning("backup failed again reason=%s", report.backup_trouble.text)
            return
        if made is not None:
            steps.append((PLACE, report.place_trouble, ""))
            gap = Trouble(
                f"Files or messages that are damaged or missing on the server: {made.damaged}.",
                "`hearth admin check` names them. Restore them, or delete their messages.",
            )
            steps.append((GAP, gap if made.damaged else None, "The newest backup is incomplete. "))
            if made.tested_at is not None or report.test_trouble is not None:
                steps.append((TEST, report.test_trouble, ""))
        for key, trouble, opening in steps:
            if trouble is None:
                await clear_alert(world, key)
            else:
                await raise_alert(world, key, opening + trouble.text, trouble.remedy)

    def _marks(self) -> tuple[str, ...]:
        """Return the names of this data directory and of its database, which nodes share."""
        database = self._data / ELSEWHERE
        if not database.exists():
            return (self._state.mark,)
        return self._state.mark, hashlib.sha256(database.read_bytes()).hexdigest()[:32]

    def _load(self) -> State:
        settings = self._config.backups
        place = f"{settings.place} {settings.s3_endpoint or ''}".strip()
        try:
            state = msgspec.json.decode((self._data / STATE).read_bytes(), type=State)
        except (OSError, ValueError):
            state = State(secrets.token_hex(16))
        return state if state.place == place else State(state.mark, place)

    def _save(self) -> None:
        path = self._data / STATE
        new = path.with_suffix(".new")
        path.parent.mkdir(mode=0o700, exist_ok=True)
        new.unlink(missing_ok=True)
        Copier(path.parent).write([msgspec.json.encode(self._state)], new)
        with new.open("rb") as file:
            os.fsync(file.fileno())
        new.replace(path)
        flush(path.parent)
