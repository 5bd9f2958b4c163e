"""Serves the public archive. Nothing is cached, so each request repeats every check."""

import asyncio
import math
import re
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import TypeVar

from aiohttp import web

from hearth.actions.community.archive.links import load_links
from hearth.actions.community.archive.reads import (
    get_archive_file,
    get_archive_post,
    get_archive_preview,
    get_archive_sitemap,
    list_archive_channels,
    list_archive_guilds,
    list_archive_posts,
    list_archive_sitemaps,
)
from hearth.actions.community.archive.search import ArchiveSearch, search_archive
from hearth.core.community.archive.views import ArchiveChannel
from hearth.core.errors import INDEX_NOT_READY, ROUTE_NOT_FOUND, ApiError
from hearth.core.i18n.negotiation import get_translations
from hearth.core.ids import MAX_ID
from hearth.core.operations import SYSTEM, Handler
from hearth.core.rate_limits import Rate
from hearth.core.text.markup import tag
from hearth.core.text.references import Reference
from hearth.net.rest.archive.app_links import APP_LINK, PublicPage, find_public_page
from hearth.net.rest.archive.pages import ATOM, MAX_QUERY_LENGTH, Pages
from hearth.net.rest.archive.style import STYLE, STYLE_PATH, STYLE_VERSION
from hearth.net.rest.archive.throttle import Throttle
from hearth.net.rest.cached_documents import CachedDocument
from hearth.net.rest.files import CACHE_FOREVER, CACHE_REVALIDATE, FileRoutes
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.util.fair_queue import compute_threads

T = TypeVar("T")

PAGES_PER_ADDRESS, PAGES_IN_TOTAL = Rate(30, per=15), Rate(40, per=4)
FILES_PER_ADDRESS, FILES_IN_TOTAL = Rate(600, per=60), Rate(1200, per=30)
"""A page has at most 510 files."""

SEARCHES_PER_ADDRESS, SEARCHES_IN_TOTAL = Rate(10, per=60), Rate(30, per=30)

MAX_CONCURRENT_SEARCHES = 4

SEARCH_TIME_STEP_S = 0.25
"""A search takes a multiple of this, so that its duration doesn't reveal a hidden match."""

PREVIEW_TIMEOUT_S = 0.5
"""Members wait for the same response, so the app's page goes out without a preview after this."""

SITEMAP_COST = 5
"""A sitemap counts as this many pages."""

READ_CPU_S = 0.001
"""An estimate, because a read may run in another process."""

MAX_CONCURRENT_PAGES = 48
MAX_CONCURRENT_REFUSALS = 1000
REFUSAL_DELAY_S = 0.5
"""Slows down crawlers that ignore Retry-After. They would otherwise fill the CPU with refusals."""

RETRY_AFTER_S = 10

SITEMAP_ENTRIES = 50_000
"""The most that the sitemap protocol allows in one file."""

ROUTES = {
    "robots": re.compile(r"/robots\.txt"),
    "style": re.compile(re.escape(STYLE_PATH)),
    "directory": re.compile(r"/archive"),
    "channel": re.compile(r"/archive/(\d+)"),
    "feed": re.compile(r"/archive/(\d+)/feed\.xml"),
    "search": re.compile(r"/archive/(\d+)/search"),
    "app link": re.compile(f"/archive{APP_LINK}"),
    "post": re.compile(r"/archive/(\d+)/(\d+)"),
    "file": re.compile(r"/archive/(\d+)/(\d+)/files/(\d+)/(\d+)/[^/]+"),
    # Sitemaps are at the root, because one may list only URLs below its own directory.
    "sitemap index": re.compile(r"/sitemap\.xml"),
    "sitemap": re.compile(r"/sitemap-(\d+)-(\d+)\.xml"),
}
"""The paths by name. Each group is an ID."""

_XML = '<?xml version="1.0" encoding="utf-8"?>'

_HEADERS = {
    "Cache-Control": CACHE_REVALIDATE,
    "Content-Security-Policy": "default-src 'none'; style-src 'self'; img-src 'self'; "
    "font-src 'self'; media-src 'self'; form-action 'self'; base-uri 'none'; "
    "frame-ancestors 'none'",
    "Referrer-Policy": "no-referrer",
}

# Link previews obey this file too, so invites, their icons and links to the app stay allowed.
# So does Google Calendar.
_ROBOTS = """User-agent: *
Allow: /api/v10/calendars/
Disallow: /api/
Disallow: /archive/*/search

Sitemap: {origin}/sitemap.xml
"""


