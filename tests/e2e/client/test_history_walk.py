"""Wherever a user goes, and by whatever means, Back, Forward and a reload show the same view.

The page on top has the focus, those below it are inert, and a way back adds no history.
"""

import asyncio
import random
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import pytest
from playwright.async_api import Browser, Page, Request

from tests.support.e2e.browser import (
    TIMEOUT_MS,
    WebUser,
    wait_for_history,
    wait_for_paint,
    wait_indexed,
)
from tests.support.e2e.messages import guild_and_channel
from tests.support.e2e.phone import PHONE, Finger
from tests.support.harness import Client, Server, poll_until
from tests.support.paths import ROOT
from tests.support.sizes import seeds, size
from tests.support.variants import variants

PROBE = (ROOT / "tests/support/e2e/history_probe.js").read_text()
SCREENS: dict[str, Any] = {"phone": PHONE, "desktop": {"viewport": {"width": 1440, "height": 600}}}
WAYS = {
    "arrow": "[data-back]",
    "tab": "[aria-label=Tabs] button",
    "community": "[aria-label=Communities] a",
    "channel": "[aria-label=Channels] a",
    "forum": "[aria-label=Channels] a[aria-label^=help]",
    "post": "[data-fills] li a",
    "parent": "main header a",
    "link in a message": "[data-timeline] [data-text] a",
    "search": "[data-find]",
    "search result": "aside[aria-label=Search] article time",
    "inbox": "header [aria-label=Inbox]",
    "mention": "aside[aria-label=Inbox] article a",
    "settings page": "nav[aria-label=Settings] a:is([href$=keys], [href$=appearance])",
    "close panel": "aside > header > :is([aria-label=Close], [aria-label=Back])",
    "close settings": "[aria-label='Close settings']",
}
RARE = {"post", "parent", "search", "search result", "mention", "close settings"}
"""These come first, so that a short walk includes them."""
WAYS_BACK = {"arrow", "close panel", "close settings"}
SHORTCUTS = ["Control+,", "Alt+ArrowDown"]
ROUNDING_PX = 2

View = dict[str, Any]


async def _fill_community(ann: Client, bob: Client) -> str:
    """Make every list longer than the screen, and return the forum's path."""
    guild, general = await guild_and_channel(ann)
    me = (await ann.get("/users/@me")).body["id"]
    forum = (await ann.post(f"/guilds/{guild}/channels", {"name": "help", "type": 15})).body["id"]
    for number in range(30):
        post = {"name": f"Post {number}", "message": {"content": f"See <#{general}>"}}
        thread = (await bob.post(f"/channels/{forum}/threads", post)).body["id"]
        text = f"apple {number}\nfor <@{me}>\nin <#{thread}>"
        last = (await bob.post(f"/channels/{general}/messages", {"content": text})).body["id"]
        await ann.post(f"/channels/{general}/messages/{last}/ack", {})
    for number in range(16):
        await ann.post(f"/guilds/{guild}/channels", {"name": f"room-{number}"})
    await wait_indexed(ann, f"/guilds/{guild}", 30, content="apple")
    return f"/channels/{guild}/{forum}"


def _is_same(a: View, b: View) -> bool:
    first, second = a["positions"], b["positions"]
    return (
        a["shown"] == b["shown"]
        # Rounding can move a row at either edge out of sight.
        and len(lost := first.keys() - second.keys()) <= 2
        and all(name.startswith("message") for name in lost)
        and all(abs(first[name] - second[name]) <= ROUNDING_PX for name in first.keys() - lost)
    )


