"""Files in encrypted DMs: the reader gets them, and the server learns only their sizes."""

import random
import re
from collections.abc import Callable
from hashlib import sha256
from io import BytesIO
from typing import Any

from PIL import Image
from playwright.async_api import Browser, Locator, Page, Route, expect

from tests.demo.media import video
from tests.support.e2e.browser import WebUser
from tests.support.e2e.calls import MEDIA
from tests.support.e2e.e2ee import encrypted_dm, give_keys, open_conversation
from tests.support.e2e.messages import button, choose
from tests.support.harness import Client, Server
from tests.support.samples.images import SECRET
from tests.support.samples.photos import camera_exif, corner_colors, encode, heic, quadrants

Clients = Callable[[str], Client]
MARK = "marmalade"
SVG = b'<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"><script>1</script></svg>'
RECORD_BLOB_TYPES = """{
  const create = URL.createObjectURL;
  window.blobTypes = [];
  URL.createObjectURL = (blob) => (blobTypes.push(blob.type), create(blob));
}"""


async def attach(page: Page, files: dict[str, tuple[bytes, str]]) -> Locator:
    """Attach files, and return the tray."""
    chosen: Any = [
        {"name": name, "mimeType": kind, "buffer": data} for name, (data, kind) in files.items()
    ]
    await page.locator("input[type=file]").first.set_input_files(chosen)
    return page.get_by_role("list", name="Attached files")


async def send(user: WebUser, files: dict[str, tuple[bytes, str]]) -> None:
    await attach(user.page, files)
    await user.say("Here")


async def saved(link: Locator) -> bytes:
    async with link.page.expect_download() as started:
        await link.click()
    path = await (await started.value).path()
    return path.read_bytes()


def faults_of(*users: WebUser) -> list[str]:
    """Return the errors of pages, except conflicts over key files, which the client resolves."""
    return [fault for user in users for fault in user.faults if "status of 409" not in fault]


def record_requests(page: Page) -> list[str]:
    urls: list[str] = []
    page.on("request", lambda request: urls.append(request.url))
    return urls


async def test_photos_arrive_upright_and_without_their_location(
    server: Server, browser: Browser, clients: Clients
) -> None:
    channel, *members = await encrypted_dm(clients)
    ann, bob = [await member.open(browser, server, channel) for member in members]
    requests = [record_requests(ann.page), record_requests(bob.page)]
    frames = [Image.new("RGB", (20, 20), color) for color in ("red", "blue")]
    animation = encode(frames[0], "GIF", save_all=True, append_images=frames[1:])
    photo = encode(quadrants(4000, 2400), "JPEG", exif=camera_exif(6))
    files = {
        "photo.jpg": (photo, "image/jpeg"),
        "drawing.png": (encode(quadrants(40, 20), "PNG", exif=camera_exif(1)), "image/png"),
        "blink.gif": (animation, "image/gif"),
    }
    await send(ann, files)

    message = bob.page.get_by_role("article").last
    await expect(message.get_by_alt_text("photo.jpg")).to_have_js_property("naturalHeight", 800)
    await expect(message.get_by_alt_text("drawing.png")).to_be_visible()
    await message.get_by_alt_text("photo.jpg").click()
    viewer = bob.page.get_by_role("dialog")
    await expect(viewer.get_by_alt_text("photo.jpg")).to_have_js_property("naturalHeight", 4000)
    received: dict[str, bytes] = {}
    for name in files:
        await expect(viewer.locator("header")).to_contain_text(name)
        received[name] = await saved(viewer.get_by_role("link", name="Save"))
        await bob.page.keyboard.press("ArrowRight")
    assert SECRET not in received["photo.jpg"] + received["drawing.png"]
    colors = corner_colors(Image.open(BytesIO(received["photo.jpg"])))
    assert colors == ["blue", "red", "gray", "green"]
    assert received["blink.gif"] == animation
    await bob.page.keyboard.press("Escape")
    async with bob.page.expect_download() as started:
        await choose(message.get_by_alt_text("drawing.png"), "Save image")
    assert (await started.value).suggested_filename == "drawing.png"

    # Only the server could decode this one.
    unreadable = heic(quadrants(200, 120), exif=camera_exif(1))
    tray = await attach(ann.page, {"phone.heic": (unreadable, "")})
    await expect(tray.get_by_role("alert")).to_contain_text("can't remove the location")
    assert not [url for urls in requests for url in urls if re.search("convert|format=", url)]
    assert faults_of(ann, bob) == []


