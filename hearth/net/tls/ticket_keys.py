"""Rotates the keys of TLS session tickets (RFC 9325, section 3.4).

Python can neither set nor export them, so a new key takes a new context.
"""

import ssl
import time

ROTATION_INTERVAL_S = 7 * 86_400

SHARED_PERIODS = 13
"""Workers can share only keys from before their fork. Those last about as long as a certificate."""


class TicketKeys:
    """A context for each period. The first `prepared` ones exist at once, for forks to inherit."""

    def __init__(self, prepared: int = 0) -> None:
        self._started_at = time.monotonic()
        self._contexts = {period: create_context() for period in range(prepared)}

    def rotate(self) -> ssl.SSLContext:
        """Drop the contexts of past periods, and return the current one."""
        current = int((time.monotonic() - self._started_at) // ROTATION_INTERVAL_S)
        for period in [period for period in self._contexts if period < current]:
            del self._contexts[period]
        if current not in self._contexts:
            self._contexts[current] = create_context()
        return self._contexts[current]


def create_context() -> ssl.SSLContext:
    """Return a server context with new session ticket keys, and no certificate yet."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.options |= ssl.OP_NO_RENEGOTIATION | ssl.OP_NO_COMPRESSION
    context.set_alpn_protocols(["http/1.1"])
    return context
