"""The sockets of the voice gateway. Each one has a seat after it has identified."""

import asyncio
import logging
from collections.abc import Callable

import msgspec

from hearth.core.ports.voice import MODES
from hearth.net.gateway.frames import Message
from hearth.net.voice import conversation
from hearth.net.voice.conversation import (
    READY,
    RESUMED,
    SESSION_DESCRIPTION,
    Beat,
    Caller,
    Close,
    Identify,
    Output,
    Resume,
    SelectProtocol,
    Speaking,
    UdpChoice,
    Video,
    Wants,
)
from hearth.net.voice.direct_messages import Word
from hearth.net.voice.door import VoiceDoor
from hearth.net.voice.seat import Seat
from hearth.net.voice.sockets import VoiceSocket

logger = logging.getLogger(__name__)

_encode = msgspec.json.Encoder().encode

Work = Identify | Resume | SelectProtocol
Update = Speaking | Video | Wants | Word


class VoiceConnection(VoiceSocket):
    """One client's socket after the WebSocket upgrade."""

    def __init__(
        self,
        door: VoiceDoor,
        transport: asyncio.Transport,
        caller: Caller,
        left: Callable[[], None] = lambda: None,
    ) -> None:
        self.door = door
        self.caller = caller
        self.left = left
        self.seat: Seat | None = None
        door.lines.add(self)
        super().__init__(transport, door.world.clock, door.scale)
        if door.closing:
            self.close(conversation.GOING_AWAY)

    # Events of the transport

    def said(self, message: Message) -> None:
        """Handle one complete message."""
        if not self._dismissed:
            self._act(self.understand(message))

    def connection_lost(self, exc: Exception | None) -> None:
        """Release the seat, so that the client can resume."""
        self._detach()
        super().connection_lost(exc)
        self.door.lines.discard(self)
        self.left()

    def close(self, code: int) -> None:
        """Close the socket. The client can resume its seat, if it still has one."""
        if not self.transport.is_closing():
            self._detach()
            # Work that fails because of the dismissal must not end the call with another code.
            super().close(conversation.DISCONNECTED if self._dismissed else code)

    def dismiss(self) -> None:
        """Leave the seat at once, and close the socket soon."""
        self._detach()
        super().dismiss()

    def goodbye(self, code: int) -> None:
        """Handle the client's close code. After 1000, 1001 and 4014 it cannot resume."""
        seat = self.seat
        self._detach()
        if seat is not None and seat.line is None and code in (1000, 1001, 4014):
            self.door.hang_up(seat)
        super().goodbye(code)

    def _detach(self) -> None:
        seat, self.seat = self.seat, None
        if seat is not None:
            self.door.detach(seat, self)

    def _act(self, output: Output | None) -> None:
        if output is None:
            return
        seat = self.seat
        if isinstance(output, Beat):
            if seat is not None and output.seq_ack is not None:
                seat.sent.acknowledge(output.seq_ack)
            self.acknowledge(output)
        elif isinstance(output, Close):
            self.close(output.code)
        elif isinstance(output, Work) or self._todo is not None:
            # A slow link delivers messages in bursts. None may overtake the handshake.
            self.do(output, self.door.world.tasks)
        else:
            self._update(output)

    def _update(self, output: Update) -> None:
        seat = self.seat
        if seat is None:
            self.close(conversation.NOT_AUTHENTICATED)
        elif isinstance(output, Speaking):
            self.door.speak(seat, int(output.speaking))
        elif isinstance(output, Video):
            self.door.show(seat, {each.mid: each.type for each in output.streams if each.mid})
        elif isinstance(output, Word):
            self.door.direct.say(seat, output)
        else:
            seat.peer.want(output.others, output.wanted, output.pixels)

    # Messages that take time

    async def obey(self, wish: Work | Update) -> None:
        """Handle a step of the handshake, or a message that has waited for one."""
        if self._dismissed:
            return
        if isinstance(wish, Identify):
            await self._identify(wish)
        elif isinstance(wish, Resume):
            self._resume(wish)
        elif isinstance(wish, SelectProtocol):
            await self._select(wish)
        else:
            self._update(wish)

    async def _identify(self, wish: Identify) -> None:
        seat = await self.door.enter(wish)
        if self.transport.is_closing():
            return  # The seat ends like any other that has lost its socket.
        if seat is None:
            self.close(conversation.AUTHENTICATION_FAILED)
            return
        self._occupy(seat)
        media = self.door.media
        assert media is not None
        try:
            await media.expect(seat.peer, self.caller.ip)
        except ValueError:
            self.close(conversation.SESSION_INVALID)
        if self.seat is not seat:
            return
        # Bots cannot use relays.
        wall = self.door.world.wall_ms() / 1000
        relays = self.door.turn.servers(wish.user_id, wall) if wish.video else []
        self.write(
            seat.sent.number(
                READY,
                _encode(
                    {
                        "ssrc": seat.peer.ssrc,
                        "ip": self.caller.media_ip,
                        "port": seat.peer.port,
                        "modes": MODES,
                        # discordgo reads the interval here, not in HELLO.
                        "heartbeat_interval": int(conversation.HEARTBEAT_S * 1000),
                        # Browsers then notice a node that hangs (decision 0120).
                        "experiments": ["cluster"] if wish.video and self.door.node else [],
                        "streams": wish.streams[:8] if wish.video else [],
                        "ice_servers": relays,
                    }
                ),
            )
        )

    def _occupy(self, seat: Seat) -> None:
        if seat.line is not None and seat.line is not self:
            old, seat.line = seat.line, None
            old.close(conversation.SESSION_INVALID)
        self.seat, seat.line = seat, self
        seat.user_agent = self.caller.user_agent

    def _resume(self, wish: Resume) -> None:
        if self.transport.is_closing():
            return  # A closed socket would hold the seat forever.
        seat = self.door.resume(wish)
        if seat is None:
            self.close(conversation.SESSION_INVALID)
            return
        missed = seat.missed(wish.seq_ack) or []
        self._occupy(seat)
        for each in missed:
            self.write(each)
        self.say(RESUMED, b"null")

    async def _select(self, wish: SelectProtocol) -> None:
        seat, media = self.seat, self.door.media
        if seat is None or media is None:
            self.close(conversation.NOT_AUTHENTICATED)
        elif wish.protocol == "udp" and isinstance(wish.data, UdpChoice):
            try:
                key = await media.select(seat.peer, wish.data.mode)
            except ValueError:
                self.close(conversation.UNKNOWN_MODE)
                return
            if self.door.seats.get(seat.session_id) is not seat:
                return
            d = {
                "mode": wish.data.mode,
                "secret_key": list(key),
                "audio_codec": "opus",
                "video_codec": "VP8",
                "media_session_id": seat.session_id,
                "dave_protocol_version": 0,
            }
            # Bots ask only once, so a resume must replay the key. Browsers repeat their offer.
            seat.say(SESSION_DESCRIPTION, d)
            self.door.introduce(seat)
        elif wish.protocol == "webrtc" and (offer := wish.data or wish.sdp):
            await self._answer(seat, str(offer), wish)
        else:
            self.close(conversation.UNKNOWN_PROTOCOL)

    async def _answer(self, seat: Seat, offer: str, wish: SelectProtocol) -> None:
        try:
            sdp = await seat.peer.offer(offer)
        except ValueError as error:
            logger.info("offer rejected user=%d reason=%s", seat.user_id, error)
            self.close(conversation.BAD_REQUEST)
            return
        if self.seat is not seat:
            return
        first, seat.browser = not seat.browser, True
        d = {
            "type": "answer",
            "rev": wish.rev or 1,
            "sdp": sdp,
            "audio_codec": "opus",
            "video_codec": "VP8",
            "media_session_id": seat.session_id,
            "dave_protocol_version": 0,
        }
        self.say(SESSION_DESCRIPTION, _encode(d))
        if first:
            self.door.introduce(seat)
