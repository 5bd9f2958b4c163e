"""Throttles the keyframe requests for one video layer. Sans-I/O.

A keyframe can take seconds to cross a narrow uplink. Requesting more meanwhile would overflow the
link, so that none arrives whole and viewers never stop asking.
"""

from math import inf

MIN_INTERVAL_S, MAX_INTERVAL_S = 0.5, 2.0
"""The interval between requests, which doubles while they go unanswered."""

SLOW_KEYFRAME_S, MAX_COOLDOWN_S = 0.1, 5.0
"""After a slow keyframe, the link gets as long to drain as the keyframe took to arrive."""

MAX_RECOVERY_INTERVAL_S, RECOVERY_RESET_S = 8.0, 4.0
"""One viewer's requests back off to this interval, until it has been quiet for a while."""


class RecoveryBackoff:
    """Spaces out the requests of one viewer, because all viewers pay for a keyframe."""

    def __init__(self) -> None:
        self.due_at = -inf
        self._interval_s = MIN_INTERVAL_S

    def on_request(self, now: float, max_interval_s: float = MAX_RECOVERY_INTERVAL_S) -> None:
        """Record that the viewer has caused a keyframe."""
        if now - self.due_at > max(RECOVERY_RESET_S, self._interval_s):
            self._interval_s = MIN_INTERVAL_S
        self.due_at = now + self._interval_s
        self._interval_s = min(2 * self._interval_s, max_interval_s)


class KeyframeThrottle:
    """Merges requests, and decides when to send one to the publisher."""

    def __init__(self) -> None:
        self.wanted = False
        self.timestamp: int | None = None
        """The RTP timestamp of the newest keyframe."""
        self._started_at = self._drained_at = self._requested_at = -inf
        self._interval_s = 0.0

    def on_packet(self, timestamp: int, now: float) -> None:
        """Record a packet of a keyframe."""
        if timestamp != self.timestamp:
            self.timestamp, self._started_at, self._interval_s = timestamp, now, 0.0
        elif (duration_s := now - self._started_at) > SLOW_KEYFRAME_S:
            self._drained_at = now + min(duration_s, MAX_COOLDOWN_S)

    def end_cooldown(self) -> None:
        """Record that the keyframe was slow in the server's own queue, which is being dropped."""
        self._drained_at = -inf

    def on_request_sent(self, now: float) -> None:
        """Record a request to the publisher."""
        self._requested_at = now
        self._interval_s = min(2 * self._interval_s or MIN_INTERVAL_S, MAX_INTERVAL_S)

    def is_in_flight(self, now: float) -> bool:
        """Return whether the newest keyframe may still be on its way to viewers."""
        return now < self._drained_at

    def is_due(self, now: float) -> bool:
        """Return whether to send a request now."""
        interval_s = self._interval_s or MIN_INTERVAL_S
        return self.wanted and not self.is_in_flight(now) and now - self._requested_at >= interval_s
