"""Keeps the secret in a private feed's URL out of posts, exports and the API.

A token can look like anything, so each part of a URL is secret unless it is known not to be.
"""

import re
from collections.abc import Collection
from urllib.parse import unquote, urlsplit

from hearth.core.webhooks.feeds.urls import host_of, is_youtube

MIN_SECRET_LENGTH = 4
"""A shorter value protects nothing, and many links repeat it by chance."""

_COMMON_WORD = re.compile(
    r"|feeds?|rss2?|atom|json|xml|rdf|php|html|index|default|all|latest|blogs?|news|posts?"
    r"|articles?|podcasts?|episodes?|videos?|forums?|comments|category|tags?|issues|releases"
    r"|changelog|devlog|updates|events"
)
_QUERY_SECRET_HOST = re.compile(
    r"((www|old|store|feeds)\.)?(bsky\.app|codeberg\.org"
    r"|(feedburner|github|gitlab|medium|reddit|steamcommunity|steampowered|youtube)\.com)"
)
"""These sites have only names in their paths."""
_YOUTUBE_QUERY = re.compile(r"(channel_id|playlist_id|user)=[\w.-]+", re.ASCII)

_SLUG = re.compile(r"(?:[^\W\d_]++|\d++)(?:[-_](?:[^\W\d_]++|\d++))*")
_RANDOM = re.compile(r"[a-z\d]{16,}|[a-f\d]{12,}")
_HOST = re.compile(r"://[^/?#@]*+(?!@)")


def is_public_url(url: str) -> bool:
    """Return whether a valid URL has no part that could be a secret."""
    return not _find_path_parts(url) and not _find_values(url)


class SecretFilter:
    """Removes the secrets in some URLs from what their feed says."""

    def __init__(self, urls: Collection[str], site_url: str) -> None:
        """`site_url` is the feed's link to its website, which shows that a name is no secret."""
        self.is_private = bool(urls)
        names = set(filter(_SLUG.fullmatch, _find_path_parts(site_url)))
        if any(urlsplit(url).path == urlsplit(site_url).path for url in urls):
            names.clear()  # The feed links to itself.
        secrets = set[str]()
        for url in urls:
            parts, values = _find_path_parts(url), _find_values(url)
            secrets.update(parts - names, values, _RANDOM.findall(" ".join(parts | values)))
        secrets = {secret for secret in secrets if len(secret) >= MIN_SECRET_LENGTH}
        # Slugs and sentences contain ordinary words by chance, so those count only on their own.
        self._words = {word for word in secrets if _SLUG.fullmatch(word)}
        self._tokens = (secrets - self._words) | set(filter(_RANDOM.search, secrets))
        self.home_url = self.filter_url(site_url) if is_public_url(site_url) else ""
        """Where a post leads whose own link has a secret."""

    def filter_link(self, url: str) -> str:
        """Return the link to an entry's page, or an empty string if it has a secret."""
        return self.filter_url(url)

    def filter_url(self, url: str) -> str:
        """Return a valid URL, or an empty string if it has a secret."""
        has_login = self.is_private and "@" in urlsplit(url).netloc
        return "" if has_login or self._has_secret(url) else url

    def filter_text(self, text: str) -> str:
        """Return a text without the tokens and the URLs that have a secret."""
        if not self._words and not self._tokens:
            return text
        return " ".join("…" if self._has_secret(word) else word for word in text.split())

    def _has_secret(self, text: str) -> bool:
        text = _normalize(text)
        if any(token in text for token in self._tokens):
            return True
        words = re.findall(r"[\w-]+", _HOST.sub("/", text))
        is_url = "/" in text or "=" in text
        return is_url and not self._words.isdisjoint(words)


def _find_path_parts(url: str) -> set[str]:
    """Return the parts of a path that could be secret. A handle, such as "@ann", is not."""
    if _QUERY_SECRET_HOST.fullmatch(host_of(url)):
        return set()
    segments = _normalize(urlsplit(url).path).split("/")
    parts = (part for each in segments if not each.startswith("@") for part in each.split("."))
    return {part for part in parts if not _COMMON_WORD.fullmatch(part)}


def _find_values(url: str) -> set[str]:
    """Return the credentials and query values that could be secret."""
    parts = urlsplit(url)
    values = [parts.username or "", parts.password or ""]
    if not (is_youtube(url) and _YOUTUBE_QUERY.fullmatch(parts.query)):
        for pair in re.split("[&;]", parts.query):
            name, _, value = pair.partition("=")
            values.append(value.rstrip("=") or name)
    return {value for value in map(_normalize, values) if not _COMMON_WORD.fullmatch(value)}


def _normalize(text: str) -> str:
    """Decode twice, because a link can carry another one in its query."""
    return unquote(unquote(text)).lower()
