"""discord.py, discord.js and the web client, which follow a script through a proxy."""

import asyncio
import io
import json
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from typing import Any

import aiohttp
import discord
from playwright.async_api import Browser, Request, Response, WebSocket, expect

from tests.support.conformance.discord_js import NodeProcess
from tests.support.e2e.browser import WebUser
from tests.support.gateway_frames import FrameDecoder
from tests.support.integration.guilds import GuildEnv
from tests.support.samples.images import still
from tests.support.services.proxies import Proxy

Event = tuple[str, str]
"""The name of an event, and a text that tells it from others."""

TIMEOUT_MS = 60_000


class ScriptedClient(ABC):
    """A client that records everything that it notices."""

    name: str

    def __init__(self, guild_env: GuildEnv, proxy: Proxy) -> None:
        self.guild_env, self.proxy = guild_env, proxy
        self.events: list[Event] = []
        self.faults: list[str] = []
        self.resumes = 0
        self.stalls = 0
        """Grows when the client takes a slow server for a dead connection."""
        self._seq = 0

    @abstractmethod
    def script(self, word: str) -> AsyncIterator[Event]:
        """Do each step once, and yield the event that everyone must get for it."""

    def hear(self, payload: dict[str, Any]) -> None:
        """Record a payload of the gateway."""
        if payload["op"] != 0:
            return
        name, data = payload["t"], payload["d"]
        if payload["s"] != self._seq + 1:  # A further READY begins with 1 again.
            self.faults.append(f"{name} has number {payload['s']} after {self._seq}")
        self._seq = payload["s"]
        if name == "RESUMED":
            self.resumes += 1
        elif name in ("GUILD_DELETE", "GUILD_MEMBER_REMOVE") or _is_offline(name, data):
            self.faults.append(f"{name} {data}")
        elif name in _STEPS:
            thing = data.get("role", data)
            self.events.append(
                (name, thing.get("content") or thing.get("name") or thing["message_id"])
            )

    def answered(self, method: str, url: object, status: int) -> None:
        """Record a failed request, also if the client repeats it by itself."""
        if status >= 400:
            self.faults.append(f"{method} {url} got {status}")


def _is_offline(name: str, data: Any) -> bool:
    return name == "PRESENCE_UPDATE" and data["status"] == "offline"


class DiscordPyClient(ScriptedClient):
    """A bot with discord.py."""

    name = "discord.py"

    async def enter(self, stack: AsyncExitStack, token: str) -> None:
        """Log in, until the stack closes."""

        async def ended(_: Any, __: Any, end: aiohttp.TraceRequestEndParams) -> None:
            self.answered(end.method, end.url, end.response.status)

        async def failed(_: Any, __: Any, end: aiohttp.TraceRequestExceptionParams) -> None:
            self.faults.append(f"{end.method} {end.url} raised {end.exception!r}")

        async def on_socket_raw_receive(text: str) -> None:
            self.hear(json.loads(text))

        trace = aiohttp.TraceConfig()
        trace.on_request_end.append(ended)
        trace.on_request_exception.append(failed)
        bot = self._bot = discord.Client(
            intents=discord.Intents.all(),
            connector=aiohttp.TCPConnector(ssl=self.proxy.trust),
            http_trace=trace,
            enable_debug_events=True,
            guild_ready_timeout=0.1,
        )
        bot.event(on_socket_raw_receive)
        await stack.enter_async_context(bot)
        await bot.login(token)
        running = asyncio.create_task(bot.connect())
        stack.push_async_callback(asyncio.gather, running, return_exceptions=True)
        stack.push_async_callback(bot.close)
        await bot.wait_until_ready()

    async def script(self, word: str) -> AsyncIterator[Event]:
        channel = self._bot.get_channel(self.guild_env.channel)
        assert isinstance(channel, discord.TextChannel)
        message = await channel.send(word, file=discord.File(io.BytesIO(word.encode()), "a.txt"))
        yield "MESSAGE_CREATE", word
        assert await message.attachments[0].read() == word.encode()
        await message.edit(content=f"{word} again")
        yield "MESSAGE_UPDATE", f"{word} again"
        assert (await channel.fetch_message(message.id)).content == f"{word} again"
        await message.add_reaction("🔥")
        yield "MESSAGE_REACTION_ADD", str(message.id)
        role = await channel.guild.create_role()
        await role.edit(name=word)
        yield "GUILD_ROLE_UPDATE", word
        await role.delete()
        created = await channel.guild.create_text_channel(word)
        yield "CHANNEL_CREATE", word
        await created.delete()
        yield "CHANNEL_DELETE", word


