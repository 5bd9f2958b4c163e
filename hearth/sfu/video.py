"""A published camera or screen: its layers, who sees which, and what is sent again."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from hearth.core.ports.voice import Kind
from hearth.sfu import rtcp
from hearth.sfu.codecs import LEVEL_ZEROES, NOTHING, PEEKS, PICTURES, Peek, renumbered
from hearth.sfu.numbering import Numbers, step_forward
from hearth.sfu.reception import Reception
from hearth.sfu.rtp import (
    SEQUENCES,
    TIMESTAMPS,
    VIDEO_TAIL,
    Layout,
    Packet,
    head,
    newer,
    send_time,
)
from hearth.sfu.slot import Slot, Viewer
from hearth.sfu.track import VIDEO_HZ, Publisher

if TYPE_CHECKING:
    from hearth.sfu.forward import Fan, FanTarget

RING = 1024
"""Maximum packets per layer that are kept to be sent again: a second of the fastest video."""

RING_S = 1.0
"""How long packets are kept. Older ones arrive too late to help."""

KEYFRAME_S = 0.5
"""Minimum time between two requests for a keyframe."""

RESENDS = 6
"""Maximum retransmissions of a packet to one viewer. With three, 5% loss causes freezes."""

_FRAME = VIDEO_HZ // 30
_MAX_PADDING_PACKETS = 200
_PACKET_OVERHEAD = 60
"""Approximate bytes of a packet besides its payload."""

_RATE_S = 0.5
_RUNNING_S = 1.0


class Kept(NamedTuple):
    """A packet with the room's numbers."""

    sequence: int
    timestamp: int
    marker: bool
    payload: bytes
    peek: Peek
    at: float
    """When it arrived."""


class Shift(NamedTuple):
    """Differences between a viewer's numbers and those of the layer."""

    sequence: int = 0
    timestamp: int = 0
    picture: int = 0
    level: int = 0


class Piece(NamedTuple):
    """A run of packets that one viewer got from one layer."""

    first: int
    """The viewer's sequence number of its first packet."""
    layer: Layer
    shift: Shift


class VideoSlot(Slot):
    """A slot that shows video."""

    def __init__(self, viewer: Viewer, mid: str, ssrc: int, rtx: int) -> None:
        super().__init__(viewer, "video", mid, ssrc, rtx)
        self.layer: Layer | None = None
        """The layer that it shows."""
        self.next_layer: Layer | None = None
        """The layer that it changes to at that layer's next keyframe."""
        self.shift = Shift()
        self.pieces: list[Piece] = []
        self.last_timestamp: int | None = None
        self.last_picture: int | None = None
        self.last_level: int | None = None
        self.rtx_sequence = secrets.randbits(14)
        self.resent: dict[int, int] = {}
        """Sequence number → how often that packet was sent again."""


