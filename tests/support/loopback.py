"""Restricts test servers to loopback: no DNS lookups, and no connections to other hosts."""

import errno
import os
import socket
import sys
from ipaddress import ip_address, ip_network
from typing import Any

NAMESPACE_VARIABLE = "TEST_NETWORK_NAMESPACE"
"""Identifies a namespace that a test created. Only inside it may a server look for a router."""

_NAMESPACE_NETWORKS = [*map(ip_network, ("192.168.77.0/24", "11.0.0.0/24", "239.255.255.250"))]
"""The networks in `services/router.py`, and the SSDP group."""

_NAT_PMP_PORT = 5351


def enforce() -> None:
    """Refuse name lookups and TCP connections to other hosts in this process from now on."""
    sys.addaudithook(check)


def check(event: str, args: tuple[Any, ...]) -> None:
    """Raise OSError before Python does something that another host could notice."""
    if event == "socket.getaddrinfo":
        host = args[0]
        ip = _ip(host)
        # Router discovery looks up its multicast group before it opens a socket.
        is_unicast = ip is not None and not ip.is_multicast
        allowed = not host or host in ("localhost", b"localhost") or is_unicast
    elif event == "socket.connect":
        connection, address = args
        if connection.family == socket.AF_UNIX:
            return
        if connection.type != socket.SOCK_STREAM and address[1] != _NAT_PMP_PORT:
            return  # Connecting a UDP socket sends nothing.
        host = address[0]
        ip = _ip(host)
        allowed = host == "localhost" or (ip is not None and ip.is_loopback)
    else:
        return
    if not allowed and not _is_in_test_namespace(ip):
        sys.stderr.write(f"a test server must not reach host={host!r}\n")
        raise OSError(errno.ENETUNREACH, "Servers of tests reach this machine only")


def _is_in_test_namespace(ip: Any) -> bool:
    return (
        ip is not None
        and any(ip in network for network in _NAMESPACE_NETWORKS)
        and NAMESPACE_VARIABLE in os.environ
        and os.readlink("/proc/thread-self/ns/net") == os.environ[NAMESPACE_VARIABLE]
    )


def _ip(host: str | bytes) -> Any:
    try:
        return ip_address(host.decode() if isinstance(host, bytes) else host)
    except ValueError:
        return None
