"""Follows the manual's quick start, for its test and for its screenshots."""

import asyncio
import os
import signal
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path

from playwright.async_api import Browser, Locator, Page, ViewportSize, expect

from tests.support.e2e.browser import WebUser
from tests.support.e2e.calls import Speaker
from tests.support.e2e.console import TASK_MS, prove
from tests.support.e2e.setup_page import DOMAIN, browser_with_ca, expect_call_test, join, visit
from tests.support.harness import wait_until
from tests.support.packages.guide import code_blocks
from tests.support.paths import ROOT
from tests.support.services.pebble import run_pebble
from tests.support.setup_server import setup_env, setup_links

PAGE = "quick-start.md"
VIEWPORT = ViewportSize(width=1000, height=760)
DEVICE = {"viewport": VIEWPORT, "reduced_motion": "reduce"}

_USE_THIS_CHECKOUT = f"""
git() {{ [ "$1" = clone ] && ln -s "{ROOT}" "$3"; }}
make() {{ exec make --old-file=.venv/.stamp-run --old-file=hearth/web/dist/.stamp "$@"; }}
"""
"""A real clone would download and build everything. Other tests are using this build."""

Look = Callable[[Page, str], Awaitable[None]]
"""Is called with each screen that the page shows, and the name of its image."""


def named(label: str) -> str:
    """Return a label of the interface, which the page must name in bold."""
    text = " ".join((ROOT / "docs" / PAGE).read_text().split())
    assert f"**{label}**" in text, f"{PAGE} doesn't mention {label}"
    return label


def button(page: Page, label: str) -> Locator:
    return page.get_by_role("button", name=named(label), exact=True).last


@asynccontextmanager
async def run_commands(folder: Path, env: dict[str, str]) -> AsyncGenerator[Path]:
    """Run the commands that start Hearth. Yield the file with their output."""
    _, commands, _ = code_blocks("1. Start Hearth", PAGE)
    script = _USE_THIS_CHECKOUT + commands
    # An outer `make` exports its own arguments.
    env = os.environ | env | {"ARGS": "", "MAKEFLAGS": "", "HEARTH_SERVER_DATA": f"{folder}/data"}
    log = folder / "terminal.log"
    with log.open("wb") as file:
        shell = await asyncio.create_subprocess_exec(
            "sh", "-ec", script, cwd=folder, env=env, stdout=file, stderr=file, process_group=0
        )
    try:
        await wait_until(lambda: "ready " in log.read_text() or shell.returncode is not None)
        assert shell.returncode is None, log.read_text()
        yield log
    finally:
        if shell.returncode is None:
            os.killpg(shell.pid, signal.SIGINT)  # Ctrl+C
        await shell.wait()


async def set_up(browser: Browser, link: str, look: Look) -> tuple[WebUser, str]:
    """Take steps 2 and 3. Return the operator and the invite link."""
    owner = await visit(browser, link, **DEVICE)
    page = owner.page
    await page.get_by_role("radio", name=f"{named('A domain')} Recommended").check()
    await page.get_by_role("textbox", name="Domain").fill(DOMAIN)
    await page.set_viewport_size({"width": 1000, "height": 940})  # The whole form
    await look(page, "start-setup")
    await page.set_viewport_size(VIEWPORT)
    await button(page, "Get certificate").click()
    await page.get_by_role("button", name=f"Continue at {DOMAIN}").click()
    await owner.log_in("olga")
    await expect(page.get_by_role("region", name="Preview")).to_be_visible()
    await page.get_by_role("textbox", name="Name", exact=True).fill("Clay and Fire")
    await button(page, "Create community").click()
    invite = await page.get_by_label(named("Invite link")).input_value()
    await expect_call_test(owner, "ok")
    await look(page, "start-invite")
    await page.get_by_role("button", name="Open Clay and Fire").click()
    await owner.connected()
    return owner, invite


async def call(owner: WebUser, friend: WebUser, look: Look) -> None:
    """Take step 4."""
    low = await Speaker.give_tone(owner, 440)
    high = await Speaker.give_tone(friend, 880)
    for speaker in (low, high):
        await speaker.join(named("Living room"))
    await low.hears(880)
    await high.hears(440)
    await look(owner.page, "start-call")
    await high.leave()
    await low.leave()


async def back_up(page: Page, destination: Path, look: Look) -> None:
    """Take step 5."""
    await page.get_by_role("region", name="You").get_by_role("button").first.click()
    await page.get_by_role("menuitem", name=named("Server console")).click()
    await page.get_by_role("link", name=named("Backups"), exact=True).click()
    await button(page, "Create a key").click()
    await prove(page)
    async with page.expect_download():
        await button(page, "Download").click()
    await page.get_by_role("switch", name=named("I have stored the key safely")).check()
    await button(page, "Use this key").click()
    await page.get_by_label(named("Path or URL"), exact=True).fill(str(destination))
    await page.keyboard.press("Enter")
    await expect(page.get_by_text(named("Passed")).first).to_be_visible(timeout=TASK_MS)
    await look(page, "start-backup")


async def follow_quick_start(browser: Browser, folder: Path, look: Look) -> str:
    """Take all steps, with Pebble for Let's Encrypt and on free ports. Return the output."""
    with run_pebble(folder / "pebble") as pebble:
        async with (
            run_commands(folder, setup_env(pebble)) as log,
            browser_with_ca(browser, pebble.root, folder / "home") as device,
        ):
            await wait_until(lambda: setup_links(log.read_text()))
            (link,) = setup_links(log.read_text())
            owner, invite = await set_up(device, link, look)
            friend = await join(device, invite, "gus", **DEVICE)
            await call(owner, friend, look)
            assert owner.faults + friend.faults == []
            await back_up(owner.page, folder / "backups", look)
    return log.read_text()
