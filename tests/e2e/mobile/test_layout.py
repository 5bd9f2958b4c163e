"""The phone layout: bottom sheets, settings as a list, landscape and the keyboard."""

from collections.abc import Callable
from typing import Any

import pytest
from playwright.async_api import Browser, Locator, Page, expect

from tests.demo import media
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, navigate, wait_for_history
from tests.support.e2e.messages import DEVELOPER_MODE, button, guild_and_channel
from tests.support.e2e.phone import IPHONE, KEYBOARD, PHONE, SMALL, TEXT_SHARE, Finger, open_tab
from tests.support.harness import Client, Server, poll_until

Clients = Callable[[str], Client]


async def _open_general(page: Page) -> None:
    """Open a channel with the quick switcher, which also leaves the home screen."""
    await open_tab(page, "Communities")
    await page.get_by_role("button", name="Search", exact=True).tap()
    await page.get_by_role("dialog").get_by_role("combobox").fill("general")
    await page.get_by_role("option", name="general").first.tap()
    await expect(page.get_by_role("navigation", name="Tabs")).to_be_hidden()
    await wait_for_history(page)


async def _messages_path(client: Client) -> str:
    guild = (await client.get("/users/@me/guilds")).body[0]["id"]
    return f"/channels/{(await client.get(f'/guilds/{guild}')).body['system_channel_id']}/messages"


async def _edge(element: Locator, side: str) -> int:
    return round(await element.evaluate(f"element => element.getBoundingClientRect().{side}"))


async def _expect_room_for_text(field: Locator) -> None:
    """Check that a field's text gets 65% of the width, in landscape and on small phones."""
    for width, height in ((667, 375), (320, 568), (360, 740)):
        await field.page.set_viewport_size({"width": width, "height": height})
        await field.evaluate("() => new Promise(requestAnimationFrame)")
        assert await field.evaluate(TEXT_SHARE) >= 0.65, width


async def test_a_long_press_opens_a_sheet_with_reactions(
    server: Server, browser: Browser, clients: Clients
) -> None:
    bob = clients("bob")
    path = await _messages_path(bob)
    message_id = (await bob.post(path, {"content": "quack"})).body["id"]
    await bob.put(f"{path}/{message_id}/reactions/🦆/@me")
    ann = await WebUser.open(
        browser, server, "ann", DEVELOPER_MODE, permissions=["clipboard-read"], **PHONE
    )
    page, inspector = ann.page, Inspector()
    await _open_general(page)
    finger = Finger(await page.context.new_cdp_session(page))
    sheet = page.locator("[data-sheet]")
    favorite = sheet.get_by_role("menuitemcheckbox").first
    reaction = page.get_by_role("article").get_by_role("button", name="🦆")

    async def long_press() -> None:
        await expect(sheet).to_have_count(0)
        await wait_for_history(page)
        await finger.down(page.get_by_role("article").get_by_text("quack"))
        await expect(sheet).to_be_visible()
        await finger.up()

    await long_press()
    assert [await _edge(sheet, side) for side in ("left", "right", "bottom")] == [0, 390, 844]
    await expect(favorite).to_have_text("👍")
    await expect(sheet.get_by_role("blockquote")).to_contain_text("quack")
    await inspector.look(page, "sheet")
    # A tap beside the sheet does not reach the button below it.
    await page.touchscreen.tap(22, 26)
    await expect(sheet).to_have_count(0)
    await expect(page.get_by_role("navigation", name="Communities")).to_be_hidden()

    await reaction.tap()
    await poll_until(lambda: page.evaluate("'hearth.reactionUsage' in localStorage"))
    await long_press()
    await expect(favorite).to_have_text("🦆")
    await expect(favorite).to_be_checked()
    await favorite.tap()
    await expect(reaction).to_have_attribute("aria-pressed", "false")
    for is_pressed in ("true", "false"):
        await wait_for_history(page)
        await finger.double_tap(page.get_by_role("article").get_by_text("quack"))
        await expect(reaction).to_have_attribute("aria-pressed", is_pressed)

    for _ in range(2):
        await long_press()
        await sheet.get_by_role("menuitem", name="More").tap()
        await sheet.get_by_role("menuitem", name="Copy message ID").tap()
    await expect(page.get_by_role("status").get_by_text("Copied")).to_have_count(1)
    assert await page.evaluate("navigator.clipboard.readText()") == message_id

    await long_press()
    await finger.swipe(sheet)
    await finger.up()
    await expect(sheet).to_have_count(0)
    assert inspector.faults + ann.faults == []


