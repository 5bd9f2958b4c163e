"""A server heals once the clock is right, or another cause of a failure is gone."""

import socket
import ssl
import time
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path

import aiohttp
import pytest
from cryptography import x509

from hearth.config.derived import ISSUED_CERT_FILE
from hearth.core.users.default_avatars import default_avatar
from hearth.net.rest.trust_page import CA_FILE
from hearth.net.tls import local_ca
from hearth.net.tls.local_ca import LocalCa
from hearth.net.tls.renewal import read_failure
from hearth.net.tls.validity import Validity
from hearth.server.tls.renewal import POLL_INTERVAL_S
from tests.support.harness import WAIT_TIMEOUT_S, reserve_port, wait_until
from tests.support.integration.tls import NAME, ending_in, store
from tests.support.simulated_time import SimulatedServer

HOST = "chat.lan"
DAY_S = 86_400
YEAR_S = 365 * DAY_S
UNSET = 60.0
"""The time of a machine without a battery, a minute after its boot."""


@asynccontextmanager
async def booted(data: Path, wall: float, **env: str) -> AsyncGenerator[SimulatedServer]:
    env = env or {"HEARTH_TLS_NAMES": HOST}
    server = SimulatedServer(data, **env).boot(wall)
    try:
        yield server
    finally:
        assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()


async def correct_clock(server: SimulatedServer) -> None:
    """Set the right time, and let one poll of the renewal pass."""
    await server.set_clock(time.time() - POLL_INTERVAL_S)
    await server.run_until(time.time() + 1)


def visit(server: SimulatedServer, root: str) -> x509.Certificate:
    """Return the certificate that a device with this root gets. Raises an error if it's invalid."""
    trust = ssl.create_default_context(cadata=root)
    with (
        socket.create_connection(("127.0.0.1", server.port), WAIT_TIMEOUT_S) as plain,
        trust.wrap_socket(plain, server_hostname=HOST) as sock,
    ):
        return x509.load_der_x509_certificate(sock.getpeercert(binary_form=True) or b"")


def get_alert(server: SimulatedServer) -> str:
    alerts = server.admin_call("list_alerts")["alerts"]
    return "".join(alert["text"] for alert in alerts if alert["key"] == "certificate")


def write_root(data: Path, begin: float, monkeypatch: pytest.MonkeyPatch) -> str:
    """Store a CA that is valid for 20 years from `begin`, as earlier versions dated it."""
    monkeypatch.setattr(local_ca, "root_validity", lambda: Validity(begin, begin + 20 * YEAR_S))
    data.mkdir(mode=0o700, exist_ok=True)
    LocalCa.create(data / CA_FILE, HOST)
    return (data / CA_FILE).read_text()


@pytest.mark.parametrize("years", [-57, -1, 10], ids=["1970", "behind", "ahead"])
async def test_a_ca_from_a_first_boot_with_a_wrong_clock_works(tmp_path: Path, years: int) -> None:
    wall = UNSET if years == -57 else time.time() + years * YEAR_S
    async with booted(tmp_path / "data", wall) as server:
        root = (server.data / CA_FILE).read_text()
        await correct_clock(server)
        assert visit(server, root).not_valid_after_utc.timestamp() > time.time() + 100 * DAY_S
        assert (server.data / CA_FILE).read_text() == root


async def test_devices_keep_their_trust_through_boots_with_wrong_clocks(tmp_path: Path) -> None:
    data = tmp_path / "data"
    async with booted(data, time.time()) as server:
        root = (data / CA_FILE).read_text()
        first = visit(server, root)
    async with booted(data, UNSET) as server:
        await server.run_until(UNSET + DAY_S)
        assert visit(server, root) == first
        assert not get_alert(server)
    for years in (10, 40):  # The second is beyond the end of the CA.
        async with booted(data, time.time() + years * YEAR_S):
            pass
        async with booted(data, time.time()) as server:
            assert visit(server, root) != first
            assert not get_alert(server)


async def test_a_certificate_that_expired_while_the_server_was_off_is_renewed(
    tmp_path: Path,
) -> None:
    data = tmp_path / "data"
    async with booted(data, time.time()):
        root = (data / CA_FILE).read_text()
    later = time.time() + 1.2 * YEAR_S
    async with booted(data, later):
        renewed = x509.load_pem_x509_certificate((data / ISSUED_CERT_FILE).read_bytes())
    assert Validity.of(renewed).describe_problem(later) is None
    assert (data / CA_FILE).read_text() == root


