"""Requests the pages and images that link previews show."""

from collections.abc import AsyncGenerator
from contextlib import aclosing, asynccontextmanager

from aiohttp import ClientConnectorError, ClientError, ClientResponse, ClientTimeout

from hearth.core.messages.previews.ports import (
    FetchConnectionError,
    FetchError,
    FetchStatusError,
    WebResponse,
)
from hearth.net.outbound.policy import OutboundPolicy

REQUEST_TIMEOUT_S = 5.0
"""Time for one request, with its redirects and its content."""

MAX_REDIRECTS = 3
"""Maximum redirects of one request."""

HEADERS = {
    "User-Agent": "Mozilla/5.0 (compatible; Hearthbot/1.0; link preview)",
    "Accept": "text/html, application/xhtml+xml, image/*;q=0.9, */*;q=0.1",
    # Unpacking needs memory and time, so it is left to the process that reads pages.
    "Accept-Encoding": "identity",
}

_CONNECTION_ERRORS = ClientConnectorError, TimeoutError


class HttpWebClient:
    """Implements the `Web` port. It sends no cookies and does not say who asks."""

    def __init__(self, policy: OutboundPolicy) -> None:
        self._policy = policy

    @asynccontextmanager
    async def get(self, url: str, timeout_s: float | None = None) -> AsyncGenerator[WebResponse]:
        """See the port."""
        # A session of its own costs little, and nothing of it stays for the next request.
        async with self._policy.create_session(
            headers=HEADERS,
            auto_decompress=False,
            timeout=ClientTimeout(total=timeout_s or REQUEST_TIMEOUT_S),
        ) as session:
            try:
                # aiohttp's limit includes the last answer.
                response = await session.get(url, max_redirects=MAX_REDIRECTS + 1)
            except (ClientError, TimeoutError, OSError, ValueError) as error:
                kind = FetchConnectionError if isinstance(error, _CONNECTION_ERRORS) else FetchError
                raise kind(str(error) or type(error).__name__) from error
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
