"""Turns what people paste into the URL to fetch, and compares URLs."""

import re
from urllib.parse import urljoin, urlsplit

from hearth.core.text.unicode import single_line
from hearth.core.webhooks.feeds.sites import expand_shorthand, rewrite_for_site
from hearth.core.webhooks.truncation import valid_url


def normalize_url(text: str) -> str | None:
    """Return the URL to fetch for a pasted address, or None if it is invalid."""
    url = re.sub(r"^feed:(//)?", "", text.strip().strip("<>"), flags=re.IGNORECASE)
    url = expand_shorthand(url.partition("#")[0])
    if url.startswith("@"):
        return None  # A name alone doesn't tell on which site it is.
    if not re.match(r"[A-Za-z][\w+.-]*://", url):
        url = f"https://{url}"
    try:
        if not valid_url(url) or not urlsplit(url).hostname or urlsplit(url).port == 0:
            return None
    except ValueError:
        return None
    return valid_url(rewrite_for_site(url))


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
