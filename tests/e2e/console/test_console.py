"""The operator's console in a browser: every page by keyboard and with axe, and its changes."""

import os
import re
import time
from collections.abc import Callable

import pytest
from playwright.async_api import Browser, Locator, Page, expect

from hearth.core.users.auth.totp import PERIOD_S, code_at
from tests.support.actions.accounts import BASE32, SECRET
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, navigate, wait_for_history
from tests.support.e2e.console_data import LONG_NAME, seed_console
from tests.support.e2e.setup_page import visit
from tests.support.harness import PASSWORD, Client, Server
from tests.support.variants import variants

TOO_WIDE = "main => main.scrollWidth > main.clientWidth"
STRUCTURE = """dialog => [...dialog.querySelectorAll('*')]
  .map((element) => [element.localName, ...element.classList, ...element.getAttributeNames()])
  .join()"""


class ConsoleInspector(Inspector):
    """Checks the screens of the console. `HEARTH_SHOTS` names a folder for their images."""

    def __init__(self, page: Page) -> None:
        super().__init__()
        self.page = page
        self.main = page.get_by_role("main")
        self._checked_dialogs: set[str] = set()

    async def check(self, name: str) -> None:
        """Check the screen once everything on it has loaded."""
        await expect(self.main.get_by_role("heading", level=1)).to_be_visible()
        await expect(self.main.locator("p[aria-busy]")).to_have_count(0)
        await self.look(self.page, name)
        if await self.main.evaluate(TOO_WIDE):
            self.faults.append(f"{name} scrolls sideways")
        if folder := os.environ.get("HEARTH_SHOTS"):
            width = await self.page.evaluate("innerWidth")
            await self.page.screenshot(path=f"{folder}/{width}-{name.replace(' ', '-')}.png")

    async def tab_to(self, target: Locator, key: str = "Tab") -> None:
        """Press a key until an element has the focus."""
        for _ in range(40):
            if await target.evaluate("element => element === document.activeElement"):
                return
            await self.page.keyboard.press(key)
        raise AssertionError(f"the keyboard does not reach {target}")

    @property
    def back(self) -> Locator:
        """The button that leads to the list of pages on phones."""
        return self.page.get_by_role("banner").get_by_role("button", name="Back", exact=True)

    async def walk(self) -> None:
        """Open each page of the frame's list by keyboard."""
        nav = self.page.get_by_role("navigation", name="Server console", include_hidden=True)
        opener, links = self.back, nav.locator("a")
        for link in await links.all():
            name = (await link.text_content() or "").strip(" 0123456789")  # Without the badge.
            if await opener.is_visible():
                await self.tab_to(opener, "Shift+Tab")
                await self.page.keyboard.press("Enter")
                await expect(link).to_be_visible()
                await self.tab_to(link)
            else:
                await self.tab_to(link, "Shift+Tab")
            await self.page.keyboard.press("Enter")
            await expect(self.page.get_by_role("main", name=name, exact=True)).to_be_focused()
            await self.check(name)
            await expect(self.main.get_by_role("alert")).to_have_count(0)

    async def press(self, name: str, within: Locator | None = None) -> None:
        """Press a button of the page."""
        await (within or self.main).get_by_role("button", name=name, exact=True).first.click()

    async def answer(self, action: str, fields: dict[str, str] | None = None) -> None:
        """Fill in the open dialog, check it, and send it."""
        dialog = self.page.get_by_role("dialog")
        title = await dialog.get_by_role("heading").inner_text()
        for label, text in (fields or {}).items():
            await dialog.get_by_label(label).fill(text)
        # Most confirmations differ only in their words.
        structure = await dialog.evaluate(STRUCTURE)
        if fields or structure not in self._checked_dialogs:
            self._checked_dialogs.add(structure)
            await self.check(f"dialog {action}")
        await self.press(action, dialog)
        await expect(self.page.get_by_role("dialog", name=title)).to_have_count(0)
        await wait_for_history(self.page)

    async def open(self, *names: str) -> None:
        """Follow links of the page, and check where they lead."""
        for name in names:
            await self.main.get_by_role("link", name=name, exact=True).first.click()
        await self.check(f"at {names[-1]}")

    async def go_up(self) -> None:
        """Go to the parent page on a phone."""
        await wait_for_history(self.page)
        url = self.page.url
        await self.back.click()
        await expect(self.page).not_to_have_url(url)

    async def switch_to(self, tab: str) -> None:
        """Go from one tab of a community to another. On a phone, the overview lists them."""
        if await self.back.is_visible():
            await self.go_up()
            if tab == "Overview":
                return
        await self.open(tab)

    async def go(self, name: str) -> None:
        """Open a page from the frame's list."""
        nav = self.page.get_by_role("navigation", name="Server console")
        while await self.back.is_visible():
            await self.go_up()
        await nav.get_by_role("link", name=name, exact=True).click()

    async def shows(self, text: str) -> None:
        """Wait for a text on the page."""
        await expect(self.main).to_contain_text(text)


