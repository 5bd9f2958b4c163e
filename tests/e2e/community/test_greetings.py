"""Greetings, moderators' commands and the empty GIF tab, as an owner and as a member."""

from collections.abc import Callable
from typing import Any

import pytest
from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, create_invite, navigate
from tests.support.harness import PASSWORD, Client, Server

PHONE: dict[str, Any] = {
    "viewport": {"width": 360, "height": 740},
    "has_touch": True,
    "is_mobile": True,
}


@pytest.mark.parametrize("device", [{}, PHONE], ids=["desktop", "phone"])
async def test_an_owner_greets_new_members(
    server: Server, browser: Browser, clients: Callable[[str], Client], device: dict[str, Any]
) -> None:
    ann, inspector = clients("ann"), Inspector()
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    code = await create_invite(ann)
    path = f"/settings/guild/{guild}/automations"
    owner = await WebUser.open(browser, server, "ann", path=path, **device)
    page = owner.page
    await page.get_by_role("button", name="Write a greeting").click()
    dialog = page.get_by_role("dialog", name="Greeting")
    preview = dialog.get_by_role("group", name="Preview")
    await expect(preview).to_contain_text("Welcome to Den, @ann! You're member number 2.")
    await inspector.look(page, "greeting dialog")
    await dialog.get_by_label("Message").fill("Hello ")
    await dialog.get_by_role("button", name="Member's name").click()
    await expect(preview).to_contain_text("Hello @ann")
    await dialog.get_by_role("button", name="Save greeting").click()
    section = page.get_by_role("region", name="Greeting")
    await expect(section).to_contain_text("Posted in #general")
    await inspector.look(page, "greeting")

    for name in ("dan", "eve"):
        await server.create_user(name, PASSWORD).close()
    await clients("dan").patch("/users/@me", {"global_name": "**@everyone**"})
    await clients("dan").post(f"/invites/{code}", {})
    path = f"/channels/{guild}/{channel}"
    dan = await WebUser.open(browser, server, "dan", path=path, **device)
    greeting = dan.page.get_by_role("article").last
    await expect(greeting).to_contain_text("Hello @**@everyone**")
    await expect(greeting.get_by_role("button", name="Den")).to_be_visible()

    await page.get_by_role("button", name="Edit greeting").click()
    await dialog.get_by_label("Send to").select_option(label="A DM from you")
    await dialog.get_by_role("button", name="Save greeting").click()
    await expect(section).to_contain_text("Sent as a DM from ann")
    eve = await WebUser.open(browser, server, "eve", **device)
    await clients("eve").post(f"/invites/{code}", {})
    owner_id = (await ann.get("/users/@me")).body["id"]
    dm = (await clients("eve").post("/users/@me/channels", {"recipient_id": owner_id})).body["id"]
    await navigate(eve.page, f"/channels/@me/{dm}")
    await expect(eve.page.get_by_role("article")).to_contain_text("from the community Den")
    assert (await ann.get("/users/@me/channels")).body == []

    await ann.delete(f"/guilds/{guild}/greeting")
    await expect(page.get_by_role("button", name="Write a greeting")).to_be_visible()

    await dan.page.get_by_role("button", name="Emoji" if device else "GIFs", exact=True).click()
    await dan.page.get_by_role("tab", name="GIFs").click()
    await expect(dan.page.get_by_text("Ask the operator who runs this server")).to_be_visible()
    assert inspector.faults + owner.faults + dan.faults + eve.faults == []


async def test_moderators_commands_open_dialogs(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann, inspector = clients("ann"), Inspector()
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    server.admin_call("add_operator", {"user": "ann"})
    bot = server.bot("helper", "ann", int(guild))
    command = {"name": "ban", "description": "The bot's own"}
    await bot.put(f"/applications/{bot.id}/commands", [command])
    await bot.close()
    for text in ("one", "two", "three"):
        await clients("bob").post(f"/channels/{channel}/messages", {"content": text})
    path = f"/channels/{guild}/{channel}"
    owner = await WebUser.open(browser, server, "ann", path=path)
    page = owner.page
    composer = page.locator("[data-composer]")

    # The bot's command comes first, and choosing the built-in one doesn't turn into it.
    await composer.press_sequentially("/ban")
    await expect(page.get_by_role("option")).to_contain_text(["The bot's own", "Built-in"])
    await page.get_by_role("option", name="Built-in").click()
    await page.keyboard.type("b")
    await page.get_by_role("option", name="bob").click()
    await page.keyboard.type("posts spam\n")
    await expect(page.get_by_role("dialog", name="Ban bob").get_by_label("Reason")).to_have_value(
        "posts spam"
    )
    await page.get_by_role("button", name="Cancel").click()

    await owner.say("/purge 2")
    dialog = page.get_by_role("dialog", name="Delete 2 messages?")
    await dialog.get_by_role("button", name="Delete").click()
    await expect(page.get_by_text("three", exact=True)).to_be_hidden()
    await expect(page.get_by_text("one", exact=True)).to_be_visible()
    # In a reply, the number counts only that member's messages.
    await owner.say("mine")
    await page.get_by_text("one", exact=True).click(button="right")
    await page.get_by_role("menuitem", name="Reply").click()
    await owner.say("/purge 1")
    await page.get_by_role("dialog").get_by_role("button", name="Delete").click()
    await expect(page.get_by_text("one", exact=True)).to_be_hidden()
    await expect(page.get_by_text("mine", exact=True)).to_be_visible()
    await owner.say("/kick ann")
    await expect(page.get_by_text("You can't use /kick on ann.")).to_be_visible()

    bob = await WebUser.open(browser, server, "bob", path=path)
    # Enter does nothing until the page knows whether a bot has this command.
    await bob.page.locator("[data-composer]").fill("/ban")
    await expect(bob.page.get_by_role("option")).to_contain_text(["The bot's own"])
    await bob.say("/kick ann")
    await expect(bob.page.get_by_text("You can't use /kick here.")).to_be_visible()

    await owner.say("/timeout bob 10m calm down")
    dialog = page.get_by_role("dialog", name="Time out bob")
    await expect(dialog.get_by_role("radio", name="10 minutes")).to_be_checked()
    await inspector.look(page, "timeout")
    await dialog.get_by_role("button", name="Time out").click()
    await expect(bob.page.locator("[data-composer]")).to_be_hidden()

    await page.get_by_role("button", name="GIFs", exact=True).click()
    await expect(page.get_by_role("link", name="Get a key from KLIPY")).to_be_visible()
    await inspector.look(page, "GIF tab")
    await page.get_by_role("button", name="Enter a key").click()
    await expect(page).to_have_url(f"{server.url}/console/settings/gifs")
    assert inspector.faults == []
