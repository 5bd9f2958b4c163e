"""A week of a club's organizer, ann in Berlin, who plans a game night with bob in New York.

Each feature has its own tests. This one does them in a row, with a mouse and on a phone.
"""

import asyncio
import re
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

import pytest
from playwright.async_api import Browser, Locator, Page, expect

from tests.support.calendars import parse_events
from tests.support.e2e.browser import WebUser, navigate, wait_indexed
from tests.support.e2e.messages import button, guild_and_channel, post_files
from tests.support.e2e.phone import PHONE
from tests.support.harness import Client, Server

SCREENS: dict[str, Any] = {"mouse": {"viewport": {"width": 1440, "height": 900}}, "touch": PHONE}
QUESTION = "When do we play?"


@dataclass
class Week:
    """Both people's pages, and the community that they are in."""

    ann: WebUser
    bob: WebUser
    bob_client: Client
    guild: str
    channel: str
    is_phone: bool

    async def open_channel(self, user: WebUser) -> None:
        await navigate(user.page, f"/channels/{self.guild}/{self.channel}")


def find_poll(user: WebUser) -> Locator:
    return user.page.get_by_role("group", name=QUESTION)


def find_answers(user: WebUser) -> Locator:
    return find_poll(user).locator("[aria-pressed]")


async def choose(page: Page, menu: str, item: str) -> None:
    await button(page, menu).click()
    await page.get_by_role("menuitem", name=item).click()


async def close(dialog: Locator) -> None:
    await dialog.page.keyboard.press("Escape")
    await expect(dialog).to_have_count(0)


async def propose_dates(week: Week) -> None:
    await choose(week.ann.page, "Upload or create", "Create poll")
    form = week.ann.page.get_by_role("dialog", name="Create poll")
    await form.get_by_label("Question").fill(QUESTION)
    await form.get_by_role("radio", name="Dates").check()
    await form.get_by_role("textbox", name="Answer 1").fill("2070-06-06T19:00")
    await button(form, "Add answer").click()
    await button(form, "Post poll").click()
    await expect(find_answers(week.ann)).to_contain_text(["6 Jun 2070, 19:00", "7 Jun 2070, 19:00"])
    await expect(find_answers(week.bob)).to_contain_text(["6 Jun 2070, 13:00", "7 Jun 2070, 13:00"])


async def see_who_has_not_voted(week: Week) -> None:
    for index in (0, 1):
        await find_answers(week.ann).nth(index).click()
    await button(find_poll(week.ann), "1 voter").click()
    voters = week.ann.page.get_by_role("dialog", name="Voters")
    await voters.get_by_label("Answer").select_option(label="Not voted")
    await expect(voters.get_by_role("listitem")).to_contain_text(["bob"])
    await close(voters)
    await find_answers(week.bob).last.click()
    await expect(find_answers(week.ann)).to_contain_text(["1 of 2 voters", "2 of 2 voters"])


async def create_the_event(week: Week) -> None:
    await button(find_poll(week.ann), "Create event").click()
    form = week.ann.page.get_by_role("dialog", name="Create event")
    await form.get_by_label("Name").fill("Game night")
    await button(form, "Create").click()
    await expect(week.ann.page.get_by_role("dialog", name="Events")).to_contain_text("Game night")


async def learn_that_bob_cannot_go(week: Week) -> None:
    await navigate(week.bob.page, f"/events/{week.guild}")
    await button(week.bob.page, "Can't go").click()
    await expect(week.ann.page.get_by_role("dialog", name="Events")).to_contain_text("1 can't go")
    await close(week.bob.page.get_by_role("dialog", name="Events"))
    await week.open_channel(week.bob)


async def save_the_calendar_file(week: Week) -> None:
    page = week.ann.page
    async with page.expect_download() as started:
        await choose(page, "More options for Game night", "Add to calendar")
    saved = await (await started.value).path()
    (event,) = parse_events((await asyncio.to_thread(saved.read_bytes)).decode())
    assert event.dtstart.value == datetime(2070, 6, 7, 17, tzinfo=UTC)
    await close(page.get_by_role("dialog", name="Events"))


async def roll_dice(week: Week) -> None:
    await choose(week.ann.page, "Upload or create", "Roll dice")
    await button(week.ann.page.get_by_role("dialog"), "Roll").click()
    await expect(week.bob.page.get_by_role("img", name=re.compile("^Rolled"))).to_be_visible()


async def roll_as_a_character(week: Week) -> None:
    page = week.ann.page
    await navigate(page, "/settings/characters")
    await button(page, "Create character").click()
    form = page.get_by_role("dialog")
    await form.get_by_label("Name").fill("Innkeeper")
    await form.get_by_label("Prefix").fill("i:")
    await button(form, "Save").click()
    await expect(form).to_have_count(0)
    await week.open_channel(week.ann)
    await page.locator("[data-composer]").fill("i: /roll 2d6+3 Haggling")
    await expect(page.get_by_text("Posting as Innkeeper")).to_be_visible()
    await button(page, "Send").click()
    roll = week.bob.page.get_by_role("article").last
    await expect(roll).to_have_accessible_name(re.compile("Innkeeper ann .*Haggling Rolled"))


async def find_a_handout(week: Week) -> None:
    page = week.ann.page
    await post_files(week.bob_client, week.channel, {"rules.txt": (b"House rules", "text/plain")})
    await wait_indexed(week.bob_client, f"/guilds/{week.guild}", 1, has="file")
    if week.is_phone:
        await choose(page, "More", "Media")
    else:
        await button(page, "Media").click()
    await expect(page.get_by_role("group", name="Files")).to_contain_text("rules.txt")


STEPS = (
    propose_dates,
    see_who_has_not_voted,
    create_the_event,
    learn_that_bob_cannot_go,
    save_the_calendar_file,
    roll_dice,
    roll_as_a_character,
    find_a_handout,
)


@pytest.mark.usefixtures("input_device")
@pytest.mark.parametrize(
    ("input_device", "screen"), SCREENS.items(), ids=["desktop", "phone"], indirect=["input_device"]
)
async def test_an_organizers_week(
    server: Server, browser: Browser, clients: Any, screen: dict[str, Any]
) -> None:
    guild, channel = await guild_and_channel(clients("ann"))
    context = screen | {"path": f"/channels/{guild}/{channel}", "locale": "en-GB"}
    ann = await WebUser.open(browser, server, "ann", timezone_id="Europe/Berlin", **context)
    bob = await WebUser.open(browser, server, "bob", timezone_id="America/New_York", **context)
    week = Week(ann, bob, clients("bob"), guild, channel, is_phone=screen is PHONE)
    for step in STEPS:
        await step(week)
        assert ann.faults == bob.faults == [], step.__name__
