"""Parses the Cassandra URL in the `storage.messages` setting."""

from urllib.parse import parse_qsl, unquote, urlsplit

from msgspec import Struct

from hearth.core.ports.errors import StorageOpenError
from hearth.util.urls import ENCODING_HINT

DEFAULT_PORT = 9042

_OPTIONS = {"datacenter", "sslrootcert", "sslmode", "sslcert", "sslkey"}

_INVALID_URL = (
    "storage.messages must be a URL such as cassandra://USER:PASSWORD@HOST1,HOST2/KEYSPACE. The"
    f" options are {', '.join(sorted(_OPTIONS))}. {ENCODING_HINT}"
)

_INVALID_TLS = (
    "TLS in storage.messages needs ?sslrootcert=FILE with the CA's certificate. sslmode can be"
    " verify-full or verify-ca, and sslkey needs sslcert."
)


class KeyspaceLocation(Struct, frozen=True):
    """A keyspace and its contact points."""

    hosts: tuple[str, ...]
    keyspace: str
    port: int = DEFAULT_PORT
    user: str | None = None
    password: str = ""
    datacenter: str | None = None
    is_ambiguous: bool = False
    """Whether the hosts, port and keyspace may be parts of a password."""
    sslrootcert: str | None = None
    """Turns TLS on. The TLS options have the same names as in a PostgreSQL URL."""
    sslmode: str = "verify-full"
    sslcert: str | None = None
    sslkey: str | None = None

    @property
    def name(self) -> str:
        """The URL for display, without the password."""
        if self.is_ambiguous:
            return "the Cassandra keyspace in storage.messages"
        return f"the Cassandra keyspace {self.keyspace} on {', '.join(self.hosts)}"


def parse_cassandra_url(url: str) -> KeyspaceLocation:
    """Parse a Cassandra URL.

    Raises `StorageOpenError`. The message never quotes the URL, which may contain a password.
    """
    try:
        parts = urlsplit(url)
        login, _, hosts = parts.netloc.rpartition("@")
        hosts, _, port = hosts.partition(":")
        user, _, password = login.partition(":")
        options = dict(parse_qsl(parts.query, strict_parsing=True)) if parts.query else {}
        location = KeyspaceLocation(
            hosts=tuple(hosts.split(",")),
            keyspace=parts.path.removeprefix("/"),
            port=int(port or DEFAULT_PORT),
            user=unquote(user) or None,
            password=unquote(password),
            is_ambiguous="@" in parts.fragment,
            **options,
        )
    except (TypeError, ValueError):
        raise StorageOpenError(_INVALID_URL) from None
    is_valid = (
        location.keyspace.isidentifier()
        and location.keyspace.isascii()
        and location.keyspace.islower()
    )
    if (
        not is_valid
        or len(location.keyspace) > 48
        or not all(location.hosts)
        or not options.keys() <= _OPTIONS
    ):
        raise StorageOpenError(_INVALID_URL)
    # An empty value, as from an unset variable, must not turn TLS off.
    names = dict(parse_qsl(parts.query, keep_blank_values=True))
    if any(name.startswith("ssl") for name in names) and not _has_valid_tls(location):
        raise StorageOpenError(_INVALID_TLS)
    return location


def _has_valid_tls(location: KeyspaceLocation) -> bool:
    if location.sslkey and not location.sslcert:
        return False
    return bool(location.sslrootcert) and location.sslmode in ("verify-full", "verify-ca")
