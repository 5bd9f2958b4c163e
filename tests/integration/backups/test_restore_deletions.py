"""What users deleted or revoked after a backup stays so when it is restored."""

import asyncio
import json
from pathlib import Path
from typing import Any

from tests.support.cli import hearth
from tests.support.contract.leftovers import files_with
from tests.support.harness import PASSWORD, Server
from tests.support.integration.guilds import GuildEnv


async def test_a_restore_repeats_deletions_and_purges(tmp_path: Path) -> None:
    old, backup = Server(tmp_path / "old").start(), tmp_path / "backup"
    guild_env = GuildEnv(old, PASSWORD)
    owner = guild_env.ann
    await owner.patch(f"/guilds/{guild_env.guild}/members/@me", {"nick": "regretted"})
    await guild_env.say(owner, "regretted")
    await guild_env.say(guild_env.bob, "kept")
    alone, _ = old.guild("regretted", owner.name)
    bob, cat = guild_env.bob, guild_env.member("cat")
    dm = (await bob.post("/users/@me/channels", {"recipient_id": str(cat.id)})).body["id"]
    channels = [f"/channels/{id}/messages" for id in (guild_env.channel, dm)]
    sent = [(await bob.post(path, {"content": "regretted"})).body["id"] for path in channels]
    moderated = await guild_env.say(bob, "moderated")
    old.admin_call("create_backup", {"directory": str(backup)})
    for path, id in zip(channels, sent, strict=True):
        assert (await bob.delete(f"{path}/{id}")).status == 204
    assert (await owner.delete(f"{channels[0]}/{moderated['id']}")).status == 204
    assert (await bob.put(f"/users/@me/relationships/{cat.id}", {"type": 2})).status == 204
    assert (await cat.post("/auth/logout", {})).status == 204
    old.admin_call("transfer_guild", {"guild": str(guild_env.guild), "user": bob.name})
    await owner.post(f"/guilds/{alone}/delete", {"password": PASSWORD})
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
    assert (await cat.get("/users/@me")).status == 401
    assert [each["type"] for each in (await bob.get("/users/@me/relationships")).body] == [2]

    async def read_texts() -> list[str]:
        return [each["content"] for path in channels for each in (await bob.get(path)).body]

    async with asyncio.timeout(10):
        while "regretted" in await read_texts():  # noqa: ASYNC110
            await asyncio.sleep(0.05)
    assert [text for text in await read_texts() if text] == ["moderated", "kept"]
    assert new.admin_call("compact_storage", {})["failures"] == []
    assert files_with(new.data) == []
    assert (await guild_env.bob.get(f"/guilds/{guild_env.guild}")).body["owner_id"] == str(
        guild_env.bob.id
    )
    assert new.admin_call("check_storage")["faults"] == []
    for client in guild_env.clients:
        await client.close()
    assert new.stop() == 0
