"""Takes a WebSocket's socket from aiohttp: the opening handshake (RFC 6455) and the handover.

aiohttp's own WebSocket takes about 16 KiB per connection for its request, parser, reader, writer
and task. A transport with a small protocol takes a tenth of that. Only this file uses private parts
of aiohttp: `BaseRequest._message`, `RequestHandler._message_tail` and the effects of
`RequestHandler.connection_lost`. tests/integration/gateway/test_websocket_handshake.py checks that
they still work.
"""

import asyncio
import binascii
import re
from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping
from hashlib import sha1
from http import HTTPStatus
from typing import NamedTuple

from aiohttp import web
from aiohttp.abc import AbstractStreamWriter
from aiohttp.hdrs import (
    ALLOW,
    CONNECTION,
    HOST,
    SEC_WEBSOCKET_KEY,
    SEC_WEBSOCKET_VERSION,
    UPGRADE,
)
from aiohttp.http import HttpVersion11
from multidict import CIMultiDict

_VERSION = "13"
_GUID = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11"


class _HijackedResponse(web.StreamResponse):
    """A response that aiohttp does not write, because the connection no longer belongs to it."""

    def __init__(self) -> None:
        super().__init__(status=HTTPStatus.SWITCHING_PROTOCOLS)
        self.force_close()

    async def prepare(self, request: web.BaseRequest) -> AbstractStreamWriter | None:
        return None

    async def write_eof(self, data: bytes = b"") -> None:
        return


def upgrade_connection(
    request: web.BaseRequest, factory: Callable[[asyncio.Transport], asyncio.Protocol]
) -> web.StreamResponse:
    """Complete the handshake, and hand the connection to the protocol that `factory` returns.

    The aiohttp handler must return the result directly, without awaiting or using the request
    again. On an error (400, 405, 426), the connection continues as HTTP. Otherwise aiohttp ends its
    task, and neither writes the response nor closes the connection, even on shutdown.

    `factory(transport)` replaces `connection_made`. It may write, because the 101 response has been
    sent. Then `pause_writing` is called if the transport is full, and `data_received` with any data
    after the handshake, even if `factory` paused reading. All of this happens synchronously. An
    exception aborts the connection and propagates. If the client is gone, `factory` is not called.

    No subprotocol or extension is negotiated. The transport handles TLS.
    """
    error = _validate(request)
    if error is not None:
        return error
    old = request.protocol
    transport = old.transport
    if transport is None or transport.is_closing():
        return _HijackedResponse()
    tail = bytes(old._message_tail)  # pyright: ignore
    # Without its transport, the old protocol assumes a lost connection. It releases its parser,
    # timer and place in the server's list, and cannot close the connection later.
    old.transport = None
    old.connection_lost(None)
    try:
        transport.write(_accept_response(request.headers[SEC_WEBSOCKET_KEY]))
        # aiohttp pauses the transport if much data follows the handshake.
        if not transport.is_reading():
            transport.resume_reading()
        new = factory(transport)
        transport.set_protocol(new)
        # The transport reports a full buffer only once, and it told the old protocol.
        if old.writing_paused:
            new.pause_writing()
        if tail:
            new.data_received(tail)
    except BaseException:
        transport.abort()
        raise
    return _HijackedResponse()


def _accept_response(key: str) -> bytes:
    """Return the 101 response to a handshake with this key."""
    accept = b64encode(sha1(key.encode() + _GUID, usedforsecurity=False).digest())
    return (
        b"HTTP/1.1 101 Switching Protocols\r\n"
        b"Upgrade: websocket\r\n"
        b"Connection: Upgrade\r\n"
        b"Sec-WebSocket-Accept: " + accept + b"\r\n\r\n"
    )


class Handshake(NamedTuple):
    """A valid opening handshake: the path, the parts of the query, the headers and later data."""

    path: str
    query: dict[str, str]
    headers: CIMultiDict[str]
    tail: bytes

    def accept(
        self,
        transport: asyncio.Transport,
        factory: Callable[[asyncio.Transport, bytes], asyncio.Protocol],
    ) -> None:
        """Give the connection to the protocol that `factory` returns; see `upgrade_connection`.

        `factory` gets the 101 response, and sends it together with its own first data. It must not
        fill the transport.
        """
        try:
            new = factory(transport, _accept_response(self.headers[SEC_WEBSOCKET_KEY]))
            transport.set_protocol(new)
            if self.tail:
                new.data_received(self.tail)
        except BaseException:
            transport.abort()
            raise


