"""Rooms and the peers in them: who gets whose packets."""

from __future__ import annotations

import asyncio
import weakref
from collections.abc import Mapping, Sequence
from typing import Protocol

from hearth.core.voice.media_messages import Lane, MediaMessage, TrackDeclaration
from hearth.core.voice.ports import (
    MICROPHONE,
    MediaKind,
    MediaListener,
    MediaPermissions,
    PublishedStream,
)
from hearth.core.voice.streams import StreamStatus, VideoReport
from hearth.sfu.assign import (
    Subscriber,
    active_tracks,
    assign_audio,
    assign_video,
    changed_demands,
    select_layers,
    update_screen_budgets,
    watched_screens,
)
from hearth.sfu.audio import AudioTrack, BotTransport
from hearth.sfu.bandwidth import BandwidthEstimator
from hearth.sfu.routing import routing_input
from hearth.sfu.slot import ReceiveSlot
from hearth.sfu.speakers import VoiceActivity, select_loudest
from hearth.sfu.stream_status import sender_status, viewer_status
from hearth.sfu.upload import UploadPacer
from hearth.sfu.video import VideoSlot, VideoTrack

ESTIMATE_INTERVAL_S = 1.0
"""How often bandwidths are estimated."""

SILENCE = 127
"""The level of silence, in -dBov."""


class RoomHost(Protocol):
    """The media server, as rooms and peers use it (`hearth.sfu.sfu`)."""

    listener: MediaListener
    loudest: int
    viewer_bits: float
    screen_allowance: float
    upload: UploadPacer

    @property
    def port(self) -> int:
        """The UDP media port."""
        ...

    def now(self) -> float:
        """Return monotonic seconds."""
        ...

    def share_upload(self) -> None:
        """Divide the upload limit among all viewers."""
        ...

    def on_pong(self, peer: Peer, token: int) -> None:
        """A peer has answered a ping."""
        ...

    def on_peer_left(self, room: Room) -> None:
        """A peer left a room."""
        ...

    async def connect(self, peer: Peer) -> WebRtcPeerConnection:
        """Return a new WebRTC connection for a peer."""
        ...

    def connect_websocket(self, peer: Peer) -> WebSocketPeerConnection:
        """Return a new WebSocket transport for a peer."""
        ...


class PeerConnection(Protocol):
    """A browser's connection, as rooms use it."""

    slots: dict[str, ReceiveSlot]
    """MID → the slot in that section of the browser's offer."""
    tracks: dict[str, AudioTrack | VideoTrack]
    """MID → the track that the browser publishes in that section."""

    @property
    def remote_host(self) -> str:
        """The browser's IP address, or "" while it can't be pinged."""
        ...

    def ping(self, token: int) -> None:
        """Ask the browser to echo a token at once, to `RoomHost.on_pong`."""
        ...

    def tick(self, now: float) -> None:
        """Run due timers. Called about every 50 ms."""
        ...

    def close(self) -> None:
        """Release everything that the connection holds."""
        ...


class NewCertificateError(ValueError):
    """An offer belongs to another WebRTC connection than the previous one."""


class WebRtcPeerConnection(PeerConnection, Protocol):
    """See `hearth.sfu.transport.webrtc`."""

    def offer(self, text: str) -> str:
        """Return the SDP answer to an offer. Raises ValueError with the reason."""
        ...


class WebSocketPeerConnection(PeerConnection, Protocol):
    """See `hearth.sfu.transport.websocket`."""

    client_host: str

    def publish(self, tracks: Sequence[TrackDeclaration]) -> None:
        """Replace the published tracks."""
        ...

    def set_lane_open(self, lane: Lane, is_open: bool) -> None:
        """Record that a lane has a new socket, or none."""
        ...

    def receive(self, lane: Lane, message: MediaMessage, now: float) -> None:
        """Handle a message."""
        ...


