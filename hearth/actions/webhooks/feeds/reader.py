"""Fetches a feed, or finds the feed of a website. Errors never contain the URL."""

import hashlib
from urllib.parse import urljoin, urlsplit

from msgspec.structs import replace

from hearth.core.encryption import unseal
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.previews.ports import (
    FetchBlockedError,
    FetchCertificateError,
    FetchError,
    FetchStatusError,
    WebResponse,
)
from hearth.core.retry import parse_retry_after
from hearth.core.webhooks.feeds.models import (
    MAX_FEED_BYTES,
    Feed,
    FeedDocument,
    FeedError,
    FeedProblem,
)
from hearth.core.webhooks.feeds.privacy import is_public_url
from hearth.core.webhooks.feeds.urls import host_of, is_same_feed, is_youtube
from hearth.runtime.runtime import Runtime

REQUEST_TIMEOUT_S = 15.0

HOST_PAUSE_S, MAX_HOST_PAUSE_S = 300.0, 3600.0
"""How long a host's other feeds wait after a 429. The feed that got it may wait longer."""

COMMON_PATHS = ("/feed", "/rss.xml", "/index.xml", "/atom.xml", "/feed.xml")
"""Where to look if a home page links to no feed."""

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


Reading = tuple[Feed, FeedDocument | None]
"""A feed with what its next request needs, and its content unless that is unchanged."""


def new_feed(runtime: Runtime, feed_id: int, guild_id: int, url: str) -> Feed:
    """Return a feed whose first check is due."""
    return Feed(
        id=feed_id,
        guild_id=guild_id,
        sealed_url=runtime.seal(f"feed {feed_id}", url.encode()),
        is_public=is_public_url(url),
        due_at_ms=runtime.wall_ms(),
    )


def unseal_url(runtime: Runtime, feed: Feed) -> str | None:
    """Return a feed's URL, or None if the server's key has changed."""
    url = unseal(runtime.settings.key, f"feed {feed.id}", feed.sealed_url)
    return None if url is None else url.decode()


async def find_channels_with(runtime: Runtime, snapshot: Snapshot, feed: Feed) -> set[int]:
    """Return the channels in which another feed has the same URL."""
    url = unseal_url(runtime, feed)
    channel_ids: set[int] = set()
    for other in await runtime.metadata.list_feeds(snapshot.required_guild.id):
        webhook, other_url = snapshot.webhooks.get(other.id), unseal_url(runtime, other)
        if other.id != feed.id and webhook and url and other_url and is_same_feed(url, other_url):
            channel_ids.add(webhook.channel_id)
    return channel_ids


async def read_feed(runtime: Runtime, feed: Feed) -> Reading:
    """Fetch and parse a feed. A new one's URL may be that of a web page. Raises `FeedError`."""
    url = unseal_url(runtime, feed)
    if url is None:
        raise FeedError("url_lost")
    after, document = await _fetch(runtime, feed, url)
    if document and document.problem == "no_feed" and feed.succeeded_at_ms is None:
        after, document = await _discover(runtime, feed, url, document)
    if document and document.problem:
        raise FeedError(document.problem)
    return after, document


async def _discover(runtime: Runtime, feed: Feed, page_url: str, page: FeedDocument) -> Reading:
    is_home_page = urlsplit(page_url).path in ("", "/")
    guesses = [urljoin(page_url, path) for path in COMMON_PATHS if is_home_page]
    for url in [page.feed_url] if page.feed_url else guesses:
        found = new_feed(runtime, feed.id, feed.guild_id, url)
        found = replace(found, is_public=found.is_public or feed.is_public)
        try:
            found, document = await _fetch(runtime, found, url)
        except FeedError as error:
            if page.feed_url or error.problem in ("busy", "unreachable"):
                raise
            continue
        if document and document.problem != "no_feed":
            # A feed's own image is often a tiny favicon.
            return found, replace(document, icon_url=page.icon_url or document.icon_url)
    raise FeedError("no_feed")


async def _fetch(runtime: Runtime, feed: Feed, url: str) -> Reading:
    web = runtime.feeds.web
    if web is None:
        raise FeedError("disabled")
    wait_s = runtime.feeds.busy_hosts.get(host_of(url), 0.0) - runtime.clock.now()
    if wait_s > 0:
        raise FeedError("busy", wait_s)
    try:
        async with web.get(url, REQUEST_TIMEOUT_S, _build_headers(feed, url)) as response:
            data = await _read_body(response)
    except FetchStatusError as error:
        if error.status == 304 and feed.digest:
            return feed, None
        raise _classify_status(runtime, error) from None
    except FetchBlockedError:
        raise FeedError("blocked") from None
    except FetchCertificateError:
        raise FeedError("certificate") from None
    except FetchError:
        raise FeedError("unreachable") from None
    after = replace(
        feed,
        etag=_read_validator(response, "ETag"),
        last_modified=_read_validator(response, "Last-Modified"),
        digest=hashlib.sha256(data).digest(),
    )
    if after.digest == feed.digest:
        return after, None
    private_url = "" if feed.is_public else url
    try:
        parse = runtime.images.parse_feed
        return after, await parse(data, response.content_type, response.url, private_url)
    except InvalidImageError:
        raise FeedError("too_complex") from None


def _build_headers(feed: Feed, url: str) -> dict[str, str]:
    headers = dict(_HEADERS)
    if feed.etag:
        headers["If-None-Match"] = feed.etag
    if feed.last_modified:
        headers["If-Modified-Since"] = feed.last_modified
    if is_youtube(url):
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


def _classify_status(runtime: Runtime, error: FetchStatusError) -> FeedError:
    """Return the problem for an HTTP status, and pause a host that asks for it."""
    retry_after_s = parse_retry_after(error.retry_after, runtime.clock.wall())
    if error.status != 429 and not (error.status == 503 and retry_after_s):
        return FeedError(_STATUS_PROBLEMS.get(error.status, "server_error"), retry_after_s)
    pause_s = min(retry_after_s or HOST_PAUSE_S, MAX_HOST_PAUSE_S)
    runtime.feeds.busy_hosts[error.host] = runtime.clock.now() + pause_s
    return FeedError("busy", retry_after_s)
