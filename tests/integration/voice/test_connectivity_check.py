"""Tests of the voice connection: for guests in the browser, and with `hearth doctor voice`."""

import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from hearth.core.voice.ports import MediaRoute
from hearth.sfu.transport.probe import probe_route
from tests.support.cli import hearth
from tests.support.harness import Client, Server
from tests.support.integration.maintenance import change_settings
from tests.support.integration.voice import examine


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    """Start a server without any calls yet."""
    running = Server(tmp_path / "data", HEARTH_VOICE_GUESTS_CHECK="true").start()
    yield running
    if running.process is not None:
        assert running.stop() == 0


async def _check(server: Server, token: str = "", **more: Any) -> tuple[int, Any]:
    headers = {"Authorization": token} if token else {}
    async with (
        aiohttp.ClientSession(headers=headers | more.pop("headers", {})) as http,
        http.post(f"{server.url}/api/v10/voice/check") as response,
    ):
        return response.status, await response.json()


async def test_guests_can_test_each_route(server: Server) -> None:
    status, received = await _check(server)
    assert status == 200
    routes = [MediaRoute(**route) for route in received["routes"]]
    expected = [("udp", "127.0.0.1", server.port), ("tcp", "127.0.0.1", server.port)]
    assert [route[:3] for route in routes] == expected
    for route in routes:
        assert await probe_route(route) > 0
        for other in (
            route._replace(password="0" * 32),
            route._replace(ufrag=f"{route.ufrag[:-1]}x"),
            route._replace(ufrag="0123abcd"),
        ):
            with pytest.raises(OSError, match=r"no answer|closed"):
                await probe_route(other, timeout_s=0.3)


async def test_guests_with_a_public_address_get_only_public_addresses(tmp_path: Path) -> None:
    extra = {
        "HEARTH_VOICE_ADDRESSES": "198.41.0.4, 10.0.0.7, 127.0.0.1",
        "HEARTH_HTTP_TRUSTED_PROXIES": "127.0.0.1",
        "HEARTH_VOICE_GUESTS_CHECK": "false",
        # A separate voice process gets the addresses, and answers.
        "HEARTH_VOICE_PROCESSES": "1",
    }
    server = Server(tmp_path / "data", **extra).start()
    try:
        ann: Client = server.create_user("ann")
        # This server does not allow guests to test the connection.
        assert (await _check(server))[0] == 401
        _, near = await _check(server, ann.token)
        _, far = await _check(server, ann.token, headers={"X-Forwarded-For": "8.8.8.8"})
        hosts = [[route["host"] for route in one["routes"]] for one in (near, far)]
        assert hosts == [
            ["198.41.0.4"] * 2 + ["10.0.0.7"] * 2 + ["127.0.0.1"] * 2,
            ["198.41.0.4"] * 2,
        ]
        change_settings(server, {"voice.public_port": 10, "voice.public_tcp_port": 20})
        _, changed = await _check(server, ann.token)
        assert [route["port"] for route in changed["routes"]] == [10, 20] * 3
    finally:
        assert server.stop() == 0


def test_the_doctor_finds_no_problem_on_a_local_server(server: Server) -> None:
    code, value, states = examine(server)
    assert code == 0
    assert states["ports"] == states["buffers"] == ["ok"]
    assert states["way"] == ["ok", "ok"]
    assert states["addresses"] == states["certificate"] == ["warning"]
    assert states["clock"] in (["ok"], ["warning"])
    assert {route["port"] for route in value["routes"]} == {server.port}
    output = hearth("doctor", "voice", "--data", server.data)
    assert output.returncode == 0
    assert f"Media uses UDP {server.port} and TCP {server.port}" in output.stdout
    assert output.stdout.splitlines()[-1].startswith("No problems found from here. Check the ")


def test_the_doctor_reports_a_port_in_use(server: Server) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as other:
        other.bind(("127.0.0.1", server.port))
        code, _, states = examine(server)
    assert code == 1
    assert states["ports"] == ["trouble"]
    # Calls use another port.
    assert states["way"] == ["ok", "ok"]


def test_the_doctor_reports_a_missing_server_and_an_invalid_certificate(server: Server) -> None:
    assert server.stop() == 0
    other = server.data / "no.pem"
    other.write_text("no certificate")
    env = {"HEARTH_TLS_CERTIFICATE": str(other), "HEARTH_TLS_KEY": str(other)}
    code, _, states = examine(server, **env)
    assert code == 1
    assert states["server"] == states["certificate"] == ["trouble"]
