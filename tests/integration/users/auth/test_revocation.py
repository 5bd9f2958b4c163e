"""Ending access on a real server: connections, calls, and the operator's commands."""

import pytest

from tests.support.cli import hearth
from tests.support.harness import PASSWORD, Client, Server
from tests.support.integration.revocation import WITHIN_S, check_copies_end
from tests.support.integration.voice import open_voice_guild

SECURE = "/users/@me/security/secure"


@pytest.fixture
def password():
    return PASSWORD


@pytest.mark.parametrize("path", ["/users/@me", SECURE])
async def test_the_connections_of_a_copied_token_end(server, path):
    await check_copies_end([server], f"dan{len(path)}", path)


@pytest.mark.slow
async def test_they_end_in_every_worker(tmp_path):
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2").start()
    try:
        await check_copies_end([server] * 2, "dan", SECURE)
    finally:
        assert server.stop() == 0


@pytest.mark.slow
async def test_the_call_of_a_copied_token_ends(guild_env):
    bob = guild_env.bob
    copy = Client(guild_env.server, bob.id, bob.token, name=bob.name)
    guild_env.clients.append(copy)
    async with open_voice_guild(guild_env) as talk:
        thief = await talk.inside(who=copy)
        watcher = await guild_env.ann.connect()
        body = {"password": PASSWORD, "new_password": "another horse"}
        assert (await bob.patch("/users/@me", body)).status == 200
        assert (await watcher.event("VOICE_STATE_UPDATE", WITHIN_S))["channel_id"] is None
        assert await thief.closed() == 4014


@pytest.mark.slow
async def test_an_operator_secures_an_account_from_the_command_line(server):
    def user(*words):
        return hearth("admin", "user", *words, "--data", server.data)

    eve = server.create_user("eve", PASSWORD)
    bot = server.admin_call("create_bot", {"username": "spy", "owner": "eve"})["user_id"]
    secured = user("secure", "eve").stdout.splitlines()
    assert secured[1:3] == ["Removed or stopped:", f"bot {bot} spy, added {secured[2][-10:]}"]
    assert secured[4].startswith(f"application {bot} spy")
    assert "#reset=" in secured[-1]
    assert (await eve.get("/users/@me")).status == 401
    await eve.close()

    reset = user("reset", "eve", "--remove-all")
    assert (reset.stdout.count("\n"), f"application {bot}" in reset.stderr) == (1, True)
    assert user("review", "eve", "--remove", "bot", bot).returncode == 1
    assert user("review", "eve", "--remove", "application", bot).stdout == "There are none.\n"
    history = user("history", "eve").stdout.splitlines()
    history = [line for line in history if "access_ended" not in line]
    assert [line.split()[3] for line in history] == ["recover", "secure", "signup"]
