"""A bot's buttons, selects, layouts and modals, as a member uses them."""

import asyncio
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass
from typing import Any

import pytest_asyncio
from playwright.async_api import Browser, Page, Route, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import logged_in
from tests.support.harness import Client, Server
from tests.support.integration.attachments import form
from tests.support.samples.components import (
    V2,
    Json,
    button,
    container,
    file,
    gallery,
    label,
    link,
    menu_item,
    modal,
    options,
    overflow_menu,
    row,
    section,
    select,
    text,
    text_input,
    thumbnail,
)
from tests.support.samples.images import still

ORDER = button("order", label="Order", emoji={"name": "🍕"})
ROWS = [
    row(ORDER, button("Later", style=2), button("Closed", style=4, disabled=True), link()),
    row(select("drinks", placeholder="Drinks", min_values=2, max_values=2)),
]
NO_REFUND = "There is no refund, because the kitchen has already started to cook"

LAYOUT = [
    container(
        section(thumbnail("attachment://a.png"), text("## Lunch\nToday at **noon**")),
        {"type": 14},
        gallery("attachment://a.png", "attachment://b.png", "https://pictures.example/c.png"),
        file("attachment://menu.txt"),
        section(button("Join", style=3), text("Twelve seats are free.")),
        accent_color=0x3F9D7A,
    ),
    container(text("There is cake."), spoiler=True),
    row(
        overflow_menu(
            menu_item("Cancel order", style=2, description=NO_REFUND),
            menu_item("Reorder", disabled=True),
            menu_item("", label="Receipt", style=3, url="https://shop.example/7"),
        )
    ),
    row(select("guests", 7)),
    row(select("room", 8, channel_types=[0])),
]
CRUST = {"type": 21, "custom_id": "crust", "options": options("thin", "thick")}
EXTRAS = {"type": 22, "custom_id": "extras", "options": options("olives", "chili")}
FIRST_FORM = modal(
    text("The kitchen closes at **two**."),
    row(text_input("name", label="Name", max_length=5)),
    label(select("payer", 5), "Paid by", description="This person gets the bill."),
    label(CRUST, "Crust"),
    label({"type": 19, "custom_id": "voucher", "required": False}, "Voucher"),
    title="Your order",
)
SECOND_FORM = modal(
    label(text_input("wishes", style=2, required=False), "Wishes"),
    label(EXTRAS, "Extras"),
    label({"type": 23, "custom_id": "hurry"}, "Hurry"),
    label(select("team", 6), "Team"),
    title="Anything else?",
)


@dataclass
class InteractionBot:
    """A bot in a channel, and the interaction that it has not answered yet."""

    bot: Client
    guild: str
    channel: str
    pending: Any = None

    async def send(self, body: Json, **files: tuple[str, bytes]) -> Json:
        """Send a message."""
        path = f"/channels/{self.channel}/messages"
        sent = await self.bot.call("POST", path, data=form(body, **files))
        assert sent.status == 200, sent.body
        return sent.body

    async def asked(self) -> Json:
        """Return the data of the next interaction."""
        self.pending = await self.bot.event("INTERACTION_CREATE", 30)
        return self.pending["data"]

    async def answer(self, kind: int = 6, data: Json | None = None) -> None:
        """Answer that interaction."""
        path = f"/interactions/{self.pending['id']}/{self.pending['token']}/callback"
        sent = await self.bot.post(path, {"type": kind, "data": data})
        assert sent.status == 204, sent.body


@pytest_asyncio.fixture(loop_scope="session")
async def waiter(server: Server, clients: Callable[[str], Client]) -> AsyncIterator[InteractionBot]:
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    bot = server.bot("waiter", "ann", int(guild))
    await bot.connect()
    yield InteractionBot(bot, guild, channel)
    await bot.close()


