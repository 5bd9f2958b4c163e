"""Measures scrolling through a long channel in a real browser, against a blank page."""

from __future__ import annotations

import asyncio
import itertools
import json
import time
from typing import Any

from playwright.async_api import Browser, async_playwright

from hearth.core.ids import SnowflakeGenerator
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from hearth.store.messages.log import LmdbLog
from perf.support import servers
from perf.support.harness import BenchmarkError, format_spread, median, progress
from perf.support.registry import Result, Scale, scenario, seed_guild
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS

MESSAGES = 12_000
FRAME_MS = 18.2
"""A frame is in time up to this gap: one period of 60 Hz with some tolerance."""

GOAL, MAX_FRAME_MS = 0.95, 50

PIXELS = 150
"""Distance per frame: at 60 frames per second about ten screens."""

TEXTS = (
    "The kiln is at 900 degrees now.",
    "**Nobody** opens it before it has cooled down, please: `120` degrees at most.\nA day.",
    "ok",
    "I put the list of glazes on https://example.org/glazes and in the cupboard by the window.",
    "```py\nfor bowl in bowls:\n    glaze(bowl)\n```",
)

SCROLL_JS = """async ([pixels, seconds]) => {
  const log = document.querySelector("[data-timeline]");
  log.dispatchEvent(new PointerEvent("pointerdown", { bubbles: true }));
  const gaps = [], tasks = [];
  let over = false, waited = 0;
  new PerformanceObserver((all) => tasks.push(...all.getEntries().map((one) => one.duration)))
    .observe({ type: "longtask" });
  await new Promise((done) => {
    const began = performance.now();
    let last = began;
    const frame = (now) => {
      gaps.push(now - last);
      last = now;
      log.scrollTop -= pixels;
      const atTop = log.scrollTop === 0;
      over = atTop && document.querySelector("[data-timeline] h2") !== null;
      waited += atTop && !over;
      if (over || now - began > seconds * 1000) done();
      else requestAnimationFrame(frame);
    };
    requestAnimationFrame(frame);
  });
  const rows = document.querySelectorAll("[data-key]").length;
  return { gaps: gaps.slice(1), tasks, over, waited, rows };
}"""
"""Scrolls up in every frame, until the start of the channel or for some seconds."""

BLANK_PAGE = """<body style="margin: 0">
<div data-timeline style="height: 100vh; overflow-y: scroll">
<div style="height: 10000000px"></div></div>"""
"""A page without content that scrolls in the same way."""

SLICE_S = 3
"""The two pages alternate, so that background load affects both equally."""


@scenario("scroll.task", rounds=1)
def scroll(scale: Scale) -> list[Result]:
    """Scroll up through a channel, alternately with a blank page that counts its frames too."""
    seeded = seed_guild(1)
    count = scale.of(MESSAGES, 1_000)
    asyncio.run(write_messages(seeded.data, seeded.channels[0], seeded.users[0], count))
    with servers.hearth(seeded.data) as server:
        address = f"http://{server.host}:{server.port}"
        path = f"{address}/channels/{seeded.guild}/{seeded.channels[0]}"
        return asyncio.run(_measure(scale, address, path, seeded.owner_token))


async def write_messages(data: Any, channel_id: int, author_id: int, count: int) -> None:
    """Write messages of different heights into the log of a server that does not run."""
    log, ids = LmdbLog(data / "messages", lambda results: None), SnowflakeGenerator(0)
    now_ms = int(time.time() * 1000) - count * 60_000
    texts = itertools.cycle(TEXTS)
    for i in range(count):
        message = Message(
            id=ids.generate(now_ms + i * 60_000),
            channel_id=channel_id,
            author_id=author_id,
            type=0,
            content=next(texts),
        )
        log.put(LogEntry(EntryKind.CREATE, channel_id, message.id, encode_record(message)))
    await log.close()


async def _measure(scale: Scale, address: str, path: str, token: str) -> list[Result]:
    parts: list[float] = []
    longest: list[float] = []
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        for number in range(scale.rounds):
            blank, client = await _round(browser, scale.of(60, 9), address, path, token)
            if client["rows"] < 50:
                raise BenchmarkError(f"the channel has {client['rows']} rows")
            parts.append(_on_time_share(client) / _on_time_share(blank))
            longest.append(max(client["tasks"], default=0.0))
            progress(
                f"  round {number + 1}: {_on_time_share(client):.1%} of "
                f"{len(client['gaps'])} frames in"
                f" time, blank page {_on_time_share(blank):.1%}, longest task {longest[-1]:.0f} ms,"
                f" {len(client['tasks'])} above 50 ms, {client['waited']} frames at the upper end"
            )
        await browser.close()
    task = median(longest)
    return [
        Result(
            "scroll", format_spread(parts), f"≥ {GOAL}", median(parts) >= GOAL, {"parts": parts}
        ),
        Result("scroll.task", format_spread(longest, 0), f"< {MAX_FRAME_MS}", task < MAX_FRAME_MS),
    ]


async def _round(
    browser: Browser, seconds: int, address: str, path: str, token: str
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Scroll a blank page and the client alternately, and return the totals of each."""
    kept = [{"name": "hearth.token", "value": json.dumps(token)}]
    state: Any = {"origins": [{"origin": address, "localStorage": kept}]}
    size: Any = {"width": 1440, "height": 900}
    contexts = [
        await browser.new_context(viewport=size),
        await browser.new_context(storage_state=state, viewport=size),
    ]
    blank, client = [await context.new_page() for context in contexts]
    await blank.set_content(BLANK_PAGE)
    await blank.locator("[data-timeline]").evaluate("log => { log.scrollTop = log.scrollHeight }")
    await client.goto(path)
    await client.locator("[data-key]").nth(20).wait_for()
    pill = client.get_by_role("button", name="latest message")
    if await pill.count():
        await pill.click()
    sums: list[dict[str, Any]] = [{"gaps": [], "tasks": [], "waited": 0} for _ in contexts]
    for _ in range(seconds // SLICE_S):
        for page, total in zip((blank, client), sums, strict=True):
            found: dict[str, Any] = await page.evaluate(SCROLL_JS, [PIXELS, SLICE_S])
            for key in ("gaps", "tasks", "waited"):
                total[key] += found[key]
            total["rows"], total["over"] = found["rows"], found["over"]
        if sums[1]["over"]:
            break
    for context in contexts:
        await context.close()
    return sums[0], sums[1]


def _on_time_share(found: dict[str, Any]) -> float:
    return sum(gap <= FRAME_MS for gap in found["gaps"]) / len(found["gaps"])
