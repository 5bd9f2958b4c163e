"""The network modes that the setup page offers, and the settings for each."""

import json
from collections.abc import Collection
from typing import Literal
from urllib.parse import urlsplit

from hearth.config import Config
from hearth.config.derived import SETUP_CHOICE_FILE, ConfigValues
from hearth.config.sections import LETS_ENCRYPT
from hearth.util.addresses import LOOPBACK, local_ipv4, wildcard_host
from hearth.util.atomic_write import write_atomically
from hearth.util.containers import in_container
from hearth.util.hosts import (
    format_host_port,
    format_origin,
    is_private,
    loopback_address,
    normalize_host,
    parse_ip,
    split_host_port,
)
from hearth.util.tcp_ports import PortConflict, check_port

SetupMode = Literal["domain", "address", "home", "proxy", "tunnel", "local"]

FALLBACK_PORTS = range(8443, 8453)
"""Ports for HTTPS in a home network, if the usual one cannot be used."""

_FILE_HEADER = """\
# The setup page of Hearth wrote these settings. Your own settings win over them.
# Delete this file to make the server reachable from this machine only.
"""


class InvalidChoiceError(Exception):
    """A choice that cannot work. The message is a reason code, which the page translates."""


def container_host_address(config: Config) -> str | None:
    """Return the address of the container's host, or None if there is none or it is unknown.

    Browsers cannot reach a container's own address, but they must reach its voice address.
    """
    if config.setup.host or not config.voice.addresses or not in_container():
        return None
    return str(config.voice.addresses[0])


class SetupPlanner:
    """Turns a choice into settings. `own_ports` count as free: the server will release them."""

    def __init__(self, config: Config, own_ports: Collection[int]) -> None:
        self._config, self._setup = config, config.setup
        self._own_ports = own_ports
        self._bind_host = config.setup.host or wildcard_host()

    def check_port(self, port: int | None = None) -> PortConflict | None:
        """Return why a port is unavailable. The default is the HTTPS port."""
        port = port or self._setup.https_port
        return None if port in self._own_ports else check_port(self._bind_host, port)

    def build_values(self, mode: SetupMode, raw_host: str) -> ConfigValues:
        """Return the settings for a mode and an entered host. Raises `InvalidChoiceError`."""
        setup = self._setup
        if mode == "local":
            address = format_host_port(LOOPBACK, setup.port)
            url = format_origin("http", "localhost", setup.port)
            return {"http": {"listen": [address], "public_url": url}} | self._local_voice(address)
        host = self._validate_host(mode, raw_host)
        if mode in ("proxy", "tunnel"):
            tunnel: ConfigValues = {"network": {"tunnel": True}} if mode == "tunnel" else {}
            return tunnel | {
                "http": {
                    "listen": [format_host_port(LOOPBACK, setup.port)],
                    "public_url": f"https://{host}",
                    "trusted_proxies": [LOOPBACK, "::1"],
                },
                # Media cannot pass through an HTTP proxy.
                "voice": {"udp": format_host_port(self._bind_host, setup.port)},
            }
        secure = [setup.https_port, *(FALLBACK_PORTS if mode == "home" else ())]
        plain = [setup.http_port, *([setup.port] if mode == "home" else ())]
        loopback = loopback_address(host) if mode == "home" else None
        listen, redirect = (self._first_free(number, loopback) for number in (secure, plain))
        if not listen:
            raise InvalidChoiceError("port")
        issuer = "own" if mode == "home" else "acme"
        values: ConfigValues = {
            "http": {"listen": listen},
            "tls": {"names": [host], "issuer": issuer, "redirect": redirect},
        }
        if loopback:
            return values | self._local_voice(listen[0])
        if parse_ip(host) is not None and host != (local_host := setup.host or local_ipv4()):
            # The address is behind NAT, so the media server cannot detect it.
            values["voice"] = {"addresses": [host, local_host]}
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

    def _validate_host(self, mode: SetupMode, raw_host: str) -> str:
        text = raw_host.strip().removeprefix("https://").removeprefix("http://").removesuffix("/")
        try:
            host = normalize_host(text.removeprefix("[").removesuffix("]"))
        except ValueError:
            raise InvalidChoiceError(mode) from None
        is_address = parse_ip(host) is not None
        if mode == "home":
            is_valid = is_private(host)
        else:
            is_valid = is_address if mode == "address" else not is_address and "." in host
        if not is_valid:
            raise InvalidChoiceError(mode)
        # Private CAs can issue certificates for private hosts.
        is_public = (
            mode in ("domain", "address") and self._config.tls.acme_directory == LETS_ENCRYPT
        )
        if is_public and is_private(host):
            raise InvalidChoiceError("private")
        return host


def store_choice(config: Config, values: ConfigValues) -> None:
    """Keep the settings of a choice for all later starts. Raises OSError."""
    lines = [_FILE_HEADER]
    for section, table in values.items():
        # These strings and lists have the same syntax in TOML and JSON.
        lines += [f"[{section}]", *(f"{key} = {json.dumps(table[key])}" for key in table), ""]
    write_atomically(config.server.data / SETUP_CHOICE_FILE, "\n".join(lines).encode())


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
