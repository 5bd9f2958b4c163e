"""Downloads the files that Slack's export links to, from Slack's and Giphy's hosts only."""

import asyncio
from collections.abc import AsyncIterator, Iterable
from mimetypes import guess_type
from time import time

from aiohttp import ClientError, ClientResponse, ClientSession, ClientTimeout
from yarl import URL

from hearth.core.imports.giphy import is_giphy
from hearth.core.imports.ports import FileUnavailableError, ImportSourceError
from hearth.core.messages.files.blobs import CHUNK_BYTES
from hearth.core.retry import FailureKind, classify_status, parse_retry_after
from hearth.net.outbound.policy import BlockedHostError, OutboundPolicy

HOSTS = frozenset({"files.slack.com", "files-origin.slack.com", "avatars.slack-edge.com"})

RETRY_DELAYS_S = 1.0, 5.0, 20.0, 60.0

MAX_REDIRECTS = 3
_MAX_WAIT_S = 300.0
_TIMEOUT = ClientTimeout(total=3600, connect=30, sock_read=60)


class _TemporaryError(Exception):
    """The host responded with a temporary error."""

    def __init__(self, response: ClientResponse) -> None:
        super().__init__(response.status)
        self.rate_limited = response.status == 429
        self.retry_after_s = parse_retry_after(response.headers.get("Retry-After"), time())


class SlackFileHost:
    """Slack's file hosts. With `override_url`, all requests go there instead."""

    def __init__(
        self,
        override_url: str | None = None,
        *,
        proxy: str | None = None,
        skip_giphy: bool = False,
        pauses_s: Iterable[float] = RETRY_DELAYS_S,
    ) -> None:
        self._override_url = override_url
        override_urls = [URL(override_url)] if override_url else []
        self._policy = OutboundPolicy(
            (f"{url.host_subcomponent}:{url.port}" for url in override_urls), proxy=proxy
        )
        self._delays_s = tuple(pauses_s)
        self._session: ClientSession | None = None
        self._skip_giphy = skip_giphy

    def can_fetch(self, url: str) -> bool:
        """Return whether a URL belongs to Slack's or Giphy's file hosts."""
        try:
            parsed = URL(url)
            origin = parsed.scheme, parsed.port, parsed.user
        except ValueError:
            return False
        return (parsed.raw_host in HOSTS or is_giphy(url)) and origin == ("https", 443, None)

    async def read(self, url: str, max_bytes: int) -> AsyncIterator[bytes]:
        """Yield a file.

        Raises `FileUnavailableError`, or `ImportSourceError` if retrying could help.
        """
        if self._skip_giphy and is_giphy(url):
            raise FileUnavailableError("download_failed")
        received, rate_limited = 0, False
        for pause_s in (*self._delays_s, None):
            try:
                async with await self._follow_redirects(url) as response:
                    length = 0
                    async for chunk in response.content.iter_chunked(CHUNK_BYTES):
                        start, length = max(received - length, 0), length + len(chunk)
                        if max(length, response.content_length or 0) > max_bytes:
                            raise FileUnavailableError("file_too_large")
                        if length > received:  # On a retry, skip the bytes already yielded.
                            received = length
                            yield chunk[start:]
                return
            except BlockedHostError:
                raise self._outage_error(url) from None
            except _TemporaryError as error:
                retry_after_s, rate_limited = error.retry_after_s, error.rate_limited
            except (ClientError, TimeoutError, OSError):
                retry_after_s, rate_limited = 0.0, False
            if pause_s is not None:
                await asyncio.sleep(max(pause_s, min(retry_after_s, _MAX_WAIT_S)))
        # One broken file must not stop the import at each resumption.
        if rate_limited or not await self._is_up(URL(url).with_path("/")):
            raise self._outage_error(url)
        raise FileUnavailableError("download_failed")

    async def close(self) -> None:
        """Close the connections."""
        if self._session is not None:
            await self._session.close()

    def _outage_error(self, url: str) -> Exception:
        """Return the error for an outage. Only a Slack outage stops the import."""
        if not is_giphy(url):
            return ImportSourceError("slack_unreachable")
        self._skip_giphy = True
        return FileUnavailableError("download_failed")

    async def _follow_redirects(self, url: str) -> ClientResponse:
        """Return the response with a file. An expired link leads to the workspace's login page."""
        for _ in range(MAX_REDIRECTS + 1):
            if not self.can_fetch(url):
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
        raise FileUnavailableError("slack_file_refused")

    async def _get(self, url: URL) -> ClientResponse:
        self._session = self._session or self._policy.create_session(timeout=_TIMEOUT)
        if self._override_url is not None:
            url = URL(f"{self._override_url}{url.raw_path_qs}", encoded=True)
        response = await self._session.get(url, allow_redirects=False)
        status = response.status
        if status >= 500 or status == 407 or classify_status(status) is FailureKind.TEMPORARY:
            response.close()
            raise _TemporaryError(response)
        return response

    async def _is_up(self, root: URL) -> bool:
        try:
            (await self._get(root)).close()
        except (_TemporaryError, BlockedHostError, ClientError, TimeoutError, OSError):
            return False
        return True


def _is_login_page(response: ClientResponse) -> bool:
    """Return whether an HTML page was served instead of the expected file type."""
    expected = guess_type(response.url.name)[0] or "text/html"
    return response.content_type == "text/html" and "html" not in expected
