"""Voice gateway connections. Each is bound to a participant once it has identified."""

import asyncio
import logging
from collections.abc import Callable

import msgspec

from hearth.core.voice.media_messages import Lane, parse_media_message
from hearth.core.voice.ports import ENCRYPTION_MODES
from hearth.net.gateway.websocket.frames import WebSocketMessage
from hearth.net.voice import protocol
from hearth.net.voice.dave.messages import DaveMessage
from hearth.net.voice.dave.problems import EncryptionRequiredError
from hearth.net.voice.gateway import VoiceGateway
from hearth.net.voice.p2p_signals import P2pSignal
from hearth.net.voice.participants import BinaryMessage, Participant
from hearth.net.voice.protocol import (
    READY,
    RESUMED,
    SESSION_DESCRIPTION,
    CloseVoice,
    MediaData,
    MediaSinkWants,
    OpenVideoLane,
    SelectProtocol,
    Speaking,
    UdpProtocolData,
    VideoUpdate,
    VoiceAction,
    VoiceClientInfo,
    VoiceHeartbeat,
    VoiceIdentify,
    VoiceResume,
)
from hearth.net.voice.sockets import VoiceSocket

logger = logging.getLogger(__name__)

_encode = msgspec.json.Encoder().encode

HandshakeStep = VoiceIdentify | VoiceResume | SelectProtocol
VoiceUpdate = Speaking | VideoUpdate | MediaSinkWants | P2pSignal | MediaData | DaveMessage


