"""Undo in the web client: the offer after an action, deleted things, and a whole moderator."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.e2e.scenarios import scenario
from tests.support.harness import Client, Server


@scenario
async def test_an_owner_takes_back_what_a_moderator_did(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann, bob = clients("ann"), clients("bob")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    at = f"/guilds/{guild}"
    general = (await ann.get(at)).body["system_channel_id"]
    cat = server.create_user("cat")
    server.join(int(guild), "cat")
    boss = (await ann.post(f"{at}/roles", {"name": "Boss", "permissions": "8"})).body["id"]
    team = (await ann.post(f"{at}/roles", {"name": "Crew"})).body["id"]
    bob_id = (await bob.get("/users/@me")).body["id"]
    for user_id, role in ((bob_id, boss), (cat.id, team)):
        await ann.put(f"{at}/members/{user_id}/roles/{role}")
    await bob.post(f"/channels/{general}/messages", {"content": "Cheap pots"})
    reader, inspector = await WebUser.open(browser, server, "ann"), Inspector()
    page = reader.page
    # The offer lasts ten seconds, which a slow machine could miss.
    await page.evaluate(
        "const every = setInterval; setInterval = (f, ms) => every(f, ms === 1e4 ? 1e7 : ms); 0"
    )
    await reader.go("Den")

    def button(name: str):
        return page.get_by_role("button", name=name, exact=True)

    # The offer works above the open panel, and the messages return to the open channel.
    timeline = page.locator("[data-timeline]")
    await timeline.get_by_role("button", name="bob").last.click(button="right")
    await page.get_by_role("menuitem", name="Open in mod view").click()
    await button("Delete messages from the last hour").click()
    await page.get_by_label("Reason").press("Enter")
    await expect(timeline.get_by_text("Cheap pots")).to_have_count(0)
    await button("Undo").click()
    await expect(timeline.get_by_text("Cheap pots")).to_have_count(1)
    await page.get_by_role("dialog").get_by_role("button", name="Close").click()

    plans = (await ann.post(f"{at}/channels", {"name": "plans"})).body["id"]
    await bob.patch(f"{at}/roles/{guild}", {"permissions": "8"})
    await bob.patch(f"/channels/{general}", {"name": "bobs"})
    await ann.patch(f"/channels/{general}", {"name": "anns"})
    await bob.delete(f"{at}/roles/{team}")
    await bob.put(f"{at}/bans/{cat.id}", {}, headers={"X-Audit-Log-Reason": "Because"})
    await bob.delete(f"/channels/{plans}")
    await page.get_by_role("banner").get_by_role("button", name="Den").click()
    await page.get_by_role("menuitem", name="Community settings").click()
    await page.get_by_role("link", name="Recovery").click()
    deleted = page.get_by_role("listitem").filter(has_text="Deleted the channel #plans")
    await expect(deleted).to_be_visible()
    await inspector.look(page, "deleted")
    await deleted.get_by_role("button", name="Restore").click()
    await expect(deleted).to_have_count(0)
    assert (await ann.get(f"/channels/{plans}")).status == 200

    await page.get_by_role("radio", name="Revert a moderator's actions").check()
    await page.get_by_label("Member or bot").select_option(label="bob (4)")
    await expect(page.get_by_text("Changed or used since", exact=True)).to_be_visible()
    await inspector.look(page, "moderator")
    await page.get_by_role("checkbox", name="Changed the role @everyone").uncheck()
    await button("Revert 3 actions").press("Enter")
    await expect(page.get_by_text("2 actions were reverted.")).to_be_visible()
    assert (await ann.get(f"{at}/members/{cat.id}")).body["roles"] == [team]
    await page.get_by_role("switch", name="Also overwrite later changes").check()
    await page.get_by_role("checkbox", name="All 2 actions").check()
    await button("Revert 2 actions").click()
    await expect(page.get_by_text("There is nothing to revert in this time range.")).to_be_visible()
    assert (await ann.get(f"/channels/{general}")).body["name"] == "general"
    await page.get_by_role("link", name="Audit log").click()
    await expect(page.get_by_text("ann restored #plans")).to_be_visible()
    await expect(page.get_by_text("ann restored the role Crew")).to_be_visible()
    assert reader.faults == inspector.faults == []

    # Users who only manage channels find the page too.
    await ann.patch(f"{at}/roles/{team}", {"permissions": "16"})
    reader = await WebUser.open(browser, server, "cat")
    page = reader.page
    await reader.go("Den")
    await page.get_by_role("banner").get_by_role("button", name="Den").click()
    await page.get_by_role("menuitem", name="Community settings").click()
    await expect(page.get_by_role("link", name="Recovery")).to_be_visible()
