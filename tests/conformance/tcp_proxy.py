"""A TCP forwarder between a client and the server, for tests that cut the connection."""

import asyncio
from typing import Self


class TcpProxy:
    """Listens on a port of its own, and forwards each connection to the server's port."""

    def __init__(self, port: int, host: str = "127.0.0.1") -> None:
        self._host = host
        self.far = port
        self.near = 0
        self.accepted = 0
        self._listener: asyncio.Server | None = None
        self._whole = asyncio.Event()
        self._whole.set()
        self._carrying: dict[asyncio.Task[None], list[asyncio.StreamWriter]] = {}

    @property
    def url(self) -> str:
        """The server's URL through the proxy."""
        return f"http://{self._host}:{self.near}"

    async def __aenter__(self) -> Self:
        self._listener = await asyncio.start_server(self._carry, self._host, 0)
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
        for ends in self._carrying.values():
            for end in ends:
                end.transport.abort()

    def pause(self) -> None:
        """Keep connections open, but hold their data back until `reconnect`."""
        self._whole.clear()

    def reconnect(self) -> None:
        """Forward connections again."""
        self._whole.set()

    def observe(self, data: bytes) -> None:
        """Let a subclass see the data of both directions."""

    async def _carry(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        self.accepted += 1
        ends = self._carrying[task] = [writer]
        try:
            await self._whole.wait()
            far_reader, far_writer = await asyncio.open_connection(self._host, self.far)
            ends.append(far_writer)
            await asyncio.gather(self._copy(reader, far_writer), self._copy(far_reader, writer))
        except OSError:
            pass
        finally:
            for end in ends:
                end.transport.abort()
            del self._carrying[task]

    async def _copy(self, source: asyncio.StreamReader, drain: asyncio.StreamWriter) -> None:
        while data := await source.read(65536):
            await self._whole.wait()
            if drain.is_closing():
                break
            self.observe(data)
            drain.write(data)
            await drain.drain()
        raise ConnectionResetError
