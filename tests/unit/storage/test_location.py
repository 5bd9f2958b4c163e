"""A data directory tells a copy from a restart, a crash and a move."""

import json
import os
import shutil
import time
from itertools import count
from pathlib import Path

import pytest

from hearth.store import location
from hearth.store.location import LOCATION_FILE, LocationFile, has_moved, was_copied

_wall = count(1)


@pytest.fixture
def data(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(location, "MACHINE_ID_FILE", tmp_path / "machine-id")
    monkeypatch.setattr(location, "INTERFACES_DIR", tmp_path / "net")
    monkeypatch.setattr(location, "DISKS_DIR", tmp_path / "block")
    write(tmp_path, interface("eth0", "aa") | {"sda/device/wwid": "a", "sda/sda1/partition": "1"})
    device = tmp_path.stat().st_dev
    (tmp_path / "block").mkdir()
    (tmp_path / f"block/{os.major(device)}:{os.minor(device)}").symlink_to(tmp_path / "sda/sda1")
    (tmp_path / "data").mkdir()
    return tmp_path / "data"


def interface(name: str, address: str, assigned: str = "0") -> dict[str, str]:
    files = {"device": "", "address": address, "addr_assign_type": assigned}
    return {f"net/{name}/{file}": text for file, text in files.items()}


HIDDEN = interface("eth0", "bb", "1") | {"sda/device/wwid": ""}


def write(root: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def start(data: Path) -> LocationFile:
    file = LocationFile(data, next(_wall))
    file.set_running(True)
    return file


@pytest.mark.parametrize(
    ("files", "is_copy"),
    [
        pytest.param({}, False, id="crash"),
        pytest.param(interface("eth1", "bb"), False, id="added card"),
        pytest.param(interface("eth0", "bb", "1"), False, id="random address"),
        pytest.param({f"data/{LOCATION_FILE}": "\0"}, False, id="damaged record"),
        pytest.param(interface("eth0", "bb"), True, id="cloned VM"),
        pytest.param({"sda/device/wwid": "b"}, True, id="container on a cloned disk"),
        pytest.param({"sda/device/wwid": ""}, False, id="hidden disk"),
        pytest.param({"machine-id": "other"}, False, id="new machine ID"),
        pytest.param(HIDDEN | {"machine-id": "b"}, False, id="new machine ID in a container"),
        pytest.param({"data/key": "", "machine-id": "b"}, False, id="new machine ID and chown"),
        pytest.param(HIDDEN | {"data/key": ""}, False, id="chown in a container"),
        pytest.param(HIDDEN | {"data/key": "", "machine-id": "b"}, True, id="copied volume"),
        pytest.param(interface("eth0", "bb") | {"machine-id": "b"}, True, id="other machine"),
    ],
)
def test_data_that_was_not_stopped(data: Path, files: dict[str, str], is_copy: bool) -> None:
    start(data)
    write(data.parent, files)
    assert has_moved(data) == is_copy
    assert (start(data).is_copy(), has_moved(data)) == (is_copy, is_copy)


@pytest.mark.parametrize("is_copy", [False, True])
def test_a_move_under_an_earlier_version_needs_no_confirmation(data: Path, is_copy: bool) -> None:
    start(data).set_running(False)
    record = json.loads((data / LOCATION_FILE).read_text())
    del record["is_unconfirmed"], record["location"]["disk_ids"]
    record |= {"moved_at": 1, "origin": str(data), "is_copy": is_copy}
    (data / LOCATION_FILE).write_text(json.dumps(record))
    assert (has_moved(data), start(data).needs_confirmation()) == (is_copy, is_copy)


def test_a_confirmation_from_outside_the_container_counts_inside(data: Path) -> None:
    start(data).set_running(False)
    write(data.parent, interface("eth0", "host"))
    LocationFile(data, 1).confirm()
    write(data.parent, interface("eth0", "aa"))
    assert not start(data).needs_confirmation()


@pytest.mark.parametrize(
    ("files", "is_copied"),
    [
        pytest.param({}, False, id="reboot"),
        pytest.param({"machine-id": "other"}, False, id="new container"),
        pytest.param(interface("eth0", "bb"), False, id="replaced card"),
        pytest.param(interface("eth0", "bb") | {"machine-id": "b"}, False, id="reattached volume"),
        pytest.param({"sda/device/wwid": "", "machine-id": "b"}, False, id="hidden disk"),
        pytest.param({"sda/device/wwid": "b"}, True, id="cloned disk"),
        pytest.param(
            interface("eth0", "bb") | {"sda/device/wwid": "", "machine-id": "b"},
            True,
            id="cloned VM with a hidden disk",
        ),
    ],
)
def test_only_other_storage_counts_as_copied(
    data: Path, files: dict[str, str], is_copied: bool
) -> None:
    start(data)
    write(data.parent, files)
    assert was_copied(data) == is_copied
    assert was_copied(shutil.copytree(data, data.with_name("copy")))


def test_a_machine_id_may_come_and_go(data: Path) -> None:
    write(data.parent, HIDDEN | {"data/key": ""})
    start(data)
    write(data.parent, {"machine-id": "a"})
    assert not start(data).needs_confirmation()
    (data.parent / "machine-id").unlink()
    assert not start(data).needs_confirmation()


def test_a_crashed_server_can_be_renamed(data: Path) -> None:
    start(data)
    renamed = data.rename(data.with_name("renamed"))
    data.mkdir()  # A package or a service manager creates it again.
    assert (was_copied(renamed), start(renamed).moved_at) == (False, 0)


def test_a_mount_may_renumber_the_inodes(data: Path) -> None:
    (data / "key").touch()
    start(data)
    record = json.loads((data / LOCATION_FILE).read_text())
    record["location"]["inode"] += 1
    (data / LOCATION_FILE).write_text(json.dumps(record))
    assert (was_copied(data), has_moved(data)) == (False, False)
    time.sleep(0.02)  # The kernel's clock for files is coarse.
    copy = shutil.copytree(data, data.with_name("copy"))
    shutil.rmtree(data)
    record["location"]["inode"] = copy.stat().st_ino + 1
    (copy / LOCATION_FILE).write_text(json.dumps(record))
    assert (was_copied(copy), has_moved(copy)) == (True, True)


def test_a_copy_of_a_running_server_stays_one_until_it_is_confirmed(data: Path) -> None:
    original = start(data)
    copy = shutil.copytree(data, data.with_name("copy"))
    start(copy).set_running(False)
    assert (start(copy).is_copy(), original.is_copy()) == (True, False)
    LocationFile(copy, 1).confirm()
    assert not start(copy).is_copy()


def test_a_move_becomes_a_copy_only_if_the_original_starts_again(data: Path) -> None:
    start(data).set_running(False)
    moved = start(shutil.copytree(data, data.with_name("moved")))
    LocationFile(data, 1).set_running(False)  # An offline command.
    assert not moved.is_copy()
    start(data)
    assert moved.is_copy()
    shutil.copy(data.with_name("moved") / LOCATION_FILE, data)
    assert (start(data).is_copy(), moved.is_copy()) == (True, False)
    (data / LOCATION_FILE).unlink()
    start(data)
    assert not moved.is_copy(), "a new server has the old path"
