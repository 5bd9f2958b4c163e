"""The verification level and the followers of a channel in the web client."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.calls import Speaker
from tests.support.e2e.messages import button
from tests.support.harness import Client, Server


async def test_the_verification_level_is_set_and_explained(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    owner, member, eye = clients("ann"), clients("bob"), Inspector()
    guild = (await owner.get("/users/@me/guilds")).body[0]["id"]
    general = (await owner.get(f"/guilds/{guild}")).body["system_channel_id"]
    invite = (await owner.post(f"/channels/{general}/invites", {})).body["code"]
    await member.delete(f"/users/@me/guilds/{guild}")
    await member.post(f"/invites/{invite}", {})
    settings = f"/settings/guild/{guild}/overview"
    ann = await Speaker.come(browser, server, "ann", 440, path=settings)
    bob = await Speaker.come(browser, server, "bob", 440)
    await ann.page.get_by_label("Verification level").select_option("3")
    skipped = ann.page.get_by_text("This server can't send email")
    await expect(skipped.last).to_be_visible()
    await skipped.last.scroll_into_view_if_needed()
    await eye.look(ann.page, "level")
    await expect(bob.page.get_by_text("member of this community for 10 minutes")).to_be_visible()
    await expect(bob.page.get_by_text("You can't send messages here yet.")).to_be_visible()
    await eye.look(bob.page, "unverified")
    bob_id = (await member.get("/users/@me")).body["id"]
    await owner.patch(f"/guilds/{guild}/members/{bob_id}", {"flags": 4})
    await bob.say("Let in")
    await ann.page.goto(f"{server.url}/channels/{guild}/{general}")
    await expect(ann.page.get_by_text("Let in").first).to_be_visible()
    await button(skipped.locator(".."), "Dismiss").click()
    await expect(skipped).to_have_count(0)
    assert ann.faults == bob.faults == eye.faults == []


async def test_a_manager_removes_a_follower(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    owner, member, eye = clients("ann"), clients("bob"), Inspector()
    guild = (await owner.get("/users/@me/guilds")).body[0]["id"]
    news = (await owner.post(f"/guilds/{guild}/channels", {"name": "news", "type": 5})).body["id"]
    inbox = (await member.post("/guilds", {"name": "Chess Club"})).body["system_channel_id"]
    await member.post(f"/channels/{news}/followers", {"webhook_channel_id": inbox})
    await member.delete(f"/users/@me/guilds/{guild}")
    ann = await Speaker.come(browser, server, "ann", 440)
    page = ann.page
    await page.get_by_role("link", name="news").first.click(button="right")
    await page.get_by_role("menuitem", name="Edit channel").click()
    await page.get_by_role("radio", name="Followers").check()
    row = page.get_by_role("listitem").filter(has_text="Chess Club")
    await expect(row).to_contain_text("Paused")
    await eye.look(page, "followers")
    await button(row, "Remove").click()
    await button(page.get_by_role("dialog", name="Remove Chess Club"), "Remove").click()
    await expect(page.get_by_text("No communities follow this channel.")).to_be_visible()
    assert (await member.get(f"/channels/{inbox}/webhooks")).body == []
    assert ann.faults == eye.faults == []
