"""Validates restores and rollbacks from the console, and stops the server for them.

`restore_process` downloads a backup while the server runs. `apply_recovery` takes over once it has
stopped.
"""

import asyncio
import os
import shutil
from contextlib import suppress
from pathlib import Path
from typing import Any

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.config import Config
from hearth.config.sections import BackupsConfig, StorageConfig
from hearth.config.stored_settings import (
    DESTINATION_SETTINGS,
    MEDIA_ADDRESS_SETTINGS,
    apply_stored,
    get_locked_settings,
    get_setting,
)
from hearth.core.backups.local import is_local
from hearth.core.backups.manifest import KEY_FILE, MESSAGES_FILE, METADATA_FILE, BackupError
from hearth.core.backups.retention import BackupRecord
from hearth.core.errors import ApiError
from hearth.core.operator.maintenance import (
    MaintenanceTask,
    PreparedRestore,
    RecoveryForm,
    RecoveryResult,
    RecoveryState,
    TaskFinding,
)
from hearth.core.operator.models import OperatorLogEntry
from hearth.core.ports.errors import StorageError, StorageOpenError
from hearth.core.serialization import timestamp
from hearth.runtime.runtime import Runtime
from hearth.server.operator.stored_settings import LiveSettings
from hearth.server.upgrades import restart
from hearth.server.upgrades.installation import get_executable
from hearth.server.workers.reexec import DRY_RUN_TIMEOUT_S, REPLACES_DATA_ENV, dry_run_error
from hearth.store.backups import swap
from hearth.store.backups.carry_over import (
    find_revived,
    get_shared_key,
    immutable_uri,
    read_log_entries,
    readonly_uri,
)
from hearth.store.backups.local import list_local_backups
from hearth.store.backups.offline import estimate_backup_bytes, get_bucket_url
from hearth.store.backups.swap import LAST_RESULT_FILE, STAGING_DIR, RecoveryPlan, RevivedData
from hearth.store.data_directory import PLAN_FILE
from hearth.store.free_space import disk_full_error, free_bytes
from hearth.store.upgrades import snapshot
from hearth.store.upgrades.executable import Executable, PreviousVersion
from hearth.store.upgrades.metadata import StoredMetadata, known_schema
from hearth.util import child_process

RESTORE_WORK_DIR = "restore.work"
"""Scratch directory for downloads and tests. It is deleted after each step and at startup."""

PARTIAL_DIR = "restore.files"
"""Holds the files of an interrupted download, so that the next one can resume."""

FETCHED_DIR = "fetched"
"""The restored backup in `RESTORE_WORK_DIR`. Once verified, it becomes the staging directory."""

PREPARED_TTL_S = 86_400.0
"""How long a fetched backup waits for its confirmation."""

LIST_TIMEOUT_S = 120.0
"""Timeout for listing a destination's backups."""

RESULT_TTL_S = 14 * 86_400.0
"""How long the console shows the result of a restore or a rollback."""

MAX_NAMES = 100
"""Maximum number of revived accounts that the console lists."""

LOCAL_TEST_STEP = "test_local"
"""The step of `restore_process` that tests a new local backup."""

_UNCHANGED = "Nothing was changed."


class RestoreRequest(Struct, frozen=True, kw_only=True):
    """The input of `restore_process`. `settings` describe the destination to read."""

    step: str
    backup: str
    key: str
    settings: BackupsConfig
    place: dict[str, Any]
    """Console settings for that destination, which the server adopts if it has none."""
    staying: dict[str, Any]
    """The console's settings that a restore keeps."""
    storage: StorageConfig
    data: Path
    work: Path


class RestoreResponse(Struct):
    """The output of `restore_process`."""

    findings: list[TaskFinding] = []
    found: list[BackupRecord] | None = None
    prepared: PreparedRestore | None = None
    faults: tuple[str, ...] | None = None
    """The faults of a local backup, if its test has finished."""


def error_finding(text: str, todo: str = "") -> TaskFinding:
    """Return the finding of a step that has failed."""
    return TaskFinding("backups", "trouble", text, todo)


