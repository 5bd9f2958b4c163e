"""Each pop-up of the web client opens beside the button or pointer that opened it."""

from collections.abc import Callable
from typing import Any, Literal

import pytest
from playwright.async_api import Browser, Locator, Page, expect

from tests.support.e2e.browser import WebUser
from tests.support.harness import Client, Server
from tests.support.variants import variants

NEAR_PX = 12
"""Maximum space between a pop-up and what opened it."""

OPEN = "[popover]:popover-open:not(.tip, [role=status])"

NOTE = """
    window.opened = [];
    const show = HTMLElement.prototype.showPopover;
    HTMLElement.prototype.showPopover = function () {
        show.call(this);
        const note = () => opened.push(this.getBoundingClientRect().toJSON());
        if (!this.matches(".tip, [role=status]")) queueMicrotask(note);
    };
"""
"""Notes where each pop-up opens. The browser could draw it there before anything moves it."""

Box = dict[str, float]


def apart(one: Box, other: Box) -> float:
    """Return the space between two boxes, 0 if they touch."""
    gaps: list[float] = []
    for at, length in (("x", "width"), ("y", "height")):
        gaps.append(other[at] - one[at] - one[length])
        gaps.append(one[at] - other[at] - other[length])
    return max(0, *gaps)


async def box_of(what: Locator) -> Box:
    """Return the box of an element that is on screen."""
    box: Any = await what.bounding_box()
    assert box is not None
    return box


class Opener:
    """Opens pop-ups on one page and notes those that are far from their button."""

    def __init__(self, page: Page) -> None:
        self.page = page
        self.far: list[str] = []

    async def open(
        self,
        name: str,
        button: Locator,
        how: Literal["left", "right"] | str = "left",
        keep: bool = False,
    ) -> None:
        """Open the newest pop-up by a mouse button or a key, measure it, and close it."""
        shown = self.page.locator(OPEN)
        before = await shown.count()
        if how == "left":
            await button.hover()
            box = await box_of(button)
            await button.click()
        elif how == "right":
            around = await box_of(button)
            x, y = around["x"] + 20, around["y"] + 8
            box = {"x": x, "y": y, "width": 0, "height": 0}
            await self.page.mouse.click(x, y, button="right")
        else:
            await button.focus()
            box = await box_of(button)
            await self.page.keyboard.press(how)
        await expect(shown).to_have_count(before + 1)
        for popup in (await self.page.evaluate("opened.pop()"), await box_of(shown.last)):
            if apart(box, popup) > NEAR_PX:
                self.far.append(f"{name}: {popup} is far from {box}")
        if not keep:
            await self.page.keyboard.press("Escape")
            await expect(shown).to_have_count(before)


@pytest.mark.parametrize("width", variants(1440, 390))
async def test_pop_ups_open_beside_their_button(
    server: Server, browser: Browser, clients: Callable[[str], Client], width: int
) -> None:
    ann, bob = clients("ann"), clients("bob")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    await ann.post(f"/guilds/{guild}/channels", {"name": "Workshop", "type": 4})
    await ann.post(f"/guilds/{guild}/roles", {"name": "Wardens"})
    path = f"/channels/{channel}/messages"
    me = (await ann.get("/users/@me")).body["id"]
    for number in range(12):
        await ann.post(path, {"content": f"line {number}"})
    reported = (await bob.post(path, {"content": f"hello <@{me}>"})).body["id"]
    await bob.put(f"{path}/{reported}/reactions/👍/@me")
    await bob.connect()
    size = {"width": width, "height": 800}
    reader = await WebUser.open(
        browser,
        server,
        "ann",
        NOTE,
        path=f"/channels/{guild}/{channel}",
        viewport=size,
        reduced_motion="reduce",
    )
    page = reader.page
    await expect(page.locator("article")).to_have_count(13)
    opener = Opener(page)
    message = page.locator("article").last
    for name in ("Add reaction", "More"):
        await message.hover()
        tools = message.get_by_role("group", name="Message actions")
        await opener.open(f"toolbar, {name}", tools.get_by_role("button", name=name))
    await opener.open("reactions", message.get_by_role("button", name="Add reaction").last)
    await opener.open("message, right click", message.get_by_text("hello"), "right")
    await opener.open("message, key +", message, "+")
    await opener.open("message, key Enter", message, "Enter")
    await opener.open("name of an author", message.get_by_role("button", name="bob", exact=True))
    await opener.open("mention", message.get_by_role("button", name="@ann"))
    await opener.open("composer, emoji", page.get_by_role("button", name="Emoji", exact=True))
    if width < 1000:
        await page.get_by_role("button", name="Members", exact=True).click()
    members = page.get_by_role("complementary", name="Members")
    for name in ("ann", "bob"):
        await opener.open(f"member {name}", members.get_by_role("button", name=name), keep=True)
        profile = page.get_by_role("dialog", name=f"{name}'s profile")
        if name == "bob":
            await opener.open("profile, More", profile.get_by_role("button", name="More"))
        roles = profile.get_by_role("button", name="Add or remove roles")
        await opener.open("profile, roles", roles)
        await profile.get_by_role("button", name="Close").click()
    if width < 1000:
        await page.keyboard.press("Escape")
        await page.get_by_role("button", name="Channels and communities").click()
    await opener.open("community", page.get_by_role("button", name="Den", exact=True))
    tree = page.get_by_role("navigation", name="Channels")
    await tree.get_by_role("link", name="general", exact=True).hover()
    await opener.open(
        "channel", tree.get_by_role("button", name="More options for general", exact=True)
    )
    await opener.open(
        "channel, right click", tree.get_by_role("link", name="general", exact=True), "right"
    )
    await opener.open("category", tree.get_by_role("button", name="More options for Workshop"))
    await opener.open("category, right click", tree.get_by_text("Workshop"), "right")
    if width >= 1000:  # Phones have a tab instead of this menu.
        own = page.get_by_role("region", name="You")
        await opener.open("own status", own.get_by_role("button").first)
    assert opener.far == []
    assert reader.faults == []


async def test_one_message_shows_its_toolbar(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """The pointer and the keyboard can be at two messages. The one that was reached last has it."""
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    for text in ("first", "second", "third"):
        await ann.post(f"/channels/{channel}/messages", {"content": text})
    reader = await WebUser.open(
        browser, server, "ann", path=f"/channels/{guild}/{channel}", reduced_motion="reduce"
    )
    page, keys = reader.page, reader.page.keyboard
    rows = page.locator("[data-timeline] article")
    tools = page.get_by_role("group", name="Message actions")

    async def shown_at(row: int) -> None:
        await expect(rows.nth(row).get_by_role("group", name="Message actions")).to_have_count(1)
        await expect(tools).to_have_count(1)

    await page.get_by_text("first", exact=True).click(button="right")
    await expect(page.get_by_role("menu")).to_be_visible()
    # Other messages wait until the menu is closed.
    await rows.nth(2).hover(position={"x": 600, "y": 8})
    await shown_at(0)
    await keys.press("Escape")
    await expect(page.get_by_role("menu")).to_have_count(0)
    await shown_at(0)
    await page.get_by_text("second", exact=True).hover()
    await shown_at(1)
    await keys.press("ArrowDown")
    await keys.press("ArrowDown")
    await shown_at(2)
    # A click leaves no toolbar behind.
    await page.get_by_text("first", exact=True).click()
    await shown_at(0)
    await page.get_by_role("heading", name="general", exact=True).hover()
    await expect(tools).to_have_count(0)
    assert reader.faults == []
