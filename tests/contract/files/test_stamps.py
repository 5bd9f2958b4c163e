"""Data that is outdated or copied deletes nothing in the bucket or at the backup destination."""

import asyncio
import json
import math
import shutil
import time
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import asynccontextmanager, suppress
from datetime import datetime, timedelta
from pathlib import Path

import pytest
from click.testing import CliRunner
from msgspec.structs import replace

from hearth.actions.messages.files.direct_uploads import collect_direct_uploads
from hearth.actions.messages.files.garbage_collection import BLOB_GRACE_S, collect_blobs
from hearth.actions.operator.exports import resume_exports
from hearth.actions.operator.stamps import IDLE_RENEWAL_INTERVAL_S, confirm_data, watch_stamps
from hearth.commands.admin.all import admin
from hearth.commands.transfer.files import files
from hearth.config import Config, ServerConfig
from hearth.config.sections import BackupsConfig
from hearth.core.backups.schedule import BackupReport
from hearth.core.errors import ApiError
from hearth.core.messages.files.attachments import DIRECT_UPLOAD_PREFIX
from hearth.core.operations import OPERATOR
from hearth.core.operator.models import OperatorLogEntry
from hearth.core.operator.stamps import FOREIGN_STAMP, KEYSPACE_STAMPS, STAMP_MARKER
from hearth.core.users.models import User
from hearth.runtime.checked_clock import get_system_clock
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.stamps import HISTORY_SIZE, StampLedger, StoreGuard
from hearth.server.backups.backup_process import run_backup
from hearth.server.backups.request import BACKUP_WORK_DIR, SNAPSHOT, BackupRequest
from hearth.server.backups.schedule import MOVE_GRACE_S
from hearth.server.bootstrap import open_runtime
from hearth.store.backups import age, swap
from hearth.store.backups.carry_over import mark_as_restored
from hearth.store.data_directory import PLAN_FILE
from hearth.store.files import bucket
from hearth.store.files.bucket_claim import (
    CLAIM_KEY,
    new_bucket_claim,
    read_bucket_claim,
    save_bucket_claim,
)
from hearth.store.location import LOCATION_FILE
from tests.support.contract.blobs import access, config_of, put
from tests.support.contract.repository import NONE_KEPT
from tests.support.fakes.keyspace import FakeKeyspace
from tests.support.fakes.s3 import FakeS3, fake_s3

BLOBS = bytes([1]) * 32, bytes([2]) * 32
UPLOAD = f"{DIRECT_UPLOAD_PREFIX}a"
UNUSED = {
    *(bucket.blob_key(hash.hex()) for hash in BLOBS),
    f"uploads/{UPLOAD}",
    f"uploads/{UPLOAD}b",
    "exports/7",
}


class ShiftedClock:
    def __init__(self) -> None:
        self.shift_s = 0.0

    def now(self) -> float:
        return time.monotonic() + self.shift_s

    def wall(self) -> float:
        return time.time() + self.shift_s


