"""A published camera or screen: its layers, who sees which, and what is retransmitted."""

from __future__ import annotations

import math
import secrets
from collections import deque
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, NamedTuple, Protocol

from msgspec.structs import replace

from hearth.core.voice.ports import MediaKind
from hearth.core.voice.streams import VIDEO_CODECS, StreamLimit
from hearth.sfu.audio import VIDEO_HZ, TrackPublisher
from hearth.sfu.codecs import (
    NO_INFO,
    PAYLOAD_PARSERS,
    PICTURE_ID_MODULUS,
    TL0_INDEX_MODULUS,
    PayloadInfo,
    renumber_vp8,
)
from hearth.sfu.frame_policy import EncryptedVideoGate
from hearth.sfu.frames import CachedPacket, FrameAssembler, VideoFrame
from hearth.sfu.keyframes import (
    MAX_INTERVAL_S,
    MAX_RECOVERY_INTERVAL_S,
    KeyframeThrottle,
    RecoveryBackoff,
)
from hearth.sfu.numbering import DuplicateFilter, SequenceRewriter, choose_offset
from hearth.sfu.reception import ReceiveStats
from hearth.sfu.rtp import (
    PACKET_OVERHEAD_BYTES,
    SEQUENCE_MODULUS,
    TIMESTAMP_MODULUS,
    VIDEO_TAIL,
    PacketLayout,
    RtpPacket,
    is_newer,
    pack_header,
    send_time,
)
from hearth.sfu.screen_budget import ScreenBudget
from hearth.sfu.slot import FrameViewer, ReceiveSlot, Viewer

if TYPE_CHECKING:
    from hearth.sfu.fanout import Fanout, FanoutTarget

HISTORY_SIZE = 1024
"""The retransmission buffer size per layer: one second of video at the highest rate."""

HISTORY_TTL_S = 1.0
"""How long packets are kept. Older ones arrive too late to help."""

MAX_RETRANSMITS = 6
"""Maximum retransmissions of a packet to one viewer. With three, 5% loss causes freezes."""

MAX_REPAIR_SHARE, MAX_REPAIR_BURST = 0.5, 300
"""Retransmissions per packet sent to a viewer, and at once. They use everybody's upload."""

_SPORADIC_PACKETS, _SPORADIC_LOSS = 2, 0.03
"""Sporadic loss is repaired twice. That is cheap, and a lost repair would cost a round trip."""

MAX_FRAME_RATE, _FRAME_BURST_S = 64, 1.0
"""The limit for frame slots, where each frame costs a socket write per viewer."""

_FRAME_TICKS = VIDEO_HZ // 30
_MAX_PADDING_PACKETS = 200

_RATE_WINDOW_S = 0.5
_ACTIVE_TIMEOUT_S = 1.0
_SCREEN_LAYER_TIMEOUT_S = 2.0
_PEAK_DECAY = 0.95


class UploadLimit(Protocol):
    """The limit that all tracks share. See `hearth.sfu.upload`."""

    @property
    def is_limiting(self) -> bool: ...

    @property
    def is_backlogged(self) -> bool: ...

    def add(self, layer: VideoLayer, packet: RtpPacket, payload: bytes, now: float) -> None: ...

    def admit_repair(self, size: int, now: float) -> bool: ...


class NumberOffsets(NamedTuple):
    """Offsets between a viewer's numbering and the layer's."""

    sequence: int = 0
    timestamp: int = 0
    picture: int = 0
    level: int = 0


class LayerSpan(NamedTuple):
    """A run of packets that one viewer got from one layer."""

    first: int
    """The viewer's sequence number of its first packet."""
    layer: VideoLayer
    shift: NumberOffsets


