"""Generates continuous voice traffic in a cluster, from clients that follow their room."""

import asyncio
import math
import time
from collections.abc import AsyncGenerator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from typing import Any

import aiohttp

from tests.support.cluster.waits import waiting_for
from tests.support.harness import Client, wait_until
from tests.support.voice_bot import VoiceBot

PACKET_INTERVAL_S = 0.02

SILENCE_S = 0.5
"""Time without a packet after which a room counts as silent."""

RELOGIN_DELAY_S = 15.0
"""Time without a packet after which a caller who stays logs in again."""


class Caller:
    """A client that connects again with each new token, as libraries do."""

    def __init__(self, client: Client, guild: int) -> None:
        self.client = client
        self.bot = VoiceBot(client, guild)
        self.heard_at = 0.0
        self.gap_s = 0.0
        """The longest time between two packets."""
        self.host = ""
        """The address that the last packet came from."""
        self.returns = 0
        """How often the client has logged in again."""

    def __str__(self) -> str:
        ago_s = time.monotonic() - self.heard_at
        heard = f"last sound from {self.host} {ago_s:.1f} s ago" if self.host else "no sound"
        return (
            f"{type(self).__name__} at {self.client.server.data.name}: {heard},"
            f" {self.returns} further logins, voice close code {self.bot.code}"
        )

    async def run(self, channel: int) -> None:
        """Stay in a channel until this task is cancelled, or the gateway session ends."""
        await self.client.connect()
        await self.bot.join(channel)
        while True:
            talking = asyncio.create_task(self._talk(self.bot))
            try:
                event = await self.client.event("VOICE_SERVER_UPDATE", math.inf)
            except TimeoutError:  # The gateway has closed.
                return
            finally:
                await _cancel(talking)
                await self.bot.close()
            state, self.bot = self.bot.state, VoiceBot(self.client, self.bot.guild)
            self.bot.state, self.bot.server = state, event

    async def stay(self, channel: int) -> None:
        """Like `run`, but log in and join again if the session ends, or sound does not return."""
        while True:
            began, running = time.monotonic(), asyncio.create_task(self.run(channel))
            try:
                while (
                    not running.done()
                    and time.monotonic() < max(began, self.heard_at) + RELOGIN_DELAY_S
                ):
                    await asyncio.wait((running,), timeout=SILENCE_S)
            finally:
                await _cancel(running)
            with suppress(asyncio.CancelledError, AssertionError, aiohttp.ClientError, OSError):
                running.result()
            await self.close()
            self.bot = VoiceBot(self.client, self.bot.guild)
            self.returns += 1
            await asyncio.sleep(SILENCE_S)

    async def _talk(self, bot: VoiceBot) -> None:
        # If the room moves meanwhile, another token follows.
        with suppress(AssertionError, aiohttp.ClientError, OSError):
            await bot.connect()
            while True:
                await self._exchange(bot)
                if bot.sequence % 250 == 0:
                    await bot.say(3, {"t": 1})

    async def _exchange(self, bot: VoiceBot) -> None:
        """Send one packet, and note whether any has arrived."""
        bot.send(bytes(60))
        await asyncio.sleep(PACKET_INTERVAL_S)
        if not bot.datagrams.came.empty():
            bot.drain()
            now = time.monotonic()
            self.gap_s = max(self.gap_s, now - (self.heard_at or now))
            self.heard_at, self.host = now, bot.ready["ip"]

    async def close(self) -> None:
        """Close all connections."""
        await self.bot.close()
        await self.client.close()

    def is_silent(self) -> bool:
        """Return whether nothing has arrived for a while."""
        return time.monotonic() - self.heard_at > SILENCE_S


