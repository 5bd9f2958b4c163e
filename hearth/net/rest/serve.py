"""Turns HTTP requests into calls of operations, and replies and errors into responses."""

import asyncio
import hmac
import logging
import re
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Any
from urllib.parse import unquote

from aiohttp import StreamReader, web
from aiohttp.abc import AbstractStreamWriter
from aiohttp.hdrs import HOST
from aiohttp.http import RawRequestMessage
from aiohttp.http_exceptions import HttpProcessingError
from aiohttp.web_protocol import RequestHandler

from hearth.actions.messages.attachments import upload_reader
from hearth.actions.messages.direct_uploads import take_in, take_in_named
from hearth.actions.unsupported import UNSUPPORTED
from hearth.core.errors import (
    BODY_TOO_LARGE,
    INTERNAL,
    INVALID_API_VERSION,
    INVALID_JSON,
    ROUTE_NOT_FOUND,
    SHUTTING_DOWN,
    UNAUTHORIZED,
    Refused,
    invalid_form,
    rate_limited,
)
from hearth.core.limits import Limit
from hearth.core.operations import ANONYMOUS, OPERATIONS, File, Operation, Png, Principal
from hearth.core.wire import encode
from hearth.edge.addresses import own_ipv4
from hearth.edge.metrics import CONTENT_TYPE, Metrics
from hearth.net.gateway.connection import Connection, Gateway
from hearth.net.gateway.upgrade import read_handshake, take_over
from hearth.net.proxies import FORWARDED_FOR, Proxies, counted_as, is_here, plain
from hearth.net.rest import oauth, qr, unsubscribe
from hearth.net.rest.bodies import read_body, read_query
from hearth.net.rest.files import Files, png_reply
from hearth.net.rest.reference import DOCUMENTS, unchanging
from hearth.net.rest.refusals import note_request
from hearth.net.rest.replies import JSON, JsonReply, is_ordinary, limit_lines
from hearth.net.rest.routes import Routes, parameters
from hearth.net.rest.sockets import Counts
from hearth.net.rest.static import SHARE, Static
from hearth.net.rest.trust import Trust
from hearth.world.gate import Check, Sent, call
from hearth.world.scopes import Open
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

VIA = "1.1 hearth"
"""A header of each 429. Without it, discord.py raises an error instead of waiting."""

SETUP = "/setup"
"""The path of the setup page, and of its requests."""

BODY_LIMIT_BYTES = 1024 * 1024
CROWDED_S = 5.0
"""Time to wait for an address with too many gateway connections."""

Voice = Callable[[asyncio.Transport, str, str, Callable[[], None]], asyncio.Protocol]
"""Returns the protocol of a connection to the voice gateway.

It gets the transport, the client's address ("" if unknown), the address that the client should send
media to, and a function to call when the connection ends.
"""

ROLES = ("gateway", "rest", "voice", "jobs")
"""The roles of nodes, which `/readyz?role=` accepts."""

