"""Accounts that were deleted after a backup stay deleted when it is restored."""

import json
from pathlib import Path
from typing import Any

from tests.support.cli import hearth
from tests.support.contract.leftovers import files_with
from tests.support.harness import Server
from tests.support.integration.guilds import GuildEnv


async def test_a_restore_repeats_deletions_and_purges(tmp_path: Path) -> None:
    old, backup = Server(tmp_path / "old").start(), tmp_path / "backup"
    guild_env = GuildEnv(old)
    owner = guild_env.ann
    await owner.patch(f"/guilds/{guild_env.guild}/members/@me", {"nick": "regretted"})
    await guild_env.say(owner, "regretted")
    await guild_env.say(guild_env.bob, "kept")
    alone, _ = old.guild("regretted", owner.name)
    old.admin_call("create_backup", {"directory": str(backup)})
    await owner.patch(f"/guilds/{guild_env.guild}", {"owner_id": str(guild_env.bob.id)})
    await owner.delete(f"/guilds/{alone}")
    old.admin_call("delete_user", {"user": owner.name, "purge": True})

    def restore(name: str, data: Path, *more: str | Path) -> Any:
        done = hearth(
            "admin", "--json", "--data", data, "restore", backup, "--data", tmp_path / name, *more
        )
        return json.loads(done.stdout)["kept_deleted"] if done.stdout else done.stderr

    assert restore("new", old.data) == 1
    old.stop()
    assert restore("named", tmp_path / "none", "--newer", old.data) == 1
    assert restore("revived", old.data, "--revive-accounts") is None
    assert "no readable" in restore("typo", old.data, "--newer", tmp_path / "none")

    new = Server(tmp_path / "new", port=old.port).start()
    assert (await owner.get("/users/@me")).status == 401
    assert new.admin_call("compact_storage", {})["failures"] == []
    assert files_with(new.data) == []
    assert (await guild_env.bob.get(f"/guilds/{guild_env.guild}")).body["owner_id"] == str(
        guild_env.bob.id
    )
    assert (await guild_env.bob.get(f"/channels/{guild_env.channel}/messages")).body[0][
        "content"
    ] == "kept"
    assert new.admin_call("check_storage")["faults"] == []
    for client in guild_env.clients:
        await client.close()
    assert new.stop() == 0
