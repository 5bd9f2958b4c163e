"""Tests a TURN relay (RFC 8656) with the same steps that browsers take.

The relay must accept the credentials, forward a packet to the media server and back, and deny all
other peers.
"""

import asyncio
import contextlib
import hashlib
import ssl
import struct
import time
from collections.abc import Sequence
from typing import Any, Literal, NamedTuple
from urllib.parse import parse_qs

from aioice import stun

from hearth.core.voice.ports import IceServer, MediaRoute
from hearth.sfu.transport.probe import (
    PROBE_TIMEOUT_S,
    RETRANSMIT_INTERVAL_S,
    build_check,
    is_response_to,
)

FORBIDDEN_PEERS = ("192.168.255.253", "10.255.255.253", "169.254.255.253", "192.31.196.1")
"""Peers that a relay must deny, one per kind of network.

The addresses are unused; the last is reserved for misdirected traffic (RFC 7535). The test only
requests a permission, and never sends a packet there.
"""

_UDP = 17 << 24
_UNAUTHORIZED, _STALE = 401, 438


class TurnProbeResult(NamedTuple):
    """The result of a test."""

    state: Literal["ok", "unreachable", "untrusted", "refused", "odd", "shut", "lost"]
    """The outcome.

    `refused`: the credentials were rejected. `odd`: another request was rejected. `shut`: the media
    server is a denied peer. `lost`: no packet came back.
    """
    why: str = ""
    ms: float = 0.0
    """The round-trip time in milliseconds."""
    elsewhere: tuple[str, ...] = ()
    """The `FORBIDDEN_PEERS` that the relay permits."""


class TurnAddress(NamedTuple):
    """The address of a relay, from its URL (RFC 7065)."""

    host: str
    port: int
    protocol: str
    tls: bool


class TurnError(Exception):
    """An error that the relay returned."""

    def __init__(self, code: int, reason: str) -> None:
        super().__init__(f"{code} {reason}".strip())
        self.code = code


def parse_turn_url(url: str) -> TurnAddress:
    """Read a URL from the settings, with the default ports of browsers."""
    scheme, _, rest = url.partition(":")
    where, _, query = rest.partition("?")
    tls = scheme == "turns"
    host, port = where, ""
    if not where.endswith("]") and ":" in where:
        host, _, port = where.rpartition(":")
    protocol = parse_qs(query).get("transport", ["tcp" if tls else "udp"])[0]
    return TurnAddress(host.strip("[]"), int(port or (5349 if tls else 3478)), protocol, tls)


async def probe_turn(url: str, server: IceServer, routes: Sequence[MediaRoute]) -> TurnProbeResult:
    """Test a relay. The media server is at any of `routes`."""
    address = parse_turn_url(url)
    started_at = time.monotonic()
    try:
        async with asyncio.timeout(PROBE_TIMEOUT_S):
            connection = await _connect(address)
    except TimeoutError:
        return TurnProbeResult("unreachable", "no answer came")
    except ssl.SSLCertVerificationError as error:
        return TurnProbeResult("untrusted", error.verify_message.rstrip("."))
    except ssl.SSLError as error:
        return TurnProbeResult("untrusted", (error.reason or "no TLS").lower().replace("_", " "))
    except OSError as error:
        return TurnProbeResult("unreachable", (error.strerror or str(error)).lower())
    try:
        return await _probe_allocation(_TurnClient(connection, server), routes, started_at)
    except OSError as error:
        return TurnProbeResult("unreachable", (error.strerror or str(error)).lower())
    except TurnError as turn_error:
        return TurnProbeResult(
            "refused" if turn_error.code == _UNAUTHORIZED else "odd", str(turn_error)
        )
    finally:
        connection.close()


async def _probe_allocation(
    client: "_TurnClient", routes: Sequence[MediaRoute], started_at: float
) -> TurnProbeResult:
    await client.request(stun.Method.ALLOCATE, {"REQUESTED-TRANSPORT": _UDP})
    try:
        checks: dict[tuple[str, int], tuple[bytes, MediaRoute]] = {}
        reason = "it was offered no IPv4 address"
        for route in routes:
            if route.protocol != "udp" or ":" in route.host:
                continue
            try:
                await client.permit(route.host, route.port)
            except TurnError as error:
                reason = str(error)
            else:
                checks[route.host, route.port] = build_check(route), route
        elsewhere = [peer for peer in FORBIDDEN_PEERS if await _permits_peer(client, peer, routes)]
        if not checks:
            return TurnProbeResult("shut", reason, elsewhere=tuple(elsewhere))
        succeeded = await client.round_trip(checks)
        elapsed_ms = (time.monotonic() - started_at) * 1000
        return TurnProbeResult(
            "ok" if succeeded else "lost", ms=elapsed_ms, elsewhere=tuple(elsewhere)
        )
    finally:
        with contextlib.suppress(TurnError, OSError):
            await client.request(stun.Method.REFRESH, {"LIFETIME": 0})


async def _permits_peer(client: "_TurnClient", host: str, routes: Sequence[MediaRoute]) -> bool:
    if any(route.host == host for route in routes):
        return False
    try:
        await client.permit(host, 9)
    except TurnError:
        return False
    return True


