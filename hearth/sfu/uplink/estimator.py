"""Estimates the uplink's capacity from the delay and loss that all callers share. Sans-I/O.

There are two rates, both without audio. The *pace* is what may leave right now. It starts low,
rises quickly while it's used, and drops to drain a queue. The *limit* is what streams are planned
with. It's infinite until congestion has confirmed it, so a hiccup never lowers anybody's picture.
"""

import math
from collections import deque
from itertools import pairwise

from hearth.sfu.uplink.paths import LOSS_THRESHOLD, QUEUE_THRESHOLD_S, Observation, Probe

INITIAL_BITRATE, MIN_BITRATE = 8e6, 400e3

_MARGIN = 0.9
"""The share of the measured capacity that is used."""

_RAMP_DOUBLING_S, _CAREFUL_DOUBLING_S = 0.25, 1.0
"""Faster growth would fill the queue before the first late pong. After a queue, it's slower."""

_RAMP_PAUSE_S = 0.2
"""How long the first sign of a queue stops a ramp."""

_RAMP_MEMORY_S, _REPEAT_S = 0.5, 3.0
"""Congestion confirms a limit if it comes this soon after a ramp, or after other congestion."""

_GROWTH_PER_S2, _MAX_GROWTH_PER_S = 0.005, 0.25
"""A limit grows slowly at first, and ever faster: it doubles 17 seconds after it was set."""

_OUTGROWN = 3.0
"""A limit is dropped once it exceeds the measured capacity by this factor."""

_USED_SHARE = 0.7
_DRAIN_S = 0.12
"""The pace aims to drain a queue within this time."""

_FEEDBACK_S = 0.3
"""The effect of a lower pace shows after this long."""

_SURVEY_S = 0.12
"""A healthy path has this long to object, before senders are told about a limit."""

_MIN_DELIVERED = 0.4
"""An outage looks like an uplink without capacity, so one episode lowers it only to this share."""

_UNRESPONSIVE_S, _MAX_EPISODE_S = 1.0, 3.0
"""Delay that outlasts a lower pace has another cause, such as the household's own traffic."""

_TOLERANCE_HALF_LIFE_S = 1.5
_LOSS_CONFIRM_S, _LOSS_FEEDBACK_S = 1.2, 2.5
"""Viewers report their loss once a second, and one bad report can be a brief outage."""

_SEVERE_LOSS, _MILD_LOSS_CONFIRM_S = 0.15, 15.0
"""Milder loss is usual on Wi-Fi, where it comes and goes. A full uplink's loss has no breaks."""

_PROVEN_HALF_LIFE_S = 3600.0
_EXCUSE_S = 2.0
"""How long viewers' reports still describe the server's congestion."""


class RateMeter:
    """Turns readings of a byte counter into bitrates over the last second."""

    def __init__(self) -> None:
        self._readings: deque[tuple[float, int]] = deque()

    def record(self, total_bytes: int, now: float) -> None:
        """Add a reading."""
        self._readings.append((now, total_bytes))
        while now - self._readings[0][0] > 1.1:
            self._readings.popleft()

    def bitrate(self, window_s: float) -> float:
        """Return the bits/s over about this long."""
        now, total_bytes = self._readings[-1]
        then, earlier_bytes = min(self._readings, key=lambda item: abs(now - window_s - item[0]))
        return max(0, total_bytes - earlier_bytes) * 8 / (now - then) if now > then else 0.0

    def total_bytes(self, at: float) -> float:
        """Return what the counter read at a recent time."""
        for (start, before), (end, after) in pairwise(self._readings):
            if start < end >= at:
                return before + (after - before) * max(0.0, at - start) / (end - start)
        return self._readings[-1][1]


class _Episode:
    """A time in which a queue delays all callers. The uplink is busy, and shows its capacity."""

    def __init__(self, bitrate: float, first: Probe, first_bytes: float, now: float) -> None:
        self.capacity = bitrate
        self.began = now
        self.peak_delay_s = 0.0
        self.confirms_limit = self.has_transfers = False
        self._bitrate = bitrate
        self._first_left_at = first.sent_at + first.delay_s
        self._first_bytes = first_bytes

    def measure(self, probe: Probe, total_bytes: float) -> None:
        """Update the capacity. When a ping leaves the queue, so have all bytes before it."""
        busy_s = probe.sent_at + probe.delay_s - self._first_left_at
        if busy_s > 0.08:
            delivered = (total_bytes - self._first_bytes) * 8 / busy_s
            self.capacity = max(_MIN_DELIVERED * self._bitrate, min(self._bitrate, delivered))


