"""Media over WebSockets, for browsers that WebRTC can't connect.

The voice gateway owns the sockets. This transport has tracks and slots like a WebRTC connection, so
permissions, speaker selection and bitrate limits apply unchanged. Audio is sent immediately or
dropped, and video is paced.
"""

from __future__ import annotations

import secrets
from collections.abc import Sequence
from functools import partial

from hearth.core.voice.media_messages import (
    ACCEPTS_FRAGMENTS,
    ACK,
    ACK_NOW,
    AUDIO,
    H264,
    HEADER,
    KEYFRAME,
    KEYFRAME_REQUEST,
    MAX_FORWARDED_FRAME_BYTES,
    MAX_FRAME_BYTES,
    PING,
    VIDEO,
    Lane,
    MediaMessage,
    TrackDeclaration,
)
from hearth.core.voice.streams import VIDEO_CODECS
from hearth.sfu.audio import AudioTrack
from hearth.sfu.backlog import LateAudioFilter, SendWindow
from hearth.sfu.frames import VideoFrame, packetize_h264, packetize_vp8
from hearth.sfu.keyframes import RecoveryBackoff
from hearth.sfu.pacing import Pacer, Reassembler
from hearth.sfu.room import SILENCE, Peer
from hearth.sfu.rtp import SEQUENCE_MODULUS, TIMESTAMP_MODULUS, RtpPacket
from hearth.sfu.slot import FrameViewer, ReceiveSlot
from hearth.sfu.sources import AUDIO_RATE, CONNECTION_RATE, VIDEO_RATE, TokenBucket
from hearth.sfu.video import FrameSlot, VideoTrack

SLOTS_PER_KIND = 16

MAX_AUDIO_DELAY_S, MAX_AUDIO_BACKLOG_BYTES = 1.0, 128 * 1024
MAX_VIDEO_DELAY_S, MAX_VIDEO_BACKLOG_BYTES = 0.4, 448 * 1024
"""Media is dropped while this much is unacknowledged, not counting the largest message."""

KEYFRAME_BYTES_PER_S, MAX_KEYFRAME_GRACE_S = 20_000, 8.0
"""A paced keyframe may take this long, because dropping the frames behind it would cost another."""

AUDIO_PRIORITY_DELAY_S = 0.3
"""Video is also dropped while audio is this late, because both share the viewer's link."""


class AudioInput:
    """Forwards the packets of one published audio track."""

    def __init__(self, track: AudioTrack) -> None:
        self.track = track
        self._ssrc = secrets.randbits(31)
        self._limit = TokenBucket(*AUDIO_RATE)
        self._filter = LateAudioFilter()

    def receive(self, message: MediaMessage, now: float) -> None:
        """Forward a packet, unless it is late, forbidden or over the limit."""
        _, level, sequence, timestamp, _, _, payload = message
        if self._filter.is_late(timestamp, now) or not self.track.allowed:
            return
        if self._limit.allows(len(payload), now):
            level = min(level, SILENCE)
            self.track.forward(self._ssrc, sequence, timestamp, False, payload, level, now)


class VideoInput:
    """Packetizes the frames of one published video track. All of them share `total_limit`."""

    def __init__(self, track: VideoTrack, total_limit: TokenBucket) -> None:
        self.track = track
        (self._layer,) = track.layers
        self._layer.ssrc = track.ssrc
        track.codecs = dict(enumerate(VIDEO_CODECS))
        self._limits = TokenBucket(*VIDEO_RATE), total_limit
        self._expected: tuple[int, str] | None = None
        """The sequence number and codec of the only delta frame that viewers could decode."""
        self._packets = self._pictures = 0

    def receive(self, message: MediaMessage, now: float) -> None:
        """Forward a frame. After a dropped one, wait for a keyframe."""
        layer, codec = self._layer, "H264" if message.flags & H264 else "VP8"
        expected, self._expected = self._expected, None
        if not self.track.publisher.permissions.video_in:
            return
        decodable = message.flags & KEYFRAME or (message.sequence, codec) == expected
        payloads = self._packetize(message.payload, codec, now) if decodable else []
        if not payloads:
            layer.request_keyframe(now)
            return
        self._expected = (message.sequence + 1) % SEQUENCE_MODULUS, codec
        payload_type = VIDEO_CODECS.index(codec)
        self._pictures += 1
        for number, payload in enumerate(payloads, 1):
            self._packets += 1
            marker, sequence = number == len(payloads), self._packets % SEQUENCE_MODULUS
            packet = RtpPacket(
                marker,
                payload_type,
                sequence,
                message.timestamp,
                layer.ssrc,
                0,
                0,
                False,
                0,
                len(payload),
            )
            self.track.forward(layer, packet, payload, now)

    def _packetize(self, frame: bytes, codec: str, now: float) -> list[bytes]:
        """Return a frame's RTP payloads, or nothing if it exceeds a limit."""
        payloads = packetize_vp8(frame, self._pictures) if codec == "VP8" else packetize_h264(frame)
        allowed = all(limit.allows(len(item), now) for item in payloads for limit in self._limits)
        return payloads if allowed else []


