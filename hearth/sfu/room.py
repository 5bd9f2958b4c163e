"""Rooms and the peers in them: who gets whose packets."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from typing import Protocol

from hearth.core.ports.voice import MICROPHONE, PRIORITY, Kind, May, MediaListener, Stream
from hearth.sfu.assign import assign_audio, assign_video, demands, published
from hearth.sfu.bwe import Bandwidth
from hearth.sfu.routing import routing_input
from hearth.sfu.slot import Slot
from hearth.sfu.speakers import Voice, loudest
from hearth.sfu.track import AudioTrack, BotTransport
from hearth.sfu.video import VideoSlot, VideoTrack

LOOK_S = 1.0
"""How often bandwidths are estimated."""

SILENCE = 127
"""The level of silence, in -dBov."""


class Server(Protocol):
    """The media server, as rooms and peers use it (`hearth.sfu.sfu`)."""

    listener: MediaListener
    loudest: int
    viewer_bits: float

    @property
    def port(self) -> int:
        """The UDP port that media comes to."""
        ...

    def now(self) -> float:
        """Return monotonic seconds."""
        ...

    def left(self, room: Room) -> None:
        """A peer left a room."""
        ...

    async def connect(self, peer: Peer) -> WebRtc:
        """Return a new WebRTC connection for a peer."""
        ...


class WebRtc(Protocol):
    """A WebRTC connection, as rooms use it (`hearth.sfu.webrtc_transport`)."""

    slots: dict[str, Slot]
    """MID → the slot in that section of the browser's offer."""
    tracks: dict[str, AudioTrack | VideoTrack]
    """MID → the track that the browser publishes in that section."""

    def offer(self, text: str) -> str:
        """Return the answer to an offer. Raises ValueError with one sentence."""
        ...

    def tick(self, now: float) -> None:
        """Do what is due. Called about every 50 ms."""
        ...

    def close(self) -> None:
        """Release everything that the connection holds."""
        ...


class Room:
    """The peers of one channel."""

    def __init__(self, sfu: Server, id: int) -> None:
        self.sfu = sfu
        self.id = id
        self.peers: list[Peer] = []
        self._audible: set[Peer] = set()
        self._settling: asyncio.Handle | None = None
        self._looked_at = 0.0

    def changed(self) -> None:
        """Invalidate all receiver lists now, and assign slots again soon."""
        for peer in self.peers:
            for track in peer.tracks():
                track.changed = True
        self.settle_soon()

    def settle_soon(self) -> None:
        """Assign slots again after the current work. Unchanged slots keep their packets."""
        if self._settling is None:
            self._settling = asyncio.get_running_loop().call_soon(self.settle)

    def settle(self) -> None:
        """Assign tracks to the slots of all viewers."""
        if self._settling is not None:
            self._settling.cancel()
            self._settling = None
        now = self.sfu.now()
        heard, shown = published(track for peer in self.peers for track in peer.tracks())
        viewers = [(peer, peer.webrtc) for peer in self.peers if peer.webrtc is not None]
        for viewer, webrtc in viewers:
            sounds = [slot for slot in webrtc.slots.values() if slot.kind == "audio"]
            pictures = [slot for slot in webrtc.slots.values() if isinstance(slot, VideoSlot)]
            assign_audio(viewer, sounds, heard, self.connect)
            assign_video(viewer, pictures, shown, self.connect, now)
        peers = [peer for peer, _ in viewers]
        for peer, webrtc in viewers:
            wanted = demands(webrtc.tracks.values(), peers)
            if wanted:
                self.sfu.listener.demand(peer, wanted)

    def connect(self, slot: Slot, track: AudioTrack | VideoTrack | None) -> None:
        """Let a slot receive another track, or none, and tell the viewer."""
        listener, viewer = self.sfu.listener, slot.viewer.peer
        before, slot.track = slot.track, None
        if isinstance(before, AudioTrack | VideoTrack):
            before.drop(slot)
            listener.mapped(viewer, slot.mid, None, before.ssrc, before.kind)
        if track is None:
            return
        slot.track = track
        track.add(slot)
        listener.mapped(viewer, slot.mid, track.publisher.user_id, track.ssrc, track.kind)

    def tick(self, now: float) -> None:
        """Do what is due. Called every `TICK_S`."""
        for peer in list(self.peers):
            peer.tick(now)
        self._choose_speakers(now)
        due = now - self._looked_at >= LOOK_S
        if due:
            self._looked_at = now
        looked = [peer for peer in self.peers if due or peer.bandwidth.alarmed]
        for peer in looked:
            peer.bandwidth.look(now)
        if any(peer.webrtc is not None and peer.webrtc.slots for peer in looked):
            self.settle()

    def _choose_speakers(self, now: float) -> None:
        """Find out who speaks, and in large rooms who is loud enough to be heard."""
        for peer in self.peers:
            microphone = peer.microphone
            peak, microphone.peak = microphone.peak, SILENCE
            changed = peer.voice.look(peak if peer.may.audio_in else SILENCE, now)
            if changed and peer.bot is None:
                peer.tell_speaking()
        publishers = [peer for peer in self.peers if peer.microphone.active and peer.may.audio_in]
        if len(publishers) > self.sfu.loudest:
            pairs = [(peer, peer.voice) for peer in publishers]
            audible = loudest(pairs, self.sfu.loudest, self._audible)
        else:
            audible = set(publishers)
        if audible != self._audible:
            for peer in publishers:
                heard = peer in audible
                if heard != peer.microphone.audible:
                    peer.microphone.audible = heard
                    peer.microphone.silence()
            self._audible = audible
            self.settle_soon()


