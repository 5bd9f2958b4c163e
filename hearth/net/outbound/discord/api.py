"""A bot client for Discord's API, with rate limiting, retries and response size limits."""

import asyncio
import re
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from email.utils import parsedate_to_datetime
from io import BytesIO
from time import monotonic, time
from typing import Any, Self, TypeVar, cast
from urllib.parse import quote

import msgspec
from aiohttp import ClientError, ClientResponse, ClientSession, ClientTimeout, FormData
from msgspec import Struct
from yarl import URL

from hearth import __version__
from hearth.core.imports.bridge.ports import Files
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.retry import FailureKind, parse_retry_after
from hearth.net.outbound.discord.errors import classify_discord_error, get_error_code
from hearth.net.outbound.discord.rate_limits import DiscordRateLimiter, parse_non_negative
from hearth.net.outbound.policy import BlockedHostError, OutboundPolicy

USER_AGENT = f"DiscordBot (Hearth, {__version__})"
"""Discord requires this format."""

MAX_RESPONSE_BYTES = 16 << 20
"""Maximum length of a response. A page of 100 very large messages has about 3 MB."""

MAX_RATE_LIMIT_RETRIES = 20
"""Maximum number of 429 responses per request."""

MAX_CONCURRENCY = 8
"""Maximum number of in-flight requests in `run_concurrently`."""

JsonObject = dict[str, Any]
"""An unvalidated JSON object from a response."""

T = TypeVar("T")

_TOKEN = re.compile(r"[A-Za-z0-9._-]+")


class DiscordRetryPolicy(Struct, frozen=True):
    """The request timeout, retry delays and maximum rate limit wait."""

    timeout_s: float
    delays_s: tuple[float, ...]
    max_wait_s: float


INTERACTIVE_RETRIES = DiscordRetryPolicy(6.0, (0.1, 0.5), 8.0)
"""For requests that a user waits for."""

BACKGROUND_RETRIES = DiscordRetryPolicy(60.0, (0.05, 0.3, 1.0, 3.0, 10.0, 30.0, 60.0), 900.0)
"""For imports, which should survive an outage of a few minutes."""


class DiscordHost(Struct, frozen=True, kw_only=True):
    """Discord, or another Hearth."""

    url: str
    files_url: str
    policy: OutboundPolicy

    def create_session(self) -> ClientSession:
        """Create an HTTP session without credentials. Each API request adds its own token."""
        return self.policy.create_session(headers={"User-Agent": USER_AGENT})


class IncompleteResponseError(Exception):
    """An attempt did not get a complete response."""


def clean_token(token: str) -> str:
    """Strip copy-paste artifacts from a bot token. Raises `ImportSourceError` if it is invalid."""
    token = token.strip().removeprefix("Bot ")
    # Browsers store user tokens in quotes.
    if token.startswith(("mfa.", "Bearer ", '"')):
        raise ImportSourceError("token_of_person")
    if not _TOKEN.fullmatch(token):
        raise ImportSourceError("token_malformed")
    return token


