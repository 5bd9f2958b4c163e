"""The model behind every simulated network: rate, queue, delay, loss and silence."""

import math
import random

MIN_RETRANSMIT_S = 0.2
"""The shortest time after which Linux sends a lost TCP segment again."""


class NetworkPath:
    """One direction of the network. It only computes when each packet arrives, and does no I/O."""

    def __init__(self, seed: int = 0) -> None:
        self.loss = 0.0
        """The chance that a packet is lost, from 0 to 1."""
        self.burst_s = 0.0
        """How long all packets are lost after such a loss."""
        self.delay_s = 0.0
        self.jitter_s = 0.0
        """Maximum random extra delay of a packet in seconds. It causes reordering."""
        self.rate = 0.0
        """Bandwidth in bits per second. 0 means no limit."""
        self.queue_s = 0.3
        """Maximum delay by queueing. Beyond it, datagrams are dropped and streams wait."""
        self.is_silent = False
        """Whether nothing gets through, not even the end of a connection."""
        self.came = 0
        self.lost = 0
        self.stream_bytes = 0
        self._random = random.Random(seed)
        self._free_at = 0.0
        self._burst_ends_at = -math.inf

    def take(self, octets: int, now: float) -> float | None:
        """Return when a datagram arrives, or None if it is lost."""
        self.came += 1
        sent_at = self._sent_at(octets, now)
        if self.is_silent or self._loses(now) or sent_at - now > self.queue_s:
            self.lost += 1
            return None
        return self._send(sent_at)

    def take_stream(self, octets: int, now: float) -> float:
        """Return when a piece of a stream arrives. TCP turns a loss into a delay."""
        self.stream_bytes += octets
        arrival = self._send(self._sent_at(octets, now))
        if self._loses(now):
            arrival += self._burst_ends_at - now + MIN_RETRANSMIT_S + 2 * self.delay_s
        return arrival

    def overflow_s(self, now: float) -> float:
        """Return how long a stream must wait for room in the queue."""
        return max(0.0, self._free_at - now - self.queue_s)

    def _loses(self, now: float) -> bool:
        if now < self._burst_ends_at:
            return True
        if self._random.random() >= self.loss:
            return False
        self._burst_ends_at = now + self.burst_s
        return True

    def _sent_at(self, octets: int, now: float) -> float:
        if not self.rate:
            return now
        return max(self._free_at, now) + octets * 8 / self.rate

    def _send(self, sent_at: float) -> float:
        self._free_at = sent_at
        return sent_at + self.delay_s + self._random.random() * self.jitter_s
