"""`hearth admin compact` and its schedule, on real servers."""

import asyncio
import os
from itertools import count
from pathlib import Path

import pytest
from msgspec.structs import replace

from hearth.commands.config import load_config
from hearth.server.storage import compaction
from tests.support import crash_injection
from tests.support.cli import hearth
from tests.support.contract.leftovers import files_with
from tests.support.harness import Server, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.variants import every_third, variants


async def regret(guild_env: GuildEnv) -> None:
    """Write a word into messages, the index and a profile, and delete it again."""
    await guild_env.say(guild_env.ann, "kept")
    deleted, edited = [(await guild_env.say(guild_env.bob, "regretted"))["id"] for _ in range(2)]
    assert (
        guild_env.server.admin_call("compact_storage", {})["failures"] == []
    )  # This fills the index.
    await guild_env.bob.patch("/users/@me", {"global_name": "regretted"})
    await guild_env.bob.delete(f"/channels/{guild_env.channel}/messages/{deleted}")
    await guild_env.bob.patch(
        f"/channels/{guild_env.channel}/messages/{edited}", {"content": "edited"}
    )
    guild_env.server.admin_call("delete_user", {"user": guild_env.bob.name})
    assert {"data.mdb", "search.db", "metadata.db-wal"} <= {*files_with(guild_env.server.data)}
    await guild_env.bob.close()


async def history(guild_env: GuildEnv) -> list[str]:
    response = await guild_env.ann.get(f"/channels/{guild_env.channel}/messages")
    return [message["content"] for message in response.body if message["content"]]


@pytest.mark.parametrize("workers", variants("1", "2"))
async def test_no_file_of_a_running_server_keeps_deleted_text(tmp_path: Path, workers: str):
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS=workers).start()
    await regret(guild_env := GuildEnv(server))
    done = hearth("admin", "--data", server.data, "compact")
    assert (done.returncode, done.stdout[:9]) == (0, "Compacted")
    await guild_env.say(guild_env.ann, "later")
    assert await history(guild_env) == ["later", "edited", "kept"]
    found = await guild_env.ann.get(f"/guilds/{guild_env.guild}/messages/search?content=kept")
    assert found.body["total_results"] == 1
    server.admin_call("create_backup", {"directory": str(tmp_path / "backup")})
    assert files_with(tmp_path) == []
    assert server.admin_call("check_storage")["faults"] == []
    await guild_env.ann.close()
    assert server.stop() == 0


def test_failures_raise_an_alert_and_other_copies_are_named(tmp_path: Path):
    admin, kept = ("admin", "--data", tmp_path), tmp_path / "upgrades/replaced-1"
    hearth(*admin, "claim")
    full = hearth(*admin, "compact", HEARTH_STORAGE_RESERVE_BYTES=str(1 << 46))
    assert (full.returncode, full.stdout.count("too little space")) == (1, 3)
    assert "Deleted text" in hearth(*admin, "alert", "list").stdout
    archives = tmp_path / "imports"
    for folder in (kept, archives, tmp_path / "upgrades/snapshot"):
        (folder / "messages").mkdir(parents=True)
        (folder / "messages/old").touch()
    (tmp_path / "exports/empty").mkdir(parents=True)
    done = hearth(*admin, "compact", "--delete-snapshot")
    named = [f"Deleted data may remain in {folder}." for folder in (archives, kept)]
    assert done.stdout.splitlines()[1:] == named
    assert "Deleted text" not in hearth(*admin, "alert", "list").stdout


async def test_the_schedule_retries_and_remembers_its_last_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(compaction, "POLL_INTERVAL_S", 0)
    config, failures, done = load_config(None, str(tmp_path)), [OSError()], asyncio.Event()

    async def compact() -> None:
        if failures:
            raise failures.pop()
        compaction.mark_done(tmp_path)
        done.set()

    schedule = asyncio.create_task(compaction.run_compaction_schedule(config, compact))
    await done.wait()
    schedule.cancel()
    os.utime(tmp_path / compaction.MARKER_FILE, (0, 0))
    assert [compaction.is_due(config, hours * 3600) for hours in (-1, 23, 24)] == [1, 0, 1]
    never = replace(config, storage=replace(config.storage, compact_hours=0))
    assert not compaction.is_due(never, 1e9)


@pytest.mark.timeout(600)
@pytest.mark.parametrize("offset", variants(0, 1, 2))
async def test_a_kill_at_any_step_loses_nothing(tmp_path: Path, offset: int):
    server = Server(tmp_path / "data").start()
    await regret(guild_env := GuildEnv(server))
    server.stop()
    admin = "admin", "--data", server.data
    for step in every_third(count(1), offset):
        kill = {
            crash_injection.STEP_VARIABLE: str(step),
            crash_injection.DIRECTORY_VARIABLE: "compacting",
        }
        if hearth(*admin, "compact", **kill).returncode == 0:
            break
        assert hearth(*admin, "check").stdout == "All is well.\n"
        assert not [*server.data.rglob("*compacting*")]
    assert step > 10
    assert files_with(tmp_path) == []
    server.start()
    assert await history(guild_env) == ["edited", "kept"]
    await guild_env.ann.close()
    server.stop()


async def test_workers_outlive_an_owner_that_dies_during_the_swap(tmp_path: Path):
    kill = {
        crash_injection.STEP_VARIABLE: "1",
        crash_injection.DIRECTORY_VARIABLE: "data.mdb.compacting",
    }
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2", **kill).start()
    guild_env = GuildEnv(server)
    await guild_env.say(guild_env.ann, "kept")
    assert hearth("admin", "--data", server.data, "compact").returncode == 1
    # Deleting the stage would kill each further owner too.
    (server.data / "messages/compacting").rename(tmp_path / "stage")
    # A request that reaches a worker while its owner dies gets a 503.
    await wait_until(lambda: server.log.read_text().count("replicas confirmed") >= 2)
    await guild_env.say(guild_env.ann, "later")
    assert await history(guild_env) == ["later", "kept"]
    await guild_env.ann.close()
    assert server.stop() == 0
