"""Accessibility checks with axe, and checks of the layout."""

from typing import Any, Literal

import pytest
from playwright.async_api import Page

from hearth.net.rest.static import DIST
from tests.support.e2e.browser import wait_for_history, wait_for_paint
from tests.support.e2e.layout import find_layout_faults
from tests.support.variants import variants

Window = tuple[int, int, Literal["dark", "light"]]
"""A width, a height and a color scheme."""

AXE = DIST.parent / "node_modules" / "axe-core" / "axe.min.js"

DESKTOP_WIDTH = 1440

axe_widths = pytest.mark.parametrize("axe_width", variants(DESKTOP_WIDTH, 390, 1024))
"""Parametrizes a test that calls `look_in_windows`. Checking each window takes too long."""


async def violations(page: Page, axe: str) -> list[str]:
    """Return the violations that axe finds, one per line."""
    if await page.evaluate("typeof axe") == "undefined":
        await page.evaluate(axe)
    # Only an experimental rule, which is off, reads the stylesheets that axe would also preload.
    options = "{resultTypes: ['violations'], selectors: false, preload: {assets: ['media']}}"
    found: Any = await page.evaluate(f"axe.run(document, {options}).then(all => all.violations)")
    return [
        f"{item['id']}: {node['html'][:200]} {node.get('failureSummary', '')[:300]}"
        for item in found
        for node in item["nodes"]
        if not _scrolls_by_arrows(item["id"], node["html"])
    ]


def _scrolls_by_arrows(rule: str, html: str) -> bool:
    """Return whether a finding is code or a table in a message, which arrows reach, but not Tab."""
    return rule == "scrollable-region-focusable" and "data-scrolls" in html.partition(">")[0]


STILL = """async () => {
  const running = () => document.getAnimations().filter(each =>
    each.timeline === document.timeline &&
    each.playState === "running" && each.effect.getComputedTiming().endTime !== Infinity);
  for (let left = running(); left.length; left = running())
    await Promise.allSettled(left.map(each => each.finished));
}"""
"""Waits until no animation runs, except those without an end and those that follow scrolling.
One that another animation replaces is rejected.
"""


class Inspector:
    """Checks screens, and collects their faults."""

    def __init__(self, axe_width: int = DESKTOP_WIDTH) -> None:
        self.axe_width = axe_width
        self.faults: list[str] = []
        self.axe = AXE.read_text()

    async def look(self, page: Page, where: str) -> None:
        """Check the current screen."""
        # Elements that still fade in have less contrast. Later ones appear without animation.
        await page.emulate_media(reduced_motion="reduce")
        await page.evaluate(STILL)
        await self.check_layout(page, where)
        self.faults += [f"{where}: {item}" for item in await violations(page, self.axe)]

    async def look_in_windows(
        self, page: Page, where: str, *windows: Window, screenshots: str | None = None
    ) -> None:
        """Check the screen in the window that has `axe_width`, or in all for `screenshots`.

        The page stays in the last window. `screenshots` is a directory.
        """
        assert self.axe_width in [width for width, _, _ in windows]
        for width, height, scheme in windows:
            if not screenshots and width not in (self.axe_width, windows[-1][0]):
                continue
            await page.set_viewport_size({"width": width, "height": height})
            await page.emulate_media(color_scheme=scheme, reduced_motion="reduce")
            await wait_for_paint(page)
            await wait_for_history(page)
            check = self.look if width == self.axe_width else self.check_layout
            await check(page, f"{where} at {width}")
            if screenshots:
                await page.screenshot(path=f"{screenshots}/{where}-{width}.png")

    async def check_layout(self, page: Page, where: str) -> None:
        """Check only the layout, which is much quicker than axe."""
        self.faults += [f"{where}: {fault}" for fault in await find_layout_faults(page)]
