"""GIFs in messages and in the picker, and pickers above a phone's keyboard."""

import re
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from shutil import copytree

import pytest_asyncio
from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import AXE, violations
from tests.support.e2e.browser import WebUser
from tests.support.fakes.gif_site import API_KEY, GIPHY_OUTAGE, GifSite, gif_site
from tests.support.harness import Client, Server, poll_until
from tests.support.samples.images import animation

IOS_KEYBOARD = """() => {
  Object.defineProperty(visualViewport, "height", { value: 300 });
  visualViewport.dispatchEvent(new Event("resize"));
}"""


@pytest_asyncio.fixture(loop_scope="session")
async def site() -> AsyncIterator[GifSite]:
    async with gif_site() as running:
        yield running


@pytest_asyncio.fixture(loop_scope="session")
async def searching_server(
    tmp_path: Path, seeded_data: Path, site: GifSite
) -> AsyncIterator[Server]:
    running = Server(
        Path(copytree(seeded_data, tmp_path / "data")),
        HEARTH_PREVIEWS_ENABLED="true",
        HEARTH_OUTSIDE_ALLOWED_HOSTS=site.host,
        HEARTH_GIFS_API_URL=site.url,
        HEARTH_OUTSIDE_PROXY=site.url,  # Links to other hosts end at the fake too.
    ).start()
    running.admin_call("change_server_settings", {"values": {"gifs.api_key": API_KEY}})
    yield running
    assert running.stop() == 0
    assert not re.search(f"Traceback|{API_KEY}", running.log.read_text())


async def test_search_star_and_send_without_third_parties(
    searching_server: Server, browser: Browser, site: GifSite
) -> None:
    reader = await WebUser.open(browser, searching_server, "ann", reduced_motion="no-preference")
    page, requests = reader.page, list[str]()
    page.on("request", lambda request: requests.append(request.url))
    await reader.go("Den")
    last, composer = page.locator("article").last, page.locator("[data-composer]")

    await reader.say(f"{site.url}/view?image=a.gif&video=a.webm")
    await expect(last.locator("video")).to_have_js_property("paused", False)
    await expect(last).not_to_contain_text(site.host)
    await page.emulate_media(reduced_motion="reduce")
    await expect(last.locator("video")).to_have_js_property("paused", True)
    await last.get_by_role("button", name="Add to favorites").press("Enter")
    await expect(last.get_by_role("button", name="Remove from favorites")).to_be_attached()

    await last.press("r")
    await composer.fill("my draft")
    await composer.press("Control+g")
    picker = page.get_by_role("dialog", name="GIFs")
    await expect(picker.get_by_role("button", name="Clip")).to_be_visible()
    await expect(picker.get_by_label("Search KLIPY")).to_be_focused()
    assert reader.faults == []
    site.failure = 429, ""
    await picker.get_by_label("Search KLIPY").fill("cat")
    await expect(picker.get_by_role("status")).to_contain_text("rate limit")
    site.failure = None
    await picker.get_by_role("button", name="Try again").click()
    await expect(picker.locator("[data-tile]")).to_have_count(6)
    await expect(picker.locator("img").first).to_have_js_property("naturalWidth", 240)
    await expect(picker).to_contain_text("Powered by KLIPY")
    assert await violations(page, AXE.read_text()) == []

    await picker.get_by_label("Search KLIPY").press("ArrowDown")
    await page.keyboard.press("ArrowRight")
    await expect(picker.get_by_role("button", name="cat 1")).to_be_focused()
    async with page.expect_request("**/messages") as sent:
        await page.keyboard.press("Enter")
    assert "message_reference" in ((await sent.value).post_data or "")
    await expect(last.locator("[data-gif] img")).to_have_js_property("naturalWidth", 240)
    await expect(composer).to_have_value("my draft")
    await expect(composer).to_be_focused()
    assert "/media/1/full.gif" in [request.path for request in site.requests]
    assert [url for url in requests if not url.startswith((searching_server.url, "data:"))] == []


