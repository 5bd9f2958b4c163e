"""Repeats the chat and moderation scenarios by keyboard alone, and by touch.

The fixtures replace Playwright's mouse. A click becomes keys or a tap, and a right click becomes
the menu key or a long press.
"""

from collections.abc import Awaitable, Callable
from functools import partial, partialmethod
from typing import Any

import pytest
from playwright.async_api import Browser, Locator, expect

from tests.e2e.community import test_onboarding, test_scheduled_events
from tests.e2e.messages import test_polls
from tests.e2e.moderation import test_automod, test_members, test_undo
from tests.e2e.threads import test_threads
from tests.support.e2e import accessibility
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.e2e.phone import Finger
from tests.support.harness import Client, Server

pytestmark = pytest.mark.slow

FURTHEST = 150
"""Maximum keys to reach an element."""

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


def skip_axe(monkeypatch: pytest.MonkeyPatch) -> None:
    """Leave axe out of a repeated scenario, whose first run has checked the same screens."""

    async def no_violations(*_: Any) -> list[str]:
        return []

    for module in (accessibility, test_scheduled_events):
        monkeypatch.setattr(module, "violations", no_violations)


@pytest.fixture(params=["keyboard", "touch"])
def hand(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace the mouse."""
    click, check = (press, toggle) if request.param == "keyboard" else (touch, tap_until)
    monkeypatch.setattr(Locator, "click", click)
    monkeypatch.setattr(Locator, "check", partialmethod(check, on=True))
    monkeypatch.setattr(Locator, "uncheck", partialmethod(check, on=False))
    if request.param == "keyboard":
        skip_axe(monkeypatch)
        for name in ("fill", "select_option", "press"):
            monkeypatch.setattr(Locator, name, after_reaching(getattr(Locator, name)))
    else:
        tablet = partialmethod(Browser.new_context, has_touch=True, is_mobile=True)
        monkeypatch.setattr(Browser, "new_context", tablet)
        monkeypatch.setattr(WebUser, "say", send)


SCENARIOS = {
    "threads": test_threads.test_threads_and_a_forum_are_used,
    "polls": partial(test_polls.test_polls_copies_and_sounds, kind=Inspector),
    "events": test_scheduled_events.test_a_series_is_planned_attended_and_started,
    "discovery": test_scheduled_events.test_a_community_is_listed_copied_and_shown_elsewhere,
    "welcome": test_onboarding.test_a_newcomer_applies_chooses_a_role_and_is_welcomed,
    "members": test_members.test_a_moderator_finds_users_and_checks_permissions,
    "dry-runs": test_members.test_each_change_of_permissions_has_a_dry_run,
    "automod": test_automod.test_a_rule_a_report_and_an_appeal,
    "undo": test_undo.test_an_owner_takes_back_what_a_moderator_did,
}


@pytest.mark.parametrize("name", SCENARIOS)
@pytest.mark.usefixtures("hand")
async def test_a_scenario_needs_no_mouse(
    server: Server, browser: Browser, clients: Callable[[str], Client], name: str
) -> None:
    await SCENARIOS[name](server, browser, clients)
