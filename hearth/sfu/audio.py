"""Published audio, and the peers that receive it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Protocol

from hearth.core.voice.ports import MediaKind, MediaPermissions
from hearth.core.voice.streams import VideoReport
from hearth.sfu.frame_policy import AUDIO_TRAILERS, OPUS_SILENCE, PLAINTEXT_REPORT_PACKETS
from hearth.sfu.numbering import SequenceRewriter, choose_offset
from hearth.sfu.rtp import AUDIO_TAIL, SEQUENCE_MODULUS, PacketLayout, pack_header
from hearth.sfu.slot import FrameViewer, ReceiveSlot, Viewer
from hearth.sfu.speakers import SPEECH_LEVEL, VoiceActivity

if TYPE_CHECKING:
    from hearth.sfu.fanout import Fanout, FanoutTarget

OPUS_HZ = 48_000
VIDEO_HZ = 90_000

_REPORT_LIFETIME_S = 12.0
"""How long a listener's loss report is valid. Browsers send one every five seconds."""

_UNKNOWN_LEVEL = 40
_MAX_LATE_PACKETS = 2048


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
        self._skipped_after: int | None = None
        self.rewriter = SequenceRewriter(OPUS_HZ)
        self._live: list[ReceiveSlot] = []
        self._fanouts: list[tuple[int, PacketLayout, Fanout]] = []
        self._unbatched: list[tuple[Viewer, ReceiveSlot, PacketLayout]] = []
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
        if self._skipped_after is not None:
            ahead = (sequence - self._skipped_after) % SEQUENCE_MODULUS
            if not 0 < ahead < SEQUENCE_MODULUS // 2:
                return  # A late packet would reuse a number, and with it an SRTP nonce.
            if ahead > _MAX_LATE_PACKETS:
                self._skipped_after = None
        if self.changed:
            if sequence != self.rewriter.last:
                # Only the newest packet triggers recomputing the receivers.
                return
            self._choose_receivers(sequence)
        self.packets += 1
        self.octets += len(payload)
        for offset, layout, fanout in self._fanouts:
            tail = payload
            if layout.extension_id is not None:
                tail = bytes((layout.extension_id << 4, audio_level)) + payload
            number = (sequence + offset) % SEQUENCE_MODULUS
            fanout.send(pack_header(marker, layout.payload_type, number, timestamp), tail)
        for viewer, slot, layout in self._unbatched:
            tail = payload
            if layout.extension_id is not None:
                tail = bytes((layout.extension_id << 4, audio_level)) + payload
            number = (sequence + slot.offset) % SEQUENCE_MODULUS
            start = pack_header(marker, layout.payload_type, number, timestamp)
            viewer.send(start + slot.template(slot.ssrc, AUDIO_TAIL) + tail)
        for viewer in self._frame_viewers:
            viewer.send_audio(self.ssrc, sequence, timestamp, audio_level, payload, now)
        for bot in self._bots:
            bot.send_audio(self.publisher, sequence, timestamp, marker, payload)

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
        self._live = []
        self._fanouts = []
        self._unbatched = []
        self._frame_viewers = []
        self._bots = ()
        self.changed = True

    def _skip_packet(self) -> None:
        """Leave no gap for a dropped packet, because listeners would count it as lost."""
        self._skipped_after = self.rewriter.last
        self.rewriter.restart()

    def _choose_receivers(self, sequence: int) -> None:
        """Decide who gets the packets from number `sequence` on."""
        before = dict.fromkeys(self._live)
        self._live = []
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
            self._live.append(slot)
            if viewer.batched:
                groups.setdefault((slot.offset, layout), []).append((viewer, target))
            else:
                self._unbatched.append((viewer, slot, layout))
        for slot in before:
            if slot not in self._live and slot.stop():
                # This packet is the next one, so the slot got the one before.
                slot.last = (sequence - 1 + slot.offset) % SEQUENCE_MODULUS
        for (offset, layout), targets in groups.items():
            sender = targets[0][0].sender
            for fanout in sender.build_fanouts([target for _, target in targets]):
                self._fanouts.append((offset, layout, fanout))
        if allowed:
            self._bots = self.publisher.bots()
