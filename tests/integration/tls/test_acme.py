"""Certificates from a real test CA: both challenges, renewals, failures and alerts."""

import asyncio
import json
import socket
import ssl
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import timedelta
from pathlib import Path

import aiohttp
import pytest
from cryptography import x509

from hearth.net.rest.trust_page import CA_FILE
from hearth.net.tls import x509_util
from hearth.net.tls.challenges import ALPN_PROTOCOL, TLS_ALPN_01, AcmeChallenge, ChallengeResponder
from hearth.net.tls.renewal import read_failure
from tests.support.harness import WAIT_TIMEOUT_S, Server, reserve_port, wait_until
from tests.support.integration.maintenance import change_settings, run_task, setting_errors
from tests.support.integration.tls import NAME, careless, ending_in, store
from tests.support.services import pebble as pebbles
from tests.support.services.pebble import Pebble
from tests.support.variants import variants


@pytest.fixture(scope="module")
def pebble(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Pebble]:
    with pebbles.run_pebble(tmp_path_factory.mktemp("pebble")) as running:
        yield running


@contextmanager
def serving(data: Path, pebble: Pebble, port: int = 0, **env: str) -> Iterator[Server]:
    """Run a server with `names`. By default, it has the port to which the authority connects."""
    env = {"HEARTH_TLS_NAMES": NAME} | pebble.env | env
    server = Server(data, port=port or pebble.https_port, **env).start()
    try:
        yield server
    finally:
        assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()


def shown(server: Server, trust: ssl.SSLContext | None, name: str = NAME) -> x509.Certificate:
    """Return the certificate that a new visitor gets. Without `trust`, it is not verified."""
    with (
        socket.create_connection(("127.0.0.1", server.port), WAIT_TIMEOUT_S) as plain,
        (trust or careless()).wrap_socket(plain, server_hostname=name) as sock,
    ):
        return x509.load_der_x509_certificate(sock.getpeercert(binary_form=True) or b"")


def alerts(server: Server) -> list[str]:
    return [line for line in server.log.read_text().splitlines() if "alert key=certificate" in line]


def test_port_443_is_enough_and_a_restart_keeps_the_certificate(
    tmp_path: Path, pebble: Pebble
) -> None:
    data = tmp_path / "data"
    store(data, ending_in(-7, pebble.directory))  # The server was off for a long time.
    with serving(data, pebble) as server:
        first = shown(server, pebble.trust())
        link = server.admin_call("create_claim_link")["link"]
        assert link.startswith(f"https://{NAME}:{server.port}/")
    with serving(data, pebble) as server:
        assert shown(server, pebble.trust()) == first
    assert server.log.read_text().count("certificate issued challenge=tls-alpn-01") == 1
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in (data / "tls").iterdir()}
    assert modes == {"server.pem": 0o600, "account.key": 0o600}
    with serving(data, pebble, HEARTH_TLS_NAMES=f"{NAME},WWW.example.org") as server:
        assert shown(server, pebble.trust(), "www.example.org") != first


async def test_port_80_is_enough_and_sends_visitors_to_https(
    tmp_path: Path, pebble: Pebble
) -> None:
    plain = f"127.0.0.1:{pebble.http_port}"
    extra = {"HEARTH_TLS_REDIRECT": plain, "HEARTH_TLS_NAMES": "127.0.0.1"}
    with serving(
        tmp_path / "data", pebble, reserve_port(), HEARTH_TLS_ISSUER="acme", **extra
    ) as server:
        assert x509_util.certificate_hosts(shown(server, pebble.trust(), "127.0.0.1")) == [
            "127.0.0.1"
        ]
        assert "certificate issued challenge=http-01" in server.log.read_text()
        async with aiohttp.ClientSession(f"http://{plain}") as http:
            for path in ("/invite/abc?x=%0A", "/api/v10/gateway", "/metrics", "/trust", "/setup"):
                async with http.get(path, allow_redirects=False, headers={"Host": "x"}) as reply:
                    assert reply.headers["Location"] == server.url + path
            async with http.post("/api/v10/auth/login", allow_redirects=False) as reply:
                assert reply.status == 400
            async with http.get("/.well-known/acme-challenge/unknown") as reply:
                assert reply.status == 404


