"""Reads a feed, or finds the feed of a website. Errors never contain the URL."""

import asyncio
import hashlib
from collections.abc import Iterable

from msgspec.structs import replace

from hearth.actions.webhooks.feeds.downloads import Download, Preview, download
from hearth.core.encryption import unseal
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.webhooks.feeds.candidates import (
    build_webfinger_url,
    find_account,
    list_candidates,
    read_webfinger,
)
from hearth.core.webhooks.feeds.models import Feed, FeedDocument, FeedError
from hearth.core.webhooks.feeds.privacy import find_home_page, find_shown_parts
from hearth.core.webhooks.feeds.sites import explain_missing_feed, is_playlist
from hearth.core.webhooks.feeds.urls import is_same_feed
from hearth.runtime.runtime import Runtime

HOME_PAGE_TIMEOUT_S = 5.0
"""A feed works without its site's home page, so a preview doesn't wait long for that."""

_ABSENT = ("no_feed", "not_found")
_INCONCLUSIVE = ("busy", "unreachable", "https_required", "disabled")

Reading = tuple[Feed, FeedDocument | None]
"""A feed with what its next request needs, and its content unless that is unchanged."""


def new_feed(runtime: Runtime, feed_id: int, guild_id: int, url: str, *, is_public: bool) -> Feed:
    """Return a feed whose first check is due."""
    return Feed(
        id=feed_id,
        guild_id=guild_id,
        sealed_url=runtime.seal(f"feed {feed_id}", url.encode()),
        is_public=is_public,
        due_at_ms=runtime.wall_ms(),
    )


def unseal_url(runtime: Runtime, feed: Feed) -> str | None:
    """Return a feed's URL, or None if the server's key has changed."""
    url = unseal(runtime.settings.key, f"feed {feed.id}", feed.sealed_url)
    return None if url is None else url.decode()


def find_duplicates(runtime: Runtime, feed: Feed, others: Iterable[Feed]) -> set[int]:
    """Return the IDs of the other feeds that have the same URL."""
    url = unseal_url(runtime, feed)
    ids: set[int] = set()
    for other in others:
        other_url = unseal_url(runtime, other)
        if other.id != feed.id and url and other_url and is_same_feed(url, other_url):
            ids.add(other.id)
    return ids


async def has_duplicate(runtime: Runtime, feed: Feed, channel_id: int) -> bool:
    """Return whether another feed in a channel has the same URL."""
    others = await runtime.metadata.list_channel_feeds(channel_id)
    return bool(find_duplicates(runtime, feed, others))


async def read_feed(runtime: Runtime, feed: Feed, preview: Preview | None = None) -> Reading:
    """Fetch and parse a feed. A new one's URL may be that of a web page. Raises `FeedError`."""
    url = unseal_url(runtime, feed)
    if url is None:
        raise FeedError("url_lost")
    if problem := explain_missing_feed(url):
        raise FeedError(problem)
    is_new = feed.succeeded_at_ms is None
    try:
        after, document = await _fetch(runtime, feed, url, preview)
    except FeedError as error:
        # The domain in an account's handle may have no page for it.
        if not (is_new and error.problem == "not_found" and find_account(url)):
            raise
        after, document = feed, FeedDocument(problem="not_found")
    if is_new and document and document.problem in _ABSENT:
        after, document = await _discover(runtime, feed, url, document, preview)
    if document and document.problem:
        raise FeedError(document.problem)
    return after, document


async def _discover(
    runtime: Runtime, feed: Feed, page_url: str, page: FeedDocument, preview: Preview | None
) -> Reading:
    """Return the first feed among a page's candidates. It is as public as the page."""

    async def read(url: str) -> Reading:
        found = new_feed(runtime, feed.id, feed.guild_id, url, is_public=feed.is_public)
        found, document = await _fetch(runtime, found, url, preview)
        assert document is not None
        if document.problem:
            raise FeedError(document.problem)
        # A feed's own image is often a tiny favicon.
        return found, replace(document, icon_url=page.icon_url or document.icon_url)

    for url in list_candidates(page_url, page.feed_urls):
        try:
            return await read(url)
        except FeedError as error:
            # If the right feed fails for now, the next one would be followed forever.
            is_linked = url in page.feed_urls
            if error.problem in _INCONCLUSIVE or (is_linked and error.problem not in _ABSENT):
                raise
    if url := await _look_up_account(runtime, feed, page_url, preview):
        return await read(url)
    return feed, page


async def _look_up_account(
    runtime: Runtime, feed: Feed, page_url: str, preview: Preview | None
) -> str:
    """Return the feed that WebFinger names for an account's page, or an empty string."""
    account = find_account(page_url)
    if account is None:
        return ""
    try:
        response = await download(runtime, feed, build_webfinger_url(page_url, account), preview)
    except FeedError as error:
        if error.problem in _INCONCLUSIVE:
            raise
        return ""
    return read_webfinger(response.data, response.url) if response else ""


async def _fetch(runtime: Runtime, feed: Feed, url: str, preview: Preview | None) -> Reading:
    if is_playlist(url):  # Each check must see whether it is stuck.
        feed = replace(feed, etag=None, last_modified=None, digest=b"")
    response = await download(runtime, feed, url, preview)
    if response is None:
        return feed, None
    after = replace(
        feed,
        etag=response.etag,
        last_modified=response.last_modified,
        digest=hashlib.sha256(response.data).digest(),
    )
    if after.digest == feed.digest:
        return after, None
    document = await _parse(runtime, after, url, response, preview)
    if document.has_withheld_links:
        known = set(feed.public_parts.split())
        shown = await _read_home_page(runtime, feed, url, preview)
        if not shown <= known:
            after = replace(after, public_parts=" ".join(sorted(known | shown)))
            document = await _parse(runtime, after, url, response, preview)
    return after, document


async def _parse(
    runtime: Runtime, feed: Feed, url: str, response: Download, preview: Preview | None
) -> FeedDocument:
    private_url = "" if feed.is_public else url
    if preview:
        preview.is_parsing = True
    try:
        document = await runtime.images.parse_feed(
            response.data, response.content_type, response.url, private_url, feed.public_parts
        )
    except InvalidImageError:
        raise FeedError("too_complex") from None
    if preview:
        preview.is_parsing = False
    return document


async def _read_home_page(
    runtime: Runtime, feed: Feed, url: str, preview: Preview | None
) -> set[str]:
    """Return the parts of a private URL that its site shows to everybody, such as a section."""
    unconditional = replace(feed, etag=None, last_modified=None, digest=b"")
    try:
        async with asyncio.timeout(HOME_PAGE_TIMEOUT_S):
            page = await download(runtime, unconditional, find_home_page(url), preview)
    except (FeedError, TimeoutError):
        return set()
    return find_shown_parts(url, page.data) if page else set()
