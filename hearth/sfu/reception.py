"""Reception statistics for one stream: loss, jitter and packets to NACK."""

from typing import NamedTuple

from hearth.sfu.rtcp import ReportBlock
from hearth.sfu.rtp import SEQUENCE_MODULUS

MAX_MISSING = 256
"""Maximum missing packets to track. A larger gap resets the tracking."""

_MAX_NACKS = 6

_MAX_URGENT = 16
"""With more packets missing, NACKs wait for the timer, which bounds the work per packet."""


class NackPolicy(NamedTuple):
    """When a stream's missing packets are requested."""

    reorder_packets: int
    """NACK a packet after this many later ones. Until then it may just be reordered."""
    max_behind: int
    """A packet with more later ones is useless."""
    interval_s: float
    timeout_s: float


VIDEO_NACKS = NackPolicy(2, SEQUENCE_MODULUS, 0.06, 1.0)
AUDIO_NACKS = NackPolicy(1, 12, 0.035, 0.25)
"""Audio packets are far apart, and listeners wait only briefly for them."""


class ReceiveStats:
    """The statistics of one SSRC. Sans-I/O."""

    def __init__(
        self, ssrc: int, clock: int, sequence: int, nacks: NackPolicy = VIDEO_NACKS
    ) -> None:
        self.ssrc = ssrc
        self._nacks = nacks
        self._clock = clock
        self._first = sequence
        self.highest = sequence
        """The newest sequence number. Its upper bits count how often the numbers wrapped."""
        self.packets = 0
        self.has_new_gap = False
        """Whether a missing packet awaits its first NACK, which shouldn't wait for a timer."""
        self._reported_expected = 0
        self._reported_packets = 0
        self._jitter = 0.0
        self._transit: float | None = None
        self._sr: tuple[int, float] | None = None
        self._missing: dict[int, tuple[float, float, int]] = {}
        """Extended sequence number → (time missed, next NACK time, NACK count)."""

    def count(self, sequence: int, timestamp: int, now: float) -> bool:
        """Count a packet, and return whether it is the newest."""
        self.packets += 1
        ahead = (sequence - self.highest) % SEQUENCE_MODULUS
        transit = now * self._clock - timestamp
        if self._transit is not None:
            change = abs(transit - self._transit)
            if change < 10 * self._clock:
                self._jitter += (change - self._jitter) / 16
        self._transit = transit
        if ahead >= SEQUENCE_MODULUS // 2:
            self._missing.pop(self.highest - (SEQUENCE_MODULUS - ahead), None)
            return False
        if ahead > MAX_MISSING:
            self._missing.clear()
            self._first += ahead - 1
        elif ahead > 1:
            self.has_new_gap = len(self._missing) < _MAX_URGENT
            for lost in range(self.highest + 1, self.highest + ahead):
                self._missing[lost] = (now, now, 0)
            while len(self._missing) > MAX_MISSING:
                del self._missing[next(iter(self._missing))]
        self.highest += ahead
        return ahead > 0 or self.packets == 1

    def due_nacks(self, now: float, *, ends_frame: bool = False) -> list[int]:
        """Return the sequence numbers to NACK now. After a frame, no packet follows soon."""
        self.has_new_gap = False
        if not self._missing:
            return []
        policy = self._nacks
        threshold = 1 if ends_frame else policy.reorder_packets
        nacks: list[int] = []
        for number, (since, due, tries) in list(self._missing.items()):
            behind = self.highest - number
            if tries >= _MAX_NACKS or now - since > policy.timeout_s or behind > policy.max_behind:
                del self._missing[number]
            elif due <= now and (behind >= threshold or now - since > 0.02):
                self._missing[number] = (since, now + policy.interval_s, tries + 1)
                nacks.append(number % SEQUENCE_MODULUS)
            elif not tries:
                self.has_new_gap = True
        return nacks

    def is_missing(self, sequence: int) -> bool:
        """Return whether a packet is missing."""
        behind = (self.highest - sequence) % SEQUENCE_MODULUS
        return behind < SEQUENCE_MODULUS // 2 and self.highest - behind in self._missing

    def on_sender_report(self, ntp: int, now: float) -> None:
        """Record a sender report."""
        self._sr = (ntp >> 16 & 0xFFFFFFFF, now)

    def report(self, now: float) -> ReportBlock:
        """Return the statistics for a receiver report."""
        expected = self.highest - self._first + 1
        since, received = expected - self._reported_expected, self.packets - self._reported_packets
        self._reported_expected, self._reported_packets = expected, self.packets
        lost = max(0, since - received)
        last_sr, delay = 0, 0
        if self._sr is not None:
            last_sr = self._sr[0]
            delay = min(int((now - self._sr[1]) * 65536), 0xFFFFFFFF)
        return ReportBlock(
            self.ssrc,
            min(255, 256 * lost // since) if since > 0 else 0,
            expected - self.packets,
            self.highest,
            min(int(self._jitter), 0xFFFFFFFF),
            last_sr,
            delay,
        )
