"""Downloads the files that Discord's replies name. These requests never carry the token."""

import asyncio
import re
from collections.abc import AsyncGenerator
from contextlib import aclosing

from aiohttp import ClientError, ClientTimeout, TooManyRedirects
from yarl import URL

from hearth.core.ports.imports import FileLost, SourceFailed
from hearth.net.outside.addresses import Refused
from hearth.net.outside.discord.api import Api, Denied, Unanswered
from hearth.net.outside.discord.limits import number
from hearth.net.outside.discord.reading import links

TIMEOUT = ClientTimeout(total=3600.0, connect=30.0, sock_read=60.0)

PIECE_BYTES = 1 << 18

RETRIES = 4
"""Further tries for one file, before the host is asked for a file that always exists."""

_ORIGIN = re.compile(r"([0-9]{1,20})/([0-9]{1,20})")


class _Later(Unanswered):
    """The file host asks for a pause."""

    def __init__(self, seconds: float) -> None:
        super().__init__(seconds)
        self.seconds = seconds


async def download(api: Api, url: str, most_bytes: int) -> AsyncGenerator[bytes]:
    """Yield the content of a file once, however often the connection breaks.

    Raises `FileLost` if this file cannot be had, and `SourceFailed` if none can.
    """
    address, _, origin = url.partition("#")
    pauses, given = iter(api.patience.pauses_s[:RETRIES]), 0
    while True:
        try:
            async with aclosing(_fetch(api, address, most_bytes, given)) as pieces:
                async for piece in pieces:
                    given += len(piece)
                    yield piece
            return
        except Denied as denied:
            if denied.status == 415 and address.endswith(".gif"):
                # Emojis that were uploaded as WebP or AVIF do not exist as GIF.
                address = f"{address.removesuffix('.gif')}.webp?animated=true"
            elif renewed := await _renewed(api, address, origin):
                address, origin = renewed, ""
            else:
                if denied.status == 403:
                    await _require_host(api)
                raise FileLost("download_gone") from None
        except Unanswered as failure:
            seconds = next(pauses, None)
            if seconds is None:
                await _require_host(api)
                raise FileLost("download_failed") from None
            asked_s = failure.seconds if isinstance(failure, _Later) else 0.0
            if asked_s > api.patience.most_wait_s:
                raise SourceFailed("rate_limited") from None
            await asyncio.sleep(max(seconds, asked_s))


async def _fetch(api: Api, address: str, most_bytes: int, skip: int) -> AsyncGenerator[bytes]:
    """Yield the content at an address, but for the first `skip` bytes."""
    try:
        async with api.session.get(
            URL(address), timeout=TIMEOUT, max_redirects=4, headers={"Accept-Encoding": "identity"}
        ) as response:
            if response.status == 429:
                raise _Later(number(response.headers.get("Retry-After")) or 1.0)
            if response.status >= 500:
                raise Unanswered
            if response.status != 200:
                raise Denied(response.status)
            if (response.content_length or 0) > most_bytes:
                raise FileLost("file_too_large")
            length = 0
            async for piece in response.content.iter_chunked(PIECE_BYTES):
                start, length = max(skip - length, 0), length + len(piece)
                if length > most_bytes:
                    raise FileLost("file_too_large")
                if start < len(piece):
                    yield piece[start:]
    except (Refused, TooManyRedirects, ValueError):
        raise FileLost("download_refused") from None
    except (ClientError, TimeoutError, OSError):
        raise Unanswered from None


async def _renewed(api: Api, address: str, origin: str) -> str | None:
    """Return a newly signed address of an attachment, if its message still has it."""
    if ids := _ORIGIN.fullmatch(origin):
        try:
            message = await api.one("/channels/{}/messages/{}", *ids.groups())
        except Denied:
            message = {}
        for holder, key in links(message):
            if holder[key].partition("?")[0] == address.partition("?")[0]:
                return holder[key]
    return None


async def _require_host(api: Api) -> None:
    """Stop the import if the file host is down or blocks this server. All files would be lost."""
    address = f"{api.site.files_url}/embed/avatars/0.png"
    try:
        async with api.session.get(address, timeout=ClientTimeout(30.0)) as response:
            if response.status < 500 and response.status not in (403, 429):
                return
    except (ClientError, TimeoutError, OSError):
        pass
    raise SourceFailed("source_unreachable", URL(address).host or "")
