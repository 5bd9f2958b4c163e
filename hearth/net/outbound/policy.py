"""SSRF protection: keeps outbound requests away from internal hosts.

Many URLs are user-controlled, such as links in messages and push endpoints. Always fetch them
through `OutboundPolicy.create_session`.
"""

import asyncio
import re
import socket
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from threading import Thread
from typing import Any

from aiohttp import (
    ClientError,
    ClientHandlerType,
    ClientRequest,
    ClientResponse,
    ClientSession,
    DummyCookieJar,
    TCPConnector,
)
from aiohttp.abc import AbstractResolver, ResolveResult
from yarl import URL

from hearth.core.caches import BoundedDict
from hearth.net.outbound.trust import SYSTEM_TRUST
from hearth.util.fair_queue import FairQueue
from hearth.util.hosts import is_private
from hearth.util.no_proxy import is_exempt, read_exemptions
from hearth.util.outside_lock import check_unlocked

DEFAULT_PORTS = (80, 443)
"""The ports allowed for hosts that are not on the allowlist."""

_GLOBAL_UNICAST = ip_network("2000::/3")
_DOCUMENTATION = ip_network("3fff::/20")
_RELAYS = ip_network("192.88.99.0/24")
_COMPATIBLE = ip_network("::/96")
_NAT64 = ip_network("64:ff9b::/96")

_DOTTED_NAME = re.compile(r"[\w-]+(\.[\w-]+)+", re.ASCII)
"""A proxy may read another host into any other character, as in `127.0.0.%31`."""

MAX_LOOKUPS = 64
"""Maximum number of concurrent DNS lookups. Each uses a thread, even after a timeout."""

PROXIED_LOOKUP_WAIT_S = 2.0
"""How long a proxied request waits for its lookup. Behind a proxy, DNS may never answer."""

PROXIED_LOOKUP_TTL_S = 60.0

MAX_PROXIED_LOOKUPS = 1000


class BlockedHostError(ClientError):
    """The policy blocked a request. The message says why."""


def is_public_address(address: str) -> bool:
    """Return whether an IP address is on the public internet.

    IPv6 addresses that embed an IPv4 address are judged by that address.
    """
    try:
        ip = ip_address(address)
    except ValueError:
        return False
    return all(_is_global_unicast(effective) for effective in _effective_addresses(ip))


def _effective_addresses(ip: IPv4Address | IPv6Address) -> tuple[IPv4Address | IPv6Address, ...]:
    """Return the addresses that packets to `ip` reach, after translation or tunneling."""
    if isinstance(ip, IPv4Address):
        return (ip,)
    if ip.teredo:
        return ip.teredo
    inner = ip.ipv4_mapped or ip.sixtofour
    if inner is None and (ip in _COMPATIBLE or ip in _NAT64):
        inner = IPv4Address(int(ip) & 0xFFFFFFFF)
    return (inner or ip,)


def _is_global_unicast(ip: IPv4Address | IPv6Address) -> bool:
    if not ip.is_global or ip.is_multicast:
        return False
    if isinstance(ip, IPv4Address):
        return ip not in _RELAYS
    return ip in _GLOBAL_UNICAST and ip not in _DOCUMENTATION and ip.scope_id is None


def resolve_host(host: str) -> list[str]:
    """Resolve a hostname to all its IP addresses. Blocking; raises OSError."""
    try:
        addresses = socket.getaddrinfo(
            host, None, type=socket.SOCK_STREAM, flags=socket.AI_ADDRCONFIG
        )
    except UnicodeError as error:
        raise OSError(f"{host} is not a host name") from error
    return list(dict.fromkeys(str(address[0]) for *_, address in addresses))


