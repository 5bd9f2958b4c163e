"""The search of an encrypted conversation, which runs on the device."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.e2ee import encrypted_dm
from tests.support.harness import Client, Server


async def test_a_search_finds_messages_and_sends_no_word(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    channel, ann, bob = await encrypted_dm(clients)
    await bob.send(channel, "The Marzipán is ready: https://discord.gg/marzipan")
    await ann.send(channel, "I want marzipan")
    await bob.send(channel, "And some tea")
    page = (await ann.open(browser, server, channel)).page
    sent: list[str] = []
    page.context.on("request", lambda request: sent.append(f"{request.url} {request.post_data}"))
    await expect(page.get_by_role("feed").get_by_text("And some tea")).to_be_visible()

    await page.keyboard.press("Control+f")
    field = page.get_by_role("search").get_by_role("combobox")
    await field.fill("from:bob marzipan")
    await field.press("Enter")
    results = page.locator("[data-result]")
    await expect(page.get_by_text("No older messages match.")).to_be_visible()
    await expect(results).to_have_count(1)
    await expect(results.locator("mark").first).to_have_text("Marzipán")

    await bob.send(channel, "More marzipan", only_to_self=True)
    await page.reload()
    await expect(page.get_by_text("can't open weren't searched.")).to_be_visible()
    await expect(results).to_have_count(1)

    await page.get_by_role("radio", name="Everywhere").click()
    await expect(page.get_by_text("Encrypted conversations aren't included.")).to_be_visible()
    await expect(field).to_have_value("")
    assert any(f"/channels/{channel}/messages" in request for request in sent)
    assert not [request for request in sent if "marzipan" in request.lower()]
