"""Published audio, and the peers that receive it."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Protocol

from hearth.core.voice.ports import MediaKind, MediaPermissions
from hearth.core.voice.streams import VideoReport
from hearth.sfu.audio_repair import (
    MAX_REORDER_S,
    REDUNDANCY_DELAY_S,
    AudioHistory,
    AudioPacket,
    Delivery,
)
from hearth.sfu.frame_policy import AUDIO_TRAILERS, OPUS_SILENCE, PLAINTEXT_REPORT_PACKETS
from hearth.sfu.numbering import SequenceRewriter, choose_offset
from hearth.sfu.rtp import AUDIO_TAIL, MAX_PACKET_BYTES, SEQUENCE_MODULUS, PacketLayout, pack_header
from hearth.sfu.slot import FrameViewer, ReceiveSlot, Viewer
from hearth.sfu.speakers import SPEECH_LEVEL, VoiceActivity

if TYPE_CHECKING:
    from hearth.sfu.fanout import Fanout, FanoutTarget

OPUS_HZ = 48_000
VIDEO_HZ = 90_000

_REPORT_LIFETIME_S = 12.0
"""How long a listener's loss report is valid. Browsers send one every five seconds."""

_REORDER_MEMORY_S = 30.0
"""A gap is worth waiting for if the publisher has filled one this recently."""

_UNKNOWN_LEVEL = 40


class BotTransport(Protocol):
    """The transport to a bot, which uses Discord's UDP protocol instead of WebRTC."""

    def send_audio(
        self, source: TrackPublisher, sequence: int, timestamp: int, marker: bool, payload: bytes
    ) -> None:
        """Send one Opus packet of `source`, which is in the same room."""
        ...

    def forget(self, source: TrackPublisher) -> None:
        """Release the state for a peer that left the room."""
        ...

    def tick(self, now: float) -> None:
        """Run due timers. Called about every 50 ms with monotonic seconds."""
        ...

    def close(self) -> None:
        """Release everything: the bot left the room."""
        ...


class TrackPublisher(Protocol):
    """The peer that publishes a track."""

    permissions: MediaPermissions
    voice: VoiceActivity
    video_report: VideoReport

    @property
    def user_id(self) -> int:
        """The user that it belongs to."""
        ...

    @property
    def ssrc(self) -> int:
        """The SSRC of its microphone in the room."""
        ...

    def bots(self) -> Sequence[BotTransport]:
        """Return the transports of all bots that may hear it."""
        ...

    def reroute(self) -> None:
        """See `Routable`."""
        ...

    def report_plaintext(self) -> None:
        """Report that its audio is dropped, because it is not encrypted."""
        ...

    def started_speaking(self, track: AudioTrack, now: float) -> None:
        """Notify the room immediately that a silent track became active."""
        ...


