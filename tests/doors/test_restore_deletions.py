"""Accounts that were deleted after a backup stay deleted when it is restored."""

import json
from pathlib import Path
from typing import Any

from tests.command import hearth
from tests.contract.test_compaction import files_with
from tests.doors.conftest import Den
from tests.harness import Server


async def test_a_restore_repeats_deletions_and_purges(tmp_path: Path) -> None:
    old, backup = Server(tmp_path / "old").start(), tmp_path / "backup"
    den = Den(old)
    owner = den.ann
    await owner.patch(f"/guilds/{den.guild}/members/@me", {"nick": "regretted"})
    await den.say(owner, "regretted")
    await den.say(den.bob, "kept")
    alone, _ = old.guild("regretted", owner.name)
    old.operate("create_backup", {"directory": str(backup)})
    await owner.patch(f"/guilds/{den.guild}", {"owner_id": str(den.bob.id)})
    await owner.delete(f"/guilds/{alone}")
    old.operate("delete_user", {"user": owner.name, "purge": True})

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
    assert new.operate("compact_storage", {})["failures"] == []
    assert files_with(new.data) == []
    assert (await den.bob.get(f"/guilds/{den.guild}")).body["owner_id"] == str(den.bob.id)
    assert (await den.bob.get(f"/channels/{den.channel}/messages")).body[0]["content"] == "kept"
    assert new.operate("check_storage")["faults"] == []
    for client in den.clients:
        await client.close()
    assert new.stop() == 0
