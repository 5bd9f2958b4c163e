"""Measures how long messages take to cross the Discord bridge."""

import asyncio
import math
import tempfile
import time
from pathlib import Path

from perf.support import harness
from perf.support.registry import Result, Scale, Values, scenario
from tests.support.harness import Client, Server
from tests.support.integration.bridge import eventually, followed, running_discord, say
from tests.support.integration.discord_import import history

GOAL_MS = 2000
WEBHOOK_WINDOW_S = 2.0
KEYS = "bridge.outbound", "bridge.inbound"


async def _time_crossings(sender: Client, receiver: Client, channel_id: int, count: int) -> Values:
    """Post once a second, and return the milliseconds until each post's event on the other side."""
    texts = [f"{sender.name} says {number}" for number in range(count)]
    delays_ms: Values = []
    start = time.perf_counter()

    async def post() -> None:
        for second, text in enumerate(texts):
            await asyncio.sleep(start + second - time.perf_counter())
            await say(sender, channel_id, text)

    async def receive() -> None:
        for second, text in enumerate(texts):
            while (await receiver.event("MESSAGE_CREATE"))["content"] != text:
                pass
            delays_ms.append(1000 * (time.perf_counter() - start - second))

    await asyncio.gather(post(), receive())
    for client in sender, receiver:
        stored = [message["content"] for message in await history(client, channel_id)]
        if [text for text in stored if text in texts] != texts:
            raise harness.BenchmarkError("a message is missing, doubled or out of order")
    return delays_ms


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
                return await asyncio.gather(
                    _time_crossings(move.bob, move.dan, move.text, count),
                    _time_crossings(move.dan, move.bob, move.text, count),
                )
        finally:
            server.stop()


@scenario(*KEYS, rounds=1)
def bridge(scale: Scale) -> list[Result]:
    harness.BUILD.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=harness.BUILD) as directory:
        directions = asyncio.run(_measure(Path(directory), scale.of(60, 5) * scale.rounds))
    results: list[Result] = []
    for key, delays_ms in zip(KEYS, directions, strict=True):
        p95 = sorted(delays_ms)[math.ceil(0.95 * len(delays_ms)) - 1]
        detail = {"median_ms": harness.median(delays_ms), "max_ms": max(delays_ms)}
        results.append(Result(key, f"{p95:.0f}", f"< {GOAL_MS}", p95 < GOAL_MS, detail))
    return results