class ArchiveRoutes:
    """Serves /archive, the sitemaps and robots.txt."""

    def __init__(self, runtime: Runtime, workers: int) -> None:
        self._runtime = runtime
        self._page_throttle = Throttle(runtime, PAGES_PER_ADDRESS, PAGES_IN_TOTAL, workers)
        self._file_throttle = Throttle(runtime, FILES_PER_ADDRESS, FILES_IN_TOTAL, workers)
        self._link_throttle = Throttle(runtime, PAGES_PER_ADDRESS, PAGES_IN_TOTAL, workers)
        self._search_throttle = Throttle(runtime, SEARCHES_PER_ADDRESS, SEARCHES_IN_TOTAL, workers)
        self._searching = asyncio.Semaphore(MAX_CONCURRENT_SEARCHES)
        self._style = CachedDocument(STYLE, "text/css; charset=utf-8")
        self._rendering = asyncio.Semaphore(MAX_CONCURRENT_PAGES)
        self._refusing = asyncio.Semaphore(MAX_CONCURRENT_REFUSALS)

    async def respond(self, request: web.BaseRequest, address: str) -> web.StreamResponse:
        """Handle a GET or HEAD request from `address`, which is a rate limit key."""
        path = request.path.removesuffix("/")
        route, ids = _find_route(path)
        if route == "robots":  # After a 429 here, a crawler would drop the whole site.
            return web.Response(text=_ROBOTS.format(origin=self._runtime.settings.origin))
        if route == "style":
            response = self._style.respond(request)
            if request.query.get("v") == STYLE_VERSION:
                response.headers["Cache-Control"] = CACHE_FOREVER
            return response
        is_file = route == "file"
        is_full = self._rendering.locked() or (route == "search" and self._searching.locked())
        if self._runtime.shedder.is_overloaded or (not is_file and is_full):
            return await self._refuse(request, RETRY_AFTER_S)
        throttle = self._file_throttle if is_file else self._page_throttle
        if route == "search":
            throttle = self._search_throttle
        if wait_s := throttle.admit(address, SITEMAP_COST if path.startswith("/sitemap") else 1):
            return await self._refuse(request, wait_s)
        try:
            if is_file:
                return await self._serve_file(request, ids)
            if route == "app link":
                return await self._redirect(path.removeprefix("/archive"))
            async with self._rendering:
                text, type = await self._render(request, route, ids)
                content_type = f"{type}; charset=utf-8"
                document = await compute_threads.run(
                    partial(CachedDocument, text.encode(), content_type, _HEADERS, gzip_level=1)
                )
            return document.respond(request)
        except ApiError as error:
            if route == "post" and (moved := await self._find_moved_post(path, ids)):
                return _redirect_to(moved)
            status = 503 if error.error is INDEX_NOT_READY else error.error.status
            page = self._pages(_language(request)).error(status)
            headers = _HEADERS | ({} if status == 404 else {"Retry-After": str(RETRY_AFTER_S)})
            return web.Response(status=status, text=page, content_type="text/html", headers=headers)

    async def describe_link(self, path: str, address: str) -> PublicPage | None:
        """Return the public page for a path of the app. This never keeps a member waiting."""
        path = path.removesuffix("/")
        if not re.fullmatch(APP_LINK, path):
            return None
        if not self._runtime.shedder.is_overloaded and not self._link_throttle.admit(address):
            with suppress(ApiError, TimeoutError):
                async with asyncio.timeout(PREVIEW_TIMEOUT_S):
                    return await self._load_preview(path)
        return PublicPage(f"/archive{path}")  # That route repeats the lookup, only for visitors.

    async def _load_preview(self, path: str) -> PublicPage | None:
        link = await find_public_page(self._runtime, path)
        if link is None:
            return None
        page_path = link.path.partition("#")[0]
        route, ids = _find_route(page_path.partition("?")[0])
        if route != "post":
            return PublicPage(
                link.path, link.name, self._pages("").metadata(link.name, "", page_path)
            )
        params = {"channel_id": int(ids[0]), "post_id": int(ids[1])}
        page = await dispatch(self._runtime, get_archive_preview, SYSTEM, params)
        return PublicPage(link.path, *self._pages(page.channel.locale).preview(page, page_path))

    async def _redirect(self, path: str) -> web.Response:
        await self._page_throttle.pause(READ_CPU_S)
        link = await find_public_page(self._runtime, path)
        return _redirect_to(f"/login?next={path}" if link is None else link.path)

    async def _find_moved_post(self, path: str, ids: Sequence[str]) -> str | None:
        """Return the new address of a post that was merged, or moved to another forum."""
        with suppress(ApiError):
            channel_id, post_id = map(_parse_id, ids)
            references = [Reference(channel_id, post_id), Reference(post_id)]
            for link in (await load_links(self._runtime, references)).values():
                if post_id and not link.is_file and link.path != path:
                    return link.path
        return None

    async def _refuse(self, request: web.BaseRequest, wait_s: float) -> web.Response:
        if not self._refusing.locked():
            async with self._refusing:
                await asyncio.sleep(REFUSAL_DELAY_S)
        text = get_translations(_language(request)).archive.try_later
        return web.Response(status=429, text=text, headers={"Retry-After": str(math.ceil(wait_s))})

    async def _render(
        self, request: web.BaseRequest, route: str | None, ids: Sequence[str]
    ) -> tuple[str, str]:
        """Return a document and its content type."""
        if route in ("channel", "feed", "post"):
            return await self._render_channel(request, route, [*map(_parse_id, ids)])
        if route == "search":
            return await self._render_search(_parse_id(ids[0]), request.query.get("q", ""))
        after = _parse_id(request.query.get("after", "0")) if route == "directory" else 0
        if route == "directory" and (channels := await self._list_channels(after)):
            locales = {channel.locale for channel in channels}
            pages = self._pages(locales.pop() if len(locales) == 1 else _language(request))
            return await pages.directory(channels, after), "text/html"
        if route == "sitemap index" and (channels := await self._list_channels()):
            paths = [
                f"/sitemap-{channel.id}-{before}.xml"
                for channel in channels
                for before in await self._read(list_archive_sitemaps, channel_id=channel.id)
            ]
            return await self._render_sitemap("sitemapindex", "sitemap", paths[:SITEMAP_ENTRIES])
        if route == "sitemap":
            channel_id, before = map(_parse_id, ids)
            posts = await self._read(get_archive_sitemap, channel_id=channel_id, before=before)
            # The channel is always listed, because an empty sitemap is invalid.
            paths = [f"/archive/{channel_id}", *(f"/archive/{channel_id}/{id}" for id in posts)]
            return await self._render_sitemap("urlset", "url", paths)
        raise ApiError(ROUTE_NOT_FOUND)

    async def _render_channel(
        self, request: web.BaseRequest, route: str, ids: list[int]
    ) -> tuple[str, str]:
        channel_id = ids[0]
        if route == "feed":
            page = await self._read(list_archive_posts, channel_id=channel_id, before=0)
            return _XML + await self._pages(page.channel.locale).feed(page), ATOM
        if route == "channel":
            before = _parse_id(request.query.get("before", "0"))
            tag_id = _parse_id(request.query.get("tag", "0"))
            page = await self._read(
                list_archive_posts, channel_id=channel_id, before=before, tag_id=tag_id
            )
            return await self._pages(page.channel.locale).channel(page, before, tag_id), "text/html"
        id, after = ids[1], _parse_id(request.query.get("after", "0"))
        page = await self._read(get_archive_post, channel_id=channel_id, post_id=id, after=after)
        return await self._pages(page.channel.locale).post(page, after), "text/html"

    async def _render_search(self, channel_id: int, query: str) -> tuple[str, str]:
        body = ArchiveSearch(query.strip()[:MAX_QUERY_LENGTH])
        params = {"channel_id": channel_id}
        async with self._searching:
            started_at = time.monotonic()
            results = await dispatch(self._runtime, search_archive, SYSTEM, params, body)
            await asyncio.sleep((started_at - time.monotonic()) % SEARCH_TIME_STEP_S)
        return await self._pages(results.channel.locale).search(results, body.text), "text/html"

    async def _render_sitemap(self, root: str, entry: str, paths: Iterable[str]) -> tuple[str, str]:
        urls = (self._runtime.settings.origin + path for path in paths)
        entries = await self._page_throttle.map(lambda url: tag(entry, tag("loc", url)), urls)
        namespace = "http://www.sitemaps.org/schemas/sitemap/0.9"
        return _XML + tag(root, *entries, xmlns=namespace), "application/xml"

    async def _serve_file(self, request: web.BaseRequest, ids: Sequence[str]) -> web.StreamResponse:
        names = "channel_id", "post_id", "message_id", "file_id"
        params = dict[str, int](zip(names, map(_parse_id, ids), strict=True))
        await self._file_throttle.pause(READ_CPU_S)
        found = await dispatch(self._runtime, get_archive_file, SYSTEM, params)
        return await FileRoutes(self._runtime).serve_public(request, found)

    async def _list_channels(self, after: int = 0) -> list[ArchiveChannel]:
        return [
            channel
            for guild_id in await self._read(list_archive_guilds)
            if guild_id > after
            for channel in await self._read(list_archive_channels, guild_id=guild_id)
        ]

    async def _read(self, handler: Handler[T], **params: int) -> T:
        await self._page_throttle.pause(READ_CPU_S)
        return await dispatch(self._runtime, handler, SYSTEM, params)

    def _pages(self, locale: str) -> Pages:
        settings = self._runtime.settings
        return Pages(settings.identity, settings.origin, locale, self._page_throttle)


def _find_route(path: str) -> tuple[str | None, Sequence[str]]:
    """Return the name of a path's route, and the IDs in the path."""
    for name, pattern in ROUTES.items():
        if found := pattern.fullmatch(path):
            return name, found.groups()
    return None, ()


def _redirect_to(location: str) -> web.Response:
    return web.Response(status=302, headers=_HEADERS | {"Location": location})


def _language(request: web.BaseRequest) -> str:
    return request.headers.get("Accept-Language", "")


def _parse_id(text: str) -> int:
    if not re.fullmatch("[0-9]{1,19}", text) or int(text) >= MAX_ID:
        raise ApiError(ROUTE_NOT_FOUND)
    return int(text)
