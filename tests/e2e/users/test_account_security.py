"""Passkeys, single sign-on, the second factor, the export and the deletion, as users use them."""

import asyncio
import json
import re
import time
from base64 import b32decode
from collections.abc import Awaitable, Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from shutil import copytree
from zipfile import ZipFile

import pytest
from playwright.async_api import Browser, Page, expect

from hearth.core.users.auth.totp import PERIOD_S, code_at
from tests.support.e2e.browser import (
    WebUser,
    create_invite,
    give_authenticator,
    logged_in,
    navigate,
    visitor,
)
from tests.support.harness import PASSWORD, Client, Server
from tests.support.services.oidc import provider


@pytest.fixture
def server(tmp_path: Path, seeded_data: Path) -> Iterator[Server]:
    """A server with ann and bob in a guild, and a provider."""
    with provider() as club:
        running = Server(
            Path(copytree(seeded_data, tmp_path / "data")), **club.settings(name="Club")
        )
        yield running.start()
        assert running.stop() == 0
    assert "Traceback" not in running.log.read_text()


async def wait_for_passkeys(held: Callable[[], Awaitable[list[str]]], users: list[str]) -> None:
    async with asyncio.timeout(20):
        while await held() != users:  # noqa: ASYNC110 - the device has no event to wait for
            await asyncio.sleep(0.05)


async def press(page: Page, name: str) -> None:
    """Press a button, in the dialog if one is open."""
    dialog = page.get_by_role("dialog")
    place = dialog if await dialog.count() else page
    await place.get_by_role("button", name=name, exact=True).click()


def faults_of(person: WebUser) -> list[str]:
    """Return errors, except those of the provider's page and of requests after a log-out."""
    known = "Content Security Policy", "status of 401"
    return [fault for fault in person.faults if not any(text in fault for text in known)]


async def log_in_at_the_club(page: Page, subject: str) -> None:
    await page.get_by_placeholder("sub").fill(subject)
    await page.get_by_role("button", name="Authorize").click()


async def test_a_passkey_logs_in_and_confirms(browser: Browser, server: Server) -> None:
    ann = await WebUser.open(browser, server, "ann", host="localhost")
    page = ann.page
    held = await give_authenticator(page)
    await navigate(page, "/settings/security")
    await press(page, "Add a passkey")
    dialog = page.get_by_role("dialog")
    await dialog.get_by_label("Name").fill("Laptop")
    await dialog.get_by_label("Current password").fill(PASSWORD)
    await press(page, "Create passkey")
    await expect(dialog).to_have_count(0)
    await press(page, "Rename Laptop")
    await dialog.get_by_label("Name", exact=True).fill("<b>Old</b>")
    await press(page, "Save")
    await expect(dialog).to_have_count(0)
    await press(page, "Log out")
    await press(page, "Use a passkey")
    await ann.connected()
    token = await page.evaluate("JSON.parse(localStorage.getItem('hearth.token'))")
    await page.request.patch(
        f"http://localhost:{server.port}/api/v10/users/@me",
        data={"global_name": "Annie"},
        headers={"Authorization": token},
    )
    await wait_for_passkeys(held, ["Annie"])

    await navigate(page, "/settings/security")
    await press(page, "Delete <b>Old</b>")
    await press(page, "Confirm with a passkey")
    await press(page, "Delete passkey")
    await expect(page.get_by_text("<b>Old</b>")).to_have_count(0)
    await wait_for_passkeys(held, [])

    # An owner gives the community away, and can then delete the account.
    await page.get_by_role("link", name="Account").click()
    await expect(page.get_by_role("button", name="Delete account")).to_be_disabled()
    guild = server.admin_call("find_guild", {"guild": "Den"})["id"]
    await navigate(page, f"/settings/guild/{guild}")
    await page.get_by_role("link", name="Data and ownership").click()
    await page.get_by_role("link", name="Transfer ownership").click()
    await page.get_by_label("New owner").fill("bob")
    await page.get_by_role("option", name="bob").click()
    await dialog.get_by_label("to confirm").fill("Den")
    await press(page, "Transfer")
    await expect(page.get_by_label("New owner")).to_have_count(0)
    assert faults_of(ann) == []


