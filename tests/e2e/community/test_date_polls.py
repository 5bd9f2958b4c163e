"""Finding a date with a poll, and answering the event, in two time zones."""

import re

from playwright.async_api import Browser, Locator, Page, expect

from tests.support.e2e.accessibility import AXE, violations
from tests.support.e2e.browser import WebUser
from tests.support.e2e.messages import button
from tests.support.e2e.phone import PHONE
from tests.support.e2e.scenarios import scenario
from tests.support.harness import Server

QUESTION = "When do we play?"


async def inspect(page: Page) -> None:
    assert await violations(page, AXE.read_text()) == []


def find_poll(page: Page) -> Locator:
    return page.get_by_role("group", name=QUESTION)


async def post_a_date_poll(page: Page) -> None:
    await button(page, "Upload or create").click()
    await page.get_by_role("menuitem", name="Create poll").click()
    form = page.get_by_role("dialog", name="Create poll")
    await form.get_by_label("Question").fill(QUESTION)
    await form.get_by_role("radio", name="Dates").check()
    await expect(form.get_by_role("radio", name="Until the first date")).to_be_checked()
    await form.get_by_role("textbox", name="Answer 1").fill("2020-01-01T19:00")
    await button(form, "Post poll").click()
    await expect(form.get_by_role("alert")).to_contain_text("has passed")
    # Berlin's clocks go forward on 30 March 2070, and the added days must keep their hour.
    await form.get_by_role("textbox", name="Answer 1").fill("2070-03-29T19:00")
    for _ in range(2):
        await button(form, "Add answer").click()
    await form.get_by_role("radio", name="20:00").check()
    await expect(form.get_by_role("radio", name="7 days")).to_be_checked()
    await inspect(page)
    await button(form, "Post poll").click()


@scenario
async def test_a_date_is_found_and_declined(server: Server, browser: Browser) -> None:
    ann = await WebUser.open(browser, server, "ann", timezone_id="Europe/Berlin", locale="en-GB")
    await ann.go("Den")
    page = ann.page
    path = "/channels/{}/{}".format(*page.url.split("/")[4:6])
    tokyo = PHONE | {"timezone_id": "Asia/Tokyo", "locale": "en-GB"}
    bob = await WebUser.open(browser, server, "bob", path=path, **tokyo)
    await post_a_date_poll(page)
    poll = find_poll(page)
    here, there = (find_poll(one).locator("[aria-pressed]") for one in (page, bob.page))
    await expect(here).to_contain_text(["29 Mar 2070, 19:00", "30 Mar 2070, 19:00", "20:00"])
    await expect(there).to_have_text([re.compile(f"Mar 2070, 0?{h}:00|1 Apr") for h in (3, 2, 3)])
    await expect(there.first).to_contain_text("Sun, 30 Mar")
    await expect(find_poll(bob.page)).to_contain_text("Asia/Tokyo")

    for index in (0, 1):
        await here.nth(index).click()
    await expect(here).to_contain_text(["1 vote", "1 vote", "0 votes"])
    await button(poll, "1 voter").click()
    voters = page.get_by_role("dialog", name="Voters")
    await voters.get_by_label("Answer").select_option(label="Not voted")
    await expect(voters.get_by_role("listitem")).to_contain_text(["bob"])
    await inspect(page)
    for index in (0, 1, 2):
        await there.nth(index).click()
    await expect(voters).to_contain_text("Everyone has voted.")
    await page.keyboard.press("Escape")
    for answers in (here, there):
        await expect(answers).to_contain_text(["2 of 2 voters", "2 of 2 voters", "1 of 2 voters"])
    await expect(button(bob.page, "Create event")).to_have_count(0)

    await button(poll, "Create event").click()
    await expect(page.get_by_role("menuitem")).to_have_count(2)
    await inspect(page)
    await page.get_by_role("menuitem", name="30 Mar").click()
    form = page.get_by_role("dialog", name="Create event")
    await expect(form.get_by_role("textbox", name="Start")).to_have_value("30/03/2070 19:00")
    await form.get_by_label("Name").fill("Game night")
    await form.get_by_label("Repeat").select_option(label="Every Sunday")
    await button(form, "Create").click()
    events = page.get_by_role("dialog", name="Events")
    await button(events, "Interested").click()
    await button(events, "Details").click()

    await bob.page.goto(f"{server.url}/events/{path.split('/')[2]}")
    await button(bob.page, "Can't go").click()
    await bob.page.get_by_role("menuitem", name="Only Mon, 31 Mar").click()
    await expect(button(bob.page, "Can't go this time")).to_have_attribute("aria-pressed", "true")
    date = events.get_by_role("listitem").filter(has_text="30 Mar")
    await date.locator("[aria-expanded]").click()
    await expect(date.get_by_role("list")).to_contain_text(["ann", "bob"])
    await inspect(page)
    await button(bob.page, "Can't go this time").click()
    await expect(date.get_by_role("list").last).to_have_text("No one yet.")
    await button(bob.page, "Can't go").click()
    await bob.page.get_by_role("menuitem", name="All dates").click()
    await expect(events).to_contain_text("1 interested · 1 can't go")
    await inspect(bob.page)
    assert ann.faults == bob.faults == []
