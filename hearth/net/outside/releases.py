"""Asks the address in `[updates] url` for the newest version of Hearth, and downloads its files."""

import asyncio
from pathlib import Path
from urllib.parse import urljoin

from aiohttp import ClientError, ClientSession, ClientTimeout, DummyCookieJar

from hearth.core.versions import newest_release
from hearth.net.outside.addresses import Outside, Refused

TIMEOUT_S = 15.0

DOWNLOAD_S = 1800.0
"""Maximum time for the download of a program."""

MOST_BYTES = 1 << 20
"""Bytes of the answer that are read."""

PROGRAM_BYTES = 512 << 20
"""Maximum size of a program."""

_HEADERS = {"User-Agent": "Hearth"}

Route = Outside | str | None
"""The rules for an address that the console has set. An address in the settings file may be an
internal one, and needs only the proxy, if there is one."""


class NoAnswer(Exception):
    """The address names no version. The text is a sentence, without the address's secrets."""


async def newest_version(url: str, route: Route) -> str:
    """Return the newest release that the page at `url` names. Raises `NoAnswer`.

    The request tells nothing about this server.
    """
    text = b""
    try:
        async with _session(route, TIMEOUT_S) as session, session.get(url) as response:
            if response.status != 200:
                raise NoAnswer(f"url in [updates] answers with status {response.status}.")
            while len(text) < MOST_BYTES and (piece := await response.content.read(MOST_BYTES)):
                text += piece
    except Refused as error:
        raise NoAnswer("url in [updates] is no public address on port 80 or 443.") from error
    except (ClientError, TimeoutError, ValueError) as error:
        raise NoAnswer(f"url in [updates] cannot be read ({type(error).__name__}).") from error
    newest = newest_release(text.decode("ascii", "replace"))
    if newest is None:
        raise NoAnswer("The page at url in [updates] names no file hearth-VERSION-linux-….")
    return newest


async def download(url: str, route: Route, file: Path) -> None:
    """Write the file of this name that lies beside the page at `url`. Raises NoAnswer, OSError."""
    name, left = file.name, PROGRAM_BYTES
    try:
        async with _session(route, DOWNLOAD_S) as session, session.get(urljoin(url, name)) as got:
            if got.status != 200:
                raise NoAnswer(f"{name} is not beside the page of releases: status {got.status}.")
            with await asyncio.to_thread(lambda: file.open("xb")) as opened:
                async for piece in got.content.iter_chunked(MOST_BYTES):
                    if (left := left - len(piece)) < 0:
                        raise NoAnswer(f"{name} is too large for a release of Hearth.")
                    await asyncio.to_thread(opened.write, piece)
    except (ClientError, TimeoutError, ValueError) as error:
        raise NoAnswer(f"{name} cannot be downloaded ({type(error).__name__}).") from error


def _session(route: Route, within_s: float) -> ClientSession:
    timeout = ClientTimeout(within_s)
    if isinstance(route, Outside):
        return route.session(headers=_HEADERS, timeout=timeout)
    return ClientSession(
        headers=_HEADERS, timeout=timeout, cookie_jar=DummyCookieJar(), proxy=route
    )
