"""Rewrites the sequence numbers and timestamps of forwarded packets. Sans-I/O."""

from hearth.sfu.rtp import SEQUENCE_MODULUS, TIMESTAMP_MODULUS

_OFFSETS = (0, 21845, 43690)
"""Possible offsets between a stream's sequence numbers and those of one viewer.

With three offsets, one of them always leads forward by less than half of all numbers, as SRTP
requires. Viewers with the same offset are served together.
"""

_MAX_DRIFT_S = 1.0


def choose_offset(last: int | None, next_sequence: int) -> int:
    """Return the offset for sequence numbers that begin at `next_sequence`.

    `last` is the number that the viewer got last, and the result comes after it. A new viewer has
    none: its numbers begin below 32,768. From a higher start they could pass 65,535 while the
    first packets are lost, and SRTP would then reject all others (RFC 3711, section 3.3.1).
    """
    if last is None:
        return next(
            offset
            for offset in _OFFSETS
            if (next_sequence + offset) % SEQUENCE_MODULUS < SEQUENCE_MODULUS // 2
        )
    ahead = [
        ((next_sequence + offset - last) % SEQUENCE_MODULUS or SEQUENCE_MODULUS, offset)
        for offset in _OFFSETS
    ]
    return min(ahead)[1]


class SequenceRewriter:
    """Renumbers one published stream.

    Numbering stays continuous if the publisher resets its own. Timestamps follow the room's clock,
    so a slot can switch streams without a jump. After a pause, a packet more than `max_misorder`
    behind counts as a reset.
    """

    def __init__(self, clock: int, max_misorder: int = 100) -> None:
        self._max_misorder = max_misorder
        self._clock = clock
        self._source: int | None = None
        self._sequence_shift = 0
        self._timestamp_shift = 0
        self.last: int | None = None
        """The newest sequence number."""
        self.last_timestamp = 0
        self._received_at = 0.0

    def restart(self) -> None:
        """Give the next packet the number after `last`, whatever its own number is."""
        self._source = None

    def rewrite(self, source: int, sequence: int, timestamp: int, now: float) -> tuple[int, int]:
        """Return the room's sequence number and timestamp for a packet of SSRC `source`."""
        clock = int(now * self._clock)
        if source != self._source:
            self._source = source
            next_sequence = sequence if self.last is None else self.last + 1
            self._sequence_shift = (next_sequence - sequence) % SEQUENCE_MODULUS
            self._timestamp_shift = (clock - timestamp) % TIMESTAMP_MODULUS
        mapped = (timestamp + self._timestamp_shift) % TIMESTAMP_MODULUS
        if now - self._received_at > _MAX_DRIFT_S:
            # Clocks that drifted apart are corrected after a pause, never during speech.
            drift = (
                clock - mapped + TIMESTAMP_MODULUS // 2
            ) % TIMESTAMP_MODULUS - TIMESTAMP_MODULUS // 2
            if abs(drift) > _MAX_DRIFT_S * self._clock:
                self._timestamp_shift = (self._timestamp_shift + drift) % TIMESTAMP_MODULUS
                mapped = (mapped + drift) % TIMESTAMP_MODULUS
            if self.last is not None:
                behind = (self.last - sequence - self._sequence_shift) % SEQUENCE_MODULUS
                if self._max_misorder < behind <= SEQUENCE_MODULUS // 2:
                    # The numbers of a muted publisher have wrapped, or a bot has reset them.
                    self._sequence_shift = (self.last + 1 - sequence) % SEQUENCE_MODULUS
        self._received_at = now
        number = (sequence + self._sequence_shift) % SEQUENCE_MODULUS
        if self.last is None or (number - self.last) % SEQUENCE_MODULUS < SEQUENCE_MODULUS // 2:
            self.last = number
            self.last_timestamp = mapped
        return number, mapped


class DuplicateFilter:
    """Lets each sequence number pass once, because SRTP derives a packet's nonce from it."""

    def __init__(self, window: int) -> None:
        self._window = window
        self._newest: int | None = None
        self._skipped = 0
        """Bit N is set if the number N before the newest may still come."""

    def admit(self, sequence: int) -> bool:
        """Return whether a number is new. One that is further behind than the window may not be."""
        ahead = 1 if self._newest is None else (sequence - self._newest) % SEQUENCE_MODULUS
        if 0 < ahead < SEQUENCE_MODULUS // 2:
            self._newest = sequence
            if ahead > 1 or self._skipped:
                step = min(ahead, self._window)
                skipped = self._skipped << step | (1 << step) - 2
                self._skipped = skipped & (1 << self._window) - 1
            return True
        behind = -ahead % SEQUENCE_MODULUS
        if not self._skipped >> behind & 1:
            return False
        self._skipped ^= 1 << behind
        return True