async def test_settings_and_dialogs_work_in_landscape(server: Server, browser: Browser) -> None:
    phone: Any = {**PHONE, "viewport": {"width": 844, "height": 390}, "user_agent": IPHONE}
    ann = await WebUser.open(browser, server, "ann", **phone)
    page, inspector = ann.page, Inspector()
    await _open_general(page)
    assert await _edge(page.get_by_role("main"), "width") == 844
    channel_url = page.url

    await page.get_by_role("button", name="Channels and communities").tap()
    await page.get_by_role("button", name="Den", exact=True).tap()
    await page.get_by_role("menuitem", name="Change nickname").tap()
    dialog = page.get_by_role("dialog")
    await expect(dialog.get_by_role("textbox")).to_be_focused()
    # A canceled file chooser sends this event, which must not close the dialog.
    await dialog.get_by_role("textbox").dispatch_event("cancel")
    await page.evaluate(KEYBOARD, 170)
    assert await _edge(dialog, "bottom") <= 170
    await expect(dialog.get_by_role("textbox")).to_be_in_viewport(ratio=0.95)
    await dialog.get_by_role("button", name="Cancel").tap()
    await page.evaluate(KEYBOARD, 390)
    await wait_for_history(page)

    await open_tab(page, "You")
    await inspector.look(page, "you")
    await page.get_by_role("button", name="Settings", exact=True).tap()
    pages = page.get_by_role("navigation", name="Settings")
    await expect(pages).to_be_visible()
    await inspector.look(page, "list")
    assert await page.evaluate(SMALL) == []
    shortcuts = pages.locator("[href$='/keys']")
    await shortcuts.tap()
    await expect(pages).to_be_hidden()
    await expect(page.locator("kbd").first).to_have_text("⌘")
    await page.go_back()
    await expect(shortcuts).to_be_in_viewport()

    await pages.locator("[href$='/security']").tap()
    password = page.get_by_label("New password")
    await password.fill("correct horse")
    await password.locator("..").get_by_role("button", name="Show password").tap()
    await expect(password).to_have_attribute("type", "text")
    await expect(password).to_be_focused()
    await inspector.look(page, "page")
    # The back arrow adds nothing to the history.
    await page.get_by_role("button", name="Back", exact=True).tap()
    await expect(pages).to_be_visible()
    await page.go_back()
    await expect(page).to_have_url(channel_url)
    assert inspector.faults + ann.faults == []


async def test_an_iphone_is_not_scrolled_under_the_finger(
    server: Server, browser: Browser, clients: Clients
) -> None:
    api = clients("ann")
    path = await _messages_path(api)
    first = (await api.post(path, {"content": "short"})).body["id"]
    for _ in range(4):
        await api.post(path, {"content": "line\n" * 30})
    page = (await WebUser.open(browser, server, "ann", user_agent=IPHONE, **PHONE)).page
    await _open_general(page)
    # This hint follows the user's own message, and moves the timeline.
    await expect(page.get_by_role("article").last).to_contain_text("line")
    await api.post(path, {"content": "last"})
    await expect(page.get_by_role("region", name="Install")).to_be_visible()
    timeline, last = page.locator("[data-timeline]"), page.get_by_role("article").last
    await poll_until(lambda: timeline.evaluate("element => element.scrollTop > 1500"))
    await timeline.dispatch_event("touchstart")
    await timeline.evaluate("element => element.scrollTop = 1000")
    await expect(timeline.locator("xpath=following-sibling::button")).to_be_visible()
    before = await _edge(last, "top")

    await api.patch(f"{path}/{first}", {"content": "longer\n" * 10})
    await expect(timeline.locator("> div")).not_to_have_css("margin-top", "0px")
    await expect(timeline).to_have_js_property("scrollTop", 1000)
    assert await _edge(last, "top") == pytest.approx(before, abs=1)
    await timeline.dispatch_event("touchend")
    await expect(timeline).not_to_have_js_property("scrollTop", 1000)
    assert await _edge(last, "top") == pytest.approx(before, abs=1)


