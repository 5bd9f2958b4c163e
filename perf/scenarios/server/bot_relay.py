"""Measures the delay and memory that `hearth bot run` adds."""

import asyncio
import tempfile
import time
from io import BytesIO
from pathlib import Path

import aiohttp

from perf.support import harness, seed
from perf.support.harness import format_spread, median
from perf.support.registry import Result, Scale, ratios, scenario
from tests.support.bot_relay import API, RunningRelay, running_relay
from tests.support.harness import Server

GOAL_MB = 60


async def _time_posts(http: aiohttp.ClientSession, gateway: str, url: str, count: int) -> float:
    """Return the median milliseconds from a request to both its response and its event."""
    delays: list[float] = []
    async with http.ws_connect(gateway) as socket:

        async def wait_for(event: str) -> None:
            while (await socket.receive_json(timeout=30)).get("t") != event:
                pass

        login = {
            "token": http.headers["Authorization"],
            "properties": {"os": "linux"},
            "intents": 512,
        }
        await socket.send_json({"op": 2, "d": login})
        await wait_for("READY")
        for _ in range(count):
            await asyncio.sleep(0.01)  # The message log batches writes that follow each other.
            start = time.perf_counter()
            await (await http.post(url, json={"content": "ping"}, raise_for_status=True)).read()
            await wait_for("MESSAGE_CREATE")
            delays.append(1000 * (time.perf_counter() - start))
    return median(delays)


async def _measure(
    origin: str, token: str, relay: RunningRelay, path: str, scale: Scale
) -> dict[str, list[float]]:
    direct = aiohttp.ClientSession(headers={"Authorization": f"Bot {token}"})
    async with direct, relay.client() as relayed:
        sides = {
            "direct": (direct, f"{origin}/gateway", origin + seed.API + path),
            "relayed": (relayed, "wss://gateway.discord.gg", API + path),
        }
        delays = {name: list[float]() for name in sides}
        for names in harness.rotate_order(scale.rounds, [*sides]):
            for name in names:
                delays[name].append(await _time_posts(*sides[name], scale.of(100, 10)))
        form = aiohttp.FormData()
        form.add_field("files[0]", BytesIO(bytes(scale.of(100, 5) * 10**6)), filename="big.bin")
        reply = await relayed.post(API + path, data=form, raise_for_status=True)
        link = (await reply.json())["attachments"][0]["url"].partition("/cdn/")[2]
        reply = await relayed.get(f"https://cdn.discordapp.com/{link}", raise_for_status=True)
        await reply.read()
    return delays


@scenario("relay.delay", "relay.memory")
def relay(scale: Scale) -> list[Result]:
    with tempfile.TemporaryDirectory() as directory:
        server = Server(Path(directory, "data")).start()
        try:
            guild, channel = server.guild("Home", server.create_user("ann").name)
            token, path = server.bot("bot", "ann", guild, 8).token, f"/channels/{channel}/messages"
            with running_relay(server.url, token) as running:
                delays = asyncio.run(_measure(server.url, token, running, path, scale))
                pids = running.process.pid, harness.descendants(running.process.pid)[-1]
                both, program = (harness.rss_bytes(pid, "VmHWM") for pid in pids)
                peak_mb = (both - program) / 1e6
        finally:
            server.stop()
    ratio = format_spread(ratios(delays["relayed"], delays["direct"]))
    added_ms = median(delays["relayed"]) - median(delays["direct"])
    return [
        Result("relay.delay", f"{ratio}, or {added_ms:.1f} ms more", "", None, delays),
        Result("relay.memory", f"{peak_mb:.0f}", f"< {GOAL_MB}", peak_mb < GOAL_MB),
    ]
