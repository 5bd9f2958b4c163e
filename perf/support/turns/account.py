"""An ordinary account with a community of its own, which sends whatever it likes."""

import asyncio
import json
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import aiohttp

from perf.support.harness import BenchmarkError, Server
from tests.support import harness
from tests.support.harness import ApiResponse, Client

CHANNELS = 10
"""Each channel has its own rate limit of five messages, so ten allow 50 at once."""


def connect(process: Server, token: str, *, bot: bool = False) -> Client:
    """Return a client of a running server."""
    server = harness.Server(Path(), port=process.port)
    return Client(server, 0, token, name="", bot=bot)


async def take_stall(process: Server) -> dict[str, float]:
    """Return an instrumented server's figures since the last call."""
    assert process.child.stdin is not None
    process.child.stdin.write("\n")
    return json.loads(await asyncio.to_thread(process.line, 60))


class Account:
    """A client, and the IDs of what it owns, by the names that paths use."""

    def __init__(self, client: Client) -> None:
        self.client = client
        self.ids: dict[str, str] = {}
        self.channels: list[str] = []

    async def settle_in(self) -> None:
        """Create a community, and one of most things that a path can name."""
        ids = self.ids
        ids["guild_id"] = (await self.must("POST", "/guilds", {"name": "Mine"}))["id"]
        for _ in range(CHANNELS):
            channel = await self.must("POST", "/guilds/{guild_id}/channels", {"name": "a"})
            self.channels.append(channel["id"])
        ids["channel_id"] = self.channels[0]
        for name, path, body in (
            ("message_id", "/channels/{channel_id}/messages", {"content": "a"}),
            ("role_id", "/guilds/{guild_id}/roles", {}),
            ("application_id", "/applications", {"name": f"app{ids['guild_id']}"}),
        ):
            ids[name] = (await self.must("POST", path, body))["id"]
        webhook = await self.must("POST", "/channels/{channel_id}/webhooks", {"name": "hook"})
        ids |= {"webhook_id": webhook["id"], "webhook_token": webhook["token"]}
        ids["user_id"] = (await self.must("GET", "/users/@me"))["id"]

    async def send(self, method: str, path: str, body: object = None) -> ApiResponse:
        """Send JSON, which may be encoded already, or a form. The server may refuse it."""
        headers = {"Content-Type": "application/json"} if isinstance(body, bytes) else {}
        content = {"data" if isinstance(body, bytes | aiohttp.FormData) else "json": body}
        response = await self.client.call(
            method, path.format(**self.ids), headers=headers, **content
        )
        if response.status >= 500:
            raise BenchmarkError(f"{method} {path}: {response.status}")
        return response

    async def must(self, method: str, path: str, body: object = None) -> Any:
        """Send a request that must succeed, and return the reply."""
        response = await self.send(method, path, body)
        if response.status >= 300:
            raise BenchmarkError(f"{method} {path}: {response.status} {response.body}")
        return response.body

    async def post_at_once(self, messages: Iterable[object]) -> None:
        """Post in all channels at the same time."""
        await asyncio.gather(
            *(
                self.must("POST", f"/channels/{self.channels[number % CHANNELS]}/messages", body)
                for number, body in enumerate(messages)
            )
        )

    async def upload(self, name: str, data: bytes) -> dict[str, Any]:
        """Post a file, and return its attachment."""
        form = aiohttp.FormData()
        form.add_field("files[0]", data, filename=name)
        return (await self.must("POST", "/channels/{channel_id}/messages", form))["attachments"][0]

    async def load_preview(self, attachment: dict[str, Any], width: int = 512) -> bytes:
        """Load an image's preview as the web client does."""
        path = attachment["proxy_url"].split("/", 3)[3]
        query = f"&width={width}&format=webp&animated=true&quality=preview"
        assert self.client.session is not None
        url = f"{self.client.server.url}/{path}{query}"
        async with self.client.session.get(url, raise_for_status=True) as response:
            return await response.read()