class WebSocketTransport(FrameViewer):
    """One peer's media over WebSockets. The video lane is closed at first."""

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        self.client_host = ""
        self._video_slots = [FrameSlot(self, f"v{n}") for n in range(SLOTS_PER_KIND)]
        audio_slots = [ReceiveSlot(self, "audio", f"a{n}", 0, 0) for n in range(SLOTS_PER_KIND)]
        self.slots = {slot.mid: slot for slot in (*audio_slots, *self._video_slots)}
        self.tracks: dict[str, AudioTrack | VideoTrack] = {}
        self._declared: Sequence[TrackDeclaration] = ()
        self._inputs: dict[int, AudioInput | VideoInput] = {}
        self._limit = TokenBucket(*CONNECTION_RATE)
        self._windows: dict[Lane, SendWindow] = {
            "audio": SendWindow(MAX_AUDIO_DELAY_S, MAX_AUDIO_BACKLOG_BYTES),
            "video": SendWindow(MAX_VIDEO_DELAY_S, MAX_VIDEO_BACKLOG_BYTES),
        }
        self._is_open: dict[Lane, bool] = {"audio": True, "video": False}
        self._due_acks: dict[Lane, int] = {}
        self._accepts_fragments = False
        self._pacer: Pacer | None = None
        self._reassembler = Reassembler()
        self._recovery = RecoveryBackoff()

    @property
    def peer(self) -> Peer:
        return self._peer

    @property
    def can_hear(self) -> bool:
        return self._peer.permissions.audio_out

    @property
    def remote_host(self) -> str:
        return self.client_host if self._is_open["audio"] else ""

    # Signaling

    def publish(self, tracks: Sequence[TrackDeclaration]) -> None:
        """Replace the published tracks. Unchanged ones continue."""
        for declared in self._declared:
            if declared not in tracks:
                del self._inputs[declared.id]
                self._peer.room.end_track(self.tracks.pop(str(declared.id)))
        for declared in tracks:
            if declared not in self._declared:
                source = self._inputs[declared.id] = self._create_input(declared)
                self.tracks[source.track.mid] = source.track
        self._declared = tracks
        self._peer.reroute()

    def _create_input(self, declared: TrackDeclaration) -> AudioInput | VideoInput:
        peer, mid = self._peer, str(declared.id)
        if declared.type == "audio":
            peer.microphone.mid = mid
            return AudioInput(peer.microphone)
        if declared.type == "screen_audio":
            return AudioInput(AudioTrack(peer, secrets.randbits(31) | 1, mid, is_screen_audio=True))
        track = VideoTrack(
            peer, mid, (), partial(self._request_keyframe, declared.id), peer.sfu.upload
        )
        track.kind = declared.type
        return VideoInput(track, self._limit)

    def set_lane_open(self, lane: Lane, is_open: bool) -> None:
        """Record that a lane has a new socket, or none. Messages in flight are lost."""
        self._is_open[lane] = is_open
        self._windows[lane].reset()
        self._due_acks.pop(lane, None)
        if lane == "video":
            self._pacer = Pacer() if self._accepts_fragments else None
            self._reassembler = Reassembler()
            for slot in self._video_slots:
                slot.needs_keyframe = True

    # Receiving

    def receive(self, lane: Lane, message: MediaMessage, now: float) -> None:
        """Handle a message. Unknown types and sources are ignored."""
        if message.type == ACK:
            self._receive_ack(lane, message, now)
        elif message.type == PING:
            self._peer.sfu.on_pong(self._peer, message.serial)
        elif message.type == KEYFRAME_REQUEST:
            if self._pacer is not None and self._pacer.has_keyframe(message.source):
                return
            for slot in self._video_slots:
                if slot.layer is not None and slot.layer.track.ssrc == message.source:
                    slot.keyframe_requested = True
            self._recover_video(now)
        elif message.type == (AUDIO if lane == "audio" else VIDEO):
            self._due_acks[lane] = message.serial
            if lane == "video" and message.flags & ACK_NOW:
                self._send(lane, MediaMessage(ACK, serial=self._due_acks.pop(lane)).encode())
            self._receive_media(lane, message, now)

    def _receive_ack(self, lane: Lane, message: MediaMessage, now: float) -> None:
        self._accepts_fragments |= bool(message.flags & ACCEPTS_FRAGMENTS)
        serial = message.serial
        if lane == "video" and self._pacer is not None:
            serial = self._pacer.acknowledge(serial, now)
            self._send_fragments(self._pacer, now)
        if serial is not None:
            self._windows[lane].acknowledge(serial, now)

    def _receive_media(self, lane: Lane, message: MediaMessage, now: float) -> None:
        whole = message if lane == "audio" else self._reassembler.add(message)
        source = self._inputs.get(message.source)
        if source is None or isinstance(source, AudioInput) != (lane == "audio"):
            return
        if not source.track.active:
            source.track.active = True
            self._peer.sfu.listener.on_streams_changed(self._peer)
            # Viewers need their slots before the first keyframe is complete, or they would miss it.
            self._peer.room.assign_slots()
        if whole is not None:
            source.receive(whole, now)

    # Sending

    def ping(self, token: int) -> None:
        """Ask the page to echo a token."""
        self._send("audio", MediaMessage(PING, serial=token).encode())

    def send_audio(
        self, ssrc: int, sequence: int, timestamp: int, level: int, payload: bytes, now: float
    ) -> None:
        window = self._windows["audio"]
        if not window.is_full(now):
            serial = window.add(HEADER.size + len(payload), now)
            header = HEADER.pack(AUDIO, level, sequence, timestamp, ssrc, serial)
            self._send("audio", header + payload)

    def send_video(self, ssrc: int, sequence: int, frame: VideoFrame, now: float) -> bool:
        if not self._is_open["video"]:
            return False
        if self._pacer is None and len(frame.data) > MAX_FORWARDED_FRAME_BYTES:
            return False
        size = HEADER.size + len(frame.data)
        if self._is_congested(now, size):
            self._peer.bandwidth.on_backlog(now)
            return False
        flags = KEYFRAME * frame.keyframe | H264 * (frame.codec == "H264")
        serial = self._windows["video"].add(size, now)
        timestamp = frame.timestamp % TIMESTAMP_MODULUS
        message = MediaMessage(VIDEO, flags, sequence, timestamp, ssrc, serial, frame.data)
        if self._pacer is None:
            return self._send("video", message.encode())
        if frame.keyframe and self._windows["video"].delay_s(now) <= MAX_VIDEO_DELAY_S:
            grace_s = min(size / KEYFRAME_BYTES_PER_S, MAX_KEYFRAME_GRACE_S)
            self._windows["video"].extend_grace(now + grace_s)
        self._pacer.add(message)
        self._send_fragments(self._pacer, now)
        return True

    def _send_fragments(self, pacer: Pacer, now: float) -> None:
        for fragment in pacer.drain(now):
            self._send("video", fragment.encode())

    def _is_congested(self, now: float, size: int) -> bool:
        return (
            self._windows["video"].is_full(now, size)
            or self._windows["audio"].delay_s(now) > AUDIO_PRIORITY_DELAY_S
        )

    def _request_keyframe(self, track_id: int, ssrc: int) -> bool:
        if self._reassembler.has_keyframe(track_id):
            return False
        return self._send("video", MediaMessage(KEYFRAME_REQUEST, source=track_id).encode())

    def _send(self, lane: Lane, data: bytes) -> bool:
        if self._is_open[lane]:
            self._peer.sfu.listener.on_media(self._peer, lane, data)
        return self._is_open[lane]

    # Timers

    def tick(self, now: float) -> None:
        """Send acknowledgments, and restart interrupted video."""
        while self._due_acks:
            lane, serial = self._due_acks.popitem()
            self._send(lane, MediaMessage(ACK, serial=serial).encode())
        self._recover_video(now)

    def _recover_video(self, now: float) -> None:
        """Request the keyframes that this viewer lacks, once its backlog is gone."""
        if now < self._recovery.due_at or not self._is_open["video"]:
            return
        if self._is_congested(now, MAX_FRAME_BYTES):
            return
        layers = [
            slot.layer
            for slot in self._video_slots
            if slot.layer and (slot.needs_keyframe or slot.keyframe_requested)
        ]
        requested = [layer.on_picture_loss(now) for layer in layers]
        if any(requested):
            self._recovery.on_request(now)

    def close(self) -> None:
        """Release all tracks and slots."""
        self.publish(())
        for slot in self.slots.values():
            self._peer.room.connect(slot, None)
        self.slots.clear()
        self._video_slots.clear()
