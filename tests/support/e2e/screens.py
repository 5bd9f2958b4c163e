"""Checks of a screen's layout and accessibility at two sizes."""

import os

from playwright.async_api import Locator, Page

from tests.support.e2e.accessibility import Inspector

IMAGES = os.environ.get("HEARTH_PICTURES")
"""A directory for images of each screen, to judge its look."""


async def look(page: Page, name: str, at: Locator | None = None) -> None:
    """Check a screen on a phone, and then on a desktop."""
    inspector = Inspector()
    for width, height, scheme in (360, 740, "light"), (1280, 900, "dark"):
        await page.set_viewport_size({"width": width, "height": height})
        await page.emulate_media(color_scheme="dark" if scheme == "dark" else "light")
        await (inspector.look if width == 360 else inspector.check_layout)(page, name)
        for shade in ("light", "dark") if IMAGES else ():
            await page.emulate_media(color_scheme=shade)
            if at is not None:
                await at.evaluate("(element) => element.scrollIntoView()")
            await page.screenshot(path=f"{IMAGES}/{name}-{width}-{shade}.png")
    assert inspector.faults == []
