"""Photos, videos and text files in the browser: previews, cropping, and failures."""

import re
from base64 import b64decode
from collections.abc import Callable
from io import BytesIO
from typing import Any

import av
import pytest
from PIL import Image, ImageOps
from playwright.async_api import Browser, Page, Route, expect

from tests.demo.media import video
from tests.support.e2e.accessibility import AXE, violations
from tests.support.e2e.browser import WebUser
from tests.support.e2e.crop_dialog import apply_crop
from tests.support.e2e.messages import guild_and_channel, post_files
from tests.support.harness import Client, Server
from tests.support.samples.images import data_uri, decode_image, still
from tests.support.samples.photos import (
    camera_exif,
    corner_colors,
    encode,
    heic,
    noisy_photo,
    quadrants,
)

Clients = Callable[[str], Client]
PHONE: dict[str, Any] = {
    "viewport": {"width": 390, "height": 844},
    "has_touch": True,
    "is_mobile": True,
    "device_scale_factor": 3,
}
AS_DATA_URL = """async (image) => {
  await image.decode();
  const size = { width: image.naturalWidth, height: image.naturalHeight };
  const canvas = Object.assign(document.createElement("canvas"), size);
  canvas.getContext("2d").drawImage(image, 0, 0);
  return canvas.toDataURL();
}"""


def hevc_with_sound() -> bytes:
    output = BytesIO()
    with av.open(BytesIO(video("libx265"))) as source, av.open(output, "w", "mov") as movie:
        image = movie.add_stream_from_template(source.streams.video[0])
        sound = movie.add_stream("aac", 48_000, layout="mono")
        for packet in source.demux():
            if packet.size:
                packet.stream = image
                movie.mux(packet)
        silence = av.AudioFrame("s16", "mono", 48_000)
        silence.planes[0].update(bytes(silence.planes[0].buffer_size))
        silence.sample_rate, silence.pts = 48_000, 0
        movie.mux([*sound.encode(silence), *sound.encode()])
    return output.getvalue()


async def post(client: Client, files: dict[str, bytes]) -> None:
    _, channel = await guild_and_channel(client)
    parts: Any = {name: (BytesIO(data), "application/octet-stream") for name, data in files.items()}
    assert "id" in await post_files(client, channel, parts)


async def choose(page: Page, name: str, data: bytes) -> None:
    file: Any = {"name": name, "mimeType": "application/octet-stream", "buffer": data}
    await page.locator("input[accept*=heic]").first.set_input_files(file)


async def test_files_show_a_preview_or_the_reason_for_none(
    server: Server, browser: Browser, clients: Clients
) -> None:
    bob = clients("bob")
    await bob.call("PATCH", "/users/@me", json={"avatar": data_uri(still(width=30, height=90))})
    code = "".join(f"import café{line}  # <b>\r\n" for line in range(3000))
    files = {
        "photo.heic": heic(quadrants(200, 120), exif=camera_exif(6)),
        "h264.mov": video("libx264"),
        "hevc.mov": video("libx265"),
        "blank.mov": hevc_with_sound(),
        "cut.png": still()[:-30],
        "bot.py": code.encode("utf-16"),
    }
    await post(bob, files)
    ann = await WebUser.open(browser, server, "ann")
    await ann.go("Den")
    message = ann.page.get_by_role("article").last
    await expect(message.get_by_alt_text("photo.heic")).to_have_js_property("naturalWidth", 120)
    avatar = message.locator("img[src*=avatars]")
    await expect(avatar).to_have_js_property("naturalHeight", 90)
    assert await avatar.evaluate("image => image.offsetWidth === image.offsetHeight")
    await expect(message.locator("video[src*=h264]")).to_have_js_property("videoWidth", 360)
    await expect(message.get_by_role("link", name="hevc.mov")).to_contain_text("can't play")
    await expect(message.get_by_role("link", name="blank.mov")).to_contain_text("can't display")
    await expect(message.get_by_role("link", name="cut.png")).to_contain_text("damaged")

    preview = message.get_by_role("group", name="Contents of bot.py")
    await expect(preview.locator("[data-kind=keyword]")).to_have_count(6)
    assert await violations(ann.page, AXE.read_text()) == []
    await message.get_by_role("button", name="Expand").click()
    await expect(preview).to_contain_text("import café1000  # <b>")
    await expect(preview).not_to_contain_text("café2999")
    assert ann.faults == []


