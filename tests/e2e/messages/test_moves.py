"""A moderator moves messages, readers follow them, and Undo brings them back."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.harness import Client, Server


async def test_moving_and_undoing(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channels = f"/guilds/{guild}/channels"
    late = (await ann.post(channels, {"name": "late"})).body["id"]
    hidden = [{"id": guild, "type": 0, "deny": "1024"}]
    staff = (await ann.post(channels, {"name": "staff", "permission_overwrites": hidden})).body[
        "id"
    ]
    messages = f"/channels/{staff}/messages"
    question = (await ann.post(messages, {"content": "How do I print?"})).body["id"]
    await ann.post(messages, {"content": "No idea", "message_reference": {"message_id": question}})
    reader = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{staff}")
    page, inspector = reader.page, Inspector()
    original = page.locator(f'[data-message-id="{question}"]')

    await original.click(button="right")
    await page.get_by_role("menuitem", name="Move", exact=True).click()
    dialog = page.get_by_role("dialog", name="Move 1 message")
    await dialog.get_by_role("button", name="late").click()
    await dialog.get_by_role("button", name="Move", exact=True).click()
    await expect(dialog.get_by_role("alert")).to_contain_text("More people")
    await inspector.look(page, "moving messages")
    await dialog.get_by_role("button", name="Move anyway").click()
    await expect(page.get_by_role("button", name="View in #late")).to_be_visible()
    await expect(original).to_have_count(0)

    # The reply that stayed still quotes the question, and leads to it.
    await page.get_by_role("button", name="How do I print?").click()
    await expect(page).to_have_url(f"{server.url}/channels/{guild}/{late}/{question}")
    await expect(original).to_be_visible()
    await page.get_by_role("button", name="Undo", exact=True).click()
    await expect(original).to_have_count(0)

    old_link = f"/channels/{guild}/{late}/{question}"
    page = (await WebUser.open(browser, server, "ann", path=old_link)).page
    await expect(page).to_have_url(f"{server.url}/channels/{guild}/{staff}/{question}")
    await expect(page.locator(f'[data-message-id="{question}"]')).to_be_visible()
    notice = page.get_by_text("moved 1 message")
    await expect(notice).to_have_count(0)

    body = {"channel_id": late, "messages": [question], "accepted_warnings": ["readers"]}
    await ann.post(f"{messages}/move", body)
    await notice.click(button="right")
    await page.get_by_role("menuitem", name="Undo").click()
    await expect(notice).to_have_count(0)
    await expect(page.locator(f'[data-message-id="{question}"]')).to_be_visible()
