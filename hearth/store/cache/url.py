"""Parses the Valkey or Redis URL in `storage.counters`."""

from typing import NamedTuple
from urllib.parse import parse_qsl, unquote, urlsplit

from msgspec import Struct

from hearth.core.ports.errors import StorageOpenError
from hearth.util.urls import ENCODING_HINT

DEFAULT_PORT = 6379

_INVALID_URL = (
    "storage.counters must be a URL such as valkey://USER:PASSWORD@HOST1:PORT,HOST2:PORT/NUMBER."
    f" For TLS, use valkeys://, whose only option is ?ca=FILE. {ENCODING_HINT}"
)


class ValkeyHost(NamedTuple):
    """One server."""

    name: str
    port: int

    def __str__(self) -> str:
        return f"[{self.name}]:{self.port}" if ":" in self.name else f"{self.name}:{self.port}"


class ValkeyOptions(Struct, frozen=True):
    """A primary and its replicas. `ca` is the CA file for their certificates."""

    hosts: tuple[ValkeyHost, ...]
    database: int
    user: str | None
    password: str | None
    tls: bool
    ca: str | None


def parse_valkey_url(url: str) -> ValkeyOptions:
    """Parse a URL. Raises `StorageOpenError`, whose message never quotes the URL."""
    scheme, _, rest = url.partition("://")
    rest, _, query = rest.partition("?")
    login, _, rest = rest.rpartition("@")
    hosts, _, database = rest.partition("/")
    user, colon, password = login.partition(":")
    if not colon:
        user, password = "", user
    try:
        options = dict(parse_qsl(query, strict_parsing=True))
        servers = ValkeyOptions(
            hosts=tuple(_parse_host(host) for host in hosts.split(",")),
            database=int(database or 0),
            user=unquote(user) or None,
            password=unquote(password) or None,
            tls=scheme in ("valkeys", "rediss"),
            ca=options.pop("ca", None),
        )
    except ValueError:
        raise StorageOpenError(_INVALID_URL) from None
    if options or (servers.ca and not servers.tls):
        raise StorageOpenError(_INVALID_URL)
    return servers


def _parse_host(text: str) -> ValkeyHost:
    parts = urlsplit(f"//{text}")
    if not parts.hostname:
        raise ValueError("no host")
    return ValkeyHost(parts.hostname.encode("idna").decode(), parts.port or DEFAULT_PORT)
