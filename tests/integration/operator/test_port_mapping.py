"""A real server behind a real UPnP router. Everything runs in the test's own namespaces."""

import asyncio
import json
import ssl
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from hearth.core.voice.ports import MediaRoute
from hearth.sfu.transport.probe import build_check, is_response_to
from hearth.util.network_status import NETWORK_STATUS_FILE, read_network_status
from tests.support.harness import Server
from tests.support.paths import SITECUSTOMIZE_DIR
from tests.support.services.router import HOME, NEXT_WAN, WAN, HomeNetwork
from tests.support.variants import variants

PORT = 8443


@pytest.fixture
def network(tmp_path: Path) -> Iterator[HomeNetwork]:
    with ExitStack() as stack:
        yield HomeNetwork(tmp_path, stack)


async def eventually(condition: Callable[[], object]) -> None:
    async with asyncio.timeout(60):
        while not condition():  # noqa: ASYNC110
            await asyncio.sleep(0.2)


def visit(network: HomeNetwork, server: Server, address: str) -> None:
    """Reach the HTTPS port and the first advertised media route from the internet."""
    route = MediaRoute(**server.admin_call("report_voice")["routes"][0])
    assert route[:3] == ("udp", address, PORT)
    with network.internet.socket("udp") as udp, network.internet.socket("tcp") as tcp:
        for sock in (udp, tcp):
            sock.settimeout(30)
            sock.connect((address, PORT))
        udp.send(request := build_check(route))
        assert is_response_to(udp.recv(1500), request, route.password)
        with ssl._create_unverified_context().wrap_socket(tcp) as tls:
            tls.sendall(b"GET /readyz HTTP/1.1\r\nHost: hearth\r\n\r\n")
            assert tls.recv(100).startswith(b"HTTP/1.1 200")


def run_doctor(server: Server) -> list[dict[str, str]]:
    words = "doctor", "network", "--json", "--data", server.data
    command = [*server.prefix, sys.executable, "-m", "hearth", *words]
    env = server.env | {"PYTHONPATH": str(SITECUSTOMIZE_DIR)}
    return json.loads(subprocess.check_output(command, env=env))["findings"]


@pytest.mark.parametrize(
    "later", variants("", "enable_upnp=no\nenable_natpmp=yes"), ids=["UPnP", "PCP"]
)
async def test_mappings_follow_the_router_until_shutdown(
    network: HomeNetwork, tmp_path: Path, later: str
):
    server = Server(
        tmp_path / "data",
        port=PORT,
        HEARTH_NETWORK_PORT_MAPPING="true",
        HEARTH_NETWORK_LEASE_S="8",
        HEARTH_TLS_NAMES=HOME,
        HEARTH_TLS_REDIRECT=f"{HOME}:80",
        HEARTH_HTTP_PUBLIC_URL=f"https://{WAN}",
        HEARTH_VOICE_PROCESSES="1",
        **network.env,
    )
    server.host, server.prefix = HOME, network.home.enter()
    server.start()
    path = server.data / NETWORK_STATUS_FILE
    await eventually(lambda: len(read_network_status(path).mapped) == 2)
    visit(network, server, WAN)
    diagnosis, refused, mapped = run_doctor(server)
    assert diagnosis["subject"] == "closed_port"  # The public URL has port 443.
    assert "TCP port 80 isn't forwarded. The router refused" in refused["text"]
    assert mapped["text"] == f"The router forwards TCP {PORT}, UDP {PORT}."

    network.set_wan_address("100.64.0.9")  # miniupnpd hides addresses that aren't public.
    await eventually(lambda: read_network_status(path).router_address == "")
    assert run_doctor(server)[0]["subject"] == "upstream_nat"

    network.set_wan_address(NEXT_WAN)
    network.reboot_router(later)
    await eventually(lambda: read_network_status(path).public_address == NEXT_WAN)
    await eventually(lambda: network.count_mappings() == 2)
    visit(network, server, NEXT_WAN)

    assert server.stop() == 0
    assert network.count_mappings() == 0
    assert "Traceback" not in server.log.read_text()
