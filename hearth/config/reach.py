"""The sections that say how people reach the server: its certificate, and its setup page."""

from pathlib import Path
from typing import Annotated, Literal, Self

from msgspec import Meta, Struct

from hearth.config.values import HOST_PORT_PATTERN, Boolean, FilePath, Ip, KeyFile
from hearth.util.hosts import is_private, normalize_host

LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory"


class Host(str):
    """A host name or an IP address."""

    __slots__ = ()

    def __new__(cls, text: str) -> Self:
        """Return `text` in its usual form. Raises ValueError."""
        return super().__new__(cls, normalize_host(text))


class PrivateHost(Host):
    """A host name or an IP address that exists in private networks only."""

    __slots__ = ()

    def __new__(cls, text: str) -> Self:
        """Return `text` in its usual form. Raises ValueError."""
        if not is_private(host := super().__new__(cls, text)):
            raise ValueError("not private")
        return host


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
RootFile = Annotated[
    Path, Meta(description="the name of a file", examples=["/etc/hearth/acme-root.pem"])
]
SetupHost = Annotated[Ip, Meta(description="an IP address", examples=["192.168.1.5"])]
SetupPort = Annotated[int, Meta(ge=1, le=65535, description="a number from 1 to 65535")]


class TlsConfig(Struct, frozen=True, kw_only=True):
    """[HTTPS](https.md) without a proxy. Set `names`, or `certificate` and `key`.

    Every TCP address of `listen` then uses TLS 1.2 or later. A new certificate is used from the
    next connection on. If it cannot be used, the log says why and the old certificate stays. From
    14 days before a certificate expires without a successor, operators get an alert.
    """

    names: tuple[TlsHost, ...] = ()
    """The domains or IP addresses of this server. Hearth gets a certificate for them and renews it.
    With this setting, `listen` defaults to port 443 of every address, and `public_url` to the first
    name. Write names with other letters than a to z in their `xn--` form."""

    more_names: PrivateHosts = ()
    """Further private names and addresses for a certificate of the server's own authority, such as
    the address in a VPN. Other certificates ignore them. Links keep the first of `names`."""

    issuer: Literal["auto", "acme", "own"] = "auto"
    """The source of the certificate for `names`. `acme` is the authority of `acme_directory`, and
    using it accepts its terms of service. `own` is an authority of this server for
    [home networks](https.md#a-home-network). `auto` means `own` if all names are private, and
    otherwise `acme`."""

    acme_directory: AcmeDirectoryUrl = LETS_ENCRYPT
    """The directory of an authority that speaks ACME. The default is Let's Encrypt."""

    acme_root: RootFile | None = None
    """File with the root certificate that `acme_directory` itself uses for HTTPS, in PEM. Only
    private authorities need it."""

    redirect: tuple[RedirectAddress, ...] = ()
    """Addresses for plain HTTP beside `names`. They answer the authority, show the help page for
    home networks, and send everyone else to HTTPS. If this is not set, Hearth tries port 80 of each
    address on which it has port 443. An empty list in the settings turns that off."""

    certificate: FilePath | None = None
    """File with a certificate that you renew yourself, followed by the intermediate certificates,
    in PEM. Hearth looks for a new file each second. [`hearth admin cert`](cli.md#hearth-admin)
    creates one for tests."""

    key: KeyFile | None = None
    """File with the private key of the certificate, in PEM and without a password."""

    @property
    def uses_local_ca(self) -> bool:
        """Whether the server's own authority issues its certificate."""
        if not self.names or self.issuer == "acme":
            return False
        return self.issuer == "own" or all(map(is_private, self.names))

    @property
    def hosts(self) -> tuple[str, ...]:
        """All names for which Hearth gets its certificate."""
        more = self.more_names if self.uses_local_ca else ()
        return tuple(dict.fromkeys(map(str, (*self.names, *more))))


class SetupConfig(Struct, frozen=True, kw_only=True):
    """The [setup page](install.md#the-first-start) of a new server.

    Hearth offers the page if the data directory is new, and no setting says how people reach the
    server. The page stores its choice in `tls/setup.toml` of the data directory. Your own settings
    win over that file, and with `listen` it is ignored.
    """

    enabled: Boolean = True
    """Whether a new server offers the page."""

    host: SetupHost | None = None
    """The only address of this machine that the page and its choices open to other machines. If it
    is not set, the page uses the main address, and the choices use every address."""

    port: SetupPort = 8080
    """The port of the page. The server has the same port on 127.0.0.1 until you choose, and behind
    a proxy."""

    https_port: SetupPort = 443
    """The port for HTTPS. Public authorities connect to ports 443 and 80 only."""

    http_port: SetupPort = 80
    """The port that sends visitors to HTTPS."""
