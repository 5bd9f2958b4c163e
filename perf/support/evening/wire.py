"""HTTP and WebSocket connections with Chromium's headers.

Client libraries hide two things that the benchmark needs: the bytes below TLS, and the kernel's
arrival time, which keeps a busy load generator's delays out of the latency.
"""

import asyncio
import base64
import gzip
import os
import socket
import ssl
import struct
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Self

from websockets.frames import Frame, Opcode

SO_TIMESTAMPNS = 35
TIMESPEC = struct.Struct("ll")
READ_BYTES = 1 << 16

COMMON_HEADERS = {
    "User-Agent": "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) "
    "Chrome/156.0.0.0 Safari/537.36",
    "Accept-Encoding": "gzip, deflate, br, zstd",
    "Accept-Language": "en-US,en;q=0.9",
}
FETCH_HEADERS = COMMON_HEADERS | {
    "Connection": "keep-alive",
    "Accept": "*/*",
    "sec-ch-ua": '"Not:A-Brand";v="8", "Chromium";v="156"',
    "sec-ch-ua-mobile": "?0",
    "sec-ch-ua-platform": '"Linux"',
    "Sec-Fetch-Site": "same-origin",
    "Sec-Fetch-Mode": "cors",
    "Sec-Fetch-Dest": "empty",
}


@dataclass
class Link:
    """One browser's path to a server on loopback. Without a context, it uses no TLS."""

    port: int
    context: ssl.SSLContext | None
    session: ssl.SSLSession | None = None
    received_bytes: int = 0

    @property
    def origin(self) -> str:
        return f"{'https' if self.context else 'http'}://127.0.0.1:{self.port}"


class Connection:
    """An HTTP/1.1 connection that can become a WebSocket."""

    def __init__(self, link: Link) -> None:
        self.is_open = True
        self.arrived_at = 0.0
        """The Unix time at which the kernel received the latest data."""
        self._link = link
        self._loop = asyncio.get_running_loop()
        self._buffer = bytearray()
        self._changed = asyncio.Event()
        self._on_frame: Callable[[int, bytes], None] | None = None
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = link.context and link.context.wrap_bio(
            self._incoming, self._outgoing, server_hostname="127.0.0.1", session=link.session
        )
        self._socket = socket.create_connection(("127.0.0.1", link.port))
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._socket.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self._loop.add_reader(self._socket.fileno(), self._read)

    @classmethod
    async def open(cls, link: Link) -> Self:
        """Connect, resuming the link's TLS session if it has one."""
        connection = cls(link)
        if tls := connection._tls:
            connection._decrypt(tls)
            await connection._wait(lambda: tls.version() is not None)
        return connection

    async def request(
        self, method: str, target: str, headers: dict[str, str], body: bytes = b""
    ) -> tuple[int, dict[str, str], bytes]:
        """Return the response's status, headers and decompressed body."""
        lines = [f"{method} {target} HTTP/1.1", f"Host: 127.0.0.1:{self._link.port}"]
        self._write("\r\n".join([*lines, *map(": ".join, headers.items()), "", ""]).encode() + body)
        await self._wait(lambda: b"\r\n\r\n" in self._buffer)
        first, *lines = self._take(self._buffer.index(b"\r\n\r\n") + 4).decode().splitlines()
        fields = {name.lower(): text for name, _, text in (line.partition(": ") for line in lines)}
        length = int(fields.get("content-length", 0))
        await self._wait(lambda: len(self._buffer) >= length)
        if self._tls and not self._link.session:
            self._link.session = self._tls.session
        body = self._take(length)
        is_gzip = fields.get("content-encoding") == "gzip"
        return int(first.split()[1]), fields, gzip.decompress(body) if is_gzip else body

    async def upgrade(self, target: str, on_frame: Callable[[int, bytes], None]) -> None:
        """Start a WebSocket. A lost connection is reported as a close frame."""
        headers = COMMON_HEADERS | {
            "Connection": "Upgrade",
            "Upgrade": "websocket",
            "Origin": self._link.origin,
            "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": base64.b64encode(os.urandom(16)).decode(),
            "Sec-WebSocket-Extensions": "permessage-deflate; client_max_window_bits",
        }
        status, _, _ = await self.request("GET", target, headers)
        if status != 101:
            raise ConnectionError(f"the gateway responded with {status}")
        self._on_frame = on_frame
        self._parse_frames()

    def send_frame(self, data: bytes, opcode: Opcode = Opcode.TEXT) -> None:
        self._write(Frame(opcode, data).serialize(mask=True))

    def close(self) -> None:
        """Drop the connection without a goodbye, as a phone does that changes networks."""
        if self.is_open:
            self.is_open = False
            self._loop.remove_reader(self._socket.fileno())
            self._socket.close()
            self._changed.set()

    async def _wait(self, condition: Callable[[], bool]) -> None:
        while not condition():
            if not self.is_open:
                raise ConnectionError("the connection has closed")
            self._changed.clear()
            await self._changed.wait()

    def _take(self, size: int) -> bytes:
        data = bytes(self._buffer[:size])
        del self._buffer[:size]
        return data

    def _write(self, data: bytes) -> None:
        if self._tls:
            self._tls.write(data)
            data = self._outgoing.read()
        self._socket.sendall(data)

    def _read(self) -> None:
        try:
            data, stamps, _, _ = self._socket.recvmsg(READ_BYTES, 64, socket.MSG_DONTWAIT)
        except BlockingIOError:
            return
        except ConnectionError:
            data, stamps = b"", ()
        if not data:
            self.close()
            if self._on_frame:
                self._on_frame(Opcode.CLOSE, b"")
            return
        for _, _, stamp in stamps:
            seconds, nanoseconds = TIMESPEC.unpack(stamp)
            self.arrived_at = seconds + nanoseconds / 1e9
        self._link.received_bytes += len(data)
        if self._tls:
            self._incoming.write(data)
            self._decrypt(self._tls)
        else:
            self._buffer += data
        self._changed.set()
        self._parse_frames()

    def _decrypt(self, tls: ssl.SSLObject) -> None:
        with suppress(ssl.SSLWantReadError):
            while data := tls.read(READ_BYTES):
                self._buffer += data
                if not self._incoming.pending:
                    break
        if self._outgoing.pending:  # Reading also drives the handshake.
            self._socket.sendall(self._outgoing.read())

    def _parse_frames(self) -> None:
        buffer = self._buffer
        while self._on_frame and len(buffer) >= 2:
            start = {126: 4, 127: 10}.get(buffer[1], 2)
            end = start + (buffer[1] if start == 2 else int.from_bytes(buffer[2:start]))
            if len(buffer) < end:
                return
            self._on_frame(buffer[0] & 15, self._take(end)[start:])
