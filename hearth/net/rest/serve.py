"""Answers HTTP requests: finds the part of the server that each path belongs to."""

import asyncio
import hmac
import logging
import re
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Any

from aiohttp import StreamReader, web
from aiohttp.abc import AbstractStreamWriter
from aiohttp.hdrs import HOST
from aiohttp.http import RawRequestMessage
from aiohttp.http_exceptions import HttpProcessingError
from aiohttp.web_protocol import RequestHandler
from msgspec.structs import replace

from hearth.actions.messages.attachments import upload_reader
from hearth.actions.messages.direct_uploads import take_in
from hearth.core.errors import (
    BODY_TOO_LARGE,
    INTERNAL,
    INVALID_JSON,
    ROUTE_NOT_FOUND,
    SHUTTING_DOWN,
    UNAUTHORIZED,
    Refused,
    rate_limited,
)
from hearth.core.operations import ANONYMOUS, OPERATIONS, File, Png, Principal, Reply
from hearth.core.wire import encode
from hearth.edge.addresses import own_ipv4
from hearth.edge.metrics import CONTENT_TYPE, Metrics
from hearth.net.gateway.connection import Connection, Gateway
from hearth.net.gateway.upgrade import read_handshake, take_over
from hearth.net.proxies import FORWARDED_FOR, Proxies, counted_as, is_here, plain
from hearth.net.rest import oauth, qr, unsubscribe
from hearth.net.rest.api import PATH, Api, Route, header_text
from hearth.net.rest.bodies import Request
from hearth.net.rest.callers import Call
from hearth.net.rest.files import Files, png_reply
from hearth.net.rest.ordinary import Ordinary, read_ordinary
from hearth.net.rest.reference import DOCUMENTS, unchanging
from hearth.net.rest.refusals import note_request
from hearth.net.rest.replies import Answer, headers_of, limit_lines, refusal
from hearth.net.rest.sockets import Counts
from hearth.net.rest.static import DIST, SHARE, Static
from hearth.net.rest.trust import Trust
from hearth.net.voice.conversation import Caller as VoiceCaller
from hearth.world.gate import call
from hearth.world.world import World

logger = logging.getLogger(__name__)


class _OneLine(logging.Filter):
    """Logs invalid HTTP in one line. aiohttp would log an error, a traceback and the address.

    A client that disconnects during its request is not logged.
    """

    def filter(self, record: logging.LogRecord) -> bool:
        error = record.exc_info[1] if record.exc_info else None
        if isinstance(error, HttpProcessingError):
            record.msg, record.args = "not HTTP error=%s", (type(error).__name__,)
            record.levelno, record.levelname = logging.INFO, "INFO"
            record.exc_info = None
        return not isinstance(error, ConnectionError)


http_logger = logging.getLogger(f"{__name__}.http")
"""The logger of `web.Server`."""

http_logger.addFilter(_OneLine())

SETUP = "/setup"
"""The path of the setup page, and of its requests."""

BODY_LIMIT_BYTES = 1024 * 1024
CROWDED_S = 5.0
"""Time to wait for an address with too many gateway connections."""

Voice = Callable[[asyncio.Transport, VoiceCaller, Callable[[], None]], asyncio.Protocol]
"""Returns the protocol of a connection to the voice gateway.

It gets the transport, the client, and a function to call when the connection ends.
"""

ROLES = ("gateway", "rest", "voice", "jobs")
"""The roles of nodes, which `/readyz?role=` accepts."""


