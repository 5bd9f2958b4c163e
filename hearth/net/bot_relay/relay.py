"""Forwards a program's requests and WebSockets from Discord's hosts to a Hearth server."""

import asyncio
import json
import logging
import os
import re
import socket
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any

import aiohttp
from aiohttp import WSMsgType, web
from multidict import CIMultiDict
from yarl import URL

from hearth.net.bot_relay.hosts import GATEWAY_URL, PATH_PREFIXES, RELAY_PARAMETER, parse_host
from hearth.net.bot_relay.tokens import BotToken
from hearth.net.bot_relay.upstream import Upstream
from hearth.net.expect_continue import ContinuingHandler

logger = logging.getLogger(__name__)

MAX_BUFFERED_BYTES = 1 << 16
"""Larger bodies are streamed."""

DRAIN_S = 1.0

RECONNECT_DELAY_S = 2.0
"""Paces reconnects during an outage, because libraries resume without a backoff."""

SILENCE_S = 30.0
"""A program that hasn't connected after this long probably bypasses the relay."""

_GATEWAY_ROUTE = re.compile(r"/api(/v\d+)?/gateway(/bot)?/?")
_DROPPED_HEADERS = re.compile(
    "host|connection|keep-alive|te|trailer|transfer-encoding|upgrade|expect|alt-svc"
    "|proxy-.*|sec-websocket-.*|forwarded|x-forwarded-.*|x-real-ip",
    re.IGNORECASE,
)

_WebSocket = web.WebSocketResponse | aiohttp.ClientWebSocketResponse


class _HttpServer(web.Server):
    def __call__(self) -> ContinuingHandler:
        return ContinuingHandler(self, loop=self._loop, **self._kwargs)


def create_http_server(
    handle: Callable[[web.BaseRequest], Awaitable[web.StreamResponse]],
) -> web.Server:
    """Return a protocol factory that leaves bodies alone, and logs no URLs."""
    return _HttpServer(handle, handler_cancellation=True, auto_decompress=False, access_log=None)


class Relay:
    """A request handler. `remedy` says what to do about a program that bypasses it."""

    def __init__(self, upstream: Upstream, token: BotToken | None, remedy: str) -> None:
        self._upstream, self._token, self._remedy = upstream, token, remedy
        self._has_request = self._wants_gateway = self._has_gateway = False
        self._warnings: set[str] = set()
        self._websockets: set[asyncio.Future[Any]] = set()
        asyncio.get_running_loop().call_later(SILENCE_S, self.report_silence)

    def report_silence(self, *, has_failed: bool = False) -> None:
        """Warn if the program hasn't sent a request yet."""
        if self._has_request:
            return
        if has_failed:
            self._warn_once("The program failed before its first request. Check its errors first.")
        self._warn_once(f"No request from the program has reached the relay yet. {self._remedy}")

    def _report_missing_gateway(self) -> None:
        if not self._has_gateway:
            self._warn_once(f"No gateway connection has reached the relay. {self._remedy}")

    def _report_unsupported_gateway(self, query: Mapping[str, str]) -> None:
        """Explain refusals that precede the login, and so never reach the request log."""
        if query.get("v") in ("6", "7", "8"):
            self._warn_once(
                f"The program uses gateway version {query['v']}, but Hearth needs 9 or 10."
                " Install a newer release of the program."
            )
        elif query.get("encoding") == "etf":
            self._warn_once(
                "The program asks for ETF, but Hearth's gateway uses JSON."
                " Node libraries switch to JSON after `npm remove erlpack`."
            )

    def _warn_once(self, text: str) -> None:
        if text not in self._warnings:
            self._warnings.add(text)
            logger.warning("%s", text)

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        """Forward one request."""
        prefix, path = PATH_PREFIXES.get(parse_host(request.host)), request.raw_path
        if prefix is None or not path.startswith("/") or ".." in request.path.split("/"):
            return error_response(421, "The relay serves only Discord's URLs.")
        self._has_request = True
        url = URL(f"{self._upstream.origin}{prefix}{path}", encoded=True)
        if not prefix and not path.startswith("/api/"):
            # The server may trust the relay's address with more, such as its metrics.
            return web.Response(status=307, headers={"Location": str(url)})
        if web.WebSocketResponse().can_prepare(request):
            return await self._forward_websocket(request, prefix)
        return await self._forward_request(request, url)

    def _request_headers(self, request: web.BaseRequest) -> CIMultiDict[str]:
        headers = _end_to_end(request.headers)
        if given := headers.get("Authorization"):
            headers["Authorization"] = self._token.reveal(given) if self._token else given
            if given.startswith("Bot ") and headers["Authorization"] == given:
                self._warn_once(
                    "The program isn't using the stand-in token, so a connection that bypasses the"
                    " relay would send its token to Discord. Give the real token only to the relay,"
                    " and put the stand-in in the program's configuration."
                )
        return headers

    async def _forward_request(self, request: web.BaseRequest, url: URL) -> web.StreamResponse:
        headers, response = self._request_headers(request), web.StreamResponse()
        if names_gateway := request.method == "GET" and _GATEWAY_ROUTE.fullmatch(url.path):
            headers.popall("Accept-Encoding", None)
        try:
            body = await _open_body(request)
            async with self._upstream.session.request(
                request.method, url, headers=headers, data=body, allow_redirects=False
            ) as reply:
                headers = _end_to_end(reply.headers)
                if location := headers.get("Location"):
                    headers["Location"] = str(url.join(URL(location, encoded=True)))
                if names_gateway and reply.status == 200:
                    return self._advertise_gateway(await reply.json(), headers)
                if reply.content.is_eof() and request.method != "HEAD":
                    body = await reply.read()
                    return web.Response(status=reply.status, headers=headers, body=body)
                response = web.StreamResponse(status=reply.status, headers=headers)
                await response.prepare(request)
                async for chunk in reply.content.iter_any():
                    await response.write(chunk)
                return response
        except (aiohttp.ClientError, OSError) as error:
            if response.prepared:
                return _abort(request)
            self._upstream.report_failure(error)
            return error_response(502, "The relay cannot reach the Hearth server.")

    def _advertise_gateway(
        self, gateway: dict[str, object], headers: CIMultiDict[str]
    ) -> web.Response:
        if not self._wants_gateway:
            self._wants_gateway = True
            asyncio.get_running_loop().call_later(SILENCE_S, self._report_missing_gateway)
        headers.popall("Content-Length", None)
        body = json.dumps(gateway | {"url": GATEWAY_URL}).encode()
        return web.Response(headers=headers, body=body)

    async def _forward_websocket(self, request: web.BaseRequest, path: str) -> web.StreamResponse:
        url, edit = self._upstream.origin.with_path(path).with_query(request.query), bytes
        if path == "/gateway":
            url = url.update_query({RELAY_PARAMETER: "true"})
            edit = self._token.reveal_in_login if self._token else edit
            if not self._has_gateway:
                self._has_gateway = True
                logger.info("The program has opened its gateway connection.")
            self._report_unsupported_gateway(request.query)
        try:
            server = await self._upstream.session.ws_connect(
                url, headers=_end_to_end(request.headers), max_msg_size=0
            )
        except (aiohttp.ClientError, OSError) as error:
            # Some libraries crash on an HTTP error here.
            self._upstream.report_failure(error)
            return await _request_resume(request) if path == "/gateway" else _abort(request)
        program = web.WebSocketResponse(compress=False)
        try:
            await program.prepare(request)
        except BaseException:
            await server.close()
            raise
        # aiohttp cancels this handler when the program disconnects. Its close code must get out.
        outbound = asyncio.create_task(_copy_frames(program, server, edit))
        copies = outbound, _copy_frames(server, program, bytes, outbound)
        self._websockets.add(copying := asyncio.gather(*copies, return_exceptions=True))
        copying.add_done_callback(self._websockets.discard)
        await asyncio.shield(copying)
        return program

    async def drain(self) -> None:
        """Deliver the last frames of a program that has exited, so that it goes offline at once."""
        if self._websockets:
            await asyncio.wait(self._websockets, timeout=DRAIN_S)


