"""Makes a local backup whenever one is due, tests it, and deletes the ones that must go."""

import asyncio
import logging
import shutil
from datetime import datetime
from pathlib import Path

from msgspec.structs import replace

from hearth.actions.moderation.undo.expiry import load_undo_period_s
from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.core.backups.local import (
    LOCAL_BACKUPS_DIR,
    find_best,
    find_outdated,
    get_free_space_goal,
)
from hearth.core.backups.manifest import BackupError, BackupManifest
from hearth.core.backups.retention import BackupRecord
from hearth.core.backups.schedule import BackupProblem, BackupReport
from hearth.core.operator.disk_space import low_space_threshold
from hearth.core.ports.errors import StorageError
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime
from hearth.server.backups.schedule import POLL_INTERVAL_S, RETRY_DELAY_S, find_due_time
from hearth.server.operator.stored_settings import LiveSettings
from hearth.server.storage.integrity import ALERT_KEY as DAMAGE_ALERT
from hearth.store.backups import local
from hearth.store.backups.offline import can_link_blobs
from hearth.store.filesystem import make_private_dirs

logger = logging.getLogger(__name__)

LOCAL_ALERT = "backup-local"

_RETRY_HINT = "Fix the cause. Hearth tries again every hour."


class LocalBackupService:
    """Implements the `LocalBackups` port."""

    def __init__(self, live: LiveSettings, runtime: Runtime) -> None:
        self._live = live
        self._runtime = runtime
        self._data = live.config.server.data.absolute()
        self._run_lock = asyncio.Lock()
        self._prune_lock = asyncio.Lock()
        """Separate, so that a backup that waits for its turn doesn't delay the pruning."""
        self._test_task: asyncio.Task[tuple[str, ...]] | None = None
        self._is_running = False
        self._closed = False

    def start(self) -> None:
        backoff = Backoff(RETRY_DELAY_S, RETRY_DELAY_S)
        making = supervise(
            "local-backups", self._run_if_due, delay_s=POLL_INTERVAL_S, backoff=backoff
        )
        pruning = supervise("local-pruning", self.prune, POLL_INTERVAL_S, delay_s=POLL_INTERVAL_S)
        self._runtime.tasks.start(making, name="local-backups")
        self._runtime.tasks.start(pruning, name="local-pruning")

    def is_enabled(self) -> bool:
        config = self._live.config
        is_embedded = not (config.storage.metadata or config.storage.messages)
        return config.backups.local and is_embedded

    def is_running(self) -> bool:
        return self._is_running

    async def list_backups(self) -> list[BackupRecord]:
        return await asyncio.to_thread(local.list_local_backups, self._data)

    async def run(self) -> BackupReport:
        report = BackupReport()
        async with self._run_lock:
            self._is_running = True
            try:
                await self._make_and_test(report)
            except (BackupError, StorageError, OSError) as error:
                text = f"{str(error).rstrip('.')}."
                if report.backup is None:
                    report.backup_trouble = BackupProblem(text, _RETRY_HINT)
                else:
                    text = f"The test restore of {report.backup.name} did not finish. {text}"
                    report.test_trouble = BackupProblem(text, "The next backup is tested again.")
            finally:
                self._is_running = False
        if not self._closed:
            await self._update_alert(report)
        return report

    async def prune(self) -> None:
        async with self._prune_lock:
            if not self._run_lock.locked():
                async with self._run_lock:
                    await asyncio.to_thread(local.delete_unfinished, self._data)
            await self._delete_outdated()
            await self._make_room(0)

    async def delete_all(self) -> None:
        async with self._run_lock:
            for record in await self.list_backups():
                await self._delete(record, reason="operator")
            await asyncio.to_thread(local.delete_unfinished, self._data)

    async def close(self) -> None:
        self._closed = True
        if self._test_task is not None:
            self._test_task.cancel()

    async def _run_if_due(self) -> float:
        """Make a backup unless one exists from the last scheduled time on. Return the next wait."""
        times = self._live.config.backups.at
        if not times or not self.is_enabled():
            if self._has_alert(LOCAL_ALERT):
                await clear_alert(self._runtime, LOCAL_ALERT)
            return POLL_INTERVAL_S
        due_at = await find_due_time(self._runtime, times)
        records = await self.list_backups()
        newest_at = records[-1].made_at.timestamp() if records else 0
        if due_at is None or due_at <= newest_at <= self._runtime.clock.wall():
            return POLL_INTERVAL_S
        report = await self.run()
        return POLL_INTERVAL_S if report.backup_trouble is None else RETRY_DELAY_S

    async def _make_and_test(self, report: BackupReport) -> None:
        await asyncio.to_thread(local.delete_unfinished, self._data)
        name = local.choose_local_name(await self.list_backups(), self._now().date())
        await self._require_room()
        folder = local.get_local_path(self._data, name)
        manifest = await self._write(folder, find_best(await self.list_backups()))
        report.counts = manifest.counts
        record = await asyncio.to_thread(local.read_record, folder)
        report.backup = record
        await self._delete_outdated()
        faults = await self._test(name)
        tested_at = self._now()
        await asyncio.to_thread(local.save_test_result, self._data, name, tested_at, faults)
        report.backup = replace(record, tested_at=tested_at, faults=faults)
        logger.info("local backup made and tested name=%s faults=%d", name, len(faults))
        if faults:
            report.test_trouble = BackupProblem(
                f"The test restore of {name} failed. {' '.join(faults)}",
                "Check the disk, and the server's data with `hearth admin check`.",
            )

    async def _require_room(self) -> None:
        """Delete older backups for a new one. Raise `BackupError` if it would fill the disk."""
        needed_bytes = await asyncio.to_thread(local.estimate_local_bytes, self._data)
        await self._make_room(needed_bytes)
        total, _, free = await asyncio.to_thread(shutil.disk_usage, self._data)
        floor_bytes = low_space_threshold(total, self._runtime.settings.reserve_bytes)
        missing_bytes = floor_bytes + needed_bytes - free
        if missing_bytes <= 0:
            return
        # The last backup may hold deleted uploads. It makes way, unless a repair may need it.
        last = find_best(await self.list_backups())
        if last is not None and not self._has_alert(DAMAGE_ALERT):
            own_bytes = await asyncio.to_thread(local.measure_unshared, self._data, last.name)
            if own_bytes >= missing_bytes:
                await self._delete(last, reason="space")
                return
        # The text has no numbers, because each new one would send another email.
        raise BackupError(f"The disk containing {self._data} has too little space.")

    async def _write(self, target: Path, previous: BackupRecord | None) -> BackupManifest:
        runtime = self._runtime
        assert runtime.backups.creator is not None
        await asyncio.to_thread(make_private_dirs, target.parent)
        await runtime.read_states.flush()
        source = None if previous is None else str(local.get_local_path(self._data, previous.name))
        async with runtime.files.gc_lock:
            can_link = await asyncio.to_thread(can_link_blobs, self._data, target.parent)
            manifest, _ = await runtime.backups.creator.create(
                str(target), source, only_list_files=not can_link
            )
        return manifest

    async def _test(self, name: str) -> tuple[str, ...]:
        """Restore a backup in a child process, and return its faults. Raises `BackupError`."""
        from hearth.server.backups.recovery import run_local_test

        config = self._live.config
        total, _, _ = await asyncio.to_thread(shutil.disk_usage, self._data)
        floor_bytes = low_space_threshold(total, config.storage.reserve_bytes)
        storage = replace(config.storage, reserve_bytes=floor_bytes)
        work = run_local_test(self._data, name, storage, local.choose_scratch_path(self._data))
        task = self._test_task = asyncio.create_task(work, name="local-backup-test")
        try:
            if self._closed:
                task.cancel()
            await asyncio.wait([task])
        finally:
            task.cancel()
        await asyncio.to_thread(local.delete_unfinished, self._data)
        if task.cancelled():
            raise BackupError("The server is stopping.")
        return task.result()

    async def _delete_outdated(self) -> None:
        runtime = self._runtime
        if records := await self.list_backups():
            outdated = find_outdated(
                records,
                keep_s=await load_undo_period_s(runtime),
                wall=runtime.clock.wall(),
                expiry_wall=runtime.expiry_clock.wall(),
            )
            for record in outdated:
                await self._delete(record, reason="age")

    async def _make_room(self, needed_bytes: int) -> None:
        """Delete backups, the oldest first and the best one last, until the disk has room."""
        records = await self.list_backups()
        best = find_best(records)
        for record in sorted(records, key=lambda record: record is best):
            total, _, free = await asyncio.to_thread(shutil.disk_usage, self._data)
            goal_bytes = get_free_space_goal(
                total_bytes=total,
                reserve_bytes=self._runtime.settings.reserve_bytes,
                store_bytes=await asyncio.to_thread(local.measure_stores, self._data),
                is_last=record is best,
            )
            if record is not best:
                goal_bytes += needed_bytes
            if free >= goal_bytes:
                return
            await self._delete(record, reason="space")

    async def _delete(self, record: BackupRecord, *, reason: str) -> None:
        await asyncio.to_thread(local.delete_local_backup, self._data, record.name)
        logger.info("local backup deleted name=%s reason=%s", record.name, reason)

    async def _update_alert(self, report: BackupReport) -> None:
        if (problem := report.backup_trouble) is not None:
            text = f"No backup was made in {LOCAL_BACKUPS_DIR}. {problem.text}"
            await raise_alert(self._runtime, LOCAL_ALERT, text, problem.remedy)
        elif (problem := report.test_trouble) is not None:
            await raise_alert(self._runtime, LOCAL_ALERT, problem.text, problem.remedy)
        else:
            await clear_alert(self._runtime, LOCAL_ALERT)

    def _has_alert(self, key: str) -> bool:
        return any(alert.key == key for alert in self._runtime.alerts.active())

    def _now(self) -> datetime:
        return datetime.fromtimestamp(int(self._runtime.clock.wall())).astimezone()