class VideoSlot(ReceiveSlot):
    """A slot that shows video."""

    def __init__(self, viewer: Viewer | FrameViewer, mid: str, ssrc: int, rtx: int) -> None:
        super().__init__(viewer, "video", mid, ssrc, rtx)
        self.layer: VideoLayer | None = None
        """The layer that it shows."""
        self.next_layer: VideoLayer | None = None
        """The layer that it changes to at that layer's next keyframe."""
        self.shift = NumberOffsets()
        self.spans: list[LayerSpan] = []
        self.last_timestamp: int | None = None
        self.last_picture: int | None = None
        self.last_level: int | None = None
        self.rtx_sequence = secrets.randbits(14)
        self.resent: dict[int, int] = {}
        """Sequence number → how often that packet was retransmitted."""
        self.decodable: Sequence[str] = VIDEO_CODECS
        self.limit: StreamLimit | None = None
        """Why it shows less than its viewer wants."""
        self.recovery = RecoveryBackoff()
        self._repairs = -math.inf

    def admit_repair(self) -> bool:
        """Return whether its viewer may get another retransmission, and count it if so."""
        earned = MAX_REPAIR_SHARE * self.sent()[0]
        if self._repairs >= earned:
            return False
        self._repairs = max(self._repairs, earned - MAX_REPAIR_BURST) + 1
        return True


class FrameSlot(VideoSlot):
    """A video slot that receives whole frames, and only those that its viewer can decode."""

    def __init__(self, viewer: FrameViewer, mid: str) -> None:
        super().__init__(viewer, mid, 0, 0)
        self.needs_keyframe = False
        self.keyframe_requested = False
        """Whether the viewer has asked for one. Delta frames continue meanwhile."""
        self._send = viewer.send_video
        self._sequence = 0

    def send_frame(self, ssrc: int, frame: VideoFrame, now: float) -> None:
        """Send a frame. After a dropped one, skip to the next keyframe."""
        self._sequence = (self._sequence + 1) % SEQUENCE_MODULUS
        if frame.keyframe:
            self.keyframe_requested = False
        if frame.keyframe or not self.needs_keyframe:
            frame = frame._replace(timestamp=frame.timestamp + self.shift.timestamp)
            self.needs_keyframe = not self._send(ssrc, self._sequence, frame, now)


