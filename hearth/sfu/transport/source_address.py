"""Lets a wildcard UDP socket reply from the local address that was contacted (`IP_PKTINFO`).

Otherwise the kernel chooses the source by its routes. On a host with several addresses, such as a
floating IP, browsers and NATs then discard the replies.
"""

import contextlib
import socket
import sys
from ipaddress import ip_address
from typing import Any

ControlMessage = tuple[int, int, bytes]
"""A level, a type and data, as `sendmsg` and `recvmsg` use them."""

CONTROL_BYTES = socket.CMSG_SPACE(20)
"""The space for the larger of the two messages, which is IPv6's."""

_IP_PKTINFO = 8
"""Linux's number. Python has the constant only since 3.12."""


def report_local_addresses(sock: socket.socket) -> None:
    """Make `recvmsg` report each datagram's destination, if the socket has more than one."""
    if sys.platform != "linux" or not ip_address(sock.getsockname()[0]).is_unspecified:
        return
    with contextlib.suppress(OSError):  # Some sandboxes lack the option.
        if sock.family == socket.AF_INET:
            sock.setsockopt(socket.IPPROTO_IP, _IP_PKTINFO, 1)
        else:
            # This covers IPv4 too, in its mapped form.
            sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 1)


def add_local_address(remote: tuple[Any, ...], received: ControlMessage) -> tuple[Any, ...]:
    """Return a sender's address, followed by the packed local address that it wrote to."""
    level, _, info = received
    return (*remote, info[8:12] if level == socket.IPPROTO_IP else info[:16])


def split_address(address: tuple[Any, ...]) -> tuple[tuple[Any, ...], list[ControlMessage]]:
    """Return the remote address, and the control messages that select the source, if any."""
    local = address[-1]
    if not isinstance(local, bytes):
        return address, []
    # The interface stays 0, because the way back may be another one.
    if len(local) == 4:
        return address[:-1], [(socket.IPPROTO_IP, _IP_PKTINFO, bytes(4) + local + bytes(4))]
    return address[:-1], [(socket.IPPROTO_IPV6, socket.IPV6_PKTINFO, local + bytes(4))]
