"""Measures the command picker in a guild with 100 bots of 100 commands each."""

from __future__ import annotations

import asyncio
import json
import statistics
from typing import Any

from playwright.async_api import Page, async_playwright

from perf.support import seed, servers
from perf.support.harness import BenchmarkError, progress
from perf.support.registry import Result, Scale, scenario, seed_guild
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.harness import Client, Server

GOAL_MS = 50
COMMANDS = 100

TIME_PICKER_JS = """() => {
  window.shown = new Promise((done) => addEventListener("keydown", ({ timeStamp }) => {
    const look = () => document.querySelector("[role=option]")
      ? setTimeout(() => done(performance.now() - timeStamp))
      : requestAnimationFrame(look);
    requestAnimationFrame(look);
  }, { once: true, capture: true }));
}"""
"""Lets `shown` be the time from the next key until a frame with commands is drawn."""

INDEX_REQUEST_JS = """() => performance.getEntriesByType("resource")
  .filter((one) => one.name.includes("command-index"))
  .map((one) => [one.duration, one.decodedBodySize]).at(-1)"""


@scenario("picker.open", "picker.index", "picker.ready")
def picker(scale: Scale) -> list[Result]:
    """Open the picker as an ordinary member, and compare the size of READY."""
    seeded = seed_guild(1)
    with servers.hearth(seeded.data) as running:
        return asyncio.run(_measure(Server(seeded.data, port=running.port), seeded, scale))


async def _measure(server: Server, made: seed.SeededGuild, scale: Scale) -> list[Result]:
    member = server.create_user("member")
    server.join(made.guild, "member")
    bots = [server.bot(f"helper{n}", "owner", made.guild) for n in range(scale.of(100, 3))]
    before = await _ready_bytes(member)
    progress(f"  registering {len(bots) * COMMANDS} commands")
    for bot in bots:
        response = await bot.put(f"/applications/{bot.id}/commands", _commands(bot.name))
        await bot.close()
        if response.status != 200:
            raise BenchmarkError(f"the commands were refused: {response.body}")
    grown = await _ready_bytes(member) - before
    kept = [{"name": "hearth.token", "value": json.dumps(member.token)}]
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        context = await browser.new_context(
            storage_state={"origins": [{"origin": server.url, "localStorage": kept}]},  # pyright: ignore[reportArgumentType]
            viewport={"width": 1440, "height": 900},
            service_workers="block",
        )
        page = await context.new_page()
        loads: list[list[float]] = []
        for _ in range(2):  # The server renders the lists for the first member only.
            await page.goto(f"{server.url}/channels/{made.guild}/{made.channels[0]}")
            while (load := await page.evaluate(INDEX_REQUEST_JS)) is None:  # noqa: ASYNC110
                await asyncio.sleep(0.2)
            loads.append(load)
        times = [await _open(page) for _ in range(scale.of(20, 2))]
        await browser.close()
    middle, worst = statistics.median(times), max(times)
    (first_ms, _), (later_ms, size) = loads
    index = f"{later_ms:.0f}; {first_ms:.0f} after a start; {size / 1e6:.1f} MB"
    opened = f"{middle:.0f}; at most {worst:.0f}"
    return [
        Result("picker.open", opened, f"< {GOAL_MS}", middle < GOAL_MS, {"ms": times}),
        Result("picker.index", index, "", None),
        Result("picker.ready", str(grown), "0", grown <= 0),
    ]


def _commands(bot: str) -> list[dict[str, Any]]:
    options = [
        {"type": 6, "name": "member", "description": "The member to look at", "required": True},
        {"type": 3, "name": "reason", "description": "A note for the log"},
    ]
    return [
        {
            "name": f"{bot}-task{n}",
            "description": f"Do task number {n} for a member of this community",
            "options": options[: n % 3],
            "default_member_permissions": "8192" if n % 5 == 0 else None,
        }
        for n in range(COMMANDS)
    ]


async def _ready_bytes(member: Client) -> int:
    """Return the size of READY without the list of the member's sessions."""
    gateway = await member.connect()
    ready = next(data for _, name, data in gateway.dispatches if name == "READY")
    await member.close()
    return len(json.dumps(ready | {"sessions": None}))


async def _open(page: Page) -> float:
    """Return the milliseconds from the key `/` to the list."""
    await page.locator("[data-composer]").fill("")
    await asyncio.sleep(0.5)
    await page.evaluate(TIME_PICKER_JS)
    await page.keyboard.press("/")
    return await page.evaluate("shown")
