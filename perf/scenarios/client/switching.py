"""Measures whether channel switches cost more among many channels, and whether they leak memory."""

from __future__ import annotations

import asyncio
import json
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from playwright.async_api import Browser, Page

from perf.support.harness import median, progress
from perf.support.registry import Result
from tests.support.harness import Server

FEW_CHANNELS, MANY_CHANNELS = 5, 500
FEW_SWITCHES, MANY_SWITCHES = 50, 500
MESSAGES_PER_CHANNEL = 10
GOAL_RATIO = 1.2
SETTLE_S = 1.5
"""A switch's cost includes the work that it defers, such as the offline copy."""
ROW_PAIRS = {"scale": (0, 1), "scale_adjacent": (1, 2)}
"""The channels to alternate between. The first pair is at opposite ends of the list."""

SWITCH_JS = """async (id) => {
  (window.links[id] ??= document.querySelector(`[data-place="${id}"] a`)).click();
  const deadline = performance.now() + 30000;
  do {
    await new Promise(requestAnimationFrame);
    if (performance.now() > deadline) throw new Error(`channel ${id} did not open`);
  } while (!window.main.querySelector(`[data-timeline="${id}"] article`));
}"""


@dataclass
class Reader:
    """The page of a user who has one community."""

    page: Page
    devtools: Any
    channels: list[str]

    async def switch(self, index: int) -> None:
        await self.page.evaluate(SWITCH_JS, self.channels[index % len(self.channels)])

    async def cpu_ms(self) -> float:
        metrics = (await self.devtools.send("Performance.getMetrics"))["metrics"]
        return 1000 * next(item["value"] for item in metrics if item["name"] == "TaskDuration")

    async def time_switch(self, index: int) -> float:
        before = await self.cpu_ms()
        await self.switch(index)
        await asyncio.sleep(SETTLE_S)
        return await self.cpu_ms() - before

    async def heap_mb(self) -> float:
        await asyncio.sleep(SETTLE_S)
        await self.devtools.send("HeapProfiler.collectGarbage")
        return (await self.devtools.send("Runtime.getHeapUsage"))["usedSize"] / 1e6


async def measure_switching(browser: Browser, samples: int) -> list[Result]:
    """Return the ratios of CPU time and heap size."""
    with tempfile.TemporaryDirectory(prefix="hearth-switching-") as directory:
        server = Server(Path(directory) / "data").start()
        try:
            few = await open_community(browser, server, FEW_CHANNELS)
            many = await open_community(browser, server, MANY_CHANNELS)
            results = [await _compare_cpu(few, many, samples, kind) for kind in ROW_PAIRS]
            results.append(await _compare_heap(many))
            for reader in (few, many):
                await reader.page.context.close()
            return results
        finally:
            server.stop()


async def open_community(browser: Browser, server: Server, channel_count: int) -> Reader:
    """Create a user with a community, and open it."""
    owner = server.create_user(f"owner{channel_count}")
    guild, general = server.guild("Den", owner.name)
    channels = [str(general)]
    path = f"/guilds/{guild}/channels"
    for number in range(len((await owner.get(path)).body), channel_count):
        created = await owner.post(path, {"name": f"room-{number}"})
        channels.append(created.body["id"])
    for channel in channels:
        bodies = [{"content": f"Message **{number}**"} for number in range(MESSAGES_PER_CHANNEL)]
        await asyncio.gather(
            *(owner.post(f"/channels/{channel}/messages", body) for body in bodies)
        )
    await owner.close()
    context = await browser.new_context(
        viewport={"width": 1440, "height": 900}, service_workers="block"
    )
    stored = json.dumps(json.dumps(owner.token))
    await context.add_init_script(f"localStorage.setItem('hearth.token', {stored})")
    page = await context.new_page()
    await page.goto(f"{server.url}/channels/{guild}/{general}")
    await page.locator(f'[data-place="{channels[-1]}"]').wait_for(state="attached")
    # Searching the whole document for these would itself take longer among more channels.
    await page.evaluate("() => { window.links = {}; window.main = document.querySelector('main') }")
    devtools: Any = await context.new_cdp_session(page)
    await devtools.send("Performance.enable", {"timeDomain": "threadTicks"})
    return Reader(page, devtools, channels)


async def _compare_cpu(few: Reader, many: Reader, samples: int, kind: str) -> Result:
    warm_up, rows = 4, ROW_PAIRS[kind]
    pairs = [
        (await few.time_switch(rows[turn % 2]), await many.time_switch(rows[turn % 2]))
        for turn in range(warm_up + samples)
    ][warm_up:]
    return _ratio(kind, median([ms for ms, _ in pairs]), median([ms for _, ms in pairs]), "ms")


async def _compare_heap(reader: Reader) -> Result:
    sizes: list[float] = []
    for count in range(1, MANY_SWITCHES + 1):
        await reader.switch(count)
        if count in (FEW_SWITCHES, MANY_SWITCHES):
            sizes.append(await reader.heap_mb())
    return _ratio("heap", sizes[0], sizes[1], "MB")


def _ratio(kind: str, base: float, value: float, unit: str) -> Result:
    text = f"{value / base:.2f}; {value:.1f} against {base:.1f} {unit}"
    progress(f"  {kind}: {text}")
    return Result(f"interactions.{kind}", text, f"≤ {GOAL_RATIO}", value / base <= GOAL_RATIO)
