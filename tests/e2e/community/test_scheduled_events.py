"""Scheduled events, discovery, templates and the widget in the web client."""

import re
from collections.abc import Callable
from datetime import UTC, datetime

from playwright.async_api import Browser, Page, expect

from tests.support.calendars import parse_events, read_dates
from tests.support.e2e.accessibility import AXE, violations
from tests.support.e2e.browser import WebUser, logged_in
from tests.support.e2e.crop_dialog import apply_crop
from tests.support.e2e.scenarios import scenario
from tests.support.harness import Client, Server
from tests.support.samples.images import still

BERLIN = {"timezone_id": "Europe/Berlin", "locale": "en-GB"}
MID_APRIL_2070_S = int(datetime(2070, 4, 15, tzinfo=UTC).timestamp())
PICNIC = {
    "name": "Picnic",
    "entity_type": 3,
    "entity_metadata": {"location": "Park"},
    "scheduled_start_time": "2070-06-01T12:00:00Z",
    "scheduled_end_time": "2070-06-01T14:00:00Z",
}


async def inspect(page: Page) -> None:
    assert await violations(page, AXE.read_text()) == []


async def choose(page: Page, more: str, item: str) -> None:
    await page.get_by_role("button", name=re.compile(f"^More options for .*{more}")).click()
    await page.get_by_role("menuitem", name=item).click()


