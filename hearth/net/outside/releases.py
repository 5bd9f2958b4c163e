"""Asks the address in `[updates] url` for the newest version of Hearth."""

from aiohttp import ClientError, ClientSession, ClientTimeout, DummyCookieJar

from hearth.core.versions import newest_release

TIMEOUT_S = 15.0

MOST_BYTES = 1 << 20
"""Bytes of the answer that are read."""


class NoAnswer(Exception):
    """The address names no version. The text is a sentence, without the address's secrets."""


async def newest_version(url: str, proxy: str | None) -> str:
    """Return the newest release that the page at `url` names. Raises `NoAnswer`.

    The operator chose the address, so it may be an internal one. The request tells nothing about
    this server.
    """
    text = b""
    try:
        async with (
            ClientSession(
                timeout=ClientTimeout(TIMEOUT_S), cookie_jar=DummyCookieJar(), proxy=proxy
            ) as session,
            session.get(url, headers={"User-Agent": "Hearth"}) as response,
        ):
            if response.status != 200:
                raise NoAnswer(f"url in [updates] answers with status {response.status}.")
            while len(text) < MOST_BYTES and (piece := await response.content.read(MOST_BYTES)):
                text += piece
    except (ClientError, TimeoutError, ValueError) as error:
        raise NoAnswer(f"url in [updates] cannot be read ({type(error).__name__}).") from error
    newest = newest_release(text.decode("ascii", "replace"))
    if newest is None:
        raise NoAnswer("The page at url in [updates] names no file hearth-VERSION-linux-….")
    return newest
