"""Albums, the viewer's gestures and the media grid, on a phone and a desktop."""

from collections.abc import Callable
from typing import Any

from playwright.async_api import Browser, Page, expect

from tests.demo.media import landscape, video
from tests.support.e2e.accessibility import AXE, violations
from tests.support.e2e.browser import WebUser, wait_for_history, wait_for_paint
from tests.support.e2e.messages import button, choose, guild_and_channel, post_files
from tests.support.e2e.phone import PHONE, Finger
from tests.support.harness import Client, Server
from tests.support.samples.photos import encode

Clients = Callable[[str], Client]
Point = tuple[float, float]
NAMES = ["one.jpg", "two.jpg", "three.jpg"]
WIDTH = "image => image.getBoundingClientRect().width"
SHARE_SHEET = """navigator.canShare = () => true;
window.shared = new Promise((resolve) => {
  navigator.share = async ({ files }) => resolve(files.map((file) => file.name));
});"""


async def post_album(client: Client) -> str:
    """Post a video and three photos, and return their channel's path."""
    guild, channel = await guild_and_channel(client)
    photo = encode(landscape(600, 400).resize((3000, 2000)), "JPEG")
    await post_files(client, channel, {"clip.mov": (video("libx264"), "video/quicktime")})
    await post_files(client, channel, dict.fromkeys(NAMES, (photo, "image/jpeg")))
    return f"/channels/{guild}/{channel}"


async def move_fingers(page: Page, *paths: tuple[Point, Point]) -> None:
    """Move each finger from its start to its end. The viewer reads them once per frame."""
    devtools: Any = await page.context.new_cdp_session(page)
    for step in range(7):
        points = [
            {"id": finger, "x": x + (end_x - x) * step / 6, "y": y + (end_y - y) * step / 6}
            for finger, ((x, y), (end_x, end_y)) in enumerate(paths)
        ]
        kind = "touchMove" if step else "touchStart"
        await devtools.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": points})
        await wait_for_paint(page)
    await devtools.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})


async def test_an_album_on_a_phone(server: Server, browser: Browser, clients: Clients) -> None:
    bob = clients("bob")
    path = await post_album(bob)
    ann = await WebUser.open(browser, server, "ann", SHARE_SHEET, path=path, **PHONE)
    page = ann.page
    viewer = page.get_by_role("dialog", name="Images")
    photo = viewer.get_by_role("img", name="two.jpg")
    assert await page.get_by_alt_text("three.jpg").evaluate(WIDTH) > 140
    await page.get_by_role("link", name="Open two.jpg").tap()
    await expect(photo).to_have_js_property("naturalWidth", 512)
    assert await violations(page, AXE.read_text()) == []

    await move_fingers(page, ((160, 420), (70, 420)), ((230, 420), (320, 420)))
    await expect(photo).to_have_js_property("naturalWidth", 3000)
    assert await page.evaluate("visualViewport.scale") == 1
    # The zoom outlasts a change of the list, and a drag pans instead of turning the page.
    await post_files(bob, path.rpartition("/")[2], {"new.mov": (video("libx264"), "video/mp4")})
    await expect(viewer.get_by_role("status")).to_have_text("3 of 5")
    await move_fingers(page, ((250, 420), (150, 420)))
    assert await photo.evaluate(WIDTH) > 800
    await Finger(await page.context.new_cdp_session(page)).double_tap(viewer)
    await expect(photo).to_have_js_property("offsetWidth", 390)

    await button(viewer, "Save all").tap()
    assert await page.evaluate("shared") == NAMES
    for name in ("three.jpg", "new.mov"):
        await move_fingers(page, ((360, 420), (30, 420)))
        await expect(viewer.get_by_text(name)).to_be_visible()
    clip = viewer.locator("video")
    await clip.evaluate("video => { video.loop = true; return video.play(); }")
    await move_fingers(page, ((30, 420), (360, 420)))
    await expect(clip).to_have_js_property("paused", True)
    await move_fingers(page, ((200, 300), (200, 800)))
    await expect(viewer).to_have_count(0)
    await wait_for_history(page)
    assert page.url == server.url + path

    await page.locator("main header").get_by_role("button").last.tap()
    await page.get_by_role("menuitem", name="Media").tap()
    grid = page.get_by_role("complementary", name="Media")
    tile = grid.get_by_role("button", name="Open clip.mov, 0:0")
    await expect(tile).to_contain_text("0:0")
    # The frame replaces the name.
    await expect(tile).not_to_contain_text("clip.mov")
    await button(grid, "Back").tap()
    await expect(grid).to_have_count(0)
    assert ann.faults == []


async def test_an_album_on_a_desktop(server: Server, browser: Browser, clients: Clients) -> None:
    path = await post_album(clients("bob"))
    ann = await WebUser.open(browser, server, "ann", path=path, reduced_motion="no-preference")
    page = ann.page
    viewer = page.get_by_role("dialog", name="Images")
    link = page.get_by_role("link", name="Open one.jpg")
    saved: list[str] = []
    page.on("download", lambda download: saved.append(download.suggested_filename))
    async with page.expect_download(lambda download: download.suggested_filename == NAMES[-1]):
        await choose(link, "Save all")
    assert saved == NAMES

    await link.press("Enter")
    photo = viewer.get_by_role("img", name="one.jpg")
    await photo.hover()
    await page.mouse.wheel(0, -500)
    await expect(photo).to_have_js_property("naturalWidth", 3000)
    left = (await photo.bounding_box() or {})["x"]
    await page.keyboard.press("ArrowRight")
    assert (await photo.bounding_box() or {})["x"] < left
    await button(viewer, "Fit to screen").click()
    await page.keyboard.press("ArrowLeft")
    await expect(viewer.locator("video")).to_be_in_viewport()
    await page.mouse.click(20, 200)
    await expect(viewer).to_have_count(0)
    await expect(link).to_be_focused()
    assert ann.faults == []
