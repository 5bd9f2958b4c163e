"""Requests to Discord's API with a bot token: rate limits, retries, and the bounds of replies."""

import asyncio
import re
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from time import monotonic, time
from typing import Any, Self, TypeVar, cast
from urllib.parse import quote

import msgspec
from aiohttp import ClientError, ClientResponse, ClientSession, ClientTimeout
from msgspec import Struct
from yarl import URL

from hearth import __version__
from hearth.core.ports.imports import SourceFailed
from hearth.core.retry import Failure, parse_retry_after
from hearth.net.outside.addresses import Outside, Refused
from hearth.net.outside.discord.failures import classify, code_of
from hearth.net.outside.discord.limits import Limits, number

AGENT = f"DiscordBot (Hearth, {__version__})"
"""Discord demands this form."""

REPLY_BYTES = 16 << 20
"""Maximum length of a reply. A page of 100 very large messages has about 3 MB."""

LIMITED_TRIES = 20
"""Maximum replies with status 429 to one request."""

AT_ONCE = 8
"""Maximum requests that `for_each` has under way."""

Object = dict[str, Any]
"""An object of a reply. Nothing about its fields is certain."""

T = TypeVar("T")

_TOKEN = re.compile(r"[A-Za-z0-9._-]+")


class Patience(Struct, frozen=True):
    """How long a request may take, with the pauses between its tries and for rate limits."""

    timeout_s: float
    pauses_s: tuple[float, ...]
    most_wait_s: float


HURRIED = Patience(6.0, (0.1, 0.5), 8.0)
"""For requests that a person waits for."""

PATIENT = Patience(60.0, (0.05, 0.3, 1.0, 3.0, 10.0, 30.0, 60.0), 900.0)
"""For imports, which outlast an outage of some minutes."""


class Site(Struct, frozen=True, kw_only=True):
    """Discord, or another Hearth."""

    url: str
    files_url: str
    outside: Outside

    def session(self) -> ClientSession:
        """Return an HTTP client. It knows no token: each request to the API adds its own."""
        return self.outside.session(headers={"User-Agent": AGENT})


class Denied(Exception):
    """One item was refused for good, with a status such as 403 and Discord's error code."""

    def __init__(self, status: int, code: int = 0) -> None:
        super().__init__(status, code)
        self.status, self.code = status, code


class Unanswered(Exception):
    """A try has brought no whole reply."""


def clean_token(token: str) -> str:
    """Return a bot token without what was copied with it. Raises `SourceFailed` for other text."""
    token = token.strip().removeprefix("Bot ")
    # A browser keeps a person's token in quotes.
    if token.startswith(("mfa.", "Bearer ", '"')):
        raise SourceFailed("token_of_person")
    if not _TOKEN.fullmatch(token):
        raise SourceFailed("token_malformed")
    return token