class UplinkEstimator:
    """The pace and the limit in bits/s. Call `update` about 20 times a second."""

    def __init__(self, pace: float, limit: float, proven: float) -> None:
        self.pace = pace
        self.limit = limit
        self.proven = proven
        """The highest rate that was delivered without a queue or loss. It fades during calls."""
        self.excused_until = -math.inf
        """Until then, the delay and loss that viewers report are the server's."""
        self.has_transfers = False
        """Whether sockets and proxies may still hold what was sent. Set by the caller."""
        self._capacity = limit
        self._sent = RateMeter()
        self._updated_at: float | None = None
        self._limited_at = self._ramped_at = self._drained_at = self._unpaced_at = -math.inf
        self._episode: _Episode | None = None
        self._before_episode = pace, limit
        self._first_delayed: Probe | None = None
        """The ping with which the newest ones began to be delayed."""
        self._delayed_at = 0.0
        self._tolerated_delay_s = 0.0
        self._tolerated_loss = 0.0
        self._lossy_since = math.inf
        self._before_loss: tuple[float, float, float] | None = None
        """The loss, pace and limit before the last reaction to loss, until its effect is known."""

    @property
    def is_draining(self) -> bool:
        """Whether the pace is lowered to drain a queue."""
        return self._episode is not None

    def update(self, seen: Observation, sent_bytes: int, demand: float, now: float) -> None:
        """Adapt to an observation. `sent_bytes` is a total, and video wants `demand` bits/s."""
        elapsed_s = 0.0 if self._updated_at is None else min(now - self._updated_at, 0.1)
        self._updated_at = now
        self._sent.record(sent_bytes, now)
        if not seen.has_quorum:
            self._unpaced_at = now
            self._dismiss_episode()
            return
        delay_s = seen.shared_delay_s
        self.proven *= 0.5 ** (elapsed_s / _PROVEN_HALF_LIFE_S)
        is_calm = now > max(self.excused_until, self._unpaced_at + _EXCUSE_S)
        if is_calm and not delay_s and not seen.shared_loss:
            self.proven = max(self.proven, self._sent.bitrate(1.0))
        self._tolerated_delay_s = _decay_tolerance(self._tolerated_delay_s, delay_s, elapsed_s)
        self._tolerated_loss = _decay_tolerance(self._tolerated_loss, seen.shared_loss, elapsed_s)
        threshold_s = QUEUE_THRESHOLD_S + self._tolerated_delay_s
        if not threshold_s < seen.newest.delay_s < math.inf:
            self._first_delayed = None
        elif self._first_delayed is None:
            self._first_delayed, self._delayed_at = seen.newest, now
        if delay_s > threshold_s:
            self._on_queue(seen, now)
        elif self._episode is not None:
            self._end_episode(self._episode, seen.newest, now)
        elif not self._on_loss(seen.shared_loss, now):
            self._grow(demand, elapsed_s, now)

    def _grow(self, demand: float, elapsed_s: float, now: float) -> None:
        if self.limit < max(demand, self._sent.bitrate(0.5) / _USED_SHARE):
            growth = min(_MAX_GROWTH_PER_S, _GROWTH_PER_S2 * (now - self._limited_at))
            self.limit *= 1 + growth * elapsed_s
            if self.limit > _OUTGROWN * self._capacity:
                self.limit = math.inf
        is_careful = now - self._drained_at < _REPEAT_S
        if self.limit == math.inf and not is_careful:
            # Any queue was a hiccup, and short downloads would never ramp the pace up again.
            self.pace = max(self.pace, _MARGIN * self.proven)
        is_paused = self._first_delayed is not None and now - self._delayed_at < _RAMP_PAUSE_S
        if self._sent.bitrate(0.1) > _USED_SHARE * self.pace and not is_paused:
            doubling_s = _CAREFUL_DOUBLING_S if is_careful else _RAMP_DOUBLING_S
            ramped = self.pace * 2 ** (elapsed_s / doubling_s)
            if ramped < self.limit:
                self._ramped_at = now
            self.pace = min(ramped, self.limit)

    def _on_queue(self, seen: Observation, now: float) -> None:
        episode = self._episode or self._begin_episode(self._first_delayed or seen.newest, now)
        if episode is None:
            self._first_delayed = None
            return
        self.excused_until = now + _EXCUSE_S
        probe = seen.newest
        probe_bytes = self._sent.total_bytes(probe.sent_at)
        episode.measure(probe, probe_bytes)
        episode.peak_delay_s = max(episode.peak_delay_s, seen.delay_s)
        age_s = now - episode.began
        is_draining = seen.delay_s < 0.7 * episode.peak_delay_s
        episode.has_transfers |= self.has_transfers
        if age_s > (_MAX_EPISODE_S if is_draining or episode.has_transfers else _UNRESPONSIVE_S):
            self._tolerated_delay_s = 2 * episode.peak_delay_s
            self._dismiss_episode()
            return
        if age_s > _SURVEY_S:
            self._confirm_limit(episode, now)
        # The ping describes the past. The bytes sent since then are in the queue too.
        later_s = (self._sent.total_bytes(now) - probe_bytes) * 8 / episode.capacity
        queue_s = probe.delay_s + later_s - (now - probe.sent_at)
        is_stuck = age_s > _FEEDBACK_S and not is_draining
        if is_stuck:
            # A full queue doesn't grow, which makes the capacity look too high.
            queue_s = max(queue_s, probe.delay_s)
        share = max(0.1, min(0.4 if is_stuck else 0.8, 1 - queue_s / _DRAIN_S))
        self.pace = max(MIN_BITRATE, min(self.limit, share * episode.capacity))

    def _begin_episode(self, first: Probe, now: float) -> _Episode | None:
        # The queue built up shortly before that ping, perhaps in one burst.
        first_bytes = self._sent.total_bytes(first.sent_at)
        bitrate = max(
            (first_bytes - self._sent.total_bytes(first.sent_at - window_s)) * 8 / window_s
            for window_s in (0.05, 0.2)
        )
        # Those windows include idle time if the traffic has only just begun.
        bitrate = max(bitrate, _USED_SHARE * self._sent.bitrate(0.1))
        if bitrate < MIN_BITRATE:
            return None
        episode = self._episode = _Episode(bitrate, first, first_bytes, now)
        is_repeated = self.limit < math.inf and now - self._drained_at < _REPEAT_S
        episode.confirms_limit = is_repeated or now - self._ramped_at < _RAMP_MEMORY_S
        self._before_episode = self.pace, self.limit
        return episode

    def _end_episode(self, episode: _Episode, calm: Probe, now: float) -> None:
        if calm.delay_s <= QUEUE_THRESHOLD_S and calm.sent_at < episode.began + 0.01:
            # That ping left before anything had changed, so the delay wasn't shared after all.
            self._dismiss_episode()
            return
        self._episode = None
        self._drained_at = now
        self._before_loss = None
        self._confirm_limit(episode, now)
        self.pace = max(MIN_BITRATE, min(self.limit, _MARGIN * episode.capacity))

    def _confirm_limit(self, episode: _Episode, now: float) -> None:
        if episode.confirms_limit:
            _, self.limit = self._before_episode
            self._set_limit(episode.capacity, now)

    def _dismiss_episode(self) -> None:
        """Undo an episode that our traffic hasn't caused."""
        if self._episode is not None:
            self.pace, self.limit = self._before_episode
            self._episode = None

    def _on_loss(self, loss: float, now: float) -> bool:
        """Handle a link that drops without queuing. Return whether there is such loss."""
        is_lossy = loss > LOSS_THRESHOLD + self._tolerated_loss
        changed_at = max(self._limited_at, self._drained_at, self._unpaced_at)
        is_outdated = now - changed_at < _LOSS_FEEDBACK_S
        if not is_lossy:
            self._lossy_since = math.inf
            if not is_outdated and self._sent.bitrate(1.0) > self._capacity:
                self._before_loss = None
            return False
        self._lossy_since = min(self._lossy_since, now)
        is_doubtful = loss <= _SEVERE_LOSS and self.limit == math.inf
        if is_doubtful and now - self._lossy_since < _MILD_LOSS_CONFIRM_S:
            return False
        self.excused_until = now + _EXCUSE_S
        is_overshoot = loss > _SEVERE_LOSS and now - self._ramped_at < _LOSS_FEEDBACK_S
        if is_outdated or (now - self._lossy_since < _LOSS_CONFIRM_S and not is_overshoot):
            return True
        if self._before_loss is not None and self._has_outlasted_cut(loss, self._before_loss[0]):
            # Sending less hasn't helped: the server's link loses packets at any bitrate.
            self._tolerated_loss = 2 * loss
            _, self.pace, self.limit = self._before_loss
            self._capacity = self.limit
            self._before_loss = None
        else:
            self._before_loss = loss, self.pace, self.limit
            self._set_limit(self._sent.bitrate(1.0) * (1 - loss), now)
        return True

    def _has_outlasted_cut(self, loss: float, earlier_loss: float) -> bool:
        if max(loss, earlier_loss) <= _SEVERE_LOSS:
            return True  # The cut was larger than such loss, so a break in it was chance.
        return self._lossy_since < self._limited_at and loss > 0.7 * earlier_loss

    def _set_limit(self, capacity: float, now: float) -> None:
        self._capacity = max(MIN_BITRATE, capacity)
        self._limited_at = now
        self.limit = max(MIN_BITRATE, min(self.limit, _MARGIN * capacity))
        self.pace = min(self.pace, self.limit)


def _decay_tolerance(tolerance: float, current: float, elapsed_s: float) -> float:
    """Return what is still tolerated of delay or loss. It fades once the cause has gone."""
    decayed = tolerance * 0.5 ** (elapsed_s / _TOLERANCE_HALF_LIFE_S)
    return max(decayed, min(tolerance, 2 * current))
