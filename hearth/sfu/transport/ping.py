"""Measures the round trip to a browser with STUN. Sans-I/O.

A browser's reports come only once a second, but its network thread answers a connectivity check at
once. An ICE-lite server needs to send none. These name its role and nominate nothing, so they
change nothing in the browser (RFC 8445, section 7.3).
"""

import hmac
import struct
from zlib import crc32

_HEADER = struct.Struct(">HHI8sI")
"""The type, the length, the magic cookie, and a transaction ID that ends with the token."""

_REQUEST, _SUCCESS, _COOKIE = 0x0001, 0x0101, 0x2112A442
_TRANSACTION_PREFIX = b"hearthrt"
_USERNAME, _INTEGRITY, _PRIORITY, _FINGERPRINT, _ICE_CONTROLLED = 6, 8, 0x24, 0x8028, 0x8029
_HOST_PRIORITY = 2130706431
_INTEGRITY_BYTES, _FINGERPRINT_BYTES = 24, 8


def build_ping(token: int, local_ufrag: str, remote_ufrag: str, remote_password: str) -> bytes:
    """Return a binding request whose response echoes a 32-bit token."""
    body = (
        _attribute(_USERNAME, f"{remote_ufrag}:{local_ufrag}".encode())
        + _attribute(_PRIORITY, _HOST_PRIORITY.to_bytes(4))
        + _attribute(_ICE_CONTROLLED, bytes(8))
    )

    def header(trailer_bytes: int) -> bytes:
        length = len(body) + trailer_bytes
        return _HEADER.pack(_REQUEST, length, _COOKIE, _TRANSACTION_PREFIX, token)

    digest = hmac.digest(remote_password.encode(), header(_INTEGRITY_BYTES) + body, "sha1")
    body += _attribute(_INTEGRITY, digest)
    message = header(_FINGERPRINT_BYTES) + body
    return message + _attribute(_FINGERPRINT, (crc32(message) ^ 0x5354554E).to_bytes(4))


def parse_pong(data: memoryview) -> int | None:
    """Return the token of a response to `build_ping`, or None for any other datagram."""
    if len(data) < _HEADER.size:
        return None
    kind, _, _, prefix, token = _HEADER.unpack_from(data)
    return token if kind == _SUCCESS and prefix == _TRANSACTION_PREFIX else None


def _attribute(kind: int, value: bytes) -> bytes:
    return struct.pack(">HH", kind, len(value)) + value + bytes(-len(value) % 4)
