"""A TCP forwarder between a client and the server, over a simulated network."""

import asyncio
import socket
from contextlib import suppress
from typing import Self

from tests.support.link.path import NetworkPath

PIECE_BYTES = 8192
MAX_PIECES_IN_FLIGHT = 256
SILENCE_POLL_S = 0.05

Pieces = asyncio.Queue[tuple[float, bytes]]
"""Data on its way, with the time of its arrival. An empty piece ends the connection."""


class TcpProxy:
    """Listens on a port of its own, and forwards each connection to the server's port."""

    def __init__(self, port: int, host: str = "127.0.0.1", seed: int = 0) -> None:
        self._host = host
        self.far = port
        self.near = 0
        self.accepted = 0
        self.up = NetworkPath(seed)
        self.down = NetworkPath(seed + 1)
        self.source: tuple[str, int] | None = None
        """The address from which new connections reach the server."""
        self._listener: asyncio.Server | None = None
        self._whole = asyncio.Event()
        self._whole.set()
        self._carrying: set[asyncio.Task[None]] = set()
        self._ends: set[asyncio.StreamWriter] = set()

    @property
    def url(self) -> str:
        """The server's URL through the proxy."""
        return f"http://{self._host}:{self.near}"

    async def __aenter__(self) -> Self:
        self._listener = await asyncio.start_server(self._accept, sock=self._listen())
        self.near = self._listener.sockets[0].getsockname()[1]
        return self

    async def __aexit__(self, *exc: object) -> None:
        assert self._listener is not None
        self._listener.close()
        self.cut()
        self.reconnect()
        await asyncio.gather(*self._carrying, return_exceptions=True)
        await self._listener.wait_closed()

    def cut(self) -> None:
        """Cut every connection without a close frame. New connections wait for `reconnect`."""
        self._whole.clear()
        self.strand()
        for end in self._ends:
            end.transport.abort()
        self._ends.clear()

    def strand(self) -> None:
        """Stop forwarding on every open connection, without telling either end."""
        for task in self._carrying:
            task.cancel()

    def pause(self) -> None:
        """Keep connections open, but hold their data back until `reconnect`."""
        self._whole.clear()

    def reconnect(self) -> None:
        """Forward connections again."""
        self._whole.set()

    def observe(self, data: bytes) -> None:
        """Let a subclass see the data of both directions."""

    def _listen(self) -> socket.socket:
        # asyncio turns off Nagle's algorithm only if a socket names its protocol.
        listener = socket.socket(proto=socket.IPPROTO_TCP)
        listener.bind((self._host, 0))
        return listener

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.accepted += 1
        self._ends.add(writer)
        task = asyncio.create_task(self._carry(reader, writer))
        self._carrying.add(task)
        task.add_done_callback(self._carrying.discard)

    async def _carry(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await self._whole.wait()
        await _wait_for_signal(self.up)
        # The handshake of TCP takes one round trip before the first byte.
        await asyncio.sleep(self.up.delay_s + self.down.delay_s)
        try:
            far_reader, far_writer = await asyncio.open_connection(
                self._host, self.far, local_addr=self.source
            )
        except OSError:
            writer.transport.abort()
            return
        self._ends.add(far_writer)
        directions = ((self.up, reader, far_writer), (self.down, far_reader, writer))
        async with asyncio.TaskGroup() as tasks:
            for path, source, target in directions:
                pieces = Pieces(MAX_PIECES_IN_FLIGHT)
                tasks.create_task(_send(path, source, pieces))
                tasks.create_task(self._deliver(path, pieces, target))

    async def _deliver(
        self, path: NetworkPath, pieces: Pieces, target: asyncio.StreamWriter
    ) -> None:
        loop = asyncio.get_running_loop()
        while True:
            at, data = await pieces.get()
            await asyncio.sleep(at - loop.time())
            await _wait_for_signal(path)
            if not data:
                break
            await self._whole.wait()
            if not target.is_closing():
                self.observe(data)
                target.write(data)
                with suppress(OSError):
                    await target.drain()
        target.close()
        with suppress(OSError):
            await target.wait_closed()
        self._ends.discard(target)


async def _wait_for_signal(path: NetworkPath) -> None:
    while path.is_silent:  # noqa: ASYNC110
        await asyncio.sleep(SILENCE_POLL_S)


async def _send(path: NetworkPath, source: asyncio.StreamReader, pieces: Pieces) -> None:
    loop = asyncio.get_running_loop()
    with suppress(OSError):
        while data := await source.read(PIECE_BYTES):
            await _wait_for_signal(path)
            await pieces.put((path.take_stream(len(data), loop.time()), data))
            if wait_s := path.overflow_s(loop.time()):
                await asyncio.sleep(wait_s)
    await pieces.put((loop.time() + path.delay_s, b""))
