"""Proxies voice gateway sockets from any cluster node to the one that hosts their room.

The accepting node responds until the client names its voice session. It also notifies the client
when the room moves, which a failed node cannot do.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import cast

from hearth.actions.voice.participants import readmit_voice
from hearth.actions.voice.placement import find_voice_node
from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.visibility import VisibilityIndex
from hearth.core.voice.models import VoiceState
from hearth.core.voice.placement import STARTUP_GRACE_S, VoiceNode
from hearth.core.voice.tokens import RECONNECT_GAP_S
from hearth.net.gateway.websocket.frames import (
    BINARY,
    CLOSE,
    TEXT,
    WebSocketMessage,
    close_frame,
    frame_header,
    frame_length,
)
from hearth.net.voice import protocol
from hearth.net.voice.dispatch import call_as_system
from hearth.net.voice.protocol import (
    MAX_UNSENT_BYTES,
    CloseVoice,
    VoiceClientInfo,
    VoiceHeartbeat,
    VoiceIdentify,
    VoiceResume,
)
from hearth.net.voice.sockets import VoiceSocket
from hearth.net.workers.voice_relay import encode_preamble
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

NodeConnector = Callable[[VoiceNode, asyncio.Protocol], Awaitable[object]]
"""Connects a protocol to the voice gateway of a node. Raises OSError."""

ROOM_MOVE_TIMEOUT_S = 10.0
"""How long a socket waits for its room to move after losing the upstream connection."""

RETRY_DELAY_S = 0.25
"""Delay before asking the leader for a room's node again."""


