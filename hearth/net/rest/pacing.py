"""Makes downloads yield to calls. API responses bypass this, because they are small and urgent."""

import asyncio
import math
import socket
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from aiohttp.base_protocol import BaseProtocol
from aiohttp.http_writer import StreamWriter

from hearth.net.proxies import TrustedProxies, normalize_ip
from hearth.util.shared_uplink import is_lan_address, server_uplink

_SLICE_S, _MIN_SLICE_BYTES = 0.004, 1400
"""A slice occupies the uplink this long, so that it fits into a router's short queue."""

_SMALL_BYTES = 16 << 10
"""Avatars, emoji and other responses up to this size never wait, so the chat stays usable."""

_MIN_SLEEP_S = 0.001
_TCP_NOTSENT_LOWAT: int = getattr(socket, "TCP_NOTSENT_LOWAT", 25)
"""A Python that was built against old Linux headers lacks the name, as conda-forge's does."""

_UNSENT_BYTES = 32 << 10
"""Linux would otherwise accept megabytes, and send them later at any speed."""


class PacedWriter(StreamWriter):
    """Writes one response. During a call, all responses to the internet take turns in slices."""

    def __init__(
        self,
        protocol: BaseProtocol,
        loop: asyncio.AbstractEventLoop,
        proxies: TrustedProxies,
        headers: Mapping[str, str],
    ) -> None:
        super().__init__(protocol, loop)
        self._proxies = proxies
        self._request_headers = headers
        self._is_paced: bool | None = None

    async def write(self, chunk: Any, *, drain: bool = True, LIMIT: int = 0x10000) -> None:  # noqa: N803
        """Write a part of the body."""
        uplink = server_uplink()
        while chunk and (bitrate := self._bitrate()) < math.inf:
            size = min(len(chunk), max(_MIN_SLICE_BYTES, int(bitrate / 8 * _SLICE_S)))
            if (wait_s := uplink.reserve(size, self.loop.time())) >= _MIN_SLEEP_S:
                await asyncio.sleep(wait_s)
            uplink.count_transfer(size)
            view = memoryview(chunk)
            await super().write(view[:size], drain=drain, LIMIT=LIMIT)
            chunk = view[size:]
        await super().write(chunk, drain=drain, LIMIT=LIMIT)

    async def write_eof(self, chunk: bytes = b"") -> None:
        """Write the end of the body."""
        if chunk and not self._eof and self._bitrate() < math.inf:
            await self.write(chunk)
            chunk = b""
        await super().write_eof(chunk)

    def _bitrate(self) -> float:
        bitrate = server_uplink().transfer_bitrate(self.loop.time())
        if bitrate == math.inf or self.transport is None:
            return math.inf
        if self._is_paced is None:
            is_small = self.length is not None and self.length <= _SMALL_BYTES
            self._is_paced = not is_small and self._classify(self.transport)
        return bitrate if self._is_paced else math.inf

    def _classify(self, transport: asyncio.Transport) -> bool:
        """Return whether the client is beyond the uplink, and if so, shrink the socket's queue."""
        name: Any = transport.get_extra_info("peername")
        peer = normalize_ip(name[0]) if isinstance(name, tuple) and name else ""  # pyright: ignore[reportUnknownArgumentType]
        if is_lan_address(self._proxies.client_ip(peer, self._request_headers)):
            return False
        if (sock := transport.get_extra_info("socket")) is not None:
            with suppress(OSError):  # A Unix socket has no such option.
                sock.setsockopt(socket.IPPROTO_TCP, _TCP_NOTSENT_LOWAT, _UNSENT_BYTES)
        return True
