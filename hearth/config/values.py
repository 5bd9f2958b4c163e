"""Validated types for setting values.

Each description completes an error message such as "listen must be …".
"""

import ipaddress
import re
from pathlib import Path
from typing import Annotated, Literal, Self

from msgspec import Meta

from hearth.util.hosts import format_host_port, is_private, normalize_host

PORT_PATTERN = r"(6553[0-5]|655[0-2]\d|65[0-4]\d\d|6[0-4]\d{3}|[1-5]\d{4}|\d{1,4})"
ListenAddress = Annotated[
    str,
    Meta(
        pattern=rf"^(([^\s:,\[\]/]+|\[[0-9A-Fa-f:.%]+\]):{PORT_PATTERN}|unix:[^\s,]+|inherited)$",
        description="HOST:PORT, such as 127.0.0.1:8080 or [::]:8080, unix:PATH or inherited, "
        "or a list of these",
    ),
]
HOST_PORT_PATTERN = rf"^([^\s:,\[\]/]+|\[[0-9A-Fa-f:.%]+\]):{PORT_PATTERN}$"
UdpAddress = Annotated[
    str,
    Meta(
        pattern=HOST_PORT_PATTERN,
        description="HOST:PORT, such as 0.0.0.0:8080 or [::]:8080",
        examples=["0.0.0.0:8080"],
    ),
]
StunAddress = Annotated[
    str,
    Meta(
        pattern=HOST_PORT_PATTERN,
        description="HOST:PORT, such as stun.example.org:3478",
        examples=["stun.example.org:3478"],
    ),
]
OutboundHost = Annotated[
    str,
    Meta(
        pattern=rf"^([^\s:,\[\]/?#@]+|\[[0-9A-Fa-f:.]+\])(:{PORT_PATTERN})?$",
        description="HOST or HOST:PORT, such as ntfy.lan or 192.168.1.5:8090, or a list of these",
    ),
]
Domain = Annotated[
    str,
    Meta(
        pattern=r"^[^\s:,\[\]/?#@.][^\s:,\[\]/?#@]*$",
        description="a domain such as example.org, or a list of these",
    ),
]
SmtpHost = Annotated[
    str,
    Meta(
        pattern=r"^([^\s:,\[\]/@]+|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*)$",
        description="a host name or IP address, without a port",
        examples=["smtp.example.org"],
    ),
]
SmtpPort = Annotated[
    int, Meta(ge=1, le=65535, description="a number from 1 to 65535", examples=[587])
]
SmtpUser = Annotated[
    str,
    Meta(
        min_length=1,
        max_length=254,
        description="text of 1 to 254 characters",
        examples=["hearth@example.org"],
    ),
]
ApiKey = Annotated[
    str,
    Meta(
        pattern=r"^[!-~]{1,256}\Z",
        description="up to 256 ASCII characters without spaces",
        examples=["YOUR_KEY"],
    ),
]
Password = Annotated[
    str,
    Meta(
        min_length=1,
        max_length=1024,
        description="text of 1 to 1024 characters",
        examples=["the password of this user"],
    ),
]
SenderAddress = Annotated[
    str,
    Meta(
        pattern=r"^[!-;=?A-~]{1,64}@[0-9A-Za-z.-]{1,185}$",
        description="an email address",
        examples=["hearth@example.org"],
    ),
]
Origin = Annotated[
    str,
    Meta(
        pattern=r"^https?://[^/?#\s]+$",
        description="http:// or https://, a host and optionally a port, without a path",
        examples=["https://chat.example.org"],
    ),
]
ReleaseUrl = Annotated[
    str,
    Meta(
        pattern=r"^https?://[^/?#\s]+(/\S*)?$",
        description="a URL that begins with https:// or http://",
        examples=["https://example.org/hearth/latest/SHA256SUMS"],
    ),
]
ReleaseKey = Annotated[
    str,
    Meta(
        pattern=r"^RW[A-Za-z0-9+/]{54}$",
        description="a minisign public key: the second line of its file, which begins with RW",
        examples=["RW" + "x" * 54],
    ),
]
Secret = Annotated[
    str,
    Meta(
        pattern=r"^[!-~]{16,}$",
        description="at least 16 characters without spaces",
        examples=["a-long-random-text"],
    ),
]
PostgresUrl = Annotated[
    str,
    Meta(
        pattern=r"^postgres(ql)?://[!-~]+$",
        description="postgresql://USER:PASSWORD@HOST/DATABASE",
        examples=["postgresql://hearth:password@db.example.org/hearth"],
    ),
]
CassandraUrl = Annotated[
    str,
    Meta(
        pattern=r"^cassandra://[!-~]+$",
        description="cassandra://USER:PASSWORD@HOST1,HOST2/KEYSPACE",
        examples=["cassandra://hearth:password@db1.example.org,db2.example.org/hearth"],
    ),
]
ValkeyUrl = Annotated[
    str,
    Meta(
        pattern=r"^(valkey|redis)s?://[!-~]+$",
        description="valkey://USER:PASSWORD@HOST1,HOST2, or valkeys:// for TLS",
        examples=["valkey://:password@db1.example.org,db2.example.org"],
    ),
]
FilePath = Annotated[Path, Meta(description="a file path", examples=["/etc/hearth/tls.pem"])]
KeyFile = Annotated[Path, Meta(description="a file path", examples=["/etc/hearth/tls.key"])]
ServerName = Annotated[
    str, Meta(min_length=1, max_length=100, description="text of 1 to 100 characters")
]
IconFile = Annotated[Path, Meta(description="a file path", examples=["/etc/hearth/icon.png"])]
IconData = Annotated[
    str,
    Meta(
        pattern=r"^data:image/[a-z]+;base64,[A-Za-z0-9+/]+=*\Z",
        max_length=280_000,
        description="an image of up to 200 KiB as a data URI",
        examples=["data:image/png;base64,iVBORw0KGgo="],
    ),
]
PageUrl = Annotated[
    str,
    Meta(
        pattern=r"^https?://[^/?#@\\\s\x00-\x1f]+([/?#][^\s\x00-\x1f]*)?\Z",
        max_length=1000,
        description="a URL that begins with https:// or http://",
        examples=["https://example.org/legal"],
    ),
]
NodeName = Annotated[
    str,
    Meta(
        pattern=r"^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$",
        description="up to 63 letters, digits, dots, hyphens and underscores",
        examples=["node1"],
    ),
]
Region = Annotated[
    str,
    Meta(
        pattern=r"^[a-z0-9][a-z0-9-]{0,31}$",
        description="up to 32 lowercase letters, digits and hyphens",
        examples=["europe"],
    ),
]
NodeRoles = Annotated[
    tuple[Literal["gateway", "rest", "voice", "jobs"], ...],
    Meta(min_length=1, description="a list with at least one of gateway, rest, voice, jobs"),
]
Seconds = Annotated[float, Meta(gt=0, le=3600, description="seconds, above 0 and at most 3600")]
Bytes = Annotated[int, Meta(ge=0, le=1 << 50, description="a whole number of bytes")]
Allowance = Annotated[
    int, Meta(ge=0, le=1 << 50, description="a whole number of bytes", examples=[10 << 30])
]
Kbps = Annotated[int, Meta(ge=0, le=100_000_000, description="a whole number of kbit/s")]
Boolean = Annotated[bool, Meta(description="true or false")]
WorkerCount = (
    Annotated[int, Meta(ge=1, le=64, description='a number from 1 to 64, or "auto"')]
    | Literal["auto"]
)
FileType = Annotated[
    str,
    Meta(
        pattern=r"^(\.[a-z0-9.]{1,32}|[a-z]+/(\*|[a-z0-9.+-]{1,100}))$",
        description="a type such as image/png or image/*, an extension such as .exe, or a list of"
        " these, in lowercase",
    ),
]
GuildId = Annotated[
    str,
    Meta(
        pattern=r"^[1-8]?[0-9]{1,18}\Z",
        description="a community ID in quotes, or a list of IDs",
    ),
]
FileBackend = Annotated[
    str,
    Meta(
        pattern=r"^(disk|s3://[A-Za-z0-9][A-Za-z0-9._-]{1,62}(/[A-Za-z0-9_-][A-Za-z0-9._-]*)*)$",
        description="disk, or s3://BUCKET or s3://BUCKET/PREFIX",
    ),
]
BucketRegion = Annotated[
    str,
    Meta(pattern=r"^[A-Za-z0-9-]{1,64}$", description="letters, digits and hyphens"),
]
BucketKeyId = Annotated[
    str,
    Meta(
        pattern=r"^[!-~]{1,256}$",
        description="text without spaces",
        examples=["hearth-key-id"],
    ),
]
BucketSecret = Annotated[
    str,
    Meta(
        pattern=r"^[!-~]{1,256}$",
        description="text without spaces",
        examples=["the-secret-of-this-key"],
    ),
]
BucketEndpoint = Annotated[
    str,
    Meta(
        pattern=r"^https?://[^/?#\s,]+(,https?://[^/?#\s,]+)*$",
        description="https://HOST:PORT or http://HOST:PORT, or several separated by commas",
        examples=["https://s3.eu-central-1.example.org"],
    ),
]
PublicEndpoint = Annotated[
    str,
    Meta(
        pattern=r"^https?://[A-Za-z0-9.-]+(:[0-9]{1,5})?$",
        description="https://HOST:PORT or http://HOST:PORT",
        examples=["https://files.example.org"],
    ),
]
TurnUrl = Annotated[
    str,
    Meta(
        pattern=r"^turns?:([^\s:,?\[\]/@]+|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?(\?transport=(udp|tcp))?$",
        description="turn:HOST:PORT?transport=udp, turns:HOST:PORT, or a list of these",
        examples=["turn:turn.example.org:3478?transport=udp"],
    ),
]

