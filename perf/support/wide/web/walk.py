"""Opens each screen of the web client, and reads the page's CPU time from a Chromium trace."""

import asyncio
import json
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from playwright.async_api import Browser, Error, Page, async_playwright

from perf.support.harness import BenchmarkError
from perf.support.wide.rows import SIZES, Cost, Row, Run
from perf.support.wide.web.data import Account, fill
from perf.support.wide.web.screens import CHANNEL, SCREENS
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS, store_token_js
from tests.support.harness import Server

QUICK_SCREENS = "page friends", "panel pins", "dialog forward"
CATEGORIES = ["blink.user_timing", "disabled-by-default-devtools.timeline"]

Event = dict[str, Any]


def measure_screens(run: Run) -> list[Row]:
    """Return the cost of each selected screen, at both sizes."""
    names = [name for name in (QUICK_SCREENS if run.quick else SCREENS) if run.selects(name)]
    if not names:
        return []
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="hearth-wide-")))
        servers: dict[int, Server] = {}
        for size in SIZES:
            servers[size] = Server(folder / f"data{size}").start()
            stack.callback(servers[size].stop)
        costs = dict(_read_costs(asyncio.run(_trace(servers, names, run.seed))))
    return [Row(name, *(costs[f"{size} {name}"] for size in SIZES)) for name in names]


async def _trace(servers: dict[int, Server], names: list[str], seed: int) -> list[Event]:
    """Walk through the screens at both sizes at once, since each page mostly waits."""
    accounts = {size: await fill(server, size, seed) for size, server in servers.items()}
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        pages = {size: await _open(browser, servers[size], accounts[size]) for size in SIZES}
        await browser.start_tracing(categories=CATEGORIES)
        await asyncio.gather(*(_walk(pages[size], size, accounts[size], names) for size in SIZES))
        trace = await browser.stop_tracing()
        await browser.close()
    return json.loads(trace)["traceEvents"]


async def _open(browser: Browser, server: Server, account: Account) -> Page:
    context = await browser.new_context(
        viewport={"width": 1440, "height": 900}, service_workers="block", reduced_motion="reduce"
    )
    await context.add_init_script(store_token_js(account.token))
    await context.add_init_script(path=Path(__file__).with_name("probe.js"))
    page = await context.new_page()
    await page.goto(server.url + CHANNEL.argument.format_map(account.ids))
    await page.wait_for_selector("[data-timeline] article")
    await page.wait_for_load_state("networkidle")
    return page


async def _walk(page: Page, size: int, account: Account, names: list[str]) -> None:
    for name in names:
        steps = [[action, argument.format_map(account.ids)] for action, argument in SCREENS[name]]
        try:
            await page.evaluate("args => openScreen(...args)", [f"{size} {name}", steps])
        except Error as error:
            raise BenchmarkError(f"{name} did not open: {error.message}") from error


def _read_costs(events: list[Event]) -> Iterator[tuple[str, Cost]]:
    """Yield the CPU time of the main thread's tasks between each pair of marks."""
    tasks: dict[tuple[int, int], list[Event]] = defaultdict(list)
    marks: dict[str, Event] = {}
    for event in events:
        if event["name"] == "RunTask" and "tdur" in event:
            tasks[event["pid"], event["tid"]].append(event)
        elif event["cat"] == "blink.user_timing":
            marks[event["name"]] = event
    for label, start in marks.items():
        kind, _, name = label.partition(" ")
        if kind != "start":
            continue
        end = marks[f"end {name}"]
        times_ms = [
            task["tdur"] / 1000
            for task in tasks[start["pid"], start["tid"]]
            if start["ts"] <= task["ts"] + task["dur"] and task["ts"] <= end["ts"]
        ]
        yield name, Cost(cpu_ms=sum(times_ms), stall_ms=max(times_ms))
