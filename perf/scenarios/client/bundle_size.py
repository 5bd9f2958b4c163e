"""Measures the JavaScript that the web client loads before it shows a channel."""

from __future__ import annotations

import asyncio
import json
import urllib.request

from playwright.async_api import async_playwright

from perf.support import servers
from perf.support.harness import BenchmarkError, Server, progress
from perf.support.registry import Result, Scale, scenario, seed_guild
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS

GOAL_KB = 150

LOADED_SCRIPTS_JS = """() => document.querySelector("[data-timeline] [data-key]")
  && document.querySelector("main [role=textbox], main textarea")
  && performance.getEntriesByType("resource").map((one) => one.name)
    .filter((name) => name.endsWith(".js"))"""
"""Returns the scripts that have arrived in the first frame with messages and the composer."""


@scenario("load.js", rounds=1)
def load(scale: Scale) -> list[Result]:
    """Open a channel in a new browser, and add up the gzip sizes of the scripts."""
    seeded = seed_guild(1)
    with servers.hearth(seeded.data) as server:
        path = f"/channels/{seeded.guild}/{seeded.channels[0]}"
        _post(server, seeded.channels[0], seeded.owner_token)
        scripts = asyncio.run(
            _open(f"http://{server.host}:{server.port}", path, seeded.owner_token)
        )
        sizes = {url.rsplit("/", 1)[1]: _gzip_bytes(url) for url in scripts}
    for name, size in sizes.items():
        progress(f"  {name}: {size / 1000:.1f} KB")
    total = sum(sizes.values()) / 1000
    result = f"{total:.1f}; {len(sizes)} files"
    return [Result("load.js", result, f"≤ {GOAL_KB}", total <= GOAL_KB, {"bytes": sizes})]


def _post(server: Server, channel_id: int, token: str) -> None:
    request = urllib.request.Request(
        f"http://{server.host}:{server.port}/api/v10/channels/{channel_id}/messages",
        json.dumps({"content": "The kiln is at 900 degrees now."}).encode(),
        {"Authorization": token, "Content-Type": "application/json"},
    )
    urllib.request.urlopen(request, timeout=30).close()


async def _open(address: str, path: str, token: str) -> list[str]:
    """Return the URLs of the scripts that the channel needed."""
    kept = [{"name": "hearth.token", "value": json.dumps(token)}]
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        context = await browser.new_context(
            storage_state={"origins": [{"origin": address, "localStorage": kept}]},  # pyright: ignore[reportArgumentType]
            viewport={"width": 1440, "height": 900},
        )
        page = await context.new_page()
        await page.goto(address + path)
        found = await page.wait_for_function(LOADED_SCRIPTS_JS)
        scripts: list[str] = await found.json_value()
        await browser.close()
    return scripts


def _gzip_bytes(url: str) -> int:
    """Return the size of a script as the server sends it with gzip."""
    request = urllib.request.Request(url, headers={"Accept-Encoding": "gzip"})
    with urllib.request.urlopen(request, timeout=30) as reply:
        if reply.headers["Content-Encoding"] != "gzip":
            raise BenchmarkError(f"{url} is not compressed")
        return len(reply.read())