@pytest.mark.parametrize("workers", variants(1, 2))
async def test_a_renewal_disturbs_no_visitor(tmp_path: Path, workers: int) -> None:
    with (
        pebbles.run_pebble(tmp_path / "pebble", valid_s=4) as pebble,
        serving(tmp_path / "data", pebble, HEARTH_SERVER_WORKERS=str(workers)) as server,
    ):
        await wait_until(lambda: server.log.read_text().count("certificate reloaded") >= workers)
        async with (
            aiohttp.ClientSession() as http,
            http.ws_connect(f"{server.url}/gateway?v=10", ssl=False) as gateway,
        ):
            assert (await gateway.receive_json())["op"] == 10
            first = shown(server, None)
            while shown(server, None).not_valid_after_utc <= first.not_valid_after_utc:  # noqa: ASYNC110
                await asyncio.sleep(0.05)
            await gateway.send_json({"op": 1, "d": None})
            assert (await gateway.receive_json())["op"] == 11
        assert alerts(server) == []


def test_every_worker_answers_a_challenge_that_comes_in_pieces(
    tmp_path: Path, pebble: Pebble
) -> None:
    data, authority = tmp_path / "data", careless()
    authority.set_alpn_protocols([ALPN_PROTOCOL])
    store(data, ending_in(80, pebble.directory))
    with serving(data, pebble, HEARTH_SERVER_WORKERS="2") as server:
        ChallengeResponder(data).publish(AcmeChallenge(TLS_ALPN_01, NAME, "token", "answer"))
        for _ in range(12):
            coming, going = ssl.MemoryBIO(), ssl.MemoryBIO()
            client = authority.wrap_bio(coming, going)
            with socket.create_connection(("127.0.0.1", server.port), WAIT_TIMEOUT_S) as sock:
                with suppress(ssl.SSLWantReadError):
                    client.do_handshake()
                sock.sendall(going.read(20))
                assert shown(server, None).serial_number == 7  # Other visitors notice nothing.
                sock.sendall(going.read())
                while not going.pending:
                    coming.write(sock.recv(1 << 16) or b"closed")
                    with suppress(ssl.SSLWantReadError):
                        client.do_handshake()
            assert client.selected_alpn_protocol() == ALPN_PROTOCOL


async def test_a_failed_renewal_waits_and_alerts_near_the_end(
    tmp_path: Path, pebble: Pebble
) -> None:
    data, unreached = tmp_path / "data", reserve_port()
    for days, count in ((20, 0), (13, 1)):
        store(data, ending_in(days, pebble.directory))
        (data / "tls" / "failure.json").unlink(missing_ok=True)
        with serving(data, pebble, unreached) as server:
            await wait_until(lambda: server.log.read_text().count("retry_s=1200") > count)  # noqa: B023
            await wait_until(lambda: len(alerts(server)) >= count)  # noqa: B023
            assert shown(server, None).serial_number == 7
        assert len(alerts(server)) == count
    assert "Its renewal has failed. Check that chat.example.org resolves to" in alerts(server)[0]
    failure = read_failure(data)
    assert failure is not None
    assert "could not verify this server" in failure.text
    # The operator repairs the port, and restarts the server some minutes later.
    file = data / "tls" / "failure.json"
    file.write_text(json.dumps(json.loads(file.read_text()) | {"wall": failure.wall - 300}))
    with serving(data, pebble) as server:
        await wait_until(lambda: "alert cleared key=certificate" in server.log.read_text())
        assert shown(server, pebble.trust()).serial_number != 7
    assert read_failure(data) is None


