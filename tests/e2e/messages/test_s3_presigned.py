"""The web client with files that travel straight between the browser and a bucket."""

import asyncio
import json
from pathlib import Path

from playwright.async_api import Browser, expect

from tests.support.cli import hearth
from tests.support.e2e.browser import WebUser
from tests.support.e2e.offline import KEPT, READY
from tests.support.harness import Server
from tests.support.integration.s3 import DIRECT
from tests.support.samples import audio_video
from tests.support.samples.images import still
from tests.support.services.s3 import settings
from tests.support.services.seaweedfs import SeaweedServer


async def test_files_go_straight_to_the_bucket_and_back(
    server: Server, browser: Browser, weed: SeaweedServer
) -> None:
    reader = await WebUser.open(browser, server, "ann", service_workers="allow")
    page, place = reader.page, weed.place()
    await page.evaluate(READY)
    await reader.go("Den")

    # The operator turns the bucket on. The open page and its worker have the earlier policy.
    await asyncio.to_thread(server.stop)
    server.env |= {**settings(place), **DIRECT}
    await asyncio.to_thread(server.start)
    async with page.expect_event("load", timeout=60_000):
        await page.get_by_role("button", name="Reload").click(timeout=60_000)
    await expect(page.locator("meta[name=bucket]")).to_have_attribute("content", weed.url)
    await reader.connected()

    uploads: list[str] = []
    page.on("response", lambda got: uploads.append(f"{got.request.method} {got.url}"))

    async def send(name: str, data: bytes) -> set[str]:
        """Send a file, and return the requests that uploaded it."""
        uploads.clear()
        file = {"name": name, "mimeType": "application/octet-stream", "buffer": data}
        await page.get_by_label("Files to attach").set_input_files(files=[file])
        await reader.say(name)
        shown = page.get_by_role("article").locator(f"[src*='/{name}?'], [href*='/{name}?']")
        await expect(shown.first).to_be_attached()
        return {upload.partition("/upload")[0] for upload in uploads if "/upload" in upload}

    # Without a CORS rule, the server takes the file.
    assert await send("a.bin", bytes(100)) == {f"PATCH {server.url}"}
    assert await send("a.wav", audio_video.wav()) == {f"PATCH {server.url}"}
    await expect(page.locator("audio")).to_have_js_property("duration", 1.5)
    assert all("CORS" in fault for fault in reader.faults)
    reader.faults.clear()

    args = ("doctor", "files", "--data", server.data, "--json")
    received = await asyncio.to_thread(hearth, *args, **settings(place), **DIRECT)
    weed.set_cors(place, json.loads(received.stdout)["findings"][-1]["todo"])
    image = still(width=400, height=300)
    bucket = f"{weed.url}/{place.bucket}/{place.prefix}"
    assert await send("b.bin", bytes(200)) == {f"PUT {bucket}", f"POST {server.url}"}
    # Media can hold a location, which must not reach the bucket.
    assert await send("b.wav", audio_video.wav()) == {f"PATCH {server.url}"}
    assert await send("kiln.png", image) == {f"PATCH {server.url}"}
    small = page.get_by_role("article").get_by_role("img", name="kiln.png")
    await expect(small).to_have_js_property("naturalWidth", 400)

    # The viewer loads through the service worker, and saving does not leave the page.
    await page.get_by_role("link", name="Open kiln.png").click()
    viewer = page.get_by_role("dialog")
    await expect(viewer.get_by_role("img", name="kiln.png")).to_have_js_property(
        "naturalWidth", 400
    )
    async with page.expect_download() as saving:
        await viewer.locator("a[download]").click()
    saved = await saving.value
    assert (saved.suggested_filename, saved.url.startswith(bucket)) == ("kiln.png", True)
    assert await asyncio.to_thread(Path(await saved.path()).read_bytes) == image
    await page.keyboard.press("Escape")
    await reader.connected()
    assert reader.faults == []

    await page.evaluate(KEPT, 1)
    await asyncio.to_thread(server.stop)
    await (await page.context.new_cdp_session(page)).send("Network.clearBrowserCache")
    await page.reload()
    await expect(small).not_to_have_js_property("naturalWidth", 0)
