"""A real server runs on the cached lived-in data."""

import sqlite3
from contextlib import closing

import pytest

from tests.support.fork_server import override_constants
from tests.support.harness import PASSWORD, wait_until
from tests.support.lived_in.cache import copy_lived_in
from tests.support.lived_in.server import LivedInServer
from tests.support.variants import variants


async def test_the_busy_member_logs_in_and_searches(lived_in_server: LivedInServer) -> None:
    manifest, busy = lived_in_server.manifest, lived_in_server.client("busy")
    login = await busy.post("/auth/login", {"login": "busy", "password": PASSWORD})
    assert login.status == 200
    gateway = await busy.connect()
    ready = gateway.dispatches[0][2]
    assert len(ready["guilds"]) == 1 + manifest.shape.other_guilds
    assert len(ready["private_channels"]) == manifest.shape.friends
    found = await busy.get(f"/guilds/{manifest.guild}/messages/search?content={manifest.words[0]}")
    assert found.body["total_results"] > 100
    await busy.close()
    assert lived_in_server.admin_call("check_storage")["faults"] == []
    assert "Traceback" not in lived_in_server.log.read_text()


def count_rows(server, source):
    with closing(sqlite3.connect(f"file:{server.data}/metadata.db?mode=ro", uri=True)) as sql:
        return sql.execute(f"SELECT count(*) FROM {source}").fetchone()[0]


@pytest.mark.slow
@pytest.mark.parametrize("workers", variants("1", "2"))
async def test_a_kill_during_a_guilds_deletion_loses_no_conversation(tmp_path, workers):
    copy_lived_in(tmp_path / "data")
    # Empty batches never finish, so the kill is sure to interrupt the deletion.
    endless = override_constants({"hearth.store.metadata.queries.cascades.BATCH_SIZE": 0})
    server = LivedInServer(tmp_path / "data", HEARTH_SERVER_WORKERS=workers, **endless).start()
    manifest = server.manifest
    guild, dm = f"/guilds/{manifest.guild}", f"/channels/{manifest.dms[0]}/messages"
    owner, busy = server.client("owner"), server.client("busy")
    try:
        await busy.connect()
        ban = f"{guild}/bans/{manifest.users['spammer']}"
        assert (await owner.put(ban, {"delete_message_seconds": 7 * 86_400})).status == 204
        assert (await busy.event("THREAD_DELETE"))["id"] == str(manifest.spam_post)
        for name in "delete_guild_as_operator", "erase_guild_as_operator":
            server.admin_call(name, {"guild": str(manifest.guild)})
        assert (await busy.event("GUILD_DELETE"))["id"] == str(manifest.guild)
        assert (await busy.post(dm, {"content": "Still here"})).status == 200
        assert (await busy.event("MESSAGE_CREATE"))["content"] == "Still here"
        assert (await busy.get(guild)).status == 404
    finally:
        server.kill()
        await owner.close()
        await busy.close()
    assert count_rows(server, "deleted_guilds") == 1

    server = LivedInServer(tmp_path / "data", HEARTH_SERVER_WORKERS=workers).start()
    busy = server.client("busy")
    try:
        ready = (await busy.connect()).dispatches[0][2]
        assert len(ready["guilds"]) == manifest.shape.other_guilds
        assert (await busy.get(dm)).body[0]["content"] == "Still here"
        await wait_until(lambda: "deleted community erased" in server.log.read_text())
        assert count_rows(server, f"members WHERE guild_id = {manifest.guild}") == 0
        assert server.admin_call("check_storage")["faults"] == []
    finally:
        await busy.close()
        assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()
