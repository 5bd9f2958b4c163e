"""A proxy that makes a second Hearth as strict and unreliable as Discord.

It checks requests with `discord_requests.py`, and adds Discord's limits for webhooks, history,
uploads, attachment links and gateway sessions. Hearth itself has its errors for threads and forums.
"""

import asyncio
import json
import re
import secrets
from collections import Counter, defaultdict, deque
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractContextManager, asynccontextmanager, suppress
from email import message_from_bytes
from io import BytesIO
from time import monotonic
from typing import Any, Literal

from aiohttp import ClientError, ClientSession, ClientWebSocketResponse, TCPConnector, web
from yarl import URL

from tests.support.fakes.discord_api import DiscordApiError, serve_in_thread
from tests.support.fakes.discord_requests import find_operation, request_errors

Fault = Literal["error", "limited", "dropped", "late_error"] | DiscordApiError
"""Status 500, 429 or a given error instead of the effect. No reply or status 502 after it."""

IDENTIFY, RESUME = 2, 6

HISTORY_WINDOW_FACTOR = 2.5

_HISTORY_OPERATIONS = "list_messages", "get_message"

_FORWARDED_HEADERS = ("authorization", "content-type", "retry-after", "x-ratelimit-", "x-audit-")
_ATTACHMENT_URL = re.compile(r'(/cdn/attachments/[^"?\s]+)\??')
_LINK_SIGNATURE = re.compile(r"signed=(\w+)&?")