@pytest.mark.parametrize("years", [-50, 10])
async def test_a_misdated_ca_of_an_earlier_version_is_renewed_with_its_key(
    tmp_path: Path, years: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    data = tmp_path / "data"
    old = write_root(data, time.time() + years * YEAR_S, monkeypatch)
    async with booted(data, time.time()) as server:
        root = (data / CA_FILE).read_text()
        leaf = visit(server, root)
    before, after = (x509.load_pem_x509_certificate(pem.encode()) for pem in (old, root))
    leaf.verify_directly_issued_by(before)
    assert list(after.extensions) == list(before.extensions)


async def test_an_expired_ca_of_the_operator_alerts_until_it_is_replaced(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    data = tmp_path / "data"
    monkeypatch.setattr(local_ca, "_TITLE_PREFIX", "Home CA of ")
    expired = write_root(data, time.time() - 21 * YEAR_S, monkeypatch)
    async with booted(data, time.time()) as server:
        await wait_until(lambda: get_alert(server))
        assert (data / CA_FILE).read_text() == expired
        root = write_root(data, time.time() - YEAR_S, monkeypatch)
        await server.run_until(time.time() + 120)
        assert visit(server, root)
        assert not get_alert(server)


async def test_a_public_ca_is_asked_again_once_the_clock_is_set(tmp_path: Path) -> None:
    """Under a wrong clock, every order fails: the CA's own certificate looks invalid."""
    data = tmp_path / "data"
    directory = f"https://127.0.0.1:{reserve_port()}/dir"
    env = {"HEARTH_TLS_NAMES": NAME, "HEARTH_TLS_ACME_DIRECTORY": directory}

    def failures() -> int:
        failure = read_failure(data)
        return 0 if failure is None else failure.count

    async with booted(data, UNSET, **env) as server:
        for count in range(1, 5):
            await wait_until(lambda: failures() == count)  # noqa: B023
            await server.run_until(count * DAY_S)
        await wait_until(lambda: failures() == 5)
        await correct_clock(server)
        await wait_until(lambda: failures() == 6)

    # A certificate from this CA has the right dates, even if they are ahead of the server's clock.
    store(data, ending_in(89, directory))
    async with booted(data, time.time() - 30 * DAY_S, **env) as server:
        await wait_until(lambda: failures() == 0)
        await server.set_clock(time.time() + 10 * YEAR_S)
        await server.run_until(time.time() + 10 * YEAR_S + 2 * POLL_INTERVAL_S)
        await wait_until(lambda: "expired" in get_alert(server))
        await correct_clock(server)
        assert (failures(), get_alert(server)) == (0, "")


async def test_a_postdated_file_alerts_only_under_a_set_clock(tmp_path: Path) -> None:
    file = tmp_path / "both.pem"
    file.write_bytes(ending_in(3650))
    env = {"HEARTH_TLS_CERTIFICATE": str(file), "HEARTH_TLS_KEY": str(file)}
    async with booted(tmp_path / "data", UNSET, **env) as server:
        await server.run_until(UNSET + 60)
        assert not get_alert(server)
        await correct_clock(server)
        assert "is not valid until" in get_alert(server)
        file.write_bytes(ending_in(89))
        for seconds in (60, 120):
            await server.run_until(time.time() + seconds)
        assert not get_alert(server)


async def test_the_redirect_port_is_opened_once_it_is_free(tmp_path: Path) -> None:
    port = reserve_port()
    env = {"HEARTH_TLS_NAMES": HOST, "HEARTH_TLS_REDIRECT": f"127.0.0.1:{port}"}
    with socket.create_server(("127.0.0.1", port)) as other_program:
        async with booted(tmp_path / "data", time.time(), **env) as server:
            await server.run_until(time.time() + 60)
            other_program.close()
            await server.run_until(time.time() + 120)
            socket.create_connection(("127.0.0.1", port)).close()
    assert server.log.read_text().count("could not listen") == 1


async def test_an_icon_that_was_missing_is_loaded_later(tmp_path: Path) -> None:
    icon = tmp_path / "icon.png"
    async with booted(tmp_path / "data", time.time(), HEARTH_SERVER_ICON=str(icon)) as server:
        before = await read_page(server)
        icon.write_bytes(default_avatar(0))
        await server.run_until(time.time() + 60)
        assert await read_page(server) != before
    assert server.log.read_text().count("server.icon ignored") == 1


async def read_page(server: SimulatedServer) -> str:
    async with aiohttp.ClientSession() as http, http.get(server.url) as response:
        return await response.text()
