"""The setup page of a new server: its link, its choices, and the servers that never have it."""

import asyncio
import plistlib
import socket
import sqlite3
import ssl
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import aiohttp
import pytest

from hearth.net.rest.trust_page import CA_FILE
from tests.support.cli import hearth
from tests.support.harness import PASSWORD, Server, reserve_port, wait_until
from tests.support.setup_server import SetupServer, setup_links

OUTSIDE = "127.0.0.2"
"""Stands for the address that other machines can reach."""

UPGRADE = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "A" * 22 + "==",
}


@pytest.fixture
def new(tmp_path: Path) -> Iterator[SetupServer]:
    server = SetupServer(tmp_path / "data", host=OUTSIDE)
    yield server
    if server.process is not None:
        assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()


def is_open(port: int, host: str = OUTSIDE) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0


async def test_other_machines_reach_only_the_page_and_need_the_link(new: SetupServer) -> None:
    new.start()
    assert new.ready == f"ready http://127.0.0.1:{new.port}"
    page, _, code = new.link.partition("#")
    assert page == f"http://{OUTSIDE}:{new.port}/setup"
    assert f"http://127.0.0.1:{new.port}/#claim={code}" in new.log.read_text()
    for wrong in ("", code[:-1], "ä"):
        assert (await new.ask(code=wrong, way="home", host=OUTSIDE)).body == {"problem": "link"}
    async with aiohttp.ClientSession(f"http://{OUTSIDE}:{new.port}") as http:
        for method in ("GET", "HEAD"):
            for path in ("/", "/healthz"):
                async with http.request(method, path, headers={"Host": "probe"}) as reply:
                    assert (reply.status, reply.history) == (200, ())
                    assert code not in await reply.text()
        for path in ("/api/v10/gateway", "/gateway", "/metrics", "/login", "/trust"):
            async with http.get(path) as reply:
                assert reply.status == 404
        body = {"username": "ann", "password": PASSWORD, "claim": code}
        async with http.post("/api/v10/auth/register", json=body) as reply:
            assert reply.status == 400
        for data in (b"", b"[]", b'{"code": 1}', b'{"code": "\xff"}', b'{"x":' + b"[" * 100_000):
            async with http.post("/setup", data=data) as reply:
                assert reply.status == 400
    for way, host in (
        ("domain", "chat.example.org;\nx"),
        ("domain", "203.0.113.7"),
        ("proxy", 'a"b.org'),
        ("address", "chat.example.org"),
        ("home", "example.org"),
        ("home", "203.0.113.7"),
    ):
        assert (await new.ask(way=way, host=host)).body == {"problem": way}
    with socket.create_server((OUTSIDE, new.https_port)):
        assert (await new.ask(way="domain", host="chat.example.org")).body == {"problem": "port"}
    assert (await new.ask()).body["chosen"] is None
    assert not (new.data / "tls").exists()

    # An unfinished setup continues after a crash, with a new link.
    new.kill()
    new.start()
    assert (await new.ask(code=code)).status == 403
    assert (await new.ask()).status == 200

    # An expired code is replaced, so that the page and the health check stay up.
    expired = new.link
    with closing(sqlite3.connect(new.data / "metadata.db", timeout=30)) as database, database:
        database.execute("UPDATE links SET expires_at_ms = 1")
    await wait_until(lambda: new.link != expired)
    assert (await new.ask()).status == 200

    # The first account ends it for good.
    new.create_user("ann")
    await wait_until(lambda: not is_open(new.port))
    assert (await new_request(new, "127.0.0.1")) == 404
    assert not (new.data / "setup.pending").exists()


async def new_request(server: SetupServer, host: str) -> int:
    """Return the status of a valid request of the page to another address of the server."""
    body = {"code": server.link.partition("#")[2]}
    async with (
        aiohttp.ClientSession() as http,
        http.post(f"http://{host}:{server.port}/setup", json=body) as reply,
    ):
        return reply.status


def test_an_account_from_the_command_line_ends_the_setup_of_a_stopped_server(
    new: SetupServer,
) -> None:
    assert new.start().stop() == 0
    args = ("admin", "--data", new.data, "user", "create", "ann", "--password-stdin")
    assert hearth(*args, stdin=PASSWORD).returncode == 0
    assert new.start().ready == f"ready http://127.0.0.1:{new.port}"
    assert not is_open(new.port)
    assert len(setup_links(new.log.read_text())) == 1


