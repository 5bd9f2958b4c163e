"""Forwards sockets of the voice gateway from any node of a cluster to the node with their room.

The accepting node answers until the client names its voice session. It also tells the client when
the room has moved, which a node that has failed cannot do.
"""

import asyncio
from collections.abc import Awaitable, Callable
from typing import cast

from hearth.core.commits import Commit
from hearth.core.models.voice import VoiceState
from hearth.core.visibility import Views
from hearth.core.voice_nodes import FIRST_S, VoiceNode
from hearth.net.gateway.frames import CLOSE, TEXT, Message, close_frame, frame_bytes, frame_header
from hearth.net.voice import conversation
from hearth.net.voice.asking import ask
from hearth.net.voice.conversation import Beat, Caller, Close, Identify, Resume
from hearth.net.voice.sockets import STALLED_BYTES, VoiceSocket
from hearth.net.workers.relay import head_of
from hearth.world.home import Home
from hearth.world.world import World

Reach = Callable[[VoiceNode, asyncio.Protocol], Awaitable[object]]
"""Connects a protocol to the voice gateway of a node. Raises OSError."""

MOVE_S = 10.0
"""Time for which a socket waits for its room to move, after the link to its node has ended."""

RETRY_S = 0.25
"""Pause before the owner is asked again for the node of a room."""


class Forwarding:
    """All forwarded sockets of this process."""

    def __init__(self, world: World, reach: Reach, scale: float) -> None:
        self.world = world
        self.reach = reach
        self.scale = scale
        self.sockets: set[Forwarded] = set()
        self.of_session: dict[str, set[Forwarded]] = {}
        world.receivers.append(self._receive)

    def connect(
        self, transport: asyncio.Transport, caller: Caller, left: Callable[[], None]
    ) -> asyncio.Protocol:
        """Return the protocol of a new socket."""
        return Forwarded(self, transport, caller, left)

    def _receive(self, home: Home | None, before: Views | None, commit: Commit) -> None:
        for noun in commit.save if self.of_session else ():
            if isinstance(noun, VoiceState):
                for each in self.of_session.get(noun.session_id, ()):
                    if each.node not in ("", noun.node):
                        each.dismiss()

    async def close(self) -> None:
        """Send all clients to other nodes."""
        await asyncio.gather(*(each.send_away() for each in self.sockets))


class Forwarded(VoiceSocket):
    """One client's socket. `left` is called when it ends."""

    def __init__(
        self,
        forwarding: Forwarding,
        transport: asyncio.Transport,
        caller: Caller,
        left: Callable[[], None],
    ) -> None:
        self._forwarding = forwarding
        self._world = forwarding.world
        self._left = left
        self._wish: Identify | Resume | None = None
        self._link = _Link(transport, head_of(caller), self.dismiss)
        self._task: asyncio.Task[None] | None = None
        self.node = ""
        """The ID of the node with the room, once it is known."""
        forwarding.sockets.add(self)
        super().__init__(transport, forwarding.world.clock, forwarding.scale)

    def said(self, message: Message) -> None:
        """Handle one complete message."""
        output = self.understand(message)
        if isinstance(output, Close):
            self.close(output.code)
        elif isinstance(output, Beat) and self._wish is None:
            self.acknowledge(output)
        elif output is not None:
            self._link.send(TEXT, message.data)
            if isinstance(output, Identify | Resume):
                self._wish = output
                self._forwarding.of_session.setdefault(output.session_id, set()).add(self)
                self._task = self._world.tasks.start(self._forward(output), name=self.NAME)

    async def _forward(self, wish: Identify | Resume) -> None:
        node = await self._find(wish)
        if node is None:
            new = isinstance(wish, Identify)
            self.close(conversation.AUTHENTICATION_FAILED if new else conversation.SESSION_INVALID)
            return
        self.node = node.id
        try:
            await self._forwarding.reach(node, self._link)
        except OSError:
            self._link.ended.set()
        await self._link.ended.wait()
        await asyncio.sleep(MOVE_S)
        await self.send_away()

    async def _find(self, wish: Identify | Resume) -> VoiceNode | None:
        """Return the node with a client's room. A new owner needs a moment to learn it."""
        at = {"home_id": wish.server_id, "session_id": wish.session_id}
        node = await ask(self._world, "find_voice_node", **at)
        tries = int(FIRST_S / RETRY_S) if isinstance(wish, Resume) else 0
        while node is None and tries:
            await asyncio.sleep(RETRY_S)
            node, tries = await ask(self._world, "find_voice_node", **at), tries - 1
        return node

    async def send_away(self) -> None:
        """Let the client connect again. Bots get a new token, because discord.py cannot resume."""
        wish = self._wish
        if self.transport.is_closing() or self._dismissed:
            return
        if isinstance(wish, Identify) and not wish.video and self._link.admitted:
            self._task = None  # It must outlive the socket.
            self.dismiss()
            at = {"home_id": wish.server_id, "user_id": wish.user_id}
            await ask(self._world, "readmit_voice", **at, session_id=wish.session_id)
        else:
            self.close(conversation.GOING_AWAY)

    def goodbye(self, code: int) -> None:
        """Pass the client's close code on, and answer at once."""
        self._link.send(CLOSE, close_frame(code)[2:])
        super().goodbye(code)

    def connection_lost(self, exc: Exception | None) -> None:
        """End the link too."""
        super().connection_lost(exc)
        if self._task is not None:
            self._task.cancel()
        self._link.close()
        self._forwarding.sockets.discard(self)
        if self._wish is not None:
            same = self._forwarding.of_session[self._wish.session_id]
            same.discard(self)
            if not same:
                del self._forwarding.of_session[self._wish.session_id]
        self._left()


class _Link(asyncio.Protocol):
    """The connection to the room's node. `client` gets whole frames only, and no second HELLO."""

    def __init__(self, client: asyncio.Transport, head: bytes, dismiss: Callable[[], None]) -> None:
        self._dismiss = dismiss
        self._client = client
        self._transport: asyncio.Transport | None = None
        self._unsent = head
        self._unread = b""
        self._greeted = False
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
            if len(self._unsent) > STALLED_BYTES:
                self._client.abort()
        else:
            self._write(self._transport, frame)

    def close(self) -> None:
        """End the link after the last frame."""
        if self._transport is not None and not self.ended.is_set():
            self._transport.close()

    def _write(self, to: asyncio.Transport, frame: bytes) -> None:
        if not self.ended.is_set() and not to.is_closing():
            to.write(frame)
            if to.get_write_buffer_size() > STALLED_BYTES:
                self._client.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._transport.write(self._unsent)
        self._unsent = b""

    def data_received(self, data: bytes) -> None:
        self._unread += data
        while (end := frame_bytes(self._unread)) <= len(self._unread):
            frame, self._unread = self._unread[:end], self._unread[end:]
            is_close = frame[0] & 0x0F == CLOSE
            if is_close and int.from_bytes(frame[2:4]) == conversation.DISCONNECTED:
                self._dismiss()
                return
            if self._greeted:
                self._write(self._client, frame)
            self._greeted = True
            self.admitted = self.admitted or b'{"op":%d,' % conversation.READY in frame
            if is_close:
                self._client.close()

    def connection_lost(self, exc: Exception | None) -> None:
        self.ended.set()