async def test_expired_urls_are_renewed(server: Server, browser: Browser, clients: Clients) -> None:
    await post(clients("bob"), {"old.png": still()})
    ann = await WebUser.open(browser, server, "ann")

    async def expire(route: Route) -> None:
        response = await route.fetch()
        await route.fulfill(
            response=response, body=re.sub(r"ex=\w+", "ex=1", await response.text())
        )

    await ann.page.route("**/messages?*", expire)
    async with ann.page.expect_request("**/refresh-urls"):
        await ann.go("Den")
    await expect(ann.page.get_by_alt_text("old.png")).to_have_js_property("naturalWidth", 40)


async def test_twenty_photos_load_under_five_megabytes(
    server: Server, browser: Browser, clients: Clients
) -> None:
    bob, photo = clients("bob"), noisy_photo()
    for number in range(20):
        await post(bob, {f"photo-{number}.jpg": photo})
    path = "/".join(("/channels", *await guild_and_channel(bob)))
    page = (await WebUser.open(browser, server, "ann", path=path, **PHONE)).page
    for number in reversed(range(20)):
        image = page.get_by_alt_text(f"photo-{number}.jpg")
        await image.evaluate("image => image.scrollIntoView()")
        await expect(image).not_to_have_js_property("naturalWidth", 0)
        await expect(image).to_have_js_property("complete", True)
        assert await image.evaluate("image => image.naturalWidth > image.width")
    resources = await page.evaluate("performance.getEntriesByType('resource').map(r => r.toJSON())")
    photos = [entry for entry in resources if "/attachments/" in entry["name"]]
    client_bytes = sum(entry["encodedBodySize"] for entry in resources if entry not in photos)
    # The offline copy requests the same URLs, so that the HTTP cache answers.
    assert len({entry["name"] for entry in photos}) == 20
    total_bytes = client_bytes + sum(entry["transferSize"] for entry in photos)
    assert 1_000_000 < total_bytes < 5_000_000


