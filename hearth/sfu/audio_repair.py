"""Repairs lost audio from a track's recent packets, and limits how often they are sent again."""

import math
from collections.abc import Iterator
from typing import NamedTuple

from hearth.sfu.rtp import SEQUENCE_MODULUS

HISTORY_PACKETS = 32
"""About 0.6 seconds. No jitter buffer waits for an older packet."""

REDUNDANCY_DELAY_S = 0.055
"""How far a redundant copy trails its original, so that one burst of loss spares one of them."""

MAX_REORDER_S = 0.12
"""How long packets wait for a retransmission, on their way to a receiver that can't sort them."""

_RESEND_SHARE = 0.5
"""The retransmissions that a listener earns with each packet. They use everybody's upload."""
_RESENDS_PER_PACKET = 3

_LOSSY_SHARE = 0.03
_HOPELESS_SHARE = 0.08
"""Random loss rarely leaves this much despite redundancy, but a full link does."""
_SAMPLE_S = 4.0
_MIN_SAMPLE_PACKETS = 100
"""Loss is judged over this long and this many packets at least, of all voices together."""
_REDUNDANCY_HOLD_S = 30.0
_REDUNDANCY_BACKOFF_S = 60.0


class AudioPacket(NamedTuple):
    """A packet in the room's numbering. Unlike a sequence number, `number` never wraps."""

    number: int
    timestamp: int
    marker: bool
    level: int
    payload: bytes
    received_at: float
    is_late: bool
    """Whether a later packet arrived first. Listeners then miss it through no fault of theirs."""


class AudioHistory:
    """A track's recent packets.

    SRTP derives a packet's nonce from its number. Everything that is sent therefore passes through
    here, and the first packet with a number is the only one.
    """

    def __init__(self) -> None:
        self.newest = -1
        self._ring: list[AudioPacket | None] = [None] * HISTORY_PACKETS
        self.released = -1
        """The newest packet that `release` has yielded or skipped."""
        self._repeated = -1

    def extend(self, sequence: int) -> int:
        """Return the extended sequence number that is closest to the newest."""
        if self.newest < 0:
            return sequence + SEQUENCE_MODULUS
        half = SEQUENCE_MODULUS // 2
        return self.newest + (sequence - self.newest + half) % SEQUENCE_MODULUS - half

    def get(self, number: int) -> AudioPacket | None:
        packet = self._ring[number % HISTORY_PACKETS]
        if packet is None or packet.number != number:
            return None
        return packet

    def add(self, packet: AudioPacket) -> bool:
        """Keep a packet. Return False if its number is taken, or too old to tell."""
        number = packet.number
        if number > self.newest:
            self.newest = number
        elif number <= self.newest - HISTORY_PACKETS or self.get(number) is not None:
            return False
        self._ring[number % HISTORY_PACKETS] = packet
        return True

    def start_at(self, number: int) -> None:
        """Let `release` and `repeat` skip all earlier packets."""
        self.released = number - 1
        self._repeated = number - 1

    def repeat(self, until: float) -> Iterator[AudioPacket]:
        """Yield the packets received by `until`, each once."""
        for packet in self._after(self._repeated):
            if packet.received_at > until:
                return
            self._repeated = packet.number
            yield packet

    def release(self, until: float) -> Iterator[AudioPacket]:
        """Yield new packets in order. Behind a gap, those received after `until` still wait."""
        for packet in self._after(self.released):
            if packet.number != self.released + 1 and packet.received_at > until:
                return
            self.released = packet.number
            yield packet

    def _after(self, last: int) -> Iterator[AudioPacket]:
        for number in range(max(last, self.newest - HISTORY_PACKETS) + 1, self.newest + 1):
            if packet := self.get(number):
                yield packet


class Delivery:
    """The run of a track's packets that one slot receives without an interruption.

    Before `first`, the slot's numbers belonged to other packets.
    """

    def __init__(self, first: int, packets: int) -> None:
        self.first = first
        self._spent = packets * _RESEND_SHARE
        self._resends: dict[int, int] = {}
        self._reported = (-1, 0)
        """The listener's newest packet at its last report, and the track's total at that time."""

    def measure(self, newest: int, loss: float, packets: int) -> tuple[int, float]:
        """Return how many packets a receiver report covers, and how many its own link lost.

        A report that begins before `first` counts a pause as loss, so it covers nothing.
        """
        previous, packets_before = self._reported
        self._reported = (newest, packets)
        if previous < self.first or newest <= previous:
            return 0, 0.0
        expected = newest - previous
        never_sent = max(0, expected - (packets - packets_before))
        return expected - never_sent, max(0.0, loss * expected - never_sent)

    def is_new_request(self, number: int) -> bool:
        return number not in self._resends

    def admit_resend(self, number: int, packets: int) -> bool:
        """Count a retransmission if it's allowed. `packets` is the track's total so far."""
        earned = packets * _RESEND_SHARE
        self._spent = max(self._spent, earned - HISTORY_PACKETS)
        count = self._resends.get(number, 0)
        if count >= _RESENDS_PER_PACKET or self._spent + 1 > earned:
            return False
        self._spent += 1
        self._resends[number] = count + 1
        if len(self._resends) > HISTORY_PACKETS:
            del self._resends[min(self._resends)]
        return True


class Redundancy:
    """Decides whether a listener's link is so lossy that it gets each packet twice.

    Retransmissions alone miss the end of a sentence, and come too late over a long distance.
    Firefox requests none.
    """

    def __init__(self) -> None:
        self.is_on = False
        self._packets = 0
        self._lost = 0.0
        self._requested = 0
        self._sampled_at = -math.inf
        self._loss_before = 0.0
        self._has_just_begun = False
        self._lost_at = -math.inf
        self._failed_at = -math.inf

    def on_requests(self, packets: int) -> None:
        """Count packets that the listener has lost, but won't report if their repair succeeds."""
        self._requested += packets

    def on_report(self, packets: int, lost: float, now: float) -> None:
        """Count the packets of one voice that a receiver report covers."""
        self._packets += packets
        self._lost += lost
        if self._packets < _MIN_SAMPLE_PACKETS or now - self._sampled_at < _SAMPLE_S:
            return
        self._decide(self._lost / self._packets, self._requested / self._packets, now)
        self._packets = 0
        self._lost = 0.0
        self._requested = 0
        self._sampled_at = now

    def _decide(self, loss: float, requested: float, now: float) -> None:
        if loss or requested:
            self._lost_at = now
        if not self.is_on:
            is_lossy = max(loss, requested) >= _LOSSY_SHARE
            self.is_on = is_lossy and now - self._failed_at >= _REDUNDANCY_BACKOFF_S
            self._loss_before = max(loss, requested)
            self._has_just_begun = True
        elif self._has_just_begun:
            self._has_just_begun = False  # The other voices' reports describe the time before.
        elif loss >= max(self._loss_before, _HOPELESS_SHARE):
            # The link is full, and more packets can only do harm.
            self.is_on = False
            self._failed_at = now
        elif now - self._lost_at >= _REDUNDANCY_HOLD_S:
            self.is_on = False
