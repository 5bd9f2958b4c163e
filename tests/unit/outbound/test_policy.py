"""Requests to other servers reach public hosts and those that the operator allows."""

import asyncio
import subprocess
import sys
import threading
from collections.abc import AsyncIterator

import pytest
from aiohttp import ClientHttpProxyError, ClientSession, web
from aiohttp.test_utils import RawTestServer
from yarl import URL

from hearth.net.outbound import policy
from hearth.net.outbound.policy import (
    MAX_LOOKUPS,
    BlockedHostError,
    OutboundPolicy,
    is_public_address,
)
from hearth.util.fair_queue import on_behalf_of

ADDRESSES = {
    "93.184.215.14": True,
    "2606:2800:21f:cb07:6820:80da:af6b:8b2c": True,
    "0.0.0.0": False,
    "10.1.2.3": False,
    "100.64.0.1": False,
    "127.0.0.1": False,
    "169.254.169.254": False,
    "172.31.0.1": False,
    "192.0.2.1": False,
    "192.88.99.1": False,
    "192.168.1.1": False,
    "224.0.0.1": False,
    "240.0.0.1": False,
    "255.255.255.255": False,
    "::": False,
    "::1": False,
    "2001:db8::1": False,
    "3fff::1": False,
    "fc00::1": False,
    "fe80::1": False,
    "fe80::1%eth0": False,
    "fec0::1": False,
    "ff0e::1": False,
    "64:ff9b:1::1": False,
    # IPv4 within IPv6: mapped, compatible, NAT64, 6to4, Teredo (server, then client).
    "::ffff:93.184.215.14": True,
    "::ffff:127.0.0.1": False,
    "::93.184.215.14": True,
    "::127.0.0.1": False,
    "64:ff9b::93.184.215.14": True,
    "64:ff9b::7f00:1": False,
    "2002:5db8:d70e::1": True,
    "2002:7f00:1::": False,
    "2001:0:5db8:d70e:0:0:a247:28f1": True,
    "2001:0:5db8:d70e:0:0:80ff:fffe": False,
    "2001:0:7f00:1:0:0:a247:28f1": False,
    # Text that is no address.
    "": False,
    "127.1": False,
    "2130706433": False,
    "example.org": False,
}


@pytest.mark.parametrize("address", ADDRESSES)
def test_only_global_unicast_addresses_are_public(address: str):
    assert is_public_address(address) is ADDRESSES[address]


URLS = {
    "https://example.org/": True,
    "http://example.org:443/": True,
    "https://example.org:8443/": False,
    "https://93.184.215.14/": True,
    "https://127.0.0.1/": False,
    "https://[::ffff:127.0.0.1]/": False,
    "http://127.1/": False,
    "http://2130706433/": False,
    "http://127.0.0.1./": False,
    "ftp://example.org/": False,
    "file:///etc/passwd": False,
    # Allowed hosts.
    "http://ntfy.lan/": True,
    "http://NTFY.lan:443/": True,
    "http://ntfy.lan:8090/": False,
    "http://192.168.1.5:8090/": True,
    "http://192.168.1.5/": False,
    "http://[fd00::5]/": True,
}


@pytest.mark.parametrize("url", URLS)
def test_a_url_names_an_allowed_port_and_host(url: str):
    outside = OutboundPolicy(["ntfy.lan", "192.168.1.5:8090", "[fd00::5]"])
    if URLS[url]:
        outside.check_url(URL(url))
    else:
        with pytest.raises(BlockedHostError):
            outside.check_url(URL(url))


SLOW = """
import asyncio, threading
from hearth.net.outbound.policy import OutboundPolicy

async def main():
    outside = OutboundPolicy(resolve_host=lambda host: threading.Event().wait())
    try:
        await asyncio.wait_for(outside.resolve("a.example", 80), 0.01)
    except TimeoutError:
        print("given up")

asyncio.run(main())
"""


async def test_one_persons_silent_name_server_leaves_lookups_to_others():
    may_answer = threading.Event()

    def resolve_host(host):
        if host == "slow":
            may_answer.wait(10)
        return []

    policy = OutboundPolicy(resolve_host=resolve_host)
    with on_behalf_of("ann"):
        slow = asyncio.gather(*(policy.resolve("slow", 80) for _ in range(MAX_LOOKUPS)))
    await asyncio.sleep(0)
    with on_behalf_of("bob"):
        assert await policy.resolve("quick", 80) == []
    assert not slow.done()
    may_answer.set()
    await slow


