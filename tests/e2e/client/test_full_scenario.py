"""A whole story: from the claim link to a community that chats with a bot, over a restart."""

import asyncio
import re
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any

import discord
import pytest
import pytest_asyncio
from playwright.async_api import Browser, Locator, Page, expect

from tests.support.conformance.discord_py import point_library_at
from tests.support.e2e.browser import WebUser, visitor, wait_for_history, wait_indexed
from tests.support.e2e.phone import open_tab
from tests.support.harness import Client, Server
from tests.support.samples.images import still
from tests.support.variants import variants

Bots = Callable[[str], Awaitable["Ponger"]]


class Ponger(discord.Client):
    """A simple bot that answers commands and reacts to files."""

    async def on_message(self, message: discord.Message) -> None:
        """Answer `!ping`, and react to files."""
        if message.content == "!ping":
            await message.reply("pong", mention_author=False)
        if message.attachments and message.author != self.user:
            await message.add_reaction("🔥")


@pytest_asyncio.fixture(loop_scope="session")
async def bots(server: Server, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Bots]:
    """Return a function that starts a bot. All bots log out when the test ends."""
    point_library_at(monkeypatch, server.url)
    created: list[tuple[Ponger, asyncio.Task[None]]] = []

    async def start(token: str) -> Ponger:
        bot = Ponger(intents=discord.Intents.all(), guild_ready_timeout=0.1)
        await bot.login(token)
        created.append((bot, asyncio.create_task(bot.connect())))
        await bot.wait_until_ready()
        return bot

    yield start
    for bot, running in created:
        await bot.close()
        await asyncio.gather(running, return_exceptions=True)


def _profile_of(page: Page, name: str) -> Locator:
    return page.get_by_role("dialog", name=f"{name}'s profile")


async def _moderate(page: Page, name: str, action: str, reason: str) -> None:
    """Time out, kick or ban the author of a message, with a reason."""
    last = page.locator("article", has=page.get_by_role("button", name=name, exact=True)).last
    await last.get_by_role("button", name=name, exact=True).last.click()
    await _profile_of(page, name).get_by_role("button", name="More").click()
    await page.get_by_role("menuitem", name=action, exact=True).click()
    dialog = page.get_by_role("dialog").filter(has=page.get_by_label("Reason"))
    await dialog.get_by_label("Reason").fill(reason)
    await dialog.get_by_role("button", name=action, exact=True).click()
    await expect(dialog).to_have_count(0)
    # The profile closes if its user left.
    await page.keyboard.press("Escape")
    await expect(_profile_of(page, name)).to_have_count(0)


