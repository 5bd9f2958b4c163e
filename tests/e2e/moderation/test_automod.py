"""Automod, a report and an appeal in the web client, for a moderator and a member."""

from collections.abc import Callable

from playwright.async_api import Browser, Locator, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.e2e.scenarios import scenario
from tests.support.harness import Client, Server


def button(page: Page, name: str) -> Locator:
    return page.get_by_role("button", name=name, exact=True)


@scenario
async def test_a_rule_a_report_and_an_appeal(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    owner, member = clients("ann"), clients("bob")
    guild = (await owner.get("/users/@me/guilds")).body[0]["id"]
    general = (await owner.get(f"/guilds/{guild}")).body["system_channel_id"]
    bob_id = (await member.get("/users/@me")).body["id"]
    for text in ("Nice catalog", "Buy my c\u0430t"):
        await member.post(f"/channels/{general}/messages", {"content": text})
    ann = await WebUser.open(browser, server, "ann", path=f"/settings/guild/{guild}/automod")
    page, inspector = ann.page, Inspector()

    # A rule is rejected with the place of its fault, runs dry, and is saved.
    await page.get_by_role("region", name="Custom words").get_by_role("button").click()
    await page.get_by_label("Words", exact=True).fill("dog, cat")
    await page.get_by_label("Regex patterns").fill("a(?=b)")
    await page.get_by_label("Explanation for the author").fill("No pets.")
    await page.get_by_label("Send an alert to").select_option(label="#general")
    await button(page, "Exempt a channel").click()
    await page.get_by_role("menuitem", name="Voice Channels").click()
    await expect(button(page, "Remove Voice Channels")).to_be_visible()
    await button(page, "Test rule").click()
    await expect(page.get_by_role("alert")).to_contain_text("At character 2: lookahead")
    await page.get_by_label("Regex patterns").clear()
    await button(page, "Test rule").click()
    await expect(page.get_by_text("Matches cat · Disguised with look-alike")).to_be_visible()
    await inspector.look(page, "editor")
    await button(page, "Save rule").click()
    await expect(page.get_by_role("switch", name="Custom words")).to_be_checked()
    await button(page, "Close settings").click()

    # The author keeps the text and reads why. The moderator gets an alert.
    bob = await WebUser.open(browser, server, "bob")
    await bob.go("Den")
    await bob.say("My cat")
    kept = bob.page.locator("[data-pending=failed]")
    await expect(kept).to_contain_text("My cat")
    await expect(kept).to_contain_text("AutoMod doesn't allow “cat” here. No pets.")
    await expect(page.get_by_text("AutoMod blocked a message by bob")).to_be_visible()

    # A report reaches the queue, and its outcome the reporter.
    await page.get_by_text("Nice catalog").click(button="right")
    await page.get_by_role("menuitem", name="Report message").click()
    await page.get_by_label("Spam or scam").check()
    await button(page, "Send report").click()
    await button(page, "Review").click()
    await expect(page.locator("li[aria-current]")).to_contain_text("Nice catalog")
    await inspector.look(page, "reports")
    await page.get_by_label("Response to the reporter").fill("Thanks")
    await button(page, "Dismiss").click()
    await expect(page.get_by_text("No open reports.")).to_be_visible()
    await button(page, "Close settings").click()
    await button(page, "See the outcome").click()
    await expect(page.get_by_text("The moderators reviewed it and took no action.")).to_be_visible()
    await button(page, "Close settings").click()

    # A banned user reads the reason and appeals.
    await owner.call("PUT", f"/guilds/{guild}/bans/{bob_id}", headers={"X-Audit-Log-Reason": "Ads"})
    await button(bob.page, "See the reason and appeal").click()
    await expect(bob.page.get_by_text("Reason for the ban: Ads")).to_be_visible()
    await bob.page.get_by_label("Your appeal").fill("Sorry")
    await button(bob.page, "Send appeal").click()
    await expect(page.get_by_text("1 appeal is waiting.")).to_be_visible()
    await button(page, "Review").click()
    code = (await owner.post(f"/channels/{general}/invites", {})).body["code"]
    await page.get_by_label("Response (optional)").fill(f"Come back: {server.url}/invite/{code}")
    await button(page, "Accept and unban").click()
    await expect(bob.page.get_by_text("Your ban from Den was lifted")).to_be_visible()
    await expect(bob.page.get_by_role("link", name=code)).to_be_visible()
    await button(bob.page, "Open the invite").click()
    await expect(bob.page).to_have_url(f"{server.url}/invite/{code}")
    # The browser logs each rejection, such as those of the pattern and of the message.
    logged = [item for item in (*ann.faults, *bob.faults) if "status of 400" not in item]
    assert logged == inspector.faults == []
