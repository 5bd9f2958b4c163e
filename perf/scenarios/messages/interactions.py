"""Measures the round trip from a button click to the bot and back to the user."""

from __future__ import annotations

import asyncio
import gc
import json
import os
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import aiohttp

from perf.support import harness, seed, servers
from perf.support.harness import BenchmarkError, Server, format_spread, median, progress
from perf.support.registry import Result, Scale, Values, scenario, seed_guild

CLICKS_PER_S = 200
USERS = 20
MAX_MS = 25
MESSAGE_EVENTS = ("MESSAGE_CREATE", "MESSAGE_UPDATE")

Json = dict[str, Any]

CALLBACKS: dict[str, Json] = {
    "click": {"type": 4, "data": {}},
    "click.update": {"type": 7, "data": {}},
    "click.ephemeral": {"type": 4, "data": {"flags": 64}},
}
"""The bot's callback for each metric. Its content is the interaction ID."""


class ClickBenchmark:
    """Users who press buttons, and a bot that answers at once. All of them listen."""

    def __init__(self, http: aiohttp.ClientSession, made: seed.SeededGuild) -> None:
        self.http, self.made = http, made
        self.bot = f"Bot {made.bot_token}"
        self.people = made.tokens.read_text().split()[:USERS]
        self.requests: list[Json] = []
        self.tasks: set[asyncio.Task[Any]] = set()
        self.failures: list[BaseException] = []
        self.answer: Json = {}
        self.clicked: dict[str, float] = {}
        """The time of each click, by nonce."""
        self.nonces: dict[tuple[str, str], str] = {}
        """The nonce of each interaction, by user and ID."""
        self.delays_ms: Values = []
        self.heard = asyncio.Event()

    def start(self, work: Any) -> None:
        def ended(task: asyncio.Task[Any]) -> None:
            self.tasks.discard(task)
            if not task.cancelled() and (error := task.exception()):
                self.failures.append(error)

        task = asyncio.create_task(work)
        self.tasks.add(task)
        task.add_done_callback(ended)

    async def post(self, path: str, token: str, body: Json) -> Any:
        headers = {"Authorization": token}
        async with self.http.post(seed.API + path, json=body, headers=headers) as response:
            if response.status > 204:
                raise BenchmarkError(f"status {response.status}: {await response.text()}")
            return await response.json() if response.status == 200 else None

    async def listen(self, token: str, hear: Callable[[str, str, Json], None]) -> None:
        socket = await self.http.ws_connect("/gateway?v=10&encoding=json")
        await socket.send_json({"op": 2, "d": {"token": token, "properties": {}, "intents": 0}})
        while (await socket.receive_json()).get("t") != "READY":
            pass

        async def read() -> None:
            async for frame in socket:
                event = json.loads(frame.data)
                hear(token, event.get("t"), event.get("d"))

        async def beat() -> None:
            while True:
                await socket.send_json({"op": 1, "d": None})
                await asyncio.sleep(20)

        self.start(read())
        self.start(beat())

    async def open(self) -> None:
        """Connect everyone, and post one button for each user in a channel of their own."""
        await self.listen(self.made.bot_token, self.bot_hears)
        button = {"type": 2, "style": 1, "label": "Go", "custom_id": "go"}
        body = {"components": [{"type": 1, "components": [button]}]}
        for token, channel in zip(self.people, self.made.channels, strict=True):
            await self.listen(token, self.person_hears)
            message = await self.post(f"/channels/{channel}/messages", self.bot, body)
            place = {"application_id": message["author"]["id"], "message_id": message["id"]}
            data = {"component_type": 2, "custom_id": "go"}
            click = {"type": 3, "channel_id": channel, "locale": "en-US", "data": data}
            self.requests.append(click | place)

    def bot_hears(self, token: str, name: str, d: Json) -> None:
        if name == "INTERACTION_CREATE":
            body = self.answer | {"data": self.answer["data"] | {"content": d["id"]}}
            self.start(self.post(f"/interactions/{d['id']}/{d['token']}/callback", self.bot, body))

    def person_hears(self, token: str, name: str, d: Json) -> None:
        if name == "INTERACTION_CREATE":
            self.nonces[token, d["id"]] = d["nonce"]
        elif name in MESSAGE_EVENTS and (nonce := self.nonces.pop((token, d["content"]), None)):
            self.delays_ms.append((time.perf_counter() - self.clicked.pop(nonce)) * 1000)
            self.heard.set()

    async def p99_ms(self, answer: Json, seconds: int) -> float:
        """Click at a fixed pace, whether or not earlier clicks have their answers."""
        self.answer, self.delays_ms, begun = answer, [], time.perf_counter()
        for i in range(seconds * CLICKS_PER_S):
            await asyncio.sleep(begun + i / CLICKS_PER_S - time.perf_counter())
            self.clicked[str(i)] = time.perf_counter()
            body = self.requests[i % USERS] | {"nonce": str(i)}
            self.start(self.post("/interactions", self.people[i % USERS], body))
        with suppress(TimeoutError):
            while self.clicked:
                self.heard.clear()
                await asyncio.wait_for(self.heard.wait(), 10)
        if self.clicked or self.failures:
            raise BenchmarkError(f"{len(self.clicked)} clicks have no answer: {self.failures[:1]}")
        return sorted(self.delays_ms)[int(len(self.delays_ms) * 0.99)]


async def _measure(server: Server, made: seed.SeededGuild, scale: Scale) -> dict[str, Values]:
    found: dict[str, Values] = {key: [] for key in CALLBACKS}
    connector = aiohttp.TCPConnector(limit=0)
    async with aiohttp.ClientSession(
        f"http://127.0.0.1:{server.port}", connector=connector
    ) as http:
        clicks = ClickBenchmark(http, made)
        try:
            await clicks.open()
            await clicks.p99_ms(CALLBACKS["click"], 1)
            gc.freeze()  # Pauses of this process would count as the server's.
            for i, order in enumerate(harness.rotate_order(scale.rounds, list(CALLBACKS))):
                for key in order:
                    before_ns = server.cpu_ns()
                    found[key].append(await clicks.p99_ms(CALLBACKS[key], scale.of(10, 1)))
                    cpu_us = (server.cpu_ns() - before_ns) / 1000 / len(clicks.delays_ms)
                    progress(
                        f"  round {i + 1}, {key}: {found[key][-1]:.1f} ms, {cpu_us:.0f} µs CPU"
                    )
        finally:
            gc.unfreeze()
            for task in clicks.tasks:
                task.cancel()
            await asyncio.gather(*clicks.tasks, return_exceptions=True)
    return found


@scenario(*CALLBACKS)
def click(scale: Scale) -> list[Result]:
    seeded = seed_guild(USERS, USERS, private=True)
    with servers.hearth(seeded.data) as server:
        os.sched_setaffinity(0, {harness.LOAD_CORE})
        try:
            found = asyncio.run(_measure(server, seeded, scale))
        finally:
            os.sched_setaffinity(0, harness.CORES)
    return [
        Result(key, format_spread(item, 1), f"< {MAX_MS}", median(item) < MAX_MS, {"p99_ms": item})
        for key, item in found.items()
    ]