class Peer:
    """One connection of one user to one room: a browser by WebRTC, or a bot by Discord's UDP."""

    may: May = routing_input()
    bot: BotTransport | None = routing_input()

    def __init__(self, sfu: Server, room: Room, user_id: int, may: May, ssrc: int) -> None:
        self.sfu = sfu
        self.room = room
        self._user_id = user_id
        self._ssrc = ssrc
        self.may = may
        self.bot = None
        self.webrtc: WebRtc | None = None
        self.microphone = AudioTrack(self, ssrc, "")
        self.voice = Voice()
        self.bandwidth = Bandwidth()
        self.cap = sfu.viewer_bits
        """Maximum bits/s of video that it is sent."""
        self.appetite = 0.0
        """bits/s of video that it would get without any limit."""
        self.closed = False
        self.others = 100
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

    def tracks(self) -> list[AudioTrack | VideoTrack]:
        """Return what it publishes, the microphone first."""
        found: list[AudioTrack | VideoTrack] = [self.microphone]
        if self.webrtc is not None:
            found += [
                track for track in self.webrtc.tracks.values() if track is not self.microphone
            ]
        return found

    @property
    def streams(self) -> Sequence[Stream]:
        """The streams that it publishes now, as the room knows them."""
        now = self.sfu.now()
        said: list[Stream] = []
        for track in self.tracks():
            may = track.allowed if isinstance(track, AudioTrack) else self.may.video_in
            layers: tuple[str, ...] = ()
            if isinstance(track, VideoTrack):
                layers = tuple(each.rid for each in track.layers if each.rid and each.running(now))
            said.append(Stream(track.kind, track.ssrc, track.mid, track.active and may, layers))
        return said

    def bots(self) -> Sequence[BotTransport]:
        """Return the ways to all bots that may hear it."""
        return [
            peer.bot
            for peer in self.room.peers
            if peer is not self and peer.bot is not None and peer.may.audio_out
        ]

    def allow(self, may: May) -> None:
        """Change its rights, from the next packet on."""
        self.may = may
        self.microphone.silence()

    def reroute(self) -> None:
        """See `Routed`."""
        self.room.changed()

    def heard(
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
        if self.closed or not self.may.audio_in:
            return
        if not self.microphone.active:
            self.microphone.active = True
            self.sfu.listener.streams(self)
            self.room.changed()
        now = self.sfu.now()
        self.microphone.forward(self.ssrc, sequence, timestamp, marker, payload, level, now)

    async def offer(self, sdp: str) -> str:
        """Return the answer to a browser's offer. Raises ValueError with one sentence."""
        if self.webrtc is None and not self.closed:
            webrtc = await self.sfu.connect(self)
            self.webrtc = self.webrtc or webrtc
        if self.closed or self.webrtc is None:
            raise ValueError("The connection is closed.")
        return self.webrtc.offer(sdp)

    def label(self, kinds: Mapping[str, Kind]) -> None:
        """Say which video sections of its offer are screens, and tell the room about them."""
        for track in self.tracks():
            if isinstance(track, VideoTrack):
                kind: Kind = "screen" if kinds.get(track.mid) == "screen" else "video"
                if kind != track.kind:
                    track.kind = kind
                    self.room.changed()
        self.sfu.listener.streams(self)

    def want(self, others: int, wanted: Mapping[int, int], pixels: Mapping[int, int]) -> None:
        """Note what this viewer shows (opcode 15)."""
        self.others, self.wanted, self.pixels = others, dict(wanted), dict(pixels)
        self.room.settle_soon()

    def started_speaking(self, track: AudioTrack, now: float) -> None:
        """Tell the room at once that the microphone became loud."""
        if track is self.microphone and self.bot is None and self.voice.look(track.peak, now):
            self.tell_speaking()

    def tell_speaking(self) -> None:
        """Tell the room whether it speaks now."""
        flags = MICROPHONE | (PRIORITY if self.may.priority else 0) if self.voice.speaking else 0
        self.sfu.listener.speaking(self, flags)

    def tick(self, now: float) -> None:
        """Do what is due. Called about every 50 ms."""
        if self.bot is not None:
            self.bot.tick(now)
        if self.webrtc is not None:
            self.webrtc.tick(now)
        for track in self.tracks():
            if isinstance(track, VideoTrack):
                track.tick(now)

    def close(self) -> None:
        """Leave the room. It may be called again."""
        if self.closed:
            return
        self.closed = True
        for slot in list(self.microphone.slots):
            self.room.connect(slot, None)
        self.microphone.silence()
        if self.webrtc is not None:
            self.webrtc.close()
        self.room.peers.remove(self)
        for other in self.room.peers:
            if other.bot is not None:
                other.bot.forget(self)
        if self.bot is not None:
            self.bot.close()
        self.sfu.left(self.room)
