"""The WebRTC connection of one browser: its offer, its handshake, and its packets."""

from __future__ import annotations

import logging
import secrets

from hearth.sfu import rtcp, rtp, sdp
from hearth.sfu.borrowed import (
    Srtp,
    srtp_protect_rtcp,
    srtp_unprotect,
    srtp_unprotect_rtcp,
)
from hearth.sfu.dtls import Dtls
from hearth.sfu.forward import BATCHES, Destination, FanTarget, seal
from hearth.sfu.icelite import Agent
from hearth.sfu.room import Peer
from hearth.sfu.routing import routing_input
from hearth.sfu.slot import Slot
from hearth.sfu.sources import Source, TokenBucket, bind
from hearth.sfu.track import OPUS_HZ, VIDEO_HZ, AudioTrack
from hearth.sfu.twcc import Arrivals
from hearth.sfu.udp import Address, is_stream
from hearth.sfu.video import VideoSlot, VideoTrack
from hearth.sfu.webrtc_server import WebRtcServer

logger = logging.getLogger(__name__)

SILENT_S = 15.0
"""After this time without a check or a packet, nothing is sent to the browser."""

LOST_S = 30.0
"""After this time the browser counts as gone."""

REPORTS_S = 1.0
FEEDBACK_S = 0.1

SOURCES = 32
"""Maximum SSRCs of one browser: three layers with their repairs, twice, and microphones."""

UNBOUND = 4
"""Maximum SSRCs besides those that belong to no section of its offer."""

UNBOUND_S = 0.5
"""How long such an SSRC counts. Late packets of an ended stream must not block the next stream."""

REPORTERS = 16
"""Maximum SSRCs that sign its reports, besides those that it sends media with."""

PACKETS, OCTETS = 3000.0, 3_500_000.0
"""Maximum packets and bytes per second from one browser: a camera in all layers, and two screens
at 1080p60 with their sound. More are dropped."""

EXCESS, FORGIVEN = 20_000, 1000
"""How many dropped packets end the connection, and how many are forgiven each second."""

_MAX_RTCP_BYTES = 1200
_MAX_LOSS_TOLD = 77
"""The largest loss that speakers are told, in 1/256. Beyond 30 % repairs do not help, and the sound
would get worse for everyone."""


