"""Doctor checks for the listen addresses."""

import errno
import os
import socket

from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.server import query_server
from hearth.config import Config
from hearth.util.hosts import split_host_port
from hearth.util.tcp_ports import ALLOW_LOW_PORTS, check_port

_LOOPBACK_FOR_WILDCARD = {"0.0.0.0": "127.0.0.1", "::": "::1"}  # noqa: S104 - nothing listens here
"""The address through which to reach a wildcard listener locally."""


def check_listening(config: Config) -> list[Finding]:
    """Connect to each address of the running server. Without one, check that they are free."""
    report = query_server(config, "report_health")
    if report is None:
        return [finding for address in config.http.listen for finding in check_free(address)]
    # The server's `--listen` can override the configuration.
    addresses = [
        address.rpartition("://")[2] for address in report["listening"]
    ] or config.http.listen
    return [
        _check_connection(address)
        for address in addresses
        if address != "inherited" and not address.endswith(":0")
    ]


def check_free(address: str, kind: socket.SocketKind = socket.SOCK_STREAM) -> list[Finding]:
    """Check that Hearth could open an address of the settings."""
    if address == "inherited" or address.startswith("unix:"):
        return []
    protocol, flag, setting = "TCP", "t", "http.listen"
    if kind == socket.SOCK_DGRAM:
        protocol, flag, setting = "UDP", "u", "voice.udp"
    host, port = split_host_port(address)
    try:
        _bind(host, port, kind)
    except OSError as error:
        if error.errno == errno.EACCES:
            text = f"This user is not allowed to listen on {protocol} {address}."
            remedy = f"Unless Hearth runs as a service, change {setting}, or run: {ALLOW_LOW_PORTS}"
            return [Finding("ports", "warning", text, remedy)]
        if error.errno == errno.EADDRINUSE:
            program = _program_at(host, port) if kind == socket.SOCK_STREAM else ""
            text = f"{program or 'Another program'} is using {protocol} {address}."
            remedy = f"Stop it (`ss -{flag}lpn sport = :{port}` shows it), or change {setting}."
        else:
            text = f"{protocol} {address} cannot be opened: {error.strerror}."
            remedy = f"Set {setting} to an address of this machine."
        return [Finding("ports", "trouble", text, remedy)]
    return [Finding("ports", "ok", f"{protocol} {address} is free.")]


def _program_at(host: str, port: int) -> str:
    obstacle = check_port(host, port)
    return f"The program {obstacle.program}" if obstacle and obstacle.program else ""


def _bind(host: str, port: int, kind: socket.SocketKind) -> None:
    """Bind each address of a host. As at startup, one available address is enough."""
    errors: list[OSError] = []
    infos = socket.getaddrinfo(host, port, type=kind, flags=socket.AI_PASSIVE)
    for family, _, _, _, name in infos:
        try:
            with socket.socket(family, kind) as probe:
                if kind == socket.SOCK_STREAM:
                    probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                probe.bind(name)
        except OSError as error:
            if error.errno not in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT):
                raise
            errors.append(error)
    if len(errors) == len(infos):
        raise errors[0]


def _check_connection(address: str) -> Finding:
    try:
        if address.startswith("unix:"):
            path = address.removeprefix("unix:")
            # A relative path starts at the directory of the server, which is unknown here.
            with socket.socket(socket.AF_UNIX) as probe:
                if os.path.isabs(path):
                    probe.connect(path)
        else:
            host, port = split_host_port(address)
            socket.create_connection((_LOOPBACK_FOR_WILDCARD.get(host, host), port)).close()
    except OSError as error:
        text = f"Cannot connect to {address} from this machine: {error.strerror}."
        remedy = (
            "Check that http.listen is the server's address, and check this machine's firewall"
            " (nft list ruleset, ufw status)."
        )
        return Finding("ports", "trouble", text, remedy)
    return Finding("ports", "ok", f"Hearth is listening on {address}.")