class VoiceConnection(VoiceSocket):
    """One client's socket after the WebSocket upgrade."""

    def __init__(
        self,
        gateway: VoiceGateway,
        transport: asyncio.Transport,
        client: VoiceClientInfo,
        on_close: Callable[[], None] = lambda: None,
    ) -> None:
        self.gateway = gateway
        self.client = client
        self.on_close = on_close
        self.participant: Participant | None = None
        self._lane: Lane = "audio"
        """The media that it can carry. The audio lane also has all signaling."""
        gateway.connections.add(self)
        super().__init__(transport, gateway.runtime.clock, gateway.scale)
        if gateway.closing:
            self.close(protocol.GOING_AWAY)

    # Transport callbacks

    def on_message(self, message: WebSocketMessage) -> None:
        """Handle one complete message."""
        self._handle_output(self.parse(message))

    def connection_lost(self, exc: Exception | None) -> None:
        """Release the participant, so that the client can resume."""
        self._detach()
        super().connection_lost(exc)
        self.gateway.connections.discard(self)
        self.on_close()

    def close(self, code: int) -> None:
        """Close the socket. The client can resume if its participant still exists."""
        if not self.transport.is_closing():
            self._detach()
            super().close(code)

    def request_reconnect(self) -> None:
        """Let the client reconnect. Bots get a new token, because discord.py cannot resume."""
        if self.participant is None or self.participant.is_browser:
            self.close(protocol.GOING_AWAY)
        else:
            self.gateway.reconnect(self.participant)

    def on_close_frame(self, code: int) -> None:
        """Handle the client's close code. After 1000, 1001 and 4014 it cannot resume."""
        participant = self.participant
        self._detach()
        if (
            participant is not None
            and self._lane == "audio"
            and participant.connection is None
            and code in (1000, 1001, 4014)
        ):
            self.gateway.hang_up(participant)
        super().on_close_frame(code)

    def _detach(self) -> None:
        participant, self.participant = self.participant, None
        if participant is not None:
            self.gateway.detach(participant, self)

    def _handle_output(self, output: VoiceAction | None) -> None:
        if output is None:
            return
        participant = self.participant
        if isinstance(output, VoiceHeartbeat):
            if participant is not None and output.seq_ack is not None:
                participant.replay.acknowledge(output.seq_ack)
            self.acknowledge(output)
        elif isinstance(output, CloseVoice):
            self.close(output.code)
        elif isinstance(output, OpenVideoLane):
            self._open_video_lane(output)
        elif self._lane == "video" and not isinstance(output, MediaData):
            self.close(protocol.UNKNOWN_OPCODE)
        elif isinstance(output, HandshakeStep) or self._queue is not None:
            # A slow link delivers messages in bursts. None may overtake the handshake.
            self.enqueue(output, self.gateway.runtime.tasks)
        else:
            self._update(output)

    def _update(self, output: VoiceUpdate) -> None:
        participant = self.participant
        if participant is None:
            self.close(protocol.NOT_AUTHENTICATED)
        elif isinstance(output, MediaData):
            self._receive_media(participant, output.data)
        elif isinstance(output, DaveMessage):
            self._receive_dave(participant, output)
        elif isinstance(output, Speaking):
            self.gateway.set_speaking(participant, int(output.speaking))
        elif isinstance(output, VideoUpdate):
            self.gateway.label_streams(
                participant, {stream.mid: stream.type for stream in output.streams if stream.mid}
            )
        elif isinstance(output, P2pSignal):
            self.gateway.p2p.handle_signal(participant, output)
        else:
            participant.peer.set_video_report(output.report)
            participant.peer.set_subscriptions(output.others, output.wanted, output.pixels)

    def _receive_dave(self, participant: Participant, message: DaveMessage) -> None:
        if participant.expected_responses:
            participant.expected_responses -= 1
        elif exceeded := self.protocol.count_message(self._clock.now()):
            self.close(exceeded.code)
            return
        self.gateway.encryption(participant).receive(participant, message)

    # Media over WebSockets

    def _receive_media(self, participant: Participant, data: bytes) -> None:
        if not participant.uses_websocket_media:
            return
        message = parse_media_message(data)
        if message is None:
            self.close(protocol.DECODE_ERROR)
        else:
            participant.peer.receive_media(self._lane, message)

    def _open_video_lane(self, request: OpenVideoLane) -> None:
        participant = self.gateway.authenticate(request)
        if participant is None:
            self.close(protocol.SESSION_INVALID)
            return
        if participant.video_connection is not None:
            participant.video_connection.close(protocol.SESSION_INVALID)
        self._lane, self.participant, participant.video_connection = "video", participant, self
        self.send_control(RESUMED, b"null")
        participant.peer.set_lane_open("video", True)

    def _select_websocket(self, participant: Participant, request: SelectProtocol) -> None:
        if not participant.uses_websocket_media:
            self.gateway.events.broadcast_switch(participant)
        self._describe_session(participant, request, type="websocket")
        participant.peer.select_websocket(request.tracks, self.client.remote_ip)
        if not participant.uses_websocket_media:
            participant.uses_websocket_media = True
            participant.peer.set_lane_open("video", participant.video_connection is not None)

    # Asynchronous handlers

    async def process(self, request: HandshakeStep | VoiceUpdate) -> None:
        """Handle a step of the handshake, or a message that has waited for one."""
        if isinstance(request, VoiceIdentify):
            await self._identify(request)
        elif isinstance(request, VoiceResume):
            self._resume(request)
        elif isinstance(request, SelectProtocol):
            await self._select_protocol(request)
        else:
            self._update(request)

    async def _identify(self, request: VoiceIdentify) -> None:
        try:
            participant = await self.gateway.join(request)
        except EncryptionRequiredError as error:
            self.close(error.close_code)
            return
        if self.transport.is_closing():
            return  # The participant times out like any other that has lost its socket.
        if participant is None:
            self.close(protocol.AUTHENTICATION_FAILED)
            return
        self._attach(participant)
        media = self.gateway.media
        assert media is not None
        try:
            await media.expect_bot(participant.peer, self.client.ip)
        except ValueError:
            self.close(protocol.SESSION_INVALID)
        if self.participant is not participant:
            return
        ip, port = self.gateway.select_address(participant, self.client)
        participant.udp_route = self.client, (ip, port)
        # Bots cannot use relays.
        wall = self.gateway.runtime.wall_ms() / 1000
        relays = self.gateway.turn.servers(request.user_id, wall) if request.video else []
        self.write(
            participant.replay.append(
                READY,
                _encode(
                    {
                        "ssrc": participant.peer.ssrc,
                        "ip": ip,
                        "port": port,
                        "modes": ENCRYPTION_MODES,
                        # discordgo reads the interval here, not in HELLO.
                        "heartbeat_interval": int(protocol.HEARTBEAT_INTERVAL_S * 1000),
                        # Lets browsers detect a hung node.
                        "experiments": ["cluster"] if request.video and self.gateway.node else [],
                        "streams": request.streams[:8] if request.video else [],
                        "ice_servers": relays,
                    }
                ),
            )
        )
        participant.is_ready = True
        self.gateway.encryption(participant).announce(participant)

    def _attach(self, participant: Participant) -> None:
        if participant.connection is not None and participant.connection is not self:
            old, participant.connection = participant.connection, None
            old.close(protocol.SESSION_INVALID)
        self.participant, participant.connection = participant, self
        participant.user_agent = self.client.user_agent

    def _resume(self, request: VoiceResume) -> None:
        if self.transport.is_closing():
            return  # A closed socket would hold the participant forever.
        participant = self.gateway.resume(request)
        if participant is None:
            self.close(protocol.SESSION_INVALID)
            return
        encryption = self.gateway.encryption(participant)
        missed = participant.missed(request.seq_ack) or []
        self._attach(participant)
        if participant.has_new_address(self.client):
            # Libraries keep their UDP socket, whose packets only count from the old address.
            self.gateway.reconnect(participant)
            return
        # discord.js drops binary messages until it has resumed.
        has_binary = any(isinstance(payload, BinaryMessage) for payload in missed)
        if has_binary:
            self.send_control(RESUMED, b"null")
        for payload in missed:
            (self.write_binary if isinstance(payload, BinaryMessage) else self.write)(payload)
        if not has_binary:
            self.send_control(RESUMED, b"null")
        encryption.resume(participant)
        participant.peer.set_lane_open("audio", True)

    async def _select_protocol(self, request: SelectProtocol) -> None:
        participant, media = self.participant, self.gateway.media
        if participant is None or media is None:
            self.close(protocol.NOT_AUTHENTICATED)
        elif request.protocol == "udp" and isinstance(request.data, UdpProtocolData):
            try:
                key = await media.select_mode(participant.peer, request.data.mode)
            except ValueError:
                self.close(protocol.UNKNOWN_MODE)
                return
            if self.gateway.participants.get(participant.session_id) is not participant:
                return
            d = {
                "mode": request.data.mode,
                "secret_key": list(key),
                "audio_codec": "opus",
                "video_codec": "VP8",
                "media_session_id": participant.session_id,
                "dave_protocol_version": self.gateway.encryption(participant).version,
            }
            # Bots ask only once, so a resume must replay the key. Browsers repeat their offer.
            participant.send(SESSION_DESCRIPTION, d)
            self.gateway.introduce(participant)
        elif request.protocol == "webrtc" and (offer := request.data or request.sdp):
            await self._answer_offer(participant, str(offer), request)
        elif request.protocol == "websocket":
            self._select_websocket(participant, request)
        else:
            self.close(protocol.UNKNOWN_PROTOCOL)

    async def _answer_offer(
        self, participant: Participant, offer: str, request: SelectProtocol
    ) -> None:
        if participant.uses_websocket_media:
            self.gateway.events.broadcast_switch(participant)
        participant.uses_websocket_media = False
        try:
            sdp = await participant.peer.offer(offer)
        except ValueError as error:
            logger.info("offer rejected user=%d reason=%s", participant.user_id, error)
            self.close(protocol.BAD_REQUEST)
            return
        if self.participant is participant:
            self._describe_session(participant, request, type="answer", sdp=sdp)

    def _describe_session(
        self, participant: Participant, request: SelectProtocol, **fields: str
    ) -> None:
        """Send opcode 4 to a browser, and introduce it to the room the first time."""
        first, participant.is_browser = not participant.is_browser, True
        d = {
            **fields,
            "rev": request.rev or 1,
            "audio_codec": "opus",
            "video_codec": "VP8",
            "media_session_id": participant.session_id,
            "dave_protocol_version": self.gateway.encryption(participant).version,
        }
        self.send_control(SESSION_DESCRIPTION, _encode(d))
        if first:
            self.gateway.introduce(participant)