class Layer:
    """One encoding of the video. Without simulcast there is only one."""

    def __init__(self, track: VideoTrack, rid: str, rank: int) -> None:
        self.track = track
        self.rid = rid
        self.rank = rank
        """0 is the smallest picture."""
        self.ssrc = 0
        self.codec = ""
        self.reception: Reception | None = None
        """How its packets arrive; None while its source is unknown."""
        self.numbers = Numbers(VIDEO_HZ, RING)
        self.ring: list[Kept | None] = [None] * RING
        self.packets = 0
        self.octets = 0
        self.height = 0
        self.bitrate = 0.0
        """bits/s, smoothed."""
        self.active_at = float("-inf")
        self.changed = True
        """Whether the fans must be made again at the next packet."""
        self.live: list[VideoSlot] = []
        self.waiting: list[VideoSlot] = []
        """Slots that change to this layer at its next keyframe."""
        self._fans: list[tuple[Shift, Layout, Fan]] = []
        self._alone: list[tuple[VideoSlot, Layout]] = []
        self.keyframe = 0
        """The sequence number at which the newest keyframe begins."""
        self._keyframe_wanted = False
        self._keyframe_at = float("-inf")
        self._newest_start = 0
        self._last_picture = 0
        self._last_level = 0
        self._counted = (0, 0.0)
        self.forgotten: int | None = None
        """The newest packet that was too old to keep."""
        self._oldest = 0
        """The place in the ring where the next old packet is looked for."""

    def bind(self, ssrc: int, codec: str, reception: Reception) -> None:
        """Receive this layer from an SSRC."""
        self.ssrc = ssrc
        self.codec = codec
        self.reception = reception
        self.ring = [None] * RING

    # Packets

    def forward(self, packet: Packet, payload: bytes, now: float) -> None:
        """Send a packet to everyone who sees this layer."""
        sequence, timestamp = self.numbers.map(packet.ssrc, packet.sequence, packet.timestamp, now)
        peek = PEEKS[self.codec](payload) if payload else NOTHING
        self.packets += 1
        self.octets += len(payload)
        self.active_at = now
        self.ring[sequence % RING] = Kept(sequence, timestamp, packet.marker, payload, peek, now)
        self._forget_old(now)
        if sequence != self.numbers.last:
            # A late packet is for viewers who already saw this layer when it was due.
            if self.changed or newer(self._newest_start, sequence):
                return
        else:
            if peek.picture_at:
                self._last_picture = peek.picture
            if peek.level_at:
                self._last_level = peek.level
            if peek.keyframe:
                self._keyframe_wanted = False
                self.keyframe = sequence
                self.height = peek.height or self.height
                for slot in self.waiting:
                    self._enter(slot, sequence, timestamp, peek)
                self.waiting = []
            if self.changed:
                self._make_fans()
        sent_at = send_time(now)
        for shift, layout, fan in self._fans:
            fan.send(
                *self._build(
                    packet.marker, sequence, timestamp, payload, peek, shift, layout, sent_at
                )
            )
        for slot, layout in self._alone:
            start, rest = self._build(
                packet.marker, sequence, timestamp, payload, peek, slot.shift, layout, sent_at
            )
            slot.viewer.send(start + slot.template(slot.ssrc, VIDEO_TAIL) + rest)

    def _forget_old(self, now: float) -> None:
        """Release a few old packets with each new one, so that memory follows the bitrate."""
        for _ in range(4):
            old = self.ring[self._oldest]
            if old is not None:
                if now - old.at < RING_S:
                    return
                self.ring[self._oldest] = None
                self.forgotten = old.sequence
            self._oldest = (self._oldest + 1) % RING

    def _build(
        self,
        marker: bool,
        sequence: int,
        timestamp: int,
        payload: bytes,
        peek: Peek,
        shift: Shift,
        layout: Layout,
        sent_at: bytes,
    ) -> tuple[bytes, bytes]:
        """Return the first eight bytes of a packet, and everything after the template."""
        if shift.picture or shift.level:
            payload = renumbered(payload, peek, shift.picture, shift.level)
        if layout.extension_id is not None:
            payload = bytes((layout.extension_id << 4 | 2,)) + sent_at + payload
        return (
            head(
                marker,
                layout.payload_type,
                (sequence + shift.sequence) % SEQUENCES,
                (timestamp + shift.timestamp) % TIMESTAMPS,
            ),
            payload,
        )

    # Viewers

    def _enter(self, slot: VideoSlot, sequence: int, timestamp: int, peek: Peek) -> None:
        """Show this layer in a slot from this keyframe on."""
        if slot.layer is not None:
            slot.layer.leave(slot)
        if slot.last is None:
            shift = Shift(step_forward(None, sequence))
        else:
            picture = level = late = 0
            if slot.last_timestamp is not None and not newer(
                timestamp, slot.last_timestamp, TIMESTAMPS
            ):
                late = (slot.last_timestamp + _FRAME - timestamp) % TIMESTAMPS
            if slot.last_picture is not None and peek.picture_at:
                picture = (slot.last_picture + 1 - peek.picture) % PICTURES
            if slot.last_level is not None and peek.level_at:
                level = (slot.last_level + 1 - peek.level) % LEVEL_ZEROES
            shift = Shift((slot.last + 1 - sequence) % SEQUENCES, late, picture, level)
        slot.shift = shift
        slot.pieces = [
            *slot.pieces[-3:],
            Piece((sequence + shift.sequence) % SEQUENCES, self, shift),
        ]
        slot.layer = self
        if slot.next_layer is self:
            slot.next_layer = None
        slot.timestamp_offset = shift.timestamp
        # The keyframe's packet is counted already.
        slot.start(self, earlier=1)
        self.live.append(slot)
        self._newest_start = sequence
        self.changed = True

    def leave(self, slot: VideoSlot) -> None:
        """Stop showing this layer in a slot, and note the numbers that the next one continues."""
        self.live.remove(slot)
        self.changed = True
        slot.layer = None
        shift = slot.shift
        if slot.stop() and self.numbers.last is not None:
            slot.last = (self.numbers.last + shift.sequence) % SEQUENCES
            slot.last_timestamp = (self.numbers.last_timestamp + shift.timestamp) % TIMESTAMPS
            slot.last_picture = (self._last_picture + shift.picture) % PICTURES
            slot.last_level = (self._last_level + shift.level) % LEVEL_ZEROES

    def _make_fans(self) -> None:
        """Group the viewers whose packets can be sent together."""
        self.changed = False
        self._fans, self._alone = [], []
        groups: dict[tuple[Shift, Layout], list[tuple[VideoSlot, FanTarget]]] = {}
        for slot in self.live:
            viewer = slot.viewer
            if not viewer.ready:
                continue
            target = viewer.target(slot.template(slot.ssrc, VIDEO_TAIL))
            layout = slot.layout(self.codec, VIDEO_TAIL, target.srtp.tag_bytes)
            if layout is None:
                continue
            if viewer.batched:
                groups.setdefault((slot.shift, layout), []).append((slot, target))
            else:
                self._alone.append((slot, layout))
        for (shift, layout), targets in groups.items():
            for fan in targets[0][0].viewer.sender.fans([target for _, target in targets]):
                self._fans.append((shift, layout, fan))

    # Keyframes and bitrates

    def want_keyframe(self, now: float) -> None:
        """Request a keyframe. Requests are merged, and sent twice a second at most."""
        self._keyframe_wanted = True
        self.tick(now)

    def lacks(self, sequence: int) -> bool:
        """Return whether a packet is gone that viewers need to decode the current video."""
        gone = self.forgotten is not None and not newer(sequence, self.forgotten)
        return gone and newer(sequence, self.keyframe)

    def tick(self, now: float) -> None:
        """Request a keyframe if one is wanted and due, and measure the bitrate."""
        if (
            self._keyframe_wanted
            and self.ssrc
            and now - self._keyframe_at >= KEYFRAME_S
            and self.track.send_rtcp(rtcp.pli(self.track.publisher.ssrc, self.ssrc))
        ):
            self._keyframe_at = now
        octets, at = self._counted
        if now - at >= _RATE_S:
            if at:
                rate = (self.octets - octets) * 8 / (now - at)
                self.bitrate = rate if not self.bitrate else (self.bitrate + rate) / 2
            self._counted = (self.octets, now)
            self._advance_marks()

    def _advance_marks(self) -> None:
        """Keep remembered sequence numbers recent. After half a wrap they would look new."""
        if self.numbers.last is None:
            return
        horizon = (self.numbers.last - SEQUENCES // 4) % SEQUENCES
        if newer(horizon, self._newest_start):
            self._newest_start = horizon
        if newer(horizon, self.keyframe):
            self.keyframe = horizon
        for slot in self.live:
            first = (horizon + slot.shift.sequence) % SEQUENCES
            if newer(first, slot.pieces[-1].first):
                slot.pieces = [Piece(first, self, slot.shift)]

    def running(self, now: float) -> bool:
        """Return whether its packets arrive."""
        return now - self.active_at < _RUNNING_S


class VideoTrack:
    """One camera or screen. `send_rtcp` sends a report to its publisher."""

    def __init__(
        self,
        publisher: Publisher,
        mid: str,
        rids: Sequence[str],
        send_rtcp: Callable[[bytes], bool],
    ) -> None:
        self.publisher = publisher
        self.kind: Kind = "video"
        self.ssrc = secrets.randbits(31) | 1
        self.mid = mid
        self.send_rtcp = send_rtcp
        self.active = False
        self.slots: list[VideoSlot] = []
        self.demand = -1
        """The best quality that any viewer wants, as the publisher was told."""
        self.layers = [Layer(self, rid, rank) for rank, rid in enumerate(rids or ("",))]

    @property
    def changed(self) -> bool:
        """Whether its receivers must be chosen again."""
        return any(layer.changed for layer in self.layers)

    @changed.setter
    def changed(self, value: bool) -> None:
        for layer in self.layers:
            layer.changed = layer.changed or value

    def forward(self, layer: Layer, packet: Packet, payload: bytes, now: float) -> None:
        """Send a packet of a layer to everyone who sees it."""
        if self.publisher.may.video_in:
            layer.forward(packet, payload, now)

    def repair(self, layer: Layer, packet: Packet, payload: bytes, now: float) -> None:
        """Forward a packet that was sent again, if it fills a gap.

        Browsers also send old packets again to measure their bandwidth.
        """
        reception = layer.reception
        if len(payload) < 3 or reception is None:
            return
        sequence = payload[0] << 8 | payload[1]
        if not reception.misses(sequence):
            return
        reception.count(sequence, packet.timestamp, now)
        original = packet._replace(ssrc=layer.ssrc, sequence=sequence)
        self.forward(layer, original, payload[2:], now)

    def add(self, slot: Slot) -> None:
        """Let a slot receive it. `show` chooses the layer."""
        assert isinstance(slot, VideoSlot)
        self.slots.append(slot)

    def drop(self, slot: Slot) -> None:
        """Stop sending to a slot."""
        assert isinstance(slot, VideoSlot)
        self.slots.remove(slot)
        self.show(slot, None, 0.0)

    def silence(self) -> None:
        """Choose its receivers again at its next packet."""
        self.changed = True

    def show(self, slot: VideoSlot, layer: Layer | None, now: float) -> None:
        """Change a slot to a layer at its next keyframe. With None it shows nothing at once."""
        if slot.next_layer is not None and slot.next_layer is not layer:
            slot.next_layer.waiting.remove(slot)
            slot.next_layer = None
        if layer is None:
            if slot.layer is not None:
                slot.layer.leave(slot)
        elif layer is not slot.layer and slot.next_layer is None:
            slot.next_layer = layer
            layer.waiting.append(slot)
            layer.want_keyframe(now)

    def resend(self, slot: VideoSlot, sequences: list[int], now: float) -> None:
        """Send again the packets that a viewer asks for, if they are still kept."""
        codec = slot.codecs.get(slot.layer.codec if slot.layer is not None else "")
        if codec is None or codec[1] is None or slot.track is not self:
            return
        for sequence in sequences:
            times = slot.resent.get(sequence, 0)
            piece = next(
                (each for each in reversed(slot.pieces) if not newer(each.first, sequence)), None
            )
            if piece is None:
                continue
            original = (sequence - piece.shift.sequence) % SEQUENCES
            kept = piece.layer.ring[original % RING]
            if times >= RESENDS or kept is None or kept.sequence != original:
                if slot.layer is piece.layer and piece.layer.lacks(original):
                    # Only a keyframe lets the viewer continue.
                    piece.layer.want_keyframe(now)
                continue
            slot.resent[sequence] = times + 1
            while len(slot.resent) > RING:
                del slot.resent[next(iter(slot.resent))]
            self._resend(slot, piece, kept, codec[1], now)

    def pad(self, slot: VideoSlot, octets: float, now: float) -> float:
        """Send a viewer packets that it already has, newest first, to try a higher bitrate.

        Return how many of the `octets` are left to send.
        """
        layer = slot.layer
        codec = None if layer is None else slot.codecs.get(layer.codec)
        if layer is None or codec is None or codec[1] is None or layer.numbers.last is None:
            return octets
        piece = slot.pieces[-1]
        number = layer.numbers.last
        for _ in range(_MAX_PADDING_PACKETS):
            kept = layer.ring[number % RING]
            if octets <= 0 or kept is None or kept.sequence != number:
                break
            if newer(piece.first, (number + piece.shift.sequence) % SEQUENCES):
                break
            self._resend(slot, piece, kept, codec[1], now)
            octets -= len(kept.payload) + _PACKET_OVERHEAD
            number = (number - 1) % SEQUENCES
        return octets

    @staticmethod
    def _resend(slot: VideoSlot, piece: Piece, kept: Kept, payload_type: int, now: float) -> None:
        """Send one packet again, in the form of RFC 4588."""
        shift, payload = piece.shift, kept.payload
        sequence = (kept.sequence + shift.sequence) % SEQUENCES
        if shift.picture or shift.level:
            payload = renumbered(payload, kept.peek, shift.picture, shift.level)
        payload = sequence.to_bytes(2, "big") + payload
        if slot.tail_id is not None:
            payload = bytes((slot.tail_id << 4 | 2,)) + send_time(now) + payload
        slot.rtx_sequence = (slot.rtx_sequence + 1) % SEQUENCES
        timestamp = (kept.timestamp + shift.timestamp) % TIMESTAMPS
        start = head(kept.marker, payload_type, slot.rtx_sequence, timestamp)
        slot.viewer.send(start + slot.template(slot.rtx, VIDEO_TAIL) + payload)

    def tick(self, now: float) -> None:
        """Do what is due. Called about every 50 ms."""
        for layer in self.layers:
            layer.tick(now)
