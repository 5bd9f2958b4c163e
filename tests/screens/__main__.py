"""Runs `make screens`: contact sheets of the web client, or the manual's screenshots.

The sheets show the demo community with a busy account, and need Noto's fonts for Asian scripts.
The manual shows a sample community, and its quick start needs Pebble and certutil.
"""

import asyncio
import tempfile
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from typing import Literal

import click
from playwright.async_api import Browser, FloatRect, async_playwright
from playwright.async_api import Error as PageError

from tests.demo.busy import make_busy
from tests.demo.community import Demo, create_demo
from tests.demo.content import OWNER
from tests.screens.manual import replace_screenshots
from tests.screens.sheets import write_sheet
from tests.screens.tour import DEVICES, Tour
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.e2e.layout import find_layout_faults
from tests.support.harness import Server
from tests.support.paths import ROOT

SHEETS_DIR = ROOT / "build" / "screens"
SETTLE_MS = 700
"""Time for lazy parts and images to load."""

Scheme = Literal["dark", "light"]


async def make_sheet(
    browser: Browser, server: Server, demo: Demo, name: str, scheme: Scheme, language: str
) -> None:
    """Write one device's sheet, and print the faults of its layout."""
    device = DEVICES[name]
    tour = await Tour.start(browser, server, demo, device, scheme, language)
    height = device.height - device.keyboard_px
    visible = FloatRect(x=0, y=0, width=device.width, height=height)
    screenshots: dict[str, bytes] = {}
    try:
        async for screen in tour.walk():
            await tour.page.wait_for_timeout(SETTLE_MS)
            screenshots[screen] = await tour.page.screenshot(clip=visible)
            for fault in await find_layout_faults(tour.page):
                click.echo(f"{name}, {language}, {screen}: {fault}")
    except PageError as error:
        # A screen that doesn't open is a finding too, and the other sheets are still of use.
        click.echo(f"{name}, {language}: the tour stopped. {error}")
        screenshots["stopped here"] = await tour.page.screenshot(clip=visible)
    await tour.page.context.close()
    path = SHEETS_DIR / f"{name}-{scheme}-{language}.png"
    write_sheet(path, screenshots)
    click.echo(f"Wrote {path.relative_to(ROOT)}")


async def make_sheets(
    browser: Browser, server: Server, devices: list[str], languages: dict[Scheme, str]
) -> None:
    demo = await create_demo(server)
    SHEETS_DIR.mkdir(parents=True, exist_ok=True)
    async with demo.online():
        await make_busy(server, demo, OWNER)
        for name in devices:
            for scheme, language in languages.items():
                await make_sheet(browser, server, demo, name, scheme, language)


async def run(server: Server, job: Callable[[Browser, Server], Awaitable[None]]) -> None:
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        await job(browser, server)


@click.command()
@click.argument("devices", nargs=-1, type=click.Choice([*DEVICES]))
@click.option("--dark", default="en", show_default=True, help="The dark sheets' language.")
@click.option("--light", default="de", show_default=True, help="The light sheets' language.")
@click.option("--manual", is_flag=True, help="Replace the images in docs/images instead.")
def main(devices: tuple[str, ...], dark: str, light: str, manual: bool) -> None:
    """Write a dark and a light contact sheet for each of these devices, or for all."""
    if manual:
        job = replace_screenshots
    else:
        languages: dict[Scheme, str] = {"dark": dark, "light": light}
        job = partial(make_sheets, devices=list(devices or DEVICES), languages=languages)
    with tempfile.TemporaryDirectory() as folder:
        server = Server(Path(folder, "data")).start()
        try:
            asyncio.run(run(server, job))
        finally:
            server.stop()


if __name__ == "__main__":
    main()
