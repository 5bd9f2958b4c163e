"""Gateway connections of the web client, cheap enough for 100,000 on the server's own cores.

Unlike the pages of `evening`, they send no requests, and a hidden one reads only sequence numbers.
"""

import heapq
import os
import random
import re
import resource
import select
import socket
import ssl
import time
import zlib
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager, suppress
from ctypes import Structure, c_double, c_long
from dataclasses import dataclass
from itertools import count
from multiprocessing import get_context
from multiprocessing.sharedctypes import RawValue
from typing import Any

import msgspec
from websockets.frames import Frame, Opcode

GATEWAY = "/gateway?v=10&encoding=json&compress=deflate-dictionary&spread=1"
RECONNECT_DELAY_S = 0.25
CONCURRENT_LOGINS = 128
MAX_DELAYS = 100_000
POLL_INTERVAL_S = 0.04
"""Hidden pages read in batches. Otherwise each frame would interrupt the server."""

_UPGRADE = (
    f"GET {GATEWAY} HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\n"
    "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
    "Sec-WebSocket-Key: AAECAwQFBgcICQoLDA0ODw==\r\n\r\n"
).encode()
_SESSION_ID = re.compile(rb'"session_id":"(\w+)"')


@dataclass(frozen=True)
class Visitor:
    """A person's token, and what their page sends once it has a session."""

    token: str
    commands: Sequence[tuple[int, object]]
    channel: int = 0
    """The channel that they watch, if any. Its messages have their send time as the nonce."""


class Tally(Structure):
    """The counts of one process, in memory that its parent shares."""

    connected: int
    resumes: int
    lost_sessions: int
    gaps: int
    deliveries: int
    delays_s: Any
    _fields_ = (
        *((name, c_long) for name in ("connected", "resumes", "lost_sessions", "gaps")),
        ("deliveries", c_long),
        ("delays_s", c_double * MAX_DELAYS),
    )


class _Browser:
    """The event loop of one process's pages."""

    def __init__(self, number: int, port: int, context: ssl.SSLContext, tally: Tally) -> None:
        self.number, self.port, self.context, self.tally = number, port, context, tally
        self.dictionary = b""
        self.poller, self.pages = select.epoll(), dict[int, "_Page"]()
        self._timers: list[tuple[float, int, Callable[[], None]]] = []
        self._order = count()

    def call_later(self, delay_s: float, callback: Callable[[], None]) -> None:
        heapq.heappush(self._timers, (time.monotonic() + delay_s, next(self._order), callback))

    def run(self, visitors: Sequence[Visitor]) -> None:
        max_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))
        opened, parent = 0, os.getppid()
        while os.getppid() == parent:
            while opened < min(len(visitors), self.tally.connected + CONCURRENT_LOGINS):
                _Page(self, visitors[opened]).connect()
                opened += 1
            if is_hidden := not visitors[0].channel:
                time.sleep(POLL_INTERVAL_S)
            for descriptor, _ in self.poller.poll(0 if is_hidden else 0.1, len(visitors)):
                self.pages[descriptor].read()
            while self._timers and self._timers[0][0] <= time.monotonic():
                heapq.heappop(self._timers)[2]()


