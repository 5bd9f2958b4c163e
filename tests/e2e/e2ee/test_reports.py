"""A report of an encrypted message, from its reader to the operator's console."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser
from tests.support.e2e.e2ee import encrypted_dm
from tests.support.e2e.messages import button, choose
from tests.support.harness import PASSWORD, Client, Server
from tests.support.samples.photos import encode, quadrants


async def test_an_operator_without_a_key_sees_only_the_reported_message_and_its_photo(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    server.admin_call("create_user", {"username": "cat", "password": PASSWORD})
    server.admin_call("add_operator", {"user": "cat"})
    channel, first, second = await encrypted_dm(clients)
    await first.send(channel, "between us")
    ann = await first.open(browser, server, channel)
    await ann.expect_messages(["between us"])
    photo = encode(quadrants(90, 60), "JPEG")
    await ann.page.locator("input[type=file]").first.set_input_files(
        {"name": "offer.jpg", "mimeType": "image/jpeg", "buffer": photo}
    )
    await ann.say("buy now")

    page = (await second.open(browser, server, channel)).page
    await choose(page.locator("[data-text]", has_text="buy now"), "Report message")
    dialog = page.get_by_role("dialog", name="Report a message by ann")
    await expect(dialog).to_contain_text("discloses this one message and its files")
    await dialog.get_by_role("radio", name="Spam").check()
    await button(dialog, "Send report").click()
    await expect(dialog).to_be_hidden()

    operator = await WebUser.open(browser, server, "cat", path="/console/reports")
    quotes = operator.page.get_by_role("list", name="At the time of the report")
    await expect(quotes).to_contain_text("buy now")
    await expect(quotes).to_contain_text("Its author's signature is valid.")
    await expect(quotes.get_by_alt_text("offer.jpg")).to_have_js_property("naturalWidth", 90)
    await expect(quotes).not_to_contain_text("between us")
    assert operator.faults == []
