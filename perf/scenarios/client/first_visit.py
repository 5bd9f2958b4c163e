"""Measures what a first visit downloads: before it shows a channel, and until it is quiet."""

from __future__ import annotations

import asyncio
import json
import urllib.request

from playwright.async_api import async_playwright

from perf.support import servers
from perf.support.harness import BenchmarkError, Server, progress
from perf.support.registry import Result, Scale, scenario, seed_guild
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.e2e.traffic import (
    MAX_FIRST_VISIT_BYTES,
    MAX_FIRST_VISIT_REQUESTS,
    CountingProxy,
)

LOADED_SCRIPTS_JS = """() => document.querySelector("[data-timeline] [data-key]")
  && document.querySelector("main [role=textbox], main textarea")
  && performance.getEntriesByType("resource").map((one) => one.name)
    .filter((name) => name.endsWith(".js"))"""
"""Returns the scripts that have arrived in the first frame with messages and the composer."""


@scenario("load.js", "load.requests", "load.bytes", rounds=1)
def load(scale: Scale) -> list[Result]:
    """Open a channel in a new browser, and count its traffic."""
    seeded = seed_guild(1)
    with servers.hearth(seeded.data) as server:
        path = f"/channels/{seeded.guild}/{seeded.channels[0]}"
        _post(server, seeded.channels[0], seeded.owner_token)
        proxy = CountingProxy(server.port)
        scripts = asyncio.run(_open(proxy, path, seeded.owner_token))
        assets = f"http://{server.host}:{server.port}/assets/"
        names = [url.rpartition("/")[2] for url in scripts]
        sizes = {name: _gzip_bytes(assets + name) for name in names}
    for name, size in sizes.items():
        progress(f"  {name}: {size / 1000:.1f} KB")
    total = sum(sizes.values()) / 1000
    requests = len(proxy.paths)
    return [
        Result("load.js", f"{total:.1f}", "", None, {"bytes": sizes}),
        Result(
            "load.requests",
            f"{requests}",
            f"≤ {MAX_FIRST_VISIT_REQUESTS}",
            requests <= MAX_FIRST_VISIT_REQUESTS,
        ),
        Result(
            "load.bytes",
            f"{proxy.bytes // 1000}",
            f"≤ {MAX_FIRST_VISIT_BYTES // 1000}",
            proxy.bytes <= MAX_FIRST_VISIT_BYTES,
        ),
    ]


def _post(server: Server, channel_id: int, token: str) -> None:
    request = urllib.request.Request(
        f"http://{server.host}:{server.port}/api/v10/channels/{channel_id}/messages",
        json.dumps({"content": "The kiln is at 900 degrees now."}).encode(),
        {"Authorization": token, "Content-Type": "application/json"},
    )
    urllib.request.urlopen(request, timeout=30).close()


async def _open(proxy: CountingProxy, path: str, token: str) -> list[str]:
    """Return the URLs of the scripts that the channel needed."""
    kept = [{"name": "hearth.token", "value": json.dumps(token)}]
    async with proxy, async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        context = await browser.new_context(
            storage_state={"origins": [{"origin": proxy.url, "localStorage": kept}]},  # pyright: ignore[reportArgumentType]
            viewport={"width": 1440, "height": 900},
        )
        page = await context.new_page()
        await page.goto(proxy.url + path)
        found = await page.wait_for_function(LOADED_SCRIPTS_JS)
        scripts: list[str] = await found.json_value()
        await proxy.wait_until_quiet(page)
        await browser.close()
    return scripts


def _gzip_bytes(url: str) -> int:
    """Return the size of a script as the server sends it with gzip."""
    request = urllib.request.Request(url, headers={"Accept-Encoding": "gzip"})
    with urllib.request.urlopen(request, timeout=30) as reply:
        if reply.headers["Content-Encoding"] != "gzip":
            raise BenchmarkError(f"{url} is not compressed")
        return len(reply.read())