class Room:
    """The peers of one channel."""

    def __init__(self, sfu: RoomHost, id: int) -> None:
        self.sfu = sfu
        self.id = id
        self.peers: list[Peer] = []
        self._audible: set[Peer] = set()
        self._assign_handle: asyncio.Handle | None = None
        self._estimated_at = 0.0

    def remove(self, peer: Peer) -> None:
        """Forget a peer that has left."""
        self.peers.remove(peer)
        if not self.peers:
            self._audible.clear()

    def invalidate_routes(self) -> None:
        """Invalidate all receiver lists now, and schedule a slot reassignment."""
        for peer in self.peers:
            for track in peer.tracks():
                track.changed = True
        self.schedule_assignment()

    def schedule_assignment(self) -> None:
        """Schedule a slot reassignment. Unchanged slots keep receiving packets."""
        if self._assign_handle is None:
            self._assign_handle = asyncio.get_running_loop().call_soon(self.assign_slots)

    def assign_slots(self) -> None:
        """Assign tracks to the slots of all viewers."""
        if self._assign_handle is not None:
            self._assign_handle.cancel()
            self._assign_handle = None
        now = self.sfu.now()
        audio, video = active_tracks(track for peer in self.peers for track in peer.tracks())
        viewers = [(peer, connection) for peer in self.peers if (connection := peer.connection)]
        video_slots: dict[Subscriber, list[VideoSlot]] = {}
        audience_changed = False
        for viewer, connection in viewers:
            slots = connection.slots.values()
            audio_slots = [slot for slot in slots if slot.kind == "audio"]
            video_slots[viewer] = [slot for slot in slots if isinstance(slot, VideoSlot)]
            assign_audio(viewer, audio_slots, audio, self.connect)
            assign_video(viewer, video_slots[viewer], video, self.connect)
            screens = watched_screens(video_slots[viewer])
            audience_changed |= len(screens) != len(viewer.screen_bitrates)
            viewer.screen_bitrates = [track.layers[-1].peak_bitrate for track in screens]
        if audience_changed:
            self.sfu.share_upload()
        is_metered = any(
            peer.screen_bitrates and self.sfu.upload.is_metered(peer) for peer, _ in viewers
        )
        allowance = self.sfu.screen_allowance if is_metered else self.sfu.viewer_bits
        update_screen_budgets(video_slots, video, allowance, now)
        for viewer, _ in viewers:
            select_layers(viewer, video_slots[viewer], self.sfu.viewer_bits, now)
        peers = [peer for peer, _ in viewers]
        for peer, connection in viewers:
            demands = changed_demands(connection.tracks.values(), peers)
            if demands:
                self.sfu.listener.on_demand(peer, demands)
            self._report_status(peer, video, video_slots[peer])

    def _report_status(
        self, peer: Peer, video: Sequence[VideoTrack], slots: Sequence[VideoSlot]
    ) -> None:
        watched = [
            viewer_status(slot.track, slot) for slot in slots if isinstance(slot.track, VideoTrack)
        ]
        peer.is_capped = any(status.limit == "server_upload" for status in watched)
        streams = [sender_status(track) for track in video if track.publisher is peer] + watched
        if streams != peer.stream_status:
            peer.stream_status = streams
            self.sfu.listener.on_stream_status(peer, streams)

    def connect(self, slot: ReceiveSlot, track: AudioTrack | VideoTrack | None) -> None:
        """Switch a slot to another track or to none, and notify the viewer."""
        listener, viewer = self.sfu.listener, slot.viewer.peer
        before, slot.track = slot.track, None
        if isinstance(before, AudioTrack | VideoTrack):
            before.drop(slot)
            listener.on_slot_mapped(viewer, slot.mid, None, before.ssrc, before.kind)
        if track is None:
            return
        slot.track = track
        track.add(slot)
        listener.on_slot_mapped(viewer, slot.mid, track.publisher.user_id, track.ssrc, track.kind)

    def end_track(self, track: AudioTrack | VideoTrack) -> None:
        """Take a track that is no longer published out of all slots."""
        for slot in list(track.slots):
            self.connect(slot, None)
        track.active = False
        # A reference cycle would keep the layers' packet history until a full collection.
        for layer in track.layers if isinstance(track, VideoTrack) else ():
            layer.track = weakref.proxy(track)

    def tick(self, now: float) -> None:
        """Run due timers. Called about every 50 ms."""
        for peer in list(self.peers):
            peer.tick(now)
        self._choose_speakers(now)
        due = now - self._estimated_at >= ESTIMATE_INTERVAL_S
        if due:
            self._estimated_at = now
        updated = [peer for peer in self.peers if due or peer.bandwidth.needs_update]
        for peer in updated:
            peer.bandwidth.update(now)
        if any(peer.connection is not None and peer.connection.slots for peer in updated):
            self.assign_slots()

    def _choose_speakers(self, now: float) -> None:
        """Detect active speakers, and in large rooms pick the loudest to forward."""
        for peer in self.peers:
            microphone = peer.microphone
            if microphone.peak == SILENCE and not (peer.voice.score or peer.voice.speaking):
                continue
            peak, microphone.peak = microphone.peak, SILENCE
            changed = peer.voice.update(peak if peer.permissions.audio_in else SILENCE, now)
            if changed and peer.bot is None:
                peer.notify_speaking()
        publishers = [
            peer for peer in self.peers if peer.microphone.active and peer.permissions.audio_in
        ]
        if len(publishers) > self.sfu.loudest:
            pairs = [(peer, peer.voice) for peer in publishers]
            priority = {peer for peer in publishers if peer.permissions.priority}
            audible = select_loudest(pairs, self.sfu.loudest, self._audible, priority)
        else:
            audible = set(publishers)
        if audible != self._audible:
            for peer in publishers:
                is_audible = peer in audible
                if is_audible != peer.microphone.audible:
                    peer.microphone.audible = is_audible
                    peer.microphone.reset_receivers()
            self._audible = audible
            self.schedule_assignment()