async def test_cropping_by_keyboard_mouse_and_touch(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann = clients("ann")
    guild, _ = await guild_and_channel(ann)
    reader = await WebUser.open(browser, server, "ann", has_touch=True)
    page = reader.page
    await reader.go("Den")
    await page.get_by_role("button", name="Den").first.click()
    await page.get_by_role("menuitem", name="Community settings").click()
    dialog = page.get_by_role("dialog", name="Edit image")
    area = dialog.get_by_role("application")

    async def apply() -> Any:
        await apply_crop(page)
        icon = (await ann.get(f"/guilds/{guild}")).body["icon"]
        response = await page.request.get(f"{server.url}/cdn/icons/{guild}/{icon}.webp")
        image = decode_image(await response.body())
        assert image.width == image.height
        return image

    async def center() -> tuple[float, float]:
        await area.hover()
        box: Any = await area.bounding_box()
        return box["x"] + box["width"] / 2, box["y"] + box["height"] / 2

    image = quadrants(400, 200)
    for data, cause in ((b"%PDF", "supported"), (encode(image, "PNG")[:-200], "damaged")):
        await choose(page, "a.png", data)
        await expect(page.get_by_role("alert").filter(has_text=cause)).to_be_visible()

    # Escape closes only the dialog.
    await choose(page, "a.png", still())
    await area.press("Escape")
    await expect(dialog).to_have_count(0)

    # A sideways photo keeps its crop while the connection is lost.
    await choose(page, "a.jpg", encode(image, "JPEG", exif=camera_exif(6)))
    await expect(area).to_be_focused()
    for _ in range(10):
        await page.keyboard.press("ArrowDown")
    await page.route(f"**/guilds/{guild}", lambda route: route.abort(), times=1)
    await page.keyboard.press("Enter")
    await expect(dialog.get_by_role("alert")).to_contain_text("server")
    assert await violations(page, AXE.read_text()) == []
    assert corner_colors(await apply()) == ["blue", "red", "blue", "red"]

    await choose(page, "a.gif", encode(image, "GIF", append_images=[image.rotate(180)]))
    x, y = await center()
    await page.mouse.down()
    await page.mouse.move(x - 400, y)
    await page.mouse.up()
    icon = await apply()
    assert (icon.n_frames, corner_colors(icon)) == (2, ["green", "green", "gray", "gray"])

    image.putalpha(128)
    await choose(page, "a.heic", heic(image))
    x, y = await center()
    touch = await page.context.new_cdp_session(page)
    for phase, offsets in (("touchStart", (-40, 40)), ("touchMove", (-80, 80)), ("touchEnd", ())):
        points = [{"x": x + offset, "y": y} for offset in offsets]
        await touch.send("Input.dispatchTouchEvent", {"type": phase, "touchPoints": points})
    await expect(dialog.get_by_role("slider")).to_have_value("2")
    icon = await apply()
    assert (icon.width, icon.getpixel((9, 9))[3]) == pytest.approx((100, 128), abs=2)


async def test_uploads_and_previews_survive_a_proxy(server: Server, browser: Browser) -> None:
    ann = await WebUser.open(browser, server, "ann")
    page = ann.page
    await ann.go("Den")
    statuses = [502, 413]

    async def refuse(route: Route) -> None:
        await route.fulfill(status=statuses.pop(0), body="<h1>Proxy error</h1>")

    await page.route("**/upload/*", refuse, times=len(statuses))
    await page.route("**/media/attachments/**", lambda route: route.abort())
    file: Any = {"name": "a.heic", "mimeType": "image/heic", "buffer": heic(quadrants(128, 64))}
    await page.get_by_label("Files to attach").set_input_files(file)
    upload = page.locator("li[data-state=failed]")
    await expect(upload.get_by_role("alert")).to_contain_text("proxy")
    await expect(upload.locator("img")).to_have_js_property("naturalWidth", 128)
    await upload.get_by_role("button").first.click()
    await ann.say("Look")
    retry = page.get_by_role("button", name="Image failed to load")
    await expect(retry).to_be_visible()
    await page.unroute("**/media/attachments/**")
    await retry.click()
    await page.get_by_role("link", name="Open a.heic").click()
    await expect(page.get_by_role("dialog").locator("img")).to_have_js_property("naturalWidth", 128)


async def test_a_rotated_webp_is_upright_in_the_composer(server: Server, browser: Browser) -> None:
    ann = await WebUser.open(browser, server, "ann")
    await ann.go("Den")
    originals = [encode(quadrants(200, 120), "WEBP", exif=camera_exif(n)) for n in range(1, 9)]
    files: Any = [
        {"name": f"{number}.webp", "mimeType": "image/webp", "buffer": data}
        for number, data in enumerate(originals)
    ]
    await ann.page.get_by_label("Files to attach").set_input_files(files)
    previews = ann.page.locator("li[data-state] img")
    await expect(previews).to_have_count(len(originals))
    for preview, original in zip(await previews.all(), originals, strict=True):
        shown = decode_image(b64decode((await preview.evaluate(AS_DATA_URL)).partition(",")[2]))
        upright = ImageOps.exif_transpose(Image.open(BytesIO(original)))
        assert (shown.size, corner_colors(shown)) == (upright.size, corner_colors(upright))
