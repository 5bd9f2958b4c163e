"""The network modes that the setup page offers, and the settings for each."""

import json
from collections.abc import Collection, Sequence
from typing import Literal
from urllib.parse import urlsplit

from msgspec import Struct

from hearth.config import Config
from hearth.config.container_proxy import locate_proxy
from hearth.config.derived import SETUP_CHOICE_FILE, ConfigValues
from hearth.config.load import ConfigError, parse_option
from hearth.config.sections import LETS_ENCRYPT
from hearth.server.tls.setup_code import container_host_address, is_containerized
from hearth.server.tls.setup_visit import Visit, parse_address
from hearth.util.addresses import LOOPBACK, local_ipv4, wildcard_host
from hearth.util.atomic_write import write_atomically
from hearth.util.containers import container_networks
from hearth.util.hosts import (
    format_host_port,
    format_origin,
    is_private,
    loopback_address,
    parse_ip,
    split_host_port,
)
from hearth.util.tcp_ports import PortConflict, check_port

SetupMode = Literal["domain", "address", "home", "proxy", "tunnel", "local"]

FALLBACK_PORTS = range(8443, 8453)
"""Ports for HTTPS in a home network, if the usual one cannot be used."""

_THIS_MACHINE = ("localhost", LOOPBACK, "::1")

_FILE_HEADER = """\
# The setup page of Hearth wrote these settings. Your own settings win over them.
# Delete this file to make the server reachable from this machine only.
"""


class InvalidChoiceError(Exception):
    """A choice that cannot work. The message is a reason code, which the page translates."""


class Proposal(Struct):
    """The initial values of the page's form for one mode."""

    host: str
    port: int
    """The public URL's port, unless the operator enters one."""
    voice_addresses: list[str]
    voice_follows_host: bool
    """Whether the entered host goes before `voice_addresses`."""
    voice_port: int


