"""The top-level HTTP handler: routes each path to the API, a gateway, files or the client."""

import asyncio
import hmac
import logging
import re
from collections.abc import Awaitable, Callable, Mapping
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Protocol

from aiohttp import StreamReader, web
from aiohttp.abc import AbstractStreamWriter
from aiohttp.hdrs import HOST
from aiohttp.http import RawRequestMessage
from aiohttp.http_exceptions import HttpProcessingError
from aiohttp.web_protocol import RequestHandler
from msgspec.structs import replace

from hearth.core.errors import (
    BODY_TOO_LARGE,
    INTERNAL,
    INVALID_JSON,
    ROUTE_NOT_FOUND,
    SHUTTING_DOWN,
    UNAUTHORIZED,
    ApiError,
    rate_limited,
)
from hearth.core.i18n.negotiation import get_translations
from hearth.core.operations import (
    CalendarFile,
    FileDownload,
    OperationResult,
    PngImage,
    Principal,
)
from hearth.core.ports.errors import OUTAGE_REASONS
from hearth.core.serialization import encode
from hearth.net.gateway.connection import Gateway, GatewayConnection
from hearth.net.gateway.websocket.handshake import parse_handshake, upgrade_connection
from hearth.net.proxies import TrustedProxies, normalize_ip, rate_limit_key
from hearth.net.rest import companion, oauth, qr, unsubscribe, uploads
from hearth.net.rest.api import RestApi, Route, header_text
from hearth.net.rest.files import FileRoutes, calendar_response, png_response
from hearth.net.rest.http_server import ConnectionLimiter
from hearth.net.rest.identity import IconRoutes
from hearth.net.rest.invite_preview import INVITE_PATH, load_preview
from hearth.net.rest.pacing import PacedWriter
from hearth.net.rest.reference import DOCUMENT_PATHS, cached_document
from hearth.net.rest.request_log import record_failed_request
from hearth.net.rest.responses import ApiResponse, error_response, parse_headers, rate_limit_headers
from hearth.net.rest.static import DIST, SHARE_PATH, StaticRoutes
from hearth.net.rest.trust_page import TrustPage
from hearth.net.rest.versions import API_PATH, downgrade_error
from hearth.net.voice.protocol import VoiceClientInfo
from hearth.runtime.runtime import Runtime
from hearth.util.addresses import local_ipv4
from hearth.util.fair_queue import compute_threads, on_behalf_of
from hearth.util.hosts import has_labels
from hearth.util.metrics import CONTENT_TYPE, Metrics

if TYPE_CHECKING:
    from hearth.net.rest.archive.routes import ArchiveRoutes

logger = logging.getLogger(__name__)


class _InvalidHttpFilter(logging.Filter):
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

http_logger.addFilter(_InvalidHttpFilter())

SETUP_PATH = "/setup"
"""The path of the setup page, and of its requests."""

MAX_BODY_BYTES = 1024 * 1024
MAX_CACHED_URLS = 1000
CONNECTION_RETRY_AFTER_S = 5.0
"""Retry delay for an IP address with too many gateway connections."""

VoiceProtocolFactory = Callable[
    [asyncio.Transport, VoiceClientInfo, Callable[[], None]], asyncio.Protocol
]
"""Returns the protocol of a connection to the voice gateway.

It gets the transport, the client, and a function to call when the connection ends.
"""

ROLES = ("gateway", "rest", "voice", "jobs")
"""The roles of nodes, which `/readyz?role=` accepts."""


class SetupHandler(Protocol):
    """The back end of a new server's setup page."""

    async def handle(self, request: web.BaseRequest) -> web.Response:
        """Answer a request of the page."""
        ...

    async def locate_code(self) -> str | None:
        """Return where the operator finds the code, or None once the setup has ended."""
        ...


