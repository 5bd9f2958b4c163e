"""The first three minutes in a browser: from the printed link to users who talk over HTTPS."""

import re
import socket
from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
import pytest_asyncio
from PIL import Image
from playwright.async_api import Browser, Error, expect

from hearth.net.rest.static import DIST
from tests.support.e2e.console import prove
from tests.support.e2e.setup_page import (
    browser_with_ca,
    create_community,
    enter_code,
    expect_call_test,
    visit,
)
from tests.support.link.tcp import TcpProxy
from tests.support.setup_server import SetupServer, setup_codes

PROGRAM = Path("/proc/self/comm").read_text().strip()

pytestmark = pytest.mark.skipif(
    not (DIST / "index.html").exists(), reason="the web client is not built: make setup"
)


@contextmanager
def started(server: SetupServer) -> Iterator[SetupServer]:
    try:
        yield server.start()
    finally:
        assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()


async def test_a_taken_port_leads_to_the_config_for_a_proxy(
    browser: Browser, tmp_path: Path
) -> None:
    with (
        started(SetupServer(tmp_path / "data")) as server,
        socket.create_server(("127.0.0.1", server.https_port)),
    ):
        page = (await visit(browser, server.link[:-1])).page
        await expect(page.get_by_text("This code is wrong or has expired")).to_be_visible()
        await page.goto(server.link)
        await expect(page.get_by_role("note")).to_contain_text(f"{PROGRAM} is using port")
        await expect(page.get_by_role("radio", name="Behind a proxy")).to_be_checked()
        await page.get_by_role("button", name="Show configuration").click()
        await expect(page.get_by_text("Enter a domain such as")).to_be_visible()
        await page.get_by_role("textbox", name="Domain").fill("chat.example.org")
        await page.keyboard.press("Enter")
        await expect(page.locator("pre")).to_contain_text("server_name chat.example.org;")
        await expect(page.get_by_role("note")).to_contain_text(f"forward UDP port {server.port}")
        await page.get_by_role("radio", name="Caddy").check()
        await expect(page.locator("pre")).to_contain_text(f"reverse_proxy 127.0.0.1:{server.port}")
        await page.get_by_role("button", name="Check connection").click()
        await page.get_by_role("textbox", name="WAN address").fill("100.64.0.9")
        await page.keyboard.press("Enter")
        await expect(page.get_by_text("port forwarding can't work")).to_be_visible()
        await expect(page.get_by_text("UDP port")).to_have_count(0)
        await page.get_by_role("button", name="Choose another method").click()
        await expect(page.get_by_label("Open ports on my router")).not_to_be_checked()
        await page.get_by_role("radio", name="Through a tunnel").check()
        await page.get_by_role("textbox", name="Domain").fill("chat.example.org")
        await page.keyboard.press("Enter")
        await expect(page.get_by_role("heading", name="Start your tunnel")).to_be_visible()
        await page.get_by_role("button", name="Choose another method").click()
        await page.get_by_role("radio", name="Just try it on this computer").check()
        await page.get_by_role("button", name="Try Hearth").click()
        await expect(page.get_by_role("heading")).to_have_text("Create your account")


@pytest_asyncio.fixture(loop_scope="session")
async def nas(tmp_path: Path) -> AsyncIterator[tuple[SetupServer, TcpProxy]]:
    """A server whose TCP port is published under another number, unlike its UDP port."""
    with started(SetupServer(tmp_path / "data", host="127.0.0.2")) as server:
        async with TcpProxy(server.port, "127.0.0.2") as published:
            yield server, published


async def test_devices_on_the_local_network_learn_to_trust_the_server(
    browser: Browser, tmp_path: Path, nas: tuple[SetupServer, TcpProxy]
) -> None:
    server, published = nas
    origin = published.url.replace("http:", "https:")
    [code] = setup_codes(server.log.read_text())
    page = (await enter_code(browser, published.url, code.lower().replace("-", " "))).page
    await expect(page.get_by_text(f"People will open Hearth at {origin}")).to_be_visible()
    # Without a port in the entry, a server outside a container also offers its bound port.
    await page.get_by_role("textbox", name="Voice address").fill(f"127.0.0.2:{published.near}")
    await page.get_by_role("button", name="Create certificate").click()
    await page.get_by_role("button", name="Continue at 127.0.0.2").click()
    async with page.expect_download() as coming:
        await page.get_by_role("link", name="Download the certificate").click()
    await (await coming.value).save_as(tmp_path / "hearth.crt")
    help_page = page.url
    with pytest.raises(Error, match="ERR_CERT_AUTHORITY_INVALID"):
        await page.goto(origin)
    async with browser_with_ca(browser, tmp_path / "hearth.crt", tmp_path / "home") as device:
        owner = await visit(device, help_page)
        page = owner.page
        await expect(page.get_by_text("Step 1 of 3")).to_be_visible()
        await page.get_by_role("button", name="Continue securely").click()
        await expect(page.get_by_role("heading")).to_have_text("Create your account")
        await expect(page.get_by_text("Step 1 of 3")).to_be_visible()
        await owner.log_in("olga")
        Image.new("RGB", (64, 64), "teal").save(tmp_path / "icon.png")
        first = await create_community(owner, "Family", tmp_path / "icon.png", "udpBlocked")
        await page.get_by_role("button", name="Family").first.click()
        await page.get_by_role("menuitem", name="Invite people").click()
        later = page.get_by_role("dialog").get_by_role("textbox", name="Link")
        through = re.compile(f"^{published.url}/trust#invite=.")
        assert through.match(first)
        await expect(later).to_have_value(through)
        guest = await visit(device, await later.input_value())
        await expect(guest.page.get_by_role("heading")).to_have_text("You're invited")
        await guest.page.get_by_role("button", name="Continue securely").click()
        await expect(guest.page.locator("img[src*='/icons/']")).to_be_visible()
        await guest.log_in("gus")
        await guest.connected()
        assert guest.page.url.startswith(origin)
        assert owner.faults + guest.faults == []

        await page.goto(f"{origin}/console/voice")
        await page.get_by_label("Voice addresses").fill("127.0.0.2")
        await page.get_by_label("Voice port (UDP)").fill(str(server.port))
        await page.keyboard.press("Enter")
        await prove(page)
        await expect(page.get_by_text("Saved.", exact=True)).to_be_visible()
        await page.get_by_role("button", name="Test from this browser").click()
        await expect_call_test(owner, "ok")