class SetupPlanner:
    """Proposes choices, and turns one into settings.

    `own_ports` count as free: the server will release them. Scripts have no `visit`.
    """

    def __init__(
        self, config: Config, own_ports: Collection[int], visit: Visit | None = None
    ) -> None:
        self._config, self._setup = config, config.setup
        self._own_ports, self._visit = own_ports, visit
        self._bind_host = config.setup.host or wildcard_host()
        self._proxy = visit and visit.proxy
        self._is_container = is_containerized(config)
        networks = container_networks() if self._is_container else []
        self.proxy_network = locate_proxy(self._proxy.address, networks) if self._proxy else None
        self.published_port = port = config.setup.port
        """The number under which browsers reach the setup page's port."""
        if visit and not visit.proxy and visit.local_port == port:
            is_ssh_tunnel = visit.host in _THIS_MACHINE and not self._is_container
            self.published_port = port if is_ssh_tunnel else visit.port
        self.shares_port = self.published_port != port or (
            visit is not None and self._is_container and config.setup.https_port == 443
        )
        """Whether HTTPS and media use the page's port, the only one known to be published."""

    def check_port(self, port: int | None = None) -> PortConflict | None:
        """Return why a port is unavailable. The default is the HTTPS port."""
        port = port or self._setup.https_port
        return None if port in self._own_ports else check_port(self._bind_host, port)

    def suggest_mode(self) -> SetupMode | None:
        """Return the mode that fits the way in which the browser came, if that tells."""
        if self._proxy:
            return "proxy"
        if self._visit is None or not self.shares_port:
            return None
        host = self._visit.host
        if host in _THIS_MACHINE:
            return "local"
        return "home" if is_private(host) or not (parse_ip(host) or "." in host) else "domain"

    def propose(self, mode: SetupMode) -> Proposal:
        """Return what the operator has to confirm for a mode."""
        config, opened = self._config, self._visit.host if self._visit else ""
        own = "" if self._is_container else str(self._setup.host or local_ipv4())
        known = [] if opened in _THIS_MACHINE else [opened]
        known += [container_host_address(config) or own]
        fitting = (
            host
            for host in known
            if host
            and self._is_valid_host(mode, host)
            and not (mode in ("domain", "address") and is_private(host))
        )
        addresses = [host for host in known if parse_ip(host)][:1]
        is_behind_nat = not own or (
            mode != "home" and is_private(own) and not loopback_address(own)
        )
        follows = is_behind_nat and mode != "tunnel" and not (self._proxy and self._proxy.is_cdn)
        if "voice.addresses" in config.source.names:
            addresses, follows = list(map(str, config.voice.addresses)), False
        voice_port = self.published_port if self.shares_port else self._bound_port(mode)
        if "voice.udp" in config.source.names:
            voice_port = self._media_port(mode)
        if "voice.public_port" in config.source.names:
            voice_port = config.voice.public_port or voice_port
        return Proposal(next(fitting, ""), self._public_port(mode), addresses, follows, voice_port)

    def build_values(
        self,
        mode: SetupMode,
        address: str,
        voice_addresses: Sequence[str] = (),
        voice_port: int | None = None,
    ) -> ConfigValues:
        """Return the settings for what the operator entered. Raises `InvalidChoiceError`."""
        if mode == "local":
            return self._local_values()
        host, port = self._validate_address(mode, address)
        if mode in ("proxy", "tunnel"):
            values, tcp_port = self._proxy_values(mode), self.published_port
        else:
            values, tcp_port = self._https_values(mode, host), port
            if mode != "home" and self.shares_port and self._visit and is_private(self._visit.host):
                tcp_port = self.published_port  # In the home network, port 443 is the host's own.
        if "tls" not in values or self.shares_port or port != self._bound_port(mode):
            values["http"]["public_url"] = format_origin("https", host, port)
        voice = values.pop("voice", {})
        try:
            entered = parse_option("setup", "voice", "addresses", ",".join(voice_addresses))
        except ConfigError:
            raise InvalidChoiceError("voice_address") from None
        # The server offers its own address by itself, except on a container's network.
        is_detected = not (self._is_container and container_networks())
        own = (self._setup.host or local_ipv4()) if is_detected else ""
        addresses = [str(entry) for entry in entered if entry != own or not is_private(own)]
        if addresses not in ([], [own]):
            voice["addresses"] = addresses
        if voice_port and voice_port != self._media_port(mode):
            voice["public_port"] = voice_port
        if tcp_port != voice.get("public_port", self._bound_port(mode)):
            voice["public_tcp_port"] = tcp_port
        return values | ({"voice": voice} if voice else {})

    def _bound_port(self, mode: SetupMode) -> int:
        """Return the first port on which the server will listen."""
        if self.shares_port or mode in ("proxy", "tunnel", "local"):
            return self._setup.port
        ports = [self._setup.https_port, *(FALLBACK_PORTS if mode == "home" else ())]
        return next((port for port in ports if self.check_port(port) is None), ports[0])

    def _media_port(self, mode: SetupMode) -> int:
        udp = self._config.voice.udp if "voice.udp" in self._config.source.names else None
        return (udp and split_host_port(udp)[1]) or self._bound_port(mode)

    def _public_port(self, mode: SetupMode) -> int:
        if mode in ("domain", "address"):
            return self._setup.https_port
        if mode in ("proxy", "tunnel"):
            visit = self._visit
            return visit.port if visit and visit.proxy and visit.is_https else 443
        return self.published_port if self.shares_port else self._bound_port(mode)

    def _local_values(self) -> ConfigValues:
        listen, port = format_host_port(LOOPBACK, self._setup.port), self._public_port("local")
        values: ConfigValues = {
            "http": {"listen": [listen], "public_url": format_origin("http", "localhost", port)}
        }
        values |= self._local_voice(listen)
        if self.shares_port:
            values.setdefault("voice", {}).update(addresses=[LOOPBACK], public_port=port)
        return values

    def _proxy_values(self, mode: SetupMode) -> ConfigValues:
        # In a container, loopback stands for the ranges from `list_proxy_ranges`.
        host, trusted, proxy = LOOPBACK, [LOOPBACK, "::1"], self._proxy
        if proxy and not self.proxy_network and proxy.address not in _THIS_MACHINE:
            host, trusted = self._bind_host, [proxy.address]
        if proxy and not proxy.forwards_clients:
            trusted = []
        port = self._setup.port
        values: ConfigValues = {"network": {"tunnel": True}} if mode == "tunnel" else {}
        if self.proxy_network:
            values["setup"] = {"proxy_network": self.proxy_network}
        listen = [format_host_port(host, port)]
        return values | {
            "http": {"listen": listen, "trusted_proxies": trusted},
            # Media cannot pass through an HTTP proxy.
            "voice": {"udp": format_host_port(self._bind_host, port)},
        }

    def _https_values(self, mode: SetupMode, host: str) -> ConfigValues:
        setup, is_home = self._setup, mode == "home"
        loopback = loopback_address(host) if is_home and not self.shares_port else None
        listen = self._first_free([self._bound_port(mode)], loopback)
        if not listen:
            raise InvalidChoiceError("port")
        if not self.shares_port:
            plain = [setup.http_port, *([setup.port] if is_home else ())]
            redirect = self._first_free(plain, loopback)
        elif is_home:
            redirect = listen
        else:
            # The host's ports 443 and 80 can lead to the same numbers, or to the page's port.
            redirect = list(dict.fromkeys(listen + self._first_free([setup.http_port], None)))
            listen = list(dict.fromkeys(listen + self._first_free([setup.https_port], None)))
        values: ConfigValues = {
            "http": {"listen": listen},
            "tls": {"names": [host], "issuer": "own" if is_home else "acme", "redirect": redirect},
        }
        if loopback:
            return values | self._local_voice(listen[0])
        if parse_ip(host) is not None and host != (local_host := setup.host or local_ipv4()):
            # The address is behind NAT, so the media server cannot detect it.
            values["voice"] = {"addresses": [host] if self.shares_port else [host, local_host]}
        return values

    def _local_voice(self, listen: str) -> ConfigValues:
        """Return the voice settings for a server on loopback."""
        if container_host_address(self._config) in (None, LOOPBACK):
            return {}
        # Clients are told to send media to the host's address.
        return {"voice": {"udp": format_host_port(self._bind_host, split_host_port(listen)[1])}}

    def _first_free(self, ports: list[int], host: str | None) -> list[str]:
        free = next((port for port in ports if self.check_port(port) is None), None)
        return [] if free is None else [format_host_port(host or self._bind_host, free)]

    def _is_valid_host(self, mode: SetupMode, host: str) -> bool:
        if mode == "home":
            return is_private(host)
        if mode == "proxy" and self._visit and self._proxy and host == self._visit.host:
            return True
        is_address = parse_ip(host) is not None
        return is_address if mode == "address" else not is_address and "." in host

    def _validate_address(self, mode: SetupMode, address: str) -> tuple[str, int]:
        try:
            host, port = parse_address(address)
        except ValueError:
            raise InvalidChoiceError(mode) from None
        if not self._is_valid_host(mode, host):
            raise InvalidChoiceError(mode)
        # Private CAs can issue certificates for private hosts.
        is_public = (
            mode in ("domain", "address") and self._config.tls.acme_directory == LETS_ENCRYPT
        )
        if is_public and is_private(host):
            raise InvalidChoiceError("private")
        return host, port or self._public_port(mode)


def store_choice(config: Config, values: ConfigValues) -> None:
    """Keep the settings of a choice for all later starts. Raises OSError."""
    lines = [_FILE_HEADER]
    for section, table in values.items():
        # These strings and lists have the same syntax in TOML and JSON.
        lines += [f"[{section}]", *(f"{key} = {json.dumps(table[key])}" for key in table), ""]
    write_atomically(
        config.server.data / SETUP_CHOICE_FILE, "\n".join(lines).encode(), make_dir=True
    )


def infer_choice(config: Config) -> tuple[SetupMode, str] | None:
    """Return the mode and host behind this configuration, or None before a choice."""
    url = urlsplit(config.http.public_url or "")
    if (host := url.hostname) is None:
        return None
    if url.scheme == "http":
        return "local", host
    if not config.tls.names:
        return "tunnel" if config.network.tunnel else "proxy", host
    if config.tls.uses_local_ca:
        return "home", host
    return "domain" if parse_ip(host) is None else "address", host
