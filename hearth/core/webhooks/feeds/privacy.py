"""Keeps the secret in a private feed's URL out of posts, exports and the API.

A secret can look like any word, so only a manager can say that a URL has none.
"""

import re
from collections.abc import Collection
from itertools import islice, takewhile
from urllib.parse import parse_qsl, unquote, urlsplit

from hearth.core.webhooks.feeds.sites import find_site
from hearth.core.webhooks.feeds.urls import host_of

MIN_SECRET_LENGTH = 4
"""A shorter value protects nothing, and many links repeat it by chance."""

MAX_HOME_PAGE_BYTES, MAX_HOME_PAGE_LINKS = 500_000, 500
"""How much of a home page is searched for links, which happens on the event loop."""

_SELECTORS = {"channel_id", "playlist_id", "user", "v", "list", "t", "q", "sort", "restrict_sr"}
"""The parameters with which the known sites select public content."""

_SLUG = re.compile(r"(?:[^\W\d_]++|\d++)(?:[-_](?:[^\W\d_]++|\d++))*")
_RANDOM = re.compile(r"[a-z\d]{16,}|[a-f\d]{12,}")
_ALTERNATING = re.compile(r"[a-z]\d+[a-z]+\d|\d[a-z]+\d+[a-z]")
_UNLIKELY = re.compile(r".{12,}|\d{6,}")
"""Texts don't repeat such a word by chance."""
_HOST = re.compile(r"://[^/?#@]*+(?!@)")
_EXTENSION = re.compile(r"\.[a-z]{1,4}$")


def has_login(url: str) -> bool:
    """Return whether a valid URL has a username or a password."""
    return "@" in urlsplit(url).netloc


def is_public_url(url: str) -> bool:
    """Return whether a valid URL has no room for a secret, so that nobody needs to be asked."""
    query = urlsplit(url).query
    names = {name for name, _ in parse_qsl(query, keep_blank_values=True)}
    is_query_public = names <= _SELECTORS if find_site(url) else not query
    return is_query_public and not has_login(url) and not _find_path_parts(url)


def decide_is_public(url: str, answer: bool | None) -> bool:
    """Return whether a URL is public, given what a manager has said about it, if anything."""
    if answer is None:
        return is_public_url(url)
    return answer and not has_login(url)


def find_home_page(url: str) -> str:
    """Return the home page of a valid URL's host as any visitor gets it, without a login."""
    parts = urlsplit(url)
    return f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}/"


def find_shown_parts(url: str, home_page: bytes) -> set[str]:
    """Return the parts of the deepest directory of a URL that a page links to, or into."""
    host = re.escape(urlsplit(find_home_page(url)).netloc.removeprefix("www."))
    target = rf"""(?:(?:https?:)?//(?:www\.)?{host})?(/[^"'\s<>?#]{{0,200}})(?=["'\s>?#])"""
    html = home_page[:MAX_HOME_PAGE_BYTES].decode(errors="replace")
    links = islice(re.finditer(rf"""<a\s[^<>]*?href=["']?{target}""", html), MAX_HOME_PAGE_LINKS)
    directories, deepest = urlsplit(url).path.split("/")[:-1], list[str]()
    for link in links:
        pairs = zip(directories, link[1].split("/"), strict=False)
        shared = [name for name, _ in takewhile(lambda pair: pair[0] == pair[1], pairs)]
        deepest = max(deepest, shared, key=len)
    return set(re.split(r"[/.]", _decode("/".join(deepest)).lower())) - {""}


