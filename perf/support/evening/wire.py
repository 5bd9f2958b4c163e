"""HTTP and WebSocket connections with Chromium's headers.

Client libraries hide two things that the benchmark needs: the bytes below TLS, and the kernel's
arrival time, which keeps a busy load generator's delays out of the latency. TLS comes from
pyOpenSSL, whose handshakes cost the generator half as much as those of the `ssl` module.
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
from functools import cache
from typing import Self

from cryptography.hazmat.primitives.asymmetric import ec
from OpenSSL import SSL
from websockets.frames import Frame, Opcode

from perf.support.evening.lanes import get_lane

SO_TIMESTAMPNS, IP_BIND_ADDRESS_NO_PORT = 35, 24
TIMESPEC = struct.Struct("ll")
READ_BUFFER = memoryview(bytearray(1 << 16))
RECORD_BYTES = 1 << 14
SHUT_DOWN = 3
"""SSL_SENT_SHUTDOWN and SSL_RECEIVED_SHUTDOWN."""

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
    address: str = "127.0.0.1"
    """The browser's own. With one address for all, the kernel would search long for free ports."""
    session: SSL.Session | None = None
    received_bytes: int = 0
    refusals: int = 0

    @property
    def origin(self) -> str:
        return f"{'https' if self.context else 'http'}://127.0.0.1:{self.port}"


@cache
def _tls_context() -> SSL.Context:
    """Return a context that checks no certificate. That would only cost the generator time."""
    context = SSL.Context(SSL.TLS_CLIENT_METHOD)
    # Browsers offer X25519, which pyOpenSSL can't select. The default may cost the server far more.
    context.set_tmp_ecdh(ec.SECP256R1())
    return context


