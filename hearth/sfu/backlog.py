"""Measures how far media lags on a reliable connection, in both directions. Sans-I/O."""

import math
from collections import deque

from hearth.sfu.audio import OPUS_HZ

MAX_AUDIO_LATENESS_S = 0.5
"""Later audio is dropped, because it would fill the jitter buffers of all listeners."""

_MIN_CATCH_UP_S, _CATCH_UP_TIMEOUT_S = 0.1, 0.2
"""Late audio that doesn't catch up is no backlog: the sender's clock or route has changed.

TCP restarts slowly after a stall, so a backlog takes several round trips to arrive.
"""

_SLOW_LINK_BYTES_PER_S, _MAX_GRACE_S = 50_000, 2.0
"""A large message gets time to drain. Otherwise, each keyframe would cause the next one."""

_MAX_CLOCK_DRIFT = 0.001
_SERIAL_MODULUS = 1 << 32


class SendWindow:
    """The unacknowledged messages of one socket.

    The socket's write buffer can't show the backlog, because proxies buffer too.
    """

    def __init__(self, max_delay_s: float, max_bytes: int) -> None:
        self._max_delay_s = max_delay_s
        self._max_bytes = max_bytes
        self._serial = 0
        self._unacked: deque[tuple[float, int]] = deque()
        """The send time and size of each message, oldest first."""
        self._bytes = 0
        self._grace_until = 0.0
        self._min_rtt_s: float | None = None

    def add(self, size: int, now: float) -> int:
        """Record a sent message, and return its serial number."""
        if self.delay_s(now) <= self._max_delay_s:
            grace_s = min(size / _SLOW_LINK_BYTES_PER_S, _MAX_GRACE_S)
            self._grace_until = max(self._grace_until, now + grace_s)
        self._unacked.append((now, size))
        self._bytes += size
        self._serial = (self._serial + 1) % _SERIAL_MODULUS
        return self._serial

    def extend_grace(self, until: float) -> None:
        """Tolerate any delay until this time. The size limit still applies."""
        self._grace_until = max(self._grace_until, until)

    def acknowledge(self, serial: int, now: float) -> None:
        """Release the messages up to `serial`. Numbers outside of the window are ignored."""
        remaining = (self._serial - serial) % _SERIAL_MODULUS
        while len(self._unacked) > remaining:
            sent_at, size = self._unacked.popleft()
            self._bytes -= size
            if self._min_rtt_s is None or now - sent_at < self._min_rtt_s:
                self._min_rtt_s = now - sent_at

    def delay_s(self, now: float) -> float:
        """Return how long the oldest message is overdue."""
        return now - self._unacked[0][0] - (self._min_rtt_s or 0.0) if self._unacked else 0.0

    def is_full(self, now: float, size: int = 0) -> bool:
        """Return whether a new message of this size must be dropped."""
        if self.delay_s(now) > self._max_delay_s and now >= self._grace_until:
            return True
        # The largest message doesn't count, or a keyframe would displace the frames after it.
        excess = self._bytes + size - self._max_bytes
        return excess > size and all(excess > unacked for _, unacked in self._unacked)

    def reset(self) -> None:
        """Start over for a new socket."""
        self._unacked.clear()
        self._bytes, self._min_rtt_s = 0, None


class LateAudioFilter:
    """Detects the burst of old packets that follows a stall of a speaker's connection."""

    def __init__(self) -> None:
        self._min_transit_s = math.inf
        self._updated_at = 0.0
        self._late_transit_s, self._caught_up_at = math.inf, 0.0

    def is_late(self, timestamp: int, now: float) -> bool:
        """Return whether to drop the packet with this timestamp."""
        transit_s = now - timestamp / OPUS_HZ
        drift_s, self._updated_at = (now - self._updated_at) * _MAX_CLOCK_DRIFT, now
        self._min_transit_s = min(transit_s, self._min_transit_s + drift_s)
        if transit_s - self._min_transit_s > MAX_AUDIO_LATENESS_S:
            if transit_s < self._late_transit_s - _MIN_CATCH_UP_S:
                self._late_transit_s, self._caught_up_at = transit_s, now
            if now - self._caught_up_at < _CATCH_UP_TIMEOUT_S:
                return True
            self._min_transit_s = transit_s
        self._late_transit_s = math.inf
        return False
