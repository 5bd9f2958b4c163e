"""The WebRTC connection of one browser: its offer, its handshake, and its packets."""

from __future__ import annotations

import logging
import secrets

from hearth.sfu import rtcp, rtp, sdp
from hearth.sfu.audio import OPUS_HZ, VIDEO_HZ, AudioTrack
from hearth.sfu.audio_repair import Redundancy
from hearth.sfu.fanout import HAS_SENDMMSG, FanoutTarget, SockaddrBuffer, protect_packet
from hearth.sfu.room import NewCertificateError, Peer
from hearth.sfu.routing import routing_input
from hearth.sfu.slot import ReceiveSlot
from hearth.sfu.sources import CONNECTION_RATE, RtpSource, SourceLabel, TokenBucket, bind_source
from hearth.sfu.transport.aiortc_internals import (
    SrtpSession,
    srtp_protect_rtcp,
    srtp_unprotect,
    srtp_unprotect_rtcp,
)
from hearth.sfu.transport.dtls import DtlsSession
from hearth.sfu.transport.ice_lite import IceAgent, normalize_host
from hearth.sfu.transport.ping import build_ping
from hearth.sfu.transport.udp import SocketAddress, is_tcp
from hearth.sfu.transport.webrtc_server import WebRtcServer
from hearth.sfu.twcc import TwccRecorder
from hearth.sfu.video import VideoSlot, VideoTrack

logger = logging.getLogger(__name__)

PAUSE_TIMEOUT_S = 15.0
"""After this time without a check or a packet, nothing is sent to the browser."""

LOST_TIMEOUT_S = 30.0
"""After this time the browser counts as gone."""

REPORT_INTERVAL_S = 1.0
FEEDBACK_INTERVAL_S = 0.1

MAX_SOURCES = 32
"""Maximum SSRCs per browser: two videos with three layers and RTX each, plus microphones."""

MAX_UNBOUND = 4
"""Maximum additional SSRCs that match no section of the offer."""

UNBOUND_TTL_S = 0.5
"""How long such an SSRC counts. Late packets of an ended stream must not block the next stream."""

MAX_REPORTERS = 16
"""Maximum RTCP sender SSRCs, in addition to the media SSRCs."""

MAX_EXCESS_PACKETS, EXCESS_DECAY_PER_S = 20_000, 1000
"""How many dropped packets end the connection, and how many are forgiven each second."""

AUDIO_SLOTS_PER_SESSION = 8
"""libsrtp searches a linked list of a session's SSRCs for every packet, so the lists stay short."""

AUDIO_SEND_WINDOW = 128
"""How many packets late audio may be sent. libsrtp shifts this many bits for every packet."""

_MAX_RTCP_BYTES = 1200
_MAX_REPORTED_LOSS = 77
"""The highest loss reported to speakers, in 1/256.

Beyond 30%, error correction doesn't help and only degrades the audio for everyone.
"""


