"""Noticing an intruder and getting them out, as a member and as an operator."""

import json
import re
from collections.abc import AsyncIterator, Callable
from contextlib import aclosing
from pathlib import Path
from shutil import copytree

import pytest
import pytest_asyncio
from playwright.async_api import Browser, Locator, Page, expect

from tests.support.e2e.browser import WebUser, create_invite, give_authenticator, navigate, visitor
from tests.support.e2e.calls import Speaker
from tests.support.e2e.console import console, prove
from tests.support.e2e.intruder import ADDRESS, Intruder, succeed
from tests.support.e2e.screens import look
from tests.support.fakes.push_service import PushService, serve_app
from tests.support.harness import PASSWORD, Client, Server
from tests.support.services.smtp import Mailbox, link_in, mailbox

NEW_PASSWORD = "another horse"

COUNT_LOGIN_PAGES = """() => {
  window.loginPages = 0;
  new MutationObserver(() => { loginPages += location.pathname === "/login"; })
    .observe(document.body, { childList: true, subtree: true });
}"""


@pytest_asyncio.fixture(loop_scope="session")
async def push() -> AsyncIterator[PushService]:
    service = PushService()
    async with serve_app(service.app, 0) as service.url:
        yield service


@pytest_asyncio.fixture(loop_scope="session")
async def box() -> AsyncIterator[Mailbox]:
    async with mailbox() as created:
        yield created


@pytest_asyncio.fixture(loop_scope="session")
async def server(
    tmp_path: Path, seeded_data: Path, push: PushService, box: Mailbox
) -> AsyncIterator[Server]:
    """A server with ann and bob in a guild, which can send email and push notifications."""
    running = Server(
        Path(copytree(seeded_data, tmp_path / "data")),
        HEARTH_OUTSIDE_ALLOWED_HOSTS=push.url.removeprefix("http://"),
        HEARTH_MAIL_SERVER="127.0.0.1",
        HEARTH_MAIL_PORT=str(box.port),
        HEARTH_MAIL_TLS="none",
        HEARTH_MAIL_SENDER="hearth@mail.test",
    )
    yield running.start()
    assert running.stop() == 0
    assert "Traceback" not in running.log.read_text()


def button(place: Page | Locator, name: str) -> Locator:
    return place.get_by_role("button", name=name, exact=True)


async def stored_token(page: Page) -> str:
    return json.loads(await page.evaluate("localStorage['hearth.token']"))


async def remove(page: Page, name: str) -> None:
    await button(page, f"Remove {name}").click()
    await expect(button(page, f"Remove {name}")).to_have_count(0)


def faults_of(user: WebUser) -> list[str]:
    """Return errors, except those of requests that the old token was still on."""
    return [fault for fault in user.faults if "status of 401" not in fault]


async def sign_up_with_passkey(browser: Browser, server: Server, invite: str) -> WebUser:
    dan = await visitor(browser)
    await give_authenticator(dan.page)
    await dan.page.goto(f"http://localhost:{server.port}/invite/{invite}")
    await expect(button(dan.page, "Use a password instead")).to_be_visible()
    await dan.page.get_by_label("Username").fill("dan")
    await button(dan.page, "Create account and join").click()
    await button(dan.page, "I've saved it").click()
    await dan.connected()
    return dan


async def copy_proof(page: Page) -> str:
    """Return a proof that the user gives, as malware on their device would see it."""
    await navigate(page, "/settings/security")
    async with page.expect_response(re.compile("/proofs/passkey$")) as response:
        await button(page, "Confirm with a passkey").click()
    return (await (await response.value).json())["proof"]


