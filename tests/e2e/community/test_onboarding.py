"""Onboarding in the web client: its editors, a new member, and a raid alarm."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser, logged_in
from tests.support.e2e.scenarios import scenario
from tests.support.harness import PASSWORD, Client, Server


@scenario
async def test_a_newcomer_applies_chooses_a_role_and_is_welcomed(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = await WebUser.open(browser, server, "ann")
    page = ann.page
    await ann.go("Den")
    guild = page.url.split("/")[4]
    await clients("ann").post(f"/guilds/{guild}/roles", {"name": "potter", "permissions": 0})
    await page.get_by_role("button", name="Den", exact=True).click()
    await page.get_by_role("menuitem", name="Community settings").click()

    async def save() -> None:
        button = page.get_by_role("button", name="Save", exact=True)
        await button.click()
        await expect(page.locator("button[type=submit]:disabled:not([aria-busy])")).to_be_visible()

    await page.get_by_role("link", name="Onboarding").click()
    await page.get_by_role("switch", name="Show this form").check()
    await page.get_by_role("textbox", name="Rules").fill("Be kind\nNo spam")
    await page.get_by_role("button", name="Add question").click()
    await page.get_by_role("textbox", name="Question 1").fill("Why?")
    await save()
    await page.get_by_role("main").get_by_role("link", name="Onboarding").click()
    await page.get_by_role("switch", name="Ask these questions").check()
    await page.get_by_role("button", name="Add question").click()
    await page.get_by_role("textbox", name="Question 1").fill("Your craft?")
    await page.get_by_role("textbox", name="Answer 1").fill("Clay")
    await page.get_by_label("Roles to assign").select_option(label="potter")
    await save()
    await page.get_by_role("link", name="Welcome").click()
    await page.get_by_role("switch", name="Welcome screen").check()
    await page.get_by_role("button", name="Add channel").first.click()
    await page.get_by_role("textbox", name="Text").fill("Say hello")
    await save()
    await page.get_by_role("link", name="Invites").click()
    await page.get_by_role("textbox", name="Custom invite link").fill("den")
    await save()

    await server.create_user("dan", PASSWORD).close()
    dan = await logged_in(browser, server, "dan")
    await dan.page.goto(f"{server.url}/invite/den")
    await dan.page.get_by_role("button", name="Join").click()
    form = dan.page.get_by_role("dialog", name="Apply to join Den")
    await form.get_by_role("checkbox").check()
    await form.get_by_role("textbox", name="Why?").fill("I like clay")
    await form.get_by_role("button", name="Send request").click()
    await expect(dan.page.get_by_text("Waiting for a moderator")).to_be_visible()

    await page.get_by_role("link", name="Members").click()
    await page.get_by_role("link", name="Join requests").click()
    await expect(page.get_by_role("article")).to_contain_text("I like clay")
    await page.get_by_role("button", name="Approve").click()
    await dan.page.get_by_role("checkbox", name="Clay").check()
    await dan.page.get_by_role("button", name="Save answers").click()
    await dan.page.get_by_role("button", name="Say hello").click()
    await dan.say("hello")
    mine = await clients("dan").get(f"/users/@me/guilds/{guild}/member")
    assert len(mine.body["roles"]) == 1

    # During an alarm, a newcomer accepts the rules and still waits.
    rules = [{"field_type": "TERMS", "label": "Rules", "values": ["Be kind"]}]
    await clients("ann").patch(f"/guilds/{guild}/member-verification", {"form_fields": rules})
    await clients("dan").delete(f"/users/@me/guilds/{guild}")
    await page.get_by_role("link", name="Raid protection").click()
    await page.get_by_role("button", name="Turn on raid mode").click()
    await expect(page.get_by_role("button", name="Turn off raid mode")).to_be_visible()
    await dan.page.goto(f"{server.url}/invite/den")
    await dan.page.get_by_role("button", name="Join").click()
    await dan.page.get_by_role("checkbox", name="I have read and agree").check()
    await dan.page.get_by_role("button", name="Continue").click()
    await expect(dan.page.get_by_text("You can't send messages here yet.")).to_be_visible()
    await page.keyboard.press("Escape")
    await expect(page.get_by_text("Possible raid: 1 new member")).to_be_visible()
    await page.get_by_role("button", name="Review").click()
    await page.get_by_role("button", name="Admit all").click()
    await expect(dan.page.get_by_role("checkbox", name="Clay")).to_be_visible()
    await expect(dan.page.get_by_text("You can't send messages here yet.")).to_have_count(0)