async def enter(
    browser: Browser, server: Server, width: int, scheme: str, page: str = "overview"
) -> tuple[WebUser, ConsoleInspector]:
    """Open the console as ann."""
    size = {"width": width, "height": 844}
    ann = await WebUser.open(
        browser, server, "ann", path=f"/console/{page}", viewport=size, color_scheme=scheme
    )
    await expect(ann.page.get_by_role("heading", level=1)).to_be_visible()
    return ann, ConsoleInspector(ann.page)


@pytest.mark.parametrize(("width", "scheme"), variants((1440, "light"), (390, "dark")))
async def test_an_operator_manages_users_and_communities(
    browser: Browser, server: Server, clients: Callable[[str], Client], width: int, scheme: str
) -> None:
    await seed_console(server, clients)
    ann, tour = await enter(browser, server, width, scheme)
    page, dialog = ann.page, ann.page.get_by_role("dialog")

    # The first change asks for the password, above the dialog of the change.
    await tour.go("People")
    await tour.press("Create an account")
    await page.keyboard.type("Dan\n")
    proof = page.get_by_role("dialog", name="Confirm it's you")
    await expect(proof.get_by_label("Current password")).to_be_focused()
    await page.keyboard.type("wrong\n")
    await expect(proof.get_by_role("alert")).to_be_visible()
    await tour.check("proof")
    await proof.get_by_label("Current password").fill(PASSWORD)
    await page.keyboard.press("Enter")
    await expect(dialog.get_by_label("Password reset link")).to_have_value(re.compile("#reset="))
    await tour.answer("Close")

    await tour.main.get_by_role("searchbox").fill("bo")
    await expect(tour.main.get_by_role("row")).to_have_count(2)
    await tour.open("bob")
    await tour.press("Create a password reset link")
    await dialog.get_by_role("switch").check()
    await tour.answer("Create link")
    await tour.answer("Close")
    await tour.shows("They aren't logged in anywhere.")
    for action in ("Disable", "Enable", "Make operator", "Remove as operator"):
        await tour.press(action)
        await tour.answer(action)
    await tour.open("kiln")
    await tour.go("People")
    await tour.open("dan")
    await tour.press("Delete account")
    await tour.answer("Delete account", {"dan": "dan"})
    await tour.shows("deleted_user_")

    await tour.go("Reports and appeals")
    await tour.press("Mark as resolved")
    await tour.shows("No open reports.")

    await tour.go("Communities")
    await tour.open(LONG_NAME)
    await tour.open("Members")
    await tour.press("Add a member")
    await tour.answer("Add", {"Username or ID": "ann"})
    await tour.press("ann's roles")
    await dialog.get_by_role("switch", name="Potters").check()
    await tour.answer("Save")
    await tour.shows("Potters")
    await tour.switch_to("Roles")
    await tour.switch_to("Permissions")
    await tour.main.get_by_label("Username or ID").fill("cat")
    await tour.press("Check")
    await tour.shows("Allowed")
    await tour.check("why")
    await tour.switch_to("Messages")
    await tour.press("Read")
    await tour.shows("<i>buy</i>")
    await tour.check("messages")
    await tour.press("Delete the message by cat")
    await tour.answer("Delete message")
    await expect(tour.main).not_to_contain_text("<i>buy</i>")
    await tour.switch_to("Bans")
    await tour.press("Ban someone")
    await tour.answer("Ban", {"Username or ID": "cat", "Reason": "Spam"})
    await tour.press("Unban")
    await tour.answer("Unban")
    await tour.shows("No one is banned.")
    await tour.switch_to("Invites")
    await tour.shows("There are no active invites.")  # The recovery has revoked bob's.
    await tour.press("Create an invite")
    await tour.answer("Create")
    await tour.shows("#general")
    await tour.press("Revoke")
    await tour.answer("Revoke")
    await tour.shows("There are no active invites.")
    await tour.switch_to("Emoji and stickers")
    await expect(tour.main.locator("img")).not_to_have_js_property("naturalWidth", 0)
    await tour.press("Delete")
    await tour.answer("Delete")
    await tour.shows("This community has no emoji.")
    await tour.switch_to("Overview")
    await tour.press("Transfer")
    await tour.answer("Transfer", {"New owner": "ann"})
    await expect(tour.main.get_by_role("link", name="ann")).to_be_visible()
    await tour.press("Delete community")
    await tour.answer("Delete community", {"Wheel": LONG_NAME})
    await tour.shows("Recently deleted")
    await expect(tour.main.get_by_role("link", name=LONG_NAME)).to_have_count(0)

    await tour.go("Operator log")
    await tour.shows(f"Give ann the role Potters in {LONG_NAME}")
    await tour.check("full log")
    server.admin_call("remove_operator", {"user": "ann"})
    await tour.shows("This page is for operators")
    await tour.check("closed")
    # The browser logs the rejections that ask for the proof, and the wrong password.
    assert tour.faults + [fault for fault in ann.faults if "status of 40" not in fault] == []


