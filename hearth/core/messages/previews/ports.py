"""The interface for fetching external pages and images."""

from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AbstractAsyncContextManager
from typing import Protocol

from msgspec import Struct


class FetchError(Exception):
    """The URL returned no usable response."""


class FetchBlockedError(FetchError):
    """The outbound policy forbids the URL, or one that it redirects to."""


class FetchCertificateError(FetchError):
    """The server's TLS certificate is invalid."""


class FetchHttpsRequiredError(FetchError):
    """An http:// URL had to be fetched with HTTPS because of the proxy, and that has failed."""


class FetchStatusError(FetchError):
    """The server responded with a status other than 200."""

    def __init__(self, status: int, url: str, headers: Mapping[str, str]) -> None:
        super().__init__(f"The server responded with status {status}.")
        self.status = status
        self.url = url
        """The URL after redirects."""
        self.headers = headers


class WebResponse(Struct, gc=False, kw_only=True):
    """An HTTP response. `url` is the final URL after redirects.

    `chunks` is the body, which ends early if the server is too slow.
    """

    url: str
    content_type: str
    headers: Mapping[str, str]
    chunks: AsyncIterator[bytes]
    is_truncated: Callable[[], bool]
    """Tells, after the last chunk, whether the content ended early."""


class WebFetcher(Protocol):
    """Fetches user-supplied URLs, and never connects to internal hosts."""

    def get(
        self, url: str, timeout_s: float | None = None, headers: Mapping[str, str] | None = None
    ) -> AbstractAsyncContextManager[WebResponse]:
        """Fetch a URL. `headers` replace the default ones of the same name. Raises `FetchError`."""
        ...