class Rest:
    """The HTTP server of one process.

    `count` counts the request of a user against the limit over all operations. `counts` has the
    gateway's connections by address. `unready` returns why the server should get no requests now,
    or None. `report` returns the metrics of the whole server, and `metrics_token` opens them to
    other machines.
    """

    def __init__(
        self,
        world: World,
        gateway: Gateway,
        *,
        public_url: str | None,
        count: Callable[[Principal], None],
        proxies: Proxies,
        counts: Counts,
        metrics: Metrics,
        report: Callable[[], Awaitable[str]],
        unready: Callable[[], Awaitable[str | None]],
        metrics_token: str | None = None,
        has_clients: bool = True,
    ) -> None:
        self.world = world
        self.gateway = gateway
        self.metrics = metrics
        self.closing = False
        self.leaving = False
        """Whether each response is the last one on its connection."""
        self.voice: Voice | None = None
        """Makes the connections to the voice gateway, once the address for media is known."""
        self.voice_ip = ""
        """The address for bots' media. If empty, it is the address that the bot connected to."""
        self.same_address = True
        """Whether a bot's media must come from the address of its gateway connection."""
        self._proxies = proxies
        self._counts = counts
        self._metrics_token = metrics_token
        self._report = report
        self._unready = unready
        self.trust = Trust()
        self.setup: Callable[[web.BaseRequest], Awaitable[web.Response]] | None = None
        """Answers the setup page while a new server has one."""
        bucket = None if world.direct is None else world.direct.origin
        self._static = Static(DIST if has_clients else None, bucket=bucket)
        gateway.left = counts.leave
        self._public = public_url
        self._api = Api(world, count, self.client, self.gateway_url)
        self._files = Files(world)
        self._urls: dict[str, str] = {}

    def request(
        self,
        message: RawRequestMessage,
        payload: StreamReader,
        protocol: RequestHandler,
        writer: AbstractStreamWriter,
        task: asyncio.Task[None],
    ) -> web.BaseRequest:
        """Return a request with Hearth's limit for bodies. This is the request factory of
        `web.Server`.
        """
        return web.BaseRequest(
            message,
            payload,
            protocol,
            writer,
            task,
            task.get_loop(),
            client_max_size=BODY_LIMIT_BYTES,
        )

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        """Answer one request. This is the handler of `web.Server`."""
        now = self.world.clock.now
        start = now()
        response, name = await self._answer(request)
        if isinstance(response, Answer):
            response.is_last |= self.leaving
            response = response.response(request)
        elif self.leaving and not response.prepared:
            response.force_close()
        self.metrics.request(name, response.status, now() - start)
        return response

    async def _answer(self, request: web.BaseRequest) -> tuple[Answer | web.StreamResponse, str]:
        """Return the response, and the name under which the request is counted."""
        path = request.path
        name = "other"
        try:
            matched = PATH.match(path)
            if matched is not None:
                if matched[2] in DOCUMENTS and request.method in ("GET", "HEAD"):
                    return unchanging(matched[2]).answer(request), name
                if oauth.is_browser(matched[2], request):
                    return oauth.to_page(request), name
                if self.closing:
                    raise Refused(SHUTTING_DOWN)
                if request.method == "OPTIONS":
                    asked = request.headers.get("Access-Control-Request-Method", "OPTIONS")
                    route = self._api.route(asked, path)
                    if route.is_shared:
                        return oauth.preflight(route.operation), name
                route = self._api.route(request.method, path)
                return await self._answer_call(request, route), route.operation.name
            if path in _GATEWAY:
                return self._gateway(request), "gateway"
            if path in ("/voice", "/voice/") and self.voice is not None:
                return self._voice(request, self.voice), "voice"
            if path == "/healthz":
                return Answer(200, b'{"status":"ok"}'), name
            if path == oauth.DISCOVERY:
                return oauth.discovered(self.world), name
            if path == "/readyz":
                return await self._ready(request.query.get("role")), name
            if path == "/metrics":
                return await self._metrics(request), name
            if path.startswith("/upload/") and request.method in ("PUT", "POST"):
                return await self._upload(request, path.removeprefix("/upload/")), "upload"
            if path.startswith(("/cdn/", "/media/")) and request.method in ("GET", "HEAD"):
                return await self._files.answer(request, path.split("/", 2)[2]), "file"
            if path.startswith(unsubscribe.PREFIX) and request.method in ("GET", "HEAD", "POST"):
                return await unsubscribe.answer(self.world, request), "unsubscribe"
            if path == SETUP and request.method == "POST" and self.setup is not None:
                return await self.setup(request), "setup"
            if path == SHARE and request.method == "POST":
                return web.Response(status=303, headers={"Location": "/"}), "share"
            if request.method in ("GET", "HEAD"):
                shown = self.page(path, request)
                if shown is not None:
                    return shown, name
            raise Refused(ROUTE_NOT_FOUND)
        except Exception as error:  # noqa: BLE001 - it is logged
            return await self._refuse(request, error), name

    async def _refuse(self, request: Request, error: Exception) -> Answer:
        """Return the answer to a request that has failed. Log errors that are not the client's."""
        if isinstance(error, ConnectionError):
            raise error
        wall = self.world.clock.wall
        if isinstance(error, web.HTTPRequestEntityTooLarge):
            error = Refused(BODY_TOO_LARGE)
        if isinstance(error, Refused):
            await note_request(self.world, request, error)
            return refusal(error, wall())
        if isinstance(error, web.RequestPayloadError) and not isinstance(request, Ordinary):
            # Chunks or a Content-Encoding are invalid, so nothing after them can be read.
            request.content.feed_eof()
            return replace(refusal(Refused(INVALID_JSON), wall()), is_last=True)
        route = _shape(request.path)
        logger.error("call failed method=%s route=%s", request.method, route, exc_info=error)
        return refusal(Refused(INTERNAL), wall())

    def page(self, path: str, request: web.BaseRequest) -> web.Response | None:
        """Return a file of the web client, or one that its pages show. Return None for others."""
        if path.startswith(qr.PREFIX):
            return qr.answer(path, self.world.settings.origin, self.trust)
        shown = self.trust.answer(path)
        return self._static.answer(path, request.headers) if shown is None else shown

    def client(self, request: Request) -> str:
        """Return the address of the client, or "" for a Unix socket."""
        return self._proxies.client(plain(request.remote), request.headers)

    # The API

    def take(self, data: bytes, peer: str, scheme: str) -> Call | None:
        """Return the call that `data` asks for, if it is an ordinary one with JSON as its reply.

        This is `HttpServer.take`. `handle` answers all others.
        """
        request = read_ordinary(data, peer, scheme)
        if request is None or self.closing:
            return None
        try:
            route = self._api.route(request.method, request.path)
        except Refused:
            return None
        return self._answer_ordinary(request, route) if route.is_json else None

    async def _answer_ordinary(self, request: Ordinary, route: Route) -> Answer:
        api, now = self._api, self.world.clock.now
        start = now()
        try:
            answer = api.answer(route, await api.call(request, route))
        except Exception as error:  # noqa: BLE001 - it is logged
            answer = await self._refuse(request, error)
        if route.is_shared:
            oauth.share(answer)
        answer.is_last = self.leaving
        self.metrics.request(route.operation.name, answer.status, now() - start)
        return answer

    async def _answer_call(
        self, request: web.BaseRequest, route: Route
    ) -> Answer | web.StreamResponse:
        try:
            response = await self._show(request, route, await self._api.call(request, route))
        except Exception as error:  # noqa: BLE001 - it is logged
            response = await self._refuse(request, error)
        if route.is_shared:
            oauth.share(response)
        return response

    async def _show(
        self, request: web.BaseRequest, route: Route, reply: Reply
    ) -> Answer | web.StreamResponse:
        """Return the response with a reply of any kind."""
        value = reply.value
        if route.is_json or not isinstance(value, File | Png | str):
            return self._api.answer(route, reply)
        headers = headers_of(limit_lines(reply.limit, self.world.clock.wall()))
        if isinstance(value, File):
            return await self._files.download(request, value, headers)
        if isinstance(value, Png):
            return png_reply(value, headers)
        return web.Response(text=value, content_type=route.operation.text_type, headers=headers)

    async def _upload(self, request: web.BaseRequest, name: str) -> web.Response:
        """Store the bytes of an announced file. POST says that they are in the bucket."""
        if request.method == "POST":
            await take_in(self.world, name)
            return web.Response(status=200)
        params = {"upload_filename": name, "address": counted_as(self.client(request))}
        read = upload_reader(self.world, name, request.content.iter_any())
        await call(self.world, OPERATIONS["put_upload"], ANONYMOUS, params, read=read)
        return web.Response(status=200)

    # The gateway

    def gateway_url(self, request: Request) -> str:
        """Return the URL of the gateway for this caller, without a query."""
        return self._gateway_url(
            plain(request.remote), request.headers, request.scheme, request.host
        )

    def _gateway_url(self, peer: str, headers: Mapping[str, str], scheme: str, host: str) -> str:
        origin = self._public or self._proxies.origin(peer, headers, scheme, host)
        url = self._urls.get(origin)
        if url is None:
            if len(self._urls) > 1000:
                self._urls.clear()
            url = self._urls[origin] = "ws" + origin.removeprefix("http").rstrip("/") + "/gateway"
        return url

    def upgrade(self, transport: asyncio.Transport, data: bytes) -> bool:
        """Begin a gateway connection if `data` is an ordinary handshake; return whether it is.

        This is `HttpServer.upgrade`. `_gateway` answers all others, and refuses what is invalid.
        """
        if not data.startswith(b"GET /gateway"):
            return False
        start = self.world.clock.now()
        asked = read_handshake(data)
        if asked is None or asked.path not in _GATEWAY:
            return False
        name: Any = transport.get_extra_info("peername")
        peer = plain(name[0]) if isinstance(name, tuple) else ""  # pyright: ignore[reportUnknownArgumentType]
        address = self._proxies.client(peer, asked.headers)
        if not self._counts.has_room(address):
            return False
        scheme = "http" if transport.get_extra_info("sslcontext") is None else "https"
        url = self._gateway_url(peer, asked.headers, scheme, asked.headers[HOST])
        try:
            asked.accept(transport, partial(self._connect, asked.query, url, address))
        except Exception:
            logger.exception("handshake failed")
        self.metrics.request("gateway", 101, self.world.clock.now() - start)
        return True

    def _gateway(self, request: web.BaseRequest) -> web.StreamResponse:
        address = self.client(request)
        if not self._counts.has_room(address):
            raise rate_limited(CROWDED_S)
        query, url = dict(request.query), self.gateway_url(request)
        return take_over(request, partial(self._connect, query, url, address))

    def _connect(
        self,
        query: dict[str, str],
        url: str,
        address: str,
        transport: asyncio.Transport,
        answer: bytes = b"",
    ) -> Connection:
        key = self._counts.enter(address) or ""
        return Connection(self.gateway, transport, query, url, key, answer)

    def _voice(self, request: web.BaseRequest, make: Voice) -> web.StreamResponse:
        address = self.client(request)
        if not self._counts.has_room(address):
            raise rate_limited(CROWDED_S)
        ip = plain(address) if self.same_address else ""
        media_ip = self.voice_ip or self._reached(request)
        agent = request.headers.get("User-Agent", "").encode("ascii", "ignore").decode()
        caller = VoiceCaller(ip, media_ip, agent)

        def connect(transport: asyncio.Transport) -> asyncio.Protocol:
            key = self._counts.enter(address) or ""
            return make(transport, caller, partial(self._counts.leave, key))

        return take_over(request, connect)

    def _reached(self, request: web.BaseRequest) -> str:
        """Return the IPv4 address of this machine that the client connected to, if it is known."""
        transport = request.transport
        name: Any = None if transport is None else transport.get_extra_info("sockname")
        host = plain(name[0]) if isinstance(name, tuple) and name else ""  # pyright: ignore[reportUnknownArgumentType]
        by_proxy = self._proxies.trusts(plain(request.remote))
        return host if "." in host and not by_proxy else own_ipv4()

    # Requests of machines

    async def _ready(self, role: str | None) -> Answer:
        if role is not None and role not in ROLES:
            return Answer(400, encode({"status": "unknown role", "roles": ROLES}))
        reason = "draining" if self.closing else await self._unready()
        if reason is None:
            return Answer(200, b'{"status":"ready"}')
        return Answer(503, encode({"status": reason}))

    async def _metrics(self, request: web.BaseRequest) -> web.Response:
        """Return the metrics, to callers with the token and to direct callers on this machine."""
        token = self._metrics_token
        given = header_text(request, "Authorization").encode()
        known = token is not None and hmac.compare_digest(given, f"Bearer {token}".encode())
        if not known and (
            not is_here(plain(request.remote))
            or any(name in request.headers for name in _PROXY_MARKS)
        ):
            raise Refused(UNAUTHORIZED)
        text = (await self._report()).encode()
        return web.Response(body=text, headers={"Content-Type": CONTENT_TYPE})


_GATEWAY = "/gateway", "/gateway/"

_PROXY_MARKS = (FORWARDED_FOR, "Forwarded", "Via", "X-Real-IP")
"""Headers that proxies add to requests."""


def _shape(path: str) -> str:
    """Return a path without IDs and tokens, for the log."""
    return re.sub(r"[\w.-]{40,}|\d{6,}", "#", path)