async def test_files_arrive_intact_and_the_server_has_nothing_of_them(
    server: Server, browser: Browser, clients: Clients
) -> None:
    channel, first, second = await encrypted_dm(clients)
    ann = await first.open(browser, server, channel)
    bob = await second.open(browser, server, channel, RECORD_BLOB_TYPES)
    notes = MARK.encode() * 20_000
    files = {
        f"{MARK}.txt": (notes, "text/plain"),
        "logo.svg": (SVG, "image/svg+xml"),
        "clip.mov": (video("libx264"), "video/quicktime"),
    }
    tray = await attach(ann.page, files)
    await tray.get_by_label(f"Description of {MARK}.txt").fill(MARK)
    await expect(tray).to_contain_text("may keep details")
    await ann.say("Here")

    message = bob.page.get_by_role("article").last
    await expect(message.locator("video")).to_have_js_property("videoWidth", 360)
    assert await saved(message.get_by_role("link", name=MARK)) == notes
    assert await saved(message.get_by_role("link", name="logo.svg")) == SVG
    assert set(await bob.page.evaluate("blobTypes")) == {
        "video/quicktime",
        "application/octet-stream",
    }
    stored = [path for path in server.data.rglob("*") if path.is_file()]
    assert [path for path in stored if MARK.encode() in path.read_bytes()] == []

    await choose(ann.page.get_by_role("article").last.get_by_text("Here"), "Edit attachments")
    await button(ann.page, "Remove logo.svg").click()
    await button(ann.page, "Save").click()
    await expect(message.get_by_role("link", name="logo.svg")).to_have_count(0)
    (latest,) = (await first.client.get(f"/channels/{channel}/messages?limit=1")).body
    assert len(latest["attachments"]) == 2
    assert faults_of(ann, bob) == []

    # The sender's page hasn't loaded the file yet.
    await ann.page.route("**/cdn/attachments/**", flip_last_byte, times=1)
    link = ann.page.get_by_role("article").last.get_by_role("link", name=MARK)
    await link.click()
    await expect(link).to_contain_text("damaged")
    assert await saved(link) == notes


async def flip_last_byte(route: Route) -> None:
    response = await route.fetch()
    body = await response.body()
    await route.fulfill(response=response, body=body[:-1] + bytes([body[-1] ^ 1]))


async def test_a_voice_message_plays(server: Server, browser: Browser, clients: Clients) -> None:
    channel, first, second = await encrypted_dm(clients)
    ann = await first.open(browser, server, channel, f"({MEDIA})(440);")
    bob = await second.open(browser, server, channel)
    await button(ann.page, "Record a voice message").click()
    await expect(ann.page.get_by_role("timer")).to_have_text(re.compile("0:0[1-9]"))
    await button(ann.page, "Send voice message").click()

    sound = bob.page.get_by_role("article").get_by_role("group", name="Voice message")
    await button(sound, "Play").click()
    await expect(sound.get_by_role("slider")).not_to_have_value("0")
    assert faults_of(ann, bob) == []


async def test_a_plain_upload_is_replaced_and_its_ciphertext_outlasts_a_reload(
    server: Server, browser: Browser, clients: Clients
) -> None:
    first, second = await give_keys(clients, "ann", "bob")
    channel = await open_conversation(first, second)
    ann = await first.open(browser, server, channel)
    content = random.Random(1).randbytes(400_000)
    tray = await attach(ann.page, {"early.bin": (content, "")})
    await expect(tray.get_by_label("Description of early.bin")).to_be_visible()

    async def hold_later_chunks(route: Route) -> None:
        if route.request.headers.get("upload-offset", "0") == "0":
            await route.continue_()

    await ann.page.route("**/upload/**", hold_later_chunks)
    async with ann.page.expect_request(lambda sent: sent.headers.get("upload-offset", "0") != "0"):
        await second.encrypt(channel)
    requests = record_requests(ann.page)
    await ann.page.goto("about:blank")
    await ann.page.unroute_all(behavior="ignoreErrors")
    await ann.page.goto(f"{server.url}/channels/@me/{channel}")
    await expect(tray.get_by_label("Description of early.bin")).to_be_visible()
    assert not [url for url in requests if url.endswith("/attachments")]
    await ann.say("Here")

    link = ann.page.get_by_role("article").last.get_by_role("link", name="early.bin")
    assert sha256(await saved(link)).digest() == sha256(content).digest()