async def test_a_member_uses_components_and_modals(
    server: Server, browser: Browser, waiter: InteractionBot
) -> None:
    await waiter.send({"content": "Hungry?", "components": ROWS})
    reader = await logged_in(browser, server, "bob", viewport={"width": 1024, "height": 900})
    page, eye = reader.page, Inspector()
    await open_without_a_jump(page, f"{server.url}/channels/{waiter.guild}/{waiter.channel}")
    await press_buttons(page, waiter)
    await choose_by_keys(page, waiter)
    await use_a_layout(page, waiter, eye)
    await fill_in_forms(page, waiter, eye)
    assert eye.faults == []
    assert reader.faults == []


async def open_without_a_jump(page: Page, url: str) -> None:
    go = asyncio.Event()

    async def later(route: Route) -> None:
        await go.wait()
        await route.continue_()

    await page.route("**/assets/bots-*.js", later)
    await page.goto(url, wait_until="commit")
    message = page.get_by_role("article").filter(has_text="Hungry?")
    height = "row => row.offsetHeight"
    before = await message.evaluate(height)
    go.set()
    await expect(message.get_by_role("link", name="Docs")).to_be_visible()
    assert await message.evaluate(height) == before


async def press_buttons(page: Page, waiter: InteractionBot) -> None:
    later = page.get_by_role("button", name="Later", exact=True)
    await expect(page.get_by_role("button", name="Closed")).to_be_disabled()
    await page.route("**/interactions", lambda route: route.abort(), times=1)
    await later.click()
    await (
        page.get_by_role("article")
        .get_by_role("alert")
        .get_by_role("button", name="Try again")
        .click()
    )
    assert (await waiter.asked())["custom_id"] == "Later"
    await expect(page.locator("article [aria-busy=true]")).to_have_text(["Later"])
    await later.focus()
    first = row(ORDER, button("Later", label="At one", disabled=True))
    await waiter.answer(7, {"components": [first, ROWS[1]]})
    await expect(page.get_by_role("button", name="At one")).to_be_focused()
    await expect(page.locator("article [aria-busy=true], article [role=alert]")).to_have_count(0)


async def choose_by_keys(page: Page, waiter: InteractionBot) -> None:
    for key in ("ArrowRight", "Enter", "Space"):
        await page.keyboard.press(key)
    await expect(page.get_by_role("button", name="Done")).to_be_disabled()
    for key in ("End", "Enter", "ArrowUp", "Enter", "Tab", "Enter"):
        await page.keyboard.press(key)
    assert (await waiter.asked())["values"] == ["tea", "juice"]
    await waiter.answer()
    drinks = page.get_by_role("combobox", name="Drinks")
    await expect(drinks).to_have_text("TeaJuice")
    await expect(drinks).to_be_focused()


async def use_a_layout(page: Page, waiter: InteractionBot, eye: Inspector) -> None:
    image = still(width=320, height=200)
    files = {"n0": ("a.png", image), "n1": ("b.png", image), "n2": ("menu.txt", b"Pizza")}
    sent = await waiter.send({"components": LAYOUT, "flags": V2}, **files, n3=("spare.txt", b"x"))
    await expect(page.get_by_role("link", name="menu.txt")).to_be_visible()
    await expect(page.get_by_text("spare.txt")).to_have_count(0)
    await expect(page.get_by_role("link", name="Image from pictures.example")).to_be_visible()
    await expect(page.get_by_role("feed").get_by_text("There is cake.")).to_be_hidden()
    await page.get_by_role("button", name="Reveal content").click()
    await expect(page.get_by_role("feed").get_by_text("There is cake.")).to_be_visible()
    await use_an_overflow_menu(page, waiter, eye)
    await page.get_by_role("combobox", name="Choose a user or role").click()
    await eye.look(page, "layout")
    await page.keyboard.type("ann")
    await page.keyboard.press("Enter")
    (guest,) = (await waiter.asked())["resolved"]["users"].values()
    assert guest["username"] == "ann"
    await waiter.answer()
    await page.get_by_role("combobox", name="Choose a channel").click()
    await page.get_by_role("option").click()
    assert (await waiter.asked())["values"] == [waiter.channel]
    await waiter.answer()
    await waiter.send({"content": "Well?", "message_reference": {"message_id": sent["id"]}})
    await expect(page.get_by_role("button", name="In reply to")).to_contain_text("Lunch")


