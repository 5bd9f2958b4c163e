"""Parses the Valkey or Redis URL in `storage.counters`."""

from typing import NamedTuple
from urllib.parse import parse_qsl, unquote, urlsplit

from msgspec import Struct

from hearth.core.ports.errors import StorageOpenError

DEFAULT_PORT = 6379

_INVALID_URL = (
    "counters in section [storage] is not a valid address. It must be"
    " valkey://USER:PASSWORD@HOST1:PORT,HOST2:PORT/NUMBER, or begin with valkeys:// for TLS. Write"
    " special characters in the password as % and two digits, such as %40 for @. The only option"
    " is ?ca=FILE, with TLS."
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