class DiscordFront:
    """The API, gateway and CDN of the Hearth at `upstream`. Tests change attributes at any time."""

    def __init__(self, upstream: str, http: ClientSession) -> None:
        self.url = ""
        self.down = False
        """Whether new requests get status 502. `disconnect` ends open gateway connections."""
        self.max_file, self.max_upload = 20 << 20, 25 << 20
        self.webhook_limit, self.window_s = 5, 2.0
        """Requests per webhook in a window. A channel's history takes as many in a longer one."""
        self.posts_per_minute = 30
        """For each webhook, which stands for its channel. No header announces this limit."""
        self.retry_after_s = 0.3
        """The wait that the fault `limited` demands."""
        self.alter: Callable[[dict[str, Any]], dict[str, Any]] | None = None
        """Changes each object in a response, to show what only Discord can make."""
        self.serves_files = True
        self.sessions_left = 1000
        self.identifies = self.resumes = 0
        self.requests: Counter[str] = Counter()
        self.bodies: defaultdict[str, list[Any]] = defaultdict(list)
        self.violations: list[str] = []
        """Requests that a correct client never sends."""
        self._upstream, self._http = upstream, http
        self._loop = asyncio.get_running_loop()
        self._faults: defaultdict[str, deque[Fault]] = defaultdict(deque)
        self._windows: dict[tuple[str, str], tuple[float, int]] = {}
        self._blocked_until: dict[tuple[str, str], float] = {}
        self._posted_at: defaultdict[str, deque[float]] = defaultdict(deque)
        self._sockets: set[web.WebSocketResponse] = set()
        self._signature = secrets.token_hex(8)

    def settings(self) -> dict[str, str]:
        """Return the environment that makes a server take this proxy for Discord."""
        return {
            "HEARTH_IMPORTS_DISCORD_URL": self.url,
            "HEARTH_IMPORTS_DISCORD_FILES_URL": self.url,
        }

    def fail(self, operation: str, *faults: Fault) -> None:
        """Queue one fault for each of the next requests of an operation."""
        self._faults[operation].extend(faults)

    def recover(self) -> None:
        """Drop the queued faults."""
        self._faults.clear()

    def expire_links(self) -> None:
        """Expire all attachment URLs issued so far."""
        self._signature = secrets.token_hex(8)

    def disconnect(self, code: int = 4000) -> None:
        """Close all gateway connections."""
        for socket in list(self._sockets):
            asyncio.run_coroutine_threadsafe(socket.close(code=code), self._loop)

    async def handle(self, request: web.Request) -> web.StreamResponse:
        """Answer any request."""
        if self.down:
            return _bad_gateway()
        try:
            if request.headers.get("Upgrade", "").lower() == "websocket":
                return await self._serve_gateway(request)
            if not request.path.startswith("/api/"):
                return await self._serve_file(request)
            return await self._serve_api(request)
        except DiscordApiError as error:
            return web.json_response(error.body, status=error.status)
        except (ClientError, ConnectionError):
            return _bad_gateway()

    async def _serve_api(self, request: web.Request) -> web.Response:
        operation = await self._validate(request)
        faults = self._faults[operation]
        fault = faults.popleft() if faults else None
        rate_headers = self._limit_rate(operation, request, is_forced=fault == "limited")
        if isinstance(fault, DiscordApiError):
            raise fault
        if fault == "error":
            raise DiscordApiError(500, 0, "500: Internal Server Error")
        response = await self._forward(request, request.raw_path)
        response.headers.update(rate_headers)
        if text := response.text:
            text = self._rewrite_urls(text)
            if self.alter:
                text = json.dumps(json.loads(text, object_hook=self.alter))
            if operation == "get_bot_gateway" and response.status == 200:
                gateway = json.loads(text)
                limit = {"total": 1000, "remaining": self.sessions_left, "max_concurrency": 1}
                gateway["session_start_limit"] |= limit
                text = json.dumps(gateway)
            response.text = text
        if fault == "dropped" and request.transport:
            request.transport.abort()
        return _bad_gateway() if fault == "late_error" else response

    async def _validate(self, request: web.Request) -> str:
        """Record a request and return its operation, or raise Discord's error for it."""
        operation = find_operation(request.method, request.path)
        if operation is None:
            self.violations.append(f"Discord has no {request.method} {request.path}")
            raise DiscordApiError(404, 0, "404: Not Found")
        body, sizes = await _read_body(request)
        self.requests[operation] += 1
        self.bodies[operation].append(body)
        errors = request_errors(operation, request.query, body)
        if not request.headers.get("User-Agent", "").startswith("DiscordBot ("):
            errors.append(f"{operation}: not a bot's User-Agent")
        if errors:
            self.violations += errors
            raise DiscordApiError(400, 50035, "Invalid Form Body")
        if sum(sizes) > self.max_upload or max(sizes, default=0) > self.max_file:
            raise DiscordApiError(413, 40005, "Request entity too large")
        return operation

    def _limit_rate(self, operation: str, request: web.Request, is_forced: bool) -> dict[str, str]:
        """Return the rate limit headers, or raise status 429."""
        now, bucket = monotonic(), (operation, "/".join(request.path.split("/")[3:5]))
        if now < self._blocked_until.get(bucket, 0):
            self.violations.append(f"{operation} came before the end of retry_after")
        ends_at, count = self._windows.get(bucket, (0, 0))
        if ends_at <= now:
            factor = HISTORY_WINDOW_FACTOR if operation in _HISTORY_OPERATIONS else 1
            ends_at, count = now + self.window_s * factor, 0
        wait_s = ends_at - now if count >= self.webhook_limit else 0
        if operation == "execute_webhook" and not (is_forced or wait_s):
            wait_s = self._count_post(bucket[1], now)
        if is_forced or wait_s:
            wait_s = self.retry_after_s if is_forced else wait_s
            self._blocked_until[bucket] = now + wait_s
            self.requests["rate_limited"] += 1
            extra = {"retry_after": wait_s, "global": False}
            raise DiscordApiError(429, 0, "You are being rate limited.", **extra)
        if not (bucket[1].startswith("webhooks/") or operation in _HISTORY_OPERATIONS):
            return {}
        self._windows[bucket] = ends_at, count + 1
        return {
            "X-RateLimit-Bucket": operation.encode().hex(),
            "X-RateLimit-Limit": str(self.webhook_limit),
            "X-RateLimit-Remaining": str(self.webhook_limit - count - 1),
            "X-RateLimit-Reset-After": f"{ends_at - now + 0.0005:.3f}",
        }

    def _count_post(self, webhook: str, now: float) -> float:
        """Count a post, or return how long it must wait."""
        times = self._posted_at[webhook]
        while times and times[0] <= now - 60:
            times.popleft()
        if len(times) >= self.posts_per_minute:
            return times[0] + 60 - now
        times.append(now)
        return 0

    async def _serve_file(self, request: web.Request) -> web.Response:
        self.requests["file"] += 1
        if "Authorization" in request.headers:
            self.violations.append("the file host got a token")
        is_valid = self.serves_files and request.query.get("signed") == self._signature
        if "/attachments/" in request.path and not is_valid:
            return web.Response(status=404, text="This content is no longer available.")
        return await self._forward(request, "/cdn" + _LINK_SIGNATURE.sub("", request.raw_path))

    async def _forward(self, request: web.Request, path: str) -> web.Response:
        async with self._http.request(
            request.method,
            URL(self._upstream + path, encoded=True),
            headers=_forwarded(request.headers),
            data=BytesIO(content) if (content := await request.read()) else None,
            allow_redirects=False,
        ) as reply:
            headers = _forwarded(reply.headers)
            return web.Response(status=reply.status, body=await reply.read(), headers=headers)

    def _rewrite_urls(self, text: str) -> str:
        text = text.replace(self._upstream.removeprefix("http"), self.url.removeprefix("http"))
        text = _ATTACHMENT_URL.sub(rf"\1?signed={self._signature}&", text)
        return text.replace(f"{self.url}/cdn/", f"{self.url}/")

    async def _serve_gateway(self, request: web.Request) -> web.WebSocketResponse:
        if dict(request.query) != {"v": "10", "encoding": "json"}:
            self.violations.append(f"the gateway got the query {request.query_string!r}")
        async with self._http.ws_connect(self._upstream + request.raw_path) as upstream:
            client = web.WebSocketResponse(compress=False)
            await client.prepare(request)
            self._sockets.add(client)
            events = asyncio.create_task(self._relay_events(upstream, client))
            try:
                with suppress(ConnectionError):
                    async for frame in client:
                        self._count_command(frame.json()["op"])
                        await upstream.send_str(frame.data)
            finally:
                self._sockets.discard(client)
                # Code 1000 would end the session, which the client may want to resume.
                await upstream.close(code=4000)
                await events
        return client

    async def _relay_events(
        self, upstream: ClientWebSocketResponse, client: web.WebSocketResponse
    ) -> None:
        with suppress(ConnectionError):
            async for frame in upstream:
                if isinstance(frame.data, str):
                    await client.send_str(self._rewrite_urls(frame.data))
        await client.close(code=max(upstream.close_code or 0, 4000))

    def _count_command(self, opcode: int) -> None:
        self.resumes += opcode == RESUME
        if opcode == IDENTIFY:
            if not self.sessions_left:
                self.violations.append("IDENTIFY over the daily limit, which resets the token")
            self.identifies += 1
            self.sessions_left = max(self.sessions_left - 1, 0)


