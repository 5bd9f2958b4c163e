"""Live sessions of a sanctioned user's bot, in one process and with workers."""

from pathlib import Path

import pytest

from tests.support.harness import Server


@pytest.mark.parametrize("workers", ["1", "2"])
async def test_a_bot_pauses_with_its_owner(tmp_path: Path, workers: str) -> None:
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS=workers).start()
    ann, bob = server.create_user("ann"), server.create_user("bob")
    guild, channel = server.guild("Den", "ann")
    server.join(guild, "bob")
    bot, messages = server.bot("robot", "bob", guild, 8), f"/channels/{channel}/messages"
    try:
        session = await bot.connect()
        server.admin_call("suspend_user", {"user": "bob"})
        assert await session.closed() == 4004
        assert (await bot.get(messages)).status == 401
        await session.close()
        server.admin_call("restore_user", {"user": "bob"})
        assert (await bot.post(messages, {"content": "back"})).status == 200

        session = await bot.connect()
        await ann.put(f"/guilds/{guild}/bans/{bob.id}", {})
        assert (await session.event("GUILD_DELETE"))["unavailable"]
        assert (await bot.get(messages)).code == 50001
        await ann.post(messages, {"content": "secret"})
        await ann.put(f"/guilds/{guild}/bots/{bot.id}/sponsor")
        await session.event("GUILD_CREATE")
        await ann.post(messages, {"content": "welcome"})
        assert (await session.event("MESSAGE_CREATE"))["content"] == "welcome"
    finally:
        for client in (ann, bob, bot):
            await client.close()
        assert server.stop() == 0
