"""Shared pages in the web client."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.e2e.messages import button, guild_and_channel
from tests.support.harness import Client, Server

FAQ = "# Setup FAQ\nThe server listens on port 80.\n\nBackups run every night."


async def test_two_people_edit_a_page(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    bob, eye = clients("bob"), Inspector()
    _, channel = await guild_and_channel(bob)
    sent = await clients("ann").post(f"/channels/{channel}/messages", {"content": FAQ})
    path = f"/channels/{channel}/messages/{sent.body['id']}"
    ann = await WebUser.open(browser, server, "ann")
    await ann.go("Den")
    page = ann.page
    post = page.get_by_role("article").last
    await post.click(button="right", position={"x": 4, "y": 8})
    await page.get_by_role("menuitem", name="More").click()
    await page.get_by_role("menuitem", name="Make shared page").click()
    await page.get_by_role("dialog").get_by_text("@everyone").click()
    await eye.look(page, "share")
    await button(page, "Make shared page").click()

    await button(post.locator("[data-page]"), "Edit").click()
    editor = page.locator("[data-edit]")
    await editor.fill(FAQ.replace("night", "hour"))
    version_id = (await bob.get(path)).body["page"]["version_id"]
    await bob.patch(path, {"content": FAQ.replace("80", "443"), "page_version_id": version_id})
    await expect(post.locator("ins")).to_have_text("443.")
    await eye.look(page, "conflict")
    await button(post, "Add their changes").click()
    await expect(editor).to_have_value(FAQ.replace("night", "hour").replace("80", "443"))
    await editor.press("Enter")
    await expect(post).to_contain_text("Last edited by ann")
    await eye.look(page, "page")

    await button(post, "History").click()
    history = page.get_by_role("dialog", name="Page history")
    await history.get_by_label("Version").select_option(index=1)
    await expect(history.locator("del")).to_have_text("80.")
    await eye.look(page, "history")
    await button(history, "Restore").click()
    await expect(post).to_contain_text("every night")

    composer = page.locator("[data-composer]")
    await composer.fill("/reply faq")
    await expect(page.get_by_role("option", name="Setup FAQ")).to_be_visible()
    await eye.look(page, "reply")
    await composer.press("Enter")
    await expect(composer).to_have_value(FAQ.replace("80", "443"))
    assert ann.faults == eye.faults == []
