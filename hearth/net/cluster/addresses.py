"""Resolves the node addresses in the settings. Nodes exchange only IP addresses."""

import asyncio
import socket

from hearth.core.cluster.nodes import NodeAddress
from hearth.util.hosts import loopback_address, parse_ip, split_host_port

RESOLVE_TIMEOUT_S = 5.0


class AddressError(Exception):
    """`cluster.address` cannot be used at the moment. The message says why, without addresses."""


def parse_node_address(text: str) -> NodeAddress | None:
    """Return an address such as `10.0.0.1:7000` or `[fd00::1]:7000`, or None for a hostname."""
    host, port = split_host_port(text)
    return None if parse_ip(host) is None else NodeAddress(host, port)


async def resolve_node_address(text: str) -> list[NodeAddress]:
    """Return the addresses of HOST:PORT, IPv4 first. There are none if the lookup fails."""
    if literal := parse_node_address(text):
        return [literal]
    host, port = split_host_port(text)
    try:
        async with asyncio.timeout(RESOLVE_TIMEOUT_S):
            found = await asyncio.to_thread(socket.getaddrinfo, host, port, type=socket.SOCK_DGRAM)
    except OSError:
        return []
    hosts = sorted({str(info[4][0]) for info in found}, key=lambda ip: (":" in ip, ip))
    return [NodeAddress(ip, port) for ip in hosts]


async def resolve_own_address(text: str) -> list[NodeAddress]:
    """Return the addresses at which this node can listen, best first. Raises `AddressError`."""
    if literal := parse_node_address(text):
        return [literal]
    found = await resolve_node_address(text)
    if not found:
        raise AddressError("the hostname in cluster.address does not resolve")
    local = [address for address in found if _is_local(address.host)]
    if not local:
        raise AddressError("the hostname in cluster.address resolves to another machine")
    if loopback_address(split_host_port(text)[0]):
        return local
    # Debian maps a machine's own name to 127.0.1.1, where no other node could reach it.
    reachable = [address for address in local if not loopback_address(address.host)]
    if not reachable:
        raise AddressError("the hostname in cluster.address resolves to loopback; see /etc/hosts")
    return reachable


async def has_moved(text: str, current: NodeAddress) -> bool:
    """Return whether this node's hostname now leads to another of this machine's addresses."""
    try:
        found = await resolve_own_address(text)
    except AddressError:  # An outage of DNS must not stop a node.
        return False
    # IPv4 and IPv6 addresses come from separate queries, and one of them can fail.
    has_family = any((":" in address.host) == (":" in current.host) for address in found)
    return has_family and current not in found


def _is_local(host: str) -> bool:
    try:
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        with socket.socket(family, socket.SOCK_DGRAM) as sock:
            sock.bind((host, 0))
    except OSError:
        return False
    return True
