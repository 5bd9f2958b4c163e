"""A member contacts the moderators, and one who gets the role later saves the conversation."""

import time

from playwright.async_api import expect

from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from tests.support.e2e.browser import WebUser


async def test_a_request_reaches_a_new_moderator(server, browser, clients):
    api = clients("ann")
    guild = (await api.get("/users/@me/guilds")).body[0]["id"]
    channel = (await api.post(f"/guilds/{guild}/channels", {"name": "desk"})).body["id"]
    role = await api.post(f"/guilds/{guild}/roles", {"permissions": str(P.MANAGE_THREADS)})
    role_id, home = role.body["id"], f"/channels/{guild}/{channel}"

    async def give_role(name):
        (member,) = (await api.get(f"/guilds/{guild}/members/search?query={name}")).body
        user_id = member["user"]["id"]
        await api.put(f"/guilds/{guild}/members/{user_id}/roles/{role_id}")

    await give_role("ann")
    await api.put(f"/guilds/{guild}/contact", {"channel_id": channel, "role_id": role_id})
    ann = await WebUser.open(browser, server, "ann", path=home)
    bob = await WebUser.open(browser, server, "bob", path=home)
    await ann.page.locator("header [aria-haspopup=menu]").first.click()
    await ann.page.get_by_role("menuitem", name="Contact the moderators").click()
    await ann.page.get_by_label("Subject").fill("A question")
    await ann.page.get_by_role("dialog").get_by_label("Message").fill("Is this private?")
    await ann.page.get_by_role("dialog").get_by_role("button", name="Send").click()
    await expect(ann.page.locator("[data-timeline]")).to_contain_text("Is this private?")
    await expect(bob.page.get_by_text("A question")).to_have_count(0)
    await give_role("bob")
    await expect(bob.page.get_by_text("is waiting for a reply")).to_be_visible()
    await bob.page.reload()
    await bob.page.get_by_role("button", name="Review").click()
    await expect(bob.page.locator("[data-timeline]")).to_contain_text("Is this private?")
    await ann.page.locator("nav").get_by_role("link", name="A question").click(button="right")
    async with ann.page.expect_download() as saving:
        await ann.page.get_by_role("menuitem", name="Save as text").click()
    saved = await (await saving.value).path()
    assert "    Is this private?" in saved.read_text()
    assert ann.faults == bob.faults == []


async def test_a_timed_out_member_answers_the_moderators(server, browser, clients):
    api = clients("ann")
    guild = (await api.get("/users/@me/guilds")).body[0]["id"]
    channel = (await api.post(f"/guilds/{guild}/channels", {"name": "desk"})).body["id"]
    role = await api.post(f"/guilds/{guild}/roles", {"permissions": str(P.MANAGE_THREADS)})
    ann_id = (await api.get("/users/@me")).body["id"]
    bob_id = (await clients("bob").get("/users/@me")).body["id"]
    await api.put(f"/guilds/{guild}/members/{ann_id}/roles/{role.body['id']}")
    await api.put(f"/guilds/{guild}/contact", {"channel_id": channel, "role_id": role.body["id"]})
    until = timestamp(int(time.time() * 1000) + 3_600_000)
    await api.patch(f"/guilds/{guild}/members/{bob_id}", {"communication_disabled_until": until})
    request = {"name": "Why?", "content": "I was timed out"}
    thread = (await clients("bob").post(f"/channels/{channel}/contact", request)).body["id"]
    bob = await WebUser.open(browser, server, "bob", path=f"/channels/{guild}/{thread}")
    await expect(bob.page.locator("[data-timeline]")).to_contain_text("I was timed out")
    composer = bob.page.locator("main").get_by_role("textbox")
    await expect(composer).to_have_count(0)
    await api.post(f"/channels/{thread}/messages", {"content": "What happened?"})
    await composer.press_sequentially("A mistake")
    async with bob.page.expect_response(f"**/{thread}/messages") as sending:
        await composer.press("Enter")
    assert (await sending.value).status == 200
    assert bob.faults == []
