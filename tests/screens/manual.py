"""Takes the screenshots of the README and the manual."""

import tempfile
from io import BytesIO
from pathlib import Path
from typing import Literal

from PIL import Image
from playwright.async_api import Browser, Page

from tests.demo.community import Demo
from tests.demo.content import COMMUNITY, OWNER
from tests.screens.sample import ACTIVITIES, IN_CALL, create_sample
from tests.screens.tour import fill_call
from tests.support.e2e.browser import WebUser
from tests.support.e2e.phone import PHONE
from tests.support.e2e.quick_start import follow_quick_start
from tests.support.harness import Server
from tests.support.paths import ROOT
from tests.support.samples.dce_export import write_export

SETTLE_MS = 1500
"""Time for images to load and for animations to end."""


async def save(page: Page, name: str, scheme: Literal["dark", "light"] = "dark") -> None:
    """Write a screenshot. A palette would be smaller, but it merges the panes' similar colors."""
    await page.emulate_media(color_scheme=scheme)
    await page.wait_for_load_state("networkidle")
    await page.wait_for_timeout(SETTLE_MS)
    await page.get_by_text("Saved.", exact=True).wait_for(state="hidden")
    for offer in await page.get_by_role("button", name="Not now").all():
        await offer.dispatch_event("click")
        await page.wait_for_timeout(SETTLE_MS)
    image = Image.open(BytesIO(await page.screenshot())).convert("RGB")
    width = await page.evaluate("innerWidth")
    file = ROOT / "docs" / "images" / f"{name}-{width}-{scheme}.png"
    image.save(file, optimize=True)


async def take_tour(page: Page, server: Server, demo: Demo) -> None:
    """Visit each screen that the documentation shows."""
    await page.goto(server.url + demo.path("general"))
    await page.locator("article").first.wait_for()
    await page.get_by_text("Playing Chess").wait_for()
    await save(page, "channel")
    await save(page, "channel", "light")

    await page.keyboard.press("Control+f")
    await page.keyboard.type("night\n")
    await page.get_by_role("complementary", name="Search").locator("article").first.wait_for()
    await save(page, "search")

    for name in ("roles", "audit"):
        await page.goto(f"{server.url}/settings/guild/{demo.guild}/{name}")
        await page.locator("main h1").wait_for()
        await save(page, name)

    await page.goto(f"{server.url}/welcome#new")
    await page.get_by_label("Name", exact=True).fill(COMMUNITY)
    await page.get_by_role("radio", name="Club or team").check()
    await save(page, "create")

    write_export(server.data / "imports" / "old-home", 4200, 6, people=48, file_every=40)
    check = server.admin_call("check_import", {"kind": "dce", "path": "old-home"})
    await page.goto(f"{server.url}/console/imports/{check['id']}")
    await page.get_by_role("button", name="Start import").wait_for()
    await save(page, "import")


async def show_phone(browser: Browser, server: Server, demo: Demo) -> None:
    """Open the main channel on a phone."""
    page = (await WebUser.open(browser, server, OWNER, device_scale_factor=2, **PHONE)).page
    await page.goto(server.url + demo.path("general"))
    await page.locator("article").first.wait_for()
    await save(page, "phone", "light")
    await page.close()


async def show_call(page: Page, server: Server, demo: Demo) -> None:
    """Join a voice channel, with some other members."""
    await page.goto(server.url + demo.path("general"))
    await page.get_by_role("link", name="Lobby, voice").click()
    await page.locator("[data-voice=connected]").wait_for()
    await fill_call(demo, IN_CALL)
    await page.mouse.move(0, 0)
    await save(page, "call")


async def replace_screenshots(browser: Browser, server: Server) -> None:
    """Write each image in docs/images: those of the quick start, then those of the sample."""
    with tempfile.TemporaryDirectory() as folder:
        await follow_quick_start(browser, Path(folder), save)
    sample = await create_sample(browser, server)
    async with sample.online(ACTIVITIES):
        owner = await WebUser.open(browser, server, OWNER, viewport={"width": 1440, "height": 900})
        await take_tour(owner.page, server, sample)
        await show_call(owner.page, server, sample)
        # The phone's login would put an alert into the other pictures.
        await owner.page.close()
        await show_phone(browser, server, sample)
