"""Users of an imported community: the greeting page, the proofs, and the settings."""

import re
from collections.abc import Iterator
from pathlib import Path
from shutil import copytree
from zipfile import is_zipfile

import pytest
from playwright.async_api import Browser, Page, expect

from tests.support.e2e.accessibility import AXE, STILL, violations
from tests.support.e2e.browser import WebUser, navigate
from tests.support.e2e.setup_page import visit
from tests.support.fakes.discord_api import FakeDiscord, fake_discord_thread
from tests.support.harness import PASSWORD, Server, poll_until, wait_until
from tests.support.samples.discord_guild import sample
from tests.support.variants import variants


@pytest.fixture
def discord() -> Iterator[FakeDiscord]:
    with fake_discord_thread(sample(messages=0)) as running:
        running.say("general", "Tea at five", "dan")
        running.say("general", "With cake", "cat")
        yield running


@pytest.fixture(params=variants("1", "2"), ids="workers={}".format)
def server(
    request: pytest.FixtureRequest, tmp_path: Path, seeded_data: Path, discord: FakeDiscord
) -> Iterator[Server]:
    """A server on which users can log in with the fake."""
    settings = discord.settings() | {
        "HEARTH_SERVER_WORKERS": request.param,
        "HEARTH_IMPORTS_DISCORD_CLIENT_ID": discord.client_id,
        "HEARTH_IMPORTS_DISCORD_CLIENT_SECRET": discord.client_secret,
    }
    running = Server(Path(copytree(seeded_data, tmp_path / "data")), **settings).start()
    yield running
    assert running.stop() == 0
    log = running.log.read_text()
    assert "Traceback" not in log, log
    assert discord.token not in log


async def move(server: Server, discord: FakeDiscord) -> None:
    """Import the fake's community for ann."""
    at = {
        "id": server.admin_call("check_import", {"kind": "discord", "token": discord.token})["id"]
    }

    async def state_is(state: str) -> bool:
        return server.admin_call("show_import", at)["state"] == state

    await poll_until(lambda: state_is("checked"))
    server.admin_call("steer_import", {**at, "step": "start", "owner": "ann"})
    await poll_until(lambda: state_is("done"))


async def click(page: Page, name: str, role: str = "button") -> None:
    await page.get_by_role(role, name=name, exact=True).last.click()  # type: ignore[arg-type]


async def look(page: Page, heading: str) -> None:
    """Wait for a screen, and check it with axe."""
    await expect(page.get_by_role("heading", name=heading).first).to_be_visible()
    await page.evaluate(STILL)
    assert await violations(page, AXE.read_text()) == [], heading


