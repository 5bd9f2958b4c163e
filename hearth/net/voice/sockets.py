"""Base class for voice gateway sockets: HELLO, heartbeats, limits and closing."""

import asyncio

from hearth.core.ports.clock import Clock
from hearth.core.voice.media_messages import HEADER, MAX_FRAME_BYTES
from hearth.net.gateway.websocket.connection import WebSocketConnection
from hearth.net.gateway.websocket.frames import (
    WebSocketMessage,
    binary_frame,
    close_frame,
    text_frame,
)
from hearth.net.voice import protocol
from hearth.net.voice.dave.messages import MAX_HANDSHAKE_BYTES
from hearth.net.voice.protocol import (
    HEARTBEAT_ACK,
    HELLO,
    MAX_UNSENT_BYTES,
    CloseVoice,
    OpenVideoLane,
    VoiceAction,
    VoiceHeartbeat,
    VoiceProtocol,
)


class VoiceSocket(WebSocketConnection):
    """One client's socket after the WebSocket upgrade. `scale` multiplies its rate limit."""

    NAME = "voice"
    DECODE_ERROR_CODE = protocol.DECODE_ERROR
    INTERNAL_ERROR_CODE = protocol.BAD_REQUEST

    def __init__(self, transport: asyncio.Transport, clock: Clock, scale: float) -> None:
        super().__init__(transport, protocol.MAX_SDP_BYTES + protocol.MAX_MESSAGE_BYTES)
        self._clock = clock
        self.protocol = VoiceProtocol(
            clock.now(), rate_limit=max(1, int(protocol.RATE_LIMIT * scale))
        )
        self._timer: asyncio.TimerHandle | None = None
        self.send_control(
            HELLO, b'{"v":8,"heartbeat_interval":%d}' % int(protocol.HEARTBEAT_INTERVAL_S * 1000)
        )
        self._check_heartbeat()

    def parse(self, message: WebSocketMessage) -> VoiceAction | None:
        """Return the action for a message, if any."""
        action = self.protocol.receive(message.data, self._clock.now(), binary=message.binary)
        if isinstance(action, OpenVideoLane):
            self.reader.limit_bytes = HEADER.size + MAX_FRAME_BYTES
        elif self.protocol.accepts_dave:
            self.reader.limit_bytes = MAX_HANDSHAKE_BYTES
        return action

    def connection_lost(self, exc: Exception | None) -> None:
        """Stop waiting for heartbeats."""
        if self._timer is not None:
            self._timer.cancel()

    def write(self, data: bytes) -> None:
        """Send one text message."""
        self._write_frame(text_frame(data))

    def write_binary(self, data: bytes) -> None:
        """Send one binary message."""
        self._write_frame(binary_frame(data))

    def _write_frame(self, frame: bytes) -> None:
        """Send a frame. Clients that stop reading are disconnected."""
        if not self.transport.is_closing():
            self.transport.write(frame)
            if self.transport.get_write_buffer_size() > MAX_UNSENT_BYTES:
                self.transport.abort()

    def send_control(self, op: int, d: bytes) -> None:
        """Send a message without a sequence number."""
        self.write(b'{"op":%d,"d":%b}' % (op, d))

    def acknowledge(self, heartbeat: VoiceHeartbeat) -> None:
        """Acknowledge a heartbeat."""
        self.send_control(
            HEARTBEAT_ACK,
            b'{"t":%d}' % heartbeat.nonce if heartbeat.is_object else b"%d" % heartbeat.nonce,
        )

    def close(self, code: int) -> None:
        """Close the socket with a code."""
        if not self.transport.is_closing():
            self.transport.write(close_frame(code, protocol.CLOSE_REASONS.get(code, "")))
            self.transport.close()

    def on_close_frame(self, code: int) -> None:
        """Acknowledge the client's close frame."""
        self.transport.write(close_frame(code))
        self.transport.close()

    def _check_heartbeat(self) -> None:
        """Close the connection if its heartbeats have stopped."""
        now = self._clock.now()
        if isinstance(due := self.protocol.tick(now), CloseVoice):
            self.close(due.code)
        if not self.transport.is_closing():
            wait_s = max(0.1, self.protocol.wake_at() - now)
            self._timer = asyncio.get_running_loop().call_later(wait_s, self._check_heartbeat)
