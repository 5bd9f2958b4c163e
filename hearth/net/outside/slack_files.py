"""Downloads the files that Slack's export links to, from Slack's and Giphy's hosts only."""

import asyncio
from collections.abc import AsyncIterator, Iterable
from mimetypes import guess_type
from time import time

from aiohttp import ClientError, ClientResponse, ClientSession, ClientTimeout
from yarl import URL

from hearth.core.imports.giphy import is_giphy
from hearth.core.ports.blobs import PIECE_BYTES
from hearth.core.ports.imports import FileLost, SourceFailed
from hearth.core.retry import Failure, classify_status, parse_retry_after
from hearth.net.outside.addresses import Outside, Refused

HOSTS = frozenset({"files.slack.com", "files-origin.slack.com", "avatars.slack-edge.com"})

PAUSES_S = 1.0, 5.0, 20.0, 60.0
"""Pauses before the retries of a request."""

MOST_REDIRECTS = 3
_MOST_WAIT_S = 300.0
_TIMEOUT = ClientTimeout(total=3600, connect=30, sock_read=60)


class _Busy(Exception):
    """The host has answered with a temporary error."""

    def __init__(self, response: ClientResponse) -> None:
        super().__init__(response.status)
        self.rate_limited = response.status == 429
        self.retry_after_s = parse_retry_after(response.headers.get("Retry-After"), time())


class SlackFiles:
    """Slack's file hosts. With a `stand_in`, all requests go to that address instead."""

    def __init__(
        self,
        stand_in: str | None = None,
        *,
        proxy: str | None = None,
        pauses_s: Iterable[float] = PAUSES_S,
    ) -> None:
        self._stand_in = stand_in
        named = [URL(stand_in)] if stand_in else []
        self._outside = Outside(
            (f"{url.host_subcomponent}:{url.port}" for url in named), proxy=proxy
        )
        self._pauses_s = tuple(pauses_s)
        self._session: ClientSession | None = None
        self._giphy_down = False

    def has(self, url: str) -> bool:
        """Return whether an address belongs to Slack's or Giphy's file hosts."""
        try:
            parsed = URL(url)
            place = parsed.scheme, parsed.port, parsed.user
        except ValueError:
            return False
        return (parsed.raw_host in HOSTS or is_giphy(url)) and place == ("https", 443, None)

    async def read(self, url: str, most_bytes: int) -> AsyncIterator[bytes]:
        """Yield a file. Raises `FileLost`, or `SourceFailed` if trying later could help."""
        if self._giphy_down and is_giphy(url):
            raise FileLost("download_failed")
        given, rate_limited = 0, False
        for pause_s in (*self._pauses_s, None):
            try:
                async with await self._follow(url) as response:
                    length = 0
                    async for piece in response.content.iter_chunked(PIECE_BYTES):
                        start, length = max(given - length, 0), length + len(piece)
                        if max(length, response.content_length or 0) > most_bytes:
                            raise FileLost("file_too_large")
                        if length > given:  # A retry skips what the caller has already.
                            given = length
                            yield piece[start:]
                return
            except Refused:
                raise self._unreachable(url) from None
            except _Busy as busy:
                asked_s, rate_limited = busy.retry_after_s, busy.rate_limited
            except (ClientError, TimeoutError, OSError):
                asked_s, rate_limited = 0.0, False
            if pause_s is not None:
                await asyncio.sleep(max(pause_s, min(asked_s, _MOST_WAIT_S)))
        # One broken file must not stop the import at each resumption.
        if rate_limited or not await self._is_up(URL(url).with_path("/")):
            raise self._unreachable(url)
        raise FileLost("download_failed")

    async def close(self) -> None:
        """Close the connections."""
        if self._session is not None:
            await self._session.close()

    def _unreachable(self, url: str) -> Exception:
        """Return the error for an outage. Only one of Slack stops the import."""
        if not is_giphy(url):
            return SourceFailed("slack_unreachable")
        self._giphy_down = True
        return FileLost("download_failed")

    async def _follow(self, url: str) -> ClientResponse:
        """Return the response with a file. An expired link leads to the workspace's login page."""
        for _ in range(MOST_REDIRECTS + 1):
            if not self.has(url):
                break
            response = await self._get(URL(url))
            if response.status == 200 and not _is_login_page(response):
                return response
            response.close()
            if not 300 <= response.status < 400:
                break
            try:
                url = str(URL(url).join(URL(response.headers.get("Location", ""))))
            except ValueError:
                break
        raise FileLost("slack_file_refused")

    async def _get(self, url: URL) -> ClientResponse:
        self._session = self._session or self._outside.session(timeout=_TIMEOUT)
        if self._stand_in is not None:
            url = URL(f"{self._stand_in}{url.raw_path_qs}", encoded=True)
        response = await self._session.get(url, allow_redirects=False)
        status = response.status
        if status >= 500 or status == 407 or classify_status(status) is Failure.TEMPORARY:
            response.close()
            raise _Busy(response)
        return response

    async def _is_up(self, root: URL) -> bool:
        try:
            (await self._get(root)).close()
        except (_Busy, Refused, ClientError, TimeoutError, OSError):
            return False
        return True


def _is_login_page(response: ClientResponse) -> bool:
    """Return whether a web page has come in place of a file of another type."""
    expected = guess_type(response.url.name)[0] or "text/html"
    return response.content_type == "text/html" and "html" not in expected
