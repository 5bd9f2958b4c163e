"""Transport-wide congestion control feedback, for browsers' uplink estimates.

See draft-holmer-rmcat-transport-wide-cc-extensions-01.
"""

import struct

from hearth.sfu.rtp import is_newer

_MAX_PACKETS = 400
"""Maximum packets in one report."""

_TICK_S = 0.00025
_REFERENCE_TICKS = 256
"""The reference time counts in steps of 64 ms."""


class TwccRecorder:
    """Packet arrivals since the last report. Sans-I/O."""

    def __init__(self) -> None:
        self._seen: dict[int, float] = {}
        self._base: int | None = None
        self._count = 0

    def add(self, sequence: int, now: float) -> None:
        """Record the arrival of a packet by its transport-wide number."""
        if self._base is None:
            self._base = sequence
        elif is_newer(self._base, sequence):
            # The last report already marked this packet as lost.
            return
        if len(self._seen) < _MAX_PACKETS and (sequence - self._base) & 0xFFFF < _MAX_PACKETS:
            self._seen.setdefault(sequence, now)
        elif len(self._seen) < _MAX_PACKETS:
            # No report can span such a gap, so counting starts again after it.
            self._seen = {sequence: now}
            self._base = sequence

    def report(self) -> bytes | None:
        """Return the body of a report, or None if nothing arrived."""
        if not self._seen or self._base is None:
            return None
        base = self._base
        last = max((sequence - base) & 0xFFFF for sequence in self._seen)
        times = [self._seen.get((base + offset) & 0xFFFF) for offset in range(last + 1)]
        ticks = [None if at is None else int(at / _TICK_S) for at in times]
        reference = min(tick for tick in ticks if tick is not None) // _REFERENCE_TICKS
        before = reference * _REFERENCE_TICKS
        statuses: list[int] = []
        deltas = b""
        for tick in ticks:
            if tick is None:
                statuses.append(0)
                continue
            delta = tick - before
            if 0 <= delta <= 255:
                statuses.append(1)
                deltas += bytes([delta])
            else:
                statuses.append(2)
                delta = max(-32768, min(delta, 32767))
                deltas += struct.pack(">h", delta)
            before += delta
        body = struct.pack(">HH", base, len(statuses))
        body += struct.pack(">I", (reference & 0xFFFFFF) << 8 | self._count & 0xFF)
        # Chunks of seven two-bit symbols can describe every pattern.
        for start in range(0, len(statuses), 7):
            chunk = 0xC000
            for bit, status in enumerate(statuses[start : start + 7]):
                chunk |= status << (12 - 2 * bit)
            body += struct.pack(">H", chunk)
        body += deltas
        self._count += 1
        self._seen = {}
        self._base = (base + last + 1) & 0xFFFF
        return body + bytes(-len(body) % 4)
