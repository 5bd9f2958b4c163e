"""Downloads the files that Discord's replies name. These requests never carry the token."""

import asyncio
import re
from collections.abc import AsyncGenerator, Iterator
from contextlib import aclosing
from time import time

from aiohttp import ClientError, ClientTimeout, TooManyRedirects
from yarl import URL

from hearth.core.ports.imports import FileLost, SourceFailed
from hearth.core.retry import Failure, classify_status, parse_retry_after
from hearth.net.outside.addresses import Refused
from hearth.net.outside.discord.api import Api, Denied, Unanswered, pause
from hearth.net.outside.discord.reading import PROXIED, links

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
    # The proxy passes on the errors of other sites, many of which are gone for good.
    retries = 1 if PROXIED.match(address) else RETRIES
    pauses, given = iter(api.patience.pauses_s[:retries]), 0
    long_pauses = iter(api.patience.pauses_s[RETRIES:])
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
            elif classify_status(denied.status) is Failure.ITEM:
                raise FileLost("download_gone") from None
            elif (seconds := next(pauses, None)) is not None:
                await asyncio.sleep(seconds)  # A firewall's block can end.
            else:
                await _outlast_outage(api, long_pauses)
        except Unanswered as failure:
            seconds = next(pauses, None)
            if seconds is None:
                await _outlast_outage(api, long_pauses)
                continue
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
            if response.status >= 500 or classify_status(response.status) is Failure.TEMPORARY:
                asked_s = parse_retry_after(response.headers.get("Retry-After"), time())
                raise _Later(asked_s or float(response.status == 429))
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


async def _outlast_outage(api: Api, pauses: Iterator[float]) -> None:
    """Wait while the file host is down or blocks this server, and stop the import in the end.

    If the host works, the failure belongs to the one file.
    """
    if await _is_host_up(api):
        raise FileLost("download_failed") from None
    await pause(pauses, SourceFailed("source_unreachable", URL(api.site.files_url).host or ""))


async def _is_host_up(api: Api) -> bool:
    address = f"{api.site.files_url}/embed/avatars/0.png"
    try:
        async with api.session.get(address, timeout=ClientTimeout(30.0)) as response:
            return response.ok or classify_status(response.status) is Failure.ITEM
    except (ClientError, TimeoutError, OSError):
        return False
