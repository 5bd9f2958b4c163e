"""Finds the real address of a client behind proxies, and the URL that the client used."""

import ipaddress
import re
from collections.abc import Callable, Iterable, Mapping
from functools import lru_cache

from hearth.util.shared_uplink import is_lan_address

FORWARDED_FOR = "X-Forwarded-For"
FORWARDED_PROTO = "X-Forwarded-Proto"
FORWARDED_HOST = "X-Forwarded-Host"

_HOST = re.compile(r"^([A-Za-z0-9._-]{1,253}|\[[0-9A-Fa-f:.]{2,45}\])(:\d{1,5})?$")
_SCHEMES = {"http": "http", "https": "https", "ws": "http", "wss": "https"}
_MAX_CACHED = 10_000


class TrustedProxies:
    """The trusted proxies: addresses, networks, and `unix` for all clients of Unix sockets.

    Addresses are text, and "" stands for a Unix socket. Headers from other peers are ignored,
    and `on_untrusted` gets the address of each local one that forwards a request.
    """

    def __init__(
        self, trusted: Iterable[str] = (), on_untrusted: Callable[[str], None] = lambda _: None
    ) -> None:
        self._on_untrusted = on_untrusted
        networks = [text for text in trusted if text != "unix"]
        self._unix = len(networks) < len(tuple(trusted))
        self._networks = [ipaddress.ip_network(text) for text in networks]
        self._cache: dict[str, bool] = {"": self._unix}

    def trusts(self, address: str) -> bool:
        """Return whether an address belongs to a trusted proxy."""
        trusted = self._cache.get(address)
        if trusted is None:
            if len(self._cache) > _MAX_CACHED:
                self._cache = {"": self._unix}
            ip = _parse_ip(address)
            trusted = ip is not None and any(ip in network for network in self._networks)
            self._cache[address] = trusted
        return trusted

    def client_ip(self, peer: str, headers: Mapping[str, str]) -> str:
        """Return the client of a request: the right-most address that is not a trusted proxy.

        Each proxy appends the address of its own client. Everything left of the first unknown
        address can be invented, so the search ends there, or at text that is not an address.
        """
        if FORWARDED_FOR not in headers:
            return peer
        for text in reversed(_joined_header(headers, FORWARDED_FOR).split(",")):
            if not self.trusts(peer):
                if is_lan_address(peer):  # Anybody on the internet could send the header.
                    self._on_untrusted(peer)
                break
            ip = _parse_ip(_without_port(text.strip()))
            if ip is None:
                break
            peer = str(ip)
        return peer

    def origin(self, peer: str, headers: Mapping[str, str], scheme: str, host: str) -> str:
        """Return the URL that the client used, such as `https://HOST`.

        `scheme` and `host` are those of the last connection. An invalid host becomes `localhost`.
        """
        if self.trusts(peer):
            forwarded = _last_header_value(headers, FORWARDED_PROTO).lower()
            scheme = _SCHEMES.get(forwarded, scheme)
            forwarded = _last_header_value(headers, FORWARDED_HOST)
            if _HOST.match(forwarded):
                host = forwarded
        return f"{scheme}://{host if _HOST.match(host) else 'localhost'}"


def normalize_ip(peer: str | None) -> str:
    """Normalize an IP address: unwrap IPv4-mapped addresses, and drop the zone."""
    if not peer:
        return ""
    if ":" not in peer:
        return peer
    ip = _parse_ip(peer)
    return peer if ip is None else str(ip)


def rate_limit_key(address: str) -> str:
    """Return the key for limits: an IPv4 address, or the /64 network that a household gets."""
    if ":" not in address:
        return address
    ip = _parse_ip(address)
    if ip is None or ip.version == 4:
        return address
    return str(ipaddress.ip_address(int(ip) >> 64 << 64)) + "/64"


@lru_cache(_MAX_CACHED // 10)
def is_local(address: str) -> bool:
    """Return whether an address is this machine: loopback, or a Unix socket."""
    if not address:
        return True
    ip = _parse_ip(address)
    return ip is not None and ip.is_loopback


@lru_cache(_MAX_CACHED)
def _parse_ip(text: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        ip = ipaddress.ip_address(text.partition("%")[0])
    except ValueError:
        return None
    if ip.version == 6 and ip.ipv4_mapped is not None:
        return ip.ipv4_mapped
    return ip


def _without_port(text: str) -> str:
    """Remove the port that some proxies add: 192.0.2.1:4711 or [2001:db8::1]:4711."""
    if text.startswith("["):
        return text[1:].partition("]")[0]
    if text.count(":") == 1:
        return text.partition(":")[0]
    return text


def _joined_header(headers: Mapping[str, str], name: str) -> str:
    """Return all lines of a header, joined by commas."""
    getall = getattr(headers, "getall", None)
    return headers.get(name, "") if getall is None else ",".join(getall(name, ()))


def _last_header_value(headers: Mapping[str, str], name: str) -> str:
    """Return the value that the last proxy added to a header."""
    return _joined_header(headers, name).rpartition(",")[2].strip()
