"""Measures how long a slow phone with an empty cache takes to open a channel."""

from __future__ import annotations

import asyncio
import json
import math
from typing import Any

from playwright.async_api import Browser, async_playwright

from perf.scenarios.client.scrolling import write_messages
from perf.support import servers
from perf.support.harness import format_spread, median, progress
from perf.support.registry import Result, Scale, scenario, seed_guild
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.link.tcp import TcpProxy

RTT_S = 0.170
BITS_PER_S = 9_000_000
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


def throttle(port: int) -> TcpProxy:
    """Return a proxy that simulates a slow network, whose downloads share the bandwidth.

    Unlike Chromium's emulation, it also delays WebSockets and connection setup.
    """
    proxy = TcpProxy(port)
    proxy.up.delay_s = RTT_S / 2
    proxy.down.delay_s = RTT_S / 2
    proxy.down.rate = BITS_PER_S
    proxy.down.queue_s = math.inf
    return proxy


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
    async with throttle(port) as proxy, async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        waterfall: list[Any] = []
        for number in range(rounds):
            took, waterfall = await open_channel(browser, proxy.url, path, token)
            times.append(took)
            progress(f"  round {number + 1}: {took:.0f} ms")
        for name, start, end in waterfall:
            progress(f"    {start:5.0f} to {end:5.0f} ms  {name}")
        await browser.close()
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