class SecretFilter:
    """Removes the secrets in some URLs from what their feed says."""

    def __init__(self, urls: Collection[str], site_url: str, public_parts: str) -> None:
        """`site_url` is the feed's link to its website, which shows that a name is no secret."""
        self.is_private = bool(urls)
        public = set(public_parts.split())
        self._hosts = {_find_site_host(url) for url in [*urls, site_url]}
        names = set(filter(_SLUG.fullmatch, map(str.lower, _find_path_parts(site_url))))
        if any(urlsplit(url).path == urlsplit(site_url).path for url in urls):
            names.clear()  # The feed links to itself.
        secrets, page_secrets = set[str](), set[str]()
        for url in urls:
            parts, values = _find_doubtful_parts(url, public), _find_values(url) - public
            lowercase = set(map(str.lower, parts))
            found = {*(lowercase - names), *values, *_RANDOM.findall(" ".join(lowercase | values))}
            secrets |= found
            # Nobody can rebuild a URL without its token, so pages may repeat its plain words.
            if urlsplit(url).password or any(map(_is_token, found)):
                found -= {part for part in parts if part.isalpha() and part.islower()} - values
            page_secrets |= found
        secrets = {secret for secret in secrets if len(secret) >= MIN_SECRET_LENGTH}
        # Slugs and sentences contain ordinary words by chance, so those count only on their own.
        self._words = {word for word in secrets if _SLUG.fullmatch(word)}
        self._page_words = self._words & page_secrets
        self._tokens = (secrets - self._words) | set(filter(_RANDOM.search, secrets))
        self._tokens.update(filter(_UNLIKELY.fullmatch, self._page_words))
        is_home_known = not _find_doubtful_parts(site_url, public) | (
            _find_values(site_url) - public
        )
        is_home_public = is_home_known or is_public_url(site_url)
        self.home_url = self.filter_url(site_url) if is_home_public else ""
        """Where a post leads whose own link has a secret."""

    def filter_link(self, url: str) -> str:
        """Return the link to an entry's page. One to the feed's site loses only its secrets."""
        if not self.is_private or has_login(url) or _find_site_host(url) not in self._hosts:
            return self.filter_url(url)
        parts, words = urlsplit(url), self._page_words
        # A parameter without a name would pass for an ordinary word.
        kept = [pair for pair in parts.query.split("&") if not self._has_secret(f"={pair}", words)]
        link = parts._replace(query="&".join(kept)).geturl()
        return "" if self._has_secret(link, words) else link

    def filter_url(self, url: str) -> str:
        """Return a valid URL, or an empty string if it has a secret."""
        is_secret = (self.is_private and has_login(url)) or self._has_secret(url, self._words)
        return "" if is_secret else url

    def filter_text(self, text: str) -> str:
        """Return a text without the tokens and the URLs that have a secret."""
        if not self._words and not self._tokens:
            return text
        words = text.split()
        return " ".join("…" if self._has_secret(word, self._words) else word for word in words)

    def _has_secret(self, text: str, secret_words: set[str]) -> bool:
        text = _decode(text).lower()
        if any(token in text for token in self._tokens):
            return True
        words = re.findall(r"[\w-]+", _HOST.sub("/", text))
        is_url = "/" in text or "=" in text
        return is_url and not secret_words.isdisjoint(words)


def _is_token(value: str) -> bool:
    """Return whether a lowercase value looks generated, unlike "podcast-mp3" or "h264-720p"."""
    is_long = _RANDOM.search(value) is not None and any(map(str.isdigit, value))
    return is_long or _ALTERNATING.search(value) is not None


def _find_site_host(url: str) -> str:
    return host_of(url).removeprefix("www.")


def _find_doubtful_parts(url: str, public: set[str]) -> set[str]:
    """Return the parts of a path that could be secret, given `Feed.public_parts`."""
    host = _find_site_host(url)
    if "." in host and host in public:  # An internal host's name can be one of the words.
        return set()
    return {part for part in _find_path_parts(url) if part.lower() not in public}


def _find_path_parts(url: str) -> set[str]:
    """Return the parts of a path that could be secret. A handle, such as "@ann", is not."""
    if find_site(url):
        return set()  # These sites have only names in their paths.
    segments = _EXTENSION.sub("", _decode(urlsplit(url).path)).split("/")
    parts = (part for each in segments if not each.startswith("@") for part in each.split("."))
    return set(filter(None, parts))


def _find_values(url: str) -> set[str]:
    """Return a URL's credentials and query values, in lowercase."""
    parts = urlsplit(url)
    values = [parts.username or "", parts.password or ""]
    for pair in re.split("[&;]", parts.query):
        name, _, value = pair.partition("=")
        values.append(value.rstrip("=") or name)
    return {_decode(value).lower() for value in values if value}


def _decode(text: str) -> str:
    """Decode twice, because a link can carry another one in its query."""
    return unquote(unquote(text))
