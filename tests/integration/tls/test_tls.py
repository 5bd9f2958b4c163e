"""TLS without a proxy: https and wss, own certificates, and new certificates without a restart."""

import json
import os
import shutil
import socket
import ssl
import stat
import subprocess
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from tests.support.cli import hearth
from tests.support.harness import PASSWORD, Server, wait_until
from tests.support.requirements import require_chown


def cert(data: Path, *words: str) -> dict[str, Any]:
    """Run `hearth admin cert`."""
    done = hearth("admin", "--data", data, "cert", "--json", *words)
    assert (done.returncode, done.stderr) == (0, "")
    return json.loads(done.stdout)


def trusting(data: Path) -> ssl.SSLContext:
    """Return a client's TLS context that trusts the authority, with the strict checks of newer
    Pythons.
    """
    context = ssl.create_default_context(cafile=str(data / "tls" / "ca.pem"))
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    return context


def serial(server: Server, trust: ssl.SSLContext, name: str = "localhost") -> str:
    """Return the serial number of the certificate that a new connection gets."""
    with (
        socket.create_connection(("127.0.0.1", server.port), 10) as plain,
        trust.wrap_socket(plain, server_hostname=name) as sock,
    ):
        found = sock.getpeercert()
        assert found is not None
        return str(found["serialNumber"])