def test_a_silent_name_server_does_not_delay_the_end_of_the_process():
    done = subprocess.run(
        [sys.executable, "-c", SLOW], timeout=60, capture_output=True, text=True, check=True
    )
    assert (done.stdout, done.stderr) == ("given up\n", "")


@pytest.mark.parametrize(
    "host", ["bad.example", "www.bad.example", "WWW.Bad.Example.", "münchen.example"]
)
def test_rejected_domains_include_their_subdomains(host: str):
    outside = OutboundPolicy(["bad.example"], blocked=["Bad.example", "münchen.example"])
    with pytest.raises(BlockedHostError, match="operator"):
        outside.check_url(URL(f"https://{host}/"))
    outside.check_url(URL("https://notbad.example/"))


NAMES = {
    "public.example": ["93.184.215.14", "2606:2800:21f:cb07:6820:80da:af6b:8b2c"],
    "internal.example": ["10.0.0.1"],
    "both.example": ["93.184.215.14", "127.0.0.1"],
    "ntfy.lan": ["127.0.0.1"],
}


async def test_every_address_of_a_name_must_be_public():
    outside = OutboundPolicy(["ntfy.lan:8090"], NAMES.__getitem__)
    assert await outside.resolve("public.example", 443) == NAMES["public.example"]
    assert await outside.resolve("ntfy.lan", 8090) == ["127.0.0.1"]
    for host in ("internal.example", "both.example", "ntfy.lan"):
        with pytest.raises(BlockedHostError, match=host):
            await outside.resolve(host, 443)


async def _answer(request: web.Request) -> web.Response:
    """Redirect to the address `to`, or tell the host that was asked."""
    if to := request.query.get("to"):
        raise web.HTTPFound(to)
    return web.Response(text=request.host)


async def _serve() -> AsyncIterator[int]:
    """Yield the port of a server on this machine."""
    app = web.Application()
    app.router.add_get("/", _answer)
    runner = web.AppRunner(app)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    yield runner.addresses[0][1]
    await runner.cleanup()


site, other = pytest.fixture(_serve, name="site"), pytest.fixture(_serve, name="other")


async def _get(client: ClientSession, url: str, to: str = "") -> str:
    try:
        async with client.get(url, params={"to": to}) as response:
            return await response.text()
    except ClientHttpProxyError as refusal:
        return refusal.message


async def test_a_redirect_is_checked_like_the_first_address(
    site: int, other: int, monkeypatch: pytest.MonkeyPatch
):
    """All servers here are the test's own, so a broken check would reach nobody else."""
    start = f"http://127.0.0.1:{site}"
    outside = OutboundPolicy([f"127.0.0.1:{site}", f"ntfy.lan:{site}"], lambda host: ["127.0.0.1"])
    async with outside.create_session() as client:
        assert await _get(client, start, f"http://ntfy.lan:{site}/") == f"ntfy.lan:{site}"
        with pytest.raises(BlockedHostError, match="Port"):
            await _get(client, start, f"http://127.0.0.1:{other}/")
        monkeypatch.setattr(policy, "DEFAULT_PORTS", (other,))
        for host in ("127.0.0.1", "internal.example"):
            with pytest.raises(BlockedHostError, match=host):
                await _get(client, start, f"http://{host}:{other}/")


@pytest.fixture
async def proxy() -> AsyncIterator[str]:
    """A proxy that connects to nothing. It answers plain requests itself, and refuses tunnels."""

    async def answer(request: web.BaseRequest) -> web.Response:
        if request.method == "CONNECT":
            return web.Response(status=403, reason=f"tunnel to {request.raw_path}")
        return web.Response(text="proxied")

    async with RawTestServer(answer) as server:
        yield f"http://proxy.example:{server.port}"


def _resolve(host: str) -> list[str]:
    if host == "unknown.example":
        raise OSError("no such name")
    return ["93.184.215.14" if host == "public.example" else "127.0.0.1"]


