"""The interface for fetching external pages and images."""

from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager
from typing import Protocol

from msgspec import Struct


class FetchError(Exception):
    """The URL returned no usable response."""


class FetchStatusError(FetchError):
    """The server responded with a status other than 200."""

    def __init__(self, status: int) -> None:
        super().__init__(f"The server responded with status {status}.")
        self.status = status


class WebResponse(Struct, gc=False, kw_only=True):
    """An HTTP response. `url` is the final URL after redirects.

    `chunks` is the body, which ends early if the server is too slow.
    """

    url: str
    content_type: str
    chunks: AsyncIterator[bytes]
    is_truncated: Callable[[], bool]
    """Tells, after the last chunk, whether the content ended early."""


class WebFetcher(Protocol):
    """Fetches user-supplied URLs, and never connects to internal hosts."""

    def get(
        self, url: str, timeout_s: float | None = None
    ) -> AbstractAsyncContextManager[WebResponse]:
        """Fetch a URL. Raises `FetchError`."""
        ...