ContactAddress = Annotated[
    str,
    Meta(
        pattern=r"^[^\s@<>,:]+@[^\s@<>,:]+\.[^\s@<>,:.]+$",
        description="an email address, such as admin@example.org",
        examples=["admin@example.org"],
    ),
]


class Network(str):
    """An address, a network such as 10.0.0.0/8, or `unix` for clients of Unix sockets."""

    __slots__ = ()

    def __new__(cls, text: str) -> Self:
        """Return `text` if it is valid. Raises ValueError."""
        if text != "unix":
            ipaddress.ip_network(text)
        return super().__new__(cls, text)


class Ip(str):
    """An IP address."""

    __slots__ = ()

    def __new__(cls, text: str) -> Self:
        """Normalize `text`. Raises ValueError."""
        return super().__new__(cls, str(ipaddress.ip_address(text)))


class HostPort(str):
    """The host and port of a node."""

    __slots__ = ()

    def __new__(cls, text: str) -> Self:
        """Return `text` as the system shows this address. Raises ValueError.

        Nodes compare the senders of datagrams with the addresses in the settings.
        """
        match = re.fullmatch(rf"([\w.-]+|\[[0-9A-Fa-f.]*:[0-9A-Fa-f:.]+\]):{PORT_PATTERN}", text)
        if match is None:
            raise ValueError("no address")
        host = normalize_host(match[1].strip("[]"))
        return super().__new__(cls, format_host_port(host, int(match[2])))