_STEPS = {
    "MESSAGE_CREATE": """
        const files = [{ name: "a.txt", attachment: Buffer.from(word) }];
        client.last = await channel.send({ content: word, files });
        return (await fetch(client.last.attachments.first().url)).text();""",
    "MESSAGE_UPDATE": "return (await client.last.edit(`${word} again`)).content;",
    "MESSAGE_REACTION_ADD": "await client.last.react('🔥'); return client.last.id;",
    "GUILD_ROLE_UPDATE": """
        await (await (await guild.roles.create()).setName(word)).delete();
        return word;""",
    "CHANNEL_CREATE": "client.last = await guild.channels.create({ name: word }); return word;",
    "CHANNEL_DELETE": "await client.last.delete(); return word;",
}
"""The events of all scripts, each with the JavaScript that causes it."""


class DiscordJsClient(ScriptedClient):
    """A bot with discord.js."""

    name = "discord.js"

    async def enter(self, stack: AsyncExitStack, token: str) -> None:
        """Log in, until the stack closes."""
        env = {"NODE_EXTRA_CA_CERTS": self.proxy.authority}
        self._node = await NodeProcess.start(self.proxy.url, token, **env)
        stack.push_async_callback(self._node.end)
        stack.callback(asyncio.create_task(self._follow()).cancel)
        await self._node.do("watch")
        await self._node.do("login")
        await self._node.event("ready")

    async def _follow(self) -> None:
        while True:
            reported = await self._node.event("noticed", within=3600)
            if "payload" in reported:
                self.hear(reported["payload"])
            else:
                self.faults.append(reported["fault"])

    async def script(self, word: str) -> AsyncIterator[Event]:
        at = {"guild": str(self.guild_env.guild), "channel": str(self.guild_env.channel)}
        for name, step in _STEPS.items():
            code = f"const word = values; {step}"
            yield name, await self._node.do("run", **at, code=code, values=word)


class WebClient(ScriptedClient):
    """A user with the web client, in a channel where nobody else moves the messages."""

    name = "web"

    async def enter(self, stack: AsyncExitStack, browser: Browser, channel: str) -> None:
        """Open the page, until the stack closes."""
        kept = {"name": "hearth.token", "value": json.dumps(self.guild_env.ann.token)}
        state: Any = {"origins": [{"origin": self.proxy.url, "localStorage": [kept]}]}
        context = await browser.new_context(
            storage_state=state,
            ignore_https_errors=True,
            service_workers="block",
            reduced_motion="reduce",
            viewport={"width": 800, "height": 500},
        )
        stack.push_async_callback(context.close)
        page = await context.new_page()
        self._reader = WebUser(page)
        self.faults = self._reader.faults
        page.set_default_timeout(TIMEOUT_MS)
        page.on("websocket", self._opened)
        page.on("request", self._requested)
        page.on("response", self._answered)
        page.on("requestfailed", self._failed)
        await page.goto(f"{self.proxy.url}/channels/{self.guild_env.guild}/{channel}")
        await self._reader.connected()

    def _opened(self, socket: WebSocket) -> None:
        decoder = FrameDecoder()

        def receive(frame: str | bytes) -> None:
            if text := decoder.decode(frame):
                self.hear(json.loads(text))

        socket.on("framereceived", receive)

    def _requested(self, request: Request) -> None:
        if request.url.endswith("/healthz"):  # The page is looking for dead connections.
            self.stalls += 1

    def _answered(self, answer: Response) -> None:
        self.answered(answer.request.method, answer.url, answer.status)

    def _failed(self, request: Request) -> None:
        if request.failure != "net::ERR_ABORTED":  # The page itself did not read the answer.
            self.faults.append(f"{request.method} {request.url} failed: {request.failure}")

    async def script(self, word: str) -> AsyncIterator[Event]:
        page = self._reader.page
        row = page.locator("[data-timeline] article:not([data-pending])", has_text=word)
        image: Any = {"name": "a.png", "mimeType": "image/png", "buffer": still()}
        await page.get_by_label("Files to attach").set_input_files(files=[image])
        await page.get_by_role("textbox", name="Description of a.png").fill(word)
        async with page.expect_response("**/messages") as sent:
            await self._reader.say(word)
        id = (await (await sent.value).json())["id"]
        yield "MESSAGE_CREATE", word
        shown = row.get_by_role("img", name=word)
        await expect(shown).to_have_js_property("naturalWidth", 40, timeout=TIMEOUT_MS)
        await page.locator("[data-composer]").press("ArrowUp")
        await page.get_by_label("Edit message").fill(f"{word} again")
        await page.keyboard.press("Enter")
        yield "MESSAGE_UPDATE", f"{word} again"
        await expect(row.locator("[data-text]")).to_contain_text("again", timeout=TIMEOUT_MS)
        await expect(page.locator("[data-composer]")).to_be_focused(timeout=TIMEOUT_MS)
        await row.press("+")
        await page.get_by_label("Search emoji").fill("thumbs up")
        await expect(page.locator("[data-tile]").first).to_have_text("👍", timeout=TIMEOUT_MS)
        await page.keyboard.press("Enter")
        yield "MESSAGE_REACTION_ADD", id
        await row.get_by_role("button", name="👍, 1").wait_for()
