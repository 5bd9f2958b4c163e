"""A server with HTTPS and a push service, and a member who reaches it over a bad link."""

import asyncio
import ssl
from collections.abc import AsyncGenerator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

import aiohttp
from playwright.async_api import Browser

from tests.support.commute.phone import Phone
from tests.support.e2e.setup_page import browser_with_ca
from tests.support.fakes.push_service import PushService, SubscriptionKeys, serve_app
from tests.support.harness import Client, Server
from tests.support.link.bad_link import BadLink
from tests.support.local_tls import issue_certificate


@dataclass
class Rig:
    """What several trips share."""

    server: Server
    tls: ssl.SSLContext
    push_service: PushService
    browser: Browser


@asynccontextmanager
async def run_rig(directory: Path, browser: Browser, args: Sequence[str]) -> AsyncGenerator[Rig]:
    """Start the server, and another browser that trusts it."""
    settings, tls = issue_certificate(directory)
    service = PushService()
    async with (
        serve_app(service.app, 0) as service.url,
        browser_with_ca(browser, directory / "ca.pem", directory / "home", args) as trusting,
    ):
        settings["HEARTH_OUTSIDE_ALLOWED_HOSTS"] = service.url.removeprefix("http://")
        server = Server(directory / "data", **settings).start()
        try:
            yield Rig(server, tls, service, trusting)
        finally:
            await asyncio.to_thread(server.stop)
    log = server.log.read_text()
    assert "Traceback" not in log, log


class Trip:
    """A new community of two. Only the rider's phone uses the link, and the API clients don't."""

    def __init__(self, rig: Rig, seed: int, script: str = "") -> None:
        self.rig = rig
        self.link = BadLink(rig.server.port, seed)
        self._seed = seed
        self._script = script
        self._stack = AsyncExitStack()
        self._keys = SubscriptionKeys()
        self._endpoint = rig.push_service.subscribe()
        self._pushes: list[dict[str, Any]] = []
        self.friend = self._create_user("friend")
        self._guild, self.channel = rig.server.guild("Commuters", self.friend.name)
        self.rider = self.add_member("rider")
        self.path = f"/channels/{self._guild}/{self.channel}"

    async def __aenter__(self) -> Self:
        async with self._stack as stack:
            await stack.enter_async_context(self.link)
            only_mentions = {"default_message_notifications": 1}
            assert (await self.friend.patch(f"/guilds/{self._guild}", only_mentions)).status == 200
            device = {"provider": "web_push", "token": self._endpoint, "keys": self._keys.keys}
            assert (await self.rider.post("/users/@me/devices", device)).status < 300
            self.phone = Phone(self.rig.browser, f"https://127.0.0.1:{self.link.near}{self.path}")
            await self.phone.install(self.rider.token, self._script)
            stack.push_async_callback(self.phone.context.close)
            stack.callback(self.phone.thaw)
            self._stack = stack.pop_all()
        return self

    async def __aexit__(self, *exc: object) -> None:
        await self._stack.aclose()

    def add_member(self, name: str) -> Client:
        """Add a user to the community."""
        member = self._create_user(name)
        self.rig.server.join(self._guild, member.name)
        return member

    async def open_dm(self, sender: Client) -> int:
        """Return the ID of a member's DM with the rider."""
        response = await sender.post("/users/@me/channels", {"recipient_id": str(self.rider.id)})
        return int(response.body["id"])

    async def post(self, sender: Client, channel: int, text: str) -> None:
        """Post a message."""
        response = await sender.post(f"/channels/{channel}/messages", {"content": text})
        assert response.status == 200, response.body

    async def messages(self, channel: int) -> list[dict[str, Any]]:
        """Return a channel's messages, newest first."""
        return (await self.rider.get(f"/channels/{channel}/messages?limit=100")).body

    async def copies(self, text: str) -> list[dict[str, Any]]:
        """Return the community's messages with this text."""
        return [item for item in await self.messages(self.channel) if item["content"] == text]

    def pushes(self) -> list[dict[str, Any]]:
        """Return all notifications that were pushed to the rider."""
        posted = self.rig.push_service.posted
        while not posted.empty():
            subscription, _, body = posted.get_nowait()
            if self._endpoint.endswith(subscription):
                self._pushes.append(self._keys.read(body))
        return [push["notification"] for push in self._pushes if "notification" in push]

    def _create_user(self, name: str) -> Client:
        client = self.rig.server.create_user(f"{name}_{self._seed}")
        client.session = aiohttp.ClientSession(connector=aiohttp.TCPConnector(ssl=self.rig.tls))
        self._stack.push_async_callback(client.close)
        return client