async def test_every_proof_and_the_page_of_administrators(
    server: Server, browser: Browser, discord: FakeDiscord
) -> None:
    await move(server, discord)
    settings = f"/settings/guild/{discord.guild_id}/imported"
    ann = await WebUser.open(browser, server, "ann", path=settings)
    admin = ann.page
    await look(admin, "Invite everyone")
    await click(admin, "Create invitation")
    await click(admin, "Post")
    await look(admin, "Post in #")
    await click(admin, "Post")
    await expect(admin.get_by_text("The bot has posted")).to_be_visible()
    (url,) = re.findall(r"http\S+", discord.posted[0][1]["content"])

    # A stranger gets a link, which a member could follow too.
    page = (await visit(browser, url)).page
    await page.get_by_label("Your old username").fill("gus")
    await click(page, "Send my link")
    await expect(page.get_by_role("status").filter(has_text="If you were")).to_be_visible()
    await look(page, "Tea Garden has moved here")
    await poll_until(lambda: has_direct(discord))
    await page.goto(re.findall(r"<(\S+)>", discord.direct.pop()[1])[0])
    await look(page, "Welcome back, Gus")

    # bob joins and logs in with the fake, then enters a code for a second account.
    bob = await WebUser.open(browser, server, "bob")
    page = bob.page
    await page.goto(url)
    await click(page, "Join")
    await expect(page.get_by_label("Your old username")).to_be_visible()
    await look(page, "Claim your old messages")
    await click(page, "Log in with Discord")
    await click(page, "bob", "link")
    await look(page, "Welcome back, Bobby")
    await click(page, "Open the community")
    await page.get_by_role("link", name="general").click()
    cake = page.locator("article", has_text="With cake")
    await cake.get_by_role("button", name="Cat").click()
    await expect(page.get_by_role("button", name="This is me")).to_be_visible()
    await look(page, "Cat")
    await click(page, "This is me")
    await click(page, "Send me a code on Discord")
    await expect(page.get_by_label("8-digit code")).to_be_focused()
    await look(page, "Your old messages")
    await page.keyboard.type(re.findall(r"\d{8}", discord.direct.pop()[1])[0])
    await page.keyboard.press("Enter")
    await expect(cake).not_to_contain_text("Imported")

    # He asks for the banned ivy, and ann declines.
    await page.get_by_role("button", name="Tea Garden").click()
    await click(page, "Your old messages", "menuitem")
    await click(page, "I had another account too")
    await page.get_by_label("Your old username").fill("ivy")
    await click(page, "Ask an administrator")
    await page.keyboard.type("It was long ago")
    await page.keyboard.press("Enter")
    await expect(page.get_by_text("An administrator will review")).to_be_visible()
    await admin.goto(f"{server.url}/channels/{discord.guild_id}")
    await expect(admin.get_by_text("1 request for old messages is waiting.")).to_be_visible()
    await click(admin, "Review")
    await expect(admin.get_by_text("This author is banned")).to_be_visible()
    await look(admin, "Requests")
    await click(admin, "Decline")
    await expect(admin.get_by_role("heading", name="Requests")).to_have_count(0)

    await admin.get_by_label("Search by old name").fill("cat")
    await expect(admin.get_by_role("button", name="Actions for")).to_have_count(1)
    await click(admin, "Restore old roles")
    await expect(page.get_by_role("link", name="admins")).to_be_visible()
    await click(admin, "Actions for Cat")
    await click(admin, "Undo claim", "menuitem")
    await click(admin, "Undo claim")
    await expect(cake).to_contain_text("Imported")
    await cake.get_by_role("button", name="Cat").click()
    await click(page, "This is me")
    await click(page, "Ask an administrator")
    await page.keyboard.press("Enter")
    await click(admin, "Approve")  # The open page has heard of the request.
    await expect(admin.get_by_text("Assigned to bob")).to_be_visible()

    await page.get_by_role("button", name="Tea Garden").click()
    await click(page, "Your old messages", "menuitem")
    await expect(page.get_by_text("Linked to your account")).to_have_count(2)
    await look(page, "Your old messages")
    await click(page, "Delete all old messages")
    await page.get_by_role("textbox").last.fill("cat")
    await click(page, "Delete messages")
    await expect(cake).to_have_count(0)
    await navigate(admin, settings.replace("imported", "audit"))
    await expect(admin.get_by_text("deleted the messages of an imported author")).to_be_visible()
    assert ann.faults + bob.faults == []

    # The operator keeps dan out.
    server.admin_call("add_operator", {"user": "ann"})
    await admin.goto(f"{server.url}/console/imports")
    await click(admin, "Exclude from imports")
    await admin.keyboard.type(str(discord.community.id("dan")))
    await look(admin, "Exclude from imports")
    await admin.keyboard.press("Enter")
    await admin.get_by_label("password").fill(PASSWORD)
    await admin.keyboard.press("Enter")
    await expect(page.locator("article", has_text="Tea at five")).to_have_count(0)


async def follow_a_personal_link(browser: Browser, link: str) -> None:
    """Create an account as dan, and claim his messages."""
    dan = await visit(browser, "about:blank")
    page = dan.page
    await page.route("**/greeting", lambda route: route.abort())
    await page.goto(link)
    await expect(page.get_by_role("heading", name="couldn't be checked")).to_be_visible()
    await page.unroute("**/greeting")
    dan.faults.clear()
    await click(page, "Try again")
    await expect(page.get_by_role("heading", name="Welcome back, Dan")).to_be_visible()
    await click(page, "Continue")
    await expect(page.get_by_label("Username", exact=True)).to_have_value("dan")
    await page.get_by_label("Password", exact=True).fill(PASSWORD)
    await page.keyboard.press("Enter")
    await click(page, "Claim my messages")
    await click(page, "Open the community")
    await page.get_by_role("link", name="general").click()
    mine = page.locator("article", has_text="Tea at five")
    await expect(mine.get_by_role("button", name="dan", exact=True)).to_be_visible()
    await expect(mine).not_to_contain_text("Imported")
    await expect(page.locator("article", has_text="With cake")).to_contain_text("Imported")
    assert dan.faults == []


