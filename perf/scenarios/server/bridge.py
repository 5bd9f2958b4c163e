"""Measures how long messages take to cross the Discord bridge."""

import asyncio
import math
import re
import tempfile
import time
from contextlib import AsyncExitStack
from pathlib import Path

from perf.support import harness
from perf.support.registry import Result, Scale, Values, scenario
from tests.support.harness import Client, Server
from tests.support.integration.bridge import eventually, followed, running_discord, say
from tests.support.integration.discord_import import history

GOALS_MS = 10_000, 2000
AUTHORS = 5
WEBHOOK_WINDOW_S = 2.0
KEYS = "bridge.outbound", "bridge.inbound"


async def _time_crossings(
    senders: list[Client], receiver: Client, channel_id: int, count: int
) -> Values:
    """Post once a second, and return the milliseconds until each post's event on the other side."""
    texts = [f"{senders[0].name}-{number}." for number in range(count)]
    pattern = re.compile(rf"{senders[0].name}-[0-9]+\.")
    delays_ms: Values = []
    start = time.perf_counter()

    async def post() -> None:
        for second, text in enumerate(texts):
            await asyncio.sleep(start + second - time.perf_counter())
            await say(senders[second % len(senders)], channel_id, text)

    async def receive() -> None:
        while len(delays_ms) < count:
            for _ in pattern.findall((await receiver.event("MESSAGE_CREATE"))["content"]):
                delays_ms.append(1000 * (time.perf_counter() - start - len(delays_ms)))

    await asyncio.gather(post(), receive())
    for client in senders[0], receiver:
        stored = [message["content"] for message in await history(client, channel_id)]
        if pattern.findall(" ".join(stored)) != texts:
            raise harness.BenchmarkError("a message is missing, doubled or out of order")
    return delays_ms


def _add_authors(stack: AsyncExitStack, server: Server, guild_id: int) -> list[Client]:
    authors = [server.create_user(f"author{number}") for number in range(1, AUTHORS)]
    for author in authors:
        stack.push_async_callback(author.close)
        server.join(guild_id, author.name)
    return authors


async def _measure(directory: Path, count: int) -> tuple[Values, Values]:
    with running_discord(directory) as (discord, front):
        front.window_s = WEBHOOK_WINDOW_S
        server = Server(directory / "data", **front.settings()).start()
        try:
            async with followed(discord, front, server) as move:
                await move.claim()  # Each post of a claimed member costs one more request.
                await move.pick()
                await eventually(move.status, lambda status: status["connected"])
                await asyncio.gather(move.bob.connect(), move.dan.connect())
                async with AsyncExitStack() as stack:
                    here = [move.bob, *_add_authors(stack, server, move.guild)]
                    there = [move.dan, *_add_authors(stack, discord, move.guild)]
                    return await asyncio.gather(
                        _time_crossings(here, move.dan, move.text, count),
                        _time_crossings(there, move.bob, move.text, count),
                    )
        finally:
            server.stop()


@scenario(*KEYS, rounds=1)
def bridge(scale: Scale) -> list[Result]:
    harness.BUILD.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=harness.BUILD) as directory:
        directions = asyncio.run(_measure(Path(directory), scale.of(150, 5) * scale.rounds))
    results: list[Result] = []
    for key, goal_ms, delays_ms in zip(KEYS, GOALS_MS, directions, strict=True):
        p95 = sorted(delays_ms)[math.ceil(0.95 * len(delays_ms)) - 1]
        detail = {"median_ms": harness.median(delays_ms), "max_ms": max(delays_ms)}
        results.append(Result(key, f"{p95:.0f}", f"< {goal_ms}", p95 < goal_ms, detail))
    return results
