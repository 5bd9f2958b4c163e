"""An HTTP endpoint for interactions."""

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Any

from aiohttp import web
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from tests.support.harness import ApiResponse, Client, poll_until, reserve_port
from tests.support.integration.guilds import GuildEnv
from tests.support.samples.components import Json

PORT = reserve_port()
"""The port of the endpoint. The operator allows no other."""

EPHEMERAL = 64


def callback(got: Json) -> str:
    return f"/interactions/{got['id']}/{got['token']}/callback"


def hook(got: Json) -> str:
    return f"/webhooks/{got['application_id']}/{got['token']}"


class Endpoint:
    """A bot without a gateway connection. It checks signatures as libraries do."""

    def __init__(self, bot: Client, key: str) -> None:
        self.bot = bot
        self.key = Ed25519PublicKey.from_public_bytes(bytes.fromhex(key))
        self.paths: list[str] = []
        self.answer: Callable[[Json], Awaitable[web.StreamResponse]] | None = None

    @classmethod
    @asynccontextmanager
    async def running(cls, bot: Client) -> AsyncIterator["Endpoint"]:
        """Listen on `PORT` during the block."""
        instance = cls(bot, (await bot.get("/applications/@me")).body["verify_key"])
        runner = web.ServerRunner(web.Server(instance.handle))
        await runner.setup()
        try:
            await web.TCPSite(runner, "127.0.0.1", PORT).start()
            yield instance
        finally:
            await runner.cleanup()

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        self.paths.append(request.path)
        if request.path == "/moved":
            return web.Response(status=307, headers={"Location": "/target"})
        body, headers = await request.read(), request.headers
        try:
            signature = bytes.fromhex(headers["X-Signature-Ed25519"])
            self.key.verify(signature, headers["X-Signature-Timestamp"].encode() + body)
        except InvalidSignature:
            if request.path != "/careless":
                return web.Response(status=400 if request.path == "/hikari" else 401)
        got = json.loads(body)
        if got["type"] == 1:
            return web.json_response({"type": 2 if request.path == "/confused" else 1})
        assert self.answer is not None
        return await self.answer(got)

    async def choose(self, url: str | None) -> ApiResponse:
        """Set the address of the endpoint."""
        return await self.bot.patch("/applications/@me", {"interactions_endpoint_url": url})


async def logged(guild_env: GuildEnv, bot: Client, refusals: int) -> list[dict[str, Any]]:
    """Return a bot's log, as soon as all workers have stored this number of rejections."""
    found: list[dict[str, Any]] = []

    async def is_whole() -> bool:
        await asyncio.sleep(0.25)  # Faster polling would reach the rate limit.
        response = await guild_env.ann.get(f"/applications/{bot.id}/request-log")
        found[:] = response.body if response.status == 200 else []
        return sum(item["count"] for item in found) >= refusals

    await poll_until(is_whole)
    return found