async def test_an_operator_manages_authors_in_the_console(
    server: Server, browser: Browser, discord: FakeDiscord
) -> None:
    """The operator is no member of the community, and has a phone."""
    await move(server, discord)
    server.admin_call("add_operator", {"user": "bob"})
    await wait_until(lambda: not server.admin_call("show_stats")["search"]["behind_s"])
    phone = {"width": 390, "height": 800}
    page = (
        await WebUser.open(browser, server, "bob", path="/console/imports", viewport=phone)
    ).page
    await page.get_by_role("table").get_by_role("link").click()
    await click(page, "Manage authors")
    await expect(page.get_by_role("listitem").filter(has_text="Cat")).to_contain_text("4 messages")
    await click(page, "Actions for Cat")
    await click(page, "Delete all messages", "menuitem")
    await expect(page.get_by_role("dialog")).to_contain_text("This deletes 4 messages.")
    await click(page, "Cancel")
    await click(page, "Actions for Cat")
    await click(page, "Assign to a member", "menuitem")
    await expect(page.get_by_role("dialog")).to_contain_text("private channels")
    await page.get_by_label("Member", exact=True).fill("bob")
    await look(page, "Assign Cat's old messages")
    await click(page, "Assign")
    await page.get_by_label("password").fill(PASSWORD)
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("alert")).to_contain_text("Add them under Members first")
    await page.get_by_label("Member", exact=True).fill("ann")
    await click(page, "Assign")
    await expect(page.get_by_text("now belong to the member")).to_be_visible()
    await expect(page.get_by_text("Assigned to ann")).to_be_visible()
    await click(page, "Restore old roles")
    await look(page, "Give Cat's old roles to ann?")
    await click(page, "Restore old roles")
    await expect(page.get_by_text("Restored:")).to_be_visible()
    await expect(page.get_by_role("button", name="Restore old roles")).to_have_count(0)
    await expect(page.get_by_role("button", name="Actions for Cat")).to_be_focused()
    await click(page, "Actions for Cat")
    await click(page, "Undo claim", "menuitem")
    await click(page, "Undo claim")
    await expect(page.get_by_text("Assigned to ann")).to_have_count(0)
    await click(page, "Actions for Dan")
    await click(page, "Create personal link", "menuitem")
    await expect(page.get_by_label("Link", exact=True)).to_have_value(re.compile("#as="))
    link = await page.get_by_label("Link", exact=True).input_value()
    await follow_a_personal_link(browser, link)
    await click(page, "Cancel")

    ann = await WebUser.open(browser, server, "ann", path=f"/channels/{discord.guild_id}")
    await ann.page.get_by_role("link", name="general").click()
    await ann.page.locator("article").get_by_role("button", name="Cat").last.click()
    await click(ann.page, "This is me")
    await click(ann.page, "Ask an administrator")
    await ann.page.keyboard.press("Enter")
    await expect(ann.page.get_by_text("An administrator will review")).to_be_visible()
    await click(page, "Back")
    await click(page, "Export")
    async with page.expect_download() as download:
        await click(page, "Export")
    assert is_zipfile(await (await download.value).path())
    assert re.fullmatch(r"\w.* [\d-]{10}\.zip", (await download.value).suggested_filename)
    await click(page, "Authors", "link")
    await look(page, "Requests")
    await click(page, "Approve")
    await look(page, "Assign Cat's old messages to ann?")
    await click(page, "Approve")
    await expect(page.get_by_text("Assigned to ann")).to_be_visible()

    await page.goto(f"{server.url}/console/imports")
    await click(page, "Exclude from imports")
    await page.keyboard.type("U012AB3CD")
    await page.keyboard.press("Enter")
    await page.get_by_label("password").fill(PASSWORD)
    await page.keyboard.press("Enter")
    await expect(page.get_by_text("now excluded from imports")).to_be_visible()


async def has_direct(discord: FakeDiscord) -> bool:
    return bool(discord.direct)
