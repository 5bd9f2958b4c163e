"""The public address of the media port, learned from a STUN server (RFC 8489)."""

from __future__ import annotations

import asyncio
import logging
import socket
from collections.abc import Callable
from contextlib import suppress

from hearth.sfu.transport.aiortc_internals import build_binding_request, parse_binding_response
from hearth.sfu.transport.udp import UdpSocket

logger = logging.getLogger(__name__)

REFRESH_INTERVAL_S = 25.0
"""How often to query the server. NATs expire idle mappings."""

_RETRY_TIMEOUTS_S = (0.25, 0.5, 1.0)


class StunClient:
    """Queries from the media socket, and reports each new address."""

    def __init__(
        self, udp: UdpSocket, server: str, on_address: Callable[[tuple[str, int]], None]
    ) -> None:
        host, _, port = server.rpartition(":")
        self._server = host.removeprefix("[").removesuffix("]"), int(port)
        self._udp = udp
        self._on_address = on_address
        self._transactions: set[bytes] = set()
        self._responded = asyncio.Event()
        self._address: tuple[str, int] | None = None
        self._task = asyncio.get_running_loop().create_task(self._poll())

    async def wait(self, timeout_s: float) -> None:
        """Wait up to `timeout_s` for the first response."""
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                await self._responded.wait()

    def receive(self, data: bytes) -> bool:
        """Handle a datagram if it is a response, and return whether it was.

        Only the server knows the ID of the request.
        """
        response = parse_binding_response(data)
        if response is None or response[0] not in self._transactions:
            return False
        self._transactions.clear()
        self._responded.set()
        if response[1:] != self._address:
            self._address = response[1:]
            logger.info("public address learned host=%s port=%d", *response[1:])
            self._on_address(self._address)
        return True

    def close(self) -> None:
        """Stop querying."""
        self._task.cancel()

    async def _poll(self) -> None:
        loop = asyncio.get_running_loop()
        silent = False
        while True:
            self._responded.clear()
            try:
                family = self._udp.family
                flags = socket.AI_V4MAPPED if family == socket.AF_INET6 else 0
                addresses = await loop.getaddrinfo(
                    *self._server, family=family, type=socket.SOCK_DGRAM, flags=flags
                )
                for wait_s in _RETRY_TIMEOUTS_S:
                    transaction_id, request = build_binding_request()
                    self._transactions.add(transaction_id)
                    self._udp.send(request, addresses[0][4])
                    await self.wait(wait_s)
                    if self._responded.is_set():
                        break
            except OSError as error:
                logger.debug("STUN server not found: %s", error)
            except Exception:
                if not silent:
                    logger.exception("STUN request failed")
            if self._responded.is_set() == silent:
                silent = not silent
                if silent:
                    logger.warning("STUN server not responding host=%s port=%d", *self._server)
            self._transactions.clear()
            await asyncio.sleep(REFRESH_INTERVAL_S)