class VoiceProxy:
    """All forwarded sockets of this process."""

    def __init__(self, runtime: Runtime, connect_node: NodeConnector, scale: float) -> None:
        self.runtime = runtime
        self.connect_node = connect_node
        self.scale = scale
        self.sockets: set[ProxiedVoiceSocket] = set()
        self.by_session: dict[str, set[ProxiedVoiceSocket]] = {}
        runtime.receivers.append(self._receive)

    def connect(
        self, transport: asyncio.Transport, client: VoiceClientInfo, on_close: Callable[[], None]
    ) -> asyncio.Protocol:
        """Return the protocol of a new socket."""
        return ProxiedVoiceSocket(self, transport, client, on_close)

    def _receive(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        for entity in commit.save if self.by_session else ():
            if isinstance(entity, VoiceState):
                for sock in self.by_session.get(entity.session_id, ()):
                    if sock.node not in ("", entity.node):
                        sock.dismiss()

    async def close(self) -> None:
        """Make all clients reconnect through other nodes."""
        await asyncio.gather(*(sock.request_reconnect() for sock in self.sockets))


class ProxiedVoiceSocket(VoiceSocket):
    """One client's socket. `on_close` is called when it ends."""

    def __init__(
        self,
        proxy: VoiceProxy,
        transport: asyncio.Transport,
        client: VoiceClientInfo,
        on_close: Callable[[], None],
    ) -> None:
        self._proxy = proxy
        self._runtime = proxy.runtime
        self._on_close = on_close
        self._handshake: VoiceIdentify | VoiceResume | None = None
        self._upstream = _Upstream(transport, encode_preamble(client), self.dismiss)
        self._task: asyncio.Task[None] | None = None
        self._dismissed = False
        self.node = ""
        """The ID of the node with the room, once it is known."""
        proxy.sockets.add(self)
        super().__init__(transport, proxy.runtime.clock, proxy.scale)

    def on_message(self, message: WebSocketMessage) -> None:
        """Handle one complete message."""
        output = self.parse(message)
        if isinstance(output, CloseVoice):
            self.close(output.code)
        elif isinstance(output, VoiceHeartbeat) and self._handshake is None:
            self.acknowledge(output)
        elif output is not None:
            self._upstream.send(BINARY if message.binary else TEXT, message.data)
            if isinstance(output, VoiceIdentify | VoiceResume):
                self._handshake = output
                self._proxy.by_session.setdefault(output.session_id, set()).add(self)
                self._task = self._runtime.tasks.start(self._forward(output), name=self.NAME)

    async def _forward(self, request: VoiceIdentify | VoiceResume) -> None:
        node = await self._find_node(request)
        if node is None:
            new = isinstance(request, VoiceIdentify)
            self.close(protocol.AUTHENTICATION_FAILED if new else protocol.SESSION_INVALID)
            return
        await self._watch_room(request.server_id)
        self.node = node.id
        try:
            await self._proxy.connect_node(node, self._upstream)
        except OSError:
            self._upstream.ended.set()
        await self._upstream.ended.wait()
        await asyncio.sleep(ROOM_MOVE_TIMEOUT_S)
        await self.request_reconnect()

    async def _watch_room(self, aggregate_id: int) -> None:
        """Follow the room's aggregate, whose commits tell when the room moves."""
        with suppress(ApiError):  # The socket then relies on `ROOM_MOVE_TIMEOUT_S`.
            await self._runtime.load_aggregate(aggregate_id)

    async def _find_node(self, request: VoiceIdentify | VoiceResume) -> VoiceNode | None:
        """Return the node that hosts a client's room. A new leader needs a moment to find out."""
        params = {"home_id": request.server_id, "session_id": request.session_id}
        node = await call_as_system(self._runtime, find_voice_node, **params)
        tries = int(STARTUP_GRACE_S / RETRY_DELAY_S)
        while node is None and tries:
            await asyncio.sleep(RETRY_DELAY_S)
            node, tries = (
                await call_as_system(self._runtime, find_voice_node, **params),
                tries - 1,
            )
        return node

    async def request_reconnect(self) -> None:
        """Let the client reconnect. Bots get a new token, because discord.py cannot resume."""
        request = self._handshake
        if self.transport.is_closing() or self._dismissed:
            return
        if isinstance(request, VoiceIdentify) and not request.video and self._upstream.admitted:
            self._task = None  # It must outlive the socket.
            self.dismiss()
            params = {"home_id": request.server_id, "user_id": request.user_id}
            await call_as_system(
                self._runtime, readmit_voice, **params, session_id=request.session_id
            )
        else:
            self.close(protocol.GOING_AWAY)

    def dismiss(self) -> None:
        """Close with code 4014 soon. If a node has stopped, a new token is already on its way."""
        self._dismissed = True
        asyncio.get_running_loop().call_later(RECONNECT_GAP_S, self.close, protocol.DISCONNECTED)

    def on_close_frame(self, code: int) -> None:
        """Forward the client's close code, and acknowledge it immediately."""
        self._upstream.send(CLOSE, close_frame(code)[2:])
        super().on_close_frame(code)

    def connection_lost(self, exc: Exception | None) -> None:
        """Close the upstream connection too."""
        super().connection_lost(exc)
        if self._task is not None:
            self._task.cancel()
        self._upstream.close()
        self._proxy.sockets.discard(self)
        if self._handshake is not None:
            same = self._proxy.by_session[self._handshake.session_id]
            same.discard(self)
            if not same:
                del self._proxy.by_session[self._handshake.session_id]
        self._on_close()


class _Upstream(asyncio.Protocol):
    """The connection to the room's node. `client` gets whole frames only, and no second HELLO."""

    def __init__(self, client: asyncio.Transport, head: bytes, dismiss: Callable[[], None]) -> None:
        self._dismiss = dismiss
        self._client = client
        self._transport: asyncio.Transport | None = None
        self._unsent = head
        self._unread = b""
        self._skipped_hello = False
        self.admitted = False
        """Whether the room's node has accepted the client's token."""
        self.ended = asyncio.Event()

    def send(self, opcode: int, data: bytes) -> None:
        """Send a frame as a client does, with a mask of zeros (RFC 6455 5.3)."""
        head = bytearray(frame_header(opcode, len(data)))
        head[1] |= 0x80
        frame = bytes(head) + bytes(4) + data
        if self._transport is None:
            self._unsent += frame
            if len(self._unsent) > MAX_UNSENT_BYTES:
                self._client.abort()
        else:
            self._write(self._transport, frame)

    def close(self) -> None:
        """Close the connection after flushing the last frame."""
        if self._transport is not None and not self.ended.is_set():
            self._transport.close()

    def _write(self, to: asyncio.Transport, frame: bytes) -> None:
        if not self.ended.is_set() and not to.is_closing():
            to.write(frame)
            if to.get_write_buffer_size() > MAX_UNSENT_BYTES:
                self._client.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._transport.write(self._unsent)
        self._unsent = b""

    def data_received(self, data: bytes) -> None:
        self._unread += data
        while (end := frame_length(self._unread)) <= len(self._unread):
            frame, self._unread = self._unread[:end], self._unread[end:]
            is_close = frame[0] & 0x0F == CLOSE
            if is_close and int.from_bytes(frame[2:4]) == protocol.DISCONNECTED:
                self._dismiss()
                return
            if self._skipped_hello:
                self._write(self._client, frame)
            self._skipped_hello = True
            self.admitted = self.admitted or b'{"op":%d,' % protocol.READY in frame
            if is_close:
                self._client.close()

    def connection_lost(self, exc: Exception | None) -> None:
        self.ended.set()
