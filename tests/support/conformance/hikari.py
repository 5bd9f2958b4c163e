"""A hikari bot in a guild."""

import asyncio
from collections.abc import Callable
from itertools import count
from typing import TypeVar

import hikari

from tests.support.harness import Client, Server

E = TypeVar("E", bound=hikari.Event)
TIMEOUT_S = 30.0
"""hikari waits some seconds before it reconnects, each time longer."""

ADMINISTRATOR = 1 << 3

_names = count()


class Bot:
    """A hikari bot that records all events. The library itself is unchanged."""

    def __init__(self, account: Client, url: str) -> None:
        self.account = account
        self.bot = hikari.GatewayBot(
            account.token,
            rest_url=f"{url}/api/v10",
            intents=hikari.Intents.ALL,
            banner=None,
            logs=None,
            suppress_optimization_warning=True,
        )
        self.seen: list[hikari.Event] = []
        self._untold: list[hikari.Event] = []
        self._news = asyncio.Event()
        self.bot.subscribe(hikari.Event, self._hear)

    async def _hear(self, event: hikari.Event) -> None:
        self.seen.append(event)
        self._untold.append(event)
        self._news.set()

    async def next_event(self, kind: type[E], check: Callable[[E], bool] = lambda _: True) -> E:
        """Return the next new event of this type that passes `check`."""
        async with asyncio.timeout(TIMEOUT_S):
            while True:
                for index, event in enumerate(self._untold):
                    if isinstance(event, kind) and check(event):
                        del self._untold[index]
                        return event
                self._news.clear()
                await self._news.wait()

    def count(self, kind: type[hikari.Event]) -> int:
        """Return the number of events of this type."""
        return sum(isinstance(event, kind) for event in self.seen)


class HikariGuildEnv:
    """A new guild for one test. `ann` owns it, `bob` is a member, and tests add bots."""

    def __init__(self, server: Server, url: str) -> None:
        self.server = server
        self.url = url
        self.bots: list[Bot] = []
        self.ann, self.bob = (
            server.create_user(f"{name}{next(_names)}") for name in ("ann", "bob")
        )
        self.clients = [self.ann, self.bob]
        self.guild, self.channel = server.guild("Den", self.ann.name)
        server.join(self.guild, self.bob.name)

    async def bot(self) -> Bot:
        """Return a new bot in the guild, connected and ready."""
        name = f"bot{next(_names)}"
        account = self.server.bot(name, self.ann.name, self.guild, ADMINISTRATOR)
        self.clients.append(account)
        bot = Bot(account, self.url)
        self.bots.append(bot)
        await bot.bot.start(check_for_updates=False)
        await bot.next_event(hikari.GuildAvailableEvent)
        return bot

    async def say(self, who: Client, content: str) -> int:
        """Send a message as a user; return its ID."""
        response = await who.post(f"/channels/{self.channel}/messages", {"content": content})
        assert response.status == 200, response.body
        return int(response.body["id"])

    async def close(self) -> None:
        """Log everyone out."""
        for bot in self.bots:
            await bot.bot.close()
        for client in self.clients:
            await client.close()