NodeAddress = Annotated[
    HostPort,
    Meta(
        description="HOST:PORT, such as 10.0.0.1:7000, [fd00::1]:7000 or node1:7000",
        examples=["10.0.0.1:7000"],
    ),
]
TrustedProxy = Annotated[
    Network,
    Meta(description="an address, a network such as 10.0.0.0/8 or unix, or a list of these"),
]

PROVIDER_ID_PATTERN = r"[a-z0-9]{1,32}"
"""IDs have no underscores, because these separate the parts of an environment variable."""

IssuerUrl = Annotated[
    str,
    Meta(
        pattern=r"^(https://[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*|https://\[[0-9A-Fa-f:]+\]"
        r"|http://(localhost|127(\.[0-9]{1,3}){3}|\[::1\]))"
        r"(:([1-5]?[0-9]{1,4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?"
        r"(/[!$-;=@-~]*)?\Z",
        max_length=500,
        description="a URL with https://, or with http:// on this machine",
        examples=["https://login.example.org/realms/club"],
    ),
]

ClientId = Annotated[
    str,
    Meta(
        pattern=r"^[ -~]{1,500}\Z",
        description="the value issued by the provider",
        examples=["hearth"],
    ),
]

ClientSecret = Annotated[
    str,
    Meta(
        pattern=r"^[ -~]{1,2000}\Z",
        description="the value issued by the provider",
        examples=["a-long-random-text"],
    ),
]

ClaimText = Annotated[
    str,
    Meta(
        min_length=1,
        max_length=500,
        description="text of 1 to 500 characters",
        examples=["members"],
    ),
]
Scopes = Annotated[
    str,
    Meta(
        pattern=r"^[ -~]+\Z",
        description="scopes in one string, separated by spaces",
        examples=["openid profile offline_access"],
    ),
]
RecheckSeconds = Annotated[
    int, Meta(ge=0, le=1800, description="seconds from 0 to 1800", examples=[900])
]
_ID = r"([1-8][0-9]{18}|[1-9][0-9]{0,17})"
GroupGrants = Annotated[
    dict[str, tuple[Annotated[str, Meta(pattern=rf"^{_ID}(/{_ID})?\Z")], ...]],
    Meta(
        description='a table such as { board = ["COMMUNITY_ID", "COMMUNITY_ID/ROLE_ID"] }',
        examples=[{"board": ("1234/5678",)}],
    ),
]
ProviderName = Annotated[
    str,
    Meta(min_length=1, max_length=40, description="text of 1 to 40 characters", examples=["Club"]),
]

_FOLDER = r"/[^\x00-\x1f]*"

_BUCKET = r"s3://[A-Za-z0-9][A-Za-z0-9._-]{1,62}(/[A-Za-z0-9_-][A-Za-z0-9._-]*)*"

_SFTP = rf"sftp://[^\s:/]+@([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:{PORT_PATTERN})?{_FOLDER}"

