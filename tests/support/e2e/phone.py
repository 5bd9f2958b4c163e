"""Phone screens and touch input."""

import asyncio
import time
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Any

from playwright.async_api import Locator, Page, expect

PHONE: dict[str, Any] = {
    "viewport": {"width": 390, "height": 844},
    "has_touch": True,
    "is_mobile": True,
    "reduced_motion": "reduce",
}
IPHONE = "Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 Safari/604.1"

KEYBOARD = """(height) => {
  Object.defineProperty(visualViewport, "height", { value: height, configurable: true });
  visualViewport.dispatchEvent(new Event("resize"));
}"""
"""Opens a keyboard that covers the page below a height, as on iPhones."""

SMALL = """() => [...document.querySelectorAll("button, input, textarea, nav a")]
  .filter((one) => one.checkVisibility() && one.tabIndex >= 0 && !one.closest("article, .unseen"))
  .filter((one) => !document.querySelector("dialog[open]") || one.closest("dialog[open]"))
  .map((one) => [one, (one.closest("label") ?? one).getBoundingClientRect()])
  .filter(([, box]) => box.width && (box.width < 44 || box.height < 44))
  .map(([one, box]) => `${one.ariaLabel ?? one.textContent}: ${box.width} x ${box.height}`)"""
"""Returns the controls that are too small for a finger."""

TEXT_SHARE = """(field) => {
  const { paddingLeft, paddingRight } = getComputedStyle(field);
  return (field.clientWidth - parseFloat(paddingLeft) - parseFloat(paddingRight)) / innerWidth;
}"""
"""Returns the share of the screen's width that a field's text gets."""

_WATCH_TOUCH = """(element) => ({
  miss: new Promise((resolve) => {
    const check = ({ target }) => resolve(element.contains(target) ? null : target.outerHTML);
    addEventListener("touchstart", check, { capture: true, passive: true, once: true });
  }),
})"""
"""Returns an object whose `miss` resolves to what the next touch hits outside an element."""


async def open_tab(page: Page, name: str) -> None:
    """Open a tab of the home screen. A conversation has no tabs, so go back first."""
    tabs = page.get_by_role("navigation", name="Tabs")
    arrow = page.locator("[data-back]")
    await expect(tabs.or_(arrow).first).to_be_visible()
    while not await tabs.is_visible():
        await arrow.click()
        await expect(tabs.or_(arrow).first).to_be_visible()
    tab = tabs.get_by_role("button", name=name)
    await tab.click()
    await expect(tab).to_have_attribute("aria-current", "page")


class Finger:
    """One finger on the screen."""

    def __init__(self, devtools: Any) -> None:
        self._devtools = devtools

    async def _tell(self, kind: str, *at: float, time_s: float | None = None) -> None:
        points = [{"x": at[0], "y": at[1]}] if at else []
        event = {"type": kind, "touchPoints": points, "timestamp": time_s or time.time()}
        await self._devtools.send("Input.dispatchTouchEvent", event)

    async def down(self, on: Locator) -> None:
        """Touch the middle of an element."""
        async with _aim(on) as at:
            await self._tell("touchStart", *at)

    async def up(self) -> None:
        """Lift the finger."""
        await self._tell("touchEnd")

    async def swipe(self, on: Locator) -> None:
        """Swipe down without a pause at the start."""
        async with _aim(on) as (x, y):
            moves = [self._tell("touchMove", x, y + 12 * step) for step in range(1, 9)]
            await asyncio.gather(self._tell("touchStart", x, y), *moves)

    async def sideways(self, x: int, y: int, by: int) -> None:
        """Swipe from a point to the right, or to the left if `by` is negative.

        The swipe takes 60 ms for the page, also on a slow machine.
        """
        now = time.time()
        await asyncio.gather(
            self._tell("touchStart", x, y, time_s=now),
            *(
                self._tell("touchMove", x + by * step / 5, y, time_s=now + step / 100)
                for step in range(1, 6)
            ),
            self._tell("touchEnd", time_s=now + 0.06),
        )

    async def drag(self, on: Locator, right: int = 0, down: int = 0) -> None:
        """Drag slowly from an element, and rest there without lifting the finger."""
        async with _aim(on) as (x, y):
            start = time.time() - 2
            await asyncio.gather(
                self._tell("touchStart", x, y, time_s=start),
                self._tell("touchMove", x + right, y + down, time_s=start + 1),
            )

    async def tap(self, on: Locator) -> None:
        """Tap an element."""
        async with _aim(on) as at:
            await asyncio.gather(self._tell("touchStart", *at), self.up())

    async def double_tap(self, on: Locator) -> None:
        """Tap an element twice. That takes 150 ms for the page, also on a slow machine."""
        async with _aim(on) as at:
            now = time.time()
            await asyncio.gather(
                self._tell("touchStart", *at, time_s=now),
                self._tell("touchEnd", time_s=now + 0.03),
                self._tell("touchStart", *at, time_s=now + 0.12),
                self._tell("touchEnd", time_s=now + 0.15),
            )


@asynccontextmanager
async def _aim(element: Locator) -> AsyncGenerator[tuple[float, float]]:
    """Yield the middle of an element, and then check that the touch landed on it.

    Browsers move a touch to a control nearby, whose effect could pass for the expected one.
    """
    # A list ignores touches for a moment after its rows have moved.
    await element.page.locator("[data-shifted]").first.wait_for(state="detached")
    watch = await element.evaluate_handle(_WATCH_TOUCH)
    box = await element.bounding_box()
    assert box is not None
    yield box["x"] + min(box["width"] / 2, 40), box["y"] + box["height"] / 2
    miss = await watch.evaluate("watch => watch.miss")
    assert miss is None, f"The touch landed on {miss[:200]}"