async def test_a_long_press_below_the_name_or_on_a_photo_opens_the_message_menu(
    server: Server, browser: Browser, clients: Clients
) -> None:
    page = (await WebUser.open(browser, server, "ann", **PHONE)).page
    await _open_general(page)
    photo = media.encode(media.landscape(200, 100))
    files = page.get_by_label("Files to attach")
    for opener, item, expected in (
        ("Add a photo", "Photo library", ["image/*,video/*", None]),
        ("Add a photo", "Take a photo", ["image/*", "environment"]),
        ("Upload or create", "Upload a file", ["", None]),
    ):
        await button(page, opener).tap()
        async with page.expect_file_chooser():
            await page.get_by_role("menuitem", name=item).tap()
        assert [await files.get_attribute(name) for name in ("accept", "capture")] == expected
    await files.set_input_files({"name": "lake.png", "mimeType": "image/png", "buffer": photo})
    await page.locator("[data-composer]").fill("quack")
    await expect(button(page, "Add a photo")).to_be_visible()
    await page.get_by_role("button", name="Send", exact=True).tap()
    message = page.locator("article:not([data-pending])", has_text="quack")
    devtools: Any = await page.context.new_cdp_session(page)
    menu = page.get_by_role("menu", name="Message")
    for target in (message.get_by_text("quack"), message.locator("a img")):
        await target.tap(trial=True)
        corner = {"x": await _edge(target, "left") + 12, "y": await _edge(target, "top") + 6}
        touch = {"type": "touchStart", "touchPoints": [corner]}
        await devtools.send("Input.dispatchTouchEvent", touch)
        await expect(menu).to_be_visible()
        await Finger(devtools).up()
        await page.touchscreen.tap(22, 26)
        await expect(menu).to_have_count(0)
        await wait_for_history(page)

    # An edit takes the place of the message box, which keeps its draft.
    composer = page.locator("[data-composer]")
    await composer.fill("my draft")
    await _expect_room_for_text(composer)
    await message.get_by_text("quack").click(button="right")
    await menu.get_by_role("menuitem", name="Edit", exact=True).tap()
    await expect(composer).to_be_hidden()
    await _expect_room_for_text(page.locator("[data-edit]"))
    await button(page, "cancel").tap()
    await expect(composer).to_be_visible()
    await expect(composer).to_have_value("my draft")

    guild, _ = await guild_and_channel(clients("ann"))
    forum = await clients("ann").post(f"/guilds/{guild}/channels", {"name": "help", "type": 15})
    await navigate(page, f"/channels/{guild}/{forum.body['id']}")
    await button(page, "New post").first.tap()
    await _expect_room_for_text(page.get_by_role("form").locator("textarea"))


