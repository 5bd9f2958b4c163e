"""Measures how quickly the web client responds and loads in the demo community, on a slow CPU."""

from __future__ import annotations

import asyncio
import json
import math
import os
import subprocess
import sys
import urllib.request
from collections import defaultdict
from collections.abc import Awaitable, Generator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from playwright.async_api import Browser, Page, async_playwright

from perf.scenarios.client.cold_load import CPU_SLOWDOWN, open_channel, throttle
from perf.scenarios.client.switching import ROW_PAIRS, measure_switching
from perf.support.harness import BenchmarkError, format_spread, free_port, median, progress
from perf.support.registry import Result, Scale, scenario
from tests.demo.content import COMMUNITY, MEMBER
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.harness import PASSWORD
from tests.support.paths import ROOT

SAMPLES_PER_ROUND = 4
MIN_LATENCY_SAMPLES = 100
"""Five samples lie above the p95, so that one or two pauses don't decide it."""
MIN_CPU_SAMPLES = 20
GOALS_MS = {"keystroke": 200, "switch": 150, "picker": 150, "menu": 200, "switcher": 200}
LOCALES = {"cold": "en-US", "cold_russian": "ru-RU"}
CHANNELS = "photos", "formatting", "alerts", "general"
TEXT = "Who is **in** tonight? "

MEASURE_JS = """([type, selector]) => {
  window.latency = new Promise((resolve, reject) => {
    setTimeout(reject, 30000, new Error(`${type} did not show ${selector}`));
    const start = (event) => {
      if (event.key === "Control") return;
      removeEventListener(type, start, true);
      const finish = () => resolve(performance.now() - event.timeStamp);
      const check = () => document.querySelector(selector)?.checkVisibility()
        ? scheduler.postTask(finish, { priority: "user-blocking" })
        : requestAnimationFrame(check);
      requestAnimationFrame(check);
    };
    addEventListener(type, start, true);
  });
}"""
"""Times the next input event, until the main thread has painted a frame that shows `selector`."""

IDLE_JS = """async () => {
  for (const _ of [1, 2]) await new Promise((done) => requestIdleCallback(done, { timeout: 2000 }));
}"""


@dataclass
class DemoServer:
    """A running `make demo`, as its busy member sees it."""

    port: int
    token: str = ""
    paths: dict[str, str] = field(default_factory=dict[str, str])

    def call(self, path: str, body: dict[str, str] | None = None) -> Any:
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.port}/api/v10{path}",
            None if body is None else json.dumps(body).encode(),
            {"Content-Type": "application/json"}
            | ({"Authorization": self.token} if self.token else {}),
        )
        with urllib.request.urlopen(request, timeout=30) as response:
            return json.loads(response.read() or "null")

    def log_in(self) -> None:
        """Log in and mark the channels as read, so that every round opens the same messages."""
        self.token = self.call("/auth/login", {"login": MEMBER, "password": PASSWORD})["token"]
        guilds = self.call("/users/@me/guilds")
        guild = next(one["id"] for one in guilds if one["name"] == COMMUNITY)
        for channel in self.call(f"/guilds/{guild}/channels"):
            if channel["name"] in CHANNELS:
                self.paths[channel["name"]] = f"/channels/{guild}/{channel['id']}"
                newest = f"/channels/{channel['id']}/messages/{channel['last_message_id']}"
                self.call(f"{newest}/ack", {})


@scenario(*(f"interactions.{kind}" for kind in (*LOCALES, *GOALS_MS, *ROW_PAIRS, "heap")))
def interactions(scale: Scale) -> list[Result]:
    """Time everyday actions and cold loads."""
    with _demo() as server:
        return asyncio.run(_measure(server, scale.rounds))


@contextmanager
def _demo() -> Generator[DemoServer]:
    server = DemoServer(free_port())
    command = [sys.executable, "-m", "tests.demo", "--busy", "--port", str(server.port)]
    env = os.environ | {"PYTHONPATH": str(ROOT)}
    with subprocess.Popen(command, cwd=ROOT, env=env, stdout=subprocess.PIPE, text=True) as process:
        try:
            if not any(f":{server.port}" in line for line in process.stdout or ()):
                raise BenchmarkError("the demo did not start")
            server.log_in()
            yield server
        finally:
            process.terminate()


