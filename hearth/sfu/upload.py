"""Keeps the server's total video upload within the operator's limit and the uplink's pace.

An average isn't enough: a keyframe for ten viewers would fill the router's queue, and audio would
wait behind it. Video therefore waits here, where audio passes it.
"""

import asyncio
import math
from collections.abc import Set
from heapq import heappop, heappush
from itertools import count
from typing import NamedTuple

from hearth.core.voice.ports import MediaPeer
from hearth.sfu.rtp import PACKET_OVERHEAD_BYTES, RtpPacket
from hearth.sfu.video import VideoLayer, VideoTrack

MAX_BURST_S = 0.02
"""How much time a late timer may catch up on, and how far repairs may overdraw the limit."""

MAX_BACKLOG_S, MAX_KEYFRAME_DELAY_S = 1.0, 8.0
"""Later video is skipped. A keyframe gets longer, because skipping it would cost another."""

_MIN_TIMER_S = 0.004


class _QueuedPacket(NamedTuple):
    turn: int
    number: int
    track: VideoTrack
    layer: VideoLayer
    packet: RtpPacket
    payload: bytes
    queued_at: float
    begins_keyframe: bool


class UploadPacer:
    """Delays published video so that all of its copies together stay within both rates.

    Tracks take turns by size (fair queuing), so that one's keyframe doesn't freeze the others.
    """

    def __init__(self) -> None:
        self.bitrate = math.inf
        """The operator's limit in bits/s."""
        self.lan_peers: Set[MediaPeer] = frozenset()
        self._pace = math.inf
        self._sent_bytes = 0
        self._lan_viewers: dict[tuple[VideoLayer, int], int] = {}
        """A layer and its number of viewers → those on the LAN. Counting per packet is too slow."""
        self._queue: list[_QueuedPacket] = []
        self._numbers = count()
        self._turn = 0
        self._last_turns: dict[VideoTrack, int] = {}
        self._free_at = -math.inf
        self._timer: asyncio.TimerHandle | None = None

    @property
    def is_limiting(self) -> bool:
        """Whether packets must pass through `add`."""
        return self.bitrate < math.inf or self._pace < math.inf

    def is_metered(self, peer: MediaPeer) -> bool:
        """Return whether video to a peer counts. The operator's limit includes the LAN."""
        return self.bitrate < math.inf or peer not in self.lan_peers

    def set_pace(self, pace: float, now: float) -> None:
        """Set the bits/s that the uplink can take now."""
        self._lan_viewers.clear()
        if pace == self._pace:
            return
        owed_bits = (self._free_at - now) * self._rate if self._free_at > now else 0.0
        self._pace = pace
        if owed_bits:
            self._free_at = now + owed_bits / self._rate
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
            self._drain(now)

    def take_sent_bytes(self) -> int:
        """Return the bytes that have passed since the last call."""
        sent_bytes, self._sent_bytes = self._sent_bytes, 0
        return sent_bytes

    def add(self, layer: VideoLayer, packet: RtpPacket, payload: bytes, now: float) -> None:
        """Deliver a packet to the layer's viewers as soon as the limit allows."""
        track = layer.track
        if not self._queue:
            # A frame for all viewers at once would fill a router's short queue.
            self._free_at = max(self._free_at, now - _MIN_TIMER_S)
        is_free = not self._queue and self._free_at <= now
        if is_free or (track not in self._last_turns and self._is_unmetered(layer)):
            self._deliver(track, layer, packet, payload, now)
            return
        is_key = layer.begins_keyframe(packet, payload)
        layer.queued_keyframes += is_key
        size = _upload_bytes(payload, len(layer.live) + len(layer.waiting))
        turn = self._last_turns.get(track, self._turn) + max(1, size)
        self._last_turns[track] = turn
        queued = _QueuedPacket(
            turn, next(self._numbers), track, layer, packet, payload, now, is_key
        )
        heappush(self._queue, queued)
        if self._timer is None:
            self._drain(now)

    def admit_repair(self, size: int, now: float) -> bool:
        """Return whether a retransmission may pass the queue, and count it if so."""
        if self._free_at > now + MAX_BURST_S:
            return False
        self._charge(size + PACKET_OVERHEAD_BYTES, now)
        return True

    @property
    def is_backlogged(self) -> bool:
        """Whether video is waiting."""
        return bool(self._queue)

    def close(self) -> None:
        """Drop the waiting video."""
        if self._timer is not None:
            self._timer.cancel()
        self._queue.clear()
        self._last_turns.clear()
        self._lan_viewers.clear()

    @property
    def _rate(self) -> float:
        return min(self.bitrate, self._pace)

    def _count_metered(self, layer: VideoLayer) -> int:
        viewers = len(layer.live)
        if not self.lan_peers:
            return viewers
        key = layer, viewers
        if key not in self._lan_viewers:
            self._lan_viewers[key] = sum(not self.is_metered(s.viewer.peer) for s in layer.live)
        return viewers - self._lan_viewers[key]

    def _is_unmetered(self, layer: VideoLayer) -> bool:
        return bool(layer.live) and not layer.waiting and not self._count_metered(layer)

    def _deliver(
        self, track: VideoTrack, layer: VideoLayer, packet: RtpPacket, payload: bytes, now: float
    ) -> None:
        track.deliver(layer, packet, payload, now)
        self._charge(_upload_bytes(payload, self._count_metered(layer)), now)

    def _charge(self, size: int, now: float) -> None:
        self._sent_bytes += size
        self._free_at = max(self._free_at, now - MAX_BURST_S) + size * 8 / self._rate

    def _on_timer(self) -> None:
        self._timer = None
        self._drain(asyncio.get_running_loop().time())

    def _drain(self, now: float) -> None:
        queue = self._queue
        while queue and (self._free_at <= now or now - queue[0].queued_at > MAX_KEYFRAME_DELAY_S):
            self._turn, _, track, layer, packet, payload, queued_at, is_key = heappop(queue)
            layer.queued_keyframes -= is_key
            backlog_bytes = self._last_turns[track] - self._turn
            if not backlog_bytes:
                del self._last_turns[track]
            delay_s = now - queued_at
            is_behind = min(delay_s, backlog_bytes * 8 / self._rate) > MAX_BACKLOG_S
            if delay_s > MAX_KEYFRAME_DELAY_S or (is_behind and not layer.is_in_keyframe(packet)):
                layer.skip_to_keyframe(now)
            self._deliver(track, layer, packet, payload, now)
        if queue:
            wait_s = min(max(self._free_at - now, _MIN_TIMER_S), MAX_BACKLOG_S)
            self._timer = asyncio.get_running_loop().call_later(wait_s, self._on_timer)


def _upload_bytes(payload: bytes, viewers: int) -> int:
    return (len(payload) + PACKET_OVERHEAD_BYTES) * viewers
