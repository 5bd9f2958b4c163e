"""Setting retention rules at each level, and the notice that members see."""

import os
from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, navigate
from tests.support.harness import PASSWORD, Client, Server

IMAGES = os.environ.get("HEARTH_PICTURES")


async def test_rules_are_previewed_and_shown_to_members(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    server.admin_call("add_operator", {"user": "ann"})
    api = clients("ann")
    guild = (await api.get("/users/@me/guilds")).body[0]["id"]
    ann, inspector = await WebUser.open(browser, server, "ann"), Inspector()
    page = ann.page
    preview, save = (page.get_by_role("button", name=f"{v} rule") for v in ("Preview", "Save"))

    async def look(name: str) -> None:
        await inspector.look(page, name)
        for width in (390, 1440) if IMAGES else ():
            await page.set_viewport_size({"width": width, "height": 800})
            for scheme in ("dark", "light"):
                await page.emulate_media(color_scheme=scheme)
                path = f"{IMAGES}/retention-{name}-{width}-{scheme}.png"
                await page.screenshot(path=path, animations="disabled")

    await ann.go("Den")
    await ann.say("Soon gone")
    await ann.expect_messages(["Soon gone"])
    await page.get_by_role("link", name="general", exact=True).click(button="right")
    await page.get_by_role("menuitem", name="Edit channel").click()
    await page.get_by_role("radio", name="Retention").check(force=True)
    await page.get_by_label("Keep messages").fill("1m")
    await expect(page.get_by_text("Enter whole days")).to_be_visible()
    await expect(preview).to_be_disabled()
    await look("channel")
    await page.get_by_label("Keep messages").fill("1")
    await page.keyboard.press("Enter")
    await expect(page.get_by_text("0 files")).to_be_visible()
    await expect(page.get_by_text("0 messages")).to_have_count(0)
    await look("preview")
    await save.click()
    await expect(page.get_by_text("Channel rule:")).to_be_visible()
    await page.keyboard.press("Escape")
    await expect(page.get_by_text("Retention will permanently delete")).to_be_visible()
    await page.get_by_role("button", name="Next notice").click()
    await expect(page.get_by_role("note")).to_contain_text("Messages are deleted after 1 day.")
    await look("notice")
    channel = page.url.rpartition("/")[2]
    for path, days, shown in (  # Edits from elsewhere reach the open channel.
        (f"/channels/{channel}", 9, 9),
        (f"/guilds/{guild}", 5, 5),
        (f"/guilds/{guild}", None, 9),
    ):
        await api.put(f"{path}/retention", {"message_days": days, "file_days": None})
        await expect(page.get_by_role("note")).to_contain_text(f"deleted after {shown} days.")
    assert ann.faults == []

    await navigate(page, "/console/retention")
    await page.get_by_label("Keep files").fill("90")
    await preview.click()
    await save.click()
    await page.get_by_label("Current password").fill(PASSWORD)
    await page.keyboard.press("Enter")
    await expect(page.get_by_text("Server rule:")).to_be_visible()
    await look("server")

    await navigate(page, f"/settings/guild/{guild}/retention")
    await expect(page.get_by_text("Files are deleted after 90 days.")).to_be_visible()
    await page.get_by_label("Keep audit log").fill("30")
    await preview.click()
    await save.click()
    await expect(page.get_by_text("Community rule:")).to_be_visible()
    await look("community")
    await page.get_by_label("Keep audit log").fill("")
    await page.get_by_role("button", name="Remove rule").click()
    await expect(page.get_by_text("Community rule:")).to_have_count(0)

    await api.patch(f"/guilds/{guild}", {"name": "Renamed"})
    await page.get_by_role("link", name="Recovery").click()
    await page.get_by_role("radio", name="Revert a moderator's actions").check(force=True)
    await page.get_by_label("Member or bot").select_option(index=1)
    await expect(page.get_by_text("Changed the retention rule of #general")).to_have_count(2)
    await expect(page.get_by_role("region", name="Fix these yourself")).to_contain_text("Renamed")
    await expect(page.locator("del").filter(has_text="Forever")).to_have_count(3)
    await look("revert")
    assert inspector.faults == []
