"""However a command is stopped, it leaves no decrypted data."""

import json
import shutil
import signal
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.support.cli import hearth
from tests.support.harness import Server

SIGNALS = signal.SIGINT, signal.SIGHUP, signal.SIGTERM, signal.SIGQUIT

PROGRAM = """
import asyncio, os, shutil, signal
from hearth.store.backups import download

fetch_stores, rmtree = download.fetch_stores, shutil.rmtree

async def fetch_and_stop(repository, name, folder, *args, **options):
    manifest = await fetch_stores(repository, name, folder, *args, **options)
    assert (folder / "key").exists()
    if NUMBER != signal.SIGINT:
        shutil.rmtree = signal_again
    os.kill(os.getpid(), NUMBER)
    await asyncio.sleep(0.1)
    return manifest

def signal_again(*args, **options):
    os.kill(os.getpid(), NUMBER)
    rmtree(*args, **options)

download.fetch_stores = fetch_and_stop
signal.signal(signal.SIGINT, signal.default_int_handler)
signal.signal(signal.SIGQUIT, signal.SIG_DFL)
signal.signal(signal.SIGHUP, HANGUP)
from hearth.cli import main
main()
"""
"""Sends itself a signal once it has decrypted the stores, and again during its cleanup."""


class Backup(NamedTuple):
    data: Path
    options: tuple[str | Path, ...]

    def stop(self, number: int, *words: str | Path, temp: Path, hangup: str = "SIG_DFL") -> int:
        program = PROGRAM.replace("NUMBER", str(int(number))).replace("HANGUP", f"signal.{hangup}")
        done = hearth(*words, *self.options, program=program, TMPDIR=str(temp))
        assert "Traceback" not in done.stderr
        return done.returncode


@pytest.fixture(scope="module")
def backup(tmp_path_factory: pytest.TempPathFactory) -> Backup:
    root = tmp_path_factory.mktemp("backup")
    public_key = json.loads(hearth("backups", "key", root / "key", "--json").stdout)["public_key"]
    server = Server(root / "data").start()
    server.stop()
    env = {"HEARTH_BACKUPS_PLACE": str(root / "place"), "HEARTH_BACKUPS_PUBLIC_KEYS": public_key}
    done = hearth("backups", "run", "--data", server.data, **env)
    assert done.returncode == 0, done
    return Backup(server.data, ("--place", root / "place", "--key", root / "key"))


@pytest.mark.parametrize("number", SIGNALS, ids=lambda number: number.name)
@pytest.mark.parametrize("command", ["test", "restore", "repair"])
def test_a_signal_leaves_nothing(backup: Backup, tmp_path: Path, command: str, number: int) -> None:
    data = tmp_path / "data"
    words = "backups", command, "--data", data
    if command == "repair":
        shutil.copytree(backup.data, data)
        words = "admin", "--data", data, "repair"
    before = {*tmp_path.rglob("*")}
    status = backup.stop(number, *words, temp=tmp_path)
    assert status == {signal.SIGINT: 1, signal.SIGQUIT: 131}.get(number, -number)
    assert {*tmp_path.rglob("*")} == before


def test_a_command_under_nohup_goes_on(backup: Backup, tmp_path: Path) -> None:
    assert backup.stop(signal.SIGHUP, "backups", "test", temp=tmp_path, hangup="SIG_IGN") == 0


def test_the_next_run_deletes_what_a_kill_has_left(backup: Backup, tmp_path: Path) -> None:
    scratch = tmp_path / "scratch"
    scratch.mkdir()
    words = "backups", "test", "--scratch", scratch
    backup.stop(signal.SIGKILL, *words, temp=tmp_path)
    assert list(scratch.rglob("key"))
    assert hearth(*words, *backup.options).returncode == 0
    assert list(scratch.iterdir()) == []


def test_a_start_deletes_what_a_kill_has_left(backup: Backup, tmp_path: Path) -> None:
    data = shutil.copytree(backup.data, tmp_path / "data")
    backup.stop(signal.SIGKILL, "admin", "--data", data, "repair", temp=tmp_path)
    backup.stop(signal.SIGKILL, "backups", "test", temp=tmp_path)
    (data / "metadata.repair").mkdir()
    shutil.copy(data / "metadata.db", data / "metadata.repair")
    assert len(list(tmp_path.rglob("metadata.db"))) == 4
    assert Server(data, TMPDIR=str(tmp_path)).start().stop() == 0
    assert list(tmp_path.rglob("metadata.db")) == [data / "metadata.db"]