class DiscordApi:
    """A Discord API client for one bot.

    Any method can raise `ImportSourceError` or `DiscordRejectedError`.
    """

    def __init__(self, site: DiscordHost, token: str, rate_limiter: DiscordRateLimiter) -> None:
        self.site = site
        self.rate_limiter = rate_limiter
        self.retry_policy = INTERACTIVE_RETRIES
        self.latency_s = 0.0
        """Moving average of the response time."""
        self.clock_offset_s = 0.0
        """How far the host's clock is ahead, if that is noticeable."""
        self._authorization = {"Authorization": f"Bot {token}"}
        self._session: ClientSession | None = None
        self._revoked = False

    @property
    def session(self) -> ClientSession:
        """The HTTP session, opened on first use."""
        if self._session is None:
            self._session = self.site.create_session()
        return self._session

    async def close(self) -> None:
        """Close all connections."""
        if self._session is not None:
            await self._session.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def get_object(self, route: str, *parts: int | str, **query: int | str) -> JsonObject:
        """Return the object at a route. `parts` fill the route's `{}`."""
        return as_object(await self.request("GET", route, parts, query, None))

    async def get_list(self, route: str, *parts: int | str, **query: int | str) -> list[JsonObject]:
        """Return the list at a route."""
        return as_objects(await self.request("GET", route, parts, query, None))

    async def post(self, route: str, *parts: int, body: JsonObject) -> JsonObject:
        """POST `body` and return the response. The request must be idempotent."""
        return as_object(await self.request("POST", route, parts, {}, body))

    async def request(
        self,
        method: str,
        route: str,
        parts: tuple[int | str, ...],
        query: Mapping[str, int | str],
        body: JsonObject | None,
        files: Files = (),
        *,
        once: bool = False,
        max_wait_s: float | None = None,
    ) -> Any:
        """Return a request's JSON. With `once`, it isn't repeated if it may have taken effect."""
        path = route.format(*(quote(str(part), safe="") for part in parts))
        url = URL(f"{URL(self.site.url)}/api/v10{path}", encoded=True).with_query(query)
        bucket_key = f"{method} {route}", int(parts[0]) if parts else 0
        delays, rate_limited = iter(() if once else self.retry_policy.delays_s), 0
        if max_wait_s is None:
            max_wait_s = self.retry_policy.max_wait_s
        while rate_limited < MAX_RATE_LIMIT_RETRIES:
            try:
                status, value = await self._attempt(
                    method, url, body, files, *bucket_key, max_wait_s
                )
            except IncompleteResponseError:
                await backoff_or_raise(
                    delays, ImportSourceError("source_unreachable", url.host or "")
                )
                continue
            if status < 300:
                return value
            if status == 429:
                rate_limited += 1
                continue
            code = get_error_code(value)
            failure, reason = classify_discord_error(method, status, code)
            # Here, 401 concerns a webhook's token. Its 400 and a proxy's 413 can lack a code.
            is_bad_post = route.startswith("/webhooks/") and status in (400, 413) and not code
            if failure is FailureKind.ITEM or status == 401 or is_bad_post:
                raise DiscordRejectedError(status, code)
            stop = ImportSourceError(
                reason, f"{url.host}: HTTP {status}" + f", code {code}" * bool(code)
            )
            if failure is FailureKind.OPERATOR:
                raise stop
            await backoff_or_raise(delays, stop)
        raise ImportSourceError("rate_limited")

    async def _attempt(
        self,
        method: str,
        url: URL,
        body: JsonObject | None,
        files: Files,
        route: str,
        major_id: int,
        max_wait_s: float,
    ) -> tuple[int, Any]:
        uses_token = " /webhooks/" not in route
        options = {"headers": self._authorization if uses_token else {}, **_encode(body, files)}
        async with self.rate_limiter.acquire(route, major_id, max_wait_s):
            if self._revoked:
                raise ImportSourceError("token_refused")
            started_at = monotonic()
            response, value = await request_json(
                self.session, method, url, self.retry_policy, **options
            )
            elapsed_s = monotonic() - started_at
            self.latency_s += (elapsed_s - self.latency_s) * (0.1 if self.latency_s else 1)
            status, headers = response.status, response.headers
            self.rate_limiter.update(route, major_id, status, headers)
            if status == 429 or (status > 429 and "Retry-After" in headers):
                self._apply_retry_after(route, major_id, headers, value)
            self._revoked = self._revoked or (uses_token and status == 401)
            self._read_clock(headers)
        if uses_token and status == 401:
            raise ImportSourceError("token_refused")
        if status < 300 and value is NO_JSON and method not in ("PUT", "DELETE"):
            raise IncompleteResponseError
        return status, value

    def _read_clock(self, headers: Mapping[str, str]) -> None:
        with suppress(ValueError, OverflowError):
            offset_s = parsedate_to_datetime(headers.get("Date", "")).timestamp() + 0.5 - time()
            self.clock_offset_s = offset_s if abs(offset_s) > 2 else 0.0

    def _apply_retry_after(
        self, route: str, major_id: int, headers: Mapping[str, str], value: Any
    ) -> None:
        # A non-JSON response comes from a proxy in front of the API, so the limit is global.
        body = cast("JsonObject", value) if isinstance(value, dict) else {"global": True}
        retry_after_s = parse_retry_after(headers.get("Retry-After"), time())
        seconds = parse_non_negative(body.get("retry_after")) or retry_after_s or 1.0
        is_global = body.get("global") is True or "X-RateLimit-Global" in headers
        self.rate_limiter.block(route, major_id, seconds, is_global=is_global)


def _encode(body: JsonObject | None, files: Files) -> dict[str, Any]:
    if not files:
        return {"json": body}
    form = FormData(quote_fields=False)
    form.add_field("payload_json", msgspec.json.encode(body).decode())
    for index, (name, content) in enumerate(files):
        form.add_field(f"files[{index}]", BytesIO(content), filename=name)
    return {"data": form}


NO_JSON = object()
"""Sentinel for a truncated or non-JSON response body."""


async def request_json(
    session: ClientSession, method: str, url: URL, retry_policy: DiscordRetryPolicy, **options: Any
) -> tuple[ClientResponse, Any]:
    """Send one request without redirects. Return the response and its JSON, or `NO_JSON`."""
    content = bytearray()
    try:
        async with session.request(
            method,
            url,
            allow_redirects=False,
            timeout=ClientTimeout(retry_policy.timeout_s),
            **options,
        ) as response:
            async for chunk in response.content.iter_any():
                content += chunk
                if len(content) > MAX_RESPONSE_BYTES:
                    raise ImportSourceError("source_strange", f"> {MAX_RESPONSE_BYTES >> 20} MB")
    except BlockedHostError:
        raise ImportSourceError("address_refused", url.host or "") from None
    except (ClientError, TimeoutError, OSError):
        # Drop the cause, because it holds the request and its token.
        raise IncompleteResponseError from None
    try:
        return response, msgspec.json.decode(content)
    except (ValueError, RecursionError):
        return response, NO_JSON


async def backoff_or_raise(delays: Iterator[float], failure: Exception) -> None:
    """Sleep before the next retry, or raise `failure` if none are left."""
    seconds = next(delays, None)
    if seconds is None:
        raise failure from None
    await asyncio.sleep(seconds)


def as_object(value: Any) -> JsonObject:
    """Return `value` if it is an object. Raises `ImportSourceError`."""
    if not isinstance(value, dict):
        raise ImportSourceError("source_strange")
    return cast("JsonObject", value)


def as_objects(value: Any) -> list[JsonObject]:
    """Return `value` if it is a list of objects. Null counts as an empty list."""
    if not isinstance(value, list | None):
        raise ImportSourceError("source_strange")
    return [as_object(item) for item in cast("list[Any]", value or [])]


async def run_concurrently(items: Iterable[T], work: Callable[[T], Awaitable[None]]) -> None:
    """Run `work` on items concurrently. The first failure cancels the rest and is raised."""
    pending = iter(items)

    async def run() -> None:
        for item in pending:
            await work(item)

    try:
        async with asyncio.TaskGroup() as group:
            for _ in range(MAX_CONCURRENCY):
                group.create_task(run())
    except ExceptionGroup as failures:
        raise failures.exceptions[0] from None