def test_an_address_in_the_settings_turns_the_page_off(new: SetupServer) -> None:
    new.words = ("--listen", f"127.0.0.1:{new.port}")
    new.start()
    assert not is_open(new.port)
    assert setup_links(new.log.read_text()) == []


async def test_a_local_network_is_applied_and_kept(new: SetupServer) -> None:
    new.start()
    failed = await new.choose("domain", "https://Chat.Example.org/")
    assert (failed["host"], failed["state"]) == ("chat.example.org", "failed")
    assert "cannot be reached" in failed["reason"]
    chosen = await new.choose("home", OUTSIDE)
    assert chosen["url"] == f"http://{OUTSIDE}:{new.http_port}/trust"
    async with aiohttp.ClientSession() as http:
        async with http.get(f"{chosen['url']}/hearth.crt") as reply:
            root = await reply.read()
        async with http.get(f"{chosen['url']}/hearth.mobileconfig") as reply:
            assert plistlib.loads(await reply.read())["PayloadContent"][0]["PayloadContent"] == root
        async with http.get(f"{chosen['url']}/facts") as reply:
            facts = await reply.json()
        assert f"fingerprint={facts['fingerprint']}" in new.log.read_text()
        trust = ssl.create_default_context(cadata=root)
        trust.verify_flags |= ssl.VERIFY_X509_STRICT
        body = {"username": "ann", "password": PASSWORD, "claim": new.link.partition("#")[2]}
        url = f"{facts['origin']}/api/v10/auth/register"
        async with http.post(url, json=body, ssl=trust) as reply:
            assert reply.status == 200
    await wait_until(lambda: not is_open(new.setup_port))
    assert await asyncio.to_thread(new.stop) == 0

    new.env["HEARTH_SERVER_WORKERS"] = "2"
    assert new.start().ready == f"ready https://{OUTSIDE}:{new.https_port}"
    assert not is_open(new.setup_port)
    async with (
        aiohttp.ClientSession() as http,
        http.get(f"{facts['origin']}/trust/facts", ssl=trust) as reply,
    ):
        assert await reply.json() == facts
    assert await asyncio.to_thread(new.stop) == 0

    # An address of the operator replaces the whole choice.
    plain = Server(new.data, port=reserve_port()).start()
    assert (plain.scheme, is_open(new.https_port), is_open(new.http_port)) == ("http", False, False)
    assert plain.stop() == 0


async def test_other_workers_start_when_the_setup_has_ended(new: SetupServer) -> None:
    new.env["HEARTH_SERVER_WORKERS"] = "2"
    assert new.start().ready == f"ready http://127.0.0.1:{new.port}"
    assert (await new.choose("proxy", "chat.example.org"))["state"] == "ready"
    # The port is published under another number, so it takes HTTPS too. A typo can be corrected.
    for host in ("127.0.0.3", OUTSIDE):
        chosen = await new.choose("home", host, origin=f"http://{OUTSIDE}:81")
        assert (chosen["state"], chosen["url"]) == ("ready", f"http://{host}:81/trust")
    assert len(setup_links(new.log.read_text())) == 1
    assert "ready worker=1" not in new.log.read_text()
    new.create_user("ann")
    await wait_until(lambda: "ready worker=1" in new.log.read_text())
    assert not is_open(new.https_port)
    trust = ssl.create_default_context(cafile=new.data / CA_FILE)
    for _ in range(8):  # Each connection can reach another worker.
        async with aiohttp.ClientSession(headers={"X-Forwarded-Host": "forged.test"}) as http:
            async with http.get(
                f"https://{OUTSIDE}:{new.port}/api/v10/gateway", ssl=trust
            ) as reply:
                assert await reply.json() == {"url": f"wss://{OUTSIDE}:81/gateway"}
            for path, headers, status, location in (
                ("/gateway?v=10", UPGRADE, 302, f"https://{OUTSIDE}:81/gateway?v=10"),
                ("/api/v10/gateway", {}, 302, f"https://{OUTSIDE}:81/api/v10/gateway"),
                ("/healthz", {}, 200, None),
                ("/", {}, 302, "/trust"),
            ):
                url = f"http://{OUTSIDE}:{new.port}{path}"
                async with http.get(url, headers=headers, allow_redirects=False) as reply:
                    assert (reply.status, reply.headers.get("Location")) == (status, location)
