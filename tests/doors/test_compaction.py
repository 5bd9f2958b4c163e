"""`hearth admin compact` and its schedule, on real servers."""

import asyncio
import os
from itertools import count
from pathlib import Path

import pytest
from msgspec.structs import replace

from hearth.commands.settings import settings
from hearth.server import compaction
from tests import killing
from tests.command import hearth
from tests.contract.test_compaction import files_with
from tests.doors.conftest import Den
from tests.harness import Server, until


async def regret(den: Den) -> None:
    """Write a word into messages, the index and a profile, and delete it again."""
    await den.say(den.ann, "kept")
    deleted, edited = [(await den.say(den.bob, "regretted"))["id"] for _ in range(2)]
    assert den.server.operate("compact_storage", {})["failures"] == []  # This fills the index.
    await den.bob.patch("/users/@me", {"global_name": "regretted"})
    await den.bob.delete(f"/channels/{den.channel}/messages/{deleted}")
    await den.bob.patch(f"/channels/{den.channel}/messages/{edited}", {"content": "edited"})
    den.server.operate("delete_user", {"user": den.bob.name})
    assert {"data.mdb", "search.db", "metadata.db-wal"} <= {*files_with(den.server.data)}
    await den.bob.close()


async def history(den: Den) -> list[str]:
    answer = await den.ann.get(f"/channels/{den.channel}/messages")
    return [message["content"] for message in answer.body if message["content"]]


@pytest.mark.parametrize("workers", ["1", "2"])
async def test_no_file_of_a_running_server_keeps_deleted_text(tmp_path: Path, workers: str):
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS=workers).start()
    await regret(den := Den(server))
    done = hearth("admin", "--data", server.data, "compact")
    assert (done.returncode, done.stdout[:9]) == (0, "Compacted")
    await den.say(den.ann, "later")
    assert await history(den) == ["later", "edited", "kept"]
    found = await den.ann.get(f"/guilds/{den.guild}/messages/search?content=kept")
    assert found.body["total_results"] == 1
    server.operate("create_backup", {"directory": str(tmp_path / "backup")})
    assert files_with(tmp_path) == []
    assert server.operate("check_storage")["faults"] == []
    await den.ann.close()
    assert server.stop() == 0


def test_failures_raise_an_alert_and_other_copies_are_named(tmp_path: Path):
    admin, kept = ("admin", "--data", tmp_path), tmp_path / "upgrades/replaced-1"
    hearth(*admin, "claim")
    full = hearth(*admin, "compact", HEARTH_STORAGE_RESERVE_BYTES=str(1 << 46))
    assert (full.returncode, full.stdout.count("too little space")) == (1, 3)
    assert "Deleted text" in hearth(*admin, "alert", "list").stdout
    for folder in (kept, tmp_path / "upgrades/snapshot"):
        (folder / "messages").mkdir(parents=True)
    done = hearth(*admin, "compact", "--delete-snapshot")
    assert done.stdout.splitlines()[1:] == [f"Deleted data can remain in {kept}."]
    assert "Deleted text" not in hearth(*admin, "alert", "list").stdout


async def test_the_schedule_retries_and_remembers_its_last_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(compaction, "POLL_INTERVAL_S", 0)
    config, failures, done = settings(None, str(tmp_path)), [OSError()], asyncio.Event()

    async def compact() -> None:
        if failures:
            raise failures.pop()
        compaction.mark_done(tmp_path)
        done.set()

    schedule = asyncio.create_task(compaction.run_schedule(config, compact))
    await done.wait()
    schedule.cancel()
    os.utime(tmp_path / compaction.MARKER, (0, 0))
    assert [compaction.is_due(config, hours * 3600) for hours in (-1, 23, 24)] == [1, 0, 1]
    never = replace(config, storage=replace(config.storage, compact_hours=0))
    assert not compaction.is_due(never, 1e9)


@pytest.mark.slow
@pytest.mark.timeout(600)
async def test_a_kill_at_any_step_loses_nothing(tmp_path: Path):
    server = Server(tmp_path / "data").start()
    await regret(den := Den(server))
    server.stop()
    admin = "admin", "--data", server.data
    for step in count(1):
        kill = {killing.STEP: str(step), killing.BELOW: "compacting"}
        if hearth(*admin, "compact", **kill).returncode == 0:
            break
        assert hearth(*admin, "check").stdout == "All is well.\n"
        assert not [*server.data.rglob("*compacting*")]
    assert step > 10
    assert files_with(tmp_path) == []
    server.start()
    assert await history(den) == ["edited", "kept"]
    await den.ann.close()
    server.stop()


@pytest.mark.slow
async def test_workers_outlive_an_owner_that_dies_during_the_swap(tmp_path: Path):
    kill = {killing.STEP: "1", killing.BELOW: "data.mdb.compacting"}
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2", **kill).start()
    den = Den(server)
    await den.say(den.ann, "kept")
    assert hearth("admin", "--data", server.data, "compact").returncode == 1
    # Deleting the stage would kill each further owner too.
    (server.data / "messages/compacting").rename(tmp_path / "stage")
    # A request that reaches a worker while its owner dies gets a 503.
    await until(lambda: server.log.read_text().count("copies confirmed") >= 2)
    await den.say(den.ann, "later")
    assert await history(den) == ["later", "kept"]
    await den.ann.close()
    assert server.stop() == 0
