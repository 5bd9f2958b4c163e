"""Finds overflow, overlapping controls, cut titles and squeezed content on a screen."""

from pathlib import Path

from playwright.async_api import Page

LIMITS = {
    "minTitleLetters": 8,
    # The share of the window's height, for a list of messages or channels that has to scroll.
    "minContentShare": 0.35,
    # The share of the conversation's width, for the text that the user is typing.
    "minComposerShare": 0.65,
}

_SCRIPT = Path(__file__).with_suffix(".js").read_text()


async def find_layout_faults(page: Page) -> list[str]:
    """Return one line for each fault."""
    faults: list[str] = await page.evaluate(_SCRIPT, LIMITS)
    if await page.evaluate("document.documentElement.scrollWidth !== innerWidth"):
        faults.append("the page is wider than the window")
    return faults