class OutboundPolicy:
    """Allows requests only to public hosts and to those on the operator's allowlist.

    `allowed` entries are `HOST` (ports 80 and 443) or `HOST:PORT`. `blocked` lists domains,
    including their subdomains. The same rules apply through a `proxy`.
    """

    def __init__(
        self,
        allowed: Iterable[str] = (),
        resolve_host: Callable[[str], list[str]] = resolve_host,
        blocked: Iterable[str] = (),
        proxy: str | None = None,
    ) -> None:
        self._allowed: set[tuple[str | None, int]] = set()
        for url in (URL(f"http://{entry}") for entry in allowed):
            ports = DEFAULT_PORTS if url.explicit_port is None else (url.explicit_port,)
            self._allowed.update((url.raw_host, port) for port in ports)
        self._resolve_host = resolve_host
        self._lookups = FairQueue(
            MAX_LOOKUPS, per_person=MAX_LOOKUPS // 4, per_community=MAX_LOOKUPS // 2
        )
        self._blocked = tuple(f".{URL(f'http://{entry}').raw_host}" for entry in blocked)
        self._proxy = None if proxy is None else URL(proxy)
        self._exemptions = [] if proxy is None else read_exemptions()
        self._proxied_lookups = BoundedDict[str, tuple[float, asyncio.Future[list[str]]]](
            MAX_PROXIED_LOOKUPS
        )

    def create_session(
        self, *, connections: int = 100, dns_ttl_s: int = 10, **options: Any
    ) -> ClientSession:
        """Create an HTTP session that raises `BlockedHostError`, even after redirects.

        By default, it stores no cookies. It caches DNS for `dns_ttl_s`. `connections` limits the
        pool; 0 means unlimited. `options` are passed to ClientSession.
        """
        return ClientSession(
            connector=TCPConnector(
                resolver=_Resolver(self),
                limit=connections,
                ttl_dns_cache=dns_ttl_s,
                ssl=SYSTEM_TRUST.context,
            ),
            middlewares=(self._check_request, SYSTEM_TRUST.middleware),
            cookie_jar=options.pop("cookie_jar", DummyCookieJar()),
            proxy=self._proxy,
            **options,
        )

    def is_allowlisted(self, url: URL) -> bool:
        """Return whether a URL's host is on the operator's allowlist."""
        return (url.raw_host, url.port) in self._allowed

    def check_url(self, url: URL) -> None:
        """Raise `BlockedHostError` for a forbidden URL. Hostnames are checked at resolution."""
        host, port = url.raw_host, url.port
        if url.scheme not in ("http", "https") or not host:
            raise BlockedHostError("Only http:// and https:// URLs are allowed.")
        if f".{host.rstrip('.')}".endswith(self._blocked):
            raise BlockedHostError(f"The operator has blocked {host}.")
        if (host, port) in self._allowed:
            return
        if port not in DEFAULT_PORTS:
            raise BlockedHostError(f"Port {port} is not allowed.")
        if self._is_proxy(host, port):
            raise BlockedHostError(f"{host} is the outbound proxy.")
        if _is_numeric(host) and not is_public_address(host):
            raise BlockedHostError(f"{host} is not a public address.")

    def upgrade_url(self, url: URL) -> URL:
        """Return the URL that is really requested. A name that the proxy looks up needs HTTPS.

        A member's name server can answer the proxy's lookup with an internal address. No internal
        host has a certificate for the member's name, so it gets no request.
        """
        if self._proxy is None or url.scheme != "http" or url.port not in DEFAULT_PORTS:
            return url
        if self.is_allowlisted(url) or self._bypasses_proxy(url) or _is_numeric(url.raw_host or ""):
            return url
        return url.with_scheme("https").with_port(None)

    async def resolve(self, host: str, port: int) -> list[str]:
        """Return the IP addresses of a host; `BlockedHostError` if one of them is internal."""
        addresses = await asyncio.shield(await self._start_lookup(host))
        if not self._is_proxy(host, port) and (host, port) not in self._allowed:
            _require_public(host, addresses)
        return addresses

    def _is_proxy(self, host: str, port: int | None) -> bool:
        return self._proxy is not None and (host, port) == (self._proxy.raw_host, self._proxy.port)

    async def _start_lookup(self, host: str) -> asyncio.Future[list[str]]:
        if self._lookups.is_full(MAX_LOOKUPS):
            # Not `BlockedHostError`, which callers take as final.
            raise OSError("too many host names are being looked up")
        return await self._lookups.start(partial(self._resolve_in_thread, host))

    def _resolve_in_thread(self, host: str) -> asyncio.Future[list[str]]:
        """Resolve a host in a dedicated daemon thread.

        In an executor, a slow name server would block other work and delay process exit.
        """
        loop = asyncio.get_running_loop()
        future: asyncio.Future[list[str]] = loop.create_future()

        def set_result(addresses: list[str], error: Exception | None) -> None:
            if error is None:
                future.set_result(addresses)
            else:
                future.set_exception(error)

        def work() -> None:
            addresses: list[str] = []
            failure: Exception | None = None
            try:
                addresses = self._resolve_host(host)
            except Exception as error:  # noqa: BLE001  (the caller gets it)
                failure = error
            with suppress(RuntimeError):  # The loop may have ended.
                loop.call_soon_threadsafe(set_result, addresses, failure)

        Thread(target=work, name="dns", daemon=True).start()
        return future

    async def _check_request(
        self, request: ClientRequest, send: ClientHandlerType
    ) -> ClientResponse:
        check_unlocked()
        url = request.url
        self.check_url(url)
        if self._bypasses_proxy(url):
            request.update_proxy(proxy=None, proxy_auth=None, proxy_headers=None)
        elif self._proxy is not None and not self.is_allowlisted(url):
            await self._check_proxied_host(request.host)
            request.url = self.upgrade_url(url)
        return await send(request)

    def _bypasses_proxy(self, url: URL) -> bool:
        # A blanket `*` must not reveal the server's address to every site that a member links to.
        return any(
            is_exempt(url, exemption) and (exemption != "*" or self.is_allowlisted(url))
            for exemption in self._exemptions
        )

    async def _check_proxied_host(self, host: str) -> None:
        """Raise `BlockedHostError` for an internal host, which the proxy might connect to.

        A public name that this machine can't resolve passes, because many networks leave all
        outside names to their proxy. `upgrade_url` covers those.
        """
        if _is_numeric(host):
            return
        name = host.rstrip(".")
        if not _DOTTED_NAME.fullmatch(name) or is_private(name):
            raise BlockedHostError(f"{host} is not a public name.")
        now = time.monotonic()
        started_at, lookup = self._proxied_lookups.get(host, (now, None))
        if lookup is None or now - started_at > PROXIED_LOOKUP_TTL_S:
            lookup = await self._start_lookup(host)
            started_at = now = time.monotonic()
            self._proxied_lookups[host] = started_at, lookup
        await asyncio.wait([lookup], timeout=started_at + PROXIED_LOOKUP_WAIT_S - now)
        if lookup.done() and lookup.exception() is None:
            _require_public(host, lookup.result())


