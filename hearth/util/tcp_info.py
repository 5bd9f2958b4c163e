"""Reads Linux's statistics of a TCP connection. A busy process cannot distort these values."""

import fcntl
import socket
import struct
import sys
import termios

_TCP_INFO = struct.Struct("44xI4xI12xI")
"""The fields `tcpi_last_data_sent`, `tcpi_last_data_recv` and `tcpi_rtt`."""

_TICK_MS = 4
"""The usual resolution of the first two."""


def read_round_trip_s(sock: socket.socket) -> float | None:
    """Return the smoothed round-trip time, which for a new connection is its handshake's."""
    info = _read_info(sock)
    return info[2] / 1e6 if info and info[2] else None


def read_response_time_s(sock: socket.socket) -> float | None:
    """Return the time from the last data sent to the last data received, rounded up."""
    info = _read_info(sock)
    return None if info is None else (max(info[0] - info[1], 0) + _TICK_MS) / 1000


def count_unacknowledged(sock: socket.socket) -> int:
    """Return the bytes sent that the peer's kernel has not acknowledged, or 0 if unknown."""
    try:
        return int.from_bytes(fcntl.ioctl(sock, termios.TIOCOUTQ, bytes(4)), sys.byteorder)
    except OSError:
        return 0


def _read_info(sock: socket.socket) -> tuple[int, ...] | None:
    if sys.platform != "linux":
        return None
    try:
        info = sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_INFO.size)
    except OSError:  # It is a Unix socket.
        return None
    return _TCP_INFO.unpack(info.ljust(_TCP_INFO.size, b"\0"))