def error_response(status: int, message: str) -> web.Response:
    """Return an error in the format of Discord's API."""
    body = json.dumps({"message": message, "code": 0}).encode()
    return web.Response(status=status, body=body, content_type="application/json")


def _end_to_end(headers: Mapping[str, str]) -> CIMultiDict[str]:
    return CIMultiDict(item for item in headers.items() if not _DROPPED_HEADERS.fullmatch(item[0]))


def _abort(request: web.BaseRequest) -> web.Response:
    if request.transport is not None:
        request.transport.abort()
    return web.Response(status=502)


async def _request_resume(request: web.BaseRequest) -> web.WebSocketResponse:
    """Accept and close. After a failed handshake, discord.js drops its session and its calls."""
    await asyncio.sleep(RECONNECT_DELAY_S)
    program = web.WebSocketResponse(compress=False)
    await program.prepare(request)
    await program.close(code=aiohttp.WSCloseCode.GOING_AWAY)
    return program


async def _open_body(request: web.BaseRequest) -> bytes | aiohttp.StreamReader | None:
    if not request.body_exists:
        return None
    is_small = 0 < (request.content_length or 0) <= MAX_BUFFERED_BYTES
    return await request.read() if is_small else request.content


async def _copy_frames(
    source: _WebSocket,
    sink: _WebSocket,
    edit: Callable[[bytes], bytes],
    sink_reader: asyncio.Task[None] | None = None,
) -> None:
    """Copy frames, and then the way the connection ended, which decides whether it can resume."""
    while (message := await source.receive()).type in (WSMsgType.TEXT, WSMsgType.BINARY):
        data = message.data.encode() if message.type is WSMsgType.TEXT else message.data
        with suppress(OSError):  # The other direction notices that the sink is gone.
            await sink.send_frame(edit(data), message.type)
    if message.type is WSMsgType.CLOSE and message.data:
        if sink_reader is not None:
            # While it reads, aiohttp hangs up without awaiting a reply, and the program sees 1006.
            sink_reader.cancel()
            await asyncio.wait([sink_reader])
        await sink.close(code=message.data, message=(message.extra or "").encode())
    elif not sink.closed and (sock := sink.get_extra_info("socket")) is not None:
        # Every close code has a meaning, and aiohttp can't close without one.
        with suppress(OSError), socket.socket(fileno=os.dup(sock.fileno())) as duplicate:
            duplicate.shutdown(socket.SHUT_RDWR)
