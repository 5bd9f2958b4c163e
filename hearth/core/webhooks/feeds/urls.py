"""Rules for the URLs of feeds: what people paste, and YouTube's forms."""

import re
from urllib.parse import parse_qs, urljoin, urlsplit

from hearth.core.text.unicode import single_line
from hearth.core.webhooks.truncation import valid_url

_YOUTUBE = "https://www.youtube.com"
_YOUTUBE_HOST = re.compile(r"((www|m|music)\.)?youtube\.com")
_YOUTUBE_CHANNEL = re.compile(r"/channel/(UC[\w-]{22})(?:/|$)", re.ASCII)
_YOUTUBE_USER = re.compile(r"/user/([\w.-]+)", re.ASCII)
_YOUTUBE_PAGE = re.compile(r"/(@|c/)[^/]+")


def normalize_url(text: str) -> str | None:
    """Return the URL to fetch for a pasted address, or None if it is invalid."""
    url = re.sub(r"^feed:(//)?", "", text.strip(), flags=re.IGNORECASE).partition("#")[0]
    if not re.match(r"[A-Za-z][\w+.-]*://", url):
        url = f"https://{url}"
    try:
        if not valid_url(url) or not urlsplit(url).hostname or urlsplit(url).port == 0:
            return None
    except ValueError:
        return None
    return _resolve_youtube(url) if is_youtube(url) else url


def resolve_link(base: str, link: str) -> str:
    """Return an absolute HTTP or HTTPS URL, or an empty string."""
    link = single_line(link).replace(" ", "%20")
    try:
        return (valid_url(urljoin(base, link)) or "") if link else ""
    except ValueError:
        return ""


def host_of(url: str) -> str:
    """Return the host of a valid URL."""
    return urlsplit(url).hostname or ""


def is_same_feed(url: str, other: str) -> bool:
    """Return whether two valid URLs differ at most in their scheme, "www." or a final slash."""
    return _simplify(url) == _simplify(other)


def _simplify(url: str) -> tuple[str, str, str]:
    parts = urlsplit(url)
    login, at, host = parts.netloc.rpartition("@")
    return login + at + host.lower().removeprefix("www."), parts.path.rstrip("/"), parts.query


def is_youtube(url: str) -> bool:
    """Return whether a valid URL belongs to YouTube's website."""
    return _YOUTUBE_HOST.fullmatch(host_of(url)) is not None


def _resolve_youtube(url: str) -> str:
    """Return the feed of a YouTube URL, or else the page that links to it."""
    parts = urlsplit(url)
    feeds = f"{_YOUTUBE}/feeds/videos.xml"
    playlist = parse_qs(parts.query).get("list", [""])[0]
    if re.fullmatch(r"[\w-]+", playlist, re.ASCII):
        return f"{feeds}?playlist_id={playlist}"
    if channel := _YOUTUBE_CHANNEL.match(parts.path):
        return f"{feeds}?channel_id={channel[1]}"
    if user := _YOUTUBE_USER.match(parts.path):
        return f"{feeds}?user={user[1]}"
    if page := _YOUTUBE_PAGE.match(parts.path):
        return _YOUTUBE + page[0]
    return url