class Walker:
    """Takes the way that it has used least, among those in sight."""

    def __init__(self, page: Page, seed: int) -> None:
        self.page, self.rng = page, random.Random(seed)
        self.log: list[str] = []
        self.requests: set[Request] = set()
        page.on("request", self._note_start)
        page.on("requestfinished", self._note_end)
        page.on("requestfailed", self._note_end)

    def _note_start(self, request: Request) -> None:
        self.requests.add(request)

    def _note_end(self, request: Request) -> None:
        self.requests.discard(request)

    async def settle(self) -> View:
        """Wait until nothing loads or moves, and return the view."""
        views: list[View | None] = []

        async def is_still() -> bool:
            await wait_for_paint(self.page)
            view = await self.page.evaluate("probe.view()")
            views.append(None if self.requests else view)
            return views[-3:] == [view] * 3

        await wait_for_history(self.page)
        await asyncio.wait_for(poll_until(is_still), TIMEOUT_MS / 1000)
        return views[-1] or {}

    async def scroll(self) -> View:
        """Run a search, load a further page and scroll, as far as the view allows."""
        await self.settle()
        for box in await self.page.locator("[data-search] input").all():
            await box.fill(self.rng.choice(["apple", "apple for"]))
            await box.press("Enter")
            await self.settle()
        for more in await self.page.locator("[data-fills] [data-more]:visible").all():
            await more.dispatch_event("click")
            await self.settle()
        await self.page.evaluate("part => probe.scroll(part)", self.rng.choice([0.1, 0.5, 0.95]))
        return await self.settle()

    async def leave(self) -> None:
        targets = dict(await self.page.evaluate("ways => probe.targets(ways)", WAYS))
        used = Counter(self.log)
        way = min(
            [*targets, *SHORTCUTS],
            key=lambda name: (used[name], name not in RARE, self.rng.random()),
        )
        self.log.append(way)
        if way in targets:
            await self.page.mouse.click(*self.rng.choice(targets[way]))
        else:
            await self.page.keyboard.press(way)

    async def go_back(self, number: int) -> str:
        """Take turns between the ways back from a page that was just opened."""
        arrows = await self.page.evaluate("ways => probe.targets(ways)", {"arrow": WAYS["arrow"]})
        # The arrow passes over a jump within a conversation, which Back retraces.
        if not arrows or self.log[-1] == "link in a message" or number % 3 == 2:
            await self.page.go_back()
            return "Back"
        if number % 3:
            await self.page.locator(WAYS["arrow"]).click()
            return "The arrow"
        await Finger(await self.page.context.new_cdp_session(self.page)).sideways(100, 26, 220)
        return "A swipe"

    async def check_pages(self, step: str) -> None:
        assert await self.page.evaluate("probe.faults()") == [], f"{step} after {self.log}"

    async def expect(self, view: View, step: str) -> None:
        async def is_shown() -> bool:
            return _is_same(view, await self.page.evaluate("probe.view()"))

        with suppress(TimeoutError):
            await asyncio.wait_for(poll_until(is_shown), TIMEOUT_MS / 1000)
        now = await self.settle()
        assert _is_same(view, now), f"{step} after {self.log}\nwanted {view}\nshown  {now}"
        if step != "Reload":
            await self.check_pages(step)


@pytest.mark.parametrize("screen", variants("desktop", "phone"))
@pytest.mark.parametrize("seed", seeds(1, 6))
async def test_back_forward_and_reload_return_to_the_same_view(
    server: Server, browser: Browser, clients: Callable[[str], Client], screen: str, seed: int
) -> None:
    path = await _fill_community(clients("ann"), clients("bob"))
    ann = await WebUser.open(browser, server, "ann", PROBE, path=path, **SCREENS[screen])
    page, walker = ann.page, Walker(ann.page, seed)
    await page.locator("[data-fills] [data-more]").wait_for()
    await page.locator("aside[aria-label=Members]").wait_for(state="attached")
    after = await walker.scroll()
    visited: list[list[str]] = []
    for number in range(size(7, 30)):
        before = after
        visited.append(before["shown"])
        length = await page.evaluate("history.length")
        await walker.leave()
        if screen == "phone" and walker.log[-1] in WAYS_BACK:
            shown = (await walker.settle())["shown"]
            # The walk starts with a link from outside, so the list lies below its first page.
            assert shown in visited or "Communities" in shown, walker.log
            assert await page.evaluate("history.length") == length, walker.log
            await walker.check_pages("A way back")
            after = await walker.scroll()
            continue
        if (await walker.settle())["shown"] != before["shown"]:
            await walker.check_pages("A step")
        after = await walker.scroll()
        # Beside the messages, a panel is part of the view instead of a step.
        compared = slice(1 if screen == "desktop" else None)
        if before["shown"][compared] == after["shown"][compared]:
            continue
        await walker.expect(before, await walker.go_back(number))
        if number % 4 == 0:
            await page.reload()
            walker.requests.clear()
            await walker.expect(before, "Reload")
        await page.go_forward()
        await walker.expect(after, "Forward")
    print(walker.log)  # noqa: T201
    assert ann.faults == []