class WebRtcTransport:
    """One peer's WebRTC connection. `failed` gives the reason for a permanent failure."""

    tx: SrtpSession | None = routing_input()
    address: SocketAddress | None = routing_input()
    paused: bool = routing_input()
    needs_redundancy: bool = routing_input()

    def __init__(self, server: WebRtcServer, peer: Peer) -> None:
        self.server = server
        self.peer = peer
        self.sender = server.sender
        self.failed = ""
        self.rx: SrtpSession | None = None
        self.tx = None
        self._audio_tx: dict[bytes, SrtpSession] = {}
        """Packed SSRC of an audio slot → the session that encrypts its RTP instead of `tx`."""
        self.destination = SockaddrBuffer()
        self.address = None
        self.paused = False
        """Whether sending is paused because nothing arrived for a while."""
        self.needs_redundancy = False
        self._redundancy = Redundancy()
        self.sections: dict[str, sdp.MediaSection] = {}
        self.extension_ids: dict[str, int] = {}
        """URI of a header extension → its ID, which is the same in all sections."""
        self.slots: dict[str, ReceiveSlot] = {}
        self.tracks: dict[str, AudioTrack | VideoTrack] = {}
        self.sources: dict[int, RtpSource] = {}
        self.ended: dict[int, SourceLabel] = {}
        """SSRCs that have stopped and may resume, oldest first."""
        self.unbound: dict[int, float] = {}
        """SSRC that belongs to no section → when its packet arrived."""
        self.reporters: dict[int, None] = {}
        self.twcc = TwccRecorder()
        self.limit = TokenBucket(*CONNECTION_RATE)
        self._excess = 0
        self._offer: sdp.SdpOffer | None = None
        self._agent: IceAgent | None = None
        self._previous_agent: IceAgent | None = None
        self._dtls: DtlsSession | None = None
        self._fingerprint = ""
        self._version = 0
        self._started_at = server.now()
        self._media_at = self._started_at
        self._reports_at = 0.0
        self._feedback_at = 0.0
        self._padded_at = 0.0
        self._closed = False

    # Signaling

    def offer(self, text: str) -> str:
        """Return the SDP answer to an offer. Raises ValueError with the reason."""
        offer = sdp.parse(text)
        if not any(section.usable for section in offer.sections):
            raise ValueError("The offer has no Opus, VP8 or H264 that can be answered.")
        if self._offer is not None and offer.fingerprints != self._offer.fingerprints:
            raise NewCertificateError
        server = self.server
        if self._agent is None or self._agent.remote != offer.ufrag:
            # Keep using the last verified agent until the new one is verified.
            obsolete = self._agent
            if self._previous_agent is None or (self._agent is not None and self._agent.verified):
                obsolete, self._previous_agent = self._previous_agent, self._agent
            if obsolete is not None:
                server.ice.remove(obsolete)
            self._agent = server.ice.create_agent(self, offer.ufrag)
        if self._dtls is None:
            identity = server.identity()
            self._fingerprint = identity.fingerprint
            self._dtls = DtlsSession(identity, offer.fingerprints)
        self._offer = offer
        self._version += 1
        self._apply(offer)
        agent = self._agent
        return sdp.build_answer(
            offer,
            agent.ufrag,
            agent.password,
            self._fingerprint,
            server.candidates,
            {mid: sdp.SsrcPair(slot.ssrc, slot.rtx) for mid, slot in self.slots.items()},
            self._version,
            # A microphone is mono. All other audio belongs to a shared screen.
            {mid for mid, track in self.tracks.items() if track is not self.peer.microphone},
        )

    def _apply(self, offer: sdp.SdpOffer) -> None:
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
            slot = self.slots.pop(mid)
            self.peer.room.connect(slot, None)
            self._audio_tx.pop(slot.ssrc.to_bytes(4), None)
        for mid, section in self.sections.items():
            if section.sends and mid not in self.tracks:
                self._publish(section)
            if isinstance(track := self.tracks.get(mid), VideoTrack):
                track.codecs = {
                    number: codec.name
                    for codec in section.codecs
                    for number in (codec.payload_type, codec.rtx)
                    if number is not None
                }
            if section.receives:
                self._open_slot(section)
        self._assign_audio_sessions()
        self.peer.room.invalidate_routes()

    def _sends(self, mid: str) -> bool:
        return mid in self.sections and self.sections[mid].sends

    def _receives(self, mid: str) -> bool:
        return mid in self.sections and self.sections[mid].receives

    def _publish(self, section: sdp.MediaSection) -> None:
        if section.kind == "audio":
            first = not any(isinstance(track, AudioTrack) for track in self.tracks.values())
            if first:
                track = self.peer.microphone
                track.mid = section.mid
            else:
                track = AudioTrack(
                    self.peer, secrets.randbits(31) | 1, section.mid, is_screen_audio=True
                )
            self.tracks[section.mid] = track
        else:
            self.tracks[section.mid] = VideoTrack(
                self.peer, section.mid, section.rids, self._request_keyframe, self.peer.sfu.upload
            )

    def _unpublish(self, mid: str) -> None:
        track = self.tracks.pop(mid)
        for ssrc in [ssrc for ssrc, source in self.sources.items() if source.track is track]:
            self._remove_source(ssrc)
        self.peer.room.end_track(track)

    def _open_slot(self, section: sdp.MediaSection) -> None:
        slot = self.slots.get(section.mid)
        if slot is None:
            ssrc, rtx = secrets.randbits(31) | 1, secrets.randbits(31) | 1
            if section.kind == "audio":
                slot = ReceiveSlot(self, "audio", section.mid, ssrc, rtx)
            else:
                slot = VideoSlot(self, section.mid, ssrc, rtx)
            self.slots[section.mid] = slot
        slot.codecs = {
            codec.name: (codec.payload_type, codec.rtx) for codec in reversed(section.codecs)
        }
        slot.mid_id = section.extensions.get(rtp.MID)
        tail = rtp.AUDIO_LEVEL if section.kind == "audio" else rtp.ABS_SEND_TIME
        slot.tail_id = section.extensions.get(tail)
        if slot.track is not None:
            slot.track.reset_receivers()

    def _assign_audio_sessions(self) -> None:
        """Give each new audio slot a session for life, because that holds its rollover counter.

        The sessions share one key. Their nonces differ, because a nonce includes the SSRC.
        """
        if self._dtls is None or (keys := self._dtls.keys) is None:
            return
        sessions = self._audio_tx
        for slot in self.slots.values():
            if slot.kind == "audio" and (ssrc := slot.ssrc.to_bytes(4)) not in sessions:
                sessions[ssrc] = (
                    next(reversed(sessions.values()))
                    if len(sessions) % AUDIO_SLOTS_PER_SESSION
                    else SrtpSession(
                        keys.profile, keys.send, inbound=False, window=AUDIO_SEND_WINDOW
                    )
                )

    # Sending

    def reroute(self) -> None:
        """See `Routable`."""
        self.peer.reroute()

    @property
    def ready(self) -> bool:
        """Whether packets can be sent to the browser now."""
        return self.tx is not None and self.address is not None and not self.paused

    @property
    def can_hear(self) -> bool:
        """Whether the browser may receive audio."""
        return self.peer.permissions.audio_out

    @property
    def batched(self) -> bool:
        """Whether its packets can be batched with others in one system call."""
        return HAS_SENDMMSG and not is_tcp(self.address)

    def target(self, template: bytes) -> FanoutTarget:
        """Return the browser as a target of a fanout."""
        assert self.tx is not None
        return FanoutTarget(self._audio_tx.get(template[:4], self.tx), template, self.destination)

    def send(self, packet: bytes, is_video: bool = False) -> bool:
        """Encrypt and send one RTP packet. Return whether it was sent."""
        if not self.ready:
            return False
        assert self.tx is not None
        assert self.address is not None
        sealed = protect_packet(self.sender, self._audio_tx.get(packet[8:12], self.tx), packet)
        return sealed is not None and self.server.send(sealed, self.address, is_video)

    def send_rtcp(self, packet: bytes) -> bool:
        """Encrypt and send an RTCP packet. Return whether it was sent."""
        if not self.ready or len(packet) > _MAX_RTCP_BYTES:
            return False
        assert self.tx is not None
        assert self.address is not None
        sealed = protect_packet(self.sender, self.tx, packet, srtp_protect_rtcp)
        return sealed is not None and self.server.send(sealed, self.address)

    @property
    def remote_host(self) -> str:
        """The browser's IP address, or "" while it can't be pinged."""
        agent = self._agent
        if not self.ready or agent is None or not agent.nominated or agent.address is None:
            return ""
        return normalize_host(agent.address)

    def ping(self, token: int) -> None:
        """Ask the browser to echo a token, on the candidate pair that it has nominated."""
        agent, offer = self._agent, self._offer
        if agent is not None and offer is not None and agent.address and agent.nominated:
            request = build_ping(token, agent.ufrag, agent.remote, offer.password)
            self.server.send(request, agent.address)

    def on_pong(self, token: int) -> None:
        """Handle the response to a ping."""
        self.peer.sfu.on_pong(self.peer, token)

    def _request_keyframe(self, ssrc: int) -> bool:
        return self.send_rtcp(rtcp.pli(self.peer.ssrc, ssrc))

    # Receiving

    def on_check(self, agent: IceAgent) -> None:
        """Switch to the address that a connectivity check has verified."""
        if agent is not self._agent:
            return
        if self._previous_agent is not None and agent.nominated:
            self.server.ice.remove(self._previous_agent)
            self._previous_agent = None
        self.address = agent.address
        if self.address is not None and not is_tcp(self.address):
            self.destination.set(self.address)
        self.paused = bool(self.failed)

    def receive_handshake(self, data: bytes, address: SocketAddress, now: float) -> None:
        """Handle a DTLS datagram."""
        dtls = self._dtls
        if dtls is None or self.failed:
            return
        before = dtls.keys
        for datagram in dtls.receive(data, now):
            self.server.send(datagram, address)
        if dtls.failed:
            self._fail(dtls.failed)
        elif dtls.ended:
            self._fail("closed by the other side")
        elif before is None and dtls.keys is not None:
            self.rx = SrtpSession(dtls.keys.profile, dtls.keys.receive, inbound=True)
            self.tx = SrtpSession(dtls.keys.profile, dtls.keys.send, inbound=False)
            self._assign_audio_sessions()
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
        if len(data) > rtp.MAX_PACKET_BYTES + rx.tag_bytes:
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
            number = rtp.read_extension(data, packet, id)
            if number is not None and len(number) == 2:
                self.twcc.add(number[0] << 8 | number[1], now)
        if source is None:
            source = self._bind(data, packet)
            if source is None:
                if ssrc not in self.ended:
                    self.unbound[ssrc] = now
                return
        if source.limit.allows(packet.end - packet.start, now):
            self._forward(source, data, packet, now)

    def _forward(
        self, source: RtpSource, data: memoryview, packet: rtp.RtpPacket, now: float
    ) -> None:
        track, layer = source.track, source.layer
        if not source.is_rtx:
            source.reception.count(packet.sequence, packet.timestamp, now)
        if isinstance(track, AudioTrack):
            if not track.allowed or packet.start == packet.end:
                return
            level = rtp.read_extension(data, packet, self.extension_ids.get(rtp.AUDIO_LEVEL))
            track.forward(
                packet.ssrc,
                packet.sequence,
                packet.timestamp,
                packet.marker,
                bytes(data[packet.start : packet.end]),
                level[0] & 127 if level else None,
                now,
            )
            self._send_nacks(source, now)
        elif layer is not None:
            forward = track.repair if source.is_rtx else track.forward
            forward(layer, packet, bytes(data[packet.start : packet.end]), now)
            if source.reception.has_new_gap:
                self._send_nacks(source, now, ends_frame=packet.marker)

    def _send_nacks(self, source: RtpSource, now: float, *, ends_frame: bool = False) -> None:
        if missing := source.reception.due_nacks(now, ends_frame=ends_frame):
            self.send_rtcp(rtcp.nack(self.peer.ssrc, source.reception.ssrc, missing))

    def _within_limit(self, octets: int, now: float) -> bool:
        """Return whether one more packet is allowed. Disconnects a flooding browser."""
        if self.limit.allows(octets, now):
            return True
        self._excess += 1
        if self._excess > MAX_EXCESS_PACKETS:
            self._fail("sends too much")
        return False

    def _admits_reporter(self, ssrc: int) -> bool:
        """Return whether reports of this SSRC are decrypted: libsrtp allocates memory for each."""
        if ssrc in self.sources or ssrc in self.ended or ssrc in self.reporters:
            return True
        if len(self.reporters) >= MAX_REPORTERS:
            return False
        self.reporters[ssrc] = None
        return True

    def _admits(self, ssrc: int) -> bool:
        return ssrc not in self.unbound and (
            len(self.sources) < MAX_SOURCES and len(self.unbound) < MAX_UNBOUND
        )

    def _release_unbound(self, until: float) -> None:
        for ssrc in [ssrc for ssrc, arrived in self.unbound.items() if arrived <= until]:
            del self.unbound[ssrc]
            if self.rx is not None:
                self.rx.remove_stream(ssrc)

    def _bind(self, data: memoryview, packet: rtp.RtpPacket) -> RtpSource | None:
        """Return the source for a new SSRC, or None if it belongs to no section."""
        previous = self.ended.get(packet.ssrc, SourceLabel())
        source = bind_source(self.sections, self.tracks, self.extension_ids, data, packet, previous)
        if source is None:
            return None
        self.ended.pop(packet.ssrc, None)
        self.sources[packet.ssrc] = source
        if not source.track.active and not source.is_rtx:
            source.track.active = True
            self.peer.sfu.listener.on_streams_changed(self.peer)
            if source.layer is None:  # Video waits until its layers are known.
                self.peer.room.schedule_assignment()
        return source

    def _remove_source(self, ssrc: int) -> None:
        """End a source, but keep its label and SRTP state.

        A browser resumes with the same SSRC and rollover counter, and Chromium doesn't repeat the
        MID and RID of an SSRC that has been acknowledged.
        """
        source = self.sources.pop(ssrc)
        if source.layer is not None and source.layer.reception is source.reception:
            source.layer.reception = None
        self.ended[ssrc] = SourceLabel(source.track.mid, source.layer.rid if source.layer else None)
        if len(self.ended) > MAX_SOURCES:
            oldest = next(iter(self.ended))
            del self.ended[oldest]
            if self.rx is not None:
                self.rx.remove_stream(oldest)

    def _receive_rtcp(self, data: bytes, now: float) -> None:
        slots = {slot.ssrc: slot for slot in self.slots.values()}
        repairs = {slot.rtx for slot in self.slots.values()}
        bandwidth = self.peer.bandwidth
        for message in rtcp.parse(data):
            if isinstance(message, rtcp.SenderReport):
                source = self.sources.get(message.ssrc)
                if source is not None:
                    source.reception.on_sender_report(message.ntp, now)
            elif isinstance(message, rtcp.Bye):
                if message.ssrc in self.sources:
                    self._remove_source(message.ssrc)
            elif isinstance(message, rtcp.Remb):
                bandwidth.on_remb(message.bitrate, now)
            else:
                slot = slots.get(message.ssrc)
                if isinstance(message, rtcp.ReceiverReport) and (slot or message.ssrc in repairs):
                    bandwidth.on_loss(message.ssrc, message.fraction, message.highest)
                if slot is None:
                    continue
                if isinstance(slot.track, AudioTrack):
                    self._repair_audio(slot, slot.track, message, now)
                if isinstance(message, rtcp.ReceiverReport):
                    slot.loss = (message.fraction, now)
                    if message.last_sr:
                        bandwidth.on_rtt(rtcp.round_trip_s(message, self.server.wall(now)), now)
                elif isinstance(message, rtcp.Nack) and isinstance(slot, VideoSlot):
                    bandwidth.on_nack(len(message.sequences))
                    if isinstance(slot.track, VideoTrack):
                        slot.track.resend(slot, message.sequences, now)
                elif isinstance(slot, VideoSlot) and slot.layer is not None:
                    slot.layer.recover(slot, now)

    def _repair_audio(
        self, slot: ReceiveSlot, track: AudioTrack, message: rtcp.RtcpMessage, now: float
    ) -> None:
        if isinstance(message, rtcp.Nack):
            self._redundancy.on_requests(track.resend(slot, message.sequences))
        elif isinstance(message, rtcp.ReceiverReport):
            packets, lost = track.measure_loss(slot, message.highest, message.fraction)
            self._redundancy.on_report(packets, lost, now)
            self.needs_redundancy = self._redundancy.is_on

    # Timers

    def tick(self, now: float) -> None:
        """Run due timers. Called about every 50 ms."""
        if self.failed or self._closed:
            return
        if self._dtls is not None and self.rx is None:
            retransmits = self._dtls.tick(now)
            if self.address is not None:
                for retransmit in retransmits:
                    self.server.send(retransmit, self.address)
            if self._dtls.failed:
                self._fail(self._dtls.failed)
                return
        checked = self._agent.checked_at if self._agent is not None else 0.0
        silent = now - (checked if checked > self._media_at else self._media_at)
        if silent > LOST_TIMEOUT_S:
            self._fail("silent")
            return
        if silent > PAUSE_TIMEOUT_S:
            self.paused = True
        if not self.ready:
            return
        for source in self.sources.values():
            if source.sends_nacks:
                self._send_nacks(source, now)
        if self.unbound:
            self._release_unbound(now - UNBOUND_TTL_S)
        if self.peer.bandwidth.probe is not None:
            self._pad(now)
        self._padded_at = now
        if now - self._feedback_at >= FEEDBACK_INTERVAL_S:
            self._feedback_at = now
            body = self.twcc.report()
            if body is not None:
                media = next(iter(self.sources), 0)
                self.send_rtcp(rtcp.transport_feedback(self.peer.ssrc, media, body))
        if now - self._reports_at >= REPORT_INTERVAL_S:
            self._reports_at = now
            self._report(now)

    def _pad(self, now: float) -> None:
        """Send padding during a bandwidth probe."""
        elapsed = min(now - self._padded_at, 0.2)
        remaining = self.peer.bandwidth.padding(now) * elapsed / 8
        if remaining <= 0:
            return
        for slot in [slot for slot in self.slots.values() if isinstance(slot, VideoSlot)]:
            if isinstance(slot.track, VideoTrack):
                remaining = slot.track.pad(slot, remaining, now)

    def _report(self, now: float) -> None:
        """Send receiver reports for the browser's streams, and sender reports for ours."""
        self._excess = max(0, self._excess - EXCESS_DECAY_PER_S)
        blocks = [
            _report_block(source, now) for source in self.sources.values() if not source.is_rtx
        ]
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
                timestamp = (int(now * clock) + slot.timestamp_offset) % rtp.TIMESTAMP_MODULUS
                reports += rtcp.sender_report(slot.ssrc, wall, timestamp, packets, octets)
            if len(reports) > 1000:
                self.send_rtcp(reports)
                reports = b""
        if reports:
            self.send_rtcp(reports)

    def _fail(self, reason: str) -> None:
        self.failed = reason
        self.paused = True
        self.peer.sfu.listener.on_lost(self.peer, reason)

    def close(self) -> None:
        """Release everything that the connection holds. Idempotent."""
        if self._closed:
            return
        self._closed = True
        if self._dtls is not None and self.address is not None:
            for datagram in self._dtls.shutdown():
                self.server.send(datagram, self.address)
        for agent in (self._agent, self._previous_agent):
            if agent is not None:
                self.server.ice.remove(agent)
        for mid in list(self.tracks):
            self._unpublish(mid)
        for slot in self.slots.values():
            self.peer.room.connect(slot, None)
        self.slots.clear()
        self.sources.clear()
        self._audio_tx.clear()
        self.rx = self.tx = None
        self._dtls = self._agent = self._previous_agent = None


def _report_block(source: RtpSource, now: float) -> rtcp.ReportBlock:
    """Return a source's receiver report block.

    For a microphone, the loss fraction is the worst listener's end-to-end loss, so Opus adds enough
    redundancy. The cumulative count, which browsers use to judge their uplink, is our own.
    """
    block = source.reception.report(now)
    if isinstance(source.track, AudioTrack):
        lost = block.fraction + int(256 * source.track.worst_loss(now))
        block = block._replace(fraction=max(block.fraction, min(lost, _MAX_REPORTED_LOSS)))
    return block