class ReconnectingCaller(Caller):
    """A client that returns at once after each failure. Its sound goes on meanwhile, if it can."""

    def __init__(self, client: Client, guild: int) -> None:
        super().__init__(client, guild)
        self._session: dict[str, Any] = {}
        self._state: dict[str, Any] = {}
        self._talking: asyncio.Task[None] | None = None
        self._gateway: aiohttp.ClientWebSocketResponse | None = None
        self._channel = 0

    async def run(self, channel: int) -> None:
        """Stay in a channel until this task is cancelled."""
        self._channel, url = channel, f"{self.client.server.url}/gateway?v=10&encoding=json"
        async with aiohttp.ClientSession() as http:
            try:
                while True:
                    with suppress(aiohttp.ClientError, OSError):
                        self._gateway = await http.ws_connect(url)
                        await self._listen(self._gateway)
                        await self._gateway.close(code=4000)
                    await asyncio.sleep(PACKET_INTERVAL_S)
            finally:
                if self._talking is not None:
                    await _cancel(self._talking)
                if self._gateway is not None:
                    await self._gateway.close()

    async def _listen(self, gateway: aiohttp.ClientWebSocketResponse) -> None:
        wish = {"token": self.client.token, "properties": {}}
        await gateway.send_json({"op": 6 if self._session else 2, "d": wish | self._session})
        while (frame := await gateway.receive()).type is aiohttp.WSMsgType.TEXT:
            received = frame.json()
            name, d = received.get("t"), received["d"]
            if received["op"] == 7:
                return
            if received["op"] == 9:
                self._session = {}
                self.returns += 1
                await gateway.send_json({"op": 2, "d": wish})
            elif name == "READY":
                self._session["session_id"] = d["session_id"]
                await self._join()
            elif name == "VOICE_STATE_UPDATE" and d["user_id"] == str(self.client.id):
                self._state = d
            elif name == "VOICE_SERVER_UPDATE":
                if self._talking is not None:
                    await _cancel(self._talking)
                self.bot = VoiceBot(self.client, self.bot.guild)
                self.bot.state, self.bot.server = self._state, d
                self._talking = asyncio.create_task(self._connect(self.bot))
            if name:
                self._session["seq"] = received["s"]

    async def _join(self) -> None:
        assert self._gateway is not None
        place = {"guild_id": str(self.bot.guild), "channel_id": str(self._channel)}
        await self._gateway.send_json({"op": 4, "d": place})

    async def _connect(self, bot: VoiceBot) -> None:
        """Talk with one token, and resume the voice socket if it ends."""
        sounding: asyncio.Task[None] | None = None
        try:
            while bot.code in (None, 1001):
                with suppress(AssertionError, aiohttp.ClientError, OSError):
                    if sounding is None:
                        await bot.connect()
                        sounding = asyncio.create_task(self._sound(bot))
                    else:
                        await bot.dial()
                        await bot.say(7, bot.identity() | {"seq_ack": _last_number(bot)})
                    while await bot.message(math.inf):
                        pass
                await asyncio.sleep(PACKET_INTERVAL_S)
            if bot.code != 4014:  # Otherwise, a new token comes by itself.
                with suppress(aiohttp.ClientError, OSError):
                    await self._join()
            await asyncio.Future()
        finally:
            if sounding is not None:
                await _cancel(sounding)
            if bot.http is not None:  # First, because a node that hangs answers no close frame.
                await bot.http.close()
            await bot.close()

    async def _sound(self, bot: VoiceBot) -> None:
        while True:
            await self._exchange(bot)


def _last_number(bot: VoiceBot) -> int:
    return max((event.get("seq", -1) for event in bot.told), default=-1)


async def wait_for_audio(callers: Sequence[Caller], *hosts: str) -> None:
    """Wait until everyone gets new sound from one of these addresses."""
    began = time.monotonic() + 2 * PACKET_INTERVAL_S

    def missing() -> list[Caller]:
        return [each for each in callers if each.heard_at <= began or each.host not in hosts]

    with waiting_for(f"sound from {' or '.join(hosts)}", missing):
        await wait_until(lambda: not missing())


@asynccontextmanager
async def run_call(
    guild: int, channel: int, *clients: Client, stay: bool = False, kind: type[Caller] = Caller
) -> AsyncGenerator[list[Caller]]:
    """Let users talk during the block. With `stay`, they return after losing their sessions."""
    callers = [kind(client, guild) for client in clients]
    async with asyncio.TaskGroup() as group, AsyncExitStack() as stack:
        for caller in callers:
            stack.push_async_callback(caller.close)
            task = group.create_task(caller.stay(channel) if stay else caller.run(channel))
            stack.push_async_callback(_cancel, task)
        yield callers


async def _cancel(task: asyncio.Task[None]) -> None:
    # `asyncio.wait_for` of Python 3.11 can swallow a cancellation.
    while task.cancel():
        await asyncio.wait((task,), timeout=SILENCE_S)
