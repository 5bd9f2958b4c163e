"""TURN relays with coturn: the findings of `hearth doctor voice`, and the credentials of guests."""

import asyncio
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import requests

from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.turn import check_relays, probe_relays
from hearth.config import Config, VoiceConfig
from hearth.core.voice.ports import MediaRoute
from hearth.net.voice.turn import CREDENTIAL_TTL_S, PROBE_TTL_S, TurnCredentials
from hearth.sfu.transport.turn_probe import probe_turn
from tests.support.harness import Server
from tests.support.integration.voice import examine
from tests.support.services.coturn import COTURN, SECRET, coturn, free_port

pytestmark = [
    pytest.mark.skipif(COTURN is None, reason="coturn is not installed"),
]


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    """Start a server with configured relays, which need not exist."""
    extra = {"HEARTH_VOICE_TURN": "turn:127.0.0.1", "HEARTH_VOICE_TURN_SECRET": SECRET}
    running = Server(tmp_path / "data", **extra).start()
    yield running
    assert running.stop() == 0


def told(server: Server) -> dict[str, Any]:
    """Return the data with which a guest tests the connection."""
    response = requests.post(f"{server.url}/api/v10/voice/check", timeout=30)
    assert response.status_code == 200
    return response.json()


def ways(server: Server) -> list[MediaRoute]:
    """Return the routes to the server's media."""
    return [MediaRoute(**route) for route in told(server)["routes"]]


def found(
    routes: list[MediaRoute], *urls: str, secret: str = SECRET, wall: float = 0.0
) -> list[Finding]:
    """Return the doctor's findings about relays."""
    config = Config(voice=VoiceConfig(turn=urls, turn_secret=secret))
    tried = probe_relays(config, routes, wall or time.time())
    return check_relays(tried, routes, {"127.0.0.1"})


@pytest.fixture
def certificate(tmp_path: Path) -> tuple[Path, Path]:
    """Create an untrusted certificate for localhost, and its key."""
    openssl = shutil.which("openssl")
    if openssl is None:
        pytest.skip("the openssl command is not installed")
    created = tmp_path / "cert.pem", tmp_path / "key.pem"
    command = (
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2"
        " -subj /CN=localhost -addext subjectAltName=DNS:localhost"
    )
    args = [openssl, *command.split(), "-out", str(created[0]), "-keyout", str(created[1])]
    subprocess.run(args, check=True, capture_output=True)
    return created


def test_the_doctor_tests_relays_and_reports_errors(
    server: Server, tmp_path: Path, certificate: tuple[Path, Path]
) -> None:
    safe = free_port()
    with coturn(tmp_path, tls=(*certificate, safe)) as port:
        near = f"turn:127.0.0.1:{port}"
        tls = f"turns:localhost:{safe}"
        code, value, states = examine(
            server,
            HEARTH_VOICE_TURN=f"{near}, {near}?transport=tcp, {tls}",
            HEARTH_VOICE_TURN_SECRET=SECRET,
            SSL_CERT_FILE=str(certificate[0]),
        )
        assert states["relay"] == ["ok"] * 3, value
        assert code == 0
        routes = ways(server)
        (untrusted,) = found(routes, tls)
        assert "has no trusted certificate" in untrusted.text
        (refused,) = found(routes, near, secret="another")
        assert "its secret is different" in refused.text
        (late,) = found(routes, near, wall=time.time() - CREDENTIAL_TTL_S - 120)
        assert "its clock is ahead" in late.text
        # The media server answers only checks with the right password.
        strangers = [route._replace(password="0" * 32) for route in routes]
        (lost,) = found(strangers, near)
        assert "no packet comes back" in lost.text
        assert {item.state for item in (untrusted, refused, late, lost)} == {"trouble"}
    (gone,) = found(routes, f"{near}?transport=tcp")
    assert gone.state == "trouble"
    assert "is unreachable from here" in gone.text


@pytest.mark.parametrize(
    ("pattern", "instead", "text"),
    [
        (
            "allowed-peer-ip=.*",
            "allowed-peer-ip=127.0.0.9",
            "is not allowed to reach Hearth's media",
        ),
        ("denied-peer-ip=.*", "", "relays to other addresses"),
    ],
)
def test_open_access_through_a_relay_is_reported(
    server: Server, tmp_path: Path, pattern: str, instead: str, text: str
) -> None:
    with coturn(tmp_path, [(pattern, instead)]) as port:
        *others, last = found(ways(server), f"turn:127.0.0.1:{port}")
    assert text in last.text
    assert last.state == "trouble"
    assert [other.state for other in others] == (["ok"] if not instead else [])


def test_relay_limits_count_per_user(server: Server, tmp_path: Path) -> None:
    """The time in the username does not matter: guests share one name, and take no user's share."""
    # No answer comes back for these requests, so that each one uses its share for a while.
    routes = [route._replace(password="0" * 32) for route in ways(server)]
    with coturn(tmp_path, [("user-quota=.*", "user-quota=1")]) as port:
        url = f"turn:127.0.0.1:{port}"
        turn = TurnCredentials([url], SECRET)

        async def gone_by(who: str, later_s: int) -> str:
            (name,) = turn.servers(who, time.time() + later_s)
            return (await probe_turn(url, name, routes)).state

        async def together() -> list[str]:
            users = [("guest", 0), ("guest", 1), ("guest", 2), ("7", 3)]
            return await asyncio.gather(*(gone_by(*user) for user in users))

        *guests, member = asyncio.run(together())
    assert sorted(guests) == ["lost", "odd", "odd"]
    assert member == "lost"


def test_guests_share_one_username_that_expires_within_minutes(server: Server) -> None:
    (relays,) = told(server)["ice_servers"]
    until, _, who = relays["username"].partition(":")
    assert who == "guest"
    assert 0 < int(until) - time.time() <= PROBE_TTL_S
    assert relays["urls"] == ["turn:127.0.0.1"]
