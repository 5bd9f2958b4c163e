"""Runs the sample requests of the operation table against a real server."""

import asyncio
import json
import secrets
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

import aiohttp

from hearth.core.ids import first_id
from hearth.core.operations import OPERATIONS
from hearth.core.permissions import ALL_PERMISSIONS, P
from tests.support.harness import PASSWORD, AdminError, Client, Server
from tests.support.samples.images import still
from tests.support.sweeps import recipes
from tests.support.sweeps.requests import Request, Slot, client_operations
from tests.support.sweeps.samples import samples
from tests.support.sweeps.tenant import Tenant

REQUESTS = [request for name in sorted(client_operations()) for request in samples(name)]

GUILD_READS = (
    "", "/channels", "/roles", "/members?limit=1000", "/bans", "/emojis", "/stickers", "/webhooks",
    "/invites", "/auto-moderation/rules", "/soundboard-sounds", "/threads/active", "/audit-logs",
)  # fmt: skip
"""The paths below a guild whose responses change only if somebody changes the guild."""

VOLATILE_FIELDS = {"last_message_id", "last_used_at"}
"""A webhook's last use is stored only now and then."""

UNAVAILABLE = (aiohttp.ClientError, OSError, AdminError)
"""What a call raises while the server is away. `OSError` includes timeouts."""


class RefusedError(Exception):
    """A request was refused, as happens after other requests have deleted its objects."""


async def admin(server: Server, name: str, body: Any = None, **params: int) -> Any:
    """Run an operator's call without blocking the other clients."""
    return await asyncio.to_thread(server.admin_call, name, body, **params)


class LiveTenant(Tenant):
    """A tenant that reaches its server as clients do."""

    def __init__(self, server: Server) -> None:
        self.server, self.recipes = server, RECIPES
        self.objects = {"name": {"id": f"n{secrets.token_hex(6)}"}}
        self.ancestors, self._creating = {"name": {"name"}}, []
        self.clients = {0: Client(server, 0, "", name="anonymous")}
        self._read_at_id = 0

    @property
    def app(self) -> Any:
        raise RefusedError("The recipe needs the server's memory.")

    def forget(self, kinds: set[str]) -> None:
        """Have these objects created anew, with those that depend on them."""
        kinds -= {"name", "guild", "owner", "user"}
        for kind in [kind for kind, ancestors in self.ancestors.items() if ancestors & kinds]:
            del self.objects[kind], self.ancestors[kind]

    async def send(self, request: Request, replaced: Mapping[Slot, object] = {}) -> Any:
        try:
            parts = request.fill((await self.prepare(request)).__getitem__)
        except (LookupError, TypeError) as error:
            raise RefusedError("An object lacks what its recipe expects.") from error
        operation, body = OPERATIONS[request.name], parts["body"]
        if request.by == "operator" or not (operation.path or operation.op):
            raise RefusedError("No client can send this.")
        client = self.clients[await self.id(request.by)]
        if operation.op is not None:
            gateway = client.gateway or await client.connect()
            await gateway.send(operation.op, parts["path"] | body)
            await gateway.send(1, None)
            return await gateway.other(11)
        content: dict[str, Any] = {} if operation.body is None else {"json": body}
        if request.file:
            form = aiohttp.FormData({"payload_json": json.dumps(body)}, default_to_multipart=True)
            form.add_field(request.file, still("png", 320, 320), filename="a.png")
            content = {"data": form}
        query = [
            (key, str(item))
            for key, value in parts["query"].items()
            for item in (value if isinstance(value, list) else [value])
        ]
        path = operation.path.format(**parts["path"])
        try:
            response = await client.call(operation.method, path, params=query, **content)
        except json.JSONDecodeError:
            return None  # A file.
        assert response.status != 500, request.name
        if response.status >= 400:
            raise RefusedError(response.body)
        return response.body

    async def read_guild(self) -> dict[str, Any]:
        """Return the guild's settings, members and messages, as its owner reads them."""
        owner, guild = self.clients[await self.id("owner")], await self.id("guild")
        paths = [f"/guilds/{guild}{path}" for path in GUILD_READS]
        if (channels := await owner.get(paths[1])).status == 200:
            # Timers may still post notices, so only the messages up to the first read count.
            self._read_at_id = self._read_at_id or first_id(int(time.time() * 1000))
            query = f"limit=100&before={self._read_at_id}"
            paths += [f"/channels/{channel['id']}/messages?{query}" for channel in channels.body]
            for stage in (channel for channel in channels.body if channel["type"] == 13):
                await owner.delete(f"/stage-instances/{stage['id']}")  # A timer would end it.
        return dict(_flatten({path: (await owner.get(path)).body for path in paths}))

    async def close(self) -> None:
        """Log out of the gateway, and close all connections."""
        for client in self.clients.values():
            with suppress(*UNAVAILABLE):
                await client.close()
            client.gateway = None


