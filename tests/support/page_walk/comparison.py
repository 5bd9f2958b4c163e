"""Compares what two pages show."""

import asyncio
import re
from collections import Counter
from collections.abc import Awaitable, Callable
from difflib import unified_diff

from playwright.async_api import Page

from tests.support.e2e.browser import TIMEOUT_MS
from tests.support.paths import ROOT

PROBE = (ROOT / "tests/support/page_walk/probe.js").read_text()
"""The script that both pages need."""

VISIT_ONLY = re.compile(
    r"|new|.*new messages? since.*|Mark as read|.*(seconds? ago|now)"
    r"|Get notified about mentions\?|Turn on",
    re.I,
)
"""Lines that depend on when the user arrived. An offer stays in the channel where it appeared."""


async def shown(page: Page) -> list[str]:
    lines, author = [], None
    for line in map(str.strip, await page.evaluate("walk.lines()")):
        if line.startswith(("Today at", "Yesterday at")):
            # The "New" divider repeats the author's name.
            author = lines.pop() if lines[-1] == author else lines[-1]
        elif not VISIT_ONLY.fullmatch(line):
            lines.append(line)
    return lines


async def differences(
    live: Page,
    fresh: Page,
    prepare: Callable[[Page], Awaitable[None]] | None = None,
    *,
    ordered: bool = True,
) -> str:
    """Wait until two pages agree. Return a diff if they never do."""
    deadline = asyncio.get_running_loop().time() + TIMEOUT_MS / 1000
    interval_s = 0.5
    while True:
        await asyncio.sleep(interval_s)
        interval_s *= 1.3
        if prepare:
            await asyncio.gather(prepare(live), prepare(fresh))
        a, b = await asyncio.gather(shown(live), shown(fresh))
        if a == b or (not ordered and Counter(a) == Counter(b)):
            return ""
        if asyncio.get_running_loop().time() > deadline:
            return "\n".join(unified_diff(a, b, "open", "reloaded", n=2, lineterm=""))
