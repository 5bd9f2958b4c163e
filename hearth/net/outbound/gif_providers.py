"""Searches KLIPY and GIPHY. Request URLs contain the API key, so errors never quote them."""

import logging
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import suppress
from typing import Any
from urllib.parse import quote, urlencode

import msgspec

from hearth.core.caches import BoundedDict
from hearth.core.errors import (
    GIF_BAD_RESPONSE,
    GIF_KEY_REJECTED,
    GIF_PROVIDER_DOWN,
    GIF_QUOTA_EXCEEDED,
    ApiError,
    ErrorSpec,
)
from hearth.core.messages.embeds import LINK_SCHEMES, url_problem
from hearth.core.messages.gifs.direct import PROVIDER_SITES, Rating
from hearth.core.messages.gifs.models import MAX_TITLE_LENGTH, MAX_URL_LENGTH, Gif, GifPage, Pixels
from hearth.core.messages.gifs.proxy_urls import gif_key
from hearth.core.messages.previews.embeds import MAX_IMAGE_BYTES
from hearth.core.messages.previews.ports import FetchError, FetchStatusError, WebFetcher

logger = logging.getLogger(__name__)

PAGE_SIZE = 24
MAX_RESPONSE_BYTES = 2 << 20
CACHE_TTL_S = 600
MAX_CACHED_PAGES = 200

_MALFORMED = (LookupError, TypeError, ValueError, AttributeError, msgspec.MsgspecError)
_STATUS_ERRORS = {
    401: GIF_KEY_REJECTED,
    403: GIF_KEY_REJECTED,
    404: GIF_KEY_REJECTED,  # KLIPY's key is part of the path.
    429: GIF_QUOTA_EXCEEDED,
}
_NO_FIELDS: dict[str, Any] = {}
_KLIPY_FILTERS = {"g": "high", "pg": "medium", "pg-13": "low", "r": "off"}


class Rendition(msgspec.Struct):
    """A GIF in one size and format."""

    url: str
    width: Pixels
    height: Pixels
    size: int = 0


class GifProvider(ABC):
    """Implements the `GifSearch` port. Results are cached, because free keys have small quotas."""

    name: str
    default_origin: str

    def __init__(
        self,
        web: WebFetcher,
        now: Callable[[], float],
        api_key: str,
        rating: Rating,
        origin: str | None,
    ) -> None:
        self._web, self._now = web, now
        self._api_key, self._rating = api_key, rating
        self._origin = origin or self.default_origin
        self._cache = BoundedDict[tuple[str, int], tuple[float, GifPage]](MAX_CACHED_PAGES)

    @abstractmethod
    def _path(self, query: str, page: int) -> str:
        """Return the path and query string of a request."""

    @abstractmethod
    def _items(self, body: Any) -> tuple[list[Any], bool]:
        """Return the items of a response, and whether another page follows."""

    @abstractmethod
    def _renditions(self, item: Any) -> tuple[list[Any], list[Any]]:
        """Return the renditions to post and those for the thumbnail, best first."""

    async def search(self, query: str, page: int) -> GifPage:
        cached = self._cache.get((query, page))
        if cached is not None and self._now() < cached[0]:
            return cached[1]
        result = self._parse(await self._download(self._path(query, page)))
        self._cache[query, page] = self._now() + CACHE_TTL_S, result
        return result

    async def _download(self, path: str) -> bytearray:
        body = bytearray()
        try:
            async with self._web.get(self._origin + path) as response:
                async for chunk in response.chunks:
                    body += chunk
                    if len(body) > MAX_RESPONSE_BYTES:
                        raise self._failure(GIF_BAD_RESPONSE)
        except FetchStatusError as error:
            raise self._status_failure(error.status) from None
        except FetchError:
            raise self._failure(GIF_PROVIDER_DOWN) from None
        if response.is_truncated():
            raise self._failure(GIF_PROVIDER_DOWN)
        return body

    def _parse(self, body: bytearray) -> GifPage:
        gifs: list[Gif] = []
        try:
            items, has_more = self._items(msgspec.json.decode(body))
            items = [item for item in items if not item or item.get("type") != "ad"]
            for item in items[:PAGE_SIZE]:
                with suppress(*_MALFORMED):
                    gifs.append(self._gif(item))
        except _MALFORMED:
            raise self._failure(GIF_BAD_RESPONSE) from None
        if items and not gifs:
            raise self._failure(GIF_BAD_RESPONSE)
        return GifPage(gifs, has_more)

    def _gif(self, item: Any) -> Gif:
        full, thumbnail = map(self._first_usable, self._renditions(item))
        return Gif(
            key=gif_key(full.url.encode()),
            url=full.url,
            thumbnail_url=thumbnail.url,
            title=str(item.get("title") or "")[:MAX_TITLE_LENGTH],
            width=full.width,
            height=full.height,
        )

    def _first_usable(self, candidates: list[Any]) -> Rendition:
        for candidate in candidates:
            with suppress(msgspec.ValidationError):
                rendition = msgspec.convert(candidate, Rendition, strict=False)
                url = rendition.url
                fits = rendition.size <= MAX_IMAGE_BYTES and len(url) <= MAX_URL_LENGTH
                if fits and not url_problem(url, LINK_SCHEMES) and self._api_key not in url:
                    return rendition
        raise ValueError("no usable rendition")

    def _status_failure(self, status: int) -> ApiError:
        fallback = GIF_PROVIDER_DOWN if status >= 500 else GIF_BAD_RESPONSE
        return self._failure(_STATUS_ERRORS.get(status, fallback))

    def _failure(self, error: ErrorSpec) -> ApiError:
        logger.warning("GIF search failed provider=%s reason=%s", self.name, error.text)
        return ApiError(error)


