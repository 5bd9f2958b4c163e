"""Moderation in the web client: members page, member details, pruning and permissions."""

import sqlite3
from collections.abc import Callable
from contextlib import closing

from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, navigate, wait_indexed
from tests.support.e2e.scenarios import scenario
from tests.support.harness import Client, Server

VIEW = 1 << 10


@scenario
async def test_a_moderator_finds_users_and_checks_permissions(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann, bob = clients("ann"), clients("bob")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    at = f"/guilds/{guild}"
    general = (await ann.get(at)).body["system_channel_id"]
    cat = server.create_user("cat")
    server.join(int(guild), "cat")
    role = (await ann.post(f"{at}/roles", {"name": "Crew"})).body["id"]
    rules = [{"id": guild, "deny": VIEW}, {"id": role, "allow": VIEW}]
    private = {"name": "Staff", "type": 4, "permission_overwrites": rules}
    staff = (await ann.post(f"{at}/channels", private)).body["id"]
    await ann.post(f"{at}/channels", {"name": "plans", "parent_id": staff})
    for nick in ("Seller", None):
        await bob.patch(f"{at}/members/@me", {"nick": nick})
    await bob.post(f"/channels/{general}/messages", {"content": "Cheap pots"})
    await wait_indexed(ann, at, 1, content="pots")
    reader, inspector = await WebUser.open(browser, server, "ann"), Inspector()
    page = reader.page
    await reader.go("Den")

    def button(name: str):
        return page.get_by_role("button", name=name, exact=True)

    # From a name in a message to its permissions, and into that user's view.
    await (
        page.locator("[data-timeline]").get_by_role("button", name="bob").last.click(button="right")
    )
    await page.get_by_role("menuitem", name="View permissions").click()
    await page.get_by_label("Channel", exact=True).select_option(label="#plans")
    await button("View channels: Denied · Why?").click()
    await expect(page.get_by_text("This channel denies it for @everyone.")).to_be_visible()
    await button("View as bob").click()
    plans = page.get_by_role("link", name="plans")
    await expect(page.get_by_text("You're viewing this community as bob.")).to_be_visible()
    await expect(plans).to_have_count(0)
    await button("Exit view").click()
    await expect(plans).to_be_visible()

    # The members page finds a former name, and the panel acts and takes it back.
    await page.get_by_role("banner").get_by_role("button", name="Den").click()
    await page.get_by_role("menuitem", name="Community settings").click()
    await page.get_by_role("link", name="Members").click()
    await page.get_by_label("Search", exact=True).fill("sell")
    await expect(page.get_by_text("formerly Seller")).to_be_visible()
    await button("bob").click()
    panel = page.get_by_role("dialog", name="bob", exact=True)
    await expect(panel.get_by_text("Cheap pots")).to_be_visible()
    await panel.get_by_role("radio", name="Notes").check()
    await panel.get_by_label("New note").fill("Sells pots")
    await button("Add note").click()
    await expect(panel.get_by_role("radio", name="Notes (1)")).to_be_checked()
    await button("Time out").click()
    await page.get_by_label("Reason").fill("Adverts")
    await page.keyboard.press("Enter")
    await expect(panel.get_by_text("Timed out", exact=True)).to_be_visible()
    await panel.get_by_role("radio", name="History").check()
    await expect(panel.get_by_text("Adverts")).to_be_visible()
    await inspector.look(page, "panel")
    await panel.get_by_role("button", name="Close").click()

    # Many at once, after a dry run.
    await page.get_by_label("Search", exact=True).clear()
    await expect(page.get_by_text("3 members", exact=True)).to_be_visible()
    await page.get_by_label("Select all shown").check()
    await button("More").click()
    await page.get_by_role("menuitem", name="Add role").click()
    await page.get_by_role("menuitem", name="Crew").click()
    await expect(page.get_by_text("2 members will gain access to Staff and #plans")).to_be_visible()
    assert (await ann.get(f"{at}/members/{cat.id}")).body["roles"] == []
    await button("Apply change").click()
    await expect(page.get_by_text("2 members updated.")).to_be_visible()
    await inspector.look(page, "members")
    await button("Kick").click()
    await page.get_by_role("dialog", name="Kick 2 members?").get_by_label("Reason").press("Enter")
    await expect(page.get_by_text("Not a member")).to_have_count(2)
    await button("Prune members").click()
    await expect(page.get_by_text("No one will be removed.")).to_be_visible()
    await expect(button("Remove 0 members")).to_be_disabled()
    assert reader.faults == inspector.faults == []


@scenario
async def test_each_change_of_permissions_has_a_dry_run(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann, bob = clients("ann"), clients("bob")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    at, bob_id = f"/guilds/{guild}", (await bob.get("/users/@me")).body["id"]
    role = (await ann.post(f"{at}/roles", {"name": "Crew"})).body["id"]
    private = {"name": "Staff", "type": 4, "permission_overwrites": [{"id": guild, "deny": VIEW}]}
    staff = (await ann.post(f"{at}/channels", private)).body["id"]
    kiln = (await ann.post(f"{at}/channels", {"name": "kiln"})).body["id"]
    await ann.put(f"{at}/members/{bob_id}/roles/{role}")
    reader = await WebUser.open(browser, server, "ann")
    page = reader.page
    await reader.go("Den")

    def button(name: str):
        return page.get_by_role("button", name=name, exact=True)

    await page.locator(f"[data-place='{kiln}']").drag_to(
        page.locator(f"[data-place='{staff}']"), target_position={"x": 60, "y": 10}
    )
    await expect(page.get_by_text("1 member will lose access to #kiln")).to_be_visible()
    assert (await bob.get(f"/channels/{kiln}")).status == 200
    await button("Sync permissions").click()
    await expect(page.get_by_role("dialog")).to_have_count(0)
    assert (await bob.get(f"/channels/{kiln}")).status == 403

    # A view leaves a hidden channel, and follows changes.
    link = page.get_by_role("link", name="kiln")
    await link.click()
    await page.get_by_role("banner").get_by_role("button", name="Den").click()
    await page.get_by_role("menuitem", name="View as…").click()
    await page.get_by_label("Role", exact=True).select_option(label="@Crew")
    await button("View").click()
    await expect(page.get_by_role("heading", name="general", exact=True)).to_be_visible()
    await expect(link).to_have_count(0)
    await ann.put(f"/channels/{kiln}/permissions/{role}", {"type": 0, "allow": VIEW})
    await expect(link).to_be_visible()

    await page.goto(f"{server.url}/settings/guild/{guild}/roles#{role}")
    await page.get_by_role("radio", name="Permissions").check()
    await page.get_by_role("switch", name="Administrator").check()
    await button("Save").click()
    await expect(page.get_by_text("1 member will gain access to Staff")).to_be_visible()
    await button("Cancel").click()
    await button("Delete").click()
    await expect(page.get_by_text("1 member will lose access to #kiln")).to_be_visible()
    await button("Cancel").click()
    await button("View as this role").click()
    await expect(page.get_by_text("You're viewing this community as @Crew.")).to_be_visible()
    assert reader.faults == []


async def test_actions_of_the_members_page_can_be_undone(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """The panel opens from the audit log and the bans. A prune removes the users that it named."""
    server.create_user("cat")
    ann, bob = clients("ann"), clients("bob")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    at = f"/guilds/{guild}"
    server.join(int(guild), "cat")
    general = (await ann.get(at)).body["system_channel_id"]
    await bob.patch(f"{at}/members/@me", {"nick": "Bo"})
    await bob.post(f"/channels/{general}/messages", {"content": "Cheap pots"})
    await wait_indexed(ann, at, 1, content="pots")
    assert server.stop() == 0
    with closing(sqlite3.connect(server.data / "metadata.db")) as database, database:
        database.execute("UPDATE members SET joined_at_ms = 1")
    server.start()
    reader = await WebUser.open(browser, server, "ann", path=f"/settings/guild/{guild}/audit")
    page = reader.page

    def button(name: str):
        return page.get_by_role("button", name=name, exact=True)

    async def leave_panel_for(tab: str) -> None:
        await page.get_by_role("dialog").get_by_role("button", name="Close").click()
        await expect(page.get_by_role("dialog")).to_have_count(0)
        await navigate(page, f"/settings/guild/{guild}/{tab}")

    await button("Bo").first.click()
    reported = page.get_by_role("dialog").get_by_text("Cheap pots")
    await expect(reported).to_be_visible()
    await button("Delete messages from the last hour").click()
    await button("Delete messages").click()
    await expect(reported).to_have_count(0)
    await button("Undo").click()
    await expect(reported).to_be_visible()
    for undo in (True, False):
        await button("Ban").click()
        await page.get_by_label("Reason").press("Enter")
        await expect(button("Unban")).to_be_visible()
        if undo:
            await button("Undo").click()
            await expect(button("Kick")).to_be_visible()
    await expect(page.get_by_label("Reason")).to_have_count(0)
    await leave_panel_for("bans")
    await button("bob").click()
    await page.get_by_role("dialog").get_by_role("button", name="Unban").click()
    await expect(page.get_by_text("Not a member")).to_be_visible()

    await leave_panel_for("members")
    await page.get_by_label("Select cat").check()
    await button("Prune members").click()
    await expect(page.get_by_role("dialog").get_by_role("listitem")).to_contain_text(["cat"])
    await button("Remove 1 member").click()
    await expect(page.get_by_text("1 member", exact=True)).to_be_visible()
    await expect(page.get_by_text("1 selected")).to_have_count(0)

    # A kick from a profile has its reason in the audit log.
    server.join(int(guild), "cat")
    await navigate(page, f"/channels/{guild}/{general}")
    await (
        page.get_by_role("complementary", name="Members").get_by_role("button", name="cat").click()
    )
    await (
        page.get_by_role("dialog", name="cat's profile").get_by_role("button", name="More").click()
    )
    await page.get_by_role("menuitem", name="Kick", exact=True).click()
    await page.get_by_label("Reason").fill("too loud")
    await button("Kick").click()
    await expect(page.get_by_label("Reason")).to_have_count(0)
    await navigate(page, f"/settings/guild/{guild}/audit")
    await expect(page.get_by_role("listitem").filter(has_text="too loud")).to_contain_text(
        "ann kicked cat"
    )
    assert reader.faults == []