BackupUrl = Annotated[
    str,
    Meta(
        pattern=rf"^({_FOLDER}|{_BUCKET}|{_SFTP})\Z",
        description="an absolute path, s3://BUCKET/PREFIX, or sftp://USER@HOST:PORT/PATH without a"
        " password",
        examples=["/mnt/backups/hearth"],
    ),
]

AgePublicKey = Annotated[
    str,
    Meta(
        pattern=r"^age1[02-9ac-hj-np-z]{58}\Z",
        description="a public key of 62 characters that begins with age1, or a list of these",
    ),
]

TimeOfDay = Annotated[
    str,
    Meta(
        pattern=r"^([01][0-9]|2[0-3]):[0-5][0-9]\Z",
        description='a time in quotes such as "03:00", or a list of these',
    ),
]

PeriodCount = Annotated[int, Meta(ge=0, le=10_000, description="a number from 0 to 10000")]

SftpKey = Annotated[Path, Meta(description="a file path", examples=["/etc/hearth/sftp_ed25519"])]

Fingerprint = Annotated[
    str,
    Meta(
        pattern=r"^SHA256:[A-Za-z0-9+/]{43}\Z",
        description="SHA256: and 43 characters, as `ssh-keygen -l` prints them, or a list of these",
    ),
]

RequestRate = Annotated[int, Meta(ge=1, le=10_000, description="a number from 1 to 10000")]

MessageLength = Annotated[int, Meta(ge=100, le=16_000, description="a number from 100 to 16000")]

ExpressionCount = Annotated[int, Meta(ge=0, le=1000, description="a number from 0 to 1000")]

ResponseSeconds = Annotated[int, Meta(ge=1, le=120, description="a number from 1 to 120")]

RetentionHours = Annotated[int, Meta(ge=1, le=8760, description="a number from 1 to 8760")]


class Host(str):
    """A host name or an IP address."""

    __slots__ = ()

    def __new__(cls, text: str) -> Self:
        """Normalize `text`. Raises ValueError."""
        return super().__new__(cls, normalize_host(text))


class PrivateHost(Host):
    """A host name or an IP address that exists in private networks only."""

    __slots__ = ()

    def __new__(cls, text: str) -> Self:
        """Normalize `text`. Raises ValueError."""
        if not is_private(host := super().__new__(cls, text)):
            raise ValueError("not private")
        return host


class MediaAddress(str):
    """A hostname or an IP address, optionally with a port."""

    __slots__ = ()

    def __new__(cls, text: str) -> Self:
        """Normalize `text`. Raises ValueError."""
        host, port = _split_optional_port(text)
        host = Ip(host) if ":" in host else normalize_host(host)
        if port is not None and not 0 < port <= 65535:
            raise ValueError("no port")
        return super().__new__(cls, format_host_port(host, port) if port else host)

    @property
    def host(self) -> str:
        """The hostname or IP address, without brackets."""
        return _split_optional_port(str(self))[0]

    @property
    def port(self) -> int:
        """The port, or 0 if there is none."""
        return _split_optional_port(self)[1] or 0


def _split_optional_port(text: str) -> tuple[str, int | None]:
    match = re.fullmatch(r"(?:\[(.+)\]|([^:]+))(?::([0-9]{1,9}))?", text)
    if match is None:
        return text, None
    return match[1] or match[2], int(match[3]) if match[3] else None


MediaHost = Annotated[
    MediaAddress,
    Meta(description="a hostname or an IP address, optionally with a port, or a list of these"),
]

PublicPort = Annotated[
    int, Meta(ge=1, le=65535, description="a number from 1 to 65535", examples=[30180])
]

PrivateHosts = Annotated[
    tuple[PrivateHost, ...],
    Meta(
        description="private addresses, or names that end with .local, .lan, .home.arpa or"
        " .internal"
    ),
]

TlsHost = Annotated[
    Host, Meta(description="a domain such as chat.example.org, an IP address, or a list of these")
]

RedirectAddress = Annotated[
    str,
    Meta(pattern=HOST_PORT_PATTERN, description="HOST:PORT, such as [::]:80, or a list of these"),
]

AcmeDirectoryUrl = Annotated[
    str, Meta(pattern=r"^https://[!-.0-~]+/[!-~]*$", description="a URL that begins with https://")
]

RootFile = Annotated[Path, Meta(description="a file path", examples=["/etc/hearth/acme-root.pem"])]

SetupHost = Annotated[Ip, Meta(description="an IP address", examples=["192.168.1.5"])]

ProxyNetwork = Annotated[
    str,
    Meta(
        pattern=r"^(host|[0-9]{1,3}(\.[0-9]{1,3}){3}/[0-9]{1,2})$",
        description="host, or a network such as 172.18.0.0/16",
        examples=["host"],
    ),
]

SetupPort = Annotated[int, Meta(ge=1, le=65535, description="a number from 1 to 65535")]