class Connection:
    """An HTTP/1.1 connection that can become a WebSocket. It never blocks the event loop."""

    def __init__(self, link: Link, *, is_websocket: bool = False, lane: str = "requests") -> None:
        """Start to connect. Raise ConnectionRefusedError if nothing listens."""
        self.is_open = True
        self.arrived_at = 0.0
        """The Unix time at which the kernel received the latest data."""
        self._link = link
        self._loop = asyncio.get_running_loop()
        self._buffer, self._unsent = bytearray(), b""
        self._changed = asyncio.Event()
        self._on_frame: Callable[[int, bytes], None] | None = None
        self._tls: SSL.Connection | None = None
        self._is_shaking_hands = self._needs_session = link.context is not None
        self._socket = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        self._socket.setsockopt(socket.IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1)
        self._socket.bind((link.address, 0))
        self._socket.connect_ex(("127.0.0.1", link.port))
        # On loopback, a refusal is immediate.
        if error := self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            self._socket.close()
            link.refusals += 1
            raise OSError(error, os.strerror(error))
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._socket.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self._lane = get_lane(self._loop, lane)
        self._lane.add_reader(self._socket.fileno(), self._read)
        if link.context:
            self._tls = SSL.Connection(_tls_context(), None)
            self._tls.set_alpn_protos([b"http/1.1"] if is_websocket else [b"h2", b"http/1.1"])
            self._tls.set_connect_state()
            if link.session:
                self._tls.set_session(link.session)
            self._shake_hands(self._tls)

    @classmethod
    async def open(cls, link: Link) -> Self:
        """Connect, resuming the link's TLS session if it has one."""
        connection = cls(link)
        await connection.wait_for_handshake()
        return connection

    async def wait_for_handshake(self) -> None:
        await self._wait(lambda: not self._is_shaking_hands)

    async def request(
        self, method: str, target: str, headers: dict[str, str], body: bytes = b""
    ) -> tuple[int, dict[str, str], bytes]:
        """Return the response's status, headers and decompressed body."""
        await self.wait_for_handshake()
        lines = [f"{method} {target} HTTP/1.1", f"Host: 127.0.0.1:{self._link.port}"]
        self._write("\r\n".join([*lines, *map(": ".join, headers.items()), "", ""]).encode() + body)
        await self._wait(lambda: b"\r\n\r\n" in self._buffer)
        first, *lines = self._take(self._buffer.index(b"\r\n\r\n") + 4).decode().splitlines()
        fields = {name.lower(): text for name, _, text in (line.partition(": ") for line in lines)}
        length = 0 if method == "HEAD" else int(fields.get("content-length", 0))
        await self._wait(lambda: len(self._buffer) >= length)
        if self._tls and self._needs_session:  # The server's ticket has arrived by now.
            self._link.session, self._needs_session = self._tls.get_session(), False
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
        if not self.is_open:
            raise ConnectionError("the connection has closed")
        self._on_frame = on_frame
        self._parse_frames()

    def change_lane(self, name: str) -> None:
        if self.is_open and (lane := get_lane(self._loop, name)) is not self._lane:
            self._lane.remove_reader(self._socket.fileno())
            lane.add_reader(self._socket.fileno(), self._read)
            self._lane = lane

    def send_frame(self, data: bytes, opcode: Opcode = Opcode.TEXT) -> None:
        self._write(Frame(opcode, data).serialize(mask=True))

    def close(self) -> None:
        """Drop the connection without a goodbye, as a phone does that changes networks."""
        if self.is_open:
            self.is_open = False
            self._lane.remove_reader(self._socket.fileno())
            if self._unsent:
                self._loop.remove_writer(self._socket.fileno())
            self._socket.close()
            if self._tls:  # Otherwise OpenSSL would invalidate the session.
                self._tls.set_shutdown(SHUT_DOWN)
            self._tls = self._on_frame = None
            self._changed.set()

    async def _wait(self, condition: Callable[[], bool]) -> None:
        while not condition():
            if not self.is_open:
                raise ConnectionError("the connection has closed")
            self._changed.clear()
            try:
                await self._changed.wait()
            except asyncio.CancelledError:
                self.close()
                raise

    def _take(self, size: int) -> bytes:
        data = bytes(self._buffer[:size])
        del self._buffer[:size]
        return data

    def _write(self, data: bytes) -> None:
        if self._tls:
            self._tls.sendall(data)
            data = self._tls.bio_read(len(data) + RECORD_BYTES)
        self._send(data)

    def _send(self, data: bytes) -> None:
        if self._unsent:
            self._unsent += data
        elif self.is_open and (rest := self._try_send(data)):
            self._unsent = rest
            self._loop.add_writer(self._socket.fileno(), self._flush)

    def _flush(self) -> None:
        self._unsent = self._try_send(self._unsent)
        if not self._unsent:
            self._loop.remove_writer(self._socket.fileno())

    def _try_send(self, data: bytes) -> bytes:
        """Return what the kernel didn't take."""
        try:
            return data[self._socket.send(data) :]
        except BlockingIOError:
            return data
        except ConnectionError as error:  # `_read` reports the loss.
            self._link.refusals += isinstance(error, ConnectionRefusedError)
            return b""

    def _read(self) -> None:
        try:
            size, stamps, _, _ = self._socket.recvmsg_into([READ_BUFFER], 64)
            data = bytes(READ_BUFFER[:size])
        except BlockingIOError:
            return
        except OSError as error:
            self._link.refusals += isinstance(error, ConnectionRefusedError)
            data, stamps = b"", ()
        if not data:
            self._lose()
            return
        for _, _, stamp in stamps:
            seconds, nanoseconds = TIMESPEC.unpack(stamp)
            self.arrived_at = seconds + nanoseconds / 1e9
        self._link.received_bytes += len(data)
        if self._tls:
            self._tls.bio_write(data)
            try:
                self._decrypt(self._tls)
            except SSL.Error:
                self._lose()
        else:
            self._buffer += data
        self._changed.set()
        self._parse_frames()

    def _lose(self) -> None:
        on_frame = self._on_frame
        self.close()
        if on_frame:
            on_frame(Opcode.CLOSE, b"")

    def _shake_hands(self, tls: SSL.Connection) -> None:
        with suppress(SSL.WantReadError):
            tls.do_handshake()
            self._is_shaking_hands = False
        with suppress(SSL.WantReadError):
            self._send(tls.bio_read(RECORD_BYTES))

    def _decrypt(self, tls: SSL.Connection) -> None:
        if self._is_shaking_hands:
            return self._shake_hands(tls)
        try:
            while True:
                self._buffer += tls.recv(RECORD_BYTES)
        except (SSL.WantReadError, SSL.ZeroReturnError):
            return None

    def _parse_frames(self) -> None:
        buffer = self._buffer
        while self._on_frame and len(buffer) >= 2:
            start = {126: 4, 127: 10}.get(buffer[1], 2)
            end = start + (buffer[1] if start == 2 else int.from_bytes(buffer[2:start]))
            if len(buffer) < end:
                return
            self._on_frame(buffer[0] & 15, self._take(end)[start:])
