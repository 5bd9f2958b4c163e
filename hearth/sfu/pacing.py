"""Paces video on a WebSocket, in fragments. Sans-I/O.

TCP would push a whole keyframe into the queue of a narrow link, and audio would wait behind it.
`web/src/voice/websocket/pacing.ts` does the same for uploads.
"""

import math
from collections import deque
from collections.abc import Iterator
from typing import NamedTuple

from hearth.core.voice.media_messages import (
    ACK_NOW,
    CONTINUED,
    KEYFRAME,
    MAX_FRAME_BYTES,
    MORE,
    MediaMessage,
)

TARGET_QUEUE_S = 0.025
"""The queuing delay that video may cause."""

MIN_WINDOW_BYTES, INITIAL_WINDOW_BYTES, MAX_WINDOW_BYTES = 1200, 2400, 512 * 1024
MIN_FRAGMENT_BYTES = 600

_LOOP_GAIN = 1.6
"""Above 1, the window overshoots a little, but fills a long route sooner."""

_BASE_RTT_PERIOD_S = 15.0
"""The shortest round trip is remembered for one to two periods, because the route may change."""

_SERIAL_MODULUS = 1 << 32


class CongestionWindow:
    """The bytes that may be in flight, adapted to the queuing delay as in FAST TCP."""

    def __init__(self) -> None:
        self.size: float = INITIAL_WINDOW_BYTES
        self._base_rtts_s = deque([math.inf], 2)
        self._period_ends = 0.0
        self._recent_rtts_s: deque[float] = deque(maxlen=3)

    def update(self, rtt_s: float, acked_bytes: int, now: float) -> None:
        """Record a round trip, and adapt in proportion to `acked_bytes`."""
        if now >= self._period_ends:
            self._period_ends = now + _BASE_RTT_PERIOD_S
            self._base_rtts_s.append(rtt_s)
        self._base_rtts_s[-1] = min(self._base_rtts_s[-1], rtt_s)
        self._recent_rtts_s.append(rtt_s)
        target_s = min(self._base_rtts_s) + TARGET_QUEUE_S
        if rtt_s > target_s:
            # A queue delays every message, unlike a busy browser.
            rtt_s = max(target_s, min(self._recent_rtts_s))
        gain = _LOOP_GAIN * (target_s / max(rtt_s, 1e-3) - 1)
        size = self.size + acked_bytes * max(-0.5, min(1.0, gain))
        self.size = max(MIN_WINDOW_BYTES, min(MAX_WINDOW_BYTES, size))


class _Fragment(NamedTuple):
    sent_at: float
    size: int
    flags: int
    source: int
    frame_serial: int


class Pacer:
    """The frames that wait for one socket. The caller bounds them with a `SendWindow`."""

    def __init__(self) -> None:
        self._window = CongestionWindow()
        self._frames: deque[MediaMessage] = deque()
        self._offset = self._serial = self._bytes = 0
        self._in_flight: deque[_Fragment] = deque()

    def add(self, frame: MediaMessage) -> None:
        """Queue a frame."""
        self._frames.append(frame)

    def has_keyframe(self, source: int) -> bool:
        """Return whether a keyframe of this source is still on its way."""
        frames = (*self._frames, *self._in_flight)
        return any(frame.source == source and frame.flags & KEYFRAME for frame in frames)

    def drain(self, now: float) -> Iterator[MediaMessage]:
        """Yield the fragments that fit into the window, with serial numbers of their own."""
        while self._frames and self._bytes < self._window.size:
            frame, start = self._frames[0], self._offset
            end = start + max(MIN_FRAGMENT_BYTES, int(self._window.size / 4))
            payload, more = frame.payload[start:end], end < len(frame.payload)
            self._offset = end if more else 0
            if not more:
                self._frames.popleft()
            self._bytes += len(payload)
            self._serial = (self._serial + 1) % _SERIAL_MODULUS
            flags = frame.flags | MORE * more | CONTINUED * (start > 0)
            flags |= ACK_NOW * (self._bytes > self._window.size / 2)
            self._in_flight.append(_Fragment(now, len(payload), flags, frame.source, frame.serial))
            yield frame._replace(flags=flags, serial=self._serial, payload=payload)

    def acknowledge(self, serial: int, now: float) -> int | None:
        """Release fragments, and return the serial number of the newest frame that they end."""
        count = len(self._in_flight) - (self._serial - serial) % _SERIAL_MODULUS
        acked = [self._in_flight.popleft() for _ in range(count)]
        if not acked:
            return None
        size, newest = sum(item.size for item in acked), acked[-1]
        self._bytes -= size
        # A window that is mostly unused says nothing about the link.
        self._window.update(now - newest.sent_at, size if newest.flags & ACK_NOW else 0, now)
        return next((item.frame_serial for item in reversed(acked) if not item.flags & MORE), None)


class Reassembler:
    """Joins the fragments of one socket. Incomplete and oversized frames are dropped."""

    def __init__(self) -> None:
        self._frame_id: tuple[int, int] | None = None
        self._data = bytearray()
        self._flags = 0

    def has_keyframe(self, source: int) -> bool:
        """Return whether a keyframe of this source has begun to arrive."""
        return bool(self._frame_id and self._frame_id[0] == source and self._flags & KEYFRAME)

    def add(self, message: MediaMessage) -> MediaMessage | None:
        """Return the frame that this message completes, if any."""
        frame_id = message.source, message.sequence
        if not message.flags & CONTINUED:
            self._frame_id, self._data, self._flags = frame_id, bytearray(), message.flags
        if frame_id != self._frame_id or len(self._data) + len(message.payload) > MAX_FRAME_BYTES:
            self._frame_id = None
            return None
        self._data += message.payload
        if message.flags & MORE:
            return None
        payload, self._frame_id, self._data = bytes(self._data), None, bytearray()
        return message._replace(flags=message.flags & ~(CONTINUED | ACK_NOW), payload=payload)