PROXIED = {
    "http://wiki.example/": "proxied",
    "http://93.184.215.14/": "proxied",
    "https://public.example/": "tunnel to public.example:443",
    "http://public.example/": "tunnel to public.example:443",
    "http://public.example:80/": "tunnel to public.example:443",
    "http://public.example:443/": "tunnel to public.example:443",
    "http://unknown.example/": "tunnel to unknown.example:443",
}


@pytest.mark.parametrize("url", PROXIED)
async def test_a_name_that_a_proxy_looks_up_needs_a_certificate(proxy: str, url: str):
    async with OutboundPolicy(["wiki.example"], _resolve, proxy=proxy).create_session() as client:
        assert await _get(client, url) == PROXIED[url]


@pytest.mark.parametrize(
    "host",
    [
        *("127.0.0.1", "0x7f.0.0.1", "127.0.0.0x1", "127.0.0.0X1", "127.0.0.%31"),
        *("localhost", "wiki", "wiki.", "db.internal.", "db.%69nternal"),
    ],
)
async def test_a_proxy_gets_no_internal_name_even_without_dns(proxy: str, host: str):
    def resolve(name: str) -> list[str]:
        return _resolve(name if name == "proxy.example" else "unknown.example")

    async with OutboundPolicy([], resolve, proxy=proxy).create_session() as client:
        with pytest.raises(BlockedHostError):
            await client.get(URL(f"http://{host}/", encoded=True))  # Like a push address.


async def test_a_proxy_gets_no_name_of_an_internal_address(proxy: str, monkeypatch):
    async with OutboundPolicy([], _resolve, proxy=proxy).create_session() as client:
        for _ in range(2):
            with pytest.raises(BlockedHostError, match="not public"):
                await _get(client, "http://wiki.example/")
        monkeypatch.setattr(policy, "MAX_LOOKUPS", 0)
        with pytest.raises(OSError, match="too many"):
            await _get(client, "http://other.example/")


async def test_a_silent_name_server_is_asked_once(proxy: str, monkeypatch):
    asked, ended = [], threading.Event()

    def resolve(host: str) -> list[str]:
        if host != "proxy.example":
            asked.append(host)
            ended.wait()
        return _resolve(host)

    monkeypatch.setattr(policy, "PROXIED_LOOKUP_WAIT_S", 0.05)
    async with OutboundPolicy([], resolve, proxy=proxy).create_session() as client:
        answers = [await _get(client, "http://public.example/") for _ in range(3)]
    ended.set()
    assert answers == ["tunnel to public.example:443"] * 3
    assert len(asked) <= 1


@pytest.mark.parametrize(
    ("no_proxy", "is_direct"),
    [("", False), ("other.example", False), ("a, .example", True), ("*", True)],
)
async def test_no_proxy_exempts_a_host(site: int, proxy: str, monkeypatch, no_proxy, is_direct):
    monkeypatch.setenv("no_proxy", no_proxy)
    host = f"wiki.example:{site}"
    async with OutboundPolicy([host], _resolve, proxy=proxy).create_session() as client:
        assert await _get(client, f"http://{host}/") == (host if is_direct else "proxied")


async def test_a_redirect_leaves_an_exemption_behind(site: int, proxy: str, monkeypatch):
    monkeypatch.setenv("no_proxy", "wiki.example")
    host = f"wiki.example:{site}"
    async with OutboundPolicy([host], _resolve, proxy=proxy).create_session() as client:
        answer = await _get(client, f"http://{host}/", "http://unknown.example/")
        assert answer == "tunnel to unknown.example:443"
        with pytest.raises(BlockedHostError, match="not public"):
            await _get(client, f"http://{host}/", "http://internal.example/")


async def test_an_exemption_allows_no_internal_host(site: int, proxy: str, monkeypatch):
    monkeypatch.setenv("no_proxy", ".example")
    monkeypatch.setattr(policy, "DEFAULT_PORTS", (site, URL(proxy).port))
    async with OutboundPolicy([], _resolve, proxy=proxy).create_session() as client:
        for url in (f"http://wiki.example:{site}/", proxy):
            with pytest.raises(BlockedHostError):
                await _get(client, url)


async def test_a_blanket_exemption_leaves_members_links_to_the_proxy(proxy: str, monkeypatch):
    monkeypatch.setenv("no_proxy", "*")
    async with OutboundPolicy([], _resolve, proxy=proxy).create_session() as client:
        assert await _get(client, "http://unknown.example/") == "tunnel to unknown.example:443"
