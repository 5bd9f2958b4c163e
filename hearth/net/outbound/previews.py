"""Fetches pages and images for link previews."""

from collections.abc import AsyncGenerator
from contextlib import aclosing, asynccontextmanager

from aiohttp import ClientError, ClientResponse, ClientTimeout

from hearth.core.messages.previews.ports import (
    FetchError,
    FetchStatusError,
    WebResponse,
)
from hearth.net.outbound.policy import OutboundPolicy
from hearth.util.urls import strip_credentials

REQUEST_TIMEOUT_S = 5.0
"""Total timeout per request, including redirects and the body."""

MAX_REDIRECTS = 3

HEADERS = {
    "User-Agent": "Mozilla/5.0 (compatible; Hearthbot/1.0; link preview)",
    "Accept": "text/html, application/xhtml+xml, image/*;q=0.9, */*;q=0.1",
    # Decompression costs memory and CPU, so it is left to the page parser process.
    "Accept-Encoding": "identity",
}


class HttpWebClient:
    """Implements `WebClient`. It sends no cookies and does not identify the user."""

    def __init__(self, policy: OutboundPolicy) -> None:
        self._policy = policy

    @asynccontextmanager
    async def get(self, url: str, timeout_s: float | None = None) -> AsyncGenerator[WebResponse]:
        # A new session is cheap, and shares no state with the next request.
        async with self._policy.create_session(
            headers=HEADERS,
            auto_decompress=False,
            timeout=ClientTimeout(total=timeout_s or REQUEST_TIMEOUT_S),
        ) as session:
            try:
                # aiohttp's limit includes the final response.
                response = await session.get(url, max_redirects=MAX_REDIRECTS + 1)
            except (ClientError, TimeoutError, OSError, ValueError) as error:
                raise FetchError(strip_credentials(str(error)) or type(error).__name__) from error
            try:
                if response.status != 200:
                    raise FetchStatusError(response.status)
                async with aclosing(_iter_chunks(response)) as chunks:
                    yield WebResponse(
                        url=str(response.url),
                        content_type=response.headers.get("Content-Type", ""),
                        chunks=chunks,
                        is_truncated=lambda: not response.content.at_eof(),
                    )
            finally:
                response.close()


async def _iter_chunks(response: ClientResponse) -> AsyncGenerator[bytes]:
    """Yield the content of a response until it ends, fails or takes too long."""
    try:
        async for chunk in response.content.iter_any():
            yield chunk
    except (ClientError, TimeoutError, OSError):
        return
