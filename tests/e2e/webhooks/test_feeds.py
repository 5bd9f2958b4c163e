"""Feeds in the web client: an owner adds one, and a member reads its entries."""

import os
import time
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from shutil import copytree

import pytest_asyncio
from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.feed_site import FeedSite, item, rss, serve_feeds
from tests.support.harness import Client, Server
from tests.support.samples.images import still

SCREENSHOTS = os.environ.get("HEARTH_SHOTS")
WINDOWS = (1280, 800, "light"), (360, 740, "dark")


@pytest_asyncio.fixture(loop_scope="session")
async def site() -> AsyncIterator[FeedSite]:
    async with serve_feeds() as running:
        yield running


@pytest_asyncio.fixture(loop_scope="session")
async def server(tmp_path: Path, seeded_data: Path, site: FeedSite) -> AsyncIterator[Server]:
    """A server that may read the site."""
    running = Server(
        Path(copytree(seeded_data, tmp_path / "data")),
        HEARTH_PREVIEWS_ENABLED="true",
        HEARTH_OUTSIDE_ALLOWED_HOSTS=site.host,
    ).start()
    yield running
    assert running.stop() == 0
    assert "Traceback" not in running.log.read_text()


async def test_an_owner_adds_a_feed_and_a_member_reads_it(
    server: Server, site: FeedSite, browser: Browser, clients: Callable[[str], Client]
) -> None:
    inspector = Inspector(axe_width=360)

    async def inspect(where: str) -> None:
        await inspector.look_in_windows(page, where, *WINDOWS, screenshots=SCREENSHOTS)

    owner = clients("ann")
    guild = next(g for g in (await owner.get("/users/@me/guilds")).body if g["name"] == "Den")["id"]
    await owner.post(f"/guilds/{guild}/roles", {"name": "readers"})
    text = "<description>The shelf cracked, but all the bowls came out well.</description>"
    old = item("first", time.time() - 3600, title="Our first firing", more=text)
    site.pages["/feed"] = rss(old)
    site.pages["/blog"] = "<html><link rel=alternate type=application/rss+xml href=/feed>"
    site.pages["/bowl.png"] = still(width=400, height=200)

    ann = await WebUser.open(browser, server, "ann", path=f"/settings/guild/{guild}/automations")
    page = ann.page
    section = page.get_by_role("region", name="Feeds")
    await section.get_by_role("button", name="Add feed").click()
    dialog = page.get_by_role("dialog", name="Add feed")
    address = dialog.get_by_role("textbox", name="Address")
    await address.fill(site.url("/missing"))
    await page.keyboard.press("Enter")
    await expect(dialog.get_by_role("alert")).to_have_text("The site has nothing at this address.")
    await address.fill(site.url("/blog"))
    await dialog.get_by_role("button", name="Find feed").click()
    await expect(dialog.get_by_role("status")).to_contain_text("Our first firing")
    await expect(dialog.get_by_role("button", name="Add feed")).to_be_disabled()
    await dialog.get_by_role("radio", name="Yes, it's for a paid or private feed").check()
    await expect(dialog.get_by_role("status")).to_contain_text(site.url("/posts/first"))
    await dialog.get_by_role("combobox", name="Channel").select_option(label="#general")
    await dialog.get_by_role("combobox", name="Role to mention").select_option(label="readers")
    await inspect("adding a feed")
    await dialog.get_by_role("button", name="Add feed").click()
    row = section.get_by_role("listitem")
    await expect(row).to_contain_text("Secret address · #general · @readersLast checked")

    # The owner is on a phone now, as is the member.
    image = "<enclosure type='image/png' url='/bowl.png'/>"
    site.pages["/feed"] = rss(
        item("glaze", time.time(), title="**Blue** glaze", more=text + image), old
    )
    await row.get_by_role("button", name="Check Kiln news now").click()
    channels = (await owner.get(f"/guilds/{guild}/channels")).body
    general = next(channel["id"] for channel in channels if channel["name"] == "general")
    phone = {"viewport": {"width": 360, "height": 740}, "has_touch": True, "is_mobile": True}
    bob = await WebUser.open(browser, server, "bob", path=f"/channels/{guild}/{general}", **phone)
    post = bob.page.get_by_role("article").filter(has_text="Kiln news")
    link = post.get_by_role("link", name="**Blue** glaze")
    await expect(link).to_have_attribute("href", site.url("/posts/glaze"))
    await expect(post).to_contain_text("@readers")
    await expect(post.get_by_role("group").locator("img")).to_be_visible()
    await inspector.look_in_windows(bob.page, "a feed's entry", WINDOWS[1], screenshots=SCREENSHOTS)

    site.replies["/feed"] = 403, {}
    await row.get_by_role("button", name="Check Kiln news now").click()
    await expect(row.get_by_role("status")).to_contain_text("The site denies access to the feed.")
    await inspect("a failing feed")
    await row.get_by_role("button", name="Edit Kiln news").click()
    dialog = page.get_by_role("dialog", name="Edit feed")
    await dialog.get_by_role("textbox", name="Name").fill("Pottery")
    await inspect("editing a feed")

    # The new address has a rate limit, which the dialog waits out.
    site.pages["/moved"] = rss(old)
    site.replies["/moved"] = 429, {"Retry-After": "1"}
    await dialog.get_by_role("button", name="Change address").click()
    await dialog.get_by_role("textbox", name="Address").fill(site.url("/moved"))
    await dialog.get_by_role("button", name="Find feed").click()
    await expect(dialog.get_by_role("status")).to_contain_text("The site limits requests.")
    site.replies.clear()
    await dialog.get_by_role("radio", name="No, anyone may see it").check()
    await dialog.get_by_role("button", name="Save").click()
    await expect(row).not_to_contain_text("Secret address")
    await expect(row.get_by_role("status")).to_be_empty()
    await row.get_by_role("button", name="Edit Pottery").click()
    await dialog.get_by_role("button", name="Delete").click()
    question = page.get_by_role("dialog", name="Delete the feed Pottery?")
    await question.get_by_role("button", name="Delete").click()
    await expect(row).to_have_count(0)
    assert inspector.faults == []
