"""The first evening of a community: its creation, the invite, the checklist and the settings."""

import re
from collections.abc import Callable

import pytest
from playwright.async_api import Browser, expect

from hearth.core.permissions import P
from tests.e2e.people import CHROMIUM, Reader
from tests.harness import Client, Server

pytestmark = pytest.mark.skipif(not CHROMIUM.exists(), reason=f"there is no {CHROMIUM}")

SHARING = "navigator.share = async (data) => { window.shared = data.url }"


@pytest.mark.soak
async def test_a_starter_set_becomes_a_community_with_a_checklist(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = await Reader.open(browser, server, "ann", script=SHARING)
    page, api, bob = ann.page, clients("ann"), clients("bob")
    await page.get_by_role("button", name="Add a community").click()
    await page.get_by_role("button", name="Create a community").click()
    await page.get_by_label("Name", exact=True).fill("Raiders")
    await page.get_by_role("radio", name="Gaming").check()
    await page.get_by_text("Edit channels and roles").click()
    await page.get_by_label("Name of channel 4").fill("Best Moments")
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
    other = await Reader.open(browser, server, "ann")
    elsewhere = other.page.get_by_role("region", name="First steps")
    await other.go("Raiders")
    await expect(elsewhere).to_contain_text("2 of 4 done")
    await other.go("Den")
    await expect(elsewhere).to_have_count(0)
    await other.go("Raiders")
    await elsewhere.get_by_role("button", name="Remove the checklist").click()
    await expect(steps).to_have_count(0)

    # Members read the news, and moderators also post there and see their own channel.
    channels = {each["name"]: each for each in (await api.get(f"/guilds/{guild}/channels")).body}
    roles = {each["name"]: each for each in (await api.get(f"/guilds/{guild}/roles")).body}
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

    await page.goto(f"{server.url}/settings/guild/{guild}")
    for label, choice in (("Welcome channel", "#news"), ("Default notifications", "Only mentions")):
        async with page.expect_response(re.compile(rf"/guilds/{guild}$")):
            await page.get_by_label(label).select_option(label=choice)
    saved = (await api.get(f"/guilds/{guild}")).body
    assert saved["system_channel_id"] == channels["news"]["id"]
    assert saved["default_message_notifications"] == 1
    assert ann.faults == other.faults == []
