"""Sequence numbers and timestamps of forwarded packets. Pure."""

from hearth.sfu.rtp import SEQUENCES, TIMESTAMPS

_OFFSETS = (0, 21845, 43690)
"""Possible offsets between a stream's sequence numbers and those of one viewer.

With three offsets, one of them always leads forward by less than half of all numbers, as SRTP
requires. Viewers with the same offset are served together.
"""

_MAX_DRIFT_S = 1.0


def step_forward(last: int | None, following: int) -> int:
    """Return the offset for sequence numbers that begin at `following`.

    `last` is the number that the viewer got last, and the result comes after it. A new viewer has
    none: its numbers begin below 32,768. From a higher start they could pass 65,535 while the
    first packets are lost, and SRTP would then reject all others (RFC 3711, section 3.3.1).
    """
    if last is None:
        return next(each for each in _OFFSETS if (following + each) % SEQUENCES < SEQUENCES // 2)
    ahead = [((following + each - last) % SEQUENCES or SEQUENCES, each) for each in _OFFSETS]
    return min(ahead)[1]


class Numbers:
    """Renumbers one published stream.

    The numbers continue if the publisher starts again from others. Timestamps follow the clock of
    the room, so that a slot can change from one stream to another without a jump.
    After a pause, a packet that is more than `max_misorder` numbers behind is a new start.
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
        self._at = 0.0

    def map(self, source: int, sequence: int, timestamp: int, now: float) -> tuple[int, int]:
        """Return the room's sequence number and timestamp for a packet of SSRC `source`."""
        clock = int(now * self._clock)
        if source != self._source:
            self._source = source
            following = sequence if self.last is None else self.last + 1
            self._sequence_shift = (following - sequence) % SEQUENCES
            self._timestamp_shift = (clock - timestamp) % TIMESTAMPS
        mapped = (timestamp + self._timestamp_shift) % TIMESTAMPS
        if now - self._at > _MAX_DRIFT_S:
            # Clocks that drifted apart are corrected after a pause, never during speech.
            apart = (clock - mapped + TIMESTAMPS // 2) % TIMESTAMPS - TIMESTAMPS // 2
            if abs(apart) > _MAX_DRIFT_S * self._clock:
                self._timestamp_shift = (self._timestamp_shift + apart) % TIMESTAMPS
                mapped = (mapped + apart) % TIMESTAMPS
            if self.last is not None:
                behind = (self.last - sequence - self._sequence_shift) % SEQUENCES
                if self._max_misorder < behind <= SEQUENCES // 2:
                    # The numbers of a muted publisher have wrapped, or a bot has reset them.
                    self._sequence_shift = (self.last + 1 - sequence) % SEQUENCES
        self._at = now
        number = (sequence + self._sequence_shift) % SEQUENCES
        if self.last is None or (number - self.last) % SEQUENCES < SEQUENCES // 2:
            self.last = number
            self.last_timestamp = mapped
        return number, mapped
