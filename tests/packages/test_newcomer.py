"""From a new container to a call between two devices. The terminal only shows the setup code."""

import asyncio
import shutil
import ssl
from contextlib import AsyncExitStack
from pathlib import Path

import pytest
from playwright.async_api import async_playwright

from hearth.net.tls.local_ca import LocalCa
from tests.packages.chroot import IMAGE, Release
from tests.support.e2e.browser import WebUser
from tests.support.e2e.calls import Speaker
from tests.support.e2e.setup_page import (
    DOMAIN,
    accept_proposal,
    choose_domain,
    create_community,
    enter_code,
    join,
)
from tests.support.packages.engine import TIMEOUT_S, Container, Engine
from tests.support.packages.guide import code_blocks, start_commands
from tests.support.packages.home import Home, socket_in
from tests.support.packages.setup_choices import Machine, connect_ca, use_ca
from tests.support.requirements import require_program
from tests.support.services.pebble import run_pebble
from tests.support.services.router import HOME, NEXT_WAN, WAN
from tests.support.setup_server import setup_codes
from tests.support.variants import variants

PORT = 30180
DEVICE = {"ignore_https_errors": True, "reduced_motion": "reduce"}

MEDIA_ROUTE = """async () => {
  const stats = await connections.at(-1).getStats();
  const { selectedCandidatePairId } = [...stats.values()].find(({ type }) => type === 'transport');
  const pair = stats.get(selectedCandidatePairId);
  const { protocol, address, port } = stats.get(pair.remoteCandidateId);
  return `${address}:${port}/${protocol}`;
}"""


def read_code(server: Container) -> str:
    return setup_codes(server.wait_for("Setup code"))[-1]


async def enter_call(user: WebUser, hertz: float, route: str) -> Speaker:
    """Join the voice channel with a tone, and wait until media takes a route."""
    speaker = await Speaker.give_tone(user, hertz)
    await speaker.join("Living room")
    await speaker.until(f"({MEDIA_ROUTE})().then((route) => route === '{route}')")
    return speaker


async def wait_until_advertised(phone: Machine, address: str) -> None:
    check = f"https://{address}:443/api/v10/voice/check"
    async with asyncio.timeout(TIMEOUT_S):
        while address not in str(phone.request(check, {}, DOMAIN)):  # noqa: ASYNC110
            await asyncio.sleep(7)  # The operation has a rate limit.


async def test_a_nas_serves_calls_at_home_and_outside_while_its_address_changes(
    engine: Engine, home: Home, place: Path
) -> None:
    home.forward(PORT, PORT)
    async with AsyncExitStack() as stack:
        stack.callback(home.set_public_address, WAN)
        use_ca(engine, pebble := stack.enter_context(run_pebble(place / "pebble")))
        ports = f"-p {PORT}:8080/tcp -p {PORT}:8080/udp"
        server = engine.run(f"--user 568:568 --volume new:/data {ports} --env-file .env {IMAGE}")
        outside = Machine(home.phone.socket)
        await connect_ca(pebble, socket_in(server), outside, WAN, stack)
        playwright = await stack.enter_async_context(async_playwright())
        laptop = await stack.enter_async_context(home.browse(playwright, home.laptop))

        owner = await enter_code(laptop, f"http://{HOME}:{PORT}", read_code(server), **DEVICE)
        await choose_domain(owner)
        await owner.log_in("olga")
        # Without hairpin NAT for UDP, the laptop cannot test the public address.
        invite = await create_community(owner, "Clay and Fire", call_test="partial")
        origin, path = await owner.page.evaluate("[location.origin, location.pathname]")
        async with home.browse(playwright, home.phone) as phone:
            guest = await join(phone, invite, "gus", **DEVICE)
            owner = await enter_call(owner, 440, f"{HOME}:{PORT}/udp")
            guest = await enter_call(guest, 880, f"{WAN}:{PORT}/udp")
            await owner.hears(880)
            await guest.hears(440)
            await guest.leave()

        home.set_public_address(NEXT_WAN)
        await wait_until_advertised(outside, NEXT_WAN)
        async with home.browse(playwright, home.phone) as phone:
            guest = await WebUser.open(phone, server, "gus", url=origin, path=path, **DEVICE)
            guest = await enter_call(guest, 660, f"{NEXT_WAN}:{PORT}/udp")
            await owner.hears(660)
            await guest.hears(440)
    assert server.stop() == 0


def start_proxy(engine: Engine, network: str, upstream: str) -> None:
    """Run the host's Caddy in a container, and serve the domain on port 8443."""
    place = engine.directory
    ca = LocalCa.create(place / "ca.pem", "proxy")
    (place / "site.pem").write_bytes(b"".join(ca.issue([DOMAIN])))
    site = f":8443 {{\ntls site.pem site.pem\nreverse_proxy {upstream}\n}}\n"
    (place / "Caddyfile").write_text(f"{{\nadmin off\nauto_https off\n}}\n{site}")
    engine.shell(f"""
        docker run --detach --name proxy --user 0 --network {network} -p 8443:8443 -v .:/data \\
            $(for path in /usr /lib*; do echo "-v $path:$path:ro"; done) \\
            --entrypoint {require_program("caddy")} {IMAGE} run
        until docker logs proxy 2>&1 | grep -q 'serving initial'; do sleep 1; done
    """)


def check_proxy_is_trusted(engine: Engine, home: Home) -> None:
    """Recreate the container with a private voice address, which only local visitors may learn."""
    engine.shell(f"echo HEARTH_VOICE_ADDRESSES={WAN},{HOME} >>.env\ndocker compose up --detach")
    Container(engine)
    for device, hosts in (home.phone, {WAN}), (home.laptop, {WAN, HOME}):
        machine = Machine(device.socket)
        machine.trust.check_hostname, machine.trust.verify_mode = False, ssl.CERT_NONE
        check = machine.request(f"https://{WAN}:443/api/v10/voice/check", {}, DOMAIN)
        assert {route["host"] for route in check["routes"]} == hosts


@pytest.mark.parametrize("proxy", variants("none", "host", "container"))
async def test_the_compose_file_of_a_release_leads_to_a_call(
    engine: Engine, home: Home, release: Release, place: Path, proxy: str
) -> None:
    for file in release.folder.glob("compose*.yaml"):
        shutil.copy(file, place)
    use_host_network, override = code_blocks("Behind a reverse proxy")
    if proxy == "host":
        engine.shell(use_host_network)
        start_proxy(engine, "host", "127.0.0.1:8080")
    elif proxy == "container":
        (place / "compose.override.yaml").write_text(override)
        engine.podman("network", "create", "proxy")
        start_proxy(engine, "proxy", "hearth:8080")
    home.forward(8443, 8080)
    engine.shell(start_commands())
    code = read_code(server := Container(engine))
    device, url, address = home.phone, f"https://{DOMAIN}", WAN
    if proxy == "none":
        device, url, address = home.laptop, f"http://{HOME}:8080", HOME
    async with async_playwright() as playwright, home.browse(playwright, device) as browser:
        await accept_proposal(owner := await enter_code(browser, url, code, **DEVICE))
        await owner.log_in("olga")
        await create_community(owner, "Clay and Fire", call_test="ok")
        await enter_call(owner, 440, f"{address}:8080/udp")
    assert server.stop() == 0
    if proxy != "none":
        check_proxy_is_trusted(engine, home)