@scenario
async def test_a_series_is_planned_attended_and_started(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = await WebUser.open(browser, server, "ann", **BERLIN)
    page = ann.page
    await ann.go("Den")
    guild = page.url.split("/")[4]
    await page.get_by_role("button", name="Den", exact=True).click()
    await page.get_by_role("menuitem", name="Create event").click()
    form = page.get_by_role("dialog", name="Create event")
    await form.get_by_label("Name").fill("Game night")
    await form.get_by_label("Description").fill("Bring **snacks**.")
    await form.get_by_label("Start").fill("2020-01-01T19:00")
    await form.get_by_role("button", name="Create", exact=True).click()
    await expect(form).to_contain_text("Choose a time in the future.")
    # The clocks go forward on 30 March 2070.
    await form.get_by_label("Start").fill("2070-03-23T19:00")
    await form.get_by_label("Repeat").select_option(label="Every Sunday")
    cover = {"name": "a.png", "mimeType": "image/png", "buffer": still()}
    await form.locator("input[type=file]").set_input_files(cover)  # pyright: ignore[reportArgumentType]
    await apply_crop(page)
    await expect(form.locator("img")).to_be_visible()
    await inspect(page)
    await form.get_by_role("button", name="Create", exact=True).click()

    events = page.get_by_role("dialog", name="Events")
    await events.get_by_role("button", name="Interested", exact=True).click()
    await expect(events).to_contain_text("1 interested")
    await events.get_by_role("button", name="Details").click()
    dates = events.get_by_role("listitem").filter(has_text="2070")
    await expect(dates.nth(1)).to_contain_text(re.compile("30 Mar 2070.*19:00"))
    await choose(page, "23 Mar", "Cancel this date")
    await expect(events.get_by_role("article")).to_contain_text("30 Mar")
    await choose(page, "6 Apr", "Reschedule this date")
    await page.get_by_label("Start").fill("2070-04-07T20:00")
    await page.keyboard.press("Enter")
    await expect(dates.nth(2)).to_contain_text(re.compile("7 Apr 2070.*20:00 Rescheduled"))
    await inspect(page)
    (event,) = (await clients("ann").get(f"/guilds/{guild}/scheduled-events")).body
    assert event["scheduled_start_time"].startswith("2070-03-30T17:00")
    async with page.expect_download() as saved:
        await choose(page, "Game night", "Add to calendar")
    file = await saved.value
    assert file.suggested_filename == "Game night.ics"
    dates_in_file = read_dates((await file.path()).read_bytes().decode(), MID_APRIL_2070_S)
    starts = [f"{datetime.fromtimestamp(start, UTC):%d %H}" for start, _ in dates_in_file]
    assert starts == ["30 17", "07 18", "13 17"]
    await choose(page, "Game night", "Start now")
    await expect(events.get_by_role("button", name="Join")).to_be_visible()

    await page.goto(f"{server.url}/events/{guild}/{event['id']}")
    await expect(events).to_contain_text("Created by ann")
    await page.keyboard.press("Escape")
    await expect(page.get_by_role("button", name="Game night Live")).to_be_visible()
    assert [fault for fault in ann.faults if "status of 400" not in fault] == []


@scenario
async def test_a_calendar_is_subscribed_to_and_reset(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    guild = (await clients("ann").get("/users/@me/guilds")).body[0]["id"]
    event = (await clients("ann").post(f"/guilds/{guild}/scheduled-events", PICNIC)).body
    path, clipboard = f"/events/{guild}/{event['id']}", ["clipboard-read", "clipboard-write"]
    ann = await WebUser.open(browser, server, "ann", path=path, permissions=clipboard)
    page = ann.page
    await page.get_by_role("dialog", name="Events").get_by_role("button", name="Back").click()
    await page.get_by_role("button", name="Subscribe").click()
    await page.get_by_role("menuitem", name="Copy secret address").click()
    await expect(page.get_by_text("Copied")).to_be_visible()
    address = await page.evaluate("navigator.clipboard.readText()")

    reply = await page.request.get(address)
    assert reply.headers["content-type"] == "text/calendar; charset=utf-8"
    assert [entry.summary.value for entry in parse_events(await reply.text())] == ["Picnic"]
    known = {"If-None-Match": reply.headers["etag"]}
    assert (await page.request.get(address, headers=known)).status == 304

    await page.get_by_role("button", name="Subscribe").click()
    await page.get_by_role("menuitem", name="Reset address").click()
    question = page.get_by_role("dialog", name="Reset your calendar address?")
    await question.get_by_role("button", name="Reset address").click()
    await expect(question).to_be_hidden()
    assert (await page.request.get(address, headers=known)).status == 404


@scenario
async def test_a_community_is_listed_copied_and_shown_elsewhere(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    guild = (await clients("ann").get("/users/@me/guilds")).body[0]["id"]
    await clients("ann").call("PATCH", f"/guilds/{guild}", json={"description": "Board games"})
    stage = await clients("ann").post(f"/guilds/{guild}/channels", {"name": "Hall", "type": 13})
    live = {"channel_id": stage.body["id"], "topic": "New rules", "privacy_level": 1}
    await clients("ann").post("/stage-instances", live)
    ann = await WebUser.open(browser, server, "ann", path=f"/settings/guild/{guild}/discovery")
    page = ann.page
    async with page.expect_response(lambda item: item.request.method == "PATCH"):
        await page.get_by_role("switch", name="List this community").check()
    await inspect(page)
    await page.get_by_role("link", name="Widget").click()
    await page.get_by_role("switch", name="Show this community").check()
    await page.get_by_label("Invite channel").select_option(label="#general")
    await expect(page.get_by_label("HTML")).to_have_value(re.compile('^<a href=".*/invite/'))
    await expect(page.get_by_role("img", name="Den")).to_have_js_property("naturalHeight", 76)
    await inspect(page)
    invite = (await page.get_by_label("HTML").input_value()).split('"')[1]
    await page.get_by_role("link", name="Template").click()
    await page.get_by_role("button", name="Create template").click()
    link = await page.get_by_label("Link").input_value()
    await inspect(page)

    server.admin_call("create_user", {"username": "cat"})
    cat = await logged_in(browser, server, "cat")
    page = cat.page
    times = {"scheduled_start_time": "2070-01-01T10:00Z", "scheduled_end_time": "2070-01-01T11:00Z"}
    picnic = {"name": "Picnic", "entity_type": 3, "entity_metadata": {"location": "Park"}, **times}
    event = (await clients("ann").post(f"/guilds/{guild}/scheduled-events", picnic)).body["id"]
    await page.goto(f"{invite}?event={event}")
    await expect(page.get_by_text("Park · 0 interested")).to_be_visible()
    await inspect(page)
    await page.get_by_role("button", name="Cancel").click()
    await page.get_by_role("link", name="Discover").click()
    await expect(page.get_by_role("heading", name="New rules")).to_be_visible()
    await inspect(page)
    await page.get_by_role("searchbox").fill("chess")
    await expect(page.get_by_text("No results.")).to_be_visible()
    await page.get_by_role("searchbox").fill("board")
    await page.get_by_role("button", name="Join Den").click()
    await expect(page.locator("[data-composer]")).to_be_visible()
    await page.get_by_role("button", name="Events").click()
    await page.get_by_role("button", name="Interested", exact=True).click()
    await expect(page.get_by_text("1 interested")).to_be_visible()
    await clients("ann").call(
        "PATCH", f"/guilds/{guild}/scheduled-events/{event}", json={"status": 2}
    )
    await expect(page.get_by_text("Picnic: The event has started.")).to_be_visible(timeout=30_000)
    await inspect(page)
    await page.goto(link)
    await expect(page.get_by_role("region", name="Channels")).to_contain_text("Hall")
    await inspect(page)
    await page.get_by_label("Community name").fill("Cave")
    await page.keyboard.press("Enter")
    await expect(page.get_by_role("link", name="Hall")).to_be_visible()
    assert ann.faults == cat.faults == []
