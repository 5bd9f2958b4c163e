"""Downloads the files that Slack's export links to, from Slack's own hosts only."""

import asyncio
from collections.abc import AsyncIterator, Iterable

from aiohttp import ClientError, ClientResponse, ClientSession, ClientTimeout
from yarl import URL

from hearth.core.ports.blobs import PIECE_BYTES
from hearth.core.ports.imports import FileLost, SourceFailed
from hearth.net.outside.addresses import Outside, Refused

HOSTS = frozenset({"files.slack.com", "files-origin.slack.com", "avatars.slack-edge.com"})

PAUSES_S = 1.0, 5.0, 20.0
"""Pauses before the retries of a request. After the last one, the import stops."""

MOST_REDIRECTS = 3
_MOST_WAIT_S = 300.0
_TIMEOUT = ClientTimeout(total=3600, connect=30, sock_read=60)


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

    def has(self, url: str) -> bool:
        """Return whether an address belongs to one of Slack's file hosts."""
        try:
            parsed = URL(url)
            place = parsed.scheme, parsed.port, parsed.user
        except ValueError:
            return False
        return parsed.raw_host in HOSTS and place == ("https", 443, None)

    async def read(self, url: str, most_bytes: int) -> AsyncIterator[bytes]:
        """Yield a file. Raises `FileLost`, or `SourceFailed` if trying later could help."""
        async with await self._follow(url) as response:
            if (response.content_length or 0) > most_bytes:
                raise FileLost("file_too_large")
            try:
                async for piece in response.content.iter_chunked(PIECE_BYTES):
                    most_bytes -= len(piece)
                    if most_bytes < 0:
                        raise FileLost("file_too_large")
                    yield piece
            except (ClientError, TimeoutError):
                raise SourceFailed("slack_unreachable") from None

    async def close(self) -> None:
        """Close the connections."""
        if self._session is not None:
            await self._session.close()

    async def _follow(self, url: str) -> ClientResponse:
        """Return the response with a file. An expired link leads to the workspace's login page."""
        for _ in range(MOST_REDIRECTS + 1):
            if not self.has(url):
                break
            response = await self._get(URL(url))
            if response.status == 200:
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
        for pause_s in (*self._pauses_s, None):
            try:
                response = await self._session.get(url, allow_redirects=False)
            except Refused:
                break
            except (ClientError, TimeoutError):
                asked_s = ""
            else:
                if response.status < 500 and response.status != 429:
                    return response
                response.close()
                asked_s = response.headers.get("Retry-After", "")
            if pause_s is not None:
                await asyncio.sleep(
                    min(float(asked_s), _MOST_WAIT_S) if asked_s.isdecimal() else pause_s
                )
        raise SourceFailed("slack_unreachable")
