"""How the operator's browser reached the setup page.

Only requests with the setup code get here, and nothing applies before the operator confirms it.
"""

from collections.abc import Mapping
from urllib.parse import urlsplit

from msgspec import Struct

from hearth.net.proxies import FORWARDED_FOR
from hearth.util.hosts import normalize_host


class SetupProxy(Struct, frozen=True):
    """A reverse proxy between the browser and the server."""

    address: str
    forwards_clients: bool
    """Whether it sets `X-Forwarded-For`. Otherwise, it would pass on a visitor's forgery."""
    is_cdn: bool
    """Whether the domain leads to Cloudflare, which carries no media."""


class Visit(Struct, frozen=True):
    """The host and port in the browser's address bar, and the server's port behind them."""

    host: str
    port: int
    local_port: int
    is_https: bool = False
    proxy: SetupProxy | None = None


def parse_address(text: str) -> tuple[str, int | None]:
    """Return the host and port of an address or a URL without a path. Raises ValueError."""
    text = text.strip().lower().removeprefix("https://").removeprefix("http://").removesuffix("/")
    if text.count(":") > 1 and not text.startswith("["):
        return normalize_host(text), None
    url = urlsplit(f"//{text}")
    if url.netloc != text or "@" in text or url.port == 0:
        raise ValueError("not a host and port")
    return normalize_host(url.hostname or ""), url.port


def read_visit(
    origin: str, peer: str, local_port: int, headers: Mapping[str, str], *, has_tls: bool
) -> Visit | None:
    """Describe a request. The page reports its own `origin`, because proxies rewrite `Host`."""
    try:
        host, port = parse_address(origin)
    except ValueError:
        return None
    is_https, forwards_clients = origin.startswith("https:"), FORWARDED_FOR in headers
    proxy = None
    if forwards_clients or (is_https and not has_tls):
        proxy = SetupProxy(peer, forwards_clients, "CF-Ray" in headers)
    return Visit(host, port or (443 if is_https else 80), local_port, is_https, proxy)
