"""Checks whether a TCP port can be bound, and if not, which program is using it."""

import errno
import os
import socket
from contextlib import suppress
from pathlib import Path
from typing import Literal, NamedTuple

ALLOW_LOW_PORTS = (
    "echo net.ipv4.ip_unprivileged_port_start=80 | sudo tee /etc/sysctl.d/hearth.conf"
    " && sudo sysctl --system"
)
"""The command that permanently lets unprivileged users bind ports 80 and up."""

_TCP_LISTEN = "0A"
"""The state of a listening socket in /proc/net/tcp."""


class PortConflict(NamedTuple):
    """Why a port is unavailable. `program` is empty if unknown."""

    port: int
    reason: Literal["taken", "forbidden"]
    program: str = ""


def check_port(host: str, port: int) -> PortConflict | None:
    """Return why this process cannot listen on a port of an IP address, or None if it can."""
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    try:
        with socket.socket(family) as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            if host == "::":
                probe.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
            probe.bind((host, port))
    except OSError as error:
        # The kernel checks permissions first, but a port conflict is more useful to report.
        listening = _sockets_on(port)
        if listening or error.errno == errno.EADDRINUSE:
            return PortConflict(port, "taken", _find_program(listening))
        return PortConflict(port, "forbidden")
    return None


def _sockets_on(port: int) -> set[str]:
    """Return the sockets that listen on a port, as the links in /proc name them."""
    sockets: set[str] = set()
    for table in ("tcp", "tcp6"):
        with suppress(OSError):
            for line in Path("/proc/net", table).read_text().splitlines()[1:]:
                row = line.split()
                if row[3] == _TCP_LISTEN and row[1].endswith(f":{port:04X}"):
                    sockets.add(f"socket:[{row[9]}]")
    return sockets


def _find_program(sockets: set[str]) -> str:
    """Return the name of a program that has one of these sockets. Only root sees all programs."""
    for process in Path("/proc").glob("[0-9]*") if sockets else ():
        with suppress(OSError):
            for descriptor in (process / "fd").iterdir():
                with suppress(FileNotFoundError):
                    if os.readlink(descriptor) in sockets:
                        return (process / "comm").read_text(errors="replace").strip()
    return ""