async def test_a_passkey_signs_up_and_a_code_brings_the_login_to_a_phone(
    browser: Browser, server: Server, clients: Callable[[str], Client]
) -> None:
    url, dan = f"http://localhost:{server.port}", await visitor(browser)
    page = dan.page
    await give_authenticator(page)
    await page.goto(f"{url}/invite/{await create_invite(clients('bob'))}")
    await press(page, "Use a password instead")
    await expect(page.get_by_label("Password", exact=True)).to_be_visible()
    await press(page, "Use a passkey instead")
    await page.get_by_label("Username").fill("dan")
    await press(page, "Create account and join")
    key = await page.locator("code").inner_text()
    await page.reload()
    await press(page, "I've saved it")
    await expect(page).to_have_url(re.compile(r"/channels/\d+"))

    await page.get_by_role("button", name=re.compile("dan.*Online")).click()
    await page.get_by_role("menuitem", name="Add a device").click()
    async with page.expect_response(
        lambda response: response.url.endswith("/login-code") and response.request.method == "POST"
    ) as created:
        await press(page, "Confirm with a passkey")
    link = (await (await created.value).json())["url"]
    phone = (await visitor(browser, viewport={"width": 360, "height": 740})).page
    await phone.goto(link)
    await expect(phone).to_have_url(f"{url}/login/code")
    await expect(phone.get_by_role("heading", name="Log in as dan?")).to_be_visible()
    await press(phone, "Log in")
    number = await phone.get_by_text(re.compile(r"^\d{3}$")).inner_text()
    await phone.goto("about:blank")  # The phone discards the page while it waits.
    await page.get_by_label("Number on the new device").fill(number)
    await expect(page.get_by_role("listitem").get_by_role("button", name="Log out")).to_be_visible()
    await phone.goto(url)
    await expect(phone).to_have_url(re.compile("/channels/"))
    assert faults_of(dan) == []
    await expect(page.get_by_role("region", name="Security alert")).to_have_count(0)

    await navigate(page, "/settings/security")
    await expect(page.get_by_role("button", name="Replace recovery key")).to_be_visible()
    await press(page, "Log out")
    await page.get_by_role("link", name="Use a recovery key").click()
    await page.get_by_label("Recovery key").fill("abcde-fgh23")
    await press(page, "Continue")
    await expect(page.get_by_text("This looks like a two-factor code.")).to_be_visible()
    await page.get_by_label("Recovery key").fill(key)
    await press(page, "Continue")
    await page.get_by_label("New password", exact=True).fill(PASSWORD)
    await press(page, "Save password")
    await expect(page).to_have_url(re.compile("/(channels|settings)/"))
    await expect(phone.get_by_role("heading", name="Welcome back")).to_be_visible()


