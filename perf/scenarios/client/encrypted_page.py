"""Measures how much longer a page of encrypted messages takes to open than a plain one."""

from __future__ import annotations

import asyncio
import tempfile
from functools import partial
from pathlib import Path

from playwright.async_api import Page, async_playwright

from perf.scenarios.client.cold_load import FIRST_RENDER_JS
from perf.support.harness import format_spread, median
from perf.support.registry import Result, Scale, scenario
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.e2e.e2ee import give_keys, open_conversation
from tests.support.harness import PASSWORD, Server

PAGE = 50
GOAL_MS = 150
SETTLE_S = 1.5

CLICK_JS = """async (id) => {
  const startedAt = performance.now();
  document.querySelector(`a[href$="/${id}"]`).click();
  while (!document.querySelector(`[data-timeline="${id}"] article`)) {
    await new Promise(requestAnimationFrame);
  }
  return performance.now() - startedAt;
}"""


@scenario("encrypted_page.click", "encrypted_page.load", rounds=9)
def encrypted_page(scale: Scale) -> list[Result]:
    """Open a DM with 50 messages in a new page, so that the worker has to start each time."""
    with tempfile.TemporaryDirectory(prefix="hearth-encrypted-") as directory:
        server = Server(Path(directory) / "data").start()
        try:
            return asyncio.run(_measure(server, scale.rounds))
        finally:
            server.stop()


async def _measure(server: Server, rounds: int) -> list[Result]:
    ann, bob, cem = await give_keys(
        partial(server.create_user, password=PASSWORD), "ann", "bob", "cem"
    )
    encrypted, plain = await open_conversation(ann, bob), await open_conversation(ann, cem)
    await ann.encrypt(encrypted)
    for number in range(PAGE):
        await bob.send(encrypted, f"Message **{number}**")
        await cem.client.post(f"/channels/{plain}/messages", {"content": f"Message **{number}**"})
    for member in (ann, bob, cem):
        await member.client.close()

    results: list[Result] = []
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        page = (await ann.open(browser, server, encrypted)).page
        for kind, open_dm in (("click", _click), ("load", _load)):
            extra = [
                await open_dm(page, server, encrypted) - await open_dm(page, server, plain)
                for _ in range(rounds)
            ]
            spread, is_met = format_spread(extra, 0), median(extra) <= GOAL_MS
            results.append(Result(f"encrypted_page.{kind}", spread, f"≤ {GOAL_MS}", is_met))
        await browser.close()
    return results


async def _click(page: Page, server: Server, channel: str) -> float:
    await page.goto(f"{server.url}/channels/@me")
    await page.locator(f'a[href$="/{channel}"]').first.wait_for()
    await asyncio.sleep(SETTLE_S)
    return await page.evaluate(CLICK_JS, channel)


async def _load(page: Page, server: Server, channel: str) -> float:
    await asyncio.sleep(SETTLE_S)
    await page.goto(f"{server.url}/channels/@me/{channel}", wait_until="commit")
    return await (await page.wait_for_function(FIRST_RENDER_JS, polling="raf")).json_value()
