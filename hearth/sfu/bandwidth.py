"""Estimates each viewer's bandwidth from RTCP reports and probes. Sans-I/O.

Browsers report how much they can receive (REMB). That value tracks the send rate and rises slowly:
a low value means nothing, but a falling one means congestion. New viewers therefore start with a
high estimate, which drops within two seconds if it is wrong.

A higher bitrate is first probed with padding, so a failed attempt doesn't disrupt the video.

Some networks lose packets at any bitrate. Loss is therefore measured across all streams and must be
statistically significant, so such networks neither lower the estimate nor prevent probes.
"""

import math
from typing import NamedTuple

INITIAL_BITRATE = 2_500_000.0
"""The initial estimate, in bits/s."""

MIN_BITRATE, MAX_BITRATE = 150_000.0, 50_000_000.0

_GROWTH = 1.08
"""Growth per second without congestion, up to 1.5 times the send rate."""

_LOSS_HIGH, _LOSS_LOW = 0.10, 0.02
_LOSS_RANDOM, _FLAT_RTT_S = 0.20, 0.02
"""This much loss is tolerated while the round trip stays flat. A full link would also queue."""

_LOSS_SEVERE = 0.25
"""Above this loss rate, the delivered bitrate is taken as the bandwidth."""

_LOSS_SIGMAS = 2.0
"""Loss must exceed the limit by this many standard deviations: samples are small."""

_REPORT_TTL_S = 2.5
"""How long a loss report is valid."""

_FIRST_REPORT, _MAX_REPORTED = 30, 10_000
"""Assumed packets in the first report of a stream, and the maximum in any other."""

_REMB_TTL_S = 3.0
"""How long a REMB value is valid."""

_MAX_QUEUE_DELAY_S = 0.2
"""This much delay above the minimum indicates queuing, and thus congestion."""

_MAX_DELAY_SPIKE_S = 1.5
"""Wi-Fi and busy CPUs cause delays this brief so often that a limited link would never recover."""

_MIN_RTT_TTL_S = 30.0
"""How long the fastest round trip is remembered. The route may change."""

_PROBE_BACKOFF_S = (3.0, 6.0, 12.0, 24.0)
"""Probe backoff after the first, second and further consecutive congestion events."""

_BACKOFF_RESET_S = 60.0

PROBE_DURATION_S = 2.0
"""Length of a probe. Reports come once a second."""

_MARGIN = 1.05
"""A probe tries a little more than needed, because bitrates vary."""

_REPORT_LAG_S = 1.5
"""How long reports still describe the time before a change."""

_PROBE_NACK_ALLOWANCE = 6
"""How many NACKs abort a probe, on top of twice the baseline."""

_PADDING_STEPS = (0.2, 0.4, 0.7, 1.0)
"""The padding of a probe grows in these steps."""

_PERSISTENT_S = 4.0
"""Congestion that repeats within this time is the link's limit, and not just a hiccup."""

_PERSISTENT_BACKLOG_S = 20.0
"""The same for a WebSocket, whose backlog must drain and build up again in between."""

_TRIAL_BACKOFF_S = (10.0, 60.0, 240.0)
"""Without padding, only the video itself can test a limited link, and a failure disrupts audio."""

_RECOVERED_S, _RECOVERED_HEADROOM = 15.0, 1.4
"""A link is no longer limited after this long without congestion, if it has room to spare."""


class BandwidthProbe(NamedTuple):
    """A bandwidth probe, which adds padding to the video."""

    target: float
    """Total bits/s."""
    began: float
    ends: float


