"""Shared pages in the web client."""

import re
from collections.abc import Callable

from playwright.async_api import Browser, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.e2e.messages import button, guild_and_channel
from tests.support.harness import Client, Server

FAQ = "# Setup FAQ\nThe server listens on port 80.\n\nBackups run every night.\n- [ ] Test them"


async def share(author: Client, channel: str, text: str) -> str:
    """Create a page that everyone may edit, and return its path."""
    guild = (await author.get(f"/channels/{channel}")).body["guild_id"]
    sent = await author.post(f"/channels/{channel}/messages", {"content": text})
    path = f"/channels/{channel}/messages/{sent.body['id']}"
    assert "page" in (await author.put(f"{path}/page", {"role_ids": [guild]})).body
    return path


async def tick_a_task_of_someone_else(page: Page, author: Client, channel: str) -> None:
    path = await share(author, channel, "- [ ] Buy milk")
    await page.get_by_role("checkbox", name="Buy milk").click()
    await expect(page.get_by_role("article").last).to_contain_text("Last edited by ann")
    assert (await author.get(path)).body["content"] == "- [x] Buy milk"


async def test_two_people_edit_a_page(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    bob, eye = clients("bob"), Inspector()
    guild, channel = await guild_and_channel(bob)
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
    await button(post, "Save").click()
    await expect(post.locator("ins")).to_have_text("443.")
    await expect(page.get_by_text("Someone else has changed")).to_have_count(0)
    assert "409" in ann.faults.pop()  # The browser logs the refusal.
    await eye.look(page, "conflict")
    await button(post, "Add their changes").click()
    await expect(editor).to_have_value(FAQ.replace("night", "hour").replace("80", "443"))
    await editor.press("Enter")
    await expect(editor).to_have_value(re.compile("\n[^\n]*Test them\n"))
    await editor.press("Control+Enter")
    await expect(editor).to_have_count(0)
    await expect(post).to_contain_text("Last edited by ann")
    await expect(post.get_by_text("edited", exact=True)).to_have_count(0)
    await eye.look(page, "page")

    await button(post, "History").click()
    history = page.get_by_role("dialog", name="Page history")
    await history.get_by_label("Version").select_option(index=1)
    await expect(history.locator("del")).to_have_text("80.")
    await eye.look(page, "history")
    await button(history, "Restore").click()
    await expect(post).to_contain_text("every night")

    await tick_a_task_of_someone_else(page, bob, channel)
    adult = await clients("ann").post(f"/guilds/{guild}/channels", {"name": "late", "nsfw": True})
    await share(clients("ann"), adult.body["id"], "Adult FAQ")
    assert len((await clients("ann").get(f"/guilds/{guild}/pages")).body) == 3
    composer = page.locator("[data-composer]")
    await composer.fill("/reply faq")
    await expect(page.get_by_role("option")).to_have_text([re.compile("Setup FAQ")])
    await eye.look(page, "reply")
    await composer.press("Enter")
    await expect(composer).to_have_value(FAQ.replace("80", "443"))

    bot = server.bot("helper", "ann", int(guild))
    command = {"name": "reply", "description": "The bot's own"}
    await bot.put(f"/applications/{bot.id}/commands", [command])
    await bot.close()
    await composer.fill("/reply")
    await expect(page.get_by_role("option", name="Built-in")).to_be_visible()
    await expect(page.get_by_role("option", name="The bot's own")).to_be_visible()
    assert ann.faults == eye.faults == []
