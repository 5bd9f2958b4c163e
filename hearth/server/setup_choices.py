"""The four ways to reach a server that its setup page offers, and the settings of each."""

import json
from collections.abc import Collection
from typing import Literal
from urllib.parse import urlsplit

from hearth.config import Config
from hearth.config.derived import CHOSEN, Values
from hearth.config.reach import LETS_ENCRYPT
from hearth.edge.addresses import LOOPBACK, every_address, own_ipv4
from hearth.edge.hosts import address_of, is_private, loopback_of, normal_host, place_of
from hearth.edge.ports import Obstacle, obstacle_at
from hearth.edge.whole_files import replace_file

Way = Literal["domain", "address", "home", "proxy"]

SPARE_PORTS = range(8443, 8453)
"""Ports for HTTPS in a home network, if the usual one cannot be used."""

_HEAD = """\
# The setup page of Hearth wrote these settings. Your own settings win over them.
# Delete this file to make the server reachable from this machine only.
"""


class Unfit(Exception):
    """A choice that cannot work. The text is the name of the reason, which the page explains."""


class Choices:
    """The choices on this machine. The server itself has `own_ports` now, and will free them."""

    def __init__(self, config: Config, own_ports: Collection[int]) -> None:
        self._config, self._setup = config, config.setup
        self._own_ports = own_ports
        self._everywhere = config.setup.host or every_address()

    def obstacle(self, port: int | None = None) -> Obstacle | None:
        """Return why the server cannot have a port. The default is that for HTTPS."""
        port = port or self._setup.https_port
        return None if port in self._own_ports else obstacle_at(self._everywhere, port)

    def settings(self, way: Way, typed: str) -> Values:
        """Return the settings of a way, for the host that somebody typed. Raises Unfit."""
        host, setup = self._host(way, typed), self._setup
        if way == "proxy":
            return {
                "http": {
                    "listen": [place_of(LOOPBACK, setup.port)],
                    "public_url": f"https://{host}",
                    "trusted_proxies": [LOOPBACK, "::1"],
                },
                # Media cannot pass a proxy for HTTP.
                "voice": {"udp": place_of(self._everywhere, setup.port)},
            }
        secure = [setup.https_port, *(SPARE_PORTS if way == "home" else ())]
        plain = [setup.http_port, *([setup.port] if way == "home" else ())]
        here = loopback_of(host) if way == "home" else None
        listen, redirect = (self._first_free(each, here) for each in (secure, plain))
        if not listen:
            raise Unfit("port")
        issuer = "own" if way == "home" else "acme"
        values: Values = {
            "http": {"listen": listen},
            "tls": {"names": [host], "issuer": issuer, "redirect": redirect},
        }
        if not here and address_of(host) is not None and host != (own := setup.host or own_ipv4()):
            # The address is forwarded to this machine, so the media server cannot find it.
            values["voice"] = {"addresses": [host, own]}
        return values

    def _first_free(self, ports: list[int], host: str | None) -> list[str]:
        free = next((port for port in ports if self.obstacle(port) is None), None)
        return [] if free is None else [place_of(host or self._everywhere, free)]

    def _host(self, way: Way, typed: str) -> str:
        text = typed.strip().removeprefix("https://").removeprefix("http://").removesuffix("/")
        try:
            host = normal_host(text.removeprefix("[").removesuffix("]"))
        except ValueError:
            raise Unfit(way) from None
        is_address = address_of(host) is not None
        if way == "home":
            fits = is_private(host)
        else:
            fits = is_address if way == "address" else not is_address and "." in host
        if not fits:
            raise Unfit(way)
        # Private authorities can vouch for private hosts.
        is_public = way in ("domain", "address") and self._config.tls.acme_directory == LETS_ENCRYPT
        if is_public and is_private(host):
            raise Unfit("private")
        return host


def store_choice(config: Config, values: Values) -> None:
    """Keep the settings of a choice for all later starts. Raises OSError."""
    lines = [_HEAD]
    for section, table in values.items():
        # TOML writes these texts and lists as JSON does.
        lines += [f"[{section}]", *(f"{key} = {json.dumps(table[key])}" for key in table), ""]
    replace_file(config.server.data / CHOSEN, "\n".join(lines).encode())


def choice_of(config: Config) -> tuple[Way, str] | None:
    """Return the way and the host that these settings came from, or None before a choice."""
    host = urlsplit(config.http.public_url or "").hostname
    if host is None:
        return None
    if not config.tls.names:
        return "proxy", host
    if config.tls.is_own:
        return "home", host
    return "domain" if address_of(host) is None else "address", host