class Peer:
    """One connection of one user to one room: a browser, or a bot by Discord's UDP."""

    permissions: MediaPermissions = routing_input()
    bot: BotTransport | None = routing_input()

    def __init__(
        self, sfu: RoomHost, room: Room, user_id: int, permissions: MediaPermissions, ssrc: int
    ) -> None:
        self.sfu = sfu
        self.room = room
        self._user_id = user_id
        self._ssrc = ssrc
        self.permissions = permissions
        self.bot = None
        self.webrtc: WebRtcPeerConnection | None = None
        self.websocket: WebSocketPeerConnection | None = None
        self.microphone = AudioTrack(self, ssrc, "")
        self.voice = VoiceActivity()
        self.bandwidth = BandwidthEstimator()
        self.cap = sfu.viewer_bits
        """Maximum bits/s of video that it is sent."""
        self.ideal_bitrate = 0.0
        """bits/s of video that it would get without any limit."""
        self.min_bitrate = 0.0
        """bits/s that it needs to see its most important stream."""
        self.screen_bitrates: list[float] = []
        """The recent peak of each screen that its link can take in full."""
        self.is_capped = False
        """Whether it gets less video because of the server's limits."""
        self.video_report = VideoReport()
        self.stream_status: Sequence[StreamStatus] = []
        """The status that its client was last sent."""
        self.closed = False
        self.default_quality = 100
        self.wanted: Mapping[int, int] = {}
        self.pixels: Mapping[int, int] = {}

    @property
    def user_id(self) -> int:
        """The user that it belongs to."""
        return self._user_id

    @property
    def ssrc(self) -> int:
        """The SSRC of its microphone in the room."""
        return self._ssrc

    @property
    def room_id(self) -> int:
        """The ID of its channel."""
        return self.room.id

    @property
    def port(self) -> int:
        """The UDP port that it sends to."""
        return self.sfu.port

    @property
    def connection(self) -> PeerConnection | None:
        """The connection that carries a browser's media."""
        return self.websocket or self.webrtc

    def tracks(self) -> list[AudioTrack | VideoTrack]:
        """Return what it publishes, the microphone first."""
        published: list[AudioTrack | VideoTrack] = [self.microphone]
        if (connection := self.connection) is not None:
            published += [
                track for track in connection.tracks.values() if track is not self.microphone
            ]
        return published

    @property
    def streams(self) -> Sequence[PublishedStream]:
        """The streams that it publishes now, as the room knows them."""
        now = self.sfu.now()
        streams: list[PublishedStream] = []
        for track in self.tracks():
            allowed = track.allowed if isinstance(track, AudioTrack) else self.permissions.video_in
            layers: tuple[str, ...] = ()
            if isinstance(track, VideoTrack):
                layers = tuple(
                    layer.rid for layer in track.layers if layer.rid and layer.is_active(now)
                )
            streams.append(
                PublishedStream(track.kind, track.ssrc, track.mid, track.active and allowed, layers)
            )
        return streams

    def bots(self) -> Sequence[BotTransport]:
        """Return the transports of all bots that may hear it."""
        return [
            peer.bot
            for peer in self.room.peers
            if peer is not self and peer.bot is not None and peer.permissions.audio_out
        ]

    def set_permissions(self, permissions: MediaPermissions) -> None:
        """Change its permissions, from the next packet on."""
        if permissions.frames != self.permissions.frames:
            for track in self.tracks():
                for layer in track.layers if isinstance(track, VideoTrack) else ():
                    layer.gate.close()
        self.permissions = permissions
        self.microphone.reset_receivers()

    def reroute(self) -> None:
        """See `Routable`."""
        self.room.invalidate_routes()

    def receive_bot_audio(
        self,
        sequence: int,
        timestamp: int,
        marker: bool,
        payload: bytes,
        level: int | None = None,
    ) -> None:
        """Forward one Opus packet that a bot sent and that was decrypted.

        `level` is in -dBov, from 0 (loudest) to 127 (silence), or None if it is unknown.
        """
        if self.closed or not self.permissions.audio_in:
            return
        if not self.microphone.active:
            self.microphone.active = True
            self.sfu.listener.on_streams_changed(self)
            self.room.invalidate_routes()
        now = self.sfu.now()
        self.microphone.forward(self.ssrc, sequence, timestamp, marker, payload, level, now)

    async def offer(self, sdp: str) -> str:
        """Return the SDP answer to an offer. Raises ValueError with the reason."""
        if self.websocket is not None:
            self.websocket.close()
            self.websocket = None
            self.sfu.listener.on_streams_changed(self)
        if self.webrtc is None and not self.closed:
            webrtc = await self.sfu.connect(self)
            if self.connection is None:
                self.webrtc = webrtc
        if self.closed or self.webrtc is None:
            raise ValueError("The connection is closed.")
        try:
            return self.webrtc.offer(sdp)
        except NewCertificateError:
            # The browser has started over, and its notice was lost with the old network.
            self.webrtc.close()
            self.webrtc = None
            self.sfu.listener.on_streams_changed(self)
            return await self.offer(sdp)

    def select_websocket(self, tracks: Sequence[TrackDeclaration], host: str = "") -> None:
        """Use WebSockets for media until the next offer."""
        if self.closed:
            return
        if self.websocket is None:
            if self.webrtc is not None:
                self.webrtc.close()
                self.webrtc = None
            self.websocket = self.sfu.connect_websocket(self)
        self.websocket.client_host = host
        self.websocket.publish(tracks)
        self.sfu.listener.on_streams_changed(self)

    def set_lane_open(self, lane: Lane, is_open: bool) -> None:
        """Record that a WebSocket for media was opened, replaced or lost."""
        if self.websocket is not None:
            self.websocket.set_lane_open(lane, is_open)

    def receive_media(self, lane: Lane, message: MediaMessage) -> None:
        """Handle a message from one of its WebSockets."""
        if self.websocket is not None:
            self.websocket.receive(lane, message, self.sfu.now())

    def label_streams(self, kinds: Mapping[str, MediaKind]) -> None:
        """Mark which video sections of the offer are screens, and notify the room."""
        for track in self.tracks():
            if isinstance(track, VideoTrack):
                kind: MediaKind = "screen" if kinds.get(track.mid) == "screen" else "video"
                if kind != track.kind:
                    track.kind = kind
                    self.room.invalidate_routes()
        self.sfu.listener.on_streams_changed(self)

    def set_subscriptions(
        self, others: int, wanted: Mapping[int, int], pixels: Mapping[int, int]
    ) -> None:
        """Record what this viewer shows (opcode 15)."""
        self.default_quality, self.wanted, self.pixels = others, dict(wanted), dict(pixels)
        self.room.schedule_assignment()

    def set_video_report(self, report: VideoReport) -> None:
        """Record what its client can decode, and what limits its encoders."""
        self.video_report = report
        self.room.schedule_assignment()

    def started_speaking(self, track: AudioTrack, now: float) -> None:
        """Notify the room immediately that the microphone became active."""
        if track is self.microphone and self.bot is None and self.voice.update(track.peak, now):
            self.notify_speaking()

    def report_plaintext(self) -> None:
        """See `TrackPublisher`."""
        self.sfu.listener.on_plaintext(self)

    def notify_speaking(self) -> None:
        """Notify the room of the peer's speaking state."""
        self.sfu.listener.on_speaking(self, MICROPHONE if self.voice.speaking else 0)

    def tick(self, now: float) -> None:
        """Run due timers. Called about every 50 ms."""
        if self.bot is not None:
            self.bot.tick(now)
        if (connection := self.connection) is not None:
            connection.tick(now)
        for track in self.tracks():
            track.tick(now)

    def close(self) -> None:
        """Leave the room. Idempotent."""
        if self.closed:
            return
        self.closed = True
        for slot in list(self.microphone.slots):
            self.room.connect(slot, None)
        self.microphone.reset_receivers()
        if self.connection is not None:
            self.connection.close()
        self.room.remove(self)
        for other in self.room.peers:
            if other.bot is not None:
                other.bot.forget(self)
        if self.bot is not None:
            self.bot.close()
        # Break the reference cycles, so that the peer is freed without a full collection.
        self.bot = self.webrtc = self.websocket = None
        self.microphone.publisher = weakref.proxy(self)
        self.sfu.on_peer_left(self.room)