async def test_a_failure_ends_when_the_former_names_return(tmp_path: Path, pebble: Pebble) -> None:
    data = tmp_path / "data"
    store(data, ending_in(80, pebble.directory))
    with serving(data, pebble, reserve_port(), HEARTH_TLS_NAMES="wrong.example.org"):
        await wait_until(lambda: read_failure(data))
    with serving(data, pebble) as server:
        await wait_until(lambda: read_failure(data) is None)
        assert shown(server, None).serial_number == 7


async def test_a_certificate_from_files_alerts_until_it_is_renewed(tmp_path: Path) -> None:
    file = tmp_path / "both.pem"
    file.write_bytes(ending_in(13))
    files = {"HEARTH_TLS_CERTIFICATE": str(file), "HEARTH_TLS_KEY": str(file)}
    server = Server(tmp_path / "data", **files).start()
    await wait_until(lambda: alerts(server))
    assert f"Renew {file}." in alerts(server)[0]
    file.write_bytes(ending_in(15))
    await wait_until(lambda: "alert cleared key=certificate" in server.log.read_text())
    assert server.stop() == 0


async def test_profiles_and_the_wish_for_an_early_renewal(tmp_path: Path) -> None:
    data, address = (
        tmp_path / "data",
        {"HEARTH_TLS_NAMES": "127.0.0.1", "HEARTH_TLS_ISSUER": "acme"},
    )
    with pebbles.run_pebble(tmp_path / "pebble", newer=True) as pebble:
        with serving(data, pebble, **address) as server:
            first = shown(server, pebble.trust(), "127.0.0.1")
        assert first.not_valid_after_utc - first.not_valid_before_utc <= timedelta(days=6)
        past = {"start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z"}
        wish = {
            "Certificate": x509_util.certificate_pem(first).decode(),
            "ARIResponse": json.dumps({"suggestedWindow": past}),
        }
        pebble.manage("/set-renewal-info/", wish)
        with serving(data, pebble, **address) as server:
            await wait_until(lambda: shown(server, pebble.trust(), "127.0.0.1") != first)
        assert "is a replacement of" in pebble.log.read_text()


async def test_the_console_renews_before_the_time_but_not_twice(
    tmp_path: Path, pebble: Pebble
) -> None:
    store(tmp_path / "data", ending_in(80, pebble.directory))
    with serving(tmp_path / "data", pebble) as server:
        state = server.admin_call("show_server")["machine"]["certificate"]
        assert (state["source"], state["names"]) == ("acme", [NAME])
        assert (await run_task(server, "renew"))[0]["state"] == "ok"
        renewed = shown(server, pebble.trust())
        assert server.admin_call("show_server")["machine"]["certificate"] != state
        assert "less than a day old" in (await run_task(server, "renew"))[0]["text"]
        assert shown(server, pebble.trust()) == renewed


@pytest.mark.parametrize("workers", variants("1", "2"))
async def test_the_own_authority_follows_more_names_at_once(tmp_path: Path, workers: str) -> None:
    env = {"HEARTH_TLS_NAMES": "127.0.0.1", "HEARTH_SERVER_WORKERS": workers}
    server = Server(tmp_path / "data", port=reserve_port(), **env).start()
    try:
        trust = ssl.create_default_context(cafile=server.data / CA_FILE)

        def has(*hosts: str) -> bool:
            found = (shown(server, trust, "127.0.0.1") for _ in range(8))
            return all({*x509_util.certificate_hosts(item)} == {*hosts} for item in found)

        for wrong in ("example.org", "203.0.113.7", "no name.lan"):
            assert ".lan" in setting_errors(server, {"tls.more_names": [wrong]})["tls.more_names"]
        change_settings(server, {"tls.more_names": ["first.lan"]})
        change_settings(server, {"tls.more_names": ["Hearth.LAN", "127.0.0.2", "127.0.0.1"]})
        await wait_until(lambda: has("127.0.0.1", "hearth.lan", "127.0.0.2"))
        assert shown(server, trust, "hearth.lan")
        change_settings(server, {"tls.more_names": None})
        await wait_until(lambda: has("127.0.0.1"))
    finally:
        assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()
