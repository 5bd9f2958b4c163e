"""Replaces Playwright's mouse with the keyboard or with touch.

A click becomes keys or a tap, and a right click becomes the menu key or a long press.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable
from functools import partialmethod
from typing import Any

import pytest
from playwright.async_api import Browser, Locator, expect

from tests.support.e2e.browser import WebUser
from tests.support.e2e.phone import Finger

FURTHEST = 150
"""Maximum keys to reach an element."""

DOUBLE_TAP_S = 0.35
"""The client takes two taps on one spot within this time for one."""

DOUBLE_CLICK_PAUSE_MS = 40
"""Lets the first click change the screen under the second."""

NEXT_KEY = """element => {
  const stop = "a, button, input, select, textarea, summary, article, [tabindex], [role^=menuitem]";
  const target = element.closest(stop), active = document.activeElement;
  if (target === active || active.getAttribute("aria-activedescendant") === target.id) return "";
  const ahead = active.compareDocumentPosition(target) & Node.DOCUMENT_POSITION_FOLLOWING;
  const arrow = ahead ? "ArrowDown" : "ArrowUp";
  if (target.type === "radio" && active.name === target.name) return arrow;
  const list = target.closest("[role=menu], [data-timeline]");
  if (list?.matches("[role=menu]")) return arrow;
  if (list && target.closest("article")?.contains(active))
    return target.matches("article") ? "Escape" : "ArrowRight";
  if (list?.contains(active) && active.matches("article")) return arrow;
  if (target.matches("[data-tile]")) return active.matches("input") ? "ArrowDown" : "ArrowRight";
  if (target.tabIndex < 0 && target.closest("nav")?.contains(active)) return arrow;
  return ahead || active === document.body ? "Tab" : "Shift+Tab";
}"""
"""Returns the key that leads towards an element, or nothing once it has the focus."""


async def reach(target: Locator) -> None:
    """Move the focus to an element with Tab and the arrow keys."""
    await expect(target).to_be_visible()
    await expect(target).to_be_enabled()
    element = None
    for _ in range(FURTHEST):
        key = element and await element.evaluate(f"e => e.isConnected && ({NEXT_KEY})(e)")
        if not key:
            # Resolving the locator is slow: do it at the start, after a re-render, and to confirm.
            element = await target.element_handle()
            key = await element.evaluate(NEXT_KEY)
        if not key:
            return
        await target.page.keyboard.press(key)
    stuck = await target.page.evaluate("document.activeElement.outerHTML.slice(0, 200)")
    raise AssertionError(f"keys do not reach {target}; the focus is on {stuck}")


async def press(target: Locator, *, button: str = "left", **_: Any) -> None:
    await reach(target)
    await target.page.keyboard.press("Shift+F10" if button == "right" else "Enter")


async def toggle(target: Locator, *, on: bool) -> None:
    await reach(target)
    if await target.is_checked() != on:
        await target.page.keyboard.press("Space")


async def touch(target: Locator, *, button: str = "left", **options: Any) -> None:
    if button == "left":
        return await target.tap(**options)
    page = target.page
    await target.scroll_into_view_if_needed()
    finger = Finger(await page.context.new_cdp_session(page))
    # A message starts with the avatar, which has the menu of its author.
    text = target.locator("[data-text]")
    await finger.down(text.first if await text.count() else target)
    await expect(page.get_by_role("menu")).to_be_visible()
    return await finger.up()


async def tap_until(target: Locator, *, on: bool) -> None:
    if await target.is_checked() != on:
        await target.tap()


async def send(reader: WebUser, text: str) -> None:
    """Send a message by its button, because Enter starts a new line on a touch screen."""
    await reader.page.locator("[data-composer]").fill(text)
    await reader.page.get_by_role("button", name="Send", exact=True).tap()


def after_reaching(action: Callable[..., Awaitable[Any]]) -> Callable[..., Awaitable[Any]]:
    """Return an action that first proves that keys reach its field."""

    async def act(target: Locator, *values: Any, **options: Any) -> Any:
        await reach(target)
        return await action(target, *values, **options)

    return act


def pace_taps(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep Playwright's taps as far apart as a person's. Quicker ones would be a double tap."""
    tap = Locator.tap
    ready_at = 0.0

    async def paced(target: Locator, **options: Any) -> None:
        nonlocal ready_at
        await asyncio.sleep(ready_at - time.monotonic())
        await tap(target, **options)
        ready_at = time.monotonic() + DOUBLE_TAP_S

    monkeypatch.setattr(Locator, "tap", paced)


def double_clicks(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make each left click a double click until the test ends. It must do what one click does."""
    click = Locator.click

    async def twice(target: Locator, **options: Any) -> None:
        if options.get("button", "left") == "left":
            options |= {"click_count": 2, "delay": DOUBLE_CLICK_PAUSE_MS}
        await click(target, **options)

    monkeypatch.setattr(Locator, "click", twice)


def replace_mouse(device: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Make all pages use "keyboard" or "touch" until the test ends."""
    click, check = (press, toggle) if device == "keyboard" else (touch, tap_until)
    monkeypatch.setattr(Locator, "click", click)
    monkeypatch.setattr(Locator, "check", partialmethod(check, on=True))
    monkeypatch.setattr(Locator, "uncheck", partialmethod(check, on=False))
    if device == "keyboard":
        for name in ("fill", "select_option", "press"):
            monkeypatch.setattr(Locator, name, after_reaching(getattr(Locator, name)))
    else:
        tablet = partialmethod(Browser.new_context, has_touch=True, is_mobile=True)
        monkeypatch.setattr(Browser, "new_context", tablet)
        monkeypatch.setattr(WebUser, "say", send)