async def test_securing_an_account_ends_every_kind_of_access(
    browser: Browser,
    server: Server,
    push: PushService,
    box: Mailbox,
    clients: Callable[[str], Client],
) -> None:
    bob = clients("bob")
    dan = await sign_up_with_passkey(browser, server, await create_invite(bob))
    page = dan.page
    proof = await copy_proof(page)
    guild_id, channel_id = server.guild("Nest", "dan")
    server.join(guild_id, "bob")
    await page.goto(f"http://localhost:{server.port}/channels/{guild_id}/{channel_id}")
    await dan.connected()
    tab = WebUser(await page.context.new_page())
    await tab.page.goto(page.url)
    await tab.page.locator("[data-composer]").fill("half a thought")
    for each in (page, tab.page):
        await each.evaluate(COUNT_LOGIN_PAGES)
    banner = page.get_by_role("region", name="Security alert")
    await expect(banner).to_have_count(0)

    async with aclosing(Intruder(server, await stored_token(page), push, box)) as intruder:
        await intruder.log_in(proof)
        await expect(banner).to_contain_text("New login: Firefox on Windows, today at")
        await intruder.plant(str(guild_id), str(channel_id))
        before = await intruder.try_everything(intruder.copy)
        assert [name for name in before if not before[name]] == []
        await expect(banner).to_contain_text("more alerts")
        await look(page, "banner")

        await button(banner, "This wasn't me").click()
        dialog = page.get_by_role("dialog", name="Secure my account")
        await button(dialog, "Confirm with a passkey").click()
        await expect(dialog).to_contain_text("keep only this passkey")
        await look(page, "secure-passkey")
        await button(dialog, "Secure account").click()
        recovery_key = await page.locator("code").inner_text()
        ended = page.get_by_role("list", name="Removed or stopped")
        for name in (
            "Backdoor",
            ADDRESS,
            "Recovery key",
            "Spy",
            "Leak",
            intruder.secrets["invite"],
        ):
            await expect(ended).to_contain_text(name)
        await expect(button(page, "Remove Spy")).to_be_visible()
        await look(page, "review")
        await button(page, "Remove Spy").click()
        await button(page.get_by_role("dialog"), "Remove").click()
        await expect(button(page, "Remove Spy")).to_have_count(0)
        left = page.get_by_role("list", name="Review access").locator("b")
        await expect(left).to_have_text(["First passkey"])
        await expect(page.locator("code")).to_have_text(recovery_key)

        socket = intruder.copy.gateway
        assert socket is not None
        await socket.other(9)
        assert "INVITE_DELETE" not in [name for _, name, _ in socket.dispatches]
        await socket.send(2, {"token": intruder.copy.token, "properties": {}})
        assert await socket.closed() == 4004
        owner = Client(server, 0, await stored_token(page), name="dan")
        after = await intruder.try_everything(owner)
        link = await succeed(owner, "POST", "/auth/reset/check", {"token": recovery_key})
        await owner.close()
        assert link["username"] == "dan"
        assert [name for name in after if after[name]] == []

    await navigate(page, "/settings/sessions")
    history = page.get_by_role("region", name="Recent activity")
    await expect(history.get_by_role("listitem").nth(1)).to_contain_text("Account secured")
    await expect(history).to_contain_text("Passkey added (Backdoor)")
    await look(page, "devices")
    await look(page, "history", history)

    await succeed(bob, "POST", f"/channels/{channel_id}/messages", {"content": "Back?"})
    await expect(tab.page.locator("[data-composer]")).to_have_value("half a thought")
    await navigate(page, f"/channels/{guild_id}/{channel_id}")
    for user in (dan, tab):
        await expect(user.page.get_by_role("article").last).to_contain_text("Back?")
        await expect(user.page.get_by_role("region", name="Security alert")).to_have_count(0)
        assert await user.page.evaluate("loginPages") == 0
        assert faults_of(user) == []


async def test_a_new_password_secures_an_account(
    browser: Browser, server: Server, clients: Callable[[str], Client]
) -> None:
    thief = clients("ann")
    invite = await create_invite(thief)
    page = (await WebUser.open(browser, server, "ann", path="/settings/security")).page
    await look(page, "security", button(page, "Secure my account"))
    await button(page, "Secure my account").click()
    dialog = page.get_by_role("dialog")
    await dialog.get_by_label("Current password").fill(PASSWORD)
    await expect(button(dialog, "Secure account")).to_be_disabled()
    await dialog.get_by_label("New password", exact=True).fill(PASSWORD)
    await look(page, "secure-password")
    await button(dialog, "Secure account").click()
    await expect(dialog).to_contain_text("differs from the current one")
    await dialog.get_by_label("New password", exact=True).fill(NEW_PASSWORD)
    await button(dialog, "Secure account").click()
    await expect(page.get_by_role("list", name="Removed or stopped")).to_contain_text(invite)
    assert (await thief.get("/users/@me")).status == 401
    await succeed(thief, "POST", "/auth/login", {"login": "ann", "password": NEW_PASSWORD})

    # That login is announced until it's dismissed.
    await button(page, "Done").click()
    await button(page, "Dismiss alert").click()
    await expect(page.get_by_role("region", name="Security alert")).to_have_count(0)


