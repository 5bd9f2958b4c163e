"""Knocks on a real server: who is told, and what a crash leaves of a knock and a guest."""

from pathlib import Path
from typing import Any

import pytest

from tests.support.fork_server import override_constants
from tests.support.harness import PASSWORD, Client, Server, poll_until
from tests.support.variants import variants

SHORT_WAITS = {
    "hearth.actions.operator.guest_accounts.GUEST_GRACE_S": 5.0,
    "hearth.actions.operator.guest_accounts.POLL_INTERVAL_S": 0.1,
}


async def enter(client: Client, guild: int, channel_id: str) -> int:
    """Join a call, and return the user's ID."""
    await client.connect()
    assert client.gateway is not None
    await client.gateway.send(4, {"guild_id": str(guild), "channel_id": channel_id})
    return int((await client.event("VOICE_STATE_UPDATE"))["user_id"])


@pytest.mark.parametrize("workers", variants("1", "2"))
async def test_guests_come_and_go_across_crashes(tmp_path: Path, workers: str) -> None:
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS=workers)
    server.env |= override_constants(SHORT_WAITS)
    server.start()
    ann, visitor = server.create_user("ann"), Client(server, 0, "", name="anonymous")
    clients = [ann, visitor]

    async def knock(name: str) -> dict[str, Any]:
        body = {"key": name * 8, "name": name}
        response = await visitor.call("PUT", f"/invites/{code}/knock", json=body)
        assert response.status == 200, response.body
        return response.body

    async def admit(name: str) -> Client:
        assert await knock(name) == {"state": "waiting", "has_host": True}
        while not (waiting := (await ann.event("GUEST_KNOCKS_UPDATE"))["knocks"]):
            pass
        path = f"/channels/{channel_id}/knocks/{waiting[0]['id']}"
        assert (await ann.call("PUT", path)).status == 204
        guest = Client(server, 0, (await knock(name))["token"], name=name)
        clients.append(guest)
        guest.id = await enter(guest, guild, channel_id)
        return guest

    async def crash() -> None:
        server.kill()
        for client in clients:
            await client.close()
        server.start()

    try:
        guild, text_id = server.guild("Den", "ann")
        form = {"name": "Talk", "type": 2}
        channel_id = (await ann.post(f"/guilds/{guild}/channels", form)).body["id"]
        code = (await ann.post(f"/channels/{channel_id}/invites", {"flags": 1})).body["code"]
        assert await knock("Gus") == {"state": "waiting", "has_host": False}
        await crash()
        await enter(ann, guild, channel_id)

        gus = await admit("Gus")
        assert (await ann.call("DELETE", f"/guilds/{guild}/guests/{gus.id}")).status == 204
        assert (await gus.get(f"/channels/{channel_id}/messages")).status == 401
        assert gus.gateway is not None
        assert await gus.gateway.closed() == 4004
        assert "GUILD_DELETE" in gus.gateway.names()
        assert (await knock("Gus"))["state"] == "ended"

        ida = await admit("Ida")
        invite = (await ann.post(f"/channels/{text_id}/invites", {})).body["code"]
        account = {"username": "ida", "password": PASSWORD, "invite": invite}
        token = (await ida.post("/users/@me/membership", account)).body["token"]
        member = await ann.event("GUILD_MEMBER_ADD")
        assert (member["user"]["id"], member["user"]["username"]) == (str(ida.id), "ida")
        clients.append(Client(server, ida.id, token, name="ida"))
        assert (await clients[-1].get(f"/channels/{text_id}/messages")).status == 200

        joe = await admit("Joe")
        await crash()

        async def is_deleted() -> bool:
            return (await ann.get(f"/users/{joe.id}")).body.get("global_name") is None

        await poll_until(is_deleted)
        assert (await joe.get(f"/channels/{channel_id}/messages")).status == 401
        assert (await ann.get(f"/guilds/{guild}/members/{ida.id}")).status == 200
    finally:
        for client in clients:
            await client.close()
        server.stop()
