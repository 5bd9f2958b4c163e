"""Temporary directories, and what a sweep leaves alone."""

import fcntl
import shutil
import tempfile
from pathlib import Path

import pytest

from hearth.util.scratch import delete_abandoned_scratch, scratch_directory

ABANDONED = "hearth-0123456789abcdef.tmp"


@pytest.fixture(autouse=True)
def _own_temp_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))


def test_a_sweep_deletes_only_abandoned_scratch_directories(tmp_path: Path) -> None:
    other = tmp_path / "hearth-mine.tmp"
    (other / ABANDONED).mkdir(parents=True)
    (other / "file").touch()
    (tmp_path / ABANDONED).mkdir()
    link = tmp_path / ABANDONED.replace("0", "f")
    link.symlink_to(other)
    with scratch_directory(other) as used:
        assert used.stat().st_mode & 0o777 == 0o700
        delete_abandoned_scratch(other)
        assert {*other.iterdir()} == {used, other / "file"}
    assert {*tmp_path.iterdir()} == {other, link}
    assert not used.exists()


def test_a_sweep_before_the_lock_costs_only_a_retry(monkeypatch: pytest.MonkeyPatch) -> None:
    flock = fcntl.flock

    def sweep_first(descriptor: int, operation: int) -> None:
        monkeypatch.setattr(fcntl, "flock", flock)
        delete_abandoned_scratch()
        flock(descriptor, operation)

    monkeypatch.setattr(fcntl, "flock", sweep_first)
    with scratch_directory() as path:
        assert path.is_dir()


def test_an_interrupted_cleanup_finishes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    rmtree = shutil.rmtree

    def interrupt(*_: object, **__: object) -> None:
        monkeypatch.setattr(shutil, "rmtree", rmtree)
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt), scratch_directory():
        monkeypatch.setattr(shutil, "rmtree", interrupt)
    assert list(tmp_path.iterdir()) == []
