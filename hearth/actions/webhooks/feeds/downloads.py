"""Downloads a feed or a page when its host allows it. Errors never contain the URL."""

from collections.abc import Mapping

from msgspec import Struct

from hearth.actions.webhooks.feeds.turns import (
    HostPause,
    TurnRequest,
    pause_feed_host,
    take_feed_turn,
)
from hearth.core.messages.previews.ports import (
    FetchBlockedError,
    FetchCertificateError,
    FetchError,
    FetchHttpsRequiredError,
    FetchStatusError,
    WebResponse,
)
from hearth.core.operations import SYSTEM
from hearth.core.retry import parse_retry_after
from hearth.core.webhooks.feeds.models import MAX_FEED_BYTES, Feed, FeedError, FeedProblem
from hearth.core.webhooks.feeds.pace import HOST_INTERVALS_S, find_paced_host, parse_rate_limit
from hearth.core.webhooks.feeds.sites import find_site, is_redirect_to_search, is_youtube_feed
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime

REQUEST_TIMEOUT_S = 15.0

HOST_PAUSE_S = 900.0
"""How long a host gets no requests after a 429 that names no time."""

PREVIEW_TTL_S = 600.0
"""How long a preview's responses can serve as those of a new feed's first check."""

_HEADERS = {
    "User-Agent": "Mozilla/5.0 (compatible; Hearthbot/1.0; feed reader)",
    "Accept": "application/atom+xml, application/rss+xml, application/feed+json,"
    " application/xml;q=0.9, */*;q=0.8",
    "Accept-Encoding": "gzip",
}

_STATUS_PROBLEMS: dict[int, FeedProblem] = {
    401: "forbidden",
    403: "forbidden",
    404: "not_found",
    410: "gone",
    451: "forbidden",
}


class Preview(Struct, kw_only=True):
    """A member's look at a feed that doesn't exist yet."""

    user_id: int
    is_repeated: bool
    """Whether they have only answered a question about it, which needs no new request."""
    is_parsing: bool = False
    """Whether it waits for this server, and not for the site."""


class Download(Struct, frozen=True, kw_only=True):
    """A response. `url` is the one after redirects."""

    url: str
    content_type: str
    data: bytes
    etag: str | None
    last_modified: str | None
    expires_at: float


async def download(
    runtime: Runtime, feed: Feed, url: str, preview: Preview | None
) -> Download | None:
    """Return a URL's content, or None if the feed is unchanged. Raises `FeedError`."""
    if runtime.feeds.web is None:
        raise FeedError("disabled")
    cache, key = runtime.feeds.previewed, (feed.guild_id, url)
    cached: Download | None = cache.get(key) if feed.succeeded_at_ms is None else None
    if cached and cached.expires_at < runtime.clock.now():
        cached = None
    if cached and preview is None:
        cache.discard(key)
        return cached
    if cached and preview and preview.is_repeated:
        return cached
    turn = TurnRequest(
        host=find_paced_host(url),
        guild_id=feed.guild_id,
        requester_id=preview.user_id if preview else feed.id,
        is_preview=preview is not None,
    )
    if cached and turn.host in HOST_INTERVALS_S:
        return cached  # A turn is worth more than a newer preview.
    if wait_s := await dispatch(runtime, take_feed_turn, SYSTEM, {}, turn):
        raise FeedError("busy", wait_s)
    result = await _request(runtime, feed, url)
    if result and preview:
        cache.put(key, result, len(result.data))
    return result


async def _request(runtime: Runtime, feed: Feed, url: str) -> Download | None:
    web = runtime.feeds.web
    if web is None:
        raise FeedError("disabled")
    try:
        async with web.get(url, REQUEST_TIMEOUT_S, _build_headers(feed, url)) as response:
            data = await _read_body(response)
    except FetchStatusError as error:
        pause_s = await _obey_limits(runtime, error.url, error.status, error.headers)
        if error.status == 304 and feed.digest:
            return None
        raise _classify_status(runtime, url, error, pause_s) from None
    except FetchBlockedError:
        raise FeedError("blocked") from None
    except FetchCertificateError:
        raise FeedError("certificate") from None
    except FetchHttpsRequiredError:
        raise FeedError("https_required") from None
    except FetchError:
        raise FeedError("unreachable") from None
    await _obey_limits(runtime, response.url, 200, response.headers)
    if is_redirect_to_search(url, response.url):
        raise FeedError("not_found")
    return Download(
        url=response.url,
        content_type=response.content_type,
        data=data,
        etag=_read_validator(response, "ETag"),
        last_modified=_read_validator(response, "Last-Modified"),
        expires_at=runtime.clock.now() + PREVIEW_TTL_S,
    )


def _build_headers(feed: Feed, url: str) -> dict[str, str]:
    headers = dict(_HEADERS)
    if feed.etag:
        headers["If-None-Match"] = feed.etag
    if feed.last_modified:
        headers["If-Modified-Since"] = feed.last_modified
    if find_site(url) == "youtube":
        headers["Cookie"] = "SOCS=CAI"  # In Europe, pages otherwise redirect to a consent form.
    return headers


def _read_validator(response: WebResponse, name: str) -> str | None:
    """Return a header if it can be stored and sent back."""
    value = response.headers.get(name, "")
    return value if value and value.isascii() and value.isprintable() else None


async def _read_body(response: WebResponse) -> bytes:
    data = bytearray()
    async for chunk in response.chunks:
        data += chunk
        if len(data) >= MAX_FEED_BYTES:
            return bytes(data[:MAX_FEED_BYTES])
    if response.is_truncated():
        raise FeedError("unreachable")
    return bytes(data)


async def _obey_limits(
    runtime: Runtime, url: str, status: int, headers: Mapping[str, str]
) -> float:
    """Pause the host that has sent a response if it asks for that. Return the seconds."""
    host, wall = find_paced_host(url), runtime.clock.wall()
    seconds = parse_rate_limit(headers, wall)
    if status in (403, 429, 503):
        seconds = max(seconds, parse_retry_after(headers.get("Retry-After"), wall))
    if status == 429 and not seconds:
        seconds = HOST_INTERVALS_S.get(host, HOST_PAUSE_S)
    if seconds:
        await dispatch(runtime, pause_feed_host, SYSTEM, {}, HostPause(host=host, seconds=seconds))
    return seconds


def _classify_status(
    runtime: Runtime, url: str, error: FetchStatusError, pause_s: float
) -> FeedError:
    retry_after_s = parse_retry_after(error.headers.get("Retry-After"), runtime.clock.wall())
    # Reddit reports a used-up quota with every response, also with the 403 of a private subreddit.
    is_limit = error.status == 403 and pause_s and find_site(url) != "reddit"
    if error.status == 429 or is_limit or (error.status == 503 and retry_after_s):
        return FeedError("busy", pause_s)
    if is_youtube_feed(url) and (error.status == 404 or error.status >= 500):
        return FeedError("youtube_unavailable", retry_after_s)
    return FeedError(_STATUS_PROBLEMS.get(error.status, "server_error"), retry_after_s)
