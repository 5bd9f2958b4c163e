"""The findings of `hearth doctor` about the addresses that Hearth listens on."""

import errno
import os
import socket

from hearth.commands.checkup import Finding
from hearth.commands.checkup_server import consult
from hearth.config import Config
from hearth.edge.ports import ALLOW_LOW_PORTS, obstacle_at

_OWN_ADDRESS = {"0.0.0.0": "127.0.0.1", "::": "::1"}  # noqa: S104 - nothing listens here
"""The address at which this machine reaches a port that is open on all addresses."""


def check_listening(config: Config) -> list[Finding]:
    """Connect to each address of the running server. Without one, check that they are free."""
    report = consult(config, "report_health")
    if report is None:
        return [found for each in config.http.listen for found in check_free(each)]
    # The command line of the server can name other addresses than the settings.
    places = [each.rpartition("://")[2] for each in report["listening"]] or config.http.listen
    return [_connect(each) for each in places if each != "inherited" and not each.endswith(":0")]


def check_free(place: str, kind: socket.SocketKind = socket.SOCK_STREAM) -> list[Finding]:
    """Check that Hearth could open an address of the settings."""
    if place == "inherited" or place.startswith("unix:"):
        return []
    protocol, letter, setting = "TCP", "t", "listen in [http]"
    if kind == socket.SOCK_DGRAM:
        protocol, letter, setting = "UDP", "u", "udp in [voice]"
    host, port = _split(place)
    try:
        _bind(host, port, kind)
    except OSError as error:
        if error.errno == errno.EACCES:
            text = f"This user may not open {protocol} {place}."
            todo = f"Unless Hearth runs as a service, change {setting}, or run: {ALLOW_LOW_PORTS}"
            return [Finding("ports", "warning", text, todo)]
        if error.errno == errno.EADDRINUSE:
            program = _program_at(host, port) if kind == socket.SOCK_STREAM else ""
            text = f"{program or 'Another program'} uses {protocol} {place}."
            todo = f"Stop it (`ss -{letter}lpn sport = :{port}` shows it), or change {setting}."
        else:
            text = f"{protocol} {place} cannot be opened: {error.strerror}."
            todo = f"Set {setting} to an address of this machine."
        return [Finding("ports", "trouble", text, todo)]
    return [Finding("ports", "ok", f"{protocol} {place} is free.")]


def _program_at(host: str, port: int) -> str:
    obstacle = obstacle_at(host, port)
    return f"The program {obstacle.program}" if obstacle and obstacle.program else ""


def _bind(host: str, port: int, kind: socket.SocketKind) -> None:
    """Bind each address of a host. As at a start, one address that this machine has is enough."""
    lacking: list[OSError] = []
    found = socket.getaddrinfo(host, port, type=kind, flags=socket.AI_PASSIVE)
    for family, _, _, _, name in found:
        try:
            with socket.socket(family, kind) as probe:
                if kind == socket.SOCK_STREAM:
                    probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                probe.bind(name)
        except OSError as error:
            if error.errno not in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT):
                raise
            lacking.append(error)
    if len(lacking) == len(found):
        raise lacking[0]


def _connect(place: str) -> Finding:
    try:
        if place.startswith("unix:"):
            path = place.removeprefix("unix:")
            # A relative path starts at the directory of the server, which is unknown here.
            with socket.socket(socket.AF_UNIX) as probe:
                if os.path.isabs(path):
                    probe.connect(path)
        else:
            host, port = _split(place)
            socket.create_connection((_OWN_ADDRESS.get(host, host), port)).close()
    except OSError as error:
        text = f"{place} accepts no connection from this machine: {error.strerror}."
        todo = (
            "Check that listen in [http] is the address of the server, and the firewall of this"
            " machine (nft list ruleset, ufw status)."
        )
        return Finding("ports", "trouble", text, todo)
    return Finding("ports", "ok", f"Hearth listens on {place}.")


def _split(place: str) -> tuple[str, int]:
    host, _, port = place.rpartition(":")
    return host.removeprefix("[").removesuffix("]"), int(port)