@pytest.fixture
async def provider(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[FakeS3]:
    monkeypatch.setattr(bucket, "RETRIES", 0)
    monkeypatch.setattr(bucket, "MIN_BACKOFF_S", 0)
    async with fake_s3() as fake:
        yield fake


@asynccontextmanager
async def serve(provider: FakeS3, data: Path) -> AsyncGenerator[Runtime]:
    config = config_of(provider, data)
    async with open_runtime(config, clock=ShiftedClock(), is_serving=True) as runtime:
        await watch_stamps(runtime)
        yield runtime


def wait(runtime: Runtime, seconds: float) -> None:
    get_system_clock(runtime.clock).shift_s += seconds


def alerts(runtime: Runtime) -> list[str]:
    return [alert.key for alert in runtime.alerts.active()]


def copy_data(data: Path, name: str) -> Path:
    return shutil.copytree(data, data.with_name(name))


def add_keyspace(runtime: Runtime, keyspace: FakeKeyspace) -> StoreGuard:
    runtime.stamps.keyspace = StoreGuard(keyspace, StampLedger(runtime.metadata, KEYSPACE_STAMPS))
    return runtime.stamps.keyspace


async def copy_files(provider: FakeS3, data: Path, to: str, **env: str) -> str:
    env |= {f"HEARTH_STORAGE_{name.upper()}": value for name, value in access(provider).items()}
    args = ["copy", "--to", to, "--data", str(data)]
    result = await asyncio.to_thread(CliRunner().invoke, files, args, env=env)
    assert result.exit_code == 0, result.output
    return result.output


async def delete_unused(provider: FakeS3, runtime: Runtime) -> set[str]:
    """Store objects that this data lacks, delete in every way, and return what was deleted."""
    provider.objects |= dict.fromkeys(UNUSED, b"newer")
    wait(runtime, 2 * BLOB_GRACE_S)
    assert runtime.files.presigner is not None
    await runtime.blobs.delete(BLOBS[0], math.inf)
    await runtime.files.presigner.delete(UPLOAD)
    for job in collect_blobs, collect_direct_uploads, resume_exports:
        await job(runtime)
    return UNUSED - provider.objects.keys()


async def test_a_copy_of_a_stopped_server_deletes_nothing_until_it_is_confirmed(
    provider: FakeS3, tmp_path: Path
) -> None:
    data = tmp_path / "data"
    for _ in range(2):
        async with serve(provider, data) as runtime:
            assert (await delete_unused(provider, runtime), alerts(runtime)) == (UNUSED, [])
    copy = copy_data(data, "copy")
    # The original waits too, because it may be the old machine of a real move.
    for place in copy, copy, data:
        async with serve(provider, place) as runtime:
            assert await delete_unused(provider, runtime) == set()
            assert alerts(runtime) == ["other-copy"]
    async with serve(provider, copy) as runtime:
        await dispatch(runtime, confirm_data, OPERATOR, {})
    async with serve(provider, copy) as runtime:
        assert (await delete_unused(provider, runtime), alerts(runtime)) == (UNUSED, [])


async def test_a_command_from_another_machine_deletes_nothing_and_leaves_no_doubt(
    provider: FakeS3, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    data = tmp_path / "data"
    card = tmp_path / "net/eth0"
    (card / "device").mkdir(parents=True)
    (card / "addr_assign_type").write_text("0")
    (card / "address").write_text("server")
    monkeypatch.setattr("hearth.store.location.INTERFACES_DIR", card.parent)
    async with serve(provider, data):
        pass
    (card / "address").write_text("other")
    async with open_runtime(config_of(provider, data), clock=ShiftedClock()) as runtime:
        assert await delete_unused(provider, runtime) == set()
    (card / "address").write_text("server")
    async with serve(provider, data) as runtime:
        assert (await delete_unused(provider, runtime), alerts(runtime)) == (UNUSED, [])


async def test_a_move_without_external_services_asks_nothing(tmp_path: Path) -> None:
    for data in tmp_path / "data", tmp_path / "moved":
        async with open_runtime(Config(server=ServerConfig(data=data)), is_serving=True) as runtime:
            await watch_stamps(runtime)
            assert (alerts(runtime), await runtime.stamps.may_destroy_messages()) == ([], True)
        copy_data(data, "moved" if data.name == "data" else "unused")


@pytest.mark.parametrize("since", ["stop", "new-row"])
async def test_a_snapshot_deletes_nothing_until_it_is_confirmed(
    provider: FakeS3, tmp_path: Path, since: str
) -> None:
    async with serve(provider, tmp_path / "data") as runtime:
        snapshot = copy_data(tmp_path / "data", "snapshot")
        if since == "new-row":
            await runtime.write([User(id=runtime.make_id(), username="ann")])
            await watch_stamps(runtime)
            runtime.stamps.renewed_at = None  # A killed server doesn't renew its stamp.
    async with open_runtime(config_of(provider, snapshot), clock=ShiftedClock()) as runtime:
        assert await delete_unused(provider, runtime) == set(), "not even before the job has run"
    async with serve(provider, snapshot) as runtime:
        assert (await delete_unused(provider, runtime), alerts(runtime)) == (set(), ["other-copy"])
        await dispatch(runtime, confirm_data, OPERATOR, {})
        assert (await delete_unused(provider, runtime), alerts(runtime)) == (UNUSED, [])


async def test_an_older_database_alone_deletes_nothing(provider: FakeS3, tmp_path: Path) -> None:
    data = tmp_path / "data"
    async with serve(provider, data):
        pass
    older = (data / "metadata.db").read_bytes()
    async with serve(provider, data):
        pass
    (data / "metadata.db").write_bytes(older)
    async with serve(provider, data) as runtime:
        assert (await delete_unused(provider, runtime), alerts(runtime)) == (set(), ["other-copy"])


async def test_two_copies_stop_each_other_until_one_is_confirmed(
    provider: FakeS3, tmp_path: Path
) -> None:
    async with (
        serve(provider, tmp_path / "data") as original,
        serve(provider, copy_data(tmp_path / "data", "staging")) as staging,
    ):
        for runtime in original, staging:
            await watch_stamps(runtime)
            assert alerts(runtime) == ["other-copy"]
            assert await delete_unused(provider, runtime) == set()
        await dispatch(original, confirm_data, OPERATOR, {})
        for runtime, deleted in (staging, set[str]()), (original, UNUSED):
            await watch_stamps(runtime)
            assert await delete_unused(provider, runtime) == deleted
        assert (alerts(original), alerts(staging)) == ([], ["other-copy"])


async def test_a_restored_copy_leaves_the_owner_alone_until_it_is_confirmed(
    provider: FakeS3, tmp_path: Path
) -> None:
    async with serve(provider, tmp_path / "data") as original:
        data = copy_data(tmp_path / "data", "restored")
        save_bucket_claim(data, new_bucket_claim("s3://files"))
        async with serve(provider, data) as restored:
            assert alerts(restored) == ["other-copy"]
            assert await delete_unused(provider, restored) == set()
            assert await delete_unused(provider, original) == UNUSED
            await dispatch(restored, confirm_data, OPERATOR, {})
            assert await delete_unused(provider, original) == set()
            assert await delete_unused(provider, restored) == UNUSED


async def test_copying_files_into_a_bucket_does_not_take_it(
    provider: FakeS3, tmp_path: Path
) -> None:
    trial = tmp_path / "trial"
    async with open_runtime(Config(server=ServerConfig(data=trial))):
        pass
    async with serve(provider, tmp_path / "data") as original:
        for _ in range(2):
            assert "Another server owns" in await copy_files(provider, trial, "s3://files")
        async with serve(provider, trial) as runtime:
            assert "confirm-data" in await copy_files(provider, trial, "s3://files")
            assert await delete_unused(provider, runtime) == set()
        assert await delete_unused(provider, original) == UNUSED


@pytest.mark.parametrize("owner", ["gone", "earlier version", "running"])
async def test_copying_files_to_the_current_bucket_takes_it_unless_the_owner_objects(
    provider: FakeS3, tmp_path: Path, owner: str
) -> None:
    async with serve(provider, tmp_path / "data") as original:
        data = copy_data(tmp_path / "data", "restored")
        save_bucket_claim(data, new_bucket_claim("s3://files"))
        await dispatch(original, confirm_data, OPERATOR, {})
        if owner == "earlier version":
            provider.objects[CLAIM_KEY] = b'{"place": "s3://files", "owner": "other"}'
        (data / LOCATION_FILE).unlink()  # No backup has it.
        mark_as_restored(data / "metadata.db")
        await copy_files(provider, data, "s3://files", HEARTH_STORAGE_FILES="s3://files")
        async with serve(provider, data) as restored:
            if owner == "running":
                await watch_stamps(original)
            deleted = await delete_unused(provider, restored)
            assert deleted == (set() if owner == "running" else UNUSED)
            await watch_stamps(restored)
            assert bool(alerts(restored)) == (owner == "running")
    async with serve(provider, copy_data(data, "copy")) as copy:
        assert await delete_unused(provider, copy) == set()


async def test_a_store_reveals_a_copy_that_looked_like_a_move(
    provider: FakeS3, tmp_path: Path
) -> None:
    data = tmp_path / "data"
    async with serve(provider, data):
        pass
    async with serve(provider, copy_data(data, "copy")) as copy:
        assert not await copy.stamps.may_be_copy()
        async with serve(provider, data.rename(tmp_path / "out of sight")) as original:
            assert await copy.stamps.may_be_copy()
            assert not await original.stamps.may_be_copy()


async def test_a_server_still_owns_the_bucket_that_it_returns_to(
    provider: FakeS3, tmp_path: Path
) -> None:
    data = tmp_path / "data"
    async with serve(provider, data):
        claim = read_bucket_claim(data)
    for to in "s3://files/new", "s3://files/new", "s3://files":
        assert "Another server" not in await copy_files(provider, data, to)
    assert read_bucket_claim(data) == claim


async def test_a_bucket_outage_spares_the_keyspace(provider: FakeS3, tmp_path: Path) -> None:
    async with serve(provider, tmp_path / "data") as runtime:
        guard = add_keyspace(runtime, keyspace := FakeKeyspace(FOREIGN_STAMP))
        assert not {bucket.blob_key(BLOBS[1].hex())} & await delete_unused(provider, runtime)
        provider.refuse("GET", 503, "SlowDown")
        provider.refuse("PUT", 503, "SlowDown")
        await watch_stamps(runtime)
        assert alerts(runtime) == ["other-copy"]
        with pytest.raises(ApiError):
            await dispatch(runtime, confirm_data, OPERATOR, {})
        assert (await guard.is_current(), alerts(runtime)) == (True, [])
        confirmed = keyspace.stamp
        await watch_stamps(runtime)
        assert keyspace.stamp != confirmed


async def test_lost_writes_leave_a_known_stamp(provider: FakeS3, tmp_path: Path) -> None:
    async with serve(provider, tmp_path / "data") as runtime:
        guard = add_keyspace(runtime, keyspace := FakeKeyspace(None))
        await guard.renew()
        keyspace.loses_writes = True
        for _ in range(HISTORY_SIZE):
            await guard.renew()
        assert await guard.is_current()


async def test_a_stamp_clears_only_its_own_write_alert(provider: FakeS3, tmp_path: Path) -> None:
    async with serve(provider, tmp_path / "data") as runtime:
        assert runtime.stamps.bucket is not None
        renew = runtime.stamps.bucket.renew
        for fail, left in (renew, []), (lambda: put(runtime.blobs, b"x"), ["bucket-write"]):
            provider.refuse("PUT", 507, "XMinioStorageFull")
            with suppress(bucket.BucketError):
                await fail()
            provider.recover()
            await renew()
            await asyncio.sleep(0)
            await runtime.tasks.wait("service-alert")
            assert alerts(runtime) == left


async def test_failed_renewals_hold_nothing_back(provider: FakeS3, tmp_path: Path) -> None:
    async with serve(provider, tmp_path / "data") as runtime:
        provider.refuse("PUT", 403, "QuotaExceeded")
        assert await delete_unused(provider, runtime) == UNUSED
        await watch_stamps(runtime)
        assert await delete_unused(provider, runtime) == UNUSED, "a full bucket needs deletions"
        stamps = await runtime.metadata.markers(f"{STAMP_MARKER}bucket/")
        claim = json.loads(provider.objects[CLAIM_KEY])
        claim["stamp"]["value"] = max(stamps)  # Only the response was lost.
        provider.objects[CLAIM_KEY] = json.dumps(claim).encode()
        runtime.stamps.renewed_at = None
    provider.recover()
    async with serve(provider, tmp_path / "data") as runtime:
        assert await delete_unused(provider, runtime) == UNUSED
        assert "other-copy" not in alerts(runtime)


async def test_renewals_are_rare_and_leave_few_rows(provider: FakeS3, tmp_path: Path) -> None:
    async with serve(provider, tmp_path / "data") as runtime:
        provider.written.clear()
        for _ in range(4 * HISTORY_SIZE):
            wait(runtime, IDLE_RENEWAL_INTERVAL_S / 2)
            await watch_stamps(runtime)
        assert len(provider.written) == 2 * HISTORY_SIZE
        assert len(await runtime.metadata.markers(f"{STAMP_MARKER}bucket/")) == HISTORY_SIZE


class Destination:
    """A directory for backups, in which each run would prune all earlier days."""

    def __init__(self, path: Path) -> None:
        key = age.derive_public_key(age.generate_private_key())
        self._settings = replace(
            BackupsConfig(place=str(path), public_keys=(key,), test_days=0), **NONE_KEPT
        )
        self._path = path
        self._now = datetime.now().astimezone()
        self.clock = ShiftedClock()
        self.keyspace: FakeKeyspace | None = None

    def switch(self, path: Path) -> None:
        self._settings = replace(self._settings, place=str(path))
        self._path = path

    def keep_days(self, days: int) -> None:
        self._settings = replace(self._settings, keep_days=days)

    def count(self) -> int:
        return len([*self._path.glob("backups/2*.json")])

    async def confirm(self, data: Path) -> None:
        async with open_runtime(Config(server=ServerConfig(data=data))) as runtime:
            await dispatch(runtime, confirm_data, OPERATOR, {})

    async def back_up(self, data: Path, *, take_over: bool = False) -> dict[str, str]:
        """Run the scheduler two days later, without its child process. Return the remedies."""
        self._now += timedelta(days=2)
        config = Config(server=ServerConfig(data=data), backups=self._settings)
        async with open_runtime(config, clock=self.clock, is_serving=True) as runtime:
            runtime.stamps.location.set_running(True)
            if self.keyspace is not None:
                add_keyspace(runtime, self.keyspace)
            creator, loop = runtime.backups.creator, asyncio.get_running_loop()
            assert creator is not None

            def snapshot() -> None:
                work = creator.create(str(data / BACKUP_WORK_DIR / SNAPSHOT), None)
                asyncio.run_coroutine_threadsafe(work, loop).result()

            async def run(request: BackupRequest) -> BackupReport:
                return await run_backup(replace(request, uplink_descriptor=-1), self._now, snapshot)

            scheduler = runtime.backups.schedule
            scheduler._run_process = run
            await scheduler.run(test=False, take_over=take_over)
            return {alert.key: alert.remedy.rpartition(" ")[2] for alert in runtime.alerts.active()}


async def test_two_copies_prune_no_backups_until_one_takes_over(tmp_path: Path) -> None:
    destination, data = Destination(tmp_path / "backups"), tmp_path / "data"
    assert await destination.back_up(data) == {}
    copy = copy_data(data, "copy")
    assert (await destination.back_up(data), destination.count()) == ({}, 1)
    assert (await destination.back_up(copy), destination.count()) == ({"backup": "--take-over"}, 1)
    # Either one may be the original, so the writer keeps the backups that they share.
    assert await destination.back_up(data) == {"backup-place": "--take-over"}
    assert destination.count() == 2
    assert (await destination.back_up(copy, take_over=True), destination.count()) == ({}, 1)
    assert "backup" in await destination.back_up(data)
    assert (await destination.back_up(copy), destination.count()) == ({}, 1)


async def test_a_fresh_copy_prunes_only_once_it_is_confirmed(tmp_path: Path) -> None:
    destination, data = Destination(tmp_path / "backups"), tmp_path / "data"
    await destination.back_up(data)
    copy = copy_data(data, "copy")
    for count in 2, 3:
        assert (await destination.back_up(copy), destination.count()) == ({}, count)
        destination.clock.shift_s += 2 * MOVE_GRACE_S
    await destination.confirm(copy)
    assert (await destination.back_up(copy), destination.count()) == ({}, 1)


@pytest.mark.parametrize("change", ["copy", "destination"])
async def test_a_takeover_confirms_one_directory_for_one_destination(
    tmp_path: Path, change: str
) -> None:
    destination, data = Destination(tmp_path / "backups"), tmp_path / "data"
    await destination.back_up(data)
    mark_as_restored(data / "metadata.db")
    for take_over in True, False:
        assert await destination.back_up(data, take_over=take_over) == {}
        assert destination.count() == 1
    if change == "copy":
        data = copy_data(data, "copy")
    else:
        destination.switch(copy_data(tmp_path / "backups", "other"))
    await destination.back_up(data)
    assert destination.count() == 2


async def test_an_exact_clone_prunes_no_more_than_its_original(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    destination, data = Destination(tmp_path / "backups"), tmp_path / "data"
    destination.keep_days(2)
    for _ in range(2):
        await destination.back_up(data)
    monkeypatch.setattr("hearth.store.location.BOOT_ID_FILE", tmp_path / "rebooted")
    assert (await destination.back_up(data), destination.count()) == ({}, 2)
    destination.keep_days(1)
    assert (await destination.back_up(data), destination.count()) == ({}, 3)
    destination.clock.shift_s += MOVE_GRACE_S
    assert (await destination.back_up(data), destination.count()) == ({}, 1)


async def test_data_that_another_store_doubts_prunes_no_backups(tmp_path: Path) -> None:
    destination, data = Destination(tmp_path / "backups"), tmp_path / "data"
    await destination.back_up(data)
    for stamp, count in (FOREIGN_STAMP, 2), (None, 1):
        destination.keyspace = FakeKeyspace(stamp)
        assert (await destination.back_up(data), destination.count()) == ({}, count)


async def test_a_server_can_return_from_a_clone_of_its_destination(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hearth.runtime.stamps.HISTORY_SIZE", 1)
    first, data = tmp_path / "backups", tmp_path / "data"
    destination = Destination(first)
    await destination.back_up(data)
    for path in copy_data(first, "clone"), first:
        destination.switch(path)
        assert await destination.back_up(data) == {}


def restore_in_console(data: Path, older: Path) -> None:
    shutil.copytree(older, data / swap.STAGING_DIR)
    entry = OperatorLogEntry(id=1, at_ms=1, uid=0, action="start_recovery", target_id=0)
    plan = swap.RecoveryPlan(entry=entry, backup="older", kept=swap.unused_name(data, 0))
    swap.save_plan(data / swap.STAGING_DIR / PLAN_FILE, plan)
    swap.commit(data, plan)
    swap.finish(data)


@pytest.mark.parametrize("way", ["command", "console", "own console"])
async def test_restored_data_is_unconfirmed_unless_it_replaces_itself(
    tmp_path: Path, way: str
) -> None:
    data, backup = tmp_path / "data", tmp_path / "backup"
    async with open_runtime(Config(server=ServerConfig(data=data))) as runtime:
        assert runtime.backups.creator is not None
        await runtime.backups.creator.create(str(backup), None)
    target = data if way == "own console" else tmp_path / "target"
    if way == "command":
        args = ["--data", str(target), "restore", str(backup)]
        result = await asyncio.to_thread(CliRunner().invoke, admin, args)
        assert result.exit_code == 0, result.output
    else:
        async with open_runtime(Config(server=ServerConfig(data=target))):
            pass
        restore_in_console(target, copy_data(data, "older"))
    async with open_runtime(Config(server=ServerConfig(data=target))) as runtime:
        assert (await runtime.stamps.read_status()).may_destroy == (way == "own console")


async def test_an_older_database_makes_no_backup_unless_it_was_restored(tmp_path: Path) -> None:
    destination, data = Destination(tmp_path / "backups"), tmp_path / "data"
    await destination.back_up(data)
    older = copy_data(data, "older")
    await destination.back_up(data)
    restore_in_console(data, older)
    assert "backup" not in await destination.back_up(data)
    shutil.copy(older / "metadata.db", data)
    assert (await destination.back_up(data))["backup"] == "--take-over"