async def test_a_user_without_a_password_comes_and_goes(
    browser: Browser, server: Server, clients: Callable[[str], Client]
) -> None:
    guild = server.admin_call("find_guild", {"guild": "Den"})["id"]
    bob = clients("bob")
    channel = (await bob.get(f"/guilds/{guild}")).body["system_channel_id"]
    invite = (await bob.post(f"/channels/{channel}/invites", {})).body["code"]
    post = (await bob.post(f"/channels/{channel}/threads", {"name": "Hi", "type": 11})).body["id"]
    dan = await visitor(browser)
    page = dan.page
    await page.goto(f"{server.url}/invite/{invite}?channel={post}")  # As from the public archive.
    await press(page, "Continue with Club")
    await log_in_at_the_club(page, "d-1")
    await page.get_by_label("Username").fill("dan")
    await press(page, "Create account and join")
    await expect(page).to_have_url(re.compile(f"/channels/{guild}/{post}"))

    await page.goto(f"{server.url}/settings/security")
    await press(page, "Set up")
    await expect(page.get_by_role("img", name="QR code")).to_be_visible()
    key = await page.locator("code").inner_text()
    await page.get_by_role("button", name="Confirm with Club").last.click()
    await log_in_at_the_club(page, "d-1")
    await expect(page.locator("code")).to_have_text(key)
    code = code_at(b32decode(key.replace(" ", "")), int(time.time()) // PERIOD_S)
    await page.get_by_label("6-digit code").fill(code)
    await press(page, "Turn on")
    recovery = await page.locator("li code").first.inner_text()

    await press(page, "Log out")
    await press(page, "Continue with Club")
    await log_in_at_the_club(page, "d-1")
    await page.get_by_label("Code", exact=True).fill(recovery)
    await press(page, "Continue")
    await dan.connected()

    await navigate(page, "/settings/account")
    await press(page, "Request export")
    async with page.expect_download() as saved:
        await press(page, "Download")
    with ZipFile(await (await saved.value).path()) as export:
        (identity,) = json.loads(export.read("account.json"))["ways_in"]["identities"]
    assert identity["subject"] == "d-1"
    await press(page, "Delete account")
    await page.get_by_role("dialog").get_by_label("dan").fill("dan")
    await press(page, "Confirm with Club")
    await log_in_at_the_club(page, "d-1")
    await page.get_by_role("button", name="Delete permanently").click()
    await expect(page.get_by_role("heading", name="Welcome back")).to_be_visible()
    await press(page, "Continue with Club")
    await log_in_at_the_club(page, "d-1")
    await expect(page.get_by_role("heading", name="No account here yet")).to_be_visible()
    assert faults_of(dan) == []


async def test_an_account_is_linked_and_unlinked(browser: Browser, server: Server) -> None:
    page = (await logged_in(browser, server, "bob")).page
    await page.goto(f"{server.url}/login/sso/club?code=a&state=b")
    await expect(page.get_by_text("was started in another browser")).to_be_visible()
    await navigate(page, "/settings/security")
    for agreed in (False, True):
        await press(page, "Link")
        await page.get_by_role("dialog").get_by_label("Current password").fill(PASSWORD)
        await press(page, "Continue")
        if agreed:
            await log_in_at_the_club(page, "b-1")
        else:
            await page.get_by_role("button", name="Deny").click()
            await expect(page.get_by_text("was canceled or denied")).to_be_visible()
            await press(page, "Back")
    await press(page, "Unlink")
    await page.get_by_role("dialog").get_by_label("Current password").fill(PASSWORD)
    await press(page, "Unlink")
    await expect(page.get_by_text("Not linked")).to_be_visible()


async def test_a_server_with_only_single_sign_on(browser: Browser, tmp_path: Path) -> None:
    with provider() as club, ExitStack() as stack:
        env = club.settings(name="Club", new_accounts="open", recheck_s="0")
        server = Server(tmp_path / "data", HEARTH_REGISTRATION_SSO_ONLY="true", **env).start()
        stack.callback(server.stop)
        page = (await visitor(browser)).page

        async def sign_up(name: str) -> None:
            await log_in_at_the_club(page, name)
            await expect(page.get_by_text("ask the server operator for a reset")).to_be_visible()
            await page.get_by_label("Username").fill(f"{name} Lee")
            await press(page, "Create account")

        await page.goto(server.admin_call("create_claim_link")["link"])
        await expect(page.get_by_label("Who can create communities")).to_have_value("operators")
        await press(page, "Continue with Club")
        await sign_up("dan")
        await expect(page).to_have_url(re.compile("/welcome#new$"))

        await page.goto(f"{server.url}/console/settings")
        await expect(page.get_by_label("Who can create communities")).to_have_value("operators")
        await page.get_by_label("Server name").fill("Chess")
        await page.keyboard.press("Enter")
        async with page.expect_popup() as opened:
            await page.get_by_role("button", name="Confirm with Club").click()
        popup = await opened.value
        async with popup.expect_event("close"):
            await log_in_at_the_club(popup, "dan")
        await page.get_by_role("dialog").locator("[type=submit]").click()
        await expect(page).to_have_title(re.compile("Chess"))

        await expect(page.get_by_text("Saved.")).to_be_visible()
        await navigate(page, "/console/people")
        await expect(page.get_by_role("button", name="Invite an operator")).to_be_visible()
        await expect(page.get_by_role("button", name="Create an account")).to_have_count(0)

        # The chosen device survives the redirects, even after a proof with the wrong account.
        server.admin_call("create_token", {"user": "dan.lee"})
        await page.goto(f"{server.url}/settings/sessions")
        await page.get_by_role("listitem").get_by_role("button", name="Log out").click()
        await press(page, "Confirm with Club")
        await log_in_at_the_club(page, "eve")
        await press(page, "Back")
        await press(page, "Confirm with Club")
        await expect(page).to_have_url(re.compile("prompt=login"))
        await log_in_at_the_club(page, "dan")
        await expect(page.get_by_role("dialog", name="Log out Unknown device?")).to_be_visible()
        await press(page, "Log out")
        await expect(page.get_by_text("Unknown device")).to_have_count(0)
        await page.reload()

        # The dialog survives them too, and keeps the provider in place of a new password.
        await press(page, "Secure my account")
        await press(page, "Confirm with Club")
        await log_in_at_the_club(page, "dan")
        await page.get_by_role("button", name="Secure account").click()
        await expect(page.get_by_text("Your account is secured")).to_be_visible()

        await page.goto(f"{server.url}/settings/security")
        await expect(page.get_by_text("Required by this server")).to_be_visible()
        await press(page, "Log out")
        await expect(page.get_by_role("button")).to_have_text(["Continue with Club"])
        await page.goto(f"{server.url}/discover")
        await press(page, "Continue with Club")
        await expect(page).to_have_url(re.compile("prompt=login"))
        await sign_up("eve")
        await expect(page).to_have_url(f"{server.url}/discover")
        await page.get_by_role("button", name="Add a community").click()
        await expect(page.get_by_text("Only operators can create")).to_be_visible()
        await expect(page.get_by_role("button", name="Create a community")).to_have_count(0)

        server.create_user("fay")
        await page.goto(server.admin_call("create_reset_link", {"user": "fay"})["link"])
        await page.get_by_role("button", name="Log out and continue").click()
        await page.get_by_label("New password", exact=True).fill(PASSWORD)
        await expect(page.get_by_text("The password only confirms changes")).to_be_visible()
        await press(page, "Save password")
        dialog = page.get_by_role("dialog", name="Link Club")
        await dialog.get_by_role("button", name="Continue").click()
        await expect(dialog.get_by_label("Current password")).to_be_visible()