class _Page:
    def __init__(self, browser: _Browser, visitor: Visitor) -> None:
        self._browser, self._visitor, self._tally = browser, visitor, browser.tally
        self._session_id, self._sequence, self._heartbeat_s = "", 0, 0.0
        self._ticket: ssl.SSLSession | None = None
        self._is_ready = False

    def connect(self) -> None:
        browser, plain = self._browser, socket.socket()
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        plain.setsockopt(socket.IPPROTO_IP, socket.IP_BIND_ADDRESS_NO_PORT, 1)
        # Beyond 14,000 connections between two addresses, finding a port takes milliseconds.
        plain.bind((f"127.0.{browser.number}.{random.randint(1, 8)}", 0))
        plain.connect(("127.0.0.1", browser.port))
        plain.setblocking(False)
        self._socket = browser.context.wrap_socket(
            plain, server_hostname="127.0.0.1", do_handshake_on_connect=False, session=self._ticket
        )
        self._buffer = b""
        self._is_secure = self._is_upgraded = self._has_dictionary = False
        browser.pages[self._socket.fileno()] = self
        browser.poller.register(self._socket, select.EPOLLIN)
        self.read()

    def read(self) -> None:
        try:
            if not self._is_secure:
                self._socket.do_handshake()
                self._is_secure = True
                self._socket.send(_UPGRADE)
                return
            while data := self._socket.recv(1 << 14):
                self._buffer += data
                self._parse()
                if self._socket.fileno() < 0:  # The server has asked for a reconnect.
                    return
            raise ConnectionError
        except ssl.SSLWantReadError:
            pass
        except OSError:
            self._reconnect(0)

    def _parse(self) -> None:
        data, start = self._buffer, 0
        if not self._is_upgraded:
            if b"\r\n\r\n" not in data:
                return
            if not data.startswith(b"HTTP/1.1 101"):
                raise ConnectionError
            self._is_upgraded, start = True, data.index(b"\r\n\r\n") + 4
            self._ticket = self._socket.session
        while self._is_upgraded and len(data) >= start + 2:
            size = data[start + 1]
            body = start + (2 if size < 126 else 4 if size == 126 else 10)
            end = body + (size if size < 126 else int.from_bytes(data[start + 2 : body]))
            if len(data) < end:
                break
            self._on_frame(data[start] & 15, data[body:end])
            start = end
        self._buffer = data[start:]

    def _on_frame(self, opcode: int, frame: bytes) -> None:
        if opcode == Opcode.CLOSE:
            raise ConnectionError
        if opcode == Opcode.TEXT:
            self._on_text(frame)
        elif not self._has_dictionary:
            self._has_dictionary = True
            self._browser.dictionary = zlib.decompressobj(-15).decompress(frame)
        else:
            self._count(int(frame[:10]))
            if self._visitor.channel or not self._is_ready:
                inflater = zlib.decompressobj(-15, self._browser.dictionary)
                self._on_event(inflater.decompress(frame[10:]))

    def _on_text(self, text: bytes) -> None:
        payload = msgspec.json.decode(text)
        data: dict[str, Any] = payload["d"] or {}
        match payload["op"]:
            case 0:
                self._count(payload["s"])
                self._on_event(text)
            case 1:
                self._send(1, self._sequence)
            case 7:
                self._reconnect(data.get("spread_ms", 0) / 1000)
            case 9:
                self._tally.lost_sessions += 1
                self._set_ready(False)
                self._session_id, self._sequence = "", 0
                self._introduce()
            case 10:
                if not self._heartbeat_s:
                    self._heartbeat_s = data["heartbeat_interval"] / 1000
                    self._browser.call_later(self._heartbeat_s * random.random(), self._heartbeat)
                self._introduce()
            case _:
                pass

    def _count(self, sequence: int) -> None:
        self._tally.gaps += sequence != self._sequence + 1
        self._sequence = sequence

    def _on_event(self, text: bytes) -> None:
        name, tally = text[:60].partition(b'"t":"')[2].partition(b'"')[0], self._tally
        if name == b"READY" and (match := _SESSION_ID.search(text)):
            self._session_id = match[1].decode()
            self._set_ready(True)
            for op, data in self._visitor.commands:
                self._send(op, data)
        elif name == b"RESUMED":
            tally.resumes += 1
            self._set_ready(True)
        elif name == b"MESSAGE_CREATE" and b'"channel_id":"%d"' % self._visitor.channel in text:
            sent_ns = int(text.partition(b'"nonce":"')[2].partition(b'"')[0])
            tally.delays_s[tally.deliveries] = (time.monotonic_ns() - sent_ns) / 1e9
            tally.deliveries += 1

    def _set_ready(self, is_ready: bool) -> None:
        self._tally.connected += is_ready - self._is_ready
        self._is_ready = is_ready

    def _introduce(self) -> None:
        visitor = self._visitor
        common = {"token": visitor.token, "priority": "visible" if visitor.channel else "hidden"}
        if self._session_id:
            self._send(6, {**common, "session_id": self._session_id, "seq": self._sequence})
        else:
            properties = {"os": "Linux x86_64", "browser": "hearth", "device": ""}
            options = {"cached_parts": (), "confirms": True, "batches_presences": True}
            self._send(2, {**common, "properties": properties, **options})

    def _heartbeat(self) -> None:
        if self._is_upgraded:
            self._send(1, self._sequence if self._is_ready else None)
        self._browser.call_later(self._heartbeat_s, self._heartbeat)

    def _send(self, op: int, data: object) -> None:
        frame = Frame(Opcode.TEXT, msgspec.json.encode({"op": op, "d": data}))
        with suppress(OSError):  # The next read notices a closed connection.
            self._socket.send(frame.serialize(mask=True))

    def _reconnect(self, spread_s: float) -> None:
        self._set_ready(False)
        self._is_upgraded = False
        del self._browser.pages[self._socket.fileno()]
        self._browser.poller.unregister(self._socket)
        self._socket.close()
        share = random.uniform(0, 0.2) if self._visitor.channel else random.uniform(0.2, 1)
        self._browser.call_later(RECONNECT_DELAY_S + share * spread_s, self.connect)


@contextmanager
def open_pages(
    groups: Sequence[Sequence[Visitor]], port: int, context: ssl.SSLContext
) -> Generator[list[Tally]]:
    """Start to log in each group from its own process, and return their counts."""
    tallies = [RawValue(Tally) for _ in groups]
    processes = [
        get_context("fork").Process(
            target=_Browser(1 + number, port, context, tally).run, args=(group,)
        )
        for number, (group, tally) in enumerate(zip(groups, tallies, strict=True))
    ]
    for process in processes:
        process.start()
    try:
        yield tallies
    finally:
        for process in processes:
            process.kill()
            process.join()
