"""Spreads a channel's posts, so that Discord's limit never stops them for most of a minute."""

from collections import deque

POSTS_PER_MINUTE = 30
"""Discord's limit for webhooks in one channel. Its rate limit headers don't announce it."""

BURST, SPACING_S = 19, 5.1
"""Each post beyond the burst waits this long, so that 31 posts in a row take over a minute."""


class PostBudget:
    """The times of a channel's last posts."""

    def __init__(self) -> None:
        self._times = deque[float](maxlen=POSTS_PER_MINUTE)

    def record(self, now: float) -> None:
        """Count a post."""
        self._times.appendleft(now)

    def spare(self, now: float) -> int:
        """Return how many posts may go at once."""
        spare = BURST
        for count, posted_at in enumerate(self._times, 1):
            spare = min(spare, BURST - count + int((now - posted_at) / SPACING_S))
        return max(spare, 0)

    def wait_s(self, now: float) -> float:
        """Return how long the next post must wait."""
        due = now
        for count, posted_at in enumerate(self._times, 1):
            due = max(due, posted_at + (count + 1 - BURST) * SPACING_S)
        return due - now