def _flatten(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    """Yield each plain value with its path, so that a difference is easy to read."""
    if isinstance(value, dict):
        for key in value.keys() - VOLATILE_FIELDS:
            yield from _flatten(value[key], f"{path} {key}")
    elif isinstance(value, list):
        for index, item in enumerate(value):  # The API promises no order of channels or roles.
            named = item.get("user", {}) | item if isinstance(item, dict) else {}
            yield from _flatten(item, f"{path} {named.get('id', index)}")
    else:
        yield path, value.partition("?ex=")[0] if isinstance(value, str) else value


# These recipes replace those that write to the stores directly.


async def account(tenant: LiveTenant, password: str | None = None) -> Any:
    name = f"u{secrets.token_hex(6)}"
    created = await admin(tenant.server, "create_user", {"username": name, "password": password})
    id = int(created["id"])
    tenant.clients[id] = Client(tenant.server, id, created["token"], name=name)
    return created


async def join(tenant: LiveTenant, guild_id: int, user_id: int) -> int:
    await admin(tenant.server, "join_guild", {"user": str(user_id)}, guild_id=guild_id)
    return user_id


async def guild(tenant: LiveTenant) -> int:
    body = {"name": tenant.objects["name"]["id"], "owner": str(await tenant.id("owner"))}
    id = int((await admin(tenant.server, "create_guild", body))["id"])
    await join(tenant, id, await tenant.id("user"))
    by_owner: dict[str, Any] = {"by": "owner", "guild_id": str(id)}
    rights = {"permissions": str(ALL_PERMISSIONS & ~P.ADMINISTRATOR)}
    role = await tenant.call("create_guild_role", rights, **by_owner)
    await tenant.call("add_guild_member_role", role_id=role["id"], user_id="{user}", **by_owner)
    return id


async def member(tenant: LiveTenant) -> int:
    return await join(tenant, await tenant.id("guild"), int((await account(tenant))["id"]))


async def application(tenant: LiveTenant) -> int:
    body = {"username": f"b{secrets.token_hex(6)}", "owner": str(await tenant.id("user"))}
    created = await admin(tenant.server, "create_bot", body)
    id = int(created["user_id"])
    tenant.clients[id] = Client(tenant.server, id, created["token"], name="bot", bot=True)
    return id


async def bot(tenant: LiveTenant) -> Any:
    id = await application(tenant)
    body = {"user": str(id), "permissions": int(P.MANAGE_ROLES)}
    await admin(tenant.server, "join_bot", body, guild_id=await tenant.id("guild"))
    secret = await tenant.call("reset_application_secret", application_id=str(id))
    return {"id": id, "token": secret["secret"]}


async def interaction(tenant: LiveTenant) -> Any:
    client = tenant.clients[await tenant.id("bot")]
    gateway = client.gateway or await client.connect(intents=0)
    await tenant.call("create_interaction", recipes.CLICK)
    return await gateway.event("INTERACTION_CREATE", 5)


RECIPES: dict[str, Any] = recipes.RECIPES | {
    "user": lambda tenant: account(tenant, PASSWORD),
    "owner": lambda tenant: account(tenant, PASSWORD),
    "owner_password": lambda tenant: tenant.id("owner"),
    "outsider": account,
    **{each.__name__: each for each in (guild, member, application, bot, interaction)},
}