class Klipy(GifProvider):
    """Version 1 of KLIPY's GIF API."""

    name = "KLIPY"
    default_origin = PROVIDER_SITES["klipy"].api_origin

    def _path(self, query: str, page: int) -> str:
        params: dict[str, str | int] = {"q": query} if query else {}
        params |= {"page": page, "per_page": PAGE_SIZE}
        # All members share one ID, so that the provider cannot tell them apart.
        params |= {"customer_id": "hearth", "content_filter": _KLIPY_FILTERS[self._rating]}
        endpoint = "search" if query else "trending"
        return f"/api/v1/{quote(self._api_key, safe='')}/gifs/{endpoint}?{urlencode(params)}"

    def _items(self, body: Any) -> tuple[list[Any], bool]:
        return body["data"]["data"], bool(body["data"].get("has_next"))

    def _renditions(self, item: Any) -> tuple[list[Any], list[Any]]:
        def in_sizes(*sizes: str) -> list[Any]:
            files = item["file"]
            return [
                (files.get(size) or _NO_FIELDS).get(kind)
                for size in sizes
                for kind in ("webp", "gif")
            ]

        return in_sizes("md", "hd", "sm"), in_sizes("sm", "xs", "md", "hd")


class Giphy(GifProvider):
    """Version 1 of GIPHY's API."""

    name = "GIPHY"
    default_origin = PROVIDER_SITES["giphy"].api_origin

    def _path(self, query: str, page: int) -> str:
        params: dict[str, str | int] = {"q": query} if query else {}
        params |= {"offset": (page - 1) * PAGE_SIZE, "limit": PAGE_SIZE}
        params |= {"api_key": self._api_key, "rating": self._rating}
        return f"/v1/gifs/{'search' if query else 'trending'}?{urlencode(params)}"

    def _items(self, body: Any) -> tuple[list[Any], bool]:
        meta, paging = body.get("meta") or _NO_FIELDS, body.get("pagination") or _NO_FIELDS
        if meta.get("status", 200) != 200:
            raise self._status_failure(meta["status"])
        if meta.get("response_id") == "":  # During an outage, GIPHY's CDN answers with 200.
            raise self._failure(GIF_PROVIDER_DOWN)
        items, total = body["data"], paging.get("total_count")
        if total is None:  # Not every endpoint reports it.
            return items, len(items) >= PAGE_SIZE
        return items, bool(items) and paging.get("offset", 0) + len(items) < total

    def _renditions(self, item: Any) -> tuple[list[Any], list[Any]]:
        def in_sizes(*sizes: str) -> list[Any]:
            renditions: list[Any] = []
            for size in sizes:
                gif = item["images"].get(size) or _NO_FIELDS
                renditions += [gif | {"url": gif.get("webp"), "size": gif.get("webp_size", 0)}, gif]
            return renditions

        return in_sizes("original", "downsized"), in_sizes("fixed_width", "downsized", "original")


PROVIDERS: dict[str, type[GifProvider]] = {"klipy": Klipy, "giphy": Giphy}
