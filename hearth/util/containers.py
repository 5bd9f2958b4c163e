"""Detects whether this process runs in an application container, and how that is networked."""

import fcntl
import os
import socket
import struct
from array import array
from contextlib import suppress
from ipaddress import IPv4Interface

from hearth.util.hosts import is_private

IMAGE_MARKER_FILE = "/etc/hearth-image"

_MARKER_FILES = ("/.dockerenv", "/run/.containerenv", IMAGE_MARKER_FILE)

_CONTAINER_DRIVERS = ("veth", "tun", "macvlan", "ipvlan", "")
"""A host has other interfaces too: a network card, or at least Docker's bridge."""

_SIOCGIFADDR, _SIOCGIFNETMASK, _SIOCETHTOOL = 0x8915, 0x891B, 0x8946
_ETHTOOL_GDRVINFO = struct.pack("I192x", 3)


def in_image() -> bool:
    """Return whether this is Hearth's own image, rather than, say, a development container."""
    return os.path.exists(IMAGE_MARKER_FILE)


def in_container() -> bool:
    """Return whether this process runs under Docker, Podman or a compatible runtime."""
    if os.environ.get("container") in ("docker", "podman", "oci"):  # noqa: SIM112
        return True
    return any(os.path.exists(path) for path in _MARKER_FILES)


def container_networks() -> list[str]:
    """Return the networks from which the host and its other containers connect to this one.

    The list is empty outside a container, and in one that shares the host's network.
    """
    interfaces = _list_interfaces() if in_container() else []
    if any(driver not in _CONTAINER_DRIVERS for driver, _ in interfaces):
        return []
    # Only a bridge is private to the host. The other kinds can have the subnet of the host's LAN.
    return [
        str(address.network if driver == "veth" and is_private(str(address.ip)) else address.ip)
        for driver, address in interfaces
    ]


def interface_addresses() -> list[str]:
    """Return the IPv4 address of each interface but loopback."""
    return [str(address.ip) for _, address in _list_interfaces()]


def _list_interfaces() -> list[tuple[str, IPv4Interface]]:
    """Return the driver and IPv4 address of each interface but loopback."""
    interfaces: list[tuple[str, IPv4Interface]] = []
    with suppress(OSError), socket.socket(type=socket.SOCK_DGRAM) as sock:
        for name in (os.fsencode(name) for _, name in socket.if_nameindex() if name != "lo"):
            info = array("B", _ETHTOOL_GDRVINFO)
            request = struct.pack("16sP16x", name, info.buffer_info()[0])
            with suppress(OSError):  # Sandboxes such as gVisor name no driver.
                fcntl.ioctl(sock, _SIOCETHTOOL, request)
            driver = info[4:36].tobytes().partition(b"\0")[0].decode()
            with suppress(OSError):  # The interface has no address.
                address, mask = (
                    socket.inet_ntoa(fcntl.ioctl(sock, call, request)[20:24])
                    for call in (_SIOCGIFADDR, _SIOCGIFNETMASK)
                )
                interfaces.append((driver, IPv4Interface(f"{address}/{mask}")))
    return interfaces
