"""Host name helpers that the TLS and voice checks share."""

import ipaddress
from urllib.parse import urlsplit


def url_host(origin: str | None) -> str | None:
    return None if origin is None else urlsplit(origin).hostname


def parse_ip(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(host)
    except ValueError:
        return None


def is_local_host(host: str) -> bool:
    """Return whether a host name is known only to this machine or its network."""
    known = parse_ip(host)
    if known is not None:
        return not known.is_global and not known.is_unspecified
    return host in ("localhost", "unix") or host.endswith((".localhost", ".local", ".lan"))
