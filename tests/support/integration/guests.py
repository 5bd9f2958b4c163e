"""A guest's visit to a real server, in a guild where everything else is marked."""

import re
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Any

from hearth.core.guilds.partial import MAX_REPLICATED_MEMBERS
from hearth.core.operations import OPERATIONS
from hearth.core.permissions import P
from hearth.net.gateway.protocol import READ_MARKS
from tests.support.harness import Client, Gateway, Server
from tests.support.integration.guilds import GuildEnv
from tests.support.sweeps.requests import client_operations


class Visit:
    """Ann has let a guest into a private channel. The guild can have partial replicas."""

    def __init__(self, env: GuildEnv, near: Server) -> None:
        self.env, self.ann, self.voice = env, env.ann, ""
        self.guest = Client(near, 0, "", name="Gus")
        self.heard: list[Any] = []
        env.clients.append(self.guest)

    async def begin(self) -> None:
        env, ann, guest = self.env, self.ann, self.guest
        for _ in range(MAX_REPLICATED_MEMBERS):
            env.member("hush")
        closed = {"id": str(env.guild), "type": 0, "deny": str(P.VIEW_CHANNEL)}
        form = {"name": "call", "type": 2, "permission_overwrites": [closed]}
        self.voice = (await ann.post(f"/guilds/{env.guild}/channels", form)).body["id"]
        self.old = await self.say("hush")
        await self.join(await ann.connect())
        link = await ann.post(f"/channels/{self.voice}/invites", {"flags": 1})
        path, knock = f"/invites/{link.body['code']}/knock", {"key": "k" * 22, "name": guest.name}
        await guest.put(path, knock)
        (waiting,) = (await ann.event("GUEST_KNOCKS_UPDATE"))["knocks"]
        assert (await ann.put(f"/channels/{self.voice}/knocks/{waiting['id']}")).status == 204
        guest.token = (await guest.put(path, knock)).body["token"]
        await self.join(await guest.connect())

    async def join(self, gateway: Gateway) -> None:
        await gateway.send(4, {"guild_id": str(self.env.guild), "channel_id": self.voice})
        await gateway.event("VOICE_SERVER_UPDATE")

    async def say(self, text: str, **more: Any) -> str:
        sent = await self.ann.post(f"/channels/{self.voice}/messages", {"content": text, **more})
        return sent.body["id"]

    async def act_elsewhere(self) -> None:
        """Cause marked events, and then a message for the guest that replies to a marked one."""
        ann, bob, guild = self.ann, self.env.bob, f"/guilds/{self.env.guild}"
        await bob.connect()
        await self.env.say(bob, "hush @everyone")
        for response in (
            await ann.post(f"{guild}/roles", {"name": "hush"}),
            await ann.post(f"{guild}/channels", {"name": "hush"}),
            await ann.patch(guild, {"description": "hush"}),
            await ann.patch(f"{guild}/members/{bob.id}", {"nick": "hush"}),
            await ann.patch(f"/channels/{self.voice}/messages/{self.old}", {"content": "hush!"}),
        ):
            assert response.status in (200, 201), response.body
        await bob.close()
        await self.say("Welcome", message_reference={"message_id": self.old})

    async def hear_welcome(self) -> None:
        assert (await self.guest.event("MESSAGE_CREATE"))["content"] == "Welcome"

    async def call_everything(self) -> None:
        """Check that each closed route refuses the guest, and that they can read their chat."""
        ids = {"guild_id": self.env.guild, "channel_id": self.voice}
        for operation in map(OPERATIONS.__getitem__, client_operations()):
            if operation.method and not operation.guests and not operation.scope.token_in_path:
                path = re.sub(r"{(\w+)}", lambda name: str(ids.get(name[1], 1)), operation.path)
                response = await self.guest.call(operation.method, path)
                assert response.status == 403, (operation.name, response.body)
        assert self.guest.gateway is not None
        mark = {"channel_id": self.voice, "message_id": self.old, "read_at": 1}
        await self.guest.gateway.send(READ_MARKS, {"nonce": 1, "read_states": [mark]})
        page = await self.guest.get(f"/channels/{self.voice}/messages")
        assert {message["content"] for message in page.body} == {"Welcome"}
        self.heard.append(page.body)

    async def cut(self) -> Gateway:
        """Break the guest's connection, and return it."""
        before = self.guest.gateway
        assert before is not None
        before.cut()
        await before.close()
        assert READ_MARKS not in {each["op"] for each in before.others}
        self.heard += before.dispatches
        return before

    async def resume(self, before: Gateway, server: Server) -> None:
        self.guest.server, self.guest.gateway = server, await Gateway.open(server)
        wish = {"token": self.guest.token, "session_id": before.session_id, "seq": before.seq}
        await self.guest.gateway.send(6, wish)
        await self.guest.event("RESUMED")
        self.guest.gateway.session_id = before.session_id

    async def play(self, far: Server) -> None:
        """Act while the guest is connected, while they are cut off, and after they have resumed."""
        await self.act_elsewhere()
        await self.hear_welcome()
        await self.call_everything()
        before = await self.cut()
        await self.act_elsewhere()
        await self.resume(before, far)
        await self.hear_welcome()
        await self.act_elsewhere()
        await self.hear_welcome()


@asynccontextmanager
async def visit(env: GuildEnv, near: Server) -> AsyncGenerator[Visit]:
    """Yield a visit through `near`. Fail afterward if the guest has seen a mark."""
    created = Visit(env, near)
    try:
        await created.begin()
        yield created
        await created.cut()
        marks = f"hush|{env.bob.id}|{env.channel}|{created.old}"
        assert [each for each in created.heard if re.search(marks, str(each))] == []
    finally:
        for client in env.clients:
            await client.close()
