"""The port that reads pages and images of other servers, for link previews."""

from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager
from typing import Protocol

from msgspec import Struct


class FetchError(Exception):
    """The address gives no answer that can be used. The text says why."""


class FetchConnectionError(FetchError):
    """The request got no answer at all. The reason can be the network of this machine."""


class FetchStatusError(FetchError):
    """The server responded with a status other than 200."""

    def __init__(self, status: int) -> None:
        super().__init__(f"The server answers with status {status}.")
        self.status = status


class WebResponse(Struct, gc=False, kw_only=True):
    """The answer of another server. `url` is the address after all redirects.

    `chunks` is the content as the server sends it. It ends early if the server is too slow.
    """

    url: str
    content_type: str
    chunks: AsyncIterator[bytes]
    is_truncated: Callable[[], bool]
    """Tells, after the last chunk, whether the content ended early."""


class WebFetcher(Protocol):
    """Sends requests to addresses that people chose, and never to internal hosts."""

    def get(
        self, url: str, timeout_s: float | None = None
    ) -> AbstractAsyncContextManager[WebResponse]:
        """Request an address. Raises `FetchError`."""
        ...
