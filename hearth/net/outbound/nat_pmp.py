"""A client for routers without UPnP: NAT-PMP (RFC 6886) and its successor PCP (RFC 6887)."""

import asyncio
import hashlib
import socket
import struct
from contextlib import suppress

from hearth.core.operator.reachability import is_wan_address
from hearth.net.outbound.upnp import RouterError, RouterRefusedError

PORT = 5351
TIMEOUTS_S = 0.25, 0.5, 1.0

_PCP_VERSION, _ANNOUNCE, _MAP, _RESPONSE_BIT = 2, 0, 1, 0x80
_UNSUPPORTED_VERSION, _UNSUPPORTED_OPTION = 1, 5
_REASONS = {2: "its settings forbid this device or port", 11: "the port is taken or forbidden"}

_PREFER_FAILURE = b"\2\0\0\0"
"""Without this PCP option, miniupnpd stalls on a forbidden port while it tries all the others."""

_IPV4_PREFIX = bytes(10) + b"\xff\xff"


class PmpRouter:
    """Maps ports like `upnp.Router`. The first call must be `connect`."""

    def __init__(self, gateway: str, local_address: str) -> None:
        self._gateway, self.local_address = gateway, local_address
        self._uses_pcp = False
        self._address = ""

    async def connect(self) -> None:
        """Select the newer of the router's protocols. Raises `RouterError` if it has neither."""
        with suppress(RouterError):  # Old routers ignore unknown versions.
            response = await self._request(self._pcp_header(_ANNOUNCE, 0))
            self._uses_pcp = response[0] == _PCP_VERSION
        await self.get_address()

    async def get_address(self) -> str:
        """Return the WAN address, or an empty string. PCP reports it only with a mapping."""
        if not self._uses_pcp:
            response = await self._request(bytes(2))
            self._address = "" if response[3] else socket.inet_ntoa(response[8:12])
        return self._address if is_wan_address(self._address) else ""

    async def map_port(self, protocol: str, port: int, lease_s: int, *, renew: bool) -> None:
        """Forward a port. Mappings can't be queried, so each call renews the lease."""
        if await self._set_lease(protocol, port, lease_s) != port:
            # The router picked another external port, which no link or media route names.
            await self._set_lease(protocol, port, 0)
            raise RouterRefusedError(None, "The router refused: the port is taken or reserved.")

    async def unmap_port(self, protocol: str, port: int, client: str) -> None:
        """Remove a mapping. Those of a former address can only expire."""
        if client == self.local_address:
            await self._set_lease(protocol, port, 0)

    async def _set_lease(self, protocol: str, port: int, lease_s: int) -> int:
        """Return the external port. A lease of 0 deletes the mapping."""
        ports, is_udp = struct.pack("!HH", port, port if lease_s else 0), protocol == "UDP"
        if self._uses_pcp:
            # Only the same nonce can renew a mapping, so it has to survive a restart.
            nonce = hashlib.sha256(f"{socket.gethostname()} {self.local_address}".encode()).digest()
            number = socket.IPPROTO_UDP if is_udp else socket.IPPROTO_TCP
            request = self._pcp_header(_MAP, lease_s)
            request += struct.pack("12sB3x4s16s", nonce, number, ports, _IPV4_PREFIX)
            response = await self._request(request + _PREFER_FAILURE if lease_s else request)
            if response[3] == _UNSUPPORTED_OPTION:
                response = await self._request(request)
        else:
            request = struct.pack("!xBxx4sI", 1 if is_udp else 2, ports, lease_s)
            response = await self._request(request)
        if code := response[3]:
            reason = _REASONS.get(code, "it gave no reason")
            name = "PCP" if self._uses_pcp else "NAT-PMP"
            raise RouterRefusedError(code, f"The router refused: {reason} ({name} error {code}).")
        if self._uses_pcp and lease_s:
            self._address = socket.inet_ntoa(response[56:60])
        return int.from_bytes(response[42:44] if self._uses_pcp else response[10:12])

    def _pcp_header(self, opcode: int, lease_s: int) -> bytes:
        client = _IPV4_PREFIX + socket.inet_aton(self.local_address)
        return struct.pack("!BBxxI", _PCP_VERSION, opcode, lease_s) + client

    async def _request(self, request: bytes) -> bytes:
        """Return the response, padded with zeros, because routers truncate their errors."""
        loop = asyncio.get_running_loop()
        with suppress(OSError), socket.socket(type=socket.SOCK_DGRAM) as sock:
            sock.setblocking(False)
            sock.connect((self._gateway, PORT))  # Other hosts can't answer a connected socket.
            for timeout_s in TIMEOUTS_S:
                sock.send(request)
                with suppress(TimeoutError):
                    response = await asyncio.wait_for(loop.sock_recv(sock, 1100), timeout_s)
                    if len(response) >= 4 and (
                        response[1] == request[1] | _RESPONSE_BIT
                        or response[3] == _UNSUPPORTED_VERSION
                    ):
                        return response.ljust(60, b"\0")
        raise RouterError("The router doesn't respond.")
