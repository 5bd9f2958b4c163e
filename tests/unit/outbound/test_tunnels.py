"""Members' links through a proxy that really tunnels, always to the test's own site."""

import asyncio
import ssl
from collections.abc import AsyncIterator
from contextlib import closing, suppress
from pathlib import Path

import pytest
from aiohttp import ClientConnectorCertificateError, web
from aiohttp.test_utils import RawTestServer

from hearth.core.messages.previews.ports import (
    FetchCertificateError,
    FetchError,
    FetchHttpsRequiredError,
)
from hearth.net.outbound import policy
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.previews import HttpWebClient
from hearth.net.outbound.trust import LazyTrust
from hearth.net.tls.local_ca import LocalCa

SITE = "site.example"
CLOSED = "closed.example"
"""Its HTTPS port refuses connections."""


async def answer(request: web.BaseRequest) -> web.Response:
    if request.path == "/moved":
        raise web.HTTPFound(request.query["to"])
    if request.path == "/cookie" and "seen" not in request.cookies:
        raise web.HTTPFound("cookie", headers={"Set-Cookie": "seen=1; Secure"})
    assert "Proxy-Authorization" not in request.headers
    return web.Response(text=str(request.url))


async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with closing(writer), suppress(ConnectionError):
        while data := await reader.read(1 << 16):
            writer.write(data)


@pytest.fixture
async def site_port(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[int]:
    ca = LocalCa.create(tmp_path / "ca.pem", SITE, private_only=False)
    (tmp_path / "site.pem").write_bytes(b"".join(ca.issue([SITE])))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "site.pem")
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))
    monkeypatch.setattr(policy, "SYSTEM_TRUST", LazyTrust())
    server = RawTestServer(answer)
    await server.start_server(ssl=context)
    assert server.port
    yield server.port
    await server.close()


@pytest.fixture
async def outside(site_port: int, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[OutboundPolicy]:
    async def tunnel(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        head = (await reader.readuntil(b"\r\n\r\n")).decode()
        if not head.startswith("CONNECT") or CLOSED in head or "Proxy-Authorization" not in head:
            writer.write(b"HTTP/1.1 502 Bad Gateway\r\n\r\n")
            return writer.close()
        site_reader, site_writer = await asyncio.open_connection("127.0.0.1", site_port)
        writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
        await asyncio.gather(copy(reader, site_writer), copy(site_reader, writer))

    def resolve(host: str) -> list[str]:
        raise OSError(f"Only the proxy can look up {host}.")

    monkeypatch.setattr(policy, "read_exemptions", list)
    async with await asyncio.start_server(tunnel, "127.0.0.1", 0) as proxy:
        port = proxy.sockets[0].getsockname()[1]
        yield OutboundPolicy([], resolve, proxy=f"http://name:secret@127.0.0.1:{port}")


async def fetch(outside: OutboundPolicy, url: str) -> str:
    async with HttpWebClient(outside).get(url) as response:
        return b"".join([chunk async for chunk in response.chunks]).decode()


@pytest.mark.parametrize("path", ["/a?b=c", "/moved?to=a?b=c", f"/moved?to=http://{SITE}/a?b=c"])
async def test_a_plain_link_arrives_over_tls(outside: OutboundPolicy, path: str):
    url, expected = f"http://{SITE}{path}", f"https://{SITE}/a?b=c"
    assert await fetch(outside, url) == expected
    async with outside.create_session() as session, session.get(url) as response:
        assert await response.text() == expected


async def test_a_site_gets_its_secure_cookie_back(outside: OutboundPolicy):
    assert await fetch(outside, f"http://{SITE}/cookie") == f"https://{SITE}/cookie"


async def test_a_name_that_leads_to_another_host_gets_no_request(outside: OutboundPolicy):
    with pytest.raises(FetchCertificateError):
        await fetch(outside, "https://other.example/")
    async with outside.create_session() as session:
        with pytest.raises(ClientConnectorCertificateError):
            await session.get(f"http://{SITE}/moved?to=http://other.example/")


@pytest.mark.parametrize("host", [CLOSED, "other.example"])
async def test_a_site_without_https_is_named_as_such(outside: OutboundPolicy, host: str):
    with pytest.raises(FetchHttpsRequiredError):
        await fetch(outside, f"http://{host}/")
    with pytest.raises(FetchError) as failure:
        await fetch(outside, f"https://{host}/")
    assert not isinstance(failure.value, FetchHttpsRequiredError)
