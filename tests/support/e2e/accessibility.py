"""Accessibility checks with axe."""

from typing import Any

from playwright.async_api import Page

from hearth.net.rest.static import DIST

AXE = DIST.parent / "node_modules" / "axe-core" / "axe.min.js"


async def violations(page: Page, axe: str) -> list[str]:
    """Return the violations that axe finds, one per line."""
    if await page.evaluate("typeof axe") == "undefined":
        await page.evaluate(axe)
    run = "axe.run(document, {resultTypes: ['violations'], selectors: false})"
    found: Any = await page.evaluate(f"{run}.then(all => all.violations)")
    return [
        f"{item['id']}: {node['html'][:200]} {node.get('failureSummary', '')[:300]}"
        for item in found
        for node in item["nodes"]
    ]


STILL = """async () => {
  const running = () => document.getAnimations().filter(each =>
    each.playState === "running" && each.effect.getComputedTiming().endTime !== Infinity);
  for (let left = running(); left.length; left = running())
    await Promise.allSettled(left.map(each => each.finished));
}"""
"""Waits until no animation runs, except those without an end. One that another animation replaces
is rejected.
"""


class Inspector:
    """Checks screens, and collects their faults."""

    def __init__(self) -> None:
        self.faults: list[str] = []
        self.axe = AXE.read_text()

    async def look(self, page: Page, where: str) -> None:
        """Check the current screen."""
        width = await page.evaluate("innerWidth")
        if await page.evaluate("document.documentElement.scrollWidth") != width:
            self.faults.append(f"{where} is wider than the window")
        # Elements that still fade in have less contrast. Later ones appear without animation.
        await page.emulate_media(reduced_motion="reduce")
        await page.evaluate(STILL)
        self.faults += [f"{where}: {item}" for item in await violations(page, self.axe)]
