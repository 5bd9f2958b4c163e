"""Checks `[updates] url` for the latest Hearth release, and downloads its files."""

import asyncio
import html
import re
from contextlib import suppress
from pathlib import Path
from urllib.parse import urljoin

from aiohttp import (
    ClientError,
    ClientResponse,
    ClientSession,
    ClientTimeout,
    DummyCookieJar,
    TCPConnector,
)

from hearth.core.operator.versions import find_latest_release
from hearth.net.outbound.policy import BlockedHostError, OutboundPolicy, follow_no_proxy
from hearth.net.outbound.trust import SYSTEM_TRUST

TIMEOUT_S = 15.0

DOWNLOAD_TIMEOUT_S = 1800.0

MAX_PAGE_BYTES = 1 << 20

MAX_DOWNLOAD_BYTES = 512 << 20

_HEADERS = {"User-Agent": "Hearth"}

PolicyOrProxy = OutboundPolicy | str | None
"""The policy for a URL set in the console, or just the proxy for one from the config file.

The config file is trusted, so its URL may be internal.
"""


class ReleaseFetchError(Exception):
    """A release could not be fetched. The message never includes secrets from the URL."""


async def fetch_latest_version(url: str, route: PolicyOrProxy) -> str:
    """Return the latest release listed at `url`. Raises `ReleaseFetchError`.

    The request reveals nothing about this server.
    """
    _, text = await _read_page(url, route)
    newest = find_latest_release(text)
    if newest is None:
        raise ReleaseFetchError(
            "The page at updates.url lists no file named hearth-VERSION-linux-…."
        )
    return newest


async def download_release(url: str, route: PolicyOrProxy, file: Path) -> None:
    """Download the release file with this name. Raises `ReleaseFetchError` or OSError."""
    name, remaining = file.name, MAX_DOWNLOAD_BYTES
    final_url, page = await _read_page(url, route)
    try:
        async with (
            _create_session(route, DOWNLOAD_TIMEOUT_S) as session,
            await _get_first(session, _candidate_urls(name, page, url, final_url)) as response,
        ):
            if response.status != 200:
                raise ReleaseFetchError(
                    f"{name} is not beside the page of releases: status {response.status}."
                )
            with await asyncio.to_thread(lambda: file.open("xb")) as output:
                async for chunk in response.content.iter_chunked(MAX_PAGE_BYTES):
                    if (remaining := remaining - len(chunk)) < 0:
                        raise ReleaseFetchError(f"{name} is too large for a release of Hearth.")
                    await asyncio.to_thread(output.write, chunk)
    except (ClientError, TimeoutError, ValueError) as error:
        raise ReleaseFetchError(f"{name} cannot be downloaded ({type(error).__name__}).") from error


async def _read_page(url: str, route: PolicyOrProxy) -> tuple[str, str]:
    """Return the page's URL after redirects, and its text. Raises `ReleaseFetchError`."""
    text = b""
    try:
        async with _create_session(route, TIMEOUT_S) as session, session.get(url) as response:
            if response.status != 200:
                raise ReleaseFetchError(f"updates.url returned status {response.status}.")
            while len(text) < MAX_PAGE_BYTES and (
                chunk := await response.content.read(MAX_PAGE_BYTES)
            ):
                text += chunk
    except BlockedHostError as error:
        raise ReleaseFetchError("updates.url is not a public URL on port 80 or 443.") from error
    except (ClientError, TimeoutError, ValueError) as error:
        raise ReleaseFetchError(f"updates.url cannot be read ({type(error).__name__}).") from error
    return str(response.url), text.decode("utf-8", "replace")


def _candidate_urls(name: str, page: str, url: str, final_url: str) -> list[str]:
    """Return candidate URLs for a file: its own link, next to the binary, or next to the page.

    Code hosts redirect each file to a signed URL, so the page's original URL is tried too.
    """
    words = re.split(r"""[\s"'<>()]+|href=""", html.unescape(page).replace("\\/", "/"))
    links = {word.partition("?")[0].rpartition("/")[2]: word for word in words if "/" in word}
    program = urljoin(final_url, links.get(name.removesuffix(".minisig"), name))
    linked = urljoin(final_url, links[name]) if name in links else urljoin(program, name)
    return [*dict.fromkeys((linked, urljoin(final_url, name), urljoin(url, name)))]


async def _get_first(session: ClientSession, urls: list[str]) -> ClientResponse:
    """Return the first successful response, or else the last one."""
    for url in urls[:-1]:
        with suppress(ClientError):
            response = await session.get(url)
            if response.status == 200:
                return response
            response.close()
    return await session.get(urls[-1])


def _create_session(route: PolicyOrProxy, timeout_s: float) -> ClientSession:
    timeout = ClientTimeout(timeout_s)
    if isinstance(route, OutboundPolicy):
        return route.create_session(headers=_HEADERS, timeout=timeout)
    return ClientSession(
        connector=TCPConnector(ssl=SYSTEM_TRUST.context),
        middlewares=(follow_no_proxy, SYSTEM_TRUST.middleware),
        headers=_HEADERS,
        timeout=timeout,
        cookie_jar=DummyCookieJar(),
        proxy=route,
    )
