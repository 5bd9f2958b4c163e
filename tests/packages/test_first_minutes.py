"""From an empty root directory with only the executable to two people who talk over HTTPS."""

import shutil
from pathlib import Path

import pytest
from playwright.async_api import async_playwright

from tests import pebble as pebbles
from tests.e2e.people import ARGS, CHROMIUM, Reader
from tests.e2e.setting_up import trusting, two_people_talk
from tests.e2e.test_voice import MEDIA, Speaker
from tests.first_start import setup_env, setup_links
from tests.harness import until
from tests.packages.roots import Release, Root, Rooted

pytestmark = pytest.mark.skipif(not CHROMIUM.exists(), reason=f"there is no {CHROMIUM}")


async def enter_call(person: Reader, hertz: float) -> Speaker:
    """Give a person a tone as their voice, and let them join the voice channel."""
    speaker = Speaker(person.page)
    await speaker.page.evaluate(MEDIA, hertz)
    await speaker.join("Living room")
    return speaker


async def test_two_people_talk_after_the_first_start(release: Release, place: Path) -> None:
    root = Root(place / "root")
    shutil.copy(release.file(), root.folder / "hearth")
    server = Rooted(root, ["/hearth", "serve"], "data")
    with pebbles.running(place / "pebble") as pebble:
        # The settings only replace Let's Encrypt and the usual ports.
        shutil.copy(pebble.own_root, root.folder / "pebble.pem")
        root.variables = setup_env(pebble) | {"HEARTH_TLS_ACME_ROOT": "/pebble.pem"}
        server.start()
        try:
            await until(lambda: setup_links(server.log.read_text()))
            (link,) = setup_links(server.log.read_text())
            async with (
                async_playwright() as playwright,
                await playwright.chromium.launch(executable_path=CHROMIUM, args=ARGS) as browser,
                trusting(browser, pebble.root, place / "home") as device,
            ):
                owner, guest = await two_people_talk(device, link)
                low, high = await enter_call(owner, 440), await enter_call(guest, 880)
                await low.hears(880)
                await high.hears(440)
                assert owner.faults + guest.faults == []
        finally:
            status = server.stop()
    assert status == 0
    assert "Traceback" not in server.log.read_text()
