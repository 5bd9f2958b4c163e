"""Restricts test servers to loopback: no DNS lookups, and no connections to other hosts."""

import errno
import socket
import sys
from ipaddress import ip_address
from typing import Any


def enforce() -> None:
    """Refuse name lookups and TCP connections to other hosts in this process from now on."""
    sys.addaudithook(check)


def check(event: str, args: tuple[Any, ...]) -> None:
    """Raise OSError before Python does something that another host could notice."""
    if event == "socket.getaddrinfo":
        host = args[0]
        allowed = not host or host in ("localhost", b"localhost") or _ip(host) is not None
    elif event == "socket.connect":
        connection, address = args
        if connection.family == socket.AF_UNIX or connection.type != socket.SOCK_STREAM:
            return  # Connecting a UDP socket sends nothing.
        host = address[0]
        ip = _ip(host)
        allowed = host == "localhost" or (ip is not None and ip.is_loopback)
    else:
        return
    if not allowed:
        sys.stderr.write(f"a test server must not reach host={host!r}\n")
        raise OSError(errno.ENETUNREACH, "Servers of tests reach this machine only")


def _ip(host: str | bytes) -> Any:
    try:
        return ip_address(host.decode() if isinstance(host, bytes) else host)
    except ValueError:
        return None
