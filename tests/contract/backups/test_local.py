"""Local backups on a disk that fills up, lacks hard links, or was cut off in mid-backup."""

import errno
import os
import shutil
from collections.abc import AsyncIterator
from pathlib import Path
from unittest.mock import AsyncMock

import pytest

from hearth.actions.operator.alerts import raise_alert
from hearth.config import Config, ServerConfig
from hearth.core.backups.local import LOCAL_BACKUPS_DIR, LocalBackups
from hearth.core.backups.manifest import MANIFEST_FILE
from hearth.core.operator.disk_space import MARGIN_BYTES
from hearth.runtime.runtime import Runtime
from hearth.server.backups import recovery
from hearth.server.bootstrap import open_runtime
from hearth.store.backups import online
from hearth.store.backups.local import get_local_path

CONTENT = b"minutes" * 100_000


class Machine:
    """Open stores with one upload, on a disk whose free space a test sets."""

    def __init__(self, data: Path, runtime: Runtime) -> None:
        assert runtime.backups.local is not None
        self.data = data
        self.runtime = runtime
        self.backups: LocalBackups = runtime.backups.local
        self.margins_free = 100.0
        """The free space above the reserve. Uploads stop at 1, and messages at 0."""

    def disk_usage(self, path: Path) -> tuple[int, int, int]:
        free = self.runtime.settings.reserve_bytes + int(self.margins_free * MARGIN_BYTES)
        return 1 << 40, 0, free

    async def numbers(self) -> list[int]:
        return [int(record.name.split(".")[1]) for record in await self.backups.list_backups()]

    def alerts(self) -> list[str]:
        return [alert.key for alert in self.runtime.alerts.active()]


@pytest.fixture
async def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Machine]:
    async def chunks() -> AsyncIterator[bytes]:
        yield CONTENT

    data = tmp_path / "data"
    async with open_runtime(Config(server=ServerConfig(data=data))) as runtime:
        machine = Machine(data, runtime)
        blob = await runtime.blobs.put(chunks(), len(CONTENT))
        monkeypatch.setattr(online, "list_blobs", lambda *_: [blob.hash.hex()])
        monkeypatch.setattr(shutil, "disk_usage", machine.disk_usage)
        # The integration tests start the real process, which takes a second.
        monkeypatch.setattr(recovery, "run_local_test", AsyncMock(return_value=()))
        yield machine


def count_copies(data: Path) -> int:
    files = (Path(folder, name) for folder, _, names in os.walk(data) for name in names)
    return len({file.stat().st_ino for file in files if file.stat().st_size == len(CONTENT)})


async def test_backups_yield_to_uploads_and_then_to_messages(machine: Machine) -> None:
    for _ in range(3):
        await machine.backups.run()
    for margins_free, kept in ((2.5, [1, 2, 3]), (1.9, [3]), (0.9, [3]), (0.4, [])):
        machine.margins_free = margins_free
        await machine.backups.prune()
        assert await machine.numbers() == kept


async def test_a_full_disk_keeps_the_last_backup_and_raises_an_alert(machine: Machine) -> None:
    await machine.backups.run()
    machine.margins_free = 0.9
    assert (await machine.backups.run()).backup is None
    assert (await machine.numbers(), machine.alerts()) == ([1], ["backup-local"])
    machine.margins_free = 5
    await machine.backups.run()
    assert (await machine.numbers(), machine.alerts()) == ([1, 2], [])


@pytest.mark.parametrize(("is_damaged", "kept"), [(False, [2]), (True, [1])])
async def test_the_last_backup_makes_way_unless_a_repair_needs_it(
    machine: Machine, is_damaged: bool, kept: list[int]
) -> None:
    await machine.backups.run()
    (get_local_path(machine.data, (await machine.backups.list_backups())[0].name) / "x").touch()
    os.truncate(next(machine.data.glob(f"{LOCAL_BACKUPS_DIR}/*/x")), MARGIN_BYTES)
    if is_damaged:
        await raise_alert(machine.runtime, "damage", "Damaged.", "Repair it.")
    machine.margins_free = 0.9
    await machine.backups.run()
    assert await machine.numbers() == kept


@pytest.mark.parametrize("has_links", [True, False])
async def test_no_file_is_stored_twice(
    machine: Machine, monkeypatch: pytest.MonkeyPatch, has_links: bool
) -> None:
    def refuse(*_: object) -> None:
        raise OSError(errno.EXDEV, "another disk")

    if not has_links:
        monkeypatch.setattr(os, "link", refuse)
    for _ in range(2):
        record = (await machine.backups.run()).backup
        assert record is not None
        [file] = get_local_path(machine.data, record.name).glob("blobs/*/*/*")
        assert (record.files, file.read_bytes()) == (1, CONTENT)
    assert count_copies(machine.data) == 1
    assert not [*machine.data.glob(f"{LOCAL_BACKUPS_DIR}/*/backups")]
    await machine.backups.delete_all()
    assert (await machine.numbers(), count_copies(machine.data)) == ([], 1)


async def test_leftovers_and_unreadable_backups_are_deleted(machine: Machine) -> None:
    folder = machine.data / LOCAL_BACKUPS_DIR
    for name in ("2026-01-01.1", "2026-01-02.2.part"):
        (folder / name).mkdir(parents=True)
        (folder / name / MANIFEST_FILE).write_text("{")
    [record] = await machine.backups.list_backups()
    assert record.archive_damaged
    await machine.backups.prune()
    assert not [*folder.iterdir()]


async def test_a_failed_test_raises_the_alert(
    machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(recovery, "run_local_test", AsyncMock(return_value=("It is bad.",)))
    await machine.backups.run()
    [record] = await machine.backups.list_backups()
    assert (record.faults, machine.alerts()) == (("It is bad.",), ["backup-local"])