class AudioTrack:
    """A microphone, or the audio of a screen."""

    kind: MediaKind = "audio"

    def __init__(
        self, publisher: TrackPublisher, ssrc: int, mid: str, *, is_screen_audio: bool = False
    ) -> None:
        self.publisher = publisher
        self.is_screen_audio = is_screen_audio
        self.ssrc = ssrc
        self.mid = mid
        self.slots: list[ReceiveSlot] = []
        self.changed = True
        """Whether to recompute the receivers on the next packet."""
        self.audible = True
        """Whether it is forwarded. In large rooms only the loudest are."""
        self.peak = 127
        """The peak level since the last tick, in -dBov."""
        self.active = False
        self.packets = 0
        self.octets = 0
        self._plaintext_packets = 0
        self.rewriter = SequenceRewriter(OPUS_HZ)
        self._history = AudioHistory()
        self._filled_gap_at = -math.inf
        self._live: dict[ReceiveSlot, Delivery] = {}
        self._fanouts: list[tuple[int, PacketLayout, Fanout]] = []
        self._unbatched: list[ReceiveSlot] = []
        self._redundant: list[ReceiveSlot] = []
        self._frame_viewers: list[FrameViewer] = []
        self._bots: Sequence[BotTransport] = ()

    @property
    def allowed(self) -> bool:
        """Whether the publisher may send this audio."""
        permissions = self.publisher.permissions
        return permissions.screen_sound if self.is_screen_audio else permissions.audio_in

    def forward(
        self,
        source: int,
        sequence: int,
        timestamp: int,
        marker: bool,
        payload: bytes,
        level: int | None,
        now: float,
    ) -> None:
        """Send one packet to everyone who may hear it."""
        if len(payload) > MAX_PACKET_BYTES:
            self._skip_packet()  # SRTP would never see its number, and lose count of the wraps.
            return
        policy = self.publisher.permissions.frames
        if payload[-3:] in AUDIO_TRAILERS:
            if policy == "plain":
                self._skip_packet()  # A listener without DAVE would play it as noise.
                return
        elif policy == "encrypted" and payload != OPUS_SILENCE:
            self._plaintext_packets += 1
            if self._plaintext_packets % PLAINTEXT_REPORT_PACKETS == 0:
                self.publisher.report_plaintext()
            self._skip_packet()
            return
        audio_level = _UNKNOWN_LEVEL if level is None else level
        if audio_level < self.peak:
            self.peak = audio_level
            if audio_level <= SPEECH_LEVEL and not self.publisher.voice.speaking:
                self.publisher.started_speaking(self, now)
        sequence, timestamp = self.rewriter.rewrite(source, sequence, timestamp, now)
        history = self._history
        number = history.extend(sequence)
        is_late = number <= history.newest
        packet = AudioPacket(number, timestamp, marker, audio_level, payload, now, is_late)
        # Only the newest packet triggers recomputing the receivers.
        if self.changed and not is_late:
            self._choose_receivers(number, now)
        if self.changed or not history.add(packet):
            return
        self.packets += 1
        self.octets += len(payload)
        if is_late:
            self._filled_gap_at = now
            for slot in self._live:
                self._send(slot, packet)
            if number <= history.released:
                self._send_frame(packet, self._frame_viewers, self._bots, now)
        else:
            self._send_newest(packet)
        self.tick(now)

    def _send_newest(self, packet: AudioPacket) -> None:
        number, timestamp, marker, level, payload, _, _ = packet
        for offset, layout, fanout in self._fanouts:
            tail = payload
            if layout.extension_id is not None:
                tail = bytes((layout.extension_id << 4, level)) + payload
            sequence = (number + offset) % SEQUENCE_MODULUS
            fanout.send(pack_header(marker, layout.payload_type, sequence, timestamp), tail)
        for slot in self._unbatched:
            self._send(slot, packet)

    def _send(self, slot: ReceiveSlot, packet: AudioPacket) -> None:
        """Send one slot the bytes that a fanout would, if the packet is one of its own."""
        viewer = slot.viewer
        if packet.number < self._live[slot].first or isinstance(viewer, FrameViewer):
            return
        tail = packet.payload
        if slot.tail_id is not None:
            tail = bytes((slot.tail_id << 4, packet.level)) + tail
        sequence = (packet.number + slot.offset) % SEQUENCE_MODULUS
        head = pack_header(packet.marker, slot.codecs["opus"][0], sequence, packet.timestamp)
        viewer.send(head + slot.template(slot.ssrc, AUDIO_TAIL) + tail)

    def tick(self, now: float) -> None:
        """Send what has waited for its time. After a change, the receivers may not hear it."""
        if self.changed:
            return
        if self._redundant:
            for packet in self._history.repeat(now - REDUNDANCY_DELAY_S):
                for slot in self._redundant:
                    self._send(slot, packet)
        if self._frame_viewers or self._bots:
            self._send_in_order(now)

    def _send_in_order(self, now: float) -> None:
        """Serve bots and WebSockets, which rarely put packets in order themselves."""
        until = now
        if now - self._filled_gap_at < _REORDER_MEMORY_S:
            until -= MAX_REORDER_S
        for packet in self._history.release(until):
            self._send_frame(packet, self._frame_viewers, self._bots, now)

    def _send_frame(
        self,
        packet: AudioPacket,
        viewers: Sequence[FrameViewer],
        bots: Sequence[BotTransport],
        now: float,
    ) -> None:
        number, timestamp, marker, level, payload, _, _ = packet
        sequence = number % SEQUENCE_MODULUS
        for viewer in viewers:
            viewer.send_audio(self.ssrc, sequence, timestamp, level, payload, now)
        for bot in bots:
            bot.send_audio(self.publisher, sequence, timestamp, marker, payload)

    def resend(self, slot: ReceiveSlot, sequences: Iterable[int]) -> int:
        """Retransmit the packets that a listener NACKs, within its budget.

        Return how many of them are new losses on the listener's own link.
        """
        delivery = self._live.get(slot)
        if delivery is None or not (self.allowed and slot.viewer.can_hear):
            return 0
        lost = 0
        for sequence in sequences:
            packet = self._history.get(self._history.extend(sequence - slot.offset))
            if packet is None or packet.number < delivery.first:
                continue
            if delivery.is_new_request(packet.number) and not packet.is_late:
                lost += 1
            if delivery.admit_resend(packet.number, self.packets):
                self._send(slot, packet)
        return lost

    def measure_loss(self, slot: ReceiveSlot, highest: int, loss: float) -> tuple[int, float]:
        """Return how many packets a listener's report covers, and how many its own link lost."""
        delivery = self._live.get(slot)
        if delivery is None:
            return 0, 0.0
        return delivery.measure(self._history.extend(highest - slot.offset), loss, self.packets)

    def add(self, slot: ReceiveSlot) -> None:
        """Start sending to a slot."""
        self.slots.append(slot)
        self.changed = True

    def drop(self, slot: ReceiveSlot) -> None:
        """Stop sending to a slot."""
        self.slots.remove(slot)
        self.reset_receivers()

    def worst_loss(self, now: float) -> float:
        """Return the worst packet loss among the listeners, from 0 to 1.

        Opus adds error correction if the speaker's browser knows about the loss.
        """
        return max(
            (slot.loss[0] for slot in self._live if now - slot.loss[1] < _REPORT_LIFETIME_S),
            default=0,
        )

    def reset_receivers(self) -> None:
        """Clear the receivers. The next packet recomputes them."""
        for slot in self._live:
            if slot.stop() and self.rewriter.last is not None:
                slot.last = (self.rewriter.last + slot.offset) % SEQUENCE_MODULUS
        self._live = {}
        self._fanouts = []
        self._unbatched = []
        self._redundant = []
        self._frame_viewers = []
        self._bots = ()
        self.changed = True

    def _skip_packet(self) -> None:
        """Leave no gap for a dropped packet, because listeners would count it as lost."""
        self.rewriter.restart()

    def _choose_receivers(self, number: int, now: float) -> None:
        """Decide who gets the packets from this one on. It isn't in the history yet."""
        sequence = number % SEQUENCE_MODULUS
        earlier = {*self._frame_viewers, *self._bots}
        before = self._live
        self._live = {}
        self._redundant = []
        self._fanouts, self._unbatched, self._frame_viewers, self._bots = [], [], [], ()
        self.changed = False
        allowed = self.allowed and self.audible
        groups: dict[tuple[int, PacketLayout], list[tuple[Viewer, FanoutTarget]]] = {}
        for slot in self.slots if allowed else ():
            viewer = slot.viewer
            if not viewer.ready or not viewer.can_hear:
                continue
            if isinstance(viewer, FrameViewer):
                self._frame_viewers.append(viewer)
                continue
            target = viewer.target(slot.template(slot.ssrc, AUDIO_TAIL))
            layout = slot.layout("opus", AUDIO_TAIL, target.srtp.tag_bytes)
            if layout is None:
                continue
            if slot not in before:
                slot.offset = choose_offset(slot.last, sequence)
                slot.start(self)
            self._live[slot] = before.get(slot) or Delivery(number, self.packets)
            if viewer.needs_redundancy:
                self._redundant.append(slot)
            if viewer.batched:
                groups.setdefault((slot.offset, layout), []).append((viewer, target))
            else:
                self._unbatched.append(slot)
        for slot in before:
            if slot not in self._live and slot.stop():
                slot.last = (self._history.newest + slot.offset) % SEQUENCE_MODULUS
        for (offset, layout), targets in groups.items():
            sender = targets[0][0].sender
            for fanout in sender.build_fanouts([target for _, target in targets]):
                self._fanouts.append((offset, layout, fanout))
        # A bot knows one SSRC per user, so a screen's audio would garble that user's voice.
        if allowed and not self.is_screen_audio:
            self._bots = self.publisher.bots()
        # Packets that wait at a gap go only to those who could hear them when they arrived.
        viewers = [viewer for viewer in self._frame_viewers if viewer in earlier]
        bots = [bot for bot in self._bots if bot in earlier]
        for packet in self._history.release(now) if viewers or bots else ():
            self._send_frame(packet, viewers, bots, now)
        self._history.start_at(number)
