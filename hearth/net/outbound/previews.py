"""Fetches pages and images for link previews, and feeds."""

import re
import time
import zlib
from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing, asynccontextmanager
from urllib.parse import quote, urljoin, urlsplit

from aiohttp import (
    ClientConnectorCertificateError,
    ClientError,
    ClientHttpProxyError,
    ClientOSError,
    ClientProxyConnectionError,
    ClientResponse,
    ClientSession,
    ClientTimeout,
    CookieJar,
)
from yarl import URL

from hearth.core.messages.previews.ports import (
    FetchBlockedError,
    FetchCertificateError,
    FetchError,
    FetchHttpsRequiredError,
    FetchStatusError,
    WebResponse,
)
from hearth.net.outbound.policy import BlockedHostError, OutboundPolicy
from hearth.util.urls import strip_credentials

REQUEST_TIMEOUT_S = 5.0
"""Total timeout per request, including redirects and the body."""

MAX_REDIRECTS = 10

MAX_HEADER_BYTES = 32 << 10
"""Content security policies often exceed aiohttp's default of 8 KB."""

CHUNK_BYTES = 64 << 10

_REDIRECTS = 301, 302, 303, 307, 308

_IMAGE_PATH = re.compile(r"\.(png|jpe?g|gif|webp|avif)$", re.IGNORECASE)

HEADERS = {
    "User-Agent": "Mozilla/5.0 (compatible; Hearthbot/1.0; link preview)",
    "Accept": "text/html, application/xhtml+xml, image/*;q=0.9, */*;q=0.1",
    # Without this, sites choose the language of the data center's country.
    "Accept-Language": "en, *;q=0.5",
    "Accept-Encoding": "identity",
}


class HttpWebClient:
    """Implements `WebFetcher`. It does not identify the user."""

    def __init__(self, policy: OutboundPolicy) -> None:
        self._policy = policy

    @asynccontextmanager
    async def get(
        self, url: str, timeout_s: float | None = None, headers: Mapping[str, str] | None = None
    ) -> AsyncGenerator[WebResponse]:
        # A new session is cheap, and shares no state with the next request.
        async with self._policy.create_session(
            headers={**HEADERS, **(headers or {})},
            auto_decompress=False,
            max_field_size=MAX_HEADER_BYTES,
            max_line_size=MAX_HEADER_BYTES,
            # Some sites redirect until they get their cookie back.
            cookie_jar=CookieJar(unsafe=True, quote_cookie=False),
        ) as session:
            try:
                response = await self._follow_redirects(
                    session, url, timeout_s or REQUEST_TIMEOUT_S
                )
            except BlockedHostError as error:
                raise FetchBlockedError(str(error)) from error
            except ClientConnectorCertificateError as error:
                raise FetchCertificateError(str(error)) from error
            except (ClientError, TimeoutError, OSError, ValueError) as error:
                raise FetchError(strip_credentials(str(error)) or type(error).__name__) from error
            try:
                if response.status not in (200, 203):
                    raise FetchStatusError(response.status, str(response.url), response.headers)
                async with aclosing(_iter_chunks(response)) as chunks:
                    yield WebResponse(
                        url=str(response.url),
                        content_type=response.headers.get("Content-Type", ""),
                        headers=response.headers,
                        chunks=chunks,
                        is_truncated=lambda: not response.content.at_eof(),
                    )
            finally:
                response.close()

    async def _follow_redirects(
        self, session: ClientSession, url: str, timeout_s: float
    ) -> ClientResponse:
        deadline = time.monotonic() + timeout_s
        for _ in range(MAX_REDIRECTS + 1):
            written = _encode_url(url)
            # The session would upgrade it too, but only after it has left out secure cookies.
            target = self._policy.upgrade_url(written)
            try:
                response = await _request(session, target, deadline)
            except (ClientHttpProxyError, ClientOSError, TimeoutError) as error:
                if target == written or isinstance(error, ClientProxyConnectionError):
                    raise
                raise FetchHttpsRequiredError("The site has no working HTTPS.") from error
            if response.status not in _REDIRECTS or "Location" not in response.headers:
                return response
            response.close()
            url = urljoin(str(target), response.headers["Location"])
        raise FetchError("The server redirects too often.")


async def _request(session: ClientSession, url: URL, deadline: float) -> ClientResponse:
    return await session.get(
        url,
        # Image hosts send a viewer page to clients that accept HTML.
        headers={"Accept": "image/*, */*;q=0.1"} if _IMAGE_PATH.search(url.path) else None,
        allow_redirects=False,
        timeout=ClientTimeout(total=max(deadline - time.monotonic(), 0.001)),
    )


def _encode_url(url: str) -> URL:
    """Normalize only the host. aiohttp would also rewrite escapes, which breaks signed URLs."""
    parts, parsed = urlsplit(url), URL(url)
    path, query = (
        quote(text, safe="%/:?@!$&'()*+,;=[]|", errors="surrogateescape")
        for text in (parts.path, parts.query)
    )
    return URL.build(
        scheme=parsed.scheme,
        authority=parsed.raw_authority,
        path=path,
        query_string=query,
        encoded=True,
    )


async def _iter_chunks(response: ClientResponse) -> AsyncGenerator[bytes]:
    """Yield the content of a response until it ends, fails or takes too long.

    Object stores send compressed files unasked. Those expand only as far as the caller reads.
    """
    encoding = response.headers.get("Content-Encoding", "").lower()
    try:
        chunk = await response.content.readany()
        window_bits = _detect_compression(encoding, chunk)
        inflater = zlib.decompressobj(window_bits) if window_bits else None
        while chunk:
            if inflater is None:
                yield chunk
            while (
                inflater and not inflater.eof and (data := inflater.decompress(chunk, CHUNK_BYTES))
            ):
                yield data
                chunk = inflater.unconsumed_tail
            chunk = await response.content.readany()
    except (ClientError, TimeoutError, OSError, zlib.error):
        return


def _detect_compression(encoding: str, start: bytes) -> int | None:
    """Return zlib's `wbits` for a body, or None if it is plain despite its header."""
    if "gzip" in encoding and start.startswith(b"\x1f"):
        return 16 + zlib.MAX_WBITS
    if encoding == "deflate":
        return zlib.MAX_WBITS if start.startswith(b"\x78") else -zlib.MAX_WBITS
    return None
