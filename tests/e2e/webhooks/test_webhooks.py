"""Webhooks in the web client: creating one, and recovering from a leaked URL."""

from collections.abc import Callable
from typing import Any

import aiohttp
from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser
from tests.support.e2e.crop_dialog import apply_crop
from tests.support.harness import Client, Server
from tests.support.samples.images import still


async def post(server: Server, address: str, **body: Any) -> int:
    """Post through a webhook, and return the status."""
    assert address.startswith(f"{server.url}/api/webhooks/")
    async with aiohttp.request("POST", address, json=body) as response:
        return response.status


async def test_a_webhook_is_created_replaced_moved_and_deleted(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = await WebUser.open(browser, server, "ann")
    page = ann.page
    await ann.go("Den")
    await page.get_by_role("link", name="general").first.click(button="right")
    await page.get_by_role("menuitem", name="Edit channel").click()
    settings = page.get_by_role("dialog", name="#general")
    await settings.get_by_role("radio", name="Webhooks").check()
    await settings.get_by_role("button", name="Create webhook").click()
    form = page.get_by_role("dialog", name="Create webhook")
    await expect(form).to_contain_text("Webhooks can't mention @everyone here")
    await form.locator("input[type=file]").set_input_files(
        {"name": "a.png", "mimeType": "image/png", "buffer": still()}
    )
    await apply_crop(page)
    await expect(form.locator("img")).to_be_visible()
    await form.get_by_role("textbox", name="Name").fill("Builds")
    await page.keyboard.press("Enter")
    ready = page.get_by_role("dialog", name="Your webhook is ready")
    address = await ready.get_by_role("textbox", name="Webhook URL").input_value()
    await ready.get_by_role("radio", name="GitHub").check()
    await expect(ready.get_by_role("textbox", name="Webhook URL")).to_have_value(
        f"{address}/github"
    )
    await ready.get_by_role("button", name="Done").click()
    await expect(settings.get_by_role("listitem")).to_contain_text("never used")
    await settings.get_by_role("button", name="Close").click()

    # Each name begins a group of its own, and none has a profile.
    assert await post(server, address, content="Passed") == 204
    assert await post(server, address, content="Free gifts", username="bob") == 204
    spam = page.get_by_role("article").filter(has_text="Free gifts")
    await expect(page.get_by_role("article").filter(has_text="Passed")).to_contain_text("Builds")
    await expect(spam.get_by_text("APP", exact=True)).to_be_visible()
    await expect(spam.locator("img")).to_have_js_property("complete", True)
    await spam.get_by_role("button", name="bob").click()
    about = page.get_by_role("dialog", name="bob")
    await expect(about).to_contain_text("Builds#general · last used")
    await about.get_by_role("button", name="Reset URL").click()
    fresh = await about.get_by_role("textbox", name="Webhook URL").input_value()
    assert await post(server, address, content="More gifts") == 401
    await about.get_by_role("button", name="Delete messages").click()
    question = page.get_by_role("dialog", name="Delete Builds's messages?")
    await question.get_by_role("button", name="Delete messages").click()
    await expect(spam).to_have_count(0)

    guild = page.url.split("/")[4]
    other = await clients("ann").post(f"/guilds/{guild}/channels", {"name": "alerts"})
    await page.goto(f"{server.url}/settings/guild/{guild}/webhooks")
    rows = page.get_by_role("main").get_by_role("listitem")
    await page.get_by_role("main").get_by_role("searchbox").fill("nothing")
    await expect(rows).to_have_text(["No webhooks found."])
    await page.get_by_role("main").get_by_role("searchbox").fill(address)
    await page.get_by_role("button", name="Edit Builds").click()
    form = page.get_by_role("dialog", name="Edit webhook")
    await form.get_by_role("textbox", name="Name").fill("Deploys")
    await form.get_by_role("combobox", name="Channel").select_option(other.body["id"])
    await form.get_by_role("button", name="Save").click()
    await expect(rows).to_contain_text("Deploys#alerts")
    await rows.get_by_role("button", name="Reset").click()
    await page.get_by_role("button", name="Reset URL").click()
    await page.get_by_role("button", name="Done").click()
    assert await post(server, fresh, content="Late") == 401
    await page.get_by_role("button", name="Edit Deploys").click()
    await form.get_by_role("button", name="Delete").click()
    question = page.get_by_role("dialog", name="Delete the webhook Deploys?")
    await question.get_by_role("button", name="Delete").click()
    await expect(rows).to_have_text(["No webhooks found."])
    await page.get_by_role("link", name="Audit log").click()
    await expect(page.get_by_role("main")).to_contain_text("deleted the webhook Deploys")
    assert ann.faults == []
