"""Creating a community: the first invite, the checklist and the settings."""

import asyncio
import re
from collections.abc import Callable

from playwright.async_api import Browser, Route, expect

from hearth.core.permissions import P
from tests.support.e2e.browser import WebUser, navigate
from tests.support.harness import PASSWORD, Client, Server

SHARING = "navigator.share = async (data) => { window.shared = data.url }"


async def test_a_starter_set_becomes_a_community_with_a_checklist(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    api, bob = clients("ann"), clients("bob")  # The alert of a later login would cover the steps.
    ann = await WebUser.open(browser, server, "ann", script=SHARING)
    page = ann.page
    await page.get_by_role("button", name="Add a community").click()
    await page.get_by_role("button", name="Create a community").click()
    await page.get_by_label("Name", exact=True).fill("Raiders")
    await page.get_by_role("radio", name="Gaming").check()
    await page.get_by_text("Edit channels and roles").click()
    await page.get_by_label("Channel 4 name").fill("Best Moments")
    await page.get_by_role("button", name="Remove channel 3").click()
    await expect(page.get_by_role("region", name="Preview")).to_contain_text("best-moments")
    await page.get_by_role("button", name="Create community").click()
    await page.get_by_role("button", name="Share").click()
    code = (await page.evaluate("shared")).split("/")[-1]
    await page.reload()
    await page.get_by_role("button", name="Open Raiders").click()

    # The steps tick themselves, also on another device, and older communities have none.
    steps = page.get_by_role("region", name="First steps")
    await expect(steps).to_contain_text("0 of 4 done")
    await ann.say("Hello")
    guild = (await bob.post(f"/invites/{code}", {})).body["guild"]["id"]
    await expect(steps).to_contain_text("2 of 4 done")
    await page.get_by_role("link", name="best-moments").click()
    await expect(steps).to_have_count(0)
    await page.go_back()
    await expect(steps).to_be_visible()
    other = await WebUser.open(browser, server, "ann")
    elsewhere = other.page.get_by_role("region", name="First steps")
    await other.go("Raiders")
    await expect(elsewhere).to_contain_text("2 of 4 done")
    await other.go("Den")
    await expect(elsewhere).to_have_count(0)
    await other.go("Raiders")
    await page.get_by_role("button", name="Dismiss alert").click()
    await expect(steps).to_be_visible()
    await elsewhere.get_by_role("button", name="Dismiss checklist").click()
    await expect(steps).to_have_count(0)

    # Members read the news, and moderators also post there and see their own channel.
    channels = {item["name"]: item for item in (await api.get(f"/guilds/{guild}/channels")).body}
    roles = {item["name"]: item for item in (await api.get(f"/guilds/{guild}/roles")).body}
    assert "best-moments" in channels
    assert "find-a-group" not in channels
    assert not int(roles["Moderator"]["permissions"]) & (P.ADMINISTRATOR | P.MANAGE_ROLES)

    async def posts() -> list[int]:
        paths = [f"/channels/{channels[n]['id']}/messages" for n in ("news", "moderators")]
        return [(await bob.post(path, {"content": "hi"})).status for path in paths]

    assert 200 not in await posts()
    bob_id = (await bob.get("/users/@me")).body["id"]
    await api.put(f"/guilds/{guild}/members/{bob_id}/roles/{roles['Moderator']['id']}")
    assert await posts() == [200, 200]

    await navigate(page, f"/settings/guild/{guild}")
    for label, choice in (
        ("Welcome channel", "#news"),
        ("Default notifications", "Only @mentions"),
    ):
        async with page.expect_response(re.compile(rf"/guilds/{guild}$")):
            await page.get_by_label(label).select_option(label=choice)
    saved = (await api.get(f"/guilds/{guild}")).body
    assert saved["system_channel_id"] == channels["news"]["id"]
    assert saved["default_message_notifications"] == 1
    assert ann.faults == other.faults == []


async def test_the_invite_and_the_welcome_channel_show_what_holds(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    api = clients("ann")
    guild = (await api.get("/users/@me/guilds")).body[0]["id"]
    channel = (await api.patch(f"/guilds/{guild}", {"system_channel_flags": 5})).body
    ann = await WebUser.open(browser, server, "ann", script=SHARING)
    page = ann.page
    await ann.go("Den")
    await page.get_by_role("button", name="Den", exact=True).last.click()
    await page.get_by_role("menuitem", name="Invite people").click()
    dialog = page.get_by_role("dialog")
    await expect(dialog.get_by_role("button", name="Share")).to_be_enabled()
    held: asyncio.Queue[Route] = asyncio.Queue()
    await page.route("**/channels/*/invites", held.put)
    await dialog.get_by_label("Max uses").select_option("1")
    await dialog.get_by_role("button", name="Create link").click()
    for name in ("Share", "Copy link"):
        await expect(dialog.get_by_role("button", name=name)).to_be_disabled()
    await expect(dialog.get_by_role("textbox", name="Link")).to_have_value("")
    await (await held.get()).continue_()
    await dialog.get_by_role("button", name="Share").click()
    code = (await page.evaluate("shared")).split("/")[-1]
    invites = (await api.get(f"/guilds/{guild}/invites")).body
    assert [invite["max_uses"] for invite in invites if invite["code"] == code] == [1]

    await page.keyboard.press("Escape")
    await expect(dialog).to_have_count(0)
    await navigate(page, f"/settings/guild/{guild}")
    await expect(page.get_by_label("Welcome channel")).to_have_value("")
    async with page.expect_response(re.compile(rf"/guilds/{guild}$")):
        await page.get_by_label("Welcome channel").select_option(channel["system_channel_id"])
    assert (await api.get(f"/guilds/{guild}")).body["system_channel_flags"] == 4
    assert ann.faults == []


async def test_the_last_operator_learns_why_the_account_stays(
    server: Server, browser: Browser
) -> None:
    server.admin_call("add_operator", {"user": "bob"})
    page = (await WebUser.open(browser, server, "bob", path="/settings/account")).page
    await page.get_by_role("button", name="Delete account").click()
    await page.get_by_role("dialog").get_by_label("bob").fill("bob")
    await page.get_by_role("dialog").get_by_label("Password").fill(PASSWORD)
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("dialog")).to_contain_text("You're the only operator")
