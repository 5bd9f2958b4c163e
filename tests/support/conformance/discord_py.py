"""A discord.py bot in a guild."""

import asyncio
from collections.abc import Callable
from itertools import count
from typing import Any

import aiohttp
import discord
import pytest
import yarl

from tests.conformance.call_recorder import CallRecorder
from tests.support.harness import Client, Server

TIMEOUT_S = 20.0
RESTART_TIMEOUT_S = 30.0
"""discord.py waits up to 2, then 4, then 8 seconds after refused connections."""

_names = count()
_users: dict[Server, tuple[Client, Client]] = {}
ADMINISTRATOR = 1 << 3

RECORDER = CallRecorder("discord.py")


async def _record_call(_: Any, __: Any, end: aiohttp.TraceRequestEndParams) -> None:
    path = end.url.raw_path.removeprefix("/api/v10")
    RECORDER.saw(end.method, path, end.response.status)


class Bot(discord.Client):
    """A discord.py client that records all events. The library itself is unchanged."""

    def __init__(self, account: Client, intents: discord.Intents, **options: Any) -> None:
        trace = aiohttp.TraceConfig()
        trace.on_request_end.append(_record_call)
        options = {"http_trace": trace, **options}
        # The time that READY waits for further guilds. Hearth sends all of them with READY.
        super().__init__(intents=intents, **{"guild_ready_timeout": 0.1, **options})
        self.account = account
        self.seen: list[tuple[str, tuple[Any, ...]]] = []
        self._untold: list[tuple[str, tuple[Any, ...]]] = []
        self._news = asyncio.Event()
        self.running: asyncio.Task[None] | None = None

    def dispatch(self, event: str, /, *args: Any, **kwargs: Any) -> None:
        self.seen.append((event, args))
        self._untold.append((event, args))
        self._news.set()
        super().dispatch(event, *args, **kwargs)

    async def on_error(self, event: str, /, *args: Any, **kwargs: Any) -> None:
        raise AssertionError(f"discord.py failed in {event}")

    def run_on(self) -> None:
        """Log in and stay connected in the background."""
        self.running = asyncio.create_task(self.start(self.account.token))
        self.running.add_done_callback(lambda _: self._news.set())

    async def next_event(
        self,
        event: str,
        check: Callable[..., bool] = lambda *_: True,
        within: float = TIMEOUT_S,
    ) -> Any:
        """Return the next new event with this name that passes `check`.

        The result is its only argument, or a tuple of all arguments.
        """
        async with asyncio.timeout(within):
            while True:
                for index, (name, args) in enumerate(self._untold):
                    if name == event and check(*args):
                        del self._untold[index]
                        return args[0] if len(args) == 1 else args
                if self.running is not None and self.running.done():
                    self.running.result()
                    raise AssertionError(f"{self.account.name} ended before {event}")
                self._news.clear()
                await self._news.wait()

    def names(self) -> list[str]:
        """Return the names of the events so far."""
        return [name for name, _ in self.seen]

    def forget(self) -> None:
        """Forget all events so far."""
        self.seen.clear()
        self._untold.clear()

    async def end(self) -> None:
        """Log out."""
        await self.close()
        if self.running is not None:
            await asyncio.gather(self.running, return_exceptions=True)


class PyGuildEnv:
    """A new guild for one test. `ann` owns it, `bob` is a member, and tests add bots.

    All guilds of a server have the same two users.
    """

    def __init__(self, server: Server) -> None:
        self.server = server
        self.clients: list[Client] = []
        self.bots: list[Bot] = []
        if server not in _users:
            _users[server] = self.create_user("ann"), self.create_user("bob")
        self.ann, self.bob = self.clients[:] = _users[server]
        self.guild_id, self.channel_id = server.guild("Den", self.ann.name)
        server.join(self.guild_id, self.bob.name)

    def create_user(self, name: str) -> Client:
        """Create a user."""
        client = self.server.create_user(f"{name}{next(_names)}")
        self.clients.append(client)
        return client

    def account(self, permissions: int = ADMINISTRATOR) -> Client:
        """Create a bot's account in the guild."""
        name = f"bot{next(_names)}"
        client = self.server.bot(name, self.ann.name, self.guild_id, permissions)
        self.clients.append(client)
        return client

    def client(
        self, account: Client, *, intents: discord.Intents | None = None, **options: Any
    ) -> Bot:
        """Return a discord.py client for an account. It ends with the test."""
        bot = Bot(account, intents or discord.Intents.all(), **options)
        self.bots.append(bot)
        return bot

    async def bot(
        self,
        permissions: int = ADMINISTRATOR,
        *,
        intents: discord.Intents | None = None,
        **options: Any,
    ) -> Bot:
        """Return a new bot in the guild, connected and ready."""
        bot = self.client(self.account(permissions), intents=intents, **options)
        bot.run_on()
        await bot.next_event("ready")
        return bot

    def guild(self, bot: Bot) -> discord.Guild:
        """Return the guild from a bot's cache."""
        guild = bot.get_guild(self.guild_id)
        assert guild is not None
        return guild

    def text(self, bot: Bot) -> discord.TextChannel:
        """Return the first text channel from a bot's cache."""
        channel = self.guild(bot).get_channel(self.channel_id)
        assert isinstance(channel, discord.TextChannel)
        return channel

    async def say(self, who: Client, content: str, **more: Any) -> int:
        """Send a message as a user; return its ID."""
        response = await who.post(
            f"/channels/{self.channel_id}/messages", {"content": content, **more}
        )
        assert response.status == 200, response.body
        return int(response.body["id"])

    async def close(self) -> None:
        """Log everyone out."""
        for bot in self.bots:
            await bot.end()
        for client in self.clients:
            await client.close()
            client.gateway = client.session = None  # both belong to the event loop of this test


def point_library_at(monkeypatch: pytest.MonkeyPatch, url: str) -> None:
    """Point discord.py to another address, as in README.md, until the test ends."""
    monkeypatch.setattr(discord.http.Route, "BASE", f"{url}/api/v10")
    gateway = yarl.URL(f"ws{url.removeprefix('http')}/gateway")
    monkeypatch.setattr(discord.gateway.DiscordWebSocket, "DEFAULT_GATEWAY", gateway)
    monkeypatch.setattr(discord.Asset, "BASE", f"{url}/cdn")


async def enter(guild_env: PyGuildEnv, bot: Bot, channel: discord.abc.Snowflake) -> None:
    """Join a channel without a voice connection."""
    await guild_env.guild(bot).change_voice_state(channel=channel)
    await bot.next_event(
        "voice_state_update", lambda m, _, now: m.id == bot.account.id and now.channel
    )
