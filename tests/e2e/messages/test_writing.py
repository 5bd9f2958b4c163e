"""Writing a message."""

import asyncio
from collections.abc import Callable

import aiohttp
from playwright.async_api import Browser, Route, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.harness import Client, Server
from tests.support.samples.images import still


async def write_markdown(reader: WebUser) -> None:
    """Keys add and remove marks, lists go on, and Ctrl Z takes a mark back."""
    page = reader.page
    keys = page.keyboard
    box = page.locator("[data-composer]")
    await keys.type("fire the ")
    await keys.press("Control+b")
    await keys.type("kiln")
    await keys.press("Control+b")
    await keys.type(" soon")
    await expect(box).to_have_value("fire the **kiln** soon")
    for _ in range(4):
        await keys.press("Shift+ArrowLeft")
    await keys.press("Control+Shift+X")
    await expect(box).to_have_value("fire the **kiln** ~~soon~~")
    await keys.press("Control+z")
    await expect(box).to_have_value("fire the **kiln** soon")
    # A pasted address makes the selected text a link.
    await keys.press("End")
    for _ in range(4):
        await keys.press("Shift+ArrowLeft")
    paste = """area => {
        const data = new DataTransfer();
        data.setData("text/plain", "https://kiln.example/");
        const made = { clipboardData: data, bubbles: true, cancelable: true };
        area.dispatchEvent(new ClipboardEvent("paste", made));
    }"""
    await box.evaluate(paste)
    await expect(box).to_have_value("fire the **kiln** [soon](https://kiln.example/)")
    await keys.press("Control+a")
    await keys.type("- clay")
    await keys.press("Shift+Enter")
    await keys.type("glaze")
    await keys.press("Enter")
    items = page.locator("[data-timeline] article").get_by_role("listitem")
    await expect(items).to_have_text(["clay", "glaze"])
    # Without a selection, Ctrl K still opens the list of places.
    await keys.press("Control+k")
    await expect(page.get_by_role("dialog")).to_be_visible()
    await keys.press("Escape")


async def choose_a_skin_tone(reader: WebUser) -> None:
    """The tone is chosen once. Tabs lead to the groups of emoji."""
    page = reader.page
    keys = page.keyboard
    box = page.locator("[data-composer]")
    picker = page.get_by_role("dialog", name="Emoji")
    await page.get_by_role("button", name="Emoji", exact=True).click()
    await picker.get_by_role("button", name="Skin tone").click()
    await page.get_by_role("menuitemradio", name="Medium-dark").click()
    await picker.get_by_role("button", name="People", exact=True).click()
    await expect(picker.get_by_role("button", name="People", exact=True)).to_have_attribute(
        "aria-current", "true"
    )
    await picker.get_by_role("button", name=":wave:").click(modifiers=["Shift"])
    await expect(picker).to_be_visible()
    await keys.press("Escape")
    await expect(box).to_be_focused()
    await expect(box).to_have_value("👋🏾")
    await page.reload()
    await reader.connected()
    await expect(box).to_have_value("👋🏾")
    await box.press_sequentially(" :thumbsup")
    await expect(page.get_by_role("option").first).to_be_visible()
    await keys.press("Enter")
    await expect(box).to_have_value("👋🏾 👍🏾 ")
    await page.get_by_role("button", name="Emoji", exact=True).click()
    recent = picker.get_by_role("region", name="Recently used")
    await expect(recent.get_by_role("button")).to_have_text(["👋🏾"])


async def test_markdown_shortcuts_and_skin_tones(server: Server, browser: Browser) -> None:
    reader = await WebUser.open(browser, server, "ann")
    await reader.go("Den")
    await write_markdown(reader)
    await choose_a_skin_tone(reader)
    assert reader.faults == []


async def test_text_written_after_a_slow_send_later_stays(server: Server, browser: Browser) -> None:
    """Closing the dialog does not stop the request. Its end leaves later text and dialogs alone."""
    reader = await WebUser.open(browser, server, "ann")
    page, answered = reader.page, asyncio.Event()

    async def late(route: Route) -> None:
        if route.request.method == "POST":
            await answered.wait()
        await route.continue_()

    await page.route("**/scheduled-messages", late)
    await reader.go("Den")
    box = page.locator("[data-composer]")
    dialog = page.get_by_role("dialog", name="Send later")
    await box.fill("the kiln is ready")
    await page.get_by_role("button", name="Send later").click()
    await dialog.get_by_role("button", name="Tomorrow morning").click()
    await page.keyboard.press("Escape")
    await expect(dialog).to_have_count(0)
    await box.fill("a second thought")
    await page.get_by_role("button", name="Send later").click()
    await expect(dialog).to_be_visible()
    answered.set()
    await expect(page.get_by_text("1 scheduled message")).to_have_count(1)
    await expect(dialog).to_be_visible()
    await expect(box).to_have_value("a second thought")
    assert reader.faults == []


