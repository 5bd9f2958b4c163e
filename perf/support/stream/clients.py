"""The sender and the viewers of the `stream` benchmark, each behind a simulated link."""

import re
import struct
import time
from collections import deque

from hearth.sfu import rtcp, rtp
from hearth.sfu.codecs import FU_A, parse_h264
from hearth.sfu.frame_policy import AUDIO_TRAILERS, MAGIC_MARKER
from hearth.sfu.reception import ReceiveStats
from perf.support.stream.clip import BITRATE, FRAME_RATE
from tests.support.link.path import NetworkPath
from tests.support.sfu.peer import OPUS, SEND_TIME, TestPeer

PACING_FACTOR, PACING_INTERVAL_S = 2.5, 0.005
NACK_INTERVAL_S, MAX_NACKS, STALL_TIMEOUT_S = 0.02, 10, 3.0
"""These follow libwebrtc's pacer and receiver."""

_TRAILER = struct.Struct("8s2s")
"""Ends each frame: its number, and the marker of end-to-end encryption."""

_STUN_REQUEST, _FIRST_RTP_BYTE = b"\0\1", 128
_IP_UDP_BYTES = 28
_MAX_FRAGMENT_BYTES = 1150


class LinkedPeer(TestPeer):
    """A browser whose media crosses `up` and `down`, once `poll` is called regularly."""

    def __init__(self, seed: int, host: str, *, sends: bool) -> None:
        super().__init__(
            microphone=sends,
            camera=("",) if sends else None,
            audio_slots=int(not sends),
            video_slots=int(not sends),
            host=host,
            codecs=("H264",),
        )
        self.up, self.down = NetworkPath(2 * seed), NetworkPath(2 * seed + 1)
        self.server_link = NetworkPath(0)
        self._is_polled = False
        self._outgoing: deque[tuple[float, bytes]] = deque()
        self._incoming: deque[tuple[float, bytes]] = deque()

    def offer(self) -> str:
        return _add_feedback(super().offer())

    def answer_to(self, offer: str) -> str:
        return _add_feedback(super().answer_to(offer))

    def set_link(self, round_trip_s: float, loss: float) -> None:
        """Set the delay, and the random loss in each direction."""
        for path in (self.up, self.down):
            path.delay_s, path.loss = round_trip_s / 2, loss

    def poll(self, now: float) -> None:
        """Move the packets that are due."""
        if not self._is_polled:
            # The kernel would charge the server for waking a reader.
            self._is_polled = True
            self._loop.remove_reader(self._socket.fileno())
        self._read()
        while self._incoming and self._incoming[0][0] <= now:
            data = self._incoming.popleft()[1]
            self._view[: len(data)] = data
            super()._take(len(data))
        self.received.clear()
        while self._outgoing and self._outgoing[0][0] <= now:
            super().send_raw(self._outgoing.popleft()[1])

    def send_raw(self, data: bytes) -> None:
        if not self.up.delay_s:
            super().send_raw(data)
        elif at := self.up.take(len(data), time.monotonic()):
            self._outgoing.append((at, data))

    def _take(self, length: int) -> None:
        # Janus isn't ICE-lite, so its requests are connectivity checks.
        is_ping = bytes(self._view[:2]) == _STUN_REQUEST and "a=ice-lite" in self.answer
        if is_ping and not (self._is_polled and self.up.delay_s):
            return  # Without its link, the server would take the peer for a neighbor on the LAN.
        if not is_ping and self._view[0] < _FIRST_RTP_BYTE:
            super()._take(length)  # The handshake comes before the first `poll`.
            return
        size = length + _IP_UDP_BYTES
        at = self.server_link.take(size, time.monotonic())
        if at := at and self.down.take(size, at):
            self._incoming.append((at, bytes(self._view[:length])))


def _add_feedback(sdp: str) -> str:
    """Ask for retransmissions and keyframes. Janus offers neither otherwise."""
    lines = r"\g<0>\r\na=rtcp-fb:\1 nack\r\na=rtcp-fb:\1 nack pli"
    return re.sub(r"a=rtpmap:(\d+) H264/90000", lines, sdp)