@pytest.mark.parametrize("width", variants(1440, 390))
async def test_a_new_server_becomes_a_community_with_a_bot(
    server: Server, browser: Browser, clients: Callable[[str], Client], bots: Bots, width: int
) -> None:
    screen: dict[str, Any] = {"viewport": {"width": width, "height": 844}}
    narrow = width <= 768

    async def nav(page: Page) -> None:
        """On phones, open the pane with communities and channels."""
        if narrow:
            await open_tab(page, "Communities")

    # The claim link creates the first account. The owner creates a community and an invite.
    owner = await visitor(browser, **screen)
    await owner.page.goto(server.admin_call("create_claim_link")["link"])
    await owner.log_in("olga")
    await owner.page.get_by_label("Name", exact=True).fill("Clay & Fire")
    await owner.page.get_by_role("radio", name="Just the basics").check()
    await owner.page.keyboard.press("Enter")
    await owner.page.get_by_role("button", name="Open Clay & Fire").click()
    await expect(owner.page.locator("[data-composer]")).to_be_visible()
    await expect(owner.page).to_have_url(re.compile(r"/channels/\d+/\d+"))
    guild = owner.page.url.split("/")[4]
    await nav(owner.page)
    await owner.page.get_by_role("button", name="Clay & Fire", exact=True).click()
    await owner.page.get_by_role("menuitem", name="Invite people").click()
    link = owner.page.get_by_role("dialog").get_by_label("Link")
    await expect(link).to_have_value(re.compile(r"/invite/\w+$"))
    invite = await link.input_value()
    await owner.page.keyboard.press("Escape")
    await expect(link).to_have_count(0)
    if narrow:
        await owner.page.keyboard.press("Escape")
    # A second user joins with the invite, and a bot joins.
    context = await browser.new_context(**screen)
    guest = WebUser(await context.new_page())
    await guest.page.goto(invite)
    await expect(guest.page.get_by_role("heading", name="Join Clay & Fire")).to_be_visible()
    await guest.log_in("gwen")
    await guest.connected()
    created = server.admin_call("create_bot", {"username": "ponger", "owner": "olga"})
    server.admin_call("join_bot", {"user": "ponger", "permissions": 0}, guild_id=int(guild))
    bot = await bots(created["token"])
    # They chat. The bot answers, and reacts to a file.
    await owner.say("welcome, gwen")
    await guest.expect_messages(["welcome, gwen"])
    await guest.say("!ping")
    for reader in (owner, guest):
        await reader.expect_messages(["welcome, gwen", "!ping", "pong"])
    image = {"name": "kiln.png", "mimeType": "image/png", "buffer": still()}
    await guest.page.get_by_label("Files to attach").set_input_files(files=[image])  # type: ignore[list-item]
    if narrow:
        await guest.page.get_by_role("button", name="Edit kiln.png").click()
    await guest.page.get_by_role("textbox", name="Description of kiln.png").fill("A kiln")
    await guest.say("my kiln")
    await expect(owner.page.get_by_role("img", name="A kiln")).to_have_js_property(
        "naturalWidth", 40
    )
    for reader in (owner, guest):
        await expect(reader.page.get_by_role("button", name="🔥, 1")).to_be_visible()
    # A message written offline is sent once, after the reconnect.
    await context.set_offline(True)
    await guest.say("from the train")
    await expect(guest.page.locator("[data-pending]")).to_have_count(1)
    await context.set_offline(False)
    reported = ["welcome, gwen", "!ping", "pong", "my kiln", "from the train"]
    for reader in (owner, guest):
        await reader.expect_messages(reported)
    # After a kill and a restart, nothing is lost or doubled.
    back = asyncio.create_task(bot.wait_for("ready", timeout=45))
    await asyncio.to_thread(server.kill)
    await owner.disconnected()
    await owner.say("are you there?")
    await asyncio.to_thread(server.start)
    for reader in (owner, guest):
        await reader.connected()
        await reader.expect_messages([*reported, "are you there?"])
    await back
    await guest.say("!ping")
    reported += ["are you there?", "!ping", "pong"]
    for reader in (owner, guest):
        await reader.expect_messages(reported)
    # The search finds a message.
    client = clients("olga")
    await wait_indexed(client, f"/guilds/{guild}", 1, content="kiln")
    await owner.page.get_by_role("button", name="Search messages").click()
    panel = owner.page.get_by_role("complementary", name="Search")
    await panel.get_by_role("combobox").fill("kiln has:image")
    await panel.get_by_role("combobox").press("Enter")
    await expect(panel.locator("article")).to_have_count(1)
    await panel.locator("article").press("Enter")
    await expect(panel).to_be_visible(visible=not narrow)
    await expect(owner.page.locator("article", has_text="my kiln").first).to_be_in_viewport()
    if not narrow:
        await panel.get_by_role("button", name="Close").click()
    # The guest reads that they are timed out, and later that they were removed.
    await _moderate(owner.page, "gwen", "Time out", "too loud")
    await expect(guest.page.get_by_text("You're timed out until")).to_be_visible()
    await _moderate(owner.page, "gwen", "Kick", "still too loud")
    gone = guest.page.get_by_role("heading", name="You were removed from Clay & Fire")
    await expect(gone).to_be_visible()
    await nav(guest.page)
    await expect(guest.page.get_by_role("link", name="Clay & Fire")).to_have_count(0)
    # The audit log has both entries with their reasons.
    await wait_for_history(owner.page)
    await owner.page.goto(f"{server.url}/settings/guild/{guild}/audit")
    entries = owner.page.get_by_role("main").get_by_role("listitem")
    await expect(entries.filter(has_text="olga kicked gwen")).to_contain_text("still too loud")
    await expect(entries.filter(has_text="olga timed out gwen")).to_contain_text("too loud")
    assert owner.faults == guest.faults == []