_API = re.compile(r"^/api(?:/v(\d+))?(/.*)$")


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
        self._static = Static(bucket=None if world.direct is None else world.direct.origin)
        gateway.left = counts.leave
        self._public = public_url
        self._count = count
        self._files = Files(world)
        every = [*OPERATIONS.values(), *UNSUPPORTED.values()]
        self._routes = Routes(every)
        self._for_other_sites = {each.name for each in every if oauth.is_for_other_sites(each)}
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
        if name in self._for_other_sites:
            oauth.share(response)
        if self.leaving and not response.prepared:
            response.force_close()
        self.metrics.request(name, response.status, now() - start)
        return response

    async def _answer(self, request: web.BaseRequest) -> tuple[web.StreamResponse, str]:
        """Return the response, and the name under which the request is counted."""
        path = request.path
        name = "other"
        try:
            matched = _API.match(path)
            if matched is not None:
                if matched[2] in DOCUMENTS and request.method in ("GET", "HEAD"):
                    return unchanging(matched[2]).answer(request), name
                if oauth.is_browser(matched[2], request):
                    return oauth.to_page(request), name
                if request.method == "OPTIONS":
                    asked = request.headers.get("Access-Control-Request-Method", "OPTIONS")
                    operation, _ = self._find(asked, matched[1], matched[2])
                    if oauth.is_for_other_sites(operation):
                        return oauth.preflight(operation), name
                operation, values = self._find(request.method, matched[1], matched[2])
                name = operation.name
                return await self._api(request, operation, values), name
            if path in _GATEWAY:
                return self._gateway(request), "gateway"
            if path in ("/voice", "/voice/") and self.voice is not None:
                return self._voice(request, self.voice), "voice"
            if path == "/healthz":
                return self._respond(200, b'{"status":"ok"}'), name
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
                return self._respond(303, None, {"Location": "/"}), "share"
            if request.method in ("GET", "HEAD"):
                shown = self.page(path, request)
                if shown is not None:
                    return shown, name
            raise Refused(ROUTE_NOT_FOUND)
        except Refused as refused:
            await note_request(self.world, request, refused)
            return self._refuse(refused), name
        except web.HTTPRequestEntityTooLarge:
            await note_request(self.world, request, Refused(BODY_TOO_LARGE))
            return self._refuse(Refused(BODY_TOO_LARGE)), name
        except web.RequestPayloadError:
            # Chunks or a Content-Encoding are invalid, so nothing after them can be read.
            request.content.feed_eof()
            response = self._refuse(Refused(INVALID_JSON))
            response.force_close()
            return response, name
        except ConnectionError:
            raise
        except Exception:
            logger.exception("call failed method=%s route=%s", request.method, _shape(path))
            return self._refuse(Refused(INTERNAL)), name

    def page(self, path: str, request: web.BaseRequest) -> web.Response | None:
        """Return a file of the web client, or one that its pages show. Return None for others."""
        if path.startswith(qr.PREFIX):
            return qr.answer(path, self.world.settings.origin, self.trust)
        shown = self.trust.answer(path)
        return self._static.answer(path, request.headers) if shown is None else shown

    def client(self, request: web.BaseRequest) -> str:
        """Return the address of the client, or "" for a Unix socket."""
        return self._proxies.client(plain(request.remote), request.headers)

    # The API

    def _find(
        self, method: str, version: str | None, path: str
    ) -> tuple[Operation, Mapping[str, str]]:
        """Return the operation of a request, and the parameters in its path."""
        if version is not None and version not in ("9", "10"):
            raise Refused(INVALID_API_VERSION)
        if self.closing:
            raise Refused(SHUTTING_DOWN)
        return self._routes.find(method, path)

    async def _api(
        self, request: web.BaseRequest, operation: Operation, values: Mapping[str, str]
    ) -> web.StreamResponse:
        by_path = operation.scope.token_in_path
        who = ANONYMOUS if by_path else await self._who(request, operation)
        params: dict[str, Any] = parameters(operation, values)
        if not by_path and issubclass(operation.scope, Open):
            params["address"] = counted_as(self.client(request))
            if operation.name in oauth.TOKEN_ROUTES:
                params["client"] = _text(request, "Authorization")
        if operation.op is None and operation.name in _WANT_DOOR:
            params["gateway_url"] = self.gateway_url(request)
        elif operation.name == "execute_github_compatible_webhook":
            params["event"] = _text(request, "X-GitHub-Event")
        elif operation.path.startswith("/console/"):
            params["address"] = counted_as(self.client(request))
            params["proof"] = _text(request, "X-Hearth-Proof")
        elif operation.method != "GET" and operation.path.startswith(_WANT_CLIENT):
            params["address"] = counted_as(self.client(request))
            params["agent"] = _text(request, "User-Agent")
            params["properties"] = _text(request, "X-Super-Properties")
            params["language"] = _text(request, "Accept-Language")
            params["fingerprint"] = _text(request, "X-Fingerprint")

        async def read(check: Check) -> Sent:
            sent = Sent(reason=_reason(request))
            if operation.query is not None:
                sent.query = read_query(request, operation)
            if operation.body is not None:
                sent.body, sent.uploads = await read_body(
                    self.world, operation.scope.sender(who, params), request, operation, check
                )
                if self.world.direct is not None:
                    await take_in_named(self.world, who.user_id, sent.body)
                # The token may have been revoked during a long upload.
                tokens = self.world.tokens
                if who.token and not tokens.knows(who):
                    token = request.headers.get("Authorization", "")
                    if await tokens.authenticate(token) is None:
                        raise Refused(UNAUTHORIZED)
            return sent

        reply = await call(self.world, operation, who, params, read=read)
        if operation.status == 204 or reply.value is None:
            if is_ordinary(request):
                return JsonReply(204, b"", limit_lines(reply.limit, self.world.clock.wall()))
            return self._respond(204, None, limit=reply.limit)
        if isinstance(reply.value, File):
            return await self._files.download(
                request, reply.value, self._limit_headers(reply.limit)
            )
        if isinstance(reply.value, Png):
            return png_reply(reply.value, self._limit_headers(reply.limit))
        if operation.returns is str:
            headers = self._limit_headers(reply.limit)
            return web.Response(text=reply.value, content_type=operation.text_type, headers=headers)
        body, status = encode(reply.value), 201 if reply.created else operation.status
        if "client" in params:
            return self._respond(200, body, {**oauth.NO_STORE}, reply.limit)
        if is_ordinary(request):
            lines = limit_lines(reply.limit, self.world.clock.wall())
            return JsonReply(status, body, lines)
        return self._respond(status, body, limit=reply.limit)

    async def _upload(self, request: web.BaseRequest, name: str) -> web.Response:
        """Store the bytes of an announced file. POST says that they are in the bucket."""
        if request.method == "POST":
            await take_in(self.world, name)
            return web.Response(status=200)
        params = {"upload_filename": name, "address": counted_as(self.client(request))}
        read = upload_reader(self.world, name, request.content.iter_any())
        await call(self.world, OPERATIONS["put_upload"], ANONYMOUS, params, read=read)
        return web.Response(status=200)

    async def _who(self, request: web.BaseRequest, operation: Operation) -> Principal:
        token = request.headers.get("Authorization")
        if token is None:
            if issubclass(operation.scope, Open):
                return ANONYMOUS
            raise Refused(UNAUTHORIZED)
        who = await self.world.tokens.authenticate(token)
        if who is None and operation.oauth:
            who = await oauth.bearer_of(self.world, token)
        if who is None:
            if issubclass(operation.scope, Open):
                return ANONYMOUS
            raise Refused(UNAUTHORIZED)
        self._count(who)
        return who

    # The gateway

    def gateway_url(self, request: web.BaseRequest) -> str:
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

        def connect(transport: asyncio.Transport) -> asyncio.Protocol:
            key = self._counts.enter(address) or ""
            return make(transport, ip, media_ip, partial(self._counts.leave, key))

        return take_over(request, connect)

    def _reached(self, request: web.BaseRequest) -> str:
        """Return the IPv4 address of this machine that the client connected to, if it is known."""
        transport = request.transport
        name: Any = None if transport is None else transport.get_extra_info("sockname")
        host = plain(name[0]) if isinstance(name, tuple) and name else ""  # pyright: ignore[reportUnknownArgumentType]
        by_proxy = self._proxies.trusts(plain(request.remote))
        return host if "." in host and not by_proxy else own_ipv4()

    # Requests of machines

    async def _ready(self, role: str | None) -> web.Response:
        if role is not None and role not in ROLES:
            return self._respond(400, encode({"status": "unknown role", "roles": ROLES}))
        reason = "draining" if self.closing else await self._unready()
        if reason is None:
            return self._respond(200, b'{"status":"ready"}')
        return self._respond(503, encode({"status": reason}))

    async def _metrics(self, request: web.BaseRequest) -> web.Response:
        """Return the metrics, to callers with the token and to direct callers on this machine."""
        token = self._metrics_token
        given = _text(request, "Authorization").encode()
        known = token is not None and hmac.compare_digest(given, f"Bearer {token}".encode())
        if not known and (
            not is_here(plain(request.remote))
            or any(name in request.headers for name in _PROXY_MARKS)
        ):
            raise Refused(UNAUTHORIZED)
        text = (await self._report()).encode()
        return web.Response(body=text, headers={"Content-Type": CONTENT_TYPE})

    # Responses

    def _refuse(self, refused: Refused) -> web.Response:
        headers = dict(refused.headers)
        status = refused.error.status
        if status == 429:
            retry_after = float(refused.more["retry_after"])
            headers["Retry-After"] = str(max(1, -int(-retry_after // 1)))
            headers["Via"] = VIA
            if refused.more.get("global"):
                headers["X-RateLimit-Scope"] = "global"
            else:
                headers["X-RateLimit-Scope"] = "user"
        return self._respond(status, encode(refused.body), headers, refused.limit)

    def _respond(
        self,
        status: int,
        body: bytes | None,
        headers: dict[str, str] | None = None,
        limit: Limit | None = None,
    ) -> web.Response:
        headers = headers or {}
        if body is not None:
            headers["Content-Type"] = JSON
        headers |= self._limit_headers(limit)
        return web.Response(status=status, body=body, headers=headers)

    def _limit_headers(self, limit: Limit | None) -> dict[str, str]:
        lines = limit_lines(limit, self.world.clock.wall()).splitlines()
        return dict(line.split(": ", 1) for line in lines)


_GATEWAY = "/gateway", "/gateway/"

_PROXY_MARKS = (FORWARDED_FOR, "Forwarded", "Via", "X-Real-IP")
"""Headers that proxies add to requests."""

_WANT_DOOR = frozenset({"get_gateway", "get_bot_gateway"})

_WANT_CLIENT = "/auth/", "/users/@me", "/applications/"
"""Operations that need facts about the client, because they check an identity."""


def _text(request: web.BaseRequest, name: str) -> str:
    """Return a header as text. Invalid UTF-8 becomes question marks."""
    return request.headers.get(name, "").encode(errors="replace").decode()


def _reason(request: web.BaseRequest) -> str | None:
    """Return X-Audit-Log-Reason: percent-encoded UTF-8 with 1 to 512 characters."""
    header = request.headers.get("X-Audit-Log-Reason")
    if header is None:
        return None
    try:
        reason = unquote(header, errors="strict").strip()
        reason.encode()
    except UnicodeError:
        reason = ""
    if len(reason) > 512 or (header and not reason):
        raise invalid_form(
            (("reason",), "BASE_TYPE_BAD_LENGTH", "Must be between 1 and 512 in length.")
        )
    return reason or None


def _shape(path: str) -> str:
    """Return a path without IDs and tokens, for the log."""
    return re.sub(r"[\w.-]{40,}|\d{6,}", "#", path)
