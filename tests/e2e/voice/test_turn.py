"""Voice through a TURN relay: coturn with the settings of the documentation."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import Browser, expect

from hearth.net.rest.static import DIST
from tests.support.e2e.calls import Speaker
from tests.support.e2e.calls import rooms as rooms
from tests.support.harness import PASSWORD, Server
from tests.support.services.coturn import COTURN, SECRET, coturn

ONLY_RELAYS = """() => {
  window.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(config) { super({ ...config, iceTransportPolicy: 'relay' }); }
  };
}"""

LOCAL_CANDIDATES = """async () => {
  const call = connections.findLast((connection) => connection.getReceivers().length);
  return [...(await call.getStats()).values()]
    .filter(({ type }) => type === 'local-candidate')
    .map(({ candidateType }) => candidateType);
}"""
"""The types of the call's candidates. Probes have connections too, but no receivers."""

pytestmark = pytest.mark.skipif(COTURN is None, reason="coturn is not installed")


@pytest.fixture
def relay(tmp_path: Path) -> Iterator[int]:
    """Start a relay on this machine, and return its port."""
    with coturn(tmp_path) as port:
        yield port


@pytest.fixture
def server(tmp_path: Path, relay: int) -> Iterator[Server]:
    """Start a server that uses the relay, with two users in a guild."""
    if not (DIST / "index.html").exists():
        pytest.skip("the web client is not built: make setup")
    running = Server(
        tmp_path / "data",
        HEARTH_VOICE_TURN=f"turn:127.0.0.1:{relay}?transport=udp",
        HEARTH_VOICE_TURN_SECRET=SECRET,
    ).start()
    try:
        for name in ("ann", "bob"):
            running.admin_call("create_user", {"username": name, "password": PASSWORD})
        guild, _ = running.guild("Den", "ann")
        running.join(guild, "bob")
        yield running
    finally:
        assert running.stop() == 0


async def test_the_relay_is_used_if_no_other_route_works(
    server: Server, browser: Browser, rooms: tuple[str, str]
) -> None:
    # The voice check, which needs no account, shows whether the relay helps.
    guest = await (await browser.new_context(service_workers="block")).new_page()
    await guest.goto(f"{server.url}/voice-check")
    row = guest.get_by_role("listitem").filter(has_text="Relay (TURN)")
    await expect(row).to_contain_text("Responded in")
    ann = await Speaker.come(browser, server, "ann", 440, ONLY_RELAYS)
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.join("Kitchen")
    await bob.join("Kitchen")
    # The call looks for a direct route, and stays on the relay without one.
    await ann.until("connections.length > 1")
    await ann.hears(880)
    await bob.hears(440)
    assert set(await ann.page.evaluate(LOCAL_CANDIDATES)) == {"relay"}
    assert ann.faults == bob.faults == []
