"""Records everything that a browser sends, whether from a page, a worker or a WebSocket."""

import asyncio
from base64 import b64encode
from collections import defaultdict
from collections.abc import Iterator
from itertools import cycle

from tests.support.link.tcp import TcpProxy

_COMPRESSED = 0x40


class Wiretap(TcpProxy):
    """A proxy that keeps the bytes of each connection."""

    def __init__(self, port: int) -> None:
        super().__init__(port)
        self._streams = defaultdict[object, bytearray](bytearray)

    def observe(self, data: bytes) -> None:
        # Each direction of a connection has its own task.
        self._streams[asyncio.current_task()] += data

    def requests(self) -> bytes:
        """Return the bytes of all HTTP requests."""
        return b"".join(data for data in self._streams.values() if not data.startswith(b"HTTP/"))

    def frames(self) -> bytes:
        """Return the payloads that the browser has sent over WebSockets."""
        parts = [bytes(data).partition(b"\r\n\r\n") for data in self._streams.values()]
        sockets = [rest for head, _, rest in parts if b"sec-websocket-key" in head.lower()]
        return b"".join(payload for data in sockets for payload in _unmask(data))


def _unmask(data: bytes) -> Iterator[bytes]:
    while len(data) > 1:
        assert not data[0] & _COMPRESSED, "The wiretap can't read compressed frames"
        length = data[1] & 0x7F
        mask_at = {126: 4, 127: 10}.get(length, 2)
        if mask_at > 2:
            length = int.from_bytes(data[2:mask_at])
        mask, data = data[mask_at : mask_at + 4], data[mask_at + 4 :]
        yield bytes(byte ^ key for byte, key in zip(data[:length], cycle(mask)))
        data = data[length:]


def contains(data: bytes, word: str) -> bool:
    """Return whether data has a word, as UTF-8 or UTF-16, or anywhere within Base64."""
    plain = word.encode()
    # The first and last characters also depend on the word's neighbors.
    encoded = [b64encode(bytes(offset) + plain)[4:-4] for offset in range(3)]
    return any(form in data for form in (plain, word.encode("utf-16-le"), *encoded))