@pytest.mark.parametrize(
    ("width", "scheme"), variants((1440, "dark"), (390, "light"), (1024, "light"))
)
async def test_every_page_operator_links_obstacles_bots_and_private_messages(
    browser: Browser, server: Server, clients: Callable[[str], Client], width: int, scheme: str
) -> None:
    await seed_console(server, clients)
    ann, tour = await enter(browser, server, width, scheme)
    page, dialog = ann.page, ann.page.get_by_role("dialog")
    await tour.walk()
    assert tour.faults + ann.faults == []

    await tour.go("People")
    await tour.open("ann")
    await tour.press("Delete account")
    await expect(dialog.get_by_role("listitem")).to_contain_text(["Den", "the last one"])
    await tour.check("obstacles")
    await dialog.get_by_role("link", name="Den").click()

    await tour.open("Permissions")
    await expect(tour.main.get_by_role("navigation")).to_be_visible(visible=width > 390)
    await tour.switch_to("Appeals")
    await tour.shows("No open appeals.")
    await tour.switch_to("Members")
    await tour.press("Add a member")
    await dialog.get_by_label("Username or ID").fill("kiln")
    await dialog.get_by_label("Bot permissions").fill("8")
    await tour.check("bot")
    await page.keyboard.press("Enter")
    await page.get_by_label("Current password").fill(PASSWORD)
    await page.keyboard.press("Enter")
    await expect(dialog).to_have_count(0)
    await tour.switch_to("Roles")
    await tour.shows("Administrator")

    bob = clients("bob")
    other = server.admin_call("show_account", {"user": "ann"})["id"]
    private = await bob.post("/users/@me/channels", {"recipient_id": other})
    path = f"/channels/{private.body['id']}/messages"
    sent = await bob.post(path, {"content": "rude"})
    await tour.go("Reports and appeals")
    await tour.press("Delete a message by link")
    link = f"{server.url}/channels/@me/{private.body['id']}/{sent.body['id']}"
    await tour.answer("Delete message", {"Message link": link})
    assert (await bob.get(path)).body == []

    await tour.go("People")
    await tour.press("Invite an operator")
    await tour.answer("Create link")
    link = await dialog.get_by_label("Operator link").input_value()
    await tour.answer("Close")
    new = (await visit(browser, link)).page
    await expect(new.get_by_role("heading", name="Become an operator")).to_be_visible()
    await new.get_by_label("Username", exact=True).fill("dan")
    await new.get_by_label("Password", exact=True).fill(PASSWORD)
    await new.keyboard.press("Enter")
    await new.get_by_role("link", name="Operator log").click()
    await expect(new.get_by_role("main")).to_contain_text("Create a link for a new operator")
    assert tour.faults + [fault for fault in ann.faults if "status of 40" not in fault] == []


