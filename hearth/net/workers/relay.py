"""Carries voice connections from any worker to the process that has the media server.

A relayed connection begins with its length and a `Caller`. Then it is the client's WebSocket after
the handshake.
"""

import asyncio
import os
import socket
from collections.abc import Callable
from pathlib import Path
from typing import cast

import msgspec

from hearth.net.gateway.frames import CLOSE, close_frame, frame_bytes
from hearth.net.voice.conversation import DISCONNECTED, REASONS, Caller

LENGTH_BYTES = 4
HIGH_WATER_BYTES = 1 << 20


VOICE_SOCKET = "voice.sock"
"""Name of the socket in the data directory that accepts relayed connections."""

VOICE_SERVICE = "voice"
"""Name of the service by which other nodes reach that socket."""


def head_of(caller: Caller) -> bytes:
    """Return the first bytes of a relayed connection."""
    head = msgspec.msgpack.encode(caller)
    return len(head).to_bytes(LENGTH_BYTES) + head


class Relay(asyncio.Protocol):
    """The client's side of a relayed connection, in the worker that accepted it.

    `head` is sent first. `left` is called when the connection ends.
    """

    def __init__(
        self, transport: asyncio.Transport, path: Path, head: bytes, left: Callable[[], None]
    ) -> None:
        self._client = transport
        self._left = left
        self._owner: asyncio.Transport | None = None
        transport.pause_reading()
        self._first = head
        self._task = asyncio.get_running_loop().create_task(self._connect(path), name="relay")

    async def _connect(self, path: Path) -> None:
        loop = asyncio.get_running_loop()
        try:
            await loop.create_unix_connection(lambda: _Back(self), str(path))
        except OSError:
            self._client.abort()

    def joined(self, owner: asyncio.Transport) -> None:
        """Begin to carry data."""
        self._owner = owner
        owner.write(self._first)
        if self._client.is_closing():
            owner.close()
        else:
            self._client.resume_reading()

    def back(self, data: bytes) -> None:
        """Send the owner's data to the client."""
        if self._client.is_closing():
            return
        self._client.write(data)
        if self._client.get_write_buffer_size() > HIGH_WATER_BYTES:
            self._client.abort()

    def ended(self) -> None:
        """Close the client's connection after the owner's."""
        self._client.close()

    def data_received(self, data: bytes) -> None:
        """Send the client's data to the owner."""
        if self._owner is None:
            self._first += data
        elif not self._owner.is_closing():
            self._owner.write(data)

    def connection_lost(self, exc: Exception | None) -> None:
        """End the owner's connection after the client's."""
        self._left()
        if self._owner is not None:
            self._owner.close()


class OwnerRelay(Relay):
    """A relay to the owner of one machine. It sends close code 4014 if the owner crashes.

    Clients then wait for a new token. Without a code, discord.py leaves the call.
    """

    _unread = b""
    _has_code = False

    def back(self, data: bytes) -> None:
        """Send whole frames only, so that a close frame can follow at any time."""
        self._unread += data
        while (end := frame_bytes(self._unread)) <= len(self._unread):
            frame, self._unread = self._unread[:end], self._unread[end:]
            self._has_code |= frame[0] & 0x0F == CLOSE
            super().back(frame)

    def ended(self) -> None:
        """Close the client's connection with a code."""
        if not self._has_code:
            super().back(close_frame(DISCONNECTED, REASONS[DISCONNECTED]))
        super().ended()


class Bridge(asyncio.Protocol):
    """Carries a connection that another node relays to the socket at `path`."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Connect to the socket."""
        self._relay = Relay(cast(asyncio.Transport, transport), self._path, b"", lambda: None)

    def data_received(self, data: bytes) -> None:
        """Pass data on."""
        self._relay.data_received(data)

    def connection_lost(self, exc: Exception | None) -> None:
        """End the other connection too."""
        self._relay.connection_lost(exc)


class _Back(asyncio.Protocol):
    """The owner's side of a relayed connection, in the worker that accepted it."""

    def __init__(self, relay: Relay) -> None:
        self._relay = relay

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._relay.joined(cast(asyncio.Transport, transport))

    def data_received(self, data: bytes) -> None:
        self._relay.back(data)

    def connection_lost(self, exc: Exception | None) -> None:
        self._relay.ended()


Accept = Callable[[asyncio.Transport, Caller], asyncio.Protocol]
"""Returns the protocol of a relayed connection."""


class _Arriving(asyncio.Protocol):
    """A relayed connection in the owner, until its caller is known."""

    def __init__(self, accept: Accept) -> None:
        self._accept = accept
        self._transport: asyncio.Transport | None = None
        self._data = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self._data += data
        end = LENGTH_BYTES + int.from_bytes(self._data[:LENGTH_BYTES])
        if len(self._data) < max(end, LENGTH_BYTES) or self._transport is None:
            return
        caller = msgspec.msgpack.decode(self._data[LENGTH_BYTES:end], type=Caller)
        protocol = self._accept(self._transport, caller)
        self._transport.set_protocol(protocol)
        if len(self._data) > end:
            protocol.data_received(self._data[end:])


def private_socket(path: Path, kind: socket.SocketKind) -> socket.socket:
    """Return a Unix socket that only the server's user can open.

    The caller has locked the data directory, so an old socket there is unused.
    """
    path.unlink(missing_ok=True)
    listener = socket.socket(socket.AF_UNIX, kind)
    old = os.umask(0o177)
    try:
        listener.bind(str(path))
    finally:
        os.umask(old)
    return listener


def remove(path: Path) -> None:
    """Remove the file of a socket that is closed."""
    path.unlink(missing_ok=True)


async def listen(path: Path, make: Callable[[], asyncio.Protocol]) -> asyncio.Server:
    """Listen for other workers at `path`."""
    listener = private_socket(path, socket.SOCK_STREAM)
    return await asyncio.get_running_loop().create_unix_server(make, sock=listener)


async def accept_relayed(path: Path, accept: Accept) -> asyncio.Server:
    """Accept relayed connections at `path`."""
    return await listen(path, lambda: _Arriving(accept))
