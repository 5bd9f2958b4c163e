"""Logging in, registering and accepting invites."""

from collections.abc import Callable

from playwright.async_api import Browser, Request, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, create_invite, navigate, visitor
from tests.support.harness import PASSWORD, Client, Server, poll_until

Clients = Callable[[str], Client]


async def test_a_wrong_password_shows_one_message(server: Server, browser: Browser) -> None:
    reader = await visitor(browser)
    page = reader.page
    await page.goto(server.url)
    await reader.log_in("ann", "not the password")
    await expect(page.get_by_text("Wrong username or password.")).to_have_count(1)
    await expect(page.get_by_label("Password")).to_have_attribute("aria-invalid", "true")
    # This server needs an invite, so the page offers no form that it would refuse.
    await expect(page.get_by_text("Ask a member for an invite link.")).to_be_visible()
    await expect(page.get_by_role("link", name="Create one")).to_have_count(0)
    await page.goto(f"{server.url}/invite/NOTHERE1")
    await expect(page.get_by_role("heading", name="This invite has expired")).to_be_visible()
    await expect(page.get_by_label("Username")).to_have_count(0)
    await page.get_by_role("button", name="Log in").click()
    await expect(page.get_by_label("Username")).to_be_visible()
    # The login leads to the page that was asked for.
    await page.goto(f"{server.url}/settings/appearance")
    await reader.log_in("ann")
    await expect(page.get_by_role("heading", name="Appearance")).to_be_visible()


async def test_an_invite_is_accepted_only_with_its_button(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """The link shows the community. "Cancel" leaves without a trace, and "Join" joins."""
    invite = await create_invite(clients("ann"))
    guild = (await clients("ann").get("/users/@me/guilds")).body[0]["id"]
    claim = server.admin_call("create_claim_link")["link"]
    olga = await visitor(browser)
    page = olga.page
    await page.goto(claim)
    await olga.log_in("olga")
    await page.get_by_role("button", name="Cancel").click()
    await olga.connected()
    accepted: list[str] = []

    def note(request: Request) -> None:
        if request.method == "POST" and "/invites/" in request.url:
            accepted.append(request.url)

    page.on("request", note)
    for link in (f"/invite/{invite}", f"/#invite={invite}"):
        await page.goto(server.url + link)
        await expect(page.get_by_role("heading", name="Join Den")).to_be_visible()
        await expect(page.get_by_text("ann invited you")).to_be_visible()
        await expect(page.get_by_text("2 members")).to_be_visible()
        await page.get_by_role("button", name="Cancel").click()
        await expect(page.get_by_role("heading", name="Friends")).to_be_visible()
    assert accepted == []
    assert (await clients("ann").get(f"/guilds/{guild}/members?limit=5")).status == 200
    await navigate(page, f"/invite/{invite}")
    await page.get_by_role("button", name="Join").click()
    await expect(page.get_by_role("heading", name="general", exact=True)).to_be_visible()
    # A member has nothing to join.
    await navigate(page, f"/invite/{invite}")
    await expect(page.get_by_role("heading", name="You're a member of Den")).to_be_visible()
    await page.get_by_role("button", name="Open").click()
    await expect(page.get_by_role("heading", name="general", exact=True)).to_be_visible()
    assert len(accepted) == 1
    assert olga.faults == []


async def test_a_link_replaces_another_account_only_after_its_logout(
    server: Server, browser: Browser, clients: Clients
) -> None:
    eye = Inspector()
    page = (await WebUser.open(browser, server, "ann", viewport={"width": 320, "height": 640})).page
    ann = clients("ann")
    ann.token = await page.evaluate("JSON.parse(localStorage['hearth.token'])")
    notice = page.get_by_role("heading", name="You're logged in as ann")

    async def open_link(operation: str, **body: str) -> None:
        link = server.admin_call(operation, body)["link"]
        await navigate(page, "/#" + link.partition("#")[2])

    await open_link("create_claim_link")
    await expect(notice).to_be_visible()
    await open_link("create_reset_link", user="ann")
    await expect(page.get_by_role("heading", name="Choose a new password for ann")).to_be_visible()
    await open_link("create_reset_link", user="bob")
    await expect(page.get_by_text("This sets a new password for bob")).to_be_visible()
    await eye.look(page, "logged in")
    assert (await ann.get("/users/@me")).status == 200

    await page.get_by_role("button", name="Log out and continue").click()
    await expect(page.get_by_role("heading", name="Choose a new password for bob")).to_be_visible()
    await eye.look(page, "reset")

    async def is_logged_out() -> bool:
        return (await ann.get("/users/@me")).status == 401

    await poll_until(is_logged_out)
    assert eye.faults == []


async def test_a_scanned_code_outlasts_the_logout_of_another_account(
    server: Server, browser: Browser, clients: Clients
) -> None:
    guild = (await clients("ann").get("/users/@me/guilds")).body[0]["id"]
    page = (await WebUser.open(browser, server, "ann", path=f"/channels/{guild}")).page
    await page.locator("[data-composer]").fill("half a thought")
    code = await clients("bob").post("/auth/login-code", {"password": PASSWORD})
    await navigate(page, "/login/code#" + code.body["url"].partition("#")[2])
    await page.get_by_role("button", name="Log out and continue").click()
    await page.get_by_role("dialog").get_by_role("button", name="Log out").click()
    await expect(page.get_by_role("heading", name="Log in as bob?")).to_be_visible()
    await page.get_by_role("button", name="Log in", exact=True).click()
    await expect(page.get_by_text("You'll then be logged in here as bob.")).to_be_visible()