async def test_long_lists_appeals_and_a_second_factor(
    browser: Browser, server: Server, clients: Callable[[str], Client]
) -> None:
    for number in range(60):
        server.admin_call("create_person", {"username": f"potter{number}"})
    guild = server.admin_call("find_guild", {"guild": "Den"})["id"]
    server.admin_call("add_ban", {"guild": guild, "user": "bob"})
    await clients("bob").post(f"/guilds/{guild}/appeals", {"text": "Sorry"})
    factor = {"secret": BASE32, "code": code_at(SECRET, int(time.time()) // PERIOD_S)}
    enabled = await clients("ann").post(
        "/users/@me/mfa/totp/enable", factor | {"password": PASSWORD}
    )
    ann = await WebUser.open(browser, server, "ann", locale="en-GB")
    page, tour = ann.page, ConsoleInspector(ann.page)

    # The menu gets its entry without a reload.
    await page.get_by_role("region", name="You").get_by_role("button").first.click()
    await expect(page.get_by_role("menuitem", name="Settings")).to_be_visible()
    await expect(page.get_by_role("menuitem", name="Server console")).to_have_count(0)
    server.admin_call("add_operator", {"user": "ann"})
    await page.get_by_role("menuitem", name="Server console").click()

    await tour.go("Reports and appeals")
    await tour.main.get_by_role("radio", name="Appeals").check(force=True)
    await tour.shows("Sorry")
    await tour.check("appeals")
    await tour.press("Deny")
    await tour.answer("Cancel")
    await expect(page.get_by_text("Nothing was changed.")).to_be_visible()
    await tour.press("Deny")
    await tour.answer("Confirm", {"Code": enabled.body["backup_codes"][0]["code"]})
    await tour.shows("No open appeals.")
    await tour.main.get_by_role("radio", name="Closed").check(force=True)
    await tour.press("Accept and unban")
    await tour.shows("Accepted")

    await tour.go("People")
    await expect(tour.main.get_by_role("row")).to_have_count(51)
    await tour.press("Show more")
    await expect(tour.main.get_by_role("row")).to_have_count(63)
    await tour.open("ann")
    await tour.press("Create a password reset link")
    await tour.answer("Create link")
    await page.goto(f"{server.url}/settings/security")
    await tour.shows("Created by ann on")
    await tour.check("security")
    assert tour.faults == []


async def test_forms_say_what_a_choice_means(
    browser: Browser, server: Server, clients: Callable[[str], Client]
) -> None:
    server.admin_call("add_operator", {"user": "ann"})
    guild, channel = server.guild("Nest", "ann")
    ann, tour = await enter(browser, server, 1024, "light", "settings")
    page, dialog = ann.page, ann.page.get_by_role("dialog")
    largest = page.get_by_label("Max file size")
    await expect(largest).to_be_visible()
    await page.keyboard.press("Tab")
    await expect(page.get_by_role("link", name="Skip to content")).to_be_focused()
    await tour.check("skip link")
    await page.keyboard.press("Enter")
    await expect(tour.main).to_be_focused()
    await tour.check("skipped")

    await largest.fill("-5")
    await page.keyboard.press("Enter")
    await tour.shows("The number can't be negative.")
    await largest.fill("0")
    await page.keyboard.press("Enter")
    await tour.check("no uploads")
    await tour.press("Turn off uploads", dialog)
    await page.get_by_label("Current password").fill(PASSWORD)
    await page.keyboard.press("Enter")
    await expect(dialog).to_have_count(0)
    await tour.go("Operator log")
    await tour.shows("media.file_bytes to 0")

    await navigate(page, f"/settings/guild/{guild}/overview")
    await page.get_by_label("Description").fill("Our place")
    await page.get_by_label("Welcome channel").select_option(str(channel))
    await page.get_by_role("link", name="Onboarding").click()
    await page.get_by_role("textbox", name="Rules").fill("Be kind")
    await expect(page.get_by_role("switch", name="Show this form")).to_be_checked()
    await page.get_by_role("switch", name="Show this form").uncheck()
    await tour.shows("The form is off")
    await tour.check("rules")
    await page.get_by_role("link", name="Overview").click()
    await expect(page.get_by_label("Description")).to_have_value("Our place")
    await tour.shows("unsaved changes to the name")
    await tour.check("unsaved")

    server.admin_call("change_server_settings", {"values": {"registration.mode": "closed"}})
    await page.goto(f"{server.url}/channels/@me")
    invite = await clients("ann").post(f"/channels/{channel}/invites", {})
    await clients("bob").post(f"/invites/{invite.body['code']}", {})
    await page.get_by_role("button", name="Inbox").click()
    await page.get_by_role("radio", name="Unread").check()
    await expect(page.get_by_role("article").get_by_text("bob joined.")).to_be_visible()
    await tour.check("inbox")
    await page.goto(f"{server.url}/channels/{guild}/{channel}")
    await page.get_by_role("button", name="Nest").last.click()
    await page.get_by_role("menuitem", name="Invite people").click()
    await expect(dialog).to_contain_text("They need an account")
    await tour.check("closed invite")
    await page.keyboard.press("Escape")
    await page.set_viewport_size({"width": 390, "height": 844})
    await tour.check("header")
    assert not await page.get_by_role("heading", name="general", exact=True).evaluate(TOO_WIDE)
    assert tour.faults == []
