"""Decides how many bits a shared screen's sender should spend. Sans-I/O.

The best viewer sets the budget, so one poor link never lowers the others' picture.
"""

import math

from hearth.core.voice.streams import StreamLimit

MIN_BITRATE, MAX_BITRATE = 300_000, 12_000_000
"""A screen is useless below this range, and no source may send more."""

ADAPT_TIMEOUT_S = 5.0
"""A sender that exceeds its budget for this long is taken to ignore it."""

_MARGIN = 0.85
"""Leaves room for keyframes and retransmissions."""

_MIN_CHANGE = 0.07
_BINDING_SHARE = 0.7
"""A budget counts as the stream's limit once this much of it is used."""


class ScreenBudget:
    """The budget of one stream. A camera's stays unlimited, because it always has layers."""

    def __init__(self) -> None:
        self.available = math.inf
        """The bits/s that the best viewer can get."""
        self.max_bitrate = math.inf
        """The bits/s that the sender is asked to stay within."""
        self.limit: StreamLimit | None = None
        self._is_ignored = False
        self._exceeded_at = math.inf

    def update(self, available: float, cause: StreamLimit, bitrate: float, now: float) -> None:
        """Follow what the best viewer can get. `bitrate` is what the largest layer uses."""
        self.available = available
        target = max(MIN_BITRATE, _MARGIN * available)
        if target > MAX_BITRATE:
            self.max_bitrate = math.inf
        elif abs(target - self.max_bitrate) > _MIN_CHANGE * target:
            self.max_bitrate = round(target, -3)
        is_exceeded = bitrate * _MARGIN > self.max_bitrate
        self._exceeded_at = min(self._exceeded_at, now) if is_exceeded else math.inf
        self._is_ignored = now - self._exceeded_at > ADAPT_TIMEOUT_S
        share = _BINDING_SHARE / 2 if self.limit else _BINDING_SHARE
        self.limit = cause if bitrate > share * self.max_bitrate else None

    def minimum(self, bitrate: float) -> float:
        """Return the bits/s that a layer can be asked to shrink to, rather than be paused."""
        return bitrate if self._is_ignored else min(bitrate, MIN_BITRATE)

    def predict(self, bitrate: float) -> float:
        """Return the bits/s to plan with. Nobody should be paused while the sender adapts."""
        return bitrate if self._is_ignored else min(bitrate, self.max_bitrate)
