"""Voice rooms on a real server: their events, and what a crash or a restore leaves of them."""

import asyncio
from pathlib import Path

import pytest

from tests.support.fork_server import override_constants
from tests.support.harness import Client, Server, poll_until
from tests.support.integration.backups import made
from tests.support.variants import variants

SHORT_WAITS = {
    "hearth.actions.voice.voice_rooms.RECONNECT_GRACE_S": 3.0,
    "hearth.actions.voice.voice_rooms.POLL_INTERVAL_S": 0.1,
    "hearth.actions.voice.voice_rooms.MAX_TEMPORARY_PER_GUILD": 2,
}


async def request(client: Client, guild: int, channel_id: str, **fields: str) -> None:
    await client.connect()
    assert client.gateway is not None
    await client.gateway.send(4, {"guild_id": str(guild), "channel_id": channel_id, **fields})


@pytest.mark.parametrize("workers", variants("1", "2"))
async def test_only_rooms_with_returning_callers_outlast_a_crash(
    tmp_path: Path, workers: str
) -> None:
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS=workers)
    server.env |= override_constants(SHORT_WAITS)
    server.start()
    users = [server.create_user(name) for name in ("ann", "bob", "cat")]
    ann, bob, cat = users
    try:
        guild, _ = server.guild("Den", "ann")
        server.join(guild, "bob")
        server.join(guild, "cat")
        form = {"name": "Lobby", "type": 2, "creates_rooms": True}
        lobby = (await ann.post(f"/guilds/{guild}/channels", form)).body["id"]
        rooms: list[str] = []
        for user in (ann, bob):
            await request(user, guild, lobby)
            rooms.append((await user.event("CHANNEL_CREATE"))["id"])
            assert (await user.event("VOICE_STATE_UPDATE"))["channel_id"] == rooms[-1]
        await request(cat, guild, lobby)
        assert await cat.event("VOICE_JOIN_REFUSED") == {"channel_id": lobby, "reason": "rooms"}

        server.kill()
        for user in users:
            await user.close()
        server.start()
        await request(bob, guild, rooms[1], rejoin_session_id="before")
        await bob.event("VOICE_SERVER_UPDATE")

        async def is_deleted() -> bool:
            return (await ann.get(f"/channels/{rooms[0]}")).status == 404

        await poll_until(is_deleted)
        assert (await ann.get(f"/channels/{rooms[1]}")).status == 200
    finally:
        for user in users:
            await user.close()
        server.stop()


async def test_a_restore_has_the_lobby_and_the_greeting_but_no_room(tmp_path: Path) -> None:
    server = Server(tmp_path / "data").start()
    ann = server.create_user("ann")
    try:
        guild, general = server.guild("Den", "ann")
        body = {"text": "Hi {member}", "channel_id": str(general)}
        greeting = (await ann.put(f"/guilds/{guild}/greeting", body)).body
        form = {"name": "Lobby", "type": 2, "creates_rooms": True}
        lobby = (await ann.post(f"/guilds/{guild}/channels", form)).body["id"]
        await request(ann, guild, lobby)
        room = (await ann.event("CHANNEL_CREATE"))["id"]
        await asyncio.to_thread(made, server.data, "backup", tmp_path / "backup")
    finally:
        await ann.close()
        server.stop()

    restored = Server(tmp_path / "restored")
    restored.env |= override_constants(SHORT_WAITS)
    await asyncio.to_thread(made, restored.data, "restore", tmp_path / "backup")
    restored.start()
    ann = Client(restored, ann.id, ann.token, name="ann")
    try:
        assert (await ann.get(f"/guilds/{guild}/greeting")).body == greeting
        assert (await ann.get(f"/channels/{lobby}")).body["creates_rooms"]

        async def is_deleted() -> bool:
            return (await ann.get(f"/channels/{room}")).status == 404

        await poll_until(is_deleted)
    finally:
        await ann.close()
        restored.stop()