_PART = r"[\w-]+=[\w-]+"
_HEAD = re.compile(
    rf"GET (/[a-z]+/?)(?:\?({_PART}(?:&{_PART})*))? HTTP/1\.1((?:\r\n[\w-]++:[ -~]*+)*)", re.ASCII
)
_HEADER = re.compile(r"\n([^:]+): *([^\r]*[^\r ]|)")
_BODY_HEADERS = "Content-Length", "Transfer-Encoding", "Expect"
_MAX_HEAD_BYTES = 4096
"""Maximum handshake size on the fast path. Clients send less than a quarter of it."""


def parse_handshake(data: bytes) -> Handshake | None:
    """Parse a handshake in the form that common clients send, or return None.

    aiohttp handles everything else, including invalid handshakes, so this parser can be strict and
    short.
    """
    head, end, tail = data.partition(b"\r\n\r\n")
    match = (
        _HEAD.fullmatch(head.decode("latin-1")) if end and len(head) <= _MAX_HEAD_BYTES else None
    )
    if match is None:
        return None
    headers: CIMultiDict[str] = CIMultiDict(_HEADER.findall(match[3]))
    if (
        headers.get(UPGRADE, "").lower() != "websocket"
        or "upgrade" not in headers.get(CONNECTION, "").lower().replace(" ", "").split(",")
        or headers.get(SEC_WEBSOCKET_VERSION) != _VERSION
        or not _is_valid_key(headers.get(SEC_WEBSOCKET_KEY, ""))
        or any(map(headers.__contains__, _BODY_HEADERS))
        or len(headers.getall(HOST, ())) != 1
        or len(headers.getall(SEC_WEBSOCKET_KEY)) != 1
    ):
        return None
    # The first duplicate wins, as in aiohttp.
    parts = reversed(match[2].split("&")) if match[2] else ()
    query = dict(part.split("=") for part in parts)
    return Handshake(match[1], query, headers, tail)


def _validate(request: web.BaseRequest) -> web.Response | None:
    """Return the error of an invalid handshake, or None (RFC 6455 4.2.1, 4.2.2, 4.4)."""
    headers = request.headers
    if request.method != "GET":
        return _error_response(HTTPStatus.METHOD_NOT_ALLOWED, "use GET", {ALLOW: "GET"})
    if request.version < HttpVersion11:
        return _error_response(HTTPStatus.BAD_REQUEST, "use HTTP/1.1")
    # aiohttp has the same condition for leaving later bytes alone. `upgrade` means that the headers
    # Connection and Upgrade are both there.
    upgrade = request._message.upgrade  # pyright: ignore[reportPrivateUsage]
    # RFC 9110 15.5.22: a 426 names the protocol.
    required: dict[str, str] = {UPGRADE: "websocket", CONNECTION: "Upgrade"}
    if not upgrade or headers.get(UPGRADE, "").lower() != "websocket":
        return _error_response(HTTPStatus.UPGRADE_REQUIRED, "this is a WebSocket", required)
    if headers.get(SEC_WEBSOCKET_VERSION) != _VERSION:
        required[SEC_WEBSOCKET_VERSION] = _VERSION
        return _error_response(HTTPStatus.UPGRADE_REQUIRED, "use WebSocket version 13", required)
    if not _is_valid_key(headers.get(SEC_WEBSOCKET_KEY, "")):
        return _error_response(HTTPStatus.BAD_REQUEST, "invalid Sec-WebSocket-Key")
    if request.body_exists:
        return _error_response(HTTPStatus.BAD_REQUEST, "a handshake has no body")
    return None


def _error_response(
    status: HTTPStatus, text: str, headers: Mapping[str, str] | None = None
) -> web.Response:
    return web.Response(status=status, text=text, headers=headers)


def _is_valid_key(key: str) -> bool:
    """Return whether `key` is 16 bytes in base64 (RFC 6455 4.2.1)."""
    try:
        return len(b64decode(key, validate=True)) == 16
    except (binascii.Error, ValueError):
        return False