class VideoLayer:
    """One encoding of the video. Without simulcast there is only one."""

    def __init__(self, track: VideoTrack, rid: str, rank: int) -> None:
        self.track = track
        self.rid = rid
        self.rank = rank
        """0 is the lowest resolution."""
        self.ssrc = 0
        self.codec: str = VIDEO_CODECS[0]
        self.gate = EncryptedVideoGate()
        self.reception: ReceiveStats | None = None
        """Reception statistics; None until the source is known."""
        self.rewriter = SequenceRewriter(VIDEO_HZ, HISTORY_SIZE)
        self._duplicates = DuplicateFilter(HISTORY_SIZE)
        self.ring: list[CachedPacket | None] = [None] * HISTORY_SIZE
        self.packets = 0
        self.octets = 0
        self.height = 0
        self.bitrate = 0.0
        """bits/s, smoothed."""
        self.peak_bitrate = 0.0
        """The highest recent `bitrate`. It halves in about seven seconds."""
        self.active_at = float("-inf")
        self.changed = True
        """Whether to rebuild the fanouts on the next packet."""
        self.live: list[VideoSlot] = []
        self.waiting: list[VideoSlot] = []
        """Slots that change to this layer at its next keyframe."""
        self._fanouts: deque[tuple[NumberOffsets, PacketLayout, Fanout]] = deque()
        self._unbatched: list[tuple[Viewer, bytes, NumberOffsets, PacketLayout]] = []
        self._frame_slots: list[FrameSlot] = []
        self._assembler: FrameAssembler | None = None
        """Shared by all frame slots, and None without any."""
        self._next_frame_at = 0.0
        self.keyframe = 0
        """The sequence number at which the newest keyframe begins."""
        self._throttle = KeyframeThrottle()
        self._recovering: set[VideoSlot] = set()
        """Slots whose keyframe request waits for their backoff."""
        self.queued_keyframes = 0
        """How many keyframes wait for the upload limit. None is requested meanwhile."""
        self._newest_start = 0
        self._last_picture = 0
        self._last_level = 0
        self._counted = (0, 0.0)
        self.last_evicted: int | None = None
        """The newest packet that was too old to keep."""
        self._oldest = 0
        """The ring buffer index where the expiry scan continues."""

    def bind(self, ssrc: int, codec: str, reception: ReceiveStats | None) -> None:
        """Receive this layer from an SSRC."""
        self.ssrc = ssrc
        if not self.packets:  # Otherwise `forward` changes it, along with the viewers.
            self.codec = codec
        self.reception = reception
        self.ring = [None] * HISTORY_SIZE

    # Packets

    def forward(self, packet: RtpPacket, payload: bytes, now: float) -> None:
        """Send a packet to everyone who sees this layer."""
        sequence, timestamp = self.rewriter.rewrite(
            packet.ssrc, packet.sequence, packet.timestamp, now
        )
        if not self._duplicates.admit(sequence):
            return
        codec = self.track.codecs.get(packet.payload_type, self.codec)
        if codec != self.codec and payload:
            if sequence != self.rewriter.last:
                return  # A late packet of the previous codec.
            self._change_codec(codec)
        info = PAYLOAD_PARSERS[self.codec](payload) if payload else NO_INFO
        self.packets += 1
        self.octets += len(payload)
        self.active_at = now
        cached = self.ring[sequence % HISTORY_SIZE] = CachedPacket(
            sequence, timestamp, packet.marker, payload, info, now
        )
        self._evict_old(now)
        if sequence != self.rewriter.last:
            # A late packet is for viewers who already saw this layer when it was due.
            if self.changed or is_newer(self._newest_start, sequence):
                return
        else:
            if info.picture_at:
                self._last_picture = info.picture
            if info.level_at:
                self._last_level = info.level
            if info.keyframe or (packet.timestamp == self._throttle.timestamp and payload):
                self._throttle.on_packet(packet.timestamp, now)
            if info.keyframe:
                self._throttle.wanted = False
                self._recovering.clear()
                self.keyframe = sequence
                self.height = info.height or self.height
                for slot in self.waiting:
                    self._attach(slot, sequence, timestamp, info)
                self.waiting = []
                if self._frame_slots:
                    self._assembler = FrameAssembler(self.codec, sequence)
            if self.changed:
                self._build_fanouts()
        self._send_packet(cached, now)
        if self._assembler is not None:
            self._send_frames(self._assembler, now)

    def forward_encrypted(self, packet: RtpPacket, payload: bytes, now: float) -> None:
        """Forward a packet through the gate. A keyframe that it holds counts as arriving."""
        if admitted := self.gate.admit(packet, payload):
            for each, data in admitted:
                self.forward(each, data, now)
        elif payload and (
            packet.timestamp == self._throttle.timestamp or self.begins_keyframe(packet, payload)
        ):
            self._throttle.on_packet(packet.timestamp, now)

    def _send_packet(self, packet: CachedPacket, now: float) -> None:
        sent_at = send_time(now)
        self._fanouts.rotate()  # A full queue on the way drops the last group's packets.
        for shift, layout, fanout in self._fanouts:
            fanout.send(*_build_packet(packet, shift, layout, sent_at))
        for viewer, template, shift, layout in self._unbatched:
            start, rest = _build_packet(packet, shift, layout, sent_at)
            viewer.send(start + template + rest, is_video=True)

    def _change_codec(self, codec: str) -> None:
        """Continue in another codec, without the viewers that can't decode it."""
        self.codec = codec
        self.ring = [None] * HISTORY_SIZE
        self.changed = True
        self._assembler = None
        self._throttle.wanted = True  # Unless this packet begins a keyframe, as it should.
        for slot in (*self.live, *self.waiting):
            if codec not in slot.decodable:
                self.track.select_layer(slot, None, 0.0)
        self.track.publisher.reroute()

    def _send_frames(self, assembler: FrameAssembler, now: float) -> None:
        """Send the frames that have become complete."""
        for frame in assembler.read(self.ring, self.rewriter.last or 0, now):
            if self._next_frame_at > now + _FRAME_BURST_S:
                assembler.failed = True
                break
            self._next_frame_at = max(self._next_frame_at, now) + 1 / MAX_FRAME_RATE
            for slot in self._frame_slots:
                slot.send_frame(self.track.ssrc, frame, now)
        if assembler.failed:
            self._assembler = None
            for slot in self._frame_slots:
                slot.needs_keyframe = True

    def _evict_old(self, now: float) -> None:
        """Release a few old packets with each new one, so that memory follows the bitrate."""
        for _ in range(4):
            old = self.ring[self._oldest]
            if old is not None:
                if now - old.at < HISTORY_TTL_S:
                    return
                self.ring[self._oldest] = None
                self.last_evicted = old.sequence
            self._oldest = (self._oldest + 1) % HISTORY_SIZE

    # Viewers

    def _attach(self, slot: VideoSlot, sequence: int, timestamp: int, info: PayloadInfo) -> None:
        """Show this layer in a slot from this keyframe on."""
        if slot.layer is not None:
            slot.layer.detach(slot)
        if slot.last is None:
            shift = NumberOffsets(choose_offset(None, sequence))
        else:
            picture = level = late = 0
            if slot.last_timestamp is not None and not is_newer(
                timestamp, slot.last_timestamp, TIMESTAMP_MODULUS
            ):
                late = (slot.last_timestamp + _FRAME_TICKS - timestamp) % TIMESTAMP_MODULUS
            if slot.last_picture is not None and info.picture_at:
                picture = (slot.last_picture + 1 - info.picture) % PICTURE_ID_MODULUS
            if slot.last_level is not None and info.level_at:
                level = (slot.last_level + 1 - info.level) % TL0_INDEX_MODULUS
            shift = NumberOffsets(
                (slot.last + 1 - sequence) % SEQUENCE_MODULUS, late, picture, level
            )
        slot.shift = shift
        slot.spans = [
            *slot.spans[-3:],
            LayerSpan((sequence + shift.sequence) % SEQUENCE_MODULUS, self, shift),
        ]
        slot.layer = self
        if slot.next_layer is self:
            slot.next_layer = None
        slot.timestamp_offset = shift.timestamp
        # The keyframe's packet is counted already.
        slot.start(self, earlier=1)
        self.live.append(slot)
        if isinstance(slot, FrameSlot):
            slot.needs_keyframe = False
            self._frame_slots.append(slot)
        self._newest_start = sequence
        self.changed = True

    def detach(self, slot: VideoSlot) -> None:
        """Stop sending this layer to a slot, and save the numbering for the next layer."""
        self.live.remove(slot)
        self._recovering.discard(slot)
        if isinstance(slot, FrameSlot):
            self._frame_slots.remove(slot)
            if not self._frame_slots:
                self._assembler = None
        self.changed = True
        slot.layer = None
        shift = slot.shift
        if slot.stop() and self.rewriter.last is not None:
            slot.last = (self.rewriter.last + shift.sequence) % SEQUENCE_MODULUS
            slot.last_timestamp = (
                self.rewriter.last_timestamp + shift.timestamp
            ) % TIMESTAMP_MODULUS
            slot.last_picture = (self._last_picture + shift.picture) % PICTURE_ID_MODULUS
            slot.last_level = (self._last_level + shift.level) % TL0_INDEX_MODULUS

    def skip_to_keyframe(self, now: float) -> None:
        """Send nothing until the next keyframe. Viewers see no gap, so they report no loss."""
        self._throttle.end_cooldown()
        for slot in list(self.live):
            self.detach(slot)
            self.track.select_layer(slot, slot.next_layer or self, now)

    def _build_fanouts(self) -> None:
        """Group the viewers whose packets can be sent together."""
        self.changed = False
        self._fanouts, self._unbatched = deque(), []
        groups: dict[tuple[NumberOffsets, PacketLayout], list[tuple[Viewer, FanoutTarget]]] = {}
        for slot in self.live:
            viewer = slot.viewer
            if isinstance(viewer, FrameViewer) or not viewer.ready:
                continue
            target = viewer.target(slot.template(slot.ssrc, VIDEO_TAIL))
            layout = slot.layout(self.codec, VIDEO_TAIL, target.srtp.tag_bytes)
            if layout is None:
                continue
            if viewer.batched:
                groups.setdefault((slot.shift, layout), []).append((viewer, target))
            else:
                self._unbatched.append((viewer, target.template, slot.shift, layout))
        for (shift, layout), targets in groups.items():
            sender = targets[0][0].sender
            for fanout in sender.build_fanouts([target for _, target in targets], is_video=True):
                self._fanouts.append((shift, layout, fanout))

    # Keyframes and bitrates

    def request_keyframe(self, now: float) -> None:
        """Request a keyframe. Requests are merged and throttled."""
        self._throttle.wanted = True
        self.tick(now)

    def on_picture_loss(self, now: float) -> bool:
        """Request a keyframe for a viewer, or return False if one is on its way. Viewers retry."""
        if self._throttle.is_in_flight(now):
            return False
        self.request_keyframe(now)
        return True

    def recover(self, slot: VideoSlot, now: float) -> None:
        """Request a keyframe for a WebRTC viewer, but rarely if others would pay for it."""
        if len(self.track.slots) == 1:
            self.on_picture_loss(now)
        elif now < slot.recovery.due_at:
            self._recovering.add(slot)
        elif not self._throttle.wanted and self.on_picture_loss(now):
            # A camera's keyframes are small.
            is_screen = self.track.kind == "screen"
            slot.recovery.on_request(now, MAX_RECOVERY_INTERVAL_S if is_screen else MAX_INTERVAL_S)

    def begins_keyframe(self, packet: RtpPacket, payload: bytes) -> bool:
        """Return whether a packet that isn't forwarded yet begins a keyframe."""
        codec = self.track.codecs.get(packet.payload_type, self.codec)
        return PAYLOAD_PARSERS[codec](payload).keyframe

    def is_in_keyframe(self, packet: RtpPacket) -> bool:
        """Return whether a packet continues the newest keyframe."""
        return packet.timestamp == self._throttle.timestamp

    def is_unrecoverable(self, sequence: int) -> bool:
        """Return whether a packet is gone that viewers need to decode the current video."""
        evicted = self.last_evicted is not None and not is_newer(sequence, self.last_evicted)
        return evicted and is_newer(sequence, self.keyframe)

    def tick(self, now: float) -> None:
        """Request a keyframe if one is wanted and due, and measure the bitrate."""
        if slot := next((each for each in self._recovering if now >= each.recovery.due_at), None):
            self._recovering.remove(slot)
            self.recover(slot, now)
        is_due = self._throttle.is_due(now) and not self.queued_keyframes
        if is_due and self.ssrc and self.track.send_keyframe_request(self.ssrc):
            self._throttle.on_request_sent(now)
        if self._assembler is not None:
            self._send_frames(self._assembler, now)
        octets, at = self._counted
        if now - at >= _RATE_WINDOW_S:
            if at:
                rate = (self.octets - octets) * 8 / (now - at)
                self.bitrate = rate if not self.bitrate else (self.bitrate + rate) / 2
                self.peak_bitrate = max(self.bitrate, self.peak_bitrate * _PEAK_DECAY)
            self._counted = (self.octets, now)
            self._advance_marks()

    def _advance_marks(self) -> None:
        """Keep remembered sequence numbers recent. After half a wrap they would look new."""
        if self.rewriter.last is None:
            return
        horizon = (self.rewriter.last - SEQUENCE_MODULUS // 4) % SEQUENCE_MODULUS
        if is_newer(horizon, self._newest_start):
            self._newest_start = horizon
        if is_newer(horizon, self.keyframe):
            self.keyframe = horizon
        for slot in self.live:
            first = (horizon + slot.shift.sequence) % SEQUENCE_MODULUS
            slot.resent = {key: n for key, n in slot.resent.items() if not is_newer(first, key)}
            if is_newer(first, slot.spans[-1].first):
                slot.spans = [LayerSpan(first, self, slot.shift)]

    def is_active(self, now: float) -> bool:
        """Return whether the layer is receiving packets."""
        return now - self.active_at < _ACTIVE_TIMEOUT_S


def _build_packet(
    packet: CachedPacket, shift: NumberOffsets, layout: PacketLayout, sent_at: bytes
) -> tuple[bytes, bytes]:
    """Return the first eight bytes of a packet, and everything after the template."""
    sequence, timestamp, picture, level = shift
    payload_type, extension_id, _, _ = layout
    extension = b"" if extension_id is None else bytes((extension_id << 4 | 2,)) + sent_at
    payload = packet.payload
    if picture or level:
        payload = renumber_vp8(payload, packet.peek, picture, level)
    header = pack_header(
        packet.marker,
        payload_type,
        (packet.sequence + sequence) % SEQUENCE_MODULUS,
        (packet.timestamp + timestamp) % TIMESTAMP_MODULUS,
    )
    return header, extension + payload


class VideoTrack:
    """One camera or screen. `send_keyframe_request` takes an SSRC, and returns if it worked."""

    def __init__(
        self,
        publisher: TrackPublisher,
        mid: str,
        rids: Sequence[str],
        send_keyframe_request: Callable[[int], bool],
        upload: UploadLimit,
    ) -> None:
        self._upload = upload
        self.codecs: dict[int, str] = {}
        """The publisher's payload types, including those for RTX → codec name."""
        self.budget = ScreenBudget()
        self.publisher = publisher
        self.kind: MediaKind = "video"
        self.ssrc = secrets.randbits(31) | 1
        self.mid = mid
        self.send_keyframe_request = send_keyframe_request
        self.active = False
        self.slots: list[VideoSlot] = []
        self.demand = -1
        """The highest quality that any viewer wants, as last reported to the publisher."""
        self.layers = [VideoLayer(self, rid, rank) for rank, rid in enumerate(rids or ("",))]

    @property
    def changed(self) -> bool:
        """Whether its receivers must be recomputed."""
        return any(layer.changed for layer in self.layers)

    @changed.setter
    def changed(self, value: bool) -> None:
        for layer in self.layers:
            layer.changed = layer.changed or value

    def running_layers(self, now: float) -> list[VideoLayer]:
        """Return the layers that the publisher encodes, and at least one."""
        if self.kind != "screen":
            return [layer for layer in self.layers if layer.is_active(now)] or self.layers[:1]
        # A still screen sends nothing, so a layer has ended only if another one goes on.
        since = max(layer.active_at for layer in self.layers) - _SCREEN_LAYER_TIMEOUT_S
        return [layer for layer in self.layers if layer.active_at >= since]

    def forward(self, layer: VideoLayer, packet: RtpPacket, payload: bytes, now: float) -> None:
        """Send a packet of a layer to everyone who sees it, within the upload limit."""
        if not self._upload.is_limiting:
            self.deliver(layer, packet, payload, now)
        elif self.publisher.permissions.video_in:
            self._upload.add(layer, packet, payload, now)

    def deliver(self, layer: VideoLayer, packet: RtpPacket, payload: bytes, now: float) -> None:
        """Send a packet now, if the publisher's permissions allow it."""
        permissions = self.publisher.permissions
        if not permissions.video_in:
            return
        if permissions.frames == "encrypted":
            layer.forward_encrypted(packet, payload, now)
        else:
            layer.forward(packet, payload, now)

    def repair(self, layer: VideoLayer, packet: RtpPacket, payload: bytes, now: float) -> None:
        """Forward a packet that was retransmitted, if it fills a gap.

        Browsers also send old packets again to measure their bandwidth.
        """
        reception = layer.reception
        if len(payload) < 3 or reception is None:
            return
        sequence = payload[0] << 8 | payload[1]
        if not reception.is_missing(sequence):
            return
        reception.count(sequence, packet.timestamp, now)
        original = replace(packet, ssrc=layer.ssrc, sequence=sequence)
        self.forward(layer, original, payload[2:], now)

    def add(self, slot: ReceiveSlot) -> None:
        """Let a slot receive it. `select_layer` chooses the layer."""
        assert isinstance(slot, VideoSlot)
        self.slots.append(slot)
        slot.limit, slot.recovery = None, RecoveryBackoff()

    def drop(self, slot: ReceiveSlot) -> None:
        """Stop sending to a slot."""
        assert isinstance(slot, VideoSlot)
        self.slots.remove(slot)
        self.select_layer(slot, None, 0.0)

    def reset_receivers(self) -> None:
        """Recompute its receivers on the next packet."""
        self.changed = True

    def select_layer(self, slot: VideoSlot, layer: VideoLayer | None, now: float) -> None:
        """Switch a slot to a layer at its next keyframe. None stops the video immediately."""
        if slot.next_layer is not None and slot.next_layer is not layer:
            slot.next_layer.waiting.remove(slot)
            slot.next_layer = None
        if layer is None:
            if slot.layer is not None:
                slot.layer.detach(slot)
        elif layer is not slot.layer and slot.next_layer is None:
            slot.next_layer = layer
            layer.waiting.append(slot)
            layer.request_keyframe(now)

    def resend(self, slot: VideoSlot, sequences: list[int], now: float) -> None:
        """Retransmit the packets that a viewer NACKs, if they are still buffered."""
        if slot.layer is None or slot.track is not self:
            return
        is_sporadic = len(sequences) <= _SPORADIC_PACKETS and slot.loss[0] < _SPORADIC_LOSS
        for sequence in sequences:
            times = slot.resent.get(sequence, 0)
            span = next(
                (span for span in reversed(slot.spans) if not is_newer(span.first, sequence)), None
            )
            if span is None:
                continue
            _, rtx = slot.codecs.get(span.layer.codec, (0, None))
            if rtx is None:
                continue
            original = (sequence - span.shift.sequence) % SEQUENCE_MODULUS
            cached = span.layer.ring[original % HISTORY_SIZE]
            if times >= MAX_RETRANSMITS or cached is None or cached.sequence != original:
                if slot.layer is span.layer and span.layer.is_unrecoverable(original):
                    # Only a keyframe lets the viewer continue.
                    span.layer.recover(slot, now)
                continue
            for _ in range(2 if is_sporadic and not times else 1):
                if slot.admit_repair() and self._upload.admit_repair(len(cached.payload), now):
                    times = slot.resent[sequence] = times + 1
                    self._resend(slot, span, cached, rtx, now)
            while len(slot.resent) > HISTORY_SIZE:
                del slot.resent[next(iter(slot.resent))]

    def pad(self, slot: VideoSlot, octets: float, now: float) -> float:
        """Resend recent packets as probe padding, newest first.

        Return how many of the `octets` are left to send.
        """
        layer = slot.layer
        codec = None if layer is None else slot.codecs.get(layer.codec)
        if layer is None or codec is None or codec[1] is None or layer.rewriter.last is None:
            return octets
        span = slot.spans[-1]
        number = layer.rewriter.last
        for _ in range(_MAX_PADDING_PACKETS):
            cached = layer.ring[number % HISTORY_SIZE]
            if octets <= 0 or cached is None or cached.sequence != number:
                break
            if is_newer(span.first, (number + span.shift.sequence) % SEQUENCE_MODULUS):
                break
            if self._upload.is_backlogged or not self._upload.admit_repair(
                len(cached.payload), now
            ):
                break
            self._resend(slot, span, cached, codec[1], now)
            octets -= len(cached.payload) + PACKET_OVERHEAD_BYTES
            number = (number - 1) % SEQUENCE_MODULUS
        return octets

    @staticmethod
    def _resend(
        slot: VideoSlot, span: LayerSpan, cached: CachedPacket, payload_type: int, now: float
    ) -> None:
        """Retransmit one packet as RTX (RFC 4588)."""
        shift, payload = span.shift, cached.payload
        sequence = (cached.sequence + shift.sequence) % SEQUENCE_MODULUS
        if shift.picture or shift.level:
            payload = renumber_vp8(payload, cached.peek, shift.picture, shift.level)
        payload = sequence.to_bytes(2, "big") + payload
        if slot.tail_id is not None:
            payload = bytes((slot.tail_id << 4 | 2,)) + send_time(now) + payload
        slot.rtx_sequence = (slot.rtx_sequence + 1) % SEQUENCE_MODULUS
        timestamp = (cached.timestamp + shift.timestamp) % TIMESTAMP_MODULUS
        start = pack_header(cached.marker, payload_type, slot.rtx_sequence, timestamp)
        assert not isinstance(slot.viewer, FrameViewer)
        slot.viewer.send(start + slot.template(slot.rtx, VIDEO_TAIL) + payload, is_video=True)

    def tick(self, now: float) -> None:
        """Run due timers. Called about every 50 ms."""
        for layer in self.layers:
            layer.tick(now)
