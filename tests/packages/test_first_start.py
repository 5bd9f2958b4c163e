"""From an empty root directory with only the executable to two users who talk over HTTPS."""

import shutil
from pathlib import Path

import pytest
from playwright.async_api import async_playwright

from tests.packages.chroot import Chroot, ChrootServer, Release
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS, WebUser
from tests.support.e2e.calls import Speaker
from tests.support.e2e.setup_page import browser_with_ca, set_up_and_chat
from tests.support.harness import wait_until
from tests.support.services import pebble as pebbles
from tests.support.setup_server import setup_env, setup_links

pytestmark = pytest.mark.skipif(not CHROMIUM.exists(), reason=f"there is no {CHROMIUM}")


async def enter_call(person: WebUser, hertz: float) -> Speaker:
    """Give a user a tone as their voice, and let them join the voice channel."""
    speaker = await Speaker.give_tone(person, hertz)
    await speaker.join("Living room")
    return speaker


async def test_two_users_talk_after_the_first_start(release: Release, place: Path) -> None:
    root = Chroot(place / "root")
    shutil.copy(release.file(), root.folder / "hearth")
    server = ChrootServer(root, ["/hearth", "serve"], "data")
    with pebbles.run_pebble(place / "pebble") as pebble:
        # The settings only replace Let's Encrypt and the usual ports.
        shutil.copy(pebble.own_root, root.folder / "pebble.pem")
        root.variables = setup_env(pebble) | {"HEARTH_TLS_ACME_ROOT": "/pebble.pem"}
        server.start()
        try:
            await wait_until(lambda: setup_links(server.log.read_text()))
            (link,) = setup_links(server.log.read_text())
            async with (
                async_playwright() as playwright,
                await playwright.chromium.launch(
                    executable_path=CHROMIUM, args=CHROMIUM_ARGS
                ) as browser,
                browser_with_ca(browser, pebble.root, place / "home") as device,
            ):
                owner, guest = await set_up_and_chat(device, link)
                low, high = await enter_call(owner, 440), await enter_call(guest, 880)
                await low.hears(880)
                await high.hears(440)
                assert owner.faults + guest.faults == []
        finally:
            status = server.stop()
    assert status == 0
    assert "Traceback" not in server.log.read_text()