class WebRtcTransport:
    """The WebRTC connection of one peer. `failed` says why it can never work."""

    tx: Srtp | None = routing_input()
    address: Address | None = routing_input()
    paused: bool = routing_input()

    def __init__(self, server: WebRtcServer, peer: Peer) -> None:
        self.server = server
        self.peer = peer
        self.sender = server.sender
        self.failed = ""
        self.rx: Srtp | None = None
        self.tx = None
        self.destination = Destination()
        self.address = None
        self.paused = False
        """Whether sending is paused because nothing arrived for a while."""
        self.sections: dict[str, sdp.Section] = {}
        self.extension_ids: dict[str, int] = {}
        """URI of a header extension → its ID, which is the same in all sections."""
        self.slots: dict[str, Slot] = {}
        self.tracks: dict[str, AudioTrack | VideoTrack] = {}
        self.sources: dict[int, Source] = {}
        self.unbound: dict[int, float] = {}
        """SSRC that belongs to no section → when its packet arrived."""
        self.reporters: dict[int, None] = {}
        self.arrivals = Arrivals()
        self.limit = TokenBucket(PACKETS, OCTETS)
        self._excess = 0
        self._offer: sdp.Offer | None = None
        self._agent: Agent | None = None
        self._before: Agent | None = None
        self._dtls: Dtls | None = None
        self._fingerprint = ""
        self._version = 0
        self._began = server.now()
        self._media_at = self._began
        self._reports_at = 0.0
        self._feedback_at = 0.0
        self._padded_at = 0.0
        self._closed = False

    # Signalling

    def offer(self, text: str) -> str:
        """Return the answer to an offer. Raises ValueError with one sentence."""
        offer = sdp.parse(text)
        if not any(section.usable for section in offer.sections):
            raise ValueError("The offer has no Opus, VP8 or H264 that can be answered.")
        if self._offer is not None and offer.fingerprints != self._offer.fingerprints:
            raise ValueError("The certificate changed; begin a new connection.")
        server = self.server
        if self._agent is None or self._agent.remote != offer.ufrag:
            # Packets use the last proven agent until the new one is proven.
            obsolete = self._agent
            if self._before is None or (self._agent is not None and self._agent.proven):
                obsolete, self._before = self._before, self._agent
            if obsolete is not None:
                server.ice.remove(obsolete)
            self._agent = server.ice.agent(self, offer.ufrag)
        if self._dtls is None:
            identity = server.identity()
            self._fingerprint = identity.fingerprint
            self._dtls = Dtls(identity, offer.fingerprints)
        self._offer = offer
        self._version += 1
        self._apply(offer)
        agent = self._agent
        return sdp.answer(
            offer,
            agent.ufrag,
            agent.password,
            self._fingerprint,
            server.candidates,
            {mid: sdp.Ssrcs(slot.ssrc, slot.rtx) for mid, slot in self.slots.items()},
            self._version,
            # A microphone is mono. All other sound belongs to a shared screen.
            {mid for mid, track in self.tracks.items() if track is not self.peer.microphone},
        )

    def _apply(self, offer: sdp.Offer) -> None:
        """Make the tracks and slots that the offer describes."""
        self.sections = {section.mid: section for section in offer.sections if section.usable}
        self._release_unbound(self.server.now())  # The new offer may have sections for them.
        self.extension_ids = {}
        for section in self.sections.values():
            for uri, id in section.extensions.items():
                self.extension_ids.setdefault(uri, id)
        for mid in [mid for mid in self.tracks if not self._sends(mid)]:
            self._unpublish(mid)
        for mid in [mid for mid in self.slots if not self._receives(mid)]:
            self.peer.room.connect(self.slots.pop(mid), None)
        for mid, section in self.sections.items():
            if section.sends and mid not in self.tracks:
                self._publish(section)
            if section.receives:
                self._open_slot(section)
        self.peer.room.changed()

    def _sends(self, mid: str) -> bool:
        return mid in self.sections and self.sections[mid].sends

    def _receives(self, mid: str) -> bool:
        return mid in self.sections and self.sections[mid].receives

    def _publish(self, section: sdp.Section) -> None:
        if section.kind == "audio":
            first = not any(isinstance(each, AudioTrack) for each in self.tracks.values())
            if first:
                track = self.peer.microphone
                track.mid = section.mid
            else:
                track = AudioTrack(self.peer, secrets.randbits(31) | 1, section.mid, of_screen=True)
            self.tracks[section.mid] = track
        else:
            self.tracks[section.mid] = VideoTrack(
                self.peer, section.mid, section.rids, self.send_rtcp
            )

    def _unpublish(self, mid: str) -> None:
        track = self.tracks.pop(mid)
        for ssrc in [ssrc for ssrc, each in self.sources.items() if each.track is track]:
            self._forget(ssrc)
        for slot in list(track.slots):
            self.peer.room.connect(slot, None)
        track.active = False

    def _open_slot(self, section: sdp.Section) -> None:
        slot = self.slots.get(section.mid)
        if slot is None:
            ssrc, rtx = secrets.randbits(31) | 1, secrets.randbits(31) | 1
            if section.kind == "audio":
                slot = Slot(self, "audio", section.mid, ssrc, rtx)
            else:
                slot = VideoSlot(self, section.mid, ssrc, rtx)
            self.slots[section.mid] = slot
        slot.codecs = {each.name: (each.payload_type, each.rtx) for each in section.codecs}
        slot.mid_id = section.extensions.get(rtp.MID)
        tail = rtp.AUDIO_LEVEL if section.kind == "audio" else rtp.ABS_SEND_TIME
        slot.tail_id = section.extensions.get(tail)
        if slot.track is not None:
            slot.track.silence()

    # Sending

    def reroute(self) -> None:
        """See `Routed`."""
        self.peer.reroute()

    @property
    def ready(self) -> bool:
        """Whether packets can be sent to the browser now."""
        return self.tx is not None and self.address is not None and not self.paused

    @property
    def may_hear(self) -> bool:
        """Whether the browser may receive sound."""
        return self.peer.may.audio_out

    @property
    def batched(self) -> bool:
        """Whether one system call can send to this browser and to others."""
        return BATCHES and not is_stream(self.address)

    def target(self, template: bytes) -> FanTarget:
        """Return the browser as a target of a fan."""
        assert self.tx is not None
        return FanTarget(self.tx, template, self.destination)

    def send(self, packet: bytes) -> bool:
        """Encrypt one RTP packet and send it. Return whether the packet left."""
        if not self.ready:
            return False
        assert self.tx is not None
        assert self.address is not None
        sealed = seal(self.sender, self.tx, packet)
        return sealed is not None and self.server.send(sealed, self.address)

    def send_rtcp(self, packet: bytes) -> bool:
        """Encrypt an RTCP packet and send it. Return whether the packet left."""
        if not self.ready or len(packet) > _MAX_RTCP_BYTES:
            return False
        assert self.tx is not None
        assert self.address is not None
        sealed = seal(self.sender, self.tx, packet, srtp_protect_rtcp)
        return sealed is not None and self.server.send(sealed, self.address)

    # Receiving

    def checked(self, agent: Agent) -> None:
        """Use the address that a connectivity check of this browser has proven."""
        if agent is not self._agent:
            return
        if self._before is not None and agent.nominated:
            self.server.ice.remove(self._before)
            self._before = None
        self.address = agent.address
        if self.address is not None and not is_stream(self.address):
            self.destination.set(self.address)
        self.paused = bool(self.failed)

    def receive_handshake(self, data: bytes, address: Address, now: float) -> None:
        """Handle a DTLS datagram."""
        dtls = self._dtls
        if dtls is None or self.failed:
            return
        before = dtls.keys
        for each in dtls.receive(data, now):
            self.server.send(each, address)
        if dtls.failed:
            self._fail(dtls.failed)
        elif dtls.ended:
            self._fail("closed by the other side")
        elif before is None and dtls.keys is not None:
            self.rx = Srtp(dtls.keys.profile, dtls.keys.receive, inbound=True)
            self.tx = Srtp(dtls.keys.profile, dtls.keys.send, inbound=False)
            self._media_at = now

    def receive_media(self, data: memoryview, now: float) -> None:
        """Decrypt and forward the SRTP or SRTCP datagram in the inbox."""
        rx, inbox, length = self.rx, self.server.inbox, self.server.length
        if rx is None or self.failed or len(data) < 12:
            return
        if 192 <= data[1] < 224:
            if not self._admits_reporter(int.from_bytes(data[4:8], "big")):
                return
            length[0] = len(data)
            if not srtp_unprotect_rtcp(rx.context, inbox, length):
                self._media_at = now
                if self._within_limit(length[0], now):
                    self._receive_rtcp(bytes(data[: length[0]]), now)
            return
        if len(data) > rtp.LARGEST + rx.tag_bytes:
            return
        ssrc = int.from_bytes(data[8:12], "big")
        source = self.sources.get(ssrc)
        if source is None and not self._admits(ssrc):
            # libsrtp allocates memory for each SSRC that it decrypts a packet of.
            return
        length[0] = len(data)
        if srtp_unprotect(rx.context, inbox, length):
            return
        self._media_at = now
        packet = rtp.parse(data, length[0])
        if packet is None or not self._within_limit(length[0], now):
            return
        if (id := self.extension_ids.get(rtp.TRANSPORT_CC)) is not None:
            number = rtp.extension(data, packet, id)
            if number is not None and len(number) == 2:
                self.arrivals.add(number[0] << 8 | number[1], now)
        if source is None:
            source = self._bind(data, packet)
            if source is None:
                self.unbound[ssrc] = now
                return
        if source.limit.allows(packet.end - packet.start, now):
            self._forward(source, data, packet, now)

    def _forward(self, source: Source, data: memoryview, packet: rtp.Packet, now: float) -> None:
        track, layer = source.track, source.layer
        if not source.repairs:
            source.reception.count(packet.sequence, packet.timestamp, now)
        if isinstance(track, AudioTrack):
            if not track.allowed or packet.start == packet.end:
                return
            level = rtp.extension(data, packet, self.extension_ids.get(rtp.AUDIO_LEVEL))
            track.forward(
                packet.ssrc,
                packet.sequence,
                packet.timestamp,
                packet.marker,
                bytes(data[packet.start : packet.end]),
                level[0] & 127 if level else None,
                now,
            )
        elif layer is not None:
            forward = track.repair if source.repairs else track.forward
            forward(layer, packet, bytes(data[packet.start : packet.end]), now)

    def _within_limit(self, octets: int, now: float) -> bool:
        """Return whether the browser may send one more packet, and end a flood."""
        if self.limit.allows(octets, now):
            return True
        self._excess += 1
        if self._excess > EXCESS:
            self._fail("sends too much")
        return False

    def _admits_reporter(self, ssrc: int) -> bool:
        """Return whether reports of this SSRC are decrypted: libsrtp allocates memory for each."""
        if ssrc in self.sources or ssrc in self.reporters:
            return True
        if len(self.reporters) >= REPORTERS:
            return False
        self.reporters[ssrc] = None
        return True

    def _admits(self, ssrc: int) -> bool:
        return ssrc not in self.unbound and (
            len(self.sources) < SOURCES and len(self.unbound) < UNBOUND
        )

    def _release_unbound(self, until: float) -> None:
        for ssrc in [ssrc for ssrc, arrived in self.unbound.items() if arrived <= until]:
            del self.unbound[ssrc]
            if self.rx is not None:
                self.rx.forget(ssrc)

    def _bind(self, data: memoryview, packet: rtp.Packet) -> Source | None:
        """Return the source for a new SSRC, or None if it belongs to no section."""
        made = bind(self.sections, self.tracks, self.extension_ids, data, packet)
        if made is None:
            return None
        self.sources[packet.ssrc] = made
        if not made.track.active and not made.repairs:
            made.track.active = True
            self.peer.sfu.listener.streams(self.peer)
        return made

    def _forget(self, ssrc: int) -> None:
        source = self.sources.pop(ssrc)
        if source.layer is not None and source.layer.reception is source.reception:
            source.layer.reception = None
        if self.rx is not None:
            self.rx.forget(ssrc)

    def _receive_rtcp(self, data: bytes, now: float) -> None:
        slots = {slot.ssrc: slot for slot in self.slots.values()}
        repairs = {slot.rtx for slot in self.slots.values()}
        bandwidth = self.peer.bandwidth
        for fact in rtcp.read(data):
            if isinstance(fact, rtcp.Sent):
                source = self.sources.get(fact.ssrc)
                if source is not None:
                    source.reception.told(fact.ntp, now)
            elif isinstance(fact, rtcp.Bye):
                if fact.ssrc in self.sources:
                    self._forget(fact.ssrc)
            elif isinstance(fact, rtcp.Remb):
                bandwidth.remb(fact.bitrate, now)
            else:
                slot = slots.get(fact.ssrc)
                if isinstance(fact, rtcp.Report) and (slot or fact.ssrc in repairs):
                    bandwidth.loss(fact.ssrc, fact.fraction, fact.highest)
                if slot is None:
                    continue
                if isinstance(fact, rtcp.Report):
                    slot.loss = (fact.fraction, now)
                    if fact.last_sr:
                        bandwidth.trip(rtcp.trip(fact, self.server.wall(now)), now)
                elif isinstance(fact, rtcp.Nack):
                    bandwidth.missed(len(fact.sequences))
                    if isinstance(slot, VideoSlot) and isinstance(slot.track, VideoTrack):
                        slot.track.resend(slot, fact.sequences, now)
                elif isinstance(slot, VideoSlot) and slot.layer is not None:
                    slot.layer.want_keyframe(now)

    # Time

    def tick(self, now: float) -> None:
        """Do what is due. Called about every 50 ms."""
        if self.failed or self._closed:
            return
        if self._dtls is not None and self.rx is None:
            again = self._dtls.timer(now)
            if self.address is not None:
                for each in again:
                    self.server.send(each, self.address)
            if self._dtls.failed:
                self._fail(self._dtls.failed)
                return
        checked = self._agent.checked_at if self._agent is not None else 0.0
        silent = now - max(checked, self._media_at)
        if silent > LOST_S:
            self._fail("silent")
            return
        if silent > SILENT_S:
            self.paused = True
        if not self.ready:
            return
        for ssrc, source in self.sources.items():
            if source.asks and (gone := source.reception.wanted(now)):
                self.send_rtcp(rtcp.nack(self.peer.ssrc, ssrc, gone))
        self._release_unbound(now - UNBOUND_S)
        self._pad(now)
        if now - self._feedback_at >= FEEDBACK_S:
            self._feedback_at = now
            body = self.arrivals.report()
            if body is not None:
                media = next(iter(self.sources), 0)
                self.send_rtcp(rtcp.transport_feedback(self.peer.ssrc, media, body))
        if now - self._reports_at >= REPORTS_S:
            self._reports_at = now
            self._report(now)

    def _pad(self, now: float) -> None:
        """Send padding while a higher bitrate is tried."""
        since, self._padded_at = min(now - self._padded_at, 0.2), now
        left = self.peer.bandwidth.padding(now) * since / 8
        if left <= 0:
            return
        for slot in [slot for slot in self.slots.values() if isinstance(slot, VideoSlot)]:
            if isinstance(slot.track, VideoTrack):
                left = slot.track.pad(slot, left, now)

    def _report(self, now: float) -> None:
        """Send receiver reports for the browser's streams, and sender reports for ours."""
        self._excess = max(0, self._excess - FORGIVEN)
        blocks = [_block(source, now) for source in self.sources.values() if not source.repairs]
        for start in range(0, len(blocks), 16):
            self.send_rtcp(rtcp.receiver_report(self.peer.ssrc, blocks[start : start + 16]))
        wall = self.server.wall(now)
        reports = b""
        for slot in self.slots.values():
            if slot.track is None:
                continue
            packets, octets = slot.sent()
            if packets:
                clock = OPUS_HZ if slot.kind == "audio" else VIDEO_HZ
                timestamp = (int(now * clock) + slot.timestamp_offset) % rtp.TIMESTAMPS
                reports += rtcp.sender_report(slot.ssrc, wall, timestamp, packets, octets)
            if len(reports) > 1000:
                self.send_rtcp(reports)
                reports = b""
        if reports:
            self.send_rtcp(reports)

    def _fail(self, why: str) -> None:
        self.failed = why
        self.paused = True
        self.peer.sfu.listener.lost(self.peer, why)

    def close(self) -> None:
        """Release everything that the connection holds. It may be called again."""
        if self._closed:
            return
        self._closed = True
        if self._dtls is not None and self.address is not None:
            for each in self._dtls.end():
                self.server.send(each, self.address)
        for agent in (self._agent, self._before):
            if agent is not None:
                self.server.ice.remove(agent)
        for mid in list(self.tracks):
            self._unpublish(mid)
        for slot in self.slots.values():
            self.peer.room.connect(slot, None)
        self.slots.clear()
        self.sources.clear()
        self.rx = self.tx = None
        self._dtls = None


def _block(source: Source, now: float) -> rtcp.Received:
    """Return how a source arrives, for a receiver report.

    For a microphone, the fraction is what its worst listener loses on the whole way, so that Opus
    repeats as much. The count of lost packets, by which browsers judge their own way, is ours.
    """
    block = source.reception.report(now)
    if isinstance(source.track, AudioTrack):
        lost = block.fraction + int(256 * source.track.lost(now))
        block = block._replace(fraction=max(block.fraction, min(lost, _MAX_LOSS_TOLD)))
    return block