class Api:
    """The API as one bot sees it. All methods raise `SourceFailed` and `Denied`."""

    def __init__(self, site: Site, token: str, limits: Limits) -> None:
        self.site = site
        self.limits = limits
        self.patience = HURRIED
        self.latency_s = 0.0
        """The running average of the time that a reply takes."""
        self._authorization = {"Authorization": f"Bot {token}"}
        self._session: ClientSession | None = None
        self._revoked = False

    @property
    def session(self) -> ClientSession:
        """The HTTP client, which opens at its first use."""
        if self._session is None:
            self._session = self.site.session()
        return self._session

    async def close(self) -> None:
        """Close all connections."""
        if self._session is not None:
            await self._session.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def one(self, route: str, *parts: int | str, **query: int | str) -> Object:
        """Return the object at a route. `parts` fill the route's `{}`."""
        return as_object(await self._request("GET", route, parts, query, None))

    async def many(self, route: str, *parts: int | str, **query: int | str) -> list[Object]:
        """Return the list at a route."""
        return as_objects(await self._request("GET", route, parts, query, None))

    async def post(self, route: str, *parts: int, body: Object) -> Object:
        """Send `body`, which must be harmless if it arrives twice, and return the reply."""
        return as_object(await self._request("POST", route, parts, {}, body))

    async def _request(
        self,
        method: str,
        route: str,
        parts: tuple[int | str, ...],
        query: Mapping[str, int | str],
        body: Object | None,
    ) -> Any:
        path = route.format(*(quote(str(part), safe="") for part in parts))
        url = URL(f"{URL(self.site.url)}/api/v10{path}", encoded=True).with_query(query)
        limited = f"{method} {route}", int(parts[0]) if parts else 0
        pauses, refusals = iter(self.patience.pauses_s), 0
        while refusals < LIMITED_TRIES:
            try:
                status, value = await self._try(method, url, body, *limited)
            except Unanswered:
                await pause(pauses, SourceFailed("source_unreachable", url.host or ""))
                continue
            if status < 300:
                return value
            if status == 429:
                refusals += 1
                continue
            code = code_of(value)
            failure, reason = classify(method, status, code)
            if failure is Failure.ITEM:
                raise Denied(status, code)
            stop = SourceFailed(
                reason, f"{url.host}: HTTP {status}" + f", code {code}" * bool(code)
            )
            if failure is Failure.OPERATOR:
                raise stop
            await pause(pauses, stop)
        raise SourceFailed("rate_limited")

    async def _try(
        self, method: str, url: URL, body: Object | None, route: str, place: int
    ) -> tuple[int, Any]:
        async with self.limits.turn(route, place, self.patience.most_wait_s):
            if self._revoked:
                raise SourceFailed("token_refused")
            began = monotonic()
            response, value = await exchange(
                self.session, method, url, self.patience, headers=self._authorization, json=body
            )
            took_s = monotonic() - began
            self.latency_s += (took_s - self.latency_s) * (0.1 if self.latency_s else 1)
            status, headers = response.status, response.headers
            self.limits.learn(route, place, status, headers)
            if status == 429 or (status > 429 and "Retry-After" in headers):
                self._hold(route, place, headers, value)
            self._revoked = self._revoked or status == 401
        if status == 401:
            raise SourceFailed("token_refused")
        if status < 300 and value is NO_JSON:
            raise Unanswered
        return status, value

    def _hold(self, route: str, place: int, headers: Mapping[str, str], value: Any) -> None:
        # Without JSON, the refusal comes from the network in front of the API, and counts for all.
        said = cast("Object", value) if isinstance(value, dict) else {"global": True}
        asked_s = parse_retry_after(headers.get("Retry-After"), time())
        seconds = number(said.get("retry_after")) or asked_s or 1.0
        everywhere = said.get("global") is True or "X-RateLimit-Global" in headers
        self.limits.hold(route, place, seconds, everywhere=everywhere)


NO_JSON = object()
"""Stands for the content of a reply that is torn, or a page for people."""


async def exchange(
    session: ClientSession, method: str, url: URL, patience: Patience, **options: Any
) -> tuple[ClientResponse, Any]:
    """Send one request, follow no redirect, and return the reply with its JSON or `NO_JSON`."""
    content = bytearray()
    try:
        async with session.request(
            method, url, allow_redirects=False, timeout=ClientTimeout(patience.timeout_s), **options
        ) as response:
            async for piece in response.content.iter_any():
                content += piece
                if len(content) > REPLY_BYTES:
                    raise SourceFailed("source_strange", f"> {REPLY_BYTES >> 20} MB")
    except Refused:
        raise SourceFailed("address_refused", url.host or "") from None
    except (ClientError, TimeoutError, OSError):
        # The cause is left out, because it holds the request with its token.
        raise Unanswered from None
    try:
        return response, msgspec.json.decode(content)
    except (ValueError, RecursionError):
        return response, NO_JSON


async def pause(pauses: Iterator[float], failure: Exception) -> None:
    """Wait before the next try, or raise `failure` if there is none."""
    seconds = next(pauses, None)
    if seconds is None:
        raise failure from None
    await asyncio.sleep(seconds)


def as_object(value: Any) -> Object:
    """Return `value` if it is an object. Raises `SourceFailed`."""
    if not isinstance(value, dict):
        raise SourceFailed("source_strange")
    return cast("Object", value)


def as_objects(value: Any) -> list[Object]:
    """Return `value` if it is a list of objects, for which null stands too."""
    if not isinstance(value, list | None):
        raise SourceFailed("source_strange")
    return [as_object(each) for each in cast("list[Any]", value or [])]


async def for_each(items: Iterable[T], work: Callable[[T], Awaitable[None]]) -> None:
    """Run `work` for several items at once. The first failure ends all, and is raised."""
    waiting = iter(items)

    async def run() -> None:
        for item in waiting:
            await work(item)

    try:
        async with asyncio.TaskGroup() as group:
            for _ in range(AT_ONCE):
                group.create_task(run())
    except ExceptionGroup as failures:
        raise failures.exceptions[0] from None