def _bad_gateway() -> web.Response:
    return web.Response(status=502, text="<h1>Bad gateway</h1>", content_type="text/html")


def _forwarded(headers: Any) -> dict[str, str]:
    return {k: v for k, v in headers.items() if k.lower().startswith(_FORWARDED_HEADERS)}


async def _read_body(request: web.Request) -> tuple[Any, list[int]]:
    """Return a request's JSON, and the sizes of its files."""
    content = await request.read()
    if request.content_type != "multipart/form-data":
        return json.loads(content or "null"), []
    head = f"Content-Type: {request.headers['Content-Type']}\r\n\r\n".encode()
    parts: dict[Any, Any] = {
        part.get_param("name", header="Content-Disposition"): part.get_payload(decode=True)
        for part in message_from_bytes(head + content).walk()
        if not part.is_multipart()
    }
    return json.loads(parts.pop("payload_json", "{}")), [*map(len, parts.values())]


@asynccontextmanager
async def _serve(upstream: str) -> AsyncIterator[DiscordFront]:
    # Pooled connections would outlive a kill of the server.
    async with ClientSession(connector=TCPConnector(force_close=True)) as http:
        front = DiscordFront(upstream, http)
        app = web.Application(client_max_size=1 << 30)
        app.router.add_route("*", "/{path:.*}", front.handle)
        runner = web.AppRunner(app, access_log=None, shutdown_timeout=1)
        await runner.setup()
        try:
            await web.TCPSite(runner, "127.0.0.1", 0).start()
            front.url = f"http://127.0.0.1:{runner.addresses[0][1]}"
            yield front
        finally:
            front.disconnect()
            await runner.cleanup()
    assert not front.violations, front.violations


def discord_front(upstream: str) -> AbstractContextManager[DiscordFront]:
    """Serve the proxy from a thread. Any violation fails the test at the end."""
    return serve_in_thread(_serve(upstream))