async def test_a_replaced_address_takes_the_account_back_and_leads_to_the_review(
    browser: Browser, server: Server, box: Mailbox, clients: Callable[[str], Client]
) -> None:
    # Only an address that is old, or from the sign-up, can take an account back.
    thief = server.create_user("eve", PASSWORD)
    await succeed(thief, "PATCH", "/users/@me", {"email": "eve@mail.test", "password": PASSWORD})
    server.join(int(server.admin_call("find_guild", {"guild": "Den"})["id"]), "eve")
    code = link_in(await box.next("Confirm")).rpartition("=")[2]
    await succeed(thief, "POST", "/auth/verify", {"token": code})
    box.letters.clear()
    await succeed(thief, "PATCH", "/users/@me", {"email": ADDRESS, "password": PASSWORD})
    invite = await create_invite(thief)
    other = await succeed(thief, "POST", "/auth/login", {"login": "eve", "password": PASSWORD})
    thief.token = other["token"]
    await succeed(thief, "PATCH", "/users/@me", {"username": "mallory", "password": PASSWORD})

    eve = await visitor(browser)
    page = eve.page
    await page.goto(link_in(await box.next("changed")))
    await expect(page.get_by_text("This undoes the change to your account")).to_be_visible()
    await look(page, "take-back")
    await page.get_by_label("New password", exact=True).fill(NEW_PASSWORD)
    await button(page, "Save password").click()
    await expect(button(page, "Remove eve@mail.test")).to_be_visible()
    await expect(page.get_by_text("Your username is eve again.")).to_be_visible()
    await expect(page.get_by_role("list", name="Removed or stopped")).to_contain_text(ADDRESS)
    await look(page, "taken-back")
    await remove(page, invite)
    assert (await clients("bob").get(f"/invites/{invite}")).status == 404
    await thief.close()

    # The list has a URL. Without the password at hand, it asks.
    await page.reload()
    await button(page, "Remove eve@mail.test").click()
    await page.get_by_label("Current password").fill(NEW_PASSWORD)
    await look(page, "remove")
    await button(page.get_by_role("dialog"), "Remove").click()
    await expect(button(page, "Remove eve@mail.test")).to_have_count(0)
    await button(page, "Done").click()
    await eve.connected()
    await expect(page.get_by_role("region", name="Security alert")).to_have_count(0)

    await navigate(page, "/settings/security/review")
    await button(page, "Secure my account").click()
    await expect(button(page.get_by_role("dialog"), "Secure account")).to_be_visible()
    assert eve.faults == []


@pytest.mark.parametrize("place", ["channel", "dm"])
async def test_a_call_outlasts_a_password_change(
    browser: Browser, server: Server, clients: Callable[[str], Client], place: str
) -> None:
    bob_id = (await succeed(clients("bob"), "GET", "/users/@me"))["id"]
    dm = await succeed(clients("ann"), "POST", "/users/@me/channels", {"recipients": [bob_id]})
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 660)
    for user, label in (ann, "Call"), (bob, "Join call"):
        if place == "channel":
            await user.join("General")
            continue
        await navigate(user.page, f"/channels/@me/{dm['id']}")
        await button(user.page, label).first.click()
        await user.is_in()
    await bob.hears(440)
    connections = await ann.connections()

    page = ann.page
    await page.evaluate(COUNT_LOGIN_PAGES)
    await navigate(page, "/settings/security")
    await page.get_by_label("Current password").fill(PASSWORD)
    await page.get_by_label("New password", exact=True).fill(NEW_PASSWORD)
    await button(page, "Change password").click()
    await expect(page.get_by_text("Password saved.")).to_be_visible()
    await ann.until(f"connections.length > {connections}")
    await ann.is_in()
    await ann.hears(660)
    await bob.hears(440)
    assert await page.evaluate("loginPages") == 0
    assert faults_of(ann) == []


async def test_an_operator_secures_an_account(
    browser: Browser, server: Server, clients: Callable[[str], Client]
) -> None:
    thief = clients("bob")
    await succeed(thief, "POST", "/applications", {"name": "Spy"})
    await succeed(thief, "PATCH", "/users/@me", {"email": ADDRESS, "password": PASSWORD})
    page = await console(browser, server, "people/bob")
    history = page.get_by_role("table", name="Recent activity")
    await expect(history).to_contain_text("Email address added or changed")
    await look(page, "console", page.get_by_role("region", name="Access"))

    await button(page, "Secure account").click()
    await look(page, "console-question")
    await button(page.get_by_role("dialog"), "Secure account").click()
    await prove(page)
    dialog = page.get_by_role("dialog", name="Link for bob")
    await expect(dialog).to_contain_text(ADDRESS)
    link = await dialog.get_by_label("Password reset link").input_value()
    await look(page, "console-link")
    await page.keyboard.press("Escape")
    assert (await thief.get("/users/@me")).status == 401
    await expect(history).to_contain_text("Account secured by an operator")
    await expect(button(page, f"Remove {ADDRESS}")).to_have_count(0)

    bob = (await visitor(browser)).page
    await bob.goto(link)
    await bob.get_by_label("New password", exact=True).fill(NEW_PASSWORD)
    await button(bob, "Save password").click()
    await expect(bob).to_have_url(re.compile("/settings/security/review$"))
    await expect(button(bob, "Remove Spy")).to_be_visible()

    await button(page, "Remove Spy").click()
    await button(page.get_by_role("dialog"), "Remove").click()
    await expect(page.get_by_text("There's nothing to review.")).to_be_visible()
