"""Downloads files from Discord's CDN. These requests never carry the token."""

import asyncio
import re
from collections.abc import AsyncGenerator, Iterator
from contextlib import aclosing
from time import time

from aiohttp import ClientError, ClientTimeout, TooManyRedirects
from yarl import URL

from hearth.core.imports.ports import FileUnavailableError, ImportSourceError
from hearth.core.retry import FailureKind, classify_status, parse_retry_after
from hearth.net.outbound.discord.api import (
    DiscordApi,
    DiscordRejectedError,
    IncompleteResponseError,
    backoff_or_raise,
)
from hearth.net.outbound.discord.parsing import PROXIED_URL, iter_urls
from hearth.net.outbound.policy import BlockedHostError

TIMEOUT = ClientTimeout(total=3600.0, connect=30.0, sock_read=60.0)

CHUNK_BYTES = 1 << 18

MAX_RETRIES = 4
"""Retries per file before probing the host with a file that always exists."""

_ORIGIN = re.compile(r"([0-9]{1,20})/([0-9]{1,20})")


class _RetryAfterError(IncompleteResponseError):
    """The file host asked us to retry later."""

    def __init__(self, seconds: float) -> None:
        super().__init__(seconds)
        self.seconds = seconds


async def download(api: DiscordApi, url: str, max_bytes: int) -> AsyncGenerator[bytes]:
    """Stream a file, resuming after connection failures.

    Raises `FileUnavailableError` if this file is unavailable, and `ImportSourceError` if all files
    are.
    """
    file_url, _, origin = url.partition("#")
    # The proxy passes on the errors of other sites, many of which are gone for good.
    retries = 1 if PROXIED_URL.match(file_url) else MAX_RETRIES
    delays, received = iter(api.retry_policy.delays_s[:retries]), 0
    outage_delays = iter(api.retry_policy.delays_s[MAX_RETRIES:])
    while True:
        try:
            async with aclosing(_fetch(api, file_url, max_bytes, received)) as chunks:
                async for chunk in chunks:
                    received += len(chunk)
                    yield chunk
            return
        except DiscordRejectedError as denied:
            if denied.status == 415 and file_url.endswith(".gif"):
                # Emojis that were uploaded as WebP or AVIF do not exist as GIF.
                file_url = f"{file_url.removesuffix('.gif')}.webp?animated=true"
            elif renewed := await _refresh_url(api, file_url, origin):
                file_url, origin = renewed, ""
            elif classify_status(denied.status) is FailureKind.ITEM:
                raise FileUnavailableError("download_gone") from None
            elif (seconds := next(delays, None)) is not None:
                await asyncio.sleep(seconds)  # Firewall blocks can be temporary.
            else:
                await _wait_out_outage(api, outage_delays)
        except IncompleteResponseError as failure:
            seconds = next(delays, None)
            if seconds is None:
                await _wait_out_outage(api, outage_delays)
                continue
            retry_after_s = failure.seconds if isinstance(failure, _RetryAfterError) else 0.0
            if retry_after_s > api.retry_policy.max_wait_s:
                raise ImportSourceError("rate_limited") from None
            await asyncio.sleep(max(seconds, retry_after_s))


async def _fetch(
    api: DiscordApi, file_url: str, max_bytes: int, skip: int
) -> AsyncGenerator[bytes]:
    """Stream a URL, skipping the first `skip` bytes."""
    try:
        async with api.session.get(
            URL(file_url), timeout=TIMEOUT, max_redirects=4, headers={"Accept-Encoding": "identity"}
        ) as response:
            if response.status >= 500 or classify_status(response.status) is FailureKind.TEMPORARY:
                retry_after_s = parse_retry_after(response.headers.get("Retry-After"), time())
                raise _RetryAfterError(retry_after_s or float(response.status == 429))
            if response.status != 200:
                raise DiscordRejectedError(response.status)
            if (response.content_length or 0) > max_bytes:
                raise FileUnavailableError("file_too_large")
            length = 0
            async for chunk in response.content.iter_chunked(CHUNK_BYTES):
                start, length = max(skip - length, 0), length + len(chunk)
                if length > max_bytes:
                    raise FileUnavailableError("file_too_large")
                if start < len(chunk):
                    yield chunk[start:]
    except (BlockedHostError, TooManyRedirects, ValueError):
        raise FileUnavailableError("download_refused") from None
    except (ClientError, TimeoutError, OSError):
        raise IncompleteResponseError from None


async def _refresh_url(api: DiscordApi, file_url: str, origin: str) -> str | None:
    """Return a newly signed URL of an attachment, if its message still has it."""
    if ids := _ORIGIN.fullmatch(origin):
        try:
            message = await api.get_object("/channels/{}/messages/{}", *ids.groups())
        except DiscordRejectedError:
            message = {}
        for holder, key in iter_urls(message):
            if holder[key].partition("?")[0] == file_url.partition("?")[0]:
                return holder[key]
    return None


async def _wait_out_outage(api: DiscordApi, delays: Iterator[float]) -> None:
    """Back off while the file host is down or blocking us, and eventually stop the import.

    If the host is up, only this file has failed.
    """
    if await _is_host_up(api):
        raise FileUnavailableError("download_failed") from None
    await backoff_or_raise(
        delays, ImportSourceError("source_unreachable", URL(api.site.files_url).host or "")
    )


async def _is_host_up(api: DiscordApi) -> bool:
    file_url = f"{api.site.files_url}/embed/avatars/0.png"
    try:
        async with api.session.get(file_url, timeout=ClientTimeout(30.0)) as response:
            return response.ok or classify_status(response.status) is FailureKind.ITEM
    except (ClientError, TimeoutError, OSError):
        return False