async def follow_no_proxy(request: ClientRequest, send: ClientHandlerType) -> ClientResponse:
    """Honor `NO_PROXY` in a session without a policy, for URLs from the config file."""
    if any(is_exempt(request.url, exemption) for exemption in read_exemptions()):
        request.update_proxy(proxy=None, proxy_auth=None, proxy_headers=None)
    return await send(request)


def _require_public(host: str, addresses: list[str]) -> None:
    if not all(map(is_public_address, addresses)):
        raise BlockedHostError(f"{host} has an address that is not public.")


class _Resolver(AbstractResolver):
    """Gives aiohttp the validated addresses, which prevents DNS rebinding."""

    def __init__(self, policy: OutboundPolicy) -> None:
        self._policy = policy

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_UNSPEC
    ) -> list[ResolveResult]:
        return [
            ResolveResult(
                hostname=host,
                host=address,
                port=port,
                family=socket.AF_INET6 if ":" in address else socket.AF_INET,
                proto=0,
                flags=socket.AI_NUMERICHOST | socket.AI_NUMERICSERV,
            )
            for address in await self._policy.resolve(host, port)
        ]

    async def close(self) -> None:
        pass


def _is_numeric(host: str) -> bool:
    """Return whether a host is an IP address, or a short form of one such as `127.1` or `0x7f.1`.

    aiohttp does not resolve all such hosts, and a proxy may accept more forms than this machine.
    """
    last_label = host.lower().rstrip(".").rpartition(".")[2]
    return ":" in host or re.fullmatch(r"\d+|0x[0-9a-f]*", last_label) is not None