def _packetize(frame: bytes) -> list[bytes]:
    """Split a frame as libwebrtc does: evenly, with one more byte in the last fragments."""
    payloads: list[bytes] = []
    for unit in (unit.rstrip(b"\0") for unit in frame.split(b"\0\0\1")[1:]):
        count, start = -(-len(unit) // _MAX_FRAGMENT_BYTES), 1
        if count == 1:
            payloads.append(unit)
            continue
        for left in range(count, 0, -1):
            end = start + (len(unit) - start) // left
            flags = (left == count) << 7 | (left == 1) << 6 | unit[0] & 31
            payloads.append(bytes((unit[0] & 0xE0 | FU_A, flags)) + unit[start:end])
            start = end
    return payloads


class Streamer(LinkedPeer):
    """Replays a clip in a loop. A keyframe request restarts it."""

    def __init__(self, clip: list[bytes], host: str) -> None:
        super().__init__(0, host, sends=True)
        self.bitrate: float = BITRATE
        """Below the clip's own bitrate, frames are cut in proportion, and keyframes less."""
        self.sent_at: list[float] = []
        """When the last packet of each frame left."""
        self.talks = False
        self.audio_sent_at: list[float] = []
        self.requested_keyframes = 0
        self._clip = clip
        self._position = self._frames = 0
        self._frame_at = self._audio_at = self._paced_at = self._credit = 0.0
        self._queue: deque[tuple[bytes, int, bool]] = deque()
        self._history: dict[int, tuple[bytes, int, bool]] = {}

    def poll(self, now: float) -> None:
        super().poll(now)
        self._handle_feedback()
        if now >= self._frame_at:
            self._frame_at = max(self._frame_at, now - 0.05) + 1 / FRAME_RATE
            self._queue_frame(now)
        if self.talks and now >= self._audio_at:
            self._audio_at = max(self._audio_at, now - 0.05) + 0.02
            self.audio_sent_at.append(now)
            self.say(SEND_TIME.pack(now) + bytes(150) + min(AUDIO_TRAILERS))
        if now >= self._paced_at:
            self._paced_at = max(self._paced_at, now - 0.01) + PACING_INTERVAL_S
            self._credit = min(self._credit, 0) + PACING_FACTOR * BITRATE / 8 * PACING_INTERVAL_S
            while self._queue and self._credit > 0:
                payload, timestamp, marker = item = self._queue.popleft()
                self._history[self.show("", payload, timestamp, marker=marker)] = item
                self._credit -= len(payload)
                if marker:
                    self.sent_at.append(now)

    def _handle_feedback(self) -> None:
        while self.facts:
            message = self.facts.pop()
            if isinstance(message, rtcp.KeyframeRequest):
                self._position = 0
                self.requested_keyframes += 1
            elif isinstance(message, rtcp.Nack):
                for sequence in self._history.keys() & message.sequences:
                    payload, timestamp, marker = self._history[sequence]
                    self.repair("", sequence, payload, timestamp, marker=marker)

    def _queue_frame(self, now: float) -> None:
        frame = self._clip[self._position % len(self._clip)]
        share = (self.bitrate / BITRATE) ** (0.5 if frame is self._clip[0] else 1)
        frame = frame[: max(16, int(len(frame) * share))]
        *payloads, last = _packetize(frame + _TRAILER.pack(b"%08d" % self._frames, MAGIC_MARKER))
        timestamp = int(now * 90_000)
        self._queue += ((payload, timestamp, False) for payload in payloads)
        self._queue.append((last, timestamp, True))
        self._position += 1
        self._frames += 1


class Viewer(LinkedPeer):
    """Orders packets, requests missing ones, and reports its loss."""

    def __init__(self, seed: int, host: str) -> None:
        super().__init__(seed, host, sends=False)
        self.decodable_at: dict[int, float] = {}
        """Frame number → when it and all frames that it depends on were complete."""
        self.audio_delays_s: dict[float, float] = {}
        """When an audio packet was sent → how long it took."""
        self.on_packet = self._on_packet
        self._stats: ReceiveStats | None = None
        self._next = self._highest = 0
        self._buffer: dict[int, int | None] = {}
        self._missing: dict[int, tuple[float, int]] = {}
        self._nack_at = self._report_at = self._progress_at = 0.0

    def poll(self, now: float) -> None:
        super().poll(now)
        if self._stats is None or now < self._nack_at:
            return
        self._nack_at = now + NACK_INTERVAL_S
        self._send_nacks(self._stats.ssrc, now)
        while self.facts:
            report = self.facts.pop()
            if isinstance(report, rtcp.SenderReport) and report.ssrc == self._stats.ssrc:
                self._stats.on_sender_report(report.ntp, now)
        if now >= self._report_at:
            self._report_at = now + 1
            self.send_rtcp(rtcp.receiver_report(1, [self._stats.report(now)]))
        if now - self._progress_at > STALL_TIMEOUT_S:
            self._progress_at = now
            self.send_rtcp(rtcp.pli(1, self._stats.ssrc))

    def _send_nacks(self, ssrc: int, now: float) -> None:
        due: list[int] = []
        for number, (due_at, count) in list(self._missing.items()):
            if count >= MAX_NACKS or number < self._next:
                del self._missing[number]
            elif due_at <= now:
                self._missing[number] = now + 2 * self.up.delay_s, count + 1
                due.append(number % rtp.SEQUENCE_MODULUS)
        if due:
            self.send_rtcp(rtcp.nack(1, ssrc, due))

    def _on_packet(self, packet: rtp.RtpPacket, payload: bytes) -> None:
        now, sequence = time.monotonic(), packet.sequence
        if packet.payload_type == OPUS:
            (sent_at,) = SEND_TIME.unpack_from(payload)
            self.audio_delays_s.setdefault(sent_at, now - sent_at)
            return
        if self._stats is None:
            self._stats = ReceiveStats(packet.ssrc, 90_000, sequence)
            self._highest, self._next, self._progress_at = sequence, sequence - 1, now
        if packet.ssrc == self._stats.ssrc:
            self._stats.count(sequence, packet.timestamp, now)
        else:
            sequence, payload = int.from_bytes(payload[:2]), payload[2:]
        number = self._highest + (sequence - self._highest + 0x8000) % 0x10000 - 0x8000
        if number < self._next:
            return
        self._missing.pop(number, None)
        if gap := range(self._highest + 1, number):
            self._missing |= dict.fromkeys(gap, (now + 2 * self.up.delay_s, 1))
            self.send_rtcp(rtcp.nack(1, self._stats.ssrc, [each & 0xFFFF for each in gap]))
        self._highest = max(self._highest, number)
        if parse_h264(payload).keyframe:
            self._next = number
        frame = int(_TRAILER.unpack(payload[-_TRAILER.size :])[0]) if packet.marker else None
        self._buffer[number] = frame
        while self._next in self._buffer:
            if (frame := self._buffer.pop(self._next)) is not None:
                self.decodable_at[frame] = self._progress_at = now
            self._next += 1