class RecoveryManager:
    """Runs the steps of `start_recovery`, one at a time."""

    def __init__(self, live: LiveSettings, runtime: Runtime) -> None:
        self._live, self._runtime = live, runtime
        self._data = live.config.server.data.absolute()
        self._prepared: PreparedRestore | None = None
        self._expiry: asyncio.Task[None] | None = None
        self._preserved: dict[str, Any] = {}
        """The current settings that were copied into the staged data."""
        self._lock, self._canceled = asyncio.Lock(), asyncio.Event()
        runtime.tasks.start(self._clean_up(), name="recovery")

    async def _clean_up(self) -> None:
        """Delete a previous process's leftovers, and log the recovery that it applied."""
        async with self._lock:
            with suppress(OSError):
                await asyncio.to_thread(swap.record_abandoned, self._data)
            await self._discard()
            await asyncio.to_thread(
                shutil.rmtree, self._data / RESTORE_WORK_DIR, ignore_errors=True
            )
        if (
            last := await asyncio.to_thread(swap.read_plan, self._data / LAST_RESULT_FILE)
        ) is not None:
            with suppress(ApiError, StorageError):
                if last.failure or not await self._runtime.metadata.operator_entry(last.entry.id):
                    await self._runtime.write([replace(last.entry, refused=bool(last.failure))])

    async def state(self) -> RecoveryState:
        """Return whether a restore is possible, which one waits, and how the last one ended."""
        config, data = self._live.config, self._data

        def read() -> tuple[str | None, list[Path]]:
            return find_restore_blocker(config), swap.list_replaced(data)

        obstacle, saved = await asyncio.to_thread(read)
        state = RecoveryState(obstacle=obstacle, prepared=self._prepared, kept=[*map(str, saved)])
        last, revived = await self._read_last_result()
        if last is not None:
            users = await self._runtime.metadata.users(revived.accounts[:MAX_NAMES])
            state.last = RecoveryResult(
                at=timestamp(last.entry.at_ms),
                backup=last.backup,
                version=last.version,
                failure=last.failure,
                returned=sorted(user.username for user in users),
                authors_returned=revived.authors,
                log_lost=last.log_lost,
                returned_count=len(revived.accounts),
                settings_lost=last.settings_lost,
            )
        return state

    async def _read_last_result(self) -> tuple[RecoveryPlan | None, RevivedData]:
        """Return the last plan if it is recent, and the revived data that still exists."""
        runtime, last = (
            self._runtime,
            await asyncio.to_thread(swap.read_plan, self._data / LAST_RESULT_FILE),
        )
        if last is None or runtime.wall_ms() >= last.entry.at_ms + RESULT_TTL_S * 1000:
            return None, RevivedData()
        lists = [last.earlier] if last.failure else [last.earlier, last.returned]
        ids = {id for deletions in lists for id in deletions.accounts}
        revived = sorted(ids - await runtime.metadata.deleted_user_ids(ids))
        return last, RevivedData(revived, any(deletions.authors for deletions in lists))

    async def run(
        self, form: RecoveryForm, entry: OperatorLogEntry, task: MaintenanceTask
    ) -> list[TaskFinding]:
        """Do a step. `restore` and `rollback` return only if they fail."""
        try:
            if form.step == "discard":
                await self._cancel(form.preparation)
                return []
            async with self._lock:
                match form.step:
                    case "find" | "test_key" | "prepare":
                        return await self._fetch(form, task)
                    case "restore":
                        await self._restore(form, entry)
                    case "rollback":
                        await self._roll_back(form.version, entry)
                    case "delete_kept":
                        await self._delete_replaced()
        except (StorageOpenError, StorageError, OSError) as error:
            return [error_finding(str(error), _UNCHANGED)]
        return []

    async def _cancel(self, preparation: str) -> None:
        """End the running step. Discard the fetched backup if it is named, or if no step runs."""
        if preparation and (self._prepared is None or self._prepared.id != preparation):
            raise StorageOpenError("This backup has already been discarded.")
        spared = self._prepared if self._lock.locked() and not preparation else None
        self._canceled.set()
        async with self._lock:
            self._canceled.clear()
            if spared is None:
                await self._discard()

    async def _fetch(self, form: RecoveryForm, task: MaintenanceTask) -> list[TaskFinding]:
        config = self._live.config
        if form.step == "find" and not form.place and config.backups.place is None:
            task.value = await asyncio.to_thread(list_local_backups, self._data) or None
            if task.value is not None:
                return []
        if not is_local(form.backup):
            settings = _resolve_destination(config, form.place)
        elif form.place or form.step != "prepare":
            raise StorageOpenError("A local backup has neither a destination nor a key.")
        else:
            settings = config.backups
        if form.step == "prepare":
            await asyncio.to_thread(_require_restorable, config)
        request = RestoreRequest(
            step=form.step,
            backup=form.backup,
            key=form.key,
            settings=settings,
            place=form.place if config.backups.place is None else {},
            staying=_preserved_settings(config, form.backup),
            storage=config.storage,
            data=self._data,
            work=self._data / RESTORE_WORK_DIR,
        )
        response = await self._run_cancelable(request)
        try:
            if response.prepared is not None:  # Only now replace an earlier download.
                await self._discard()
                await asyncio.to_thread(
                    os.rename, request.work / FETCHED_DIR, self._data / STAGING_DIR
                )
        finally:
            await asyncio.to_thread(shutil.rmtree, request.work, ignore_errors=True)
        task.value = response.found
        if (prepared := response.prepared) is not None:
            revived = await asyncio.to_thread(_revived_by_restore, self._data)
            prepared.authors_return = revived.authors
            self._prepared, self._preserved = prepared, request.staying
        if form.step == "prepare" and self._expiry is None:
            self._expiry = self._runtime.tasks.start(self._expire(), name="restore-expiry")
        return response.findings

    async def _run_cancelable(self, request: RestoreRequest) -> RestoreResponse:
        """Run the child process until it responds, is canceled, or a listing times out."""
        start, limit = self._runtime.tasks.start, LIST_TIMEOUT_S if request.step == "find" else None
        process_task = start(_run_process(request), name="restore-process")
        tasks = process_task, start(self._canceled.wait(), name="restore-cancelling")
        try:
            await asyncio.wait(tasks, timeout=limit, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in tasks:
                task.cancel()
        await asyncio.wait(tasks)  # The process must exit before its directories are deleted.
        if not process_task.cancelled():
            return process_task.result()
        if self._canceled.is_set():
            return RestoreResponse([error_finding("An operator canceled this task.", _UNCHANGED)])
        return RestoreResponse(
            [
                error_finding(
                    "The destination is not responding.", "Check its address, and try again."
                )
            ]
        )

    async def _expire(self) -> None:
        await asyncio.sleep(PREPARED_TTL_S)
        async with self._lock:
            self._expiry = None
            await self._discard()

    async def _discard(self) -> None:
        if self._expiry is not None:
            self._expiry.cancel()
        self._prepared = self._expiry = None
        await asyncio.to_thread(swap.discard_staged, self._data)
        await asyncio.to_thread(shutil.rmtree, self._data / PARTIAL_DIR, ignore_errors=True)

    async def _restore(self, form: RecoveryForm, entry: OperatorLogEntry) -> None:
        data, config, ready = self._data, self._live.config, self._prepared
        if ready is None or (ready.backup, ready.id) != (form.backup, form.preparation):
            raise StorageOpenError("This backup is not ready. Fetch it again.")
        if _preserved_settings(config, ready.backup) != self._preserved:
            raise StorageOpenError(
                "The backup, certificate or voice settings have changed. Fetch it again."
            )
        await asyncio.to_thread(_require_restorable, config)
        replaced_name = await asyncio.to_thread(swap.unused_name, data, entry.at_ms / 1000)
        returned = await asyncio.to_thread(_revived_by_restore, data)
        plan = RecoveryPlan(
            entry=entry, backup=ready.backup, kept=replaced_name, new_place=ready.new_place
        )
        await self._stop_for(replace(plan, returned=returned, made_at=ready.made_at.timestamp()))

    async def _roll_back(self, version: str, entry: OperatorLogEntry) -> None:
        config = self._live.config
        program, previous = await asyncio.to_thread(find_rollback_target, config)
        with_data = not known_schema() <= previous.schema
        upgrade = (
            await asyncio.to_thread(snapshot.read_last_upgrade, self._data) if with_data else None
        )
        if version != (upgrade or previous).version:  # The version that the updates page showed.
            raise StorageOpenError("The version to roll back to has changed. Confirm it again.")
        plan = RecoveryPlan(entry=entry, version=previous.version)
        if with_data:
            await asyncio.to_thread(_require_space, config)
            returned = await asyncio.to_thread(_revived_by_rollback, self._data)
            plan = replace(plan, with_data=True, returned=returned)
        await self._stop_for(plan, program.previous_path)

    async def _delete_replaced(self) -> None:
        """Delete the replaced data. `hearth rollback` leaves newer operator entries only there."""
        directory = self._runtime.metadata
        for path in await asyncio.to_thread(swap.list_rolled_back, self._data):
            entries = await asyncio.to_thread(read_log_entries, immutable_uri(path)) or []
            if missing := [
                entry for entry in entries if not await directory.operator_entry(entry.id)
            ]:
                await self._runtime.write(missing)
        await asyncio.to_thread(_delete_replaced_data, self._data)

    async def _stop_for(self, plan: RecoveryPlan, program: Path | None = None) -> None:
        """Stop the server to apply `plan`, if `program` passes a dry run.

        Raises `StorageOpenError`.
        """
        variables = {REPLACES_DATA_ENV: "1"} if plan.backup or plan.with_data else {}
        error = await asyncio.to_thread(dry_run_error, variables, lambda: False, program)
        if error is not None:
            raise StorageOpenError(
                f"The server would fail to restart, so it was left running. {error}"
            )
        upgrade = self._runtime.operator.tasks.get("upgrade")
        if upgrade is not None and upgrade.ended_at is None:
            raise StorageOpenError("A new version is being installed. Wait for it to finish.")
        plan = replace(plan, earlier=(await self._read_last_result())[1])
        await asyncio.to_thread(swap.save_plan, self._data / STAGING_DIR / PLAN_FILE, plan)
        os.kill(os.getpid(), restart.RECOVERY_SIGNAL)
        await asyncio.sleep(5 * DRY_RUN_TIMEOUT_S)
        raise StorageOpenError("The server did not stop. See its log for details.")


async def _run_process(request: RestoreRequest) -> RestoreResponse:
    """Run the child process. Secrets go through a pipe, which other users cannot read."""
    process = await child_process.start_module("hearth.server.backups.restore_process")
    try:
        output = await process.communicate(msgspec.json.encode(request, enc_hook=str))
    finally:
        await child_process.stop(process)
    if process.returncode:
        text = f"The process exited with status {process.returncode}. {_UNCHANGED}"
        return RestoreResponse(
            [error_finding(text, "It may have run out of memory. See the log for details.")]
        )
    return msgspec.json.decode(output, type=RestoreResponse)


async def run_local_test(
    data: Path, name: str, storage: StorageConfig, work: Path
) -> tuple[str, ...]:
    """Restore a local backup into `work`, and return its faults. Raises `BackupError`."""
    request = RestoreRequest(
        step=LOCAL_TEST_STEP,
        backup=name,
        key="",
        settings=BackupsConfig(),
        place={},
        staying={},
        storage=storage,
        data=data,
        work=work,
    )
    response = await _run_process(request)
    if response.faults is None:
        raise BackupError(response.findings[0].text)
    return response.faults


def _revived_by_restore(data: Path) -> RevivedData:
    """Return the accounts to report if corruption keeps the swap from deleting them again."""
    older, key = (
        readonly_uri(data / STAGING_DIR / METADATA_FILE),
        get_shared_key(data, data / STAGING_DIR),
    )
    accounts, authors = find_revived(readonly_uri(data / METADATA_FILE), older, key)
    return RevivedData(accounts, authors and key is None)


def _revived_by_rollback(data: Path) -> RevivedData:
    older, key = (
        immutable_uri(data / snapshot.SNAPSHOT_DIR / METADATA_FILE),
        (data / KEY_FILE).read_bytes(),
    )
    return RevivedData(*find_revived(readonly_uri(data / METADATA_FILE), older, key))


def _preserved_settings(config: Config, backup: str) -> dict[str, Any]:
    """Return the console's settings for addresses, and for backups unless a destination is new."""
    keeps_backups = config.backups.place or is_local(backup)
    kept = ("tls.", *MEDIA_ADDRESS_SETTINGS, *(["backups."] if keeps_backups else []))
    values = {k: get_setting(config, k) for k in config.source.stored if k.startswith(kept)}
    return msgspec.to_builtins(values, enc_hook=str)


def _resolve_destination(config: Config, given: dict[str, Any]) -> BackupsConfig:
    """Return the destination that an operator has typed, or else the server's own.

    Raises `StorageOpenError`.
    """
    if not given:
        if config.backups.place is None:
            raise StorageOpenError(
                "No backup destination is set. Enter the one that has your backups."
            )
        return config.backups
    if "backups.place" in get_locked_settings(config):
        raise StorageOpenError(
            "The backup destination is set by the config file or the environment."
        )
    if not given.keys() <= set(DESTINATION_SETTINGS) - {"backups.public_keys"} or not given.get(
        "backups.place"
    ):
        raise StorageOpenError("Enter the destination's URL and credentials.")
    # Never send the current destination's secrets to another. Reading needs no public key.
    typed, faults = apply_stored(replace(config, backups=BackupsConfig(public_keys=("",))), given)
    if faults:
        raise StorageOpenError(" ".join(f"{name}: {text}" for name, text in faults.items()))
    return replace(typed.backups, public_keys=())


def _uses_external_storage(config: Config) -> bool:
    storage = config.storage
    configured = storage.metadata or storage.messages or storage.counters or storage.files != "disk"
    return bool(configured or get_bucket_url(config.server.data))


def find_restore_blocker(config: Config) -> str | None:
    """Return why the console cannot restore a backup on this server."""
    if config.cluster.address is not None:
        return "The console cannot restore a cluster."
    if _uses_external_storage(config):
        return "The console cannot restore a server that uses external storage servers."
    if (path := swap.find_unmovable(config.server.data)) is not None:
        return f"The console cannot replace {path}, because it is a symbolic link or a mount point."
    return None


def _require_restorable(config: Config) -> None:
    if (obstacle := find_restore_blocker(config)) is not None:
        raise StorageOpenError(obstacle)


def find_rollback_target(config: Config) -> tuple[Executable, PreviousVersion]:
    """Return this executable and the version to roll back to. Raises `StorageOpenError`."""
    path = get_executable()
    if config.cluster.address is not None:
        raise StorageOpenError("The console cannot roll back a cluster.")
    if path is None or not os.access(path.resolve().parent, os.W_OK):
        raise StorageOpenError("This server cannot replace its own executable.")
    if (previous := Executable(path).previous()) is None:
        raise StorageOpenError("The earlier executable is missing.")
    if not known_schema() <= previous.schema:
        upgrade = snapshot.read_last_upgrade(config.server.data)
        if upgrade is None or upgrade.after != known_schema() or upgrade.before - previous.schema:
            raise StorageOpenError("There is no snapshot that the earlier executable can open.")
        if obstacle := snapshot.find_rollback_obstacle(config.server.data, upgrade):
            raise StorageOpenError(obstacle)
        if _uses_external_storage(config):
            raise StorageOpenError("The console cannot roll back data on storage servers.")
    return Executable(path), previous


def _require_space(config: Config) -> None:
    """Raise `StorageFullError` unless a rollback can copy both the snapshot and the current
    stores.
    """
    data = config.server.data
    needed = estimate_backup_bytes(StoredMetadata(data, None)) + config.storage.reserve_bytes
    needed += sum(
        (data / snapshot.SNAPSHOT_DIR / name).stat().st_size
        for name in (MESSAGES_FILE, METADATA_FILE)
    )
    if free_bytes(data) < needed:
        raise disk_full_error(data, needed)


def _delete_replaced_data(data: Path) -> None:
    for path in swap.list_replaced(data):
        snapshot.discard(data, str(path.relative_to(data)))
    snapshot.clean_up(data)