class BandwidthEstimator:
    """The bandwidth of one viewer in bits/s. Call `update` about once a second."""

    def __init__(self) -> None:
        self.estimate = INITIAL_BITRATE
        self.rate = 0.0
        """bits/s of the shown video. Set by the caller."""
        self.next_bitrate = 0.0
        """bits/s that the next better layer needs, or 0. Set by the caller."""
        self.is_limited = False
        """Whether persistent loss has confirmed the estimate. Otherwise it's a guess."""
        self.can_pad = True
        """Whether a probe would send anything. Set by the caller."""
        self._is_on_trial = False
        self._failed_trials = 0
        self._overloaded_at = float("-inf")
        self.probe: BandwidthProbe | None = None
        self.needs_update = False
        """Whether a report shows severe loss. If so, call `update` immediately."""
        self.latest_loss = (0.0, -math.inf)
        """The loss rate of the newest reports, and when they were evaluated."""
        self._remb: tuple[float, float] | None = None
        self._remb_fell = False
        self._highest: dict[int, int] = {}
        """SSRC → the sequence number at which its last report ended."""
        self._reported: list[tuple[float, float, float]] = []
        """Per update: the time, and the lost and total packets in new reports."""
        self._lost = self._expected = 0.0
        self._rtts: list[tuple[float, float]] = []
        self._nacks = 0
        self._nack_rate = 0.0
        """Baseline NACKs per second, outside of probes."""
        self._nack_limit = 0.0
        """How many NACKs abort the current probe."""
        self._previous_next_bitrate = 0.0
        """`next_bitrate` at the last update. New streams have erratic bitrates."""
        self._queued = 0
        """Consecutive reports that indicate queuing."""
        self._queued_since = 0.0
        self._updated_at: float | None = None
        self._backoff_until = float("-inf")
        self._ignore_until = float("-inf")
        """Reports are outdated until this time."""
        self._congestion_count = 0
        self._congested_at = float("-inf")

    def on_remb(self, bitrate: float, now: float) -> None:
        """Record the browser's REMB estimate."""
        if self._remb is not None and bitrate < 0.97 * self._remb[0]:
            self._remb_fell = True
            self.needs_update = self.needs_update or bitrate < 0.9 * self.rate
        self._remb = (bitrate, now)

    def on_loss(self, ssrc: int, fraction: float, highest: int) -> None:
        """Record a stream's loss fraction since its last report.

        The report ends at the extended sequence number `highest`.
        """
        before = self._highest.get(ssrc)
        expected = _FIRST_REPORT if before is None else (highest - before) & 0xFFFFFFFF
        if expected >= 1 << 31:
            return
        self._highest[ssrc] = highest
        expected = min(expected, _MAX_REPORTED)
        self._lost += fraction * expected
        self._expected += expected
        self.needs_update = self.needs_update or fraction > _LOSS_SEVERE

    def on_rtt(self, seconds: float, now: float) -> None:
        """Record a round trip."""
        self._rtts = [(rtt, at) for rtt, at in self._rtts[-40:] if now - at < _MIN_RTT_TTL_S]
        self._rtts.append((seconds, now))
        fastest = min(rtt for rtt, _ in self._rtts)
        if not self._queued:
            self._queued_since = now
        self._queued = self._queued + 1 if seconds - fastest > _MAX_QUEUE_DELAY_S else 0

    def on_nack(self, packets: int) -> None:
        """Record NACKs, the first sign that a probe is overshooting."""
        self._nacks += packets
        self.needs_update = self.needs_update or self._has_too_many_nacks

    def on_backlog(self, now: float) -> None:
        """Record that video was dropped because a WebSocket has fallen behind."""
        if now >= self._ignore_until:
            self.is_limited |= now - self._overloaded_at < _PERSISTENT_BACKLOG_S
            self._on_congestion(self.rate, 0.5, 1.0, now)
            self.needs_update = True

    def excuse(self, until: float) -> None:
        """Ignore congestion until this time, because it is the server's."""
        self._ignore_until = max(self._ignore_until, until)
        self._overloaded_at = min(self._overloaded_at, until - 2 * _PERSISTENT_S)
        self.probe = None

    def update(self, now: float) -> float:
        """Return the estimate, updated by all reports."""
        elapsed = 0.0 if self._updated_at is None else min(now - self._updated_at, 2.0)
        self._updated_at = now
        loss, by_chance = self._losses(now)
        remb = (
            self._remb[0] if self._remb is not None and now - self._remb[1] < _REMB_TTL_S else None
        )
        fell, self._remb_fell, self.needs_update = self._remb_fell, False, False
        sent = self.rate if self.probe is None else max(self.rate, self.probe.target)
        tolerated = max(0.9 * sent, self.estimate if self.is_limited else 0.0)
        if self.probe is None:
            self._nack_rate += (self._nacks - elapsed * self._nack_rate) / 2
            self._nacks = 0
        if now < self._ignore_until:
            self._reported.clear()
            self._queued = 0
        elif self._has_too_many_nacks:
            self._back_off(self.estimate, now)
        elif not by_chance:
            delivered = 1 - (loss if loss > _LOSS_SEVERE else loss / 2)
            self._on_congestion(sent, delivered, loss, now)
        elif remb is not None and fell and self.rate and sent > MIN_BITRATE and remb < tolerated:
            self._on_congestion(remb, 1.0, loss, now)
        elif self._is_queuing:
            self._on_congestion(sent, 0.85, loss, now)
        elif self.probe is not None:
            if now >= self.probe.ends + _REPORT_LAG_S:
                self.estimate = max(self.estimate, self.probe.target)
                self.probe = None
                self._nacks = 0
        elif self.is_limited and not self.can_pad and self.next_bitrate:
            wait_s = _TRIAL_BACKOFF_S[min(self._failed_trials, len(_TRIAL_BACKOFF_S) - 1)]
            if now - self._overloaded_at > wait_s:
                self.estimate = max(self.estimate, _MARGIN * self.next_bitrate)
                self._is_on_trial, self._congested_at = True, now
        elif now >= self._backoff_until:
            if loss < _LOSS_LOW or (self.is_limited and not self.next_bitrate):
                grown = min(self.estimate * _GROWTH**elapsed, 1.5 * self.rate)
                if self.is_limited and remb is not None:
                    # A sender may be following, and only the browser sees the queue build up.
                    grown = min(grown, remb)
                self.estimate = min(MAX_BITRATE, max(self.estimate, grown, remb or 0.0))
            self._maybe_probe(now)
            has_room = not self.next_bitrate and self.estimate > _RECOVERED_HEADROOM * self.rate
            if has_room and now - self._congested_at > _RECOVERED_S:
                self.is_limited, self._is_on_trial, self._failed_trials = False, False, 0
        if now - self._congested_at > _BACKOFF_RESET_S:
            self._congestion_count = 0
        return self.estimate

    @property
    def ceiling(self) -> float:
        """The bits/s that the link is known not to exceed, or infinity."""
        return self.estimate if self.is_limited else math.inf

    @property
    def is_probing(self) -> bool:
        """Whether a probe is running or waits for its last reports."""
        return self.probe is not None

    def padding(self, now: float) -> float:
        """Return the bits/s of padding to send now."""
        probe = self.probe
        if probe is None or now >= probe.ends:
            return 0.0
        step = int((now - probe.began) / PROBE_DURATION_S * len(_PADDING_STEPS))
        return max(0.0, probe.target - self.rate) * _PADDING_STEPS[step]

    @property
    def _has_too_many_nacks(self) -> bool:
        return self.probe is not None and self._nacks > self._nack_limit

    @property
    def _is_queuing(self) -> bool:
        tolerated_s = _MAX_DELAY_SPIKE_S if self.is_limited and self.probe is None else 0.0
        return self._queued >= 2 and self._rtts[-1][1] - self._queued_since >= tolerated_s

    @property
    def _tolerated_loss(self) -> float:
        rtts = [rtt for rtt, _ in self._rtts]
        is_flat = bool(rtts) and min(rtts[-3:]) - min(rtts) < _FLAT_RTT_S
        return _LOSS_RANDOM if is_flat else _LOSS_HIGH

    def _losses(self, now: float) -> tuple[float, bool]:
        """Return the recent loss rate, and whether it's tolerable or explained by chance."""
        if self._expected:
            self.latest_loss = self._lost / self._expected, now
        self._reported = [report for report in self._reported if now - report[0] < _REPORT_TTL_S]
        self._reported.append((now, self._lost, self._expected))
        self._lost = self._expected = 0.0
        lost = sum(report[1] for report in self._reported)
        expected = sum(report[2] for report in self._reported)
        high = self._tolerated_loss * expected
        return lost / expected if expected else 0.0, lost <= high + _LOSS_SIGMAS * math.sqrt(high)

    def _maybe_probe(self, now: float) -> None:
        if (
            self.estimate < min(self.next_bitrate, self._previous_next_bitrate)
            and self.next_bitrate <= MAX_BITRATE
        ):
            # A screen's layers are far apart, and one leap would flood a narrow link.
            step = max(2 * self.estimate, INITIAL_BITRATE) if self.is_limited else MAX_BITRATE
            target = min(_MARGIN * self.next_bitrate, step, MAX_BITRATE)
            self.probe = BandwidthProbe(target, now, now + PROBE_DURATION_S)
            self._nack_limit = (
                _PROBE_NACK_ALLOWANCE + 2 * (PROBE_DURATION_S + _REPORT_LAG_S) * self._nack_rate
            )
        self._previous_next_bitrate = self.next_bitrate

    def _on_congestion(self, bitrate: float, share: float, loss: float, now: float) -> None:
        """Back off, because the link carries only this share of a bitrate."""
        if self.probe is None and (self.rate or self._is_on_trial):
            # Delay alone proves nothing, because a viewer's busy CPU causes it too.
            self.is_limited |= loss > _LOSS_LOW and now - self._overloaded_at < _PERSISTENT_S
            self._overloaded_at = now
            self._failed_trials += self._is_on_trial
            self._is_on_trial = False
            if self.is_limited and self.rate > self.estimate:
                # Screens are sent above the estimate, which mustn't shrink again with each report.
                self.estimate = bitrate
        self._back_off(min(self.estimate, bitrate or self.estimate) * share, now)

    def _back_off(self, estimate: float, now: float) -> None:
        self.probe = None
        self.estimate = max(MIN_BITRATE, min(self.estimate, estimate))
        if now - self._congested_at > 2.0 * _REPORT_LAG_S:
            self._backoff_until = (
                now + _PROBE_BACKOFF_S[min(self._congestion_count, len(_PROBE_BACKOFF_S) - 1)]
            )
            self._congestion_count += 1
            self._congested_at = now
        self._ignore_until = now + _REPORT_LAG_S
        self._reported.clear()
        self._queued = self._nacks = 0