async def use_an_overflow_menu(page: Page, waiter: InteractionBot, eye: Inspector) -> None:
    opener = page.get_by_role("button", name="More actions")
    await opener.click()
    await expect(page.get_by_role("menuitem")).to_have_count(2)
    description = page.get_by_role("menuitem").get_by_text(NO_REFUND)
    assert await description.evaluate("text => text.scrollWidth <= text.clientWidth"), "it is cut"
    await eye.look(page, "overflow menu")
    await page.get_by_role("menuitem", name="Cancel order").click()
    clicked = await waiter.asked()
    assert (clicked["component_type"], clicked["custom_id"]) == (26, "Cancel order")
    await waiter.answer()
    await opener.click()
    await page.get_by_role("menuitem", name="Receipt").click()
    await expect(page.get_by_role("dialog")).to_contain_text("shop.example")
    await page.keyboard.press("Escape")


async def fill_in_forms(page: Page, waiter: InteractionBot, eye: Inspector) -> None:
    dialog = page.get_by_role("dialog")
    name, submit = dialog.get_by_label("Name"), dialog.get_by_role("button", name="Submit")

    async def open_form(data: Json) -> None:
        await page.get_by_role("button", name="Order").click()
        await waiter.asked()
        await waiter.answer(9, data)
        await expect(dialog).to_contain_text("to waiter. Never share passwords")

    await open_form(FIRST_FORM)
    await expect(name).to_be_focused()
    await page.keyboard.type("Robert")
    await page.keyboard.press("Enter")
    await expect(name).to_have_accessible_description("Use at most 5 characters. 6 / 5")
    await eye.look(page, "modal")
    await name.fill("Bob")
    await dialog.get_by_role("combobox", name="Paid by").click()
    await page.keyboard.press("Escape")  # Closes the list only.
    await dialog.get_by_role("combobox", name="Paid by").click()
    await dialog.get_by_role("option", name="ann").click()
    await dialog.get_by_label("Thin").check()
    voucher: Any = {"name": "voucher.txt", "mimeType": "text/plain", "buffer": b"free"}
    await dialog.locator("[type=file]").set_input_files(voucher)
    await page.keyboard.press("Escape")
    await expect(dialog).to_have_count(0)

    # The answers survive that, although the bot gives the next form another ID. And an error.
    await open_form(FIRST_FORM | {"custom_id": "again"})
    await page.route("**/interactions", lambda route: route.abort(), times=1)
    await submit.click()
    await expect(dialog.get_by_role("alert")).to_be_visible()
    await submit.click()
    data = await waiter.asked()
    _, old, payer, crust, upload = data["components"]
    assert (old["components"][0]["value"], crust["component"]["value"]) == ("Bob", "thin")
    assert data["resolved"]["users"][payer["component"]["values"][0]]["username"] == "ann"
    assert data["resolved"]["attachments"][upload["component"]["values"][0]]["size"] == 4
    await waiter.answer()
    await expect(dialog).to_have_count(0)

    await open_form(SECOND_FORM)
    await dialog.get_by_label("Chili").check()
    await dialog.get_by_label("Hurry").check()
    await dialog.get_by_role("combobox", name="Team").click()
    await dialog.get_by_role("option", name="@everyone").click()
    await submit.click()
    wishes, extras, hurry, team = (e["component"] for e in (await waiter.asked())["components"])
    assert (wishes["value"], extras["values"], hurry["value"]) == ("", ["chili"], True)
    assert team["values"] == [waiter.guild]
    await waiter.answer()
    await expect(dialog).to_have_count(0)
