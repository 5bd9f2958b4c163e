"""Selected text gets formatting buttons, and selected messages are deleted or forwarded."""

from collections.abc import Callable

from playwright.async_api import Browser, Locator, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.e2e.layout import find_layout_faults
from tests.support.e2e.phone import Finger
from tests.support.harness import Client, Server, poll_until

Clients = Callable[[str], Client]

PHONE = {"viewport": {"width": 360, "height": 740}, "is_mobile": True, "has_touch": True}
WORDS = ["one", "two", "three", "four", "five"]


async def fill_channel(ann: Client) -> tuple[str, str]:
    """Post `WORDS` in the first channel. Return the IDs of its guild and of the channel."""
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    for word in WORDS:
        await ann.post(f"/channels/{channel}/messages", {"content": word})
    return guild, channel


def button(page: Page, name: str) -> Locator:
    return page.get_by_role("button", name=name, exact=True)


def row(page: Page, word: str) -> Locator:
    return page.get_by_role("article").filter(has=page.get_by_text(word, exact=True))


async def is_above(upper: Locator, lower: Locator) -> bool:
    first = await upper.bounding_box()
    second = await lower.bounding_box()
    return bool(first and second and 0 <= first["y"] <= second["y"] - first["height"] + 1)


async def test_by_mouse_and_keyboard(server: Server, browser: Browser, clients: Clients) -> None:
    ann = clients("ann")
    guild, channel = await fill_channel(ann)
    target = (await ann.post(f"/guilds/{guild}/channels", {"name": "archive"})).body["id"]
    reader = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{channel}")
    page = reader.page
    inspector = Inspector()

    composer = page.locator("[data-composer]")
    await composer.press_sequentially("so very")
    await page.keyboard.press("Control+Shift+ArrowLeft")
    await button(page, "Bold").click()
    await button(page, "Spoiler").click()
    await expect(composer).to_have_value("so **||very||**")
    await expect(button(page, "Bold")).to_have_attribute("aria-pressed", "true")
    await inspector.look(page, "formatting buttons")
    for key in ("Tab", "Enter"):
        await page.keyboard.press(key)
    await expect(composer).to_have_value("so ||very||")
    for earlier in ("so **||very||**", "so **very**", "so very"):
        await page.keyboard.press("Control+z")
        await expect(composer).to_have_value(earlier)

    await row(page, "four").click(button="right")
    await page.get_by_role("menuitem", name="Select").click()
    await row(page, "two").get_by_role("checkbox").click(modifiers=["Shift"])
    await page.keyboard.press("Shift+ArrowUp")
    await expect(page.get_by_text("4 selected")).to_be_visible()
    await inspector.look(page, "selected messages")
    for key in ("ArrowDown", "Space", "f"):
        await page.keyboard.press(key)
    dialog = page.get_by_role("dialog", name="Forward 3 messages")
    await dialog.get_by_role("button", name="archive").click()
    await dialog.get_by_role("button", name="Forward", exact=True).click()
    await expect(row(page, "two")).to_be_focused()
    await expect(composer).to_have_value("so very")
    copies = reversed((await ann.get(f"/channels/{target}/messages")).body)
    texts = [copy["message_snapshots"][0]["message"]["content"] for copy in copies]
    assert texts == ["one", "three", "four"]

    await row(page, "four").focus()
    await page.keyboard.press("ArrowDown")
    for key in ("x", "Shift+ArrowUp", "Shift+ArrowUp", "Shift+ArrowDown", "Delete"):
        await page.keyboard.press(key)
        await expect(page.get_by_role("checkbox").first).to_be_attached()
    async with page.expect_response("**/bulk-delete") as deletion:
        await page.get_by_role("dialog").get_by_role("button", name="Delete").click()
        await expect(button(page, "Undo")).to_have_count(1)
        await expect(row(page, "five")).to_have_count(0)
    assert (await deletion.value).ok
    await expect(page.get_by_role("article").last).to_contain_text("three")
    assert inspector.faults + reader.faults == []


async def test_by_touch(server: Server, browser: Browser, clients: Clients) -> None:
    ann = clients("ann")
    guild, channel = await fill_channel(ann)
    path = f"/channels/{guild}/{channel}"
    reader = await WebUser.open(browser, server, "ann", path=path, **PHONE)
    page = reader.page
    finger = Finger(await page.context.new_cdp_session(page))
    inspector = Inspector()

    async def hold(element: Locator, menu_item: str) -> None:
        await finger.down(element)
        item = page.get_by_role("menuitem", name=menu_item, exact=True)
        await expect(item).to_be_visible()
        await finger.up()
        await item.tap()

    # The buttons stay clear of the system's menu above the text, and leave the keyboard open.
    composer = page.locator("[data-composer]")
    await composer.fill("hi")
    await composer.select_text()
    await button(page, "Italic").tap()
    await expect(composer).to_have_value("*hi*")
    await expect(composer).to_be_focused()
    assert await is_above(composer, page.get_by_role("toolbar", name="Formatting"))
    await inspector.look(page, "formatting buttons")
    await page.keyboard.press("End")

    # The picker replaces Android's keyboard, which resizes the page.
    await page.set_viewport_size({"width": 360, "height": 430})
    await expect(composer).to_be_in_viewport()
    await button(page, "Emoji").tap()
    await page.set_viewport_size({"width": 360, "height": 740})
    picker = page.get_by_role("dialog", name="Emoji")
    await hold(button(page, ":joy:"), "Add to favorites")
    await picker.get_by_role("region", name="Favorites").get_by_role("button").tap()
    await button(page, ":grinning:").tap()
    await button(page, "Backspace").tap()
    await expect(composer).to_have_value("*hi*😂")
    await expect(row(page, "five")).to_be_in_viewport(ratio=1)
    await inspector.look(page, "docked picker")
    await button(page, "Send").tap()
    await poll_until(lambda: is_above(row(page, "hi"), composer))
    assert await is_above(composer, picker)
    assert (await ann.get("/users/@me/settings")).body["favorite_emojis"] == ["😂"]
    await page.set_viewport_size({"width": 740, "height": 360})
    await expect(button(page, ":grinning:")).to_be_in_viewport(ratio=1)
    assert await find_layout_faults(page) == []
    await page.set_viewport_size({"width": 360, "height": 740})
    await button(page, "Show keyboard").tap()
    await expect(composer).to_be_focused()
    await expect(picker).to_have_count(0)
    # The page keeps room for a keyboard, until it's clear that none comes.
    await expect(page.locator(":root[data-keyboard]")).to_have_count(0)

    await hold(row(page, "four"), "Edit")
    await button(page, "Insert emoji").tap()
    await expect(picker).to_be_visible()
    await poll_until(lambda: is_above(page.locator("[data-edit]"), picker))
    await button(page, "Cancel").or_(button(page, "cancel")).tap()
    await expect(picker).to_have_count(0)

    await hold(row(page, "five"), "Select")
    await row(page, "three").get_by_role("checkbox").tap()
    await inspector.look(page, "selected messages")
    await button(page, "Delete").tap()
    await page.get_by_role("dialog").get_by_role("button", name="Delete").tap()
    await button(page, "Undo").tap()
    await expect(row(page, "five")).to_be_visible()
    await hold(row(page, "five"), "Select")
    await expect(composer).to_be_hidden()
    await page.go_back()
    await expect(composer).to_be_visible()
    assert inspector.faults + reader.faults == []
