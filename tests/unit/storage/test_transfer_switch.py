"""The last step of `hearth move`, killed before each change of the disk."""

import os
import sys
from pathlib import Path
from typing import Any

import pytest

from hearth.core.ports.errors import StorageOpenError
from hearth.store.transfer.state import (
    PRE_TRANSFER_DIR,
    TRANSFER_DIR,
    StorageLayout,
    TransferPlan,
    require_no_transfer,
    save_plan,
    switch_stores,
)

NOW = StorageLayout("disk", "disk", "disk")
LATER = StorageLayout("postgres://db:/hearth", "disk", "s3://files")

CHANGES = {"os.rename", "os.remove", "os.rmdir", "os.mkdir"}


def contents(folder: Path) -> dict[str, str]:
    """Return all files below a folder."""
    return {
        str(path.relative_to(folder)): path.read_text()
        for path in sorted(folder.rglob("*"))
        if path.is_file()
    }


def prepared(data: Path) -> None:
    """Make a data directory with a complete move."""
    for name in ("metadata.db", "messages/data.mdb", "blobs/ab/cd/file", "key"):
        (data / name).parent.mkdir(parents=True, exist_ok=True)
        (data / name).write_text(f"old {name}")
    (data / PRE_TRANSFER_DIR).mkdir()
    (data / PRE_TRANSFER_DIR / "metadata.postgresql").write_text("of an earlier move")
    save_plan(data, TransferPlan(NOW, LATER, "now.toml", "later.toml"))
    new = data / TRANSFER_DIR / "new"
    (new / "bucket").mkdir()
    (new / "bucket" / "place.json").write_text("new")
    (new / "metadata.postgresql").write_text("new")


def killed(data: Path, number: int) -> bool:
    """Run the last step in a process that ends before its change `number` of the disk.

    Return False if there are fewer changes.
    """
    child = os.fork()
    if not child:
        seen = 0

        def look(event: str, arguments: tuple[Any, ...]) -> None:
            nonlocal seen
            seen += event in CHANGES
            if seen == number:
                os._exit(9)

        sys.addaudithook(look)
        try:
            switch_stores(data, "2026-12-20")
        finally:
            os._exit(0)
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 9


def refusal(data: Path, places: StorageLayout) -> str:
    """Return why no server with these places can start, or an empty text."""
    try:
        require_no_transfer(data, places)
    except StorageOpenError as error:
        return str(error)
    return ""


@pytest.mark.filterwarnings("ignore:.* is multi-threaded, use of fork:DeprecationWarning")
def test_a_killed_switch_leaves_the_old_stores_or_can_be_completed(tmp_path: Path) -> None:
    number, was_killed = 0, True
    while was_killed:
        number += 1
        data = tmp_path / str(number)
        data.mkdir()
        prepared(data)
        old = {name: text for name, text in contents(data).items() if "old" in text}
        was_killed = killed(data, number)
        if (data / TRANSFER_DIR).exists():
            if told := refusal(data, NOW):
                assert "interrupted in its last step" in told
                assert refusal(data, LATER) == told
            else:
                # The server can still start as before.
                assert contents(data).items() >= old.items()
            switch_stores(data, "2026-12-20")
        found = contents(data)
        del found["moved.json"]
        # The last deletion can be incomplete.
        assert {name: text for name, text in found.items() if TRANSFER_DIR not in name} == {
            "before-move/blobs/ab/cd/file": "old blobs/ab/cd/file",
            "before-move/metadata.db": "old metadata.db",
            "bucket/place.json": "new",
            "key": "old key",
            "messages/data.mdb": "old messages/data.mdb",
            "metadata.postgresql": "new",
        }
        assert not refusal(data, LATER)
        assert "run: hearth move --config later.toml --to now.toml" in refusal(data, NOW)
    assert number > 10