async def test_direct_mode_waits_for_consent(
    searching_server: Server, browser: Browser, site: GifSite
) -> None:
    def use(provider: str) -> None:
        values = {"gifs.provider": provider, "gifs.client_key": API_KEY, "gifs.api_key": None}
        searching_server.admin_call("change_server_settings", {"values": values})

    use("klipy")
    reader = await WebUser.open(browser, searching_server, "ann")
    page = reader.page
    last, composer = page.locator("article").last, page.locator("[data-composer]")
    picker = page.get_by_role("dialog", name="GIFs")
    await reader.go("Den")
    await reader.say("https://klipy.com/gifs/happy-cat")
    await expect(last).to_contain_text("GIF via KLIPY")
    await composer.press("Control+g")
    await picker.get_by_role("button", name="Shared here").click()
    await expect(picker.locator("[data-tile]")).to_have_count(1)
    await picker.get_by_label("Search KLIPY").fill("dog")
    assert await violations(page, AXE.read_text()) == []
    assert site.requests == []
    await picker.get_by_role("button", name="Allow GIFs from KLIPY").click()
    await expect(last.locator("canvas")).to_have_js_property("width", 240)
    await expect(picker.locator("[data-tile]")).to_have_count(6)
    await picker.get_by_role("button", name="dog 1").click()
    await expect(last.locator("img[src$='1/full.gif']")).to_have_js_property("naturalWidth", 240)
    await last.get_by_role("button", name="Add to favorites").press("Enter")
    await expect(last.get_by_role("button", name="Remove from favorites")).to_be_attached()

    # Another provider needs new consent, and a page with its policy.
    use("giphy")
    await last.get_by_role("button", name="Allow GIFs from GIPHY").wait_for()
    async with page.expect_response("**/@me/settings"):
        await last.get_by_role("button", name="Allow GIFs from GIPHY").click()
    await page.mouse.move(0, 0)  # A GIF plays while the pointer is on it.
    await last.get_by_role("button", name="Reload").press("Enter")
    await expect(last.locator("canvas")).to_be_visible()
    await composer.press("Control+g")
    site.failure = GIPHY_OUTAGE
    await picker.get_by_label("Search GIPHY").fill("cat")
    await expect(picker.get_by_role("status")).to_contain_text("Can't reach")
    site.failure = None
    await picker.get_by_role("button", name="Try again").click()
    await expect(picker.locator("[data-tile]")).to_have_count(6)
    await expect(picker).to_contain_text("Powered by GIPHY")
    assert reader.faults == []
    await page.keyboard.press("Escape")
    await reader.say(f"{site.url}/removed.gif")
    await expect(last).to_contain_text("Preview unavailable")

    other = await page.context.new_page()
    await other.goto(f"{searching_server.url}/settings/privacy")
    await other.get_by_text("Allow GIFs from GIPHY").click()
    await expect(last.get_by_role("button", name="Allow GIFs from GIPHY")).to_be_visible()
    await expect(page.locator(f"[src^='{site.url}']")).to_have_count(0)
    for request in site.requests:
        assert "Hearthbot" not in request.headers["User-Agent"]
        assert not {"Referer", "Authorization"} & {*request.headers}


async def test_gifs_on_a_phone_without_a_provider(
    server: Server, browser: Browser, clients: Callable[[str], Client], site: GifSite
) -> None:
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    url = f"{site.url}/media/abc/a.gif"
    embed = {name: {"url": url} for name in ("image", "thumbnail", "video")}
    embed |= {"author": {"name": "Bot", "icon_url": url}, "footer": {"text": "x", "icon_url": url}}
    await ann.post(f"/channels/{channel}/messages", {"embeds": [embed]})

    phone = {"viewport": {"width": 390, "height": 844}, "is_mobile": True, "has_touch": True}
    reader = await WebUser.open(
        browser,
        server,
        "ann",
        path=f"/channels/{guild}/{channel}",
        reduced_motion="reduce",
        **phone,
    )
    page = reader.page
    await expect(page.get_by_role("link", name=site.host)).to_have_count(2)

    opener = page.get_by_role("button", name="Emoji", exact=True)
    gif_tab = page.get_by_role("tab", name="GIFs")
    picker = page.get_by_role("dialog", name="GIFs")
    await opener.tap()
    await gif_tab.tap()
    async with page.expect_file_chooser() as chooser:
        await picker.get_by_role("button", name="Upload a GIF").tap()
    file = {"name": "wave.gif", "mimeType": "image/gif", "buffer": animation("gif", 3, 240, 160)}
    await (await chooser.value).set_files(file)
    await page.get_by_role("button", name="Send", exact=True).tap()
    gifs = page.locator("article [data-gif]")
    await expect(gifs.locator("img")).to_have_attribute("src", re.compile("animated=false"))
    await gifs.get_by_role("button", name="Play GIF").tap()
    await expect(gifs.locator("img")).not_to_have_attribute("src", re.compile("animated=false"))

    await opener.tap()
    await expect(page.get_by_role("dialog", name="Emoji")).to_be_focused()
    await gif_tab.tap()
    await picker.get_by_role("button", name="Add to favorites").tap()
    await picker.get_by_role("button", name="wave.gif").tap()
    await expect(gifs.get_by_role("button", name="Remove from favorites")).to_have_count(2)
    await expect(page.locator("[data-composer]")).not_to_be_focused()

    await opener.tap()
    await expect(page.get_by_label("Search emoji")).not_to_be_focused()
    emoji = page.get_by_role("dialog", name="Emoji")
    fits = "(panel, height) => panel.getBoundingClientRect().bottom <= height"
    await page.set_viewport_size({"width": 390, "height": 420})  # Android's keyboard.
    await poll_until(lambda: emoji.evaluate(fits, 420))
    await page.evaluate(IOS_KEYBOARD)
    await poll_until(lambda: emoji.evaluate(fits, 300))
    await expect(emoji).to_be_in_viewport(ratio=1)
    assert (site.requests, reader.faults) == ([], [])


async def test_external_images_of_an_embed_come_from_the_server(
    searching_server: Server, browser: Browser, site: GifSite
) -> None:
    reader = await WebUser.open(browser, searching_server, "ann", reduced_motion="reduce")
    embed = {
        "image": {"url": f"{site.url}/a.gif"},
        "author": {"name": "Feed", "icon_url": f"{site.url}/a.png"},
    }
    token = searching_server.admin_call("create_token", {"user": "ann"})["token"]
    ann = Client(searching_server, 0, token, name="ann")
    try:
        guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
        channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
        await reader.page.goto(f"{searching_server.url}/channels/{guild}/{channel}")
        await ann.post(f"/channels/{channel}/messages", {"embeds": [embed]})
    finally:
        await ann.close()
    await expect(reader.page.locator("article img[src^='/media/attachments/']")).to_have_count(2)
    gif = reader.page.locator("article [data-gif=paused] img")
    await expect(gif).to_have_js_property("naturalWidth", 240)
    assert (len(site.requests), reader.faults) == (2, [])
