"""Checks on real servers that nothing made with a token outlives it."""

import asyncio

from tests.support.harness import PASSWORD, Client, Server

WITHIN_S = 5


async def check_copies_end(servers: list[Server], name: str, path: str) -> None:
    """Change a password at the first server, while copies of the token are used at all of them."""
    owner = servers[0].create_user(name, PASSWORD)
    friend = servers[0].create_user(f"{name}.friend")
    guild, _ = servers[0].guild(name, name)
    servers[0].join(guild, friend.name)
    dm = (await friend.post("/users/@me/channels", {"recipient_id": str(owner.id)})).body["id"]
    copies = [Client(server, owner.id, owner.token, name=name) for server in servers * 3]
    gateways = [await copy.connect() for copy in copies]
    for copy in copies:
        assert (await copy.get("/users/@me")).status == 200

    body = {"password": PASSWORD, "new_password": "another horse"}
    changed = await owner.call("PATCH" if path == "/users/@me" else "POST", path, json=body)
    assert changed.status == 200, changed.body
    async with asyncio.timeout(WITHIN_S):
        for gateway in gateways:
            await gateway.other(9)
    owner.token = changed.body["token"]
    await owner.connect()
    assert (await friend.post(f"/channels/{dm}/messages", {"content": "4711"})).status == 200
    assert (await owner.event("MESSAGE_CREATE"))["content"] == "4711"
    for copy, gateway in zip(copies, gateways, strict=True):
        assert (await copy.get("/users/@me")).status == 401
        await gateway.send(6, {"token": copy.token, "session_id": gateway.session_id, "seq": 1})
        assert await gateway.closed() == 4004
        assert "MESSAGE_CREATE" not in gateway.names()
    for client in owner, friend, *copies:
        await client.close()
