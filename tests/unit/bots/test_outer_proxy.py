"""The relay follows the operator's proxy variables, and speaks SOCKS5."""

import asyncio
import os
from base64 import b64encode
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from yarl import URL

from hearth.net.bot_relay.launcher import serve_on_loopback
from hearth.net.bot_relay.outer_proxy import ProxySettingError, connect_socks, find_outer_proxy
from hearth.net.bot_relay.relay import Relay
from hearth.net.bot_relay.upstream import Upstream

Launch = Callable[[], Awaitable[dict[str, str]]]

TARGET = URL("https://api.example.test")
SOCKS_LOGINS = b"\x01\x03ann\x04P@ss", b"\x01\x03ann\x05P\xc3\xa4ss", b"\x01\x03ann\x00"
RESPONSE = b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n"


@pytest.fixture(autouse=True)
def env(monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    monkeypatch.setattr(os, "environ", variables := {})
    return variables


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({"HTTPS_PROXY": "a:1"}, "http://a:1"),
        ({"HTTPS_PROXY": "a:1", "https_proxy": "https://b:1"}, "https://b:1"),
        ({"ALL_PROXY": "socks5h://a"}, "socks5h://a"),
        ({"all_proxy": "a:1", "HTTPS_PROXY": "b:1"}, "http://b:1"),
        ({"all_proxy": "a:1", "https_proxy": ""}, "http://a:1"),
        ({"HTTP_PROXY": "a:1"}, None),
        ({"ALL_PROXY": "socks4://a", "NO_PROXY": "*"}, None),
    ],
)
def test_precedence(env: dict[str, str], variables: dict[str, str], expected: str | None) -> None:
    env |= variables
    assert find_outer_proxy(TARGET) == (expected and URL(expected))


@pytest.mark.parametrize(
    ("host", "exempt", "not_exempt"),
    [
        (
            "api.example.test",
            "* example.test .example.test *.example.test API.example.test:443",
            "ample.test example.test:80 10.0.0.0/8 . www.example.test",
        ),
        ("10.1.2.3", "10.1.2.3 10.1.2.3:443 10.0.0.0/8", "2.3 10.1.2.30 11.0.0.0/8 ::/0"),
        ("[fd00::1]", "fd00::1 [fd00::1] [fd00::1]:443 fd00::/8", "fd00::2 [fd00::1]:80"),
    ],
)
def test_no_proxy(env: dict[str, str], host: str, exempt: str, not_exempt: str) -> None:
    for entry in (*exempt.split(), *not_exempt.split()):
        env |= {"ALL_PROXY": "a:1", "NO_PROXY": f"other.test, {entry}"}
        is_direct = find_outer_proxy(URL(f"https://{host}")) is None
        assert is_direct is (entry in exempt.split()), entry


@pytest.fixture
async def launch(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Launch]:
    """Yield a function that starts a relay and returns its program's environment."""
    loop, servers = asyncio.get_running_loop(), list[asyncio.Server]()
    create_server = loop.create_server

    async def record(*args: Any, **kwargs: Any) -> asyncio.Server:
        servers.append(await create_server(*args, **kwargs))
        return servers[-1]

    monkeypatch.setattr(loop, "create_server", record)  # The relay never closes its ports.
    upstream = Upstream(URL("http://127.0.0.1:1"), b"")
    async with upstream.session:
        yield lambda: serve_on_loopback(Relay(upstream, None, ""), tmp_path, b"")
    for server in servers:
        server.close()


@pytest.mark.parametrize("url", ["socks4://a:secret@b", "http://a:secret#@b", "http://"])
async def test_an_unusable_proxy_stops_the_start(
    env: dict[str, str], launch: Launch, url: str
) -> None:
    env["ALL_PROXY"] = url
    with pytest.raises(ProxySettingError, match="ALL_PROXY") as caught:
        await launch()
    assert "secret" not in str(caught.value)


async def test_a_wildcard_still_exempts_plain_http(env: dict[str, str], launch: Launch) -> None:
    env |= {"http_proxy": "a:1", "NO_PROXY": "*"}
    variables = await launch()
    assert (variables["http_proxy"], variables["NO_PROXY"]) == ("", "")


@pytest.fixture
async def socks(env: dict[str, str]) -> AsyncIterator[list[bytes]]:
    """Set a SOCKS5 proxy that answers an HTTP request itself. Yield the requested destinations."""
    destinations: list[bytes] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            await reader.read(100)
            writer.write(b"\x05\x02")
            if await reader.read(100) not in SOCKS_LOGINS:
                return writer.write(b"\x01\x01")
            writer.write(b"\x01\x00")
            destinations.append((await reader.read(100))[3:])
            writer.write(b"\x05\x00\x00\x03\x02me\x00\x00")
            await reader.readuntil(b"\r\n\r\n")
            writer.write(RESPONSE)

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        env["ALL_PROXY"] = f"socks5://ann:P%40ss@127.0.0.1:{server.sockets[0].getsockname()[1]}"
        yield destinations


async def test_other_hosts_are_reached_through_socks(socks: list[bytes], launch: Launch) -> None:
    relay = URL((await launch())["HTTPS_PROXY"])
    reader, writer = await asyncio.open_connection(relay.host, relay.port)
    credentials = b64encode(f"{relay.user}:{relay.password}".encode())
    head = b"CONNECT a.test:443 HTTP/1.1\r\nProxy-Authorization: Basic %s\r\n\r\n" % credentials
    with closing(writer):
        writer.write(head + b"GET / HTTP/1.1\r\n\r\n")
        assert (await reader.read()).endswith(b"established\r\n\r\n" + RESPONSE)
    assert socks == [b"\x03\x06a.test\x01\xbb"]


@pytest.mark.parametrize("password", ["P@ss", "Päss", None])
async def test_the_server_is_reached_through_socks(
    socks: list[bytes], env: dict[str, str], password: str | None
) -> None:
    env["ALL_PROXY"] = str(URL(env["ALL_PROXY"]).with_password(password))
    upstream = Upstream(URL("http://chat.test"), b"")
    async with upstream.session as session, session.get(upstream.origin) as response:
        assert response.status == 204
    assert socks == [b"\x03\x09chat.test\x00\x50"]


@pytest.mark.parametrize(
    ("password", "reason"),
    [("wrong", "password authentication failure"), ("x" * 256, "too long")],
    ids=["wrong", "long"],
)
async def test_a_wrong_socks_password_is_named(
    socks: list[bytes], env: dict[str, str], password: str, reason: str
) -> None:
    with pytest.raises(OSError, match=reason):
        await connect_socks(URL(env["ALL_PROXY"]).with_password(password), TARGET)