async def test_drawers_and_messages_follow_the_finger(
    server: Server, browser: Browser, clients: Clients
) -> None:
    bob = clients("bob")
    _, channel = await guild_and_channel(bob)
    await bob.post(f"/channels/{channel}/messages", {"content": "quack"})
    phone: Any = {**PHONE, "reduced_motion": "no-preference"}
    ann = await WebUser.open(browser, server, "ann", **phone)
    page = ann.page
    await _open_general(page)
    finger = Finger(await page.context.new_cdp_session(page))
    text = page.get_by_role("article").get_by_text("quack")
    tree = page.get_by_role("navigation", name="Channels")

    await text.tap(trial=True)
    await finger.drag(text, right=80)
    await expect(tree).to_be_visible()
    assert await _edge(tree, "right") == 80
    await finger.up()
    await expect(tree).to_be_hidden()
    await finger.drag(text, right=200)
    await finger.up()
    await expect(page.get_by_role("link", name="Den")).to_be_in_viewport(ratio=1)
    await expect(page.locator("[data-timeline]")).to_have_count(0)
    await finger.drag(tree, right=-80)
    await expect(page.locator("[data-timeline]").get_by_text("quack")).to_be_visible()
    await finger.up()
    await expect(page.locator("[data-timeline]")).to_have_count(0)
    await wait_for_history(page)
    await page.go_forward()
    await expect(tree).to_be_hidden()

    await finger.drag(text, right=-80)
    await finger.up()
    await expect(page.get_by_text("Replying to")).to_be_visible()
    box = page.locator("[data-composer]")
    await expect(box).to_be_focused()

    await button(page, "Emoji").tap()
    for name in (":grinning:", ":joy:", ":joy:"):
        await button(page, name).tap()
    await expect(box).to_have_value("😀😂😂")
    await expect(box).not_to_be_focused()
    assert await page.locator("[data-tile]").count() < 100
    inspector = Inspector()
    await inspector.look(page, "emoji picker")
    await button(page, "Send").tap()
    await expect(page.get_by_role("article").last).to_contain_text("😀😂😂")
    assert inspector.faults + ann.faults == []


async def test_a_keyboard_leaves_room_for_the_conversation_and_the_submit_button(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann = clients("ann")
    guild, channel = await guild_and_channel(ann)
    thread = (await ann.post(f"/channels/{channel}/threads", {"name": "Pond", "type": 11})).body[
        "id"
    ]
    forum = (await ann.post(f"/guilds/{guild}/channels", {"name": "ideas", "type": 15})).body["id"]
    for client, content in ((ann, "mine"), (clients("bob"), "quack")):
        await client.post(f"/channels/{thread}/messages", {"content": content})
    page = (await WebUser.open(browser, server, "ann", **PHONE)).page
    photo: Any = {
        "name": "a.png",
        "mimeType": "image/png",
        "buffer": media.encode(media.landscape(60, 80)),
    }

    async def check(field: Locator, submit: str) -> None:
        await field.fill("This one is from last weekend at the lake. " * 12)
        for width, height in ((390, 480), (360, 330), (740, 160), (390, 844)):
            await page.set_viewport_size({"width": width, "height": height})
            await expect(button(page, submit)).to_be_in_viewport(ratio=0.95)
            await expect(field).to_be_in_viewport(ratio=0.9)
            assert await _edge(page.locator("[data-timeline], [data-fills]").first, "height") >= 56

    await page.goto(f"{server.url}/channels/{guild}/{thread}")
    await page.get_by_role("article").get_by_text("mine").dispatch_event("contextmenu")
    await page.get_by_role("menuitem", name="Edit").tap()
    await check(page.locator("[data-edit]"), "save")
    await button(page, "cancel").tap()
    await page.get_by_role("article").get_by_text("quack").dispatch_event("contextmenu")
    await page.get_by_role("menuitem", name="Reply").tap()
    await page.get_by_label("Files to attach").set_input_files([photo] * 3)
    await check(page.locator("[data-composer]"), "Send")
    await button(page, "Edit a.png").first.tap()
    await expect(page.get_by_role("textbox", name="alt text")).to_be_visible()

    await page.goto(f"{server.url}/channels/{guild}/{forum}")
    await button(page, "New post").first.tap()
    await page.get_by_label("Files to attach").set_input_files(photo)
    await check(page.locator("form textarea"), "Post")
