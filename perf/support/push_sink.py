"""A push service that accepts everything, on a free port of 127.0.0.1.

push_sink.py N

It prints its port, then a line for every N-th request with the time in nanoseconds.
"""

from __future__ import annotations

import asyncio
import sys
import time
from itertools import count
from typing import cast

import uvloop

REPORT_EVERY = int(sys.argv[1])
CREATED = b"HTTP/1.1 201 Created\r\nContent-Length: 0\r\n\r\n"


_numbers = count(1)


class Sink(asyncio.Protocol):
    """One connection. Requests have a Content-Length."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        # uvloop's transports are not instances of asyncio.Transport.
        self._transport = cast("asyncio.Transport", transport)
        self._data = b""

    def data_received(self, data: bytes) -> None:
        self._data += data
        while (end := self._data.find(b"\r\n\r\n")) >= 0:
            head = self._data[:end].lower()
            length = int(head.partition(b"content-length:")[2].partition(b"\r\n")[0])
            if len(self._data) < end + 4 + length:
                return
            self._data = self._data[end + 4 + length :]
            if not next(_numbers) % REPORT_EVERY:
                print(time.monotonic_ns(), flush=True)
            self._transport.write(CREATED)


async def main() -> None:
    server = await asyncio.get_running_loop().create_server(Sink, "127.0.0.1", 0)
    print(server.sockets[0].getsockname()[1], flush=True)
    await server.serve_forever()


if __name__ == "__main__":
    uvloop.run(main())
