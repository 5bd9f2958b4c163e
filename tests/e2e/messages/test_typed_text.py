"""Typed text keeps its direction and its mentions, and outlasts a reload and its target."""

from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import Any

from playwright.async_api import Browser, expect

from tests.support.e2e.browser import SENT_MESSAGES, WebUser
from tests.support.e2e.messages import guild_and_channel
from tests.support.harness import Client, Server

Clients = Callable[[str], Client]


async def test_an_edit_and_a_poll_are_not_lost(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann, bob = clients("ann"), clients("bob")
    guild, channel = await guild_and_channel(ann)
    path = f"/channels/{channel}/messages"
    message = (await bob.post(path, {"content": "at 7"})).body
    reader = await WebUser.open(browser, server, "bob", path=f"/channels/{guild}/{channel}")
    page = reader.page
    page.on("dialog", lambda dialog: dialog.accept())
    composer, editor = page.locator("[data-composer]"), page.get_by_label("Edit message")
    await reader.expect_messages(["at 7"])
    await composer.press("ArrowUp")
    await editor.fill("at 9")
    await page.reload()
    await reader.connected()
    await expect(editor).to_have_value("at 9")
    await ann.delete(f"{path}/{message['id']}")
    await expect(page.get_by_text("The message that you were editing was deleted.")).to_be_visible()
    await expect(composer).to_have_value("at 9")

    async def open_poll() -> None:
        await page.locator("main [aria-haspopup=menu]").last.click()
        await page.get_by_role("menuitem", name="Create poll").click()

    question = page.get_by_role("textbox", name="Question")
    await open_poll()
    await question.fill("מתי ניפגש?")
    await expect(question).to_have_css("direction", "rtl")
    await page.reload()
    await reader.connected()
    await open_poll()
    await expect(question).to_have_value("מתי ניפגש?")
    await page.keyboard.press("Escape")
    await page.get_by_role("button", name="Discard").click()
    await open_poll()
    await expect(question).to_have_value("")
    assert reader.faults == []


async def test_a_copied_message_keeps_its_mention_and_direction(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann = clients("ann")
    guild, channel = await guild_and_channel(ann)
    path = f"/channels/{channel}/messages"
    content = f"<@{(await ann.get('/users/@me')).body['id']}> שלום"
    await ann.post(path, {"content": content})
    reader = await WebUser.open(
        browser,
        server,
        "ann",
        path=f"/channels/{guild}/{channel}",
        permissions=["clipboard-read", "clipboard-write"],
    )
    page, composer = reader.page, reader.page.locator("[data-composer]")
    await page.locator(SENT_MESSAGES).click(button="right", position={"x": 3, "y": 8})
    await page.get_by_role("menuitem", name="Copy text").click()
    await expect(page.get_by_text("Copied")).to_be_visible()
    assert await page.evaluate("navigator.clipboard.readText()") == "@ann שלום"
    await page.reload()
    await reader.connected()
    await composer.press("ControlOrMeta+V")
    await expect(composer).to_have_css("direction", "rtl")
    await composer.press("Enter")
    await reader.expect_messages(["@ann שלום"] * 2)
    assert [message["content"] for message in (await ann.get(path)).body] == [content] * 2

    # A message that waits for the connection shows its files.
    await page.context.set_offline(True)
    notes: Any = {"name": "notes.txt", "mimeType": "text/plain", "buffer": b"cone 6"}
    await page.get_by_label("Files to attach").set_input_files(files=[notes])
    await composer.press("Enter")
    pending = page.locator("[data-pending]")
    await expect(pending.get_by_text("notes.txt", exact=True)).to_be_visible()
    await expect(pending).to_have_accessible_name("Sending: notes.txt")


async def test_the_edit_of_a_scheduled_message_outlasts_it(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann = clients("ann")
    guild, channel = await guild_and_channel(ann)
    due = (datetime.now(UTC) + timedelta(days=1)).isoformat()
    path = "/users/@me/scheduled-messages"
    body = {"channel_id": channel, "content": "at 7", "scheduled_at": due}
    scheduled = (await ann.post(path, body)).body
    reader = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{channel}")
    page, dialog = reader.page, reader.page.get_by_role("dialog")
    await page.get_by_role("button", name="scheduled").click()
    await dialog.get_by_role("button", name="Edit").click()
    await dialog.locator("textarea").fill("at 9")
    await ann.delete(f"{path}/{scheduled['id']}")
    await expect(page.locator("[data-composer]")).to_have_value("at 9")
