"""Finds the addresses of this machine from its routes. Nothing is sent."""

import socket

LOOPBACK = "127.0.0.1"


def own_ipv4() -> str:
    """Return the IPv4 address that this machine uses for outside connections, or loopback."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        try:
            # Connecting a UDP socket only looks up the route. The address is one of RFC 5737.
            probe.connect(("192.0.2.1", 9))
        except OSError:
            return LOOPBACK
        return str(probe.getsockname()[0])


def every_address() -> str:
    """Return the host that stands for all addresses of this machine, with IPv6 if it has that."""
    try:
        socket.socket(socket.AF_INET6).close()
    except OSError:
        return "0.0.0.0"  # noqa: S104
    return "::"