class _TurnClient:
    """A connection to one relay. Its methods raise `TurnError`, or OSError on timeout."""

    def __init__(self, connection: "_TurnConnection", server: IceServer) -> None:
        self._connection = connection
        self._server = server
        self._auth: dict[str, Any] = {}
        self._key = b""

    async def request(self, method: stun.Method, attributes: dict[str, Any]) -> stun.Message:
        """Send a request, with credentials once the relay has asked for them."""
        for _ in range(3):
            request = stun.Message(method, stun.Class.REQUEST, attributes=attributes | self._auth)
            if self._auth:
                request.add_message_integrity(self._key)
            response = await self._transact(bytes(request), request.transaction_id)
            if response.message_class != stun.Class.ERROR:
                return response
            code, reason = response.attributes.get("ERROR-CODE", (0, ""))
            needs_auth = code == _STALE or (code == _UNAUTHORIZED and not self._auth)
            if not needs_auth or "NONCE" not in response.attributes:
                raise TurnError(code, reason)
            realm = response.attributes.get("REALM") or self._auth.get("REALM", "")
            name = self._server.username
            self._auth = {"USERNAME": name, "REALM": realm, "NONCE": response.attributes["NONCE"]}
            credentials = f"{name}:{realm}:{self._server.credential}".encode()
            self._key = hashlib.md5(credentials, usedforsecurity=False).digest()
        raise TurnError(_STALE, "it takes no nonce of its own")

    async def permit(self, host: str, port: int) -> None:
        """Create a TURN permission for a host."""
        await self.request(stun.Method.CREATE_PERMISSION, {"XOR-PEER-ADDRESS": (host, port)})

    async def round_trip(self, checks: dict[tuple[str, int], tuple[bytes, MediaRoute]]) -> bool:
        """Send a check to each address, and return whether one was answered."""
        deadline = time.monotonic() + PROBE_TIMEOUT_S
        while time.monotonic() < deadline:
            for where, (request, _) in checks.items():
                attributes = {"XOR-PEER-ADDRESS": where, "DATA": request}
                message = stun.Message(
                    stun.Method.SEND, stun.Class.INDICATION, attributes=attributes
                )
                self._connection.send(bytes(message))
            retry_at = time.monotonic() + RETRANSMIT_INTERVAL_S
            while (data := await self._connection.next(retry_at)) is not None:
                parsed = _parse_message(data)
                if parsed is None or parsed.message_method != stun.Method.DATA:
                    continue
                entry = checks.get(parsed.attributes.get("XOR-PEER-ADDRESS", ("", 0)))
                if entry is not None and is_response_to(
                    parsed.attributes.get("DATA", b""), entry[0], entry[1].password
                ):
                    return True
        return False

    async def _transact(self, request: bytes, transaction_id: bytes) -> stun.Message:
        deadline = time.monotonic() + PROBE_TIMEOUT_S
        while time.monotonic() < deadline:
            self._connection.send(request)
            # TCP handles retransmission itself.
            retry_at = (
                time.monotonic() + RETRANSMIT_INTERVAL_S if self._connection.datagrams else deadline
            )
            while (data := await self._connection.next(retry_at)) is not None:
                parsed = _parse_message(data)
                if parsed is not None and parsed.transaction_id == transaction_id:
                    return parsed
        raise OSError("no answer came")


def _parse_message(data: bytes) -> stun.Message | None:
    try:
        return stun.parse_message(data)
    except (ValueError, KeyError, struct.error):
        return None


class _TurnConnection(asyncio.Protocol, asyncio.DatagramProtocol):
    """Messages from and to a relay, by UDP or TCP."""

    def __init__(self, datagrams: bool) -> None:
        self.datagrams = datagrams
        self._queue: asyncio.Queue[bytes | None] = asyncio.Queue()
        self._buffer = b""
        self._transport: Any = None
        self._error: Exception | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = transport

    def datagram_received(self, data: bytes, addr: object) -> None:
        self._queue.put_nowait(data)

    def error_received(self, exc: Exception) -> None:
        self._error = exc
        self._queue.put_nowait(None)

    def data_received(self, data: bytes) -> None:
        self._buffer += data
        while len(self._buffer) >= 20:
            end = 20 + int.from_bytes(self._buffer[2:4], "big")
            if len(self._buffer) < end:
                break
            self._queue.put_nowait(self._buffer[:end])
            self._buffer = self._buffer[end:]

    def connection_lost(self, exc: Exception | None) -> None:
        self._error = exc or OSError("it closed the connection")
        self._queue.put_nowait(None)

    def send(self, data: bytes) -> None:
        """Send one message."""
        if self.datagrams:
            self._transport.sendto(data)
        else:
            self._transport.write(data)

    async def next(self, deadline: float) -> bytes | None:
        """Return the next message, or None if none arrives in time. Raises OSError at the end."""
        try:
            async with asyncio.timeout(deadline - time.monotonic()):
                data = await self._queue.get()
        except TimeoutError:
            return None
        if data is None:
            error = self._error
            raise error if isinstance(error, OSError) else OSError("it closed the connection")
        return data

    def close(self) -> None:
        """Close the connection."""
        self._transport.close()


async def _connect(address: TurnAddress) -> _TurnConnection:
    loop = asyncio.get_running_loop()
    where = address.host, address.port
    if address.protocol == "udp" and not address.tls:
        _, connection = await loop.create_datagram_endpoint(
            lambda: _TurnConnection(True), remote_addr=where
        )
        return connection
    context = ssl.create_default_context() if address.tls else None
    _, connection = await loop.create_connection(
        lambda: _TurnConnection(False), *where, ssl=context
    )
    return connection