class HttpApp:
    """One process's HTTP application.

    `count` charges a caller's global rate limit, and `limiter` counts gateway connections per IP
    address. `unready` returns why the server is not ready, or None. `report` returns the whole
    server's metrics.
    """

    def __init__(
        self,
        runtime: Runtime,
        gateway: Gateway,
        *,
        public_url: str | None,
        count: Callable[[Principal], None],
        proxies: TrustedProxies,
        limiter: ConnectionLimiter,
        metrics: Metrics,
        report: Callable[[], Awaitable[str]],
        unready: Callable[[], Awaitable[str | None]],
        has_clients: bool = True,
        workers: int = 1,
    ) -> None:
        self.runtime = runtime
        self.gateway = gateway
        self.metrics = metrics
        self.closing = False
        self.draining = False
        """Whether each response is the last one on its connection."""
        self.voice: VoiceProtocolFactory | None = None
        """Creates voice gateway connections. Set once the media address is known."""
        self.same_address = True
        """Whether a bot's media must come from the address of its gateway connection."""
        self._proxies = proxies
        self._limiter = limiter
        self._report = report
        self._unready = unready
        self.trust = TrustPage()
        self.setup: SetupHandler | None = None
        """Handles the setup page until a new server is set up."""
        bucket = None if runtime.files.presigner is None else runtime.files.presigner.origin
        self._static = StaticRoutes(DIST if has_clients else None, bucket=bucket)
        gateway.web_client = self._static.client
        gateway.on_close = limiter.release
        self._public_url = public_url
        self._api = RestApi(runtime, count, self.client_ip, self.gateway_url)
        self._files = FileRoutes(runtime)
        self._icons = IconRoutes(runtime)
        self._urls: dict[str, str] = {}
        self._workers = workers

    @cached_property
    def _archive(self) -> "ArchiveRoutes":
        from hearth.net.rest.archive.routes import ArchiveRoutes

        return ArchiveRoutes(self.runtime, self._workers)

    def create_request(
        self,
        message: RawRequestMessage,
        payload: StreamReader,
        protocol: RequestHandler,
        writer: AbstractStreamWriter,
        task: asyncio.Task[None],
    ) -> web.BaseRequest:
        """Create a request with Hearth's body size limit. This is aiohttp's request factory."""
        if message.method == "GET":
            writer = PacedWriter(protocol, task.get_loop(), self._proxies, message.headers)
        return web.BaseRequest(
            message,
            payload,
            protocol,
            writer,
            task,
            task.get_loop(),
            client_max_size=MAX_BODY_BYTES,
        )

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        """Handle one request. This is aiohttp's entry point."""
        now = self.runtime.clock.now
        start = now()
        try:
            response, name = await self._route(request)
        except ConnectionError as error:
            if request.transport is not None and not request.transport.is_closing():
                raise
            error.__traceback__ = None
            return web.Response(status=400)  # Nobody is left to read it.
        finally:
            # The body keeps its error, whose frames would keep the body and its buffers alive.
            if (body_error := request.content.exception()) is not None:
                body_error.__traceback__ = None
        if not request.content.is_eof() and "Content-Encoding" in request.headers:
            # aiohttp would inflate the rest to discard it: a gigabyte for each megabyte sent.
            request.protocol._lingering_time = 0  # pyright: ignore[reportPrivateUsage]
        if isinstance(response, ApiResponse):
            response.closes_connection |= self.draining
            response = response.to_aiohttp(request)
        elif self.draining and not response.prepared:
            response.force_close()
        self.metrics.record_request(name, response.status, now() - start)
        return response

    async def _route(
        self, request: web.BaseRequest
    ) -> tuple[ApiResponse | web.StreamResponse, str]:
        """Return the response and its label for metrics."""
        path = request.path
        name = "other"
        try:
            matched = API_PATH.match(path)
            if matched is not None:
                if matched[2] in DOCUMENT_PATHS and request.method in ("GET", "HEAD"):
                    return cached_document(matched[2]).respond(request), name
                if oauth.is_browser(matched[2], request):
                    return oauth.redirect_to_page(request), name
                if self.closing:
                    raise ApiError(SHUTTING_DOWN)
                if request.method == "OPTIONS":
                    method = request.headers.get("Access-Control-Request-Method", "OPTIONS")
                    route = self._api.route(method, path)
                    if route.allows_cors:
                        return oauth.preflight(route.operation), name
                route = self._api.route(request.method, path)
                return await self._handle_api_request(request, route), route.operation.name
            if path in _GATEWAY_PATHS:
                return self._upgrade_gateway(request), "gateway"
            if path in ("/voice", "/voice/") and self.voice is not None:
                return self._upgrade_voice(request, self.voice), "voice"
            if path == "/healthz":
                return ApiResponse(200, b'{"status":"ok"}'), name
            if path == oauth.DISCOVERY_PATH:
                return oauth.discovery_response(self.runtime), name
            if path == "/readyz":
                return await self._handle_readyz(request.query.get("role")), name
            if path == "/metrics":
                return await self._handle_metrics(request), name
            if path.startswith(uploads.PREFIX):
                address = rate_limit_key(self.client_ip(request))
                with on_behalf_of(address):
                    return await uploads.respond(self.runtime, request, address), "upload"
            if path.startswith(("/cdn/", "/media/")) and request.method in ("GET", "HEAD"):
                with on_behalf_of(rate_limit_key(self.client_ip(request))):
                    return await self._files.respond(request, path.split("/", 2)[2]), "file"
            if path.startswith(unsubscribe.PREFIX) and request.method in ("GET", "HEAD", "POST"):
                return await unsubscribe.respond(self.runtime, request), "unsubscribe"
            if path.startswith(companion.PREFIX) and request.method in ("GET", "HEAD"):
                data = self.runtime.settings.data
                return await asyncio.to_thread(companion.respond, path, data), "file"
            if path == SETUP_PATH and request.method == "POST" and self.setup is not None:
                return await self.setup.handle(request), "setup"
            if path == SHARE_PATH and request.method == "POST":
                return web.Response(status=303, headers={"Location": "/"}), "share"
            if request.method in ("GET", "HEAD"):
                if self.runtime.settings.public_archive and path.startswith(_ARCHIVE_PATHS):
                    address = rate_limit_key(self.client_ip(request))
                    with on_behalf_of(address):
                        return await self._archive.respond(request, address), "archive"
                page = await self.page(path, request)
                if page is not None:
                    return page, name
            raise ApiError(ROUTE_NOT_FOUND)
        except Exception as error:  # noqa: BLE001 - it is logged
            return await self._handle_error(request, error), name

    async def _handle_error(self, request: web.BaseRequest, error: Exception) -> ApiResponse:
        """Return the response to a request that has failed.

        Log errors that are not the client's.
        """
        if isinstance(error, ConnectionError):
            raise error
        wall = self.runtime.clock.wall
        if isinstance(error, web.HTTPRequestEntityTooLarge):
            error = ApiError(BODY_TOO_LARGE)
        if isinstance(error, ApiError):
            await record_failed_request(self.runtime, request, error)
            return downgrade_error(request.path, error_response(error, wall()))
        if isinstance(error, web.RequestPayloadError):
            # Chunks or a Content-Encoding are invalid, so nothing after them can be read.
            request.content.feed_eof()
            return replace(error_response(ApiError(INVALID_JSON), wall()), closes_connection=True)
        route = _redact_path(request.path)
        logger.error("request failed method=%s route=%s", request.method, route, exc_info=error)
        return error_response(ApiError(INTERNAL), wall())

    async def page(self, path: str, request: web.BaseRequest) -> web.Response | None:
        """Return a file of the web client, or one that its pages show. Return None for others."""
        if path.startswith(qr.PREFIX):
            peer = normalize_ip(request.remote)
            used = self._proxies.origin(peer, request.headers, request.scheme, request.host)
            draw = partial(qr.respond, path, qr.link_origin(self._public_url, used), self.trust)
            with on_behalf_of(rate_limit_key(self.client_ip(request))):
                return await compute_threads.run(draw)
        if (page := self.trust.respond(path)) is not None:
            return page
        if (icon := await self._icons.respond(request)) is not None:
            return icon
        settings, edit = self.runtime.settings, None
        if invite := INVITE_PATH.fullmatch(path):
            texts = get_translations(request.headers.get("Accept-Language", ""))
            address = rate_limit_key(self.client_ip(request))
            edit = (await load_preview(self.runtime, invite[1], address, texts)).add_to
        elif settings.public_archive and path.startswith("/channels/"):
            address = rate_limit_key(self.client_ip(request))
            public = await self._archive.describe_link(path, address)
            edit = None if public is None else public.add_to
        elif self.setup and path in ("/", SETUP_PATH) and (log := await self.setup.locate_code()):
            edit = partial(_mark_for_setup, log)
        return self._static.respond(
            path, request.headers, settings.direct_gifs, settings.identity, edit
        )

    def client_ip(self, request: web.BaseRequest) -> str:
        """Return the address of the client, or "" for a Unix socket."""
        return self._proxies.client_ip(normalize_ip(request.remote), request.headers)

    # The API

    async def _handle_api_request(
        self, request: web.BaseRequest, route: Route
    ) -> ApiResponse | web.StreamResponse:
        try:
            response = await self._render_result(
                request, route, await self._api.call(request, route)
            )
        except Exception as error:  # noqa: BLE001 - it is logged
            response = await self._handle_error(request, error)
        if route.allows_cors:
            oauth.add_cors_headers(response)
        return response

    async def _render_result(
        self, request: web.BaseRequest, route: Route, result: OperationResult
    ) -> ApiResponse | web.StreamResponse:
        """Render a result of any type: JSON, file, image or text."""
        value = result.value
        if not isinstance(value, CalendarFile | FileDownload | PngImage | str):
            return await self._api.build_response(request, route, result)
        headers = parse_headers(rate_limit_headers(result.limit, self.runtime.clock.wall()))
        if isinstance(value, FileDownload):
            return await self._files.download(request, value, headers)
        if isinstance(value, CalendarFile):
            return calendar_response(value, headers)
        if isinstance(value, PngImage):
            return png_response(value, headers)
        return web.Response(text=value, content_type=route.operation.text_type, headers=headers)

    # The gateway

    def gateway_url(self, request: web.BaseRequest) -> str:
        """Return the URL of the gateway for this caller, without a query."""
        return self._gateway_url(
            normalize_ip(request.remote), request.headers, request.scheme, request.host
        )

    def _gateway_url(self, peer: str, headers: Mapping[str, str], scheme: str, host: str) -> str:
        origin = self._public_url or self._proxies.origin(peer, headers, scheme, host)
        url = self._urls.get(origin)
        if url is None:
            if len(self._urls) > MAX_CACHED_URLS:
                self._urls.clear()
            url = self._urls[origin] = "ws" + origin.removeprefix("http").rstrip("/") + "/gateway"
        return url

    def upgrade(self, transport: asyncio.Transport, data: bytes) -> bool:
        """Upgrade a gateway connection without aiohttp if possible. Return whether that worked.

        `_upgrade_gateway` handles unusual and invalid handshakes.
        """
        if not data.startswith(b"GET /gateway"):
            return False
        start = self.runtime.clock.now()
        handshake = parse_handshake(data)
        if handshake is None or handshake.path not in _GATEWAY_PATHS:
            return False
        name: Any = transport.get_extra_info("peername")
        peer = normalize_ip(name[0]) if isinstance(name, tuple) else ""  # pyright: ignore[reportUnknownArgumentType]
        address = self._proxies.client_ip(peer, handshake.headers)
        if not self._limiter.has_capacity(address):
            return False
        scheme = "http" if transport.get_extra_info("sslcontext") is None else "https"
        url = self._gateway_url(peer, handshake.headers, scheme, handshake.headers[HOST])
        try:
            handshake.accept(transport, partial(self._connect, handshake.query, url, address))
        except Exception:
            logger.exception("handshake failed")
        self.metrics.record_request("gateway", 101, self.runtime.clock.now() - start)
        return True

    def _upgrade_gateway(self, request: web.BaseRequest) -> web.StreamResponse:
        address = self.client_ip(request)
        if not self._limiter.has_capacity(address):
            raise rate_limited(CONNECTION_RETRY_AFTER_S)
        query, url = dict(request.query), self.gateway_url(request)
        return upgrade_connection(request, partial(self._connect, query, url, address))

    def _connect(
        self,
        query: dict[str, str],
        url: str,
        address: str,
        transport: asyncio.Transport,
        response: bytes = b"",
    ) -> GatewayConnection:
        key = self._limiter.acquire(address) or ""
        return GatewayConnection(self.gateway, transport, query, url, key, response)

    def _upgrade_voice(
        self, request: web.BaseRequest, factory: VoiceProtocolFactory
    ) -> web.StreamResponse:
        address = self.client_ip(request)
        if not self._limiter.has_capacity(address):
            raise rate_limited(CONNECTION_RETRY_AFTER_S)
        remote_ip = normalize_ip(address)
        # A proxy may have replaced the host with that of its upstream.
        is_direct = remote_ip == normalize_ip(request.remote)
        host = request.headers.get("Host", "").partition(":")[0] if is_direct else ""
        agent = request.headers.get("User-Agent", "").encode("ascii", "ignore").decode()
        caller = VoiceClientInfo(
            ip=remote_ip if self.same_address else "",
            media_ip=self._local_ip(request),
            user_agent=agent,
            remote_ip=remote_ip,
            host=host if has_labels(host) else "",
        )

        def connect(transport: asyncio.Transport) -> asyncio.Protocol:
            key = self._limiter.acquire(address) or ""
            return factory(transport, caller, partial(self._limiter.release, key))

        return upgrade_connection(request, connect)

    def _local_ip(self, request: web.BaseRequest) -> str:
        """Return the IPv4 address of this machine that the client connected to, if it is known."""
        transport = request.transport
        name: Any = None if transport is None else transport.get_extra_info("sockname")
        host = normalize_ip(name[0]) if isinstance(name, tuple) and name else ""  # pyright: ignore[reportUnknownArgumentType]
        by_proxy = self._proxies.trusts(normalize_ip(request.remote))
        return host if "." in host and not by_proxy else local_ipv4()

    # Health checks and metrics

    async def _handle_readyz(self, role: str | None) -> ApiResponse:
        if role is not None and role not in ROLES:
            return ApiResponse(400, encode({"status": "unknown role", "roles": ROLES}))
        reason = "draining" if self.closing else await self._unready()
        # Load balancers pass a role. They must not remove every node over a shared outage.
        if reason is None or (role is not None and reason in OUTAGE_REASONS):
            return ApiResponse(200, b'{"status":"ready"}')
        return ApiResponse(503, encode({"status": reason}))

    async def _handle_metrics(self, request: web.BaseRequest) -> web.Response:
        """Return the metrics. Local callers need the token too: a tunnel's visitors look local."""
        expected = f"Bearer {self.runtime.settings.get_metrics_token()}".encode()
        if not hmac.compare_digest(header_text(request, "Authorization").encode(), expected):
            raise ApiError(UNAUTHORIZED)
        text = (await self._report()).encode()
        return web.Response(body=text, headers={"Content-Type": CONTENT_TYPE})


_GATEWAY_PATHS = "/gateway", "/gateway/"
_ARCHIVE_PATHS = "/archive", "/sitemap", "/robots.txt"


def _mark_for_setup(log: str, page: str) -> str:
    """Make the web client ask for the setup code, which is in `log`."""
    return page.replace("</head>", f'<meta name="setup" content="{log}"></head>', 1)


def _redact_path(path: str) -> str:
    """Return a path without IDs and tokens, for the log."""
    return re.sub(r"(?<=^/upload/).+|[\w.-]{40,}|\d{6,}", "#", path)
