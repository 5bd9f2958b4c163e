"""Measures how long a slow phone with an empty cache takes to open a channel."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Awaitable, Callable
from typing import Any

from playwright.async_api import Browser, async_playwright

from perf.scenarios.client.scrolling import write_messages
from perf.support import servers
from perf.support.harness import format_spread, median, progress
from perf.support.registry import Result, Scale, scenario, seed_guild
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS

RTT_S = 0.170
BYTES_PER_S = 9_000_000 / 8
CPU_SLOWDOWN = 4
GOAL_MS = 2000

FIRST_RENDER_JS = """() => {
  const rows = [...document.querySelectorAll("[data-timeline] [data-key]")];
  const seen = rows.some((row) => row.getBoundingClientRect().bottom > 0 && row.innerText.trim());
  return seen && document.querySelector("[data-composer]") && performance.now();
}"""
"""Returns the milliseconds since the navigation, in the first frame with messages and composer."""

WATERFALL_JS = """() => performance.getEntriesByType("resource").map((one) =>
  [one.name.replace(location.origin, "").slice(0, 60), one.startTime, one.responseEnd])"""


class ThrottlingProxy:
    """A local proxy that simulates a slow network.

    Unlike Chromium's emulation, it also delays WebSockets and connection setup.
    """

    def __init__(self, port: int) -> None:
        self._port = port
        self._free_at = 0.0
        self._tasks: set[asyncio.Task[None]] = set()

    async def accept(self, down: asyncio.StreamReader, up: asyncio.StreamWriter) -> None:
        """Carry one connection in both directions."""
        # The handshake of TCP takes one round trip before the first byte.
        await asyncio.sleep(RTT_S)
        reader, writer = await asyncio.open_connection("127.0.0.1", self._port)
        for work in (self._carry(down, writer, False), self._carry(reader, up, True)):
            task = asyncio.create_task(work)
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

    async def _carry(
        self, source: asyncio.StreamReader, target: asyncio.StreamWriter, shared: bool
    ) -> None:
        """Deliver each piece after half a round trip. Downloads share the bandwidth."""
        loop = asyncio.get_running_loop()
        waiting: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()

        async def deliver() -> None:
            while True:
                at, data = await waiting.get()
                await asyncio.sleep(at - loop.time())
                if not data:
                    target.close()
                    return
                target.write(data)

        delivery = asyncio.create_task(deliver())
        try:
            while data := await source.read(8192):
                now = loop.time()
                if shared:
                    self._free_at = max(now, self._free_at) + len(data) / BYTES_PER_S
                waiting.put_nowait(((self._free_at if shared else now) + RTT_S / 2, data))
        except ConnectionError:
            pass
        waiting.put_nowait((loop.time() + RTT_S / 2, b""))
        await delivery


@scenario("load.cold")
def cold(scale: Scale) -> list[Result]:
    """Open a channel on a slow network and CPU, logged in and with an empty cache."""
    seeded = seed_guild(50, 20)
    asyncio.run(write_messages(seeded.data, seeded.channels[0], seeded.users[0], 200))
    with servers.hearth(seeded.data) as server:
        path = f"/channels/{seeded.guild}/{seeded.channels[0]}"
        times = asyncio.run(_rounds(scale.rounds, server.port, path, seeded.owner_token))
    typical = median(times)
    return [Result("load.cold", format_spread(times, 0), f"< {GOAL_MS}", typical < GOAL_MS)]


async def _rounds(rounds: int, port: int, path: str, token: str) -> list[float]:
    times: list[float] = []
    link = ThrottlingProxy(port)
    accept: Callable[..., Awaitable[None]] = link.accept
    proxy = await asyncio.start_server(accept, "127.0.0.1", 0)
    address = f"http://127.0.0.1:{proxy.sockets[0].getsockname()[1]}"
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        waterfall: list[Any] = []
        for number in range(rounds):
            took, waterfall = await open_channel(browser, address, path, token)
            times.append(took)
            progress(f"  round {number + 1}: {took:.0f} ms")
        for name, start, end in waterfall:
            progress(f"    {start:5.0f} to {end:5.0f} ms  {name}")
        await browser.close()
    proxy.close()
    return times


async def open_channel(
    browser: Browser, address: str, path: str, token: str, locale: str = "en-US"
) -> tuple[float, list[Any]]:
    """Return the milliseconds until the channel is readable, and the requests before that."""
    kept = [{"name": "hearth.token", "value": json.dumps(token)}]
    context = await browser.new_context(
        storage_state={"origins": [{"origin": address, "localStorage": kept}]},  # pyright: ignore[reportArgumentType]
        viewport={"width": 412, "height": 915},
        locale=locale,
    )
    page = await context.new_page()
    devtools = await context.new_cdp_session(page)
    await devtools.send("Emulation.setCPUThrottlingRate", {"rate": CPU_SLOWDOWN})  # pyright: ignore[reportUnknownMemberType]
    await page.goto(address + path, wait_until="commit")
    found = await page.wait_for_function(FIRST_RENDER_JS, polling="raf", timeout=60_000)
    took: float = await found.json_value()
    waterfall: list[Any] = await page.evaluate(WATERFALL_JS)
    await context.close()
    return took, waterfall