@pytest.fixture(scope="module")
def secure(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """Start a server with TLS on its TCP address and plain HTTP on a Unix socket."""
    data = tmp_path_factory.mktemp("tls") / "data"
    created = cert(data, "--name", "chat.test")
    server = Server(
        data, HEARTH_TLS_CERTIFICATE=created["certificate"], HEARTH_TLS_KEY=created["key"]
    ).start()
    yield server
    assert server.stop() == 0


@pytest.fixture
async def http(secure: Server) -> AsyncIterator[aiohttp.ClientSession]:
    """Return a client that trusts the authority."""
    connector = aiohttp.TCPConnector(ssl=trusting(secure.data))
    async with aiohttp.ClientSession(connector=connector) as session:
        yield session


async def test_a_message_over_tls(secure: Server, http: aiohttp.ClientSession) -> None:
    assert secure.scheme == "https"
    url = f"https://localhost:{secure.port}"
    async with http.get(f"{url}/api/v10/gateway") as response:
        gateway_url = (await response.json())["url"]
    assert gateway_url == f"wss://localhost:{secure.port}/gateway"
    ann = secure.create_user("ann", PASSWORD)
    _, channel = secure.guild("Den", "ann")
    login = {"login": "ann", "password": PASSWORD}
    async with http.post(f"{url}/api/v10/auth/login", json=login) as response:
        token = (await response.json())["token"]
    async with http.ws_connect(f"{gateway_url}?v=10&encoding=json") as gateway:
        assert (await gateway.receive_json())["op"] == 10
        await gateway.send_json({"op": 2, "d": {"token": token, "properties": {}}})
        assert (await gateway.receive_json())["t"] == "READY"
        async with http.post(
            f"{url}/api/v10/channels/{channel}/messages",
            json={"content": "x" * 2000},
            headers={"Authorization": ann.token},
        ) as response:
            assert response.status == 200
        while (told := await gateway.receive_json())["t"] != "MESSAGE_CREATE":
            pass
        assert told["d"]["content"] == "x" * 2000


def test_plain_http_and_old_tls_versions_are_rejected(secure: Server) -> None:
    with socket.create_connection(("127.0.0.1", secure.port), 10) as sock:
        sock.sendall(b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
        assert b"200" not in sock.recv(1000)
    old = trusting(secure.data)
    old.set_ciphers("DEFAULT:@SECLEVEL=0")
    with pytest.warns(DeprecationWarning, match="TLSv1_1"):
        old.minimum_version = old.maximum_version = ssl.TLSVersion.TLSv1_1
    with pytest.raises(ssl.SSLError):
        serial(secure, old)
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        trust = trusting(secure.data)
        trust.minimum_version = trust.maximum_version = version
        assert serial(secure, trust)
    assert serial(secure, trusting(secure.data), "chat.test")
    with pytest.raises(ssl.SSLCertVerificationError):
        serial(secure, trusting(secure.data), "other.test")


async def test_new_certificate_files_are_loaded(
    secure: Server, http: aiohttp.ClientSession
) -> None:
    trust = trusting(secure.data)
    folder = secure.data / "tls"
    first = serial(secure, trust)
    async with http.ws_connect(f"wss://localhost:{secure.port}/gateway?v=10") as gateway:
        assert (await gateway.receive_json())["op"] == 10
        cert(secure.data)
        while (second := serial(secure, trust)) == first:
            pass
        # An invalid file changes nothing, and is reported.
        good = (folder / "certificate.pem").read_bytes()
        for number, bad in enumerate((b"no certificate", (folder / "ca.pem").read_bytes()), 1):
            (folder / "certificate.pem").write_bytes(bad)
            while secure.log.read_text().count("certificate not taken") < number:
                assert serial(secure, trust) == second
            assert serial(secure, trust) == second
        (folder / "certificate.pem").write_bytes(good)
        # Existing connections stay open.
        await gateway.send_json({"op": 1, "d": None})
        assert (await gateway.receive_json())["op"] == 11
    assert secure.log.read_text().count("certificate not taken") == 2


def test_every_worker_resumes_a_tls_session(tmp_path: Path) -> None:
    created = cert(tmp_path)
    files = {"HEARTH_TLS_CERTIFICATE": created["certificate"], "HEARTH_TLS_KEY": created["key"]}
    server = Server(tmp_path, HEARTH_SERVER_WORKERS="2", **files).start()
    trust, session, resumed = trusting(tmp_path), None, 0
    for _ in range(21):
        with (
            socket.create_connection(("127.0.0.1", server.port), 10) as plain,
            trust.wrap_socket(plain, server_hostname="localhost", session=session) as sock,
        ):
            sock.sendall(b"GET /healthz HTTP/1.0\r\n\r\n")
            assert b" 200 " in sock.recv(1000)
            session, resumed = sock.session, resumed + sock.session_reused
    assert (server.stop(), resumed) == (0, 20)


WITH_WEEKS_IN_FILE = """
import pathlib, time, types
from hearth.cli import main
from hearth.net.tls import ticket_keys

def monotonic():
    return time.monotonic() + pathlib.Path(%r).stat().st_size * ticket_keys.ROTATION_INTERVAL_S

ticket_keys.time = types.SimpleNamespace(monotonic=monotonic)
main()
"""


async def test_all_workers_change_to_the_same_ticket_keys(tmp_path: Path) -> None:
    created, weeks = cert(tmp_path / "data"), tmp_path / "weeks"
    weeks.touch()
    files = {"HEARTH_TLS_CERTIFICATE": created["certificate"], "HEARTH_TLS_KEY": created["key"]}
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2", **files)
    server.program = WITH_WEEKS_IN_FILE % str(weeks)
    server.start()

    def visit(trust: ssl.SSLContext, session: ssl.SSLSession | None = None) -> tuple[Any, Any]:
        with (
            socket.create_connection(("127.0.0.1", server.port), 10) as plain,
            trust.wrap_socket(plain, server_hostname="localhost", session=session) as sock,
        ):
            sock.sendall(b"GET /healthz HTTP/1.0\r\n\r\n")
            assert b" 200 " in sock.recv(1000)
            return sock.session_reused, sock.session

    clients = [trusting(server.data), trusting(server.data)]
    clients[0].maximum_version = ssl.TLSVersion.TLSv1_2
    old = [visit(trust)[1] for trust in clients]
    assert all(visit(trust, session)[0] for trust, session in zip(clients, old, strict=True))
    weeks.write_text("1")
    await wait_until(lambda: server.log.read_text().count("certificate reloaded") == 3)
    for trust, session in zip(clients, old, strict=True):
        assert not any(visit(trust, session)[0] for _ in range(12))
        _, fresh = visit(trust)
        assert all(visit(trust, fresh)[0] for _ in range(12))
    assert server.stop() == 0


def test_an_invalid_certificate_stops_the_start(tmp_path: Path) -> None:
    created = cert(tmp_path / "data")
    Path(created["ca"]).chmod(0o600)  # A readable key would add a warning.
    for key, word in ((tmp_path / "none.pem", "cannot be read"), (created["ca"], "cannot be used")):
        done = hearth(
            "serve", "--data", tmp_path / "data", "--listen", "127.0.0.1:0",
            HEARTH_TLS_CERTIFICATE=created["certificate"], HEARTH_TLS_KEY=str(key),
        )  # fmt: skip
        assert (done.returncode, done.stdout) == (1, "")
        assert word in done.stderr
        assert str(key) in done.stderr
        assert len(done.stderr.splitlines()) == 1


def test_a_new_certificate_has_the_same_authority(tmp_path: Path) -> None:
    data = tmp_path / "data"
    created = cert(data, "--name", "chat.test", "--name", "192.0.2.7", "--name", "web.1")
    assert "web.1" in created["names"]
    folder = data / "tls"
    assert {"localhost", "127.0.0.1", "::1", "chat.test", "192.0.2.7"} <= set(created["names"])
    files = {file.name: stat.S_IMODE(file.stat().st_mode) for file in folder.iterdir()}
    assert files == {"ca.pem": 0o644, "ca.key": 0o600, "certificate.pem": 0o644, "key.pem": 0o600}
    assert stat.S_IMODE(data.stat().st_mode) == stat.S_IMODE(folder.stat().st_mode) == 0o700
    before = {file.name: file.read_bytes() for file in folder.iterdir()}
    output = hearth("admin", "--data", data, "cert")
    assert "The existing authority" in output.stdout
    assert str(folder / "ca.pem") in output.stdout
    after = {file.name: file.read_bytes() for file in folder.iterdir()}
    assert {name for name in before if before[name] != after[name]} == {
        "certificate.pem",
        "key.pem",
    }


@pytest.mark.skipif(not shutil.which("openssl"), reason="openssl is missing")
@pytest.mark.parametrize(
    ("kind", "more"),
    [
        (
            "rsa:2048",
            "-nodes -addext subjectKeyIdentifier=0a0b -addext authorityKeyIdentifier=none",
        ),
        ("ed25519", "-passout pass:sesame"),
    ],
)
def test_an_authority_of_the_operator_signs(tmp_path: Path, kind: str, more: str) -> None:
    def openssl(words: str) -> None:
        subprocess.run(["openssl", *words.split()], cwd=folder, check=True, capture_output=True)

    (folder := tmp_path / "tls").mkdir()
    openssl(f"req -x509 -newkey {kind} {more} -subj /CN=Club -keyout ca.key -out ca.pem")
    if "pass" in more:
        done = hearth("admin", "--data", tmp_path, "cert", stdin="wrong\n")
        assert (done.returncode, "is wrong or missing" in done.stderr) == (1, True)
    done = hearth("admin", "--data", tmp_path, "cert", stdin="sesame\n")
    assert "The existing authority" in done.stdout, done.stderr
    openssl("verify -CAfile ca.pem -verify_hostname localhost certificate.pem")


def test_certificates_created_by_root_belong_to_the_server(tmp_path: Path) -> None:
    require_chown(4711, 4712)
    data = tmp_path / "data"
    data.mkdir()
    os.chown(data, 4711, 4712)
    cert(data)
    for path in (data / "tls", *(data / "tls").iterdir()):
        assert (path.stat().st_uid, path.stat().st_gid) == (4711, 4712)


@pytest.mark.parametrize("name", ["a b", "", "x,DNS:evil", "-\n[x]", "a..b"])
def test_invalid_certificate_names_are_rejected(tmp_path: Path, name: str) -> None:
    done = hearth("admin", "--data", tmp_path / "data", "cert", "--name", name)
    assert done.returncode == 1
    assert "neither a host name nor an address" in done.stderr
    assert not (tmp_path / "data").exists()


def test_a_later_call_can_name_any_host(tmp_path: Path) -> None:
    cert(tmp_path, "--name", "chat.test")
    trust = trusting(tmp_path)
    created = cert(tmp_path, "--name", "example.org", "--name", "203.0.113.7")
    files = {"HEARTH_TLS_CERTIFICATE": created["certificate"], "HEARTH_TLS_KEY": created["key"]}
    server = Server(tmp_path, **files).start()
    assert serial(server, trust, "example.org") == serial(server, trust, "203.0.113.7")
    assert server.stop() == 0
