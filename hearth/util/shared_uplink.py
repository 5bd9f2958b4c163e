"""The state of a machine's uplink, in memory that all of its processes share.

During a call, the media server publishes a rate for *transfers*: downloads, backups and uploads to
a bucket. There are no locks. A lost update miscounts one chunk, which does no harm.
"""

import ctypes
import math
import mmap
import os
import tempfile
from functools import cache
from ipaddress import ip_network

from hearth.util.hosts import is_private, parse_ip

MEDIA_PROCESSES = 64

_BURST_S = 0.005
"""How much unused time transfers may catch up on. Timers aren't more precise."""

_CARRIER_NAT = ip_network("100.64.0.0/10")


class MediaReport(ctypes.Structure):
    """One media process's observation and demand. See `hearth.sfu.uplink.paths.Observation`."""

    _fields_ = (
        ("expires_at", ctypes.c_double),
        ("demand", ctypes.c_double),
        ("delay_s", ctypes.c_double),
        ("loss", ctypes.c_double),
        ("newest", ctypes.c_double * 2),
        ("networks", ctypes.c_uint32 * 3),
        ("delayed", ctypes.c_uint32 * 3),
        ("lossy", ctypes.c_uint32 * 3),
    )


class _State(ctypes.Structure):
    """Times are monotonic seconds, and rates are bits/s."""

    _fields_ = (
        ("expires_at", ctypes.c_double),
        ("pace", ctypes.c_double),
        ("limit", ctypes.c_double),
        ("proven", ctypes.c_double),
        ("excused_until", ctypes.c_double),
        ("transfer_bitrate", ctypes.c_double),
        ("transfers_free_at", ctypes.c_double),
        ("transfer_bytes", ctypes.c_uint64),
        ("video_bytes", ctypes.c_uint64),
        ("reports", MediaReport * MEDIA_PROCESSES),
    )


class SharedUplink:
    """A view of the state in the file `descriptor`, or without one, a state of its own."""

    def __init__(self, descriptor: int = -1) -> None:
        self.state = _State.from_buffer(mmap.mmap(descriptor, ctypes.sizeof(_State)))

    def transfer_bitrate(self, now: float) -> float:
        """Return the bits/s for all transfers together. Without a call, that's infinity."""
        return self.state.transfer_bitrate if now < self.state.expires_at else math.inf

    def reserve(self, size: int, now: float) -> float:
        """Count bytes of a transfer, and return how many seconds they must wait."""
        state = self.state
        starts_at = max(state.transfers_free_at, now - _BURST_S)
        state.transfers_free_at = starts_at + size * 8 / self.transfer_bitrate(now)
        return max(0.0, starts_at - now)

    def count_transfer(self, size: int) -> None:
        """Record bytes of a transfer that have been sent."""
        self.state.transfer_bytes += size


@cache
def uplink_descriptor() -> int:
    """Return the file of this server's state. Forked workers inherit it, and children get it."""
    if hasattr(os, "memfd_create"):
        descriptor = os.memfd_create("hearth-uplink")
    else:
        with tempfile.TemporaryFile() as file:
            descriptor = os.dup(file.fileno())
    os.ftruncate(descriptor, ctypes.sizeof(_State))
    return descriptor


@cache
def server_uplink() -> SharedUplink:
    """Return this server's state."""
    return SharedUplink(uplink_descriptor())


def is_lan_address(address: str) -> bool:
    """Return whether an address is private. VPNs such as Tailscale do cross the uplink."""
    ip = parse_ip(address.removeprefix("::ffff:"))
    if ip is None:
        return True  # A Unix socket, or a link-local address with its interface.
    return ip.is_link_local or (is_private(str(ip)) and ip not in _CARRIER_NAT)