async def _measure(server: DemoServer, rounds: int) -> list[Result]:
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        page = await _open_desktop(browser, server)
        results = await _interact(
            page, server, max(MIN_LATENCY_SAMPLES, rounds * SAMPLES_PER_ROUND)
        )
        await page.context.close()
        results += [await _cold_loads(browser, server, rounds, kind) for kind in LOCALES]
        results += await measure_switching(
            browser, max(MIN_CPU_SAMPLES, rounds * SAMPLES_PER_ROUND)
        )
        await browser.close()
    return results


def _summarize(kind: str, times: list[float]) -> Result:
    p95 = sorted(times)[math.ceil(0.95 * len(times)) - 1]
    # A slow first use would not show in the p95.
    text = f"{p95:.0f}; median {median(times):.0f}, first {times[0]:.0f}"
    goal = GOALS_MS[kind]
    progress(f"  {kind}: p95 {text} ms, of {' '.join(f'{ms:.0f}' for ms in times)}")
    return Result(f"interactions.{kind}", text, f"≤ {goal}", p95 <= goal)


async def _open_desktop(browser: Browser, server: DemoServer) -> Page:
    """Visit each channel once, and then throttle the CPU."""
    context = await browser.new_context(viewport={"width": 1440, "height": 900})
    stored = json.dumps(json.dumps(server.token))
    await context.add_init_script(f"localStorage.setItem('hearth.token', {stored})")
    page = await context.new_page()
    await page.goto(f"http://127.0.0.1:{server.port}{server.paths['general']}")
    for name in CHANNELS:
        await page.click(f'nav a[href="{server.paths[name]}"]:has-text("{name}")')
        await page.wait_for_selector(_messages(server.paths[name]))
    await page.evaluate("navigator.serviceWorker.ready.then(() => {})")
    devtools = await context.new_cdp_session(page)
    await devtools.send("Emulation.setCPUThrottlingRate", {"rate": CPU_SLOWDOWN})  # pyright: ignore[reportUnknownMemberType]
    return page


def _messages(path: str) -> str:
    return f'[data-timeline="{path.rsplit("/", 1)[1]}"] article'


async def _interact(page: Page, server: DemoServer, count: int) -> list[Result]:
    samples: dict[str, list[float]] = defaultdict(list)
    results: list[Result] = []

    def report(kind: str) -> None:
        results.append(_summarize(kind, samples[kind]))

    async def measure(kind: str, event: str, selector: str, action: Awaitable[None]) -> None:
        await page.evaluate(IDLE_JS)
        await page.evaluate(MEASURE_JS, [event, selector])
        await action
        samples[kind].append(await page.evaluate("window.latency"))

    async def measure_popup(kind: str, event: str, selector: str, action: Awaitable[None]) -> None:
        await measure(kind, event, selector, action)
        await page.keyboard.press("Escape")
        await page.wait_for_selector(selector, state="hidden")

    for name in CHANNELS * (count // len(CHANNELS)):
        path = server.paths[name]
        await page.hover(f'nav a[href="{path}"]:has-text("{name}")')
        await page.mouse.down()
        await measure("switch", "pointerup", _messages(path), page.mouse.up())
    report("switch")
    await page.focus("[data-composer]")
    for key in (TEXT * count)[: 2 * count]:
        await measure("keystroke", "keydown", "[data-composer]", page.keyboard.press(key))
    report("keystroke")
    for _ in range(count):
        await page.focus("[data-composer]")
        emoji = "[role=dialog] [data-tile]"
        await measure_popup("picker", "keydown", emoji, page.keyboard.press("Control+e"))
    report("picker")
    for _ in range(count):
        place = "dialog[open] [role=option]"
        await measure_popup("switcher", "keydown", place, page.keyboard.press("Control+k"))
    report("switcher")
    await page.locator("[data-timeline] article").last.hover(position={"x": 4, "y": 4})
    for _ in range(count):
        await measure_popup("menu", "pointerdown", "[role=menu]", page.mouse.down(button="right"))
        await page.mouse.up(button="right")
    report("menu")
    return results


async def _cold_loads(browser: Browser, server: DemoServer, rounds: int, kind: str) -> Result:
    times: list[float] = []
    async with throttle(server.port) as proxy:
        for _ in range(rounds + 1):
            took, _ = await open_channel(
                browser, proxy.url, server.paths["general"], server.token, LOCALES[kind]
            )
            times.append(took)
            progress(f"  cold load in {LOCALES[kind]}: {took:.0f} ms")
    # The first round warms up the server.
    text = format_spread(times[1:], 0)
    progress(f"  {kind}: {text} ms")
    return Result(f"interactions.{kind}", text, "", None)