async def test_a_lost_answer_schedules_nothing_twice(server: Server, browser: Browser) -> None:
    """The second attempt finds the message of the first."""
    reader = await WebUser.open(browser, server, "ann")
    page, left = reader.page, {"GET": 2, "POST": 1}

    async def lose(route: Route) -> None:
        """Lose the first two lists of messages, and the first answer to a new message."""
        if not left[route.request.method]:
            return await route.continue_()
        left[route.request.method] -= 1
        await route.fetch()
        await route.abort()

    await page.route("**/scheduled-messages", lose)
    await reader.go("Den")
    await page.locator("[data-composer]").fill("the kiln is ready")
    await page.get_by_role("button", name="Send later").click()
    dialog = page.get_by_role("dialog", name="Send later")
    await dialog.get_by_role("button", name="Tomorrow morning").click()
    await expect(page.get_by_text("Can't reach the server")).to_be_visible()
    await dialog.get_by_role("button", name="Tomorrow morning").click()
    await expect(dialog).to_have_count(0)
    await expect(page.get_by_role("button", name="1 scheduled message")).to_be_visible()
    assert left == {"GET": 0, "POST": 0}


async def send_a_text_later(reader: WebUser, eye: Inspector) -> None:
    """A message waits on the server, and its author changes it and sends it."""
    page = reader.page
    box = page.locator("[data-composer]")
    await box.fill("the kiln is ready")
    await page.get_by_role("button", name="Send later").click()
    await expect(page.get_by_role("button", name="Tomorrow morning")).to_be_visible()
    await eye.look(page, "send later")
    await page.get_by_role("button", name="Tomorrow morning").click()
    await expect(box).to_have_value("")
    waiting = page.get_by_role("button", name="1 scheduled message")
    await waiting.click()
    dialog = page.get_by_role("dialog", name="Scheduled messages")
    await dialog.get_by_role("button", name="Delete").click()
    await expect(dialog.get_by_role("button", name="Undo")).to_be_visible()
    await eye.look(page, "scheduled messages")
    await dialog.get_by_role("button", name="Undo").click()
    await dialog.get_by_role("button", name="Edit").click()
    await expect(dialog.get_by_label("Message")).to_be_visible()
    await eye.look(page, "scheduled messages, edit")
    await dialog.get_by_label("Message").fill("the kiln is hot")
    await dialog.get_by_role("button", name="Save").click()
    await expect(dialog.get_by_role("listitem")).to_contain_text("the kiln is hot")
    await reader.expect_messages([])
    await dialog.get_by_role("button", name="Send now").click()
    await expect(dialog).to_contain_text("No scheduled messages.")
    await reader.expect_messages(["the kiln is hot"])
    await expect(waiting).to_have_count(0)
    await page.keyboard.press("Escape")


async def test_texts_files_and_stickers_are_sent_later(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """Files and stickers wait on the server with their message, and a reload changes nothing."""
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    form = aiohttp.FormData({"name": "wave", "tags": "hello"})
    form.add_field("file", still(width=64, height=64), filename="wave.png")
    created = await ann.call("POST", f"/guilds/{guild}/stickers", data=form)
    assert created.status == 201, created.body
    reader, eye = await WebUser.open(browser, server, "ann", bypass_csp=True), Inspector()
    page = reader.page
    await reader.go("Den")
    await send_a_text_later(reader, eye)

    image = {"name": "kiln.png", "mimeType": "image/png", "buffer": still(width=300, height=200)}
    later = page.get_by_role("button", name="Send later")
    dialog = page.get_by_role("dialog", name="Send later")
    await page.get_by_label("Files to attach").set_input_files([image])
    await later.click()
    await page.get_by_role("button", name="Tomorrow morning").click()
    await expect(dialog).to_have_count(0)
    await expect(page.get_by_role("list", name="Attached files")).to_have_count(0)

    await page.get_by_role("button", name="Stickers").click()
    picker = page.get_by_role("dialog", name="Stickers")
    await picker.get_by_role("button", name="Send later").click()
    await picker.get_by_role("button", name="wave").click()
    await dialog.get_by_role("button", name="Tomorrow morning").click()
    await expect(dialog).to_have_count(0)

    await page.reload()
    await reader.connected()
    await page.get_by_role("button", name="2 scheduled messages").click()
    waiting = page.get_by_role("dialog", name="Scheduled messages")
    file = waiting.locator("li", has_text="kiln.png").first
    await expect(file.get_by_role("list", name="Files")).to_be_visible()
    await expect(waiting.get_by_role("img", name="wave")).to_be_visible()
    await eye.look(page, "scheduled files")
    await file.get_by_role("button", name="Send now").click()
    await expect(page.locator("article").get_by_role("img", name="kiln.png")).to_be_visible()
    # The server posts the message first, and then deletes the scheduled one.
    await expect(file).to_have_count(0)
    await waiting.get_by_role("button", name="Delete").click()
    await expect(waiting).to_contain_text("Message deleted.")
    assert reader.faults + eye.faults == []
