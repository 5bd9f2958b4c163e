"""The common part of all sockets of the voice gateway: greeting, heartbeats, limits and closing."""

import asyncio

from hearth.core.ports.clock import Clock
from hearth.net.gateway.framed import Framed
from hearth.net.gateway.frames import Message, close_frame, text_frame
from hearth.net.voice import conversation
from hearth.net.voice.conversation import HEARTBEAT_ACK, HELLO, Beat, Close, Conversation, Output

STALLED_BYTES = 1 << 20
"""Maximum bytes that wait to be sent. With more, the connection is closed."""

DISMISS_S = 0.5
"""Delay of close code 4014. discord.py can miss a new token that arrives together with it."""


class VoiceSocket(Framed):
    """One client's socket after the WebSocket upgrade. `scale` multiplies its rate limit."""

    NAME = "voice"
    UNREADABLE = conversation.DECODE_ERROR
    FAULT = conversation.BAD_REQUEST

    def __init__(self, transport: asyncio.Transport, clock: Clock, scale: float) -> None:
        super().__init__(transport, conversation.SDP_BYTES + conversation.LIMIT_BYTES)
        self._clock = clock
        self._dismissed = False
        self.talk = Conversation(clock.now(), sends=max(1, int(conversation.SENDS * scale)))
        self._wake: asyncio.TimerHandle | None = None
        self.say(HELLO, b'{"v":8,"heartbeat_interval":%d}' % int(conversation.HEARTBEAT_S * 1000))
        self._watch()

    def understand(self, message: Message) -> Output | None:
        """Return what to do about a message, or None for nothing."""
        return self.talk.receive(message.data, self._clock.now(), binary=message.binary)

    def connection_lost(self, exc: Exception | None) -> None:
        """Stop waiting for heartbeats."""
        if self._wake is not None:
            self._wake.cancel()

    def write(self, data: bytes) -> None:
        """Send one text message. Clients that read nothing are disconnected."""
        if not self.transport.is_closing():
            self.transport.write(text_frame(data))
            if self.transport.get_write_buffer_size() > STALLED_BYTES:
                self.transport.abort()

    def say(self, op: int, d: bytes) -> None:
        """Send a message without a number."""
        self.write(b'{"op":%d,"d":%b}' % (op, d))

    def acknowledge(self, beat: Beat) -> None:
        """Answer a heartbeat."""
        self.say(HEARTBEAT_ACK, b'{"t":%d}' % beat.nonce if beat.whole else b"%d" % beat.nonce)

    def close(self, code: int) -> None:
        """Close the socket with a code."""
        if not self.transport.is_closing():
            self.transport.write(close_frame(code, conversation.REASONS.get(code, "")))
            self.transport.close()

    def dismiss(self) -> None:
        """Close with code 4014 soon. Clients with a new token close the socket themselves."""
        self._dismissed = True
        asyncio.get_running_loop().call_later(DISMISS_S, self.close, conversation.DISCONNECTED)

    def goodbye(self, code: int) -> None:
        """Answer the client's close frame."""
        self.transport.write(close_frame(code))
        self.transport.close()

    def _watch(self) -> None:
        """Close the connection if its heartbeats have stopped."""
        now = self._clock.now()
        if isinstance(due := self.talk.tick(now), Close):
            self.close(due.code)
        if not self.transport.is_closing():
            wait_s = max(0.1, self.talk.wake_at() - now)
            self._wake = asyncio.get_running_loop().call_later(wait_s, self._watch)
