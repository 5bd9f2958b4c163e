"""Decides which URLs to try for the feed of a web page, best first."""

import re
from collections.abc import Sequence
from urllib.parse import parse_qsl, quote, urljoin, urlsplit

import msgspec

from hearth.core.webhooks.feeds.sites import find_site
from hearth.core.webhooks.feeds.urls import resolve_link

_HOME_FEEDS = ("/feed", "/rss.xml", "/index.xml", "/atom.xml", "/feed.xml")
_SECTION = re.compile(r"/(category|categories|tags?|topics?|author)/[^/]")
_BLOGGER_LABEL = re.compile(r"/search/label/([^/]+)")
_ACCOUNT = re.compile(r"(?:/web|/deck)?/(?:@|users/)([\w.-]+)(?:/|$)")
_PROFILE_RELATION = "http://webfinger.net/rel/profile-page"


class _WebFingerLink(msgspec.Struct):
    rel: str = ""
    href: str = ""


class _WebFinger(msgspec.Struct):
    links: list[_WebFingerLink] = []


def list_candidates(page_url: str, linked: Sequence[str]) -> list[str]:
    """Return the feeds that a page links to, among the places where its software keeps its own."""
    path = _find_section_path(page_url)
    if linked and is_feed_of_page(page_url, linked[0]):
        return [*linked]
    guesses: list[str] = []
    if label := _BLOGGER_LABEL.fullmatch(path):
        guesses = [f"/feeds/posts/default/-/{label[1]}"]
    elif _SECTION.search(path):
        # WordPress, Ghost and Mastodon. Many themes link only to the whole site's feed.
        guesses = [f"{path}/feed/", f"{path}/rss/", f"{path}.rss"]
    elif account := find_account(page_url):
        guesses = [f"/@{account}.rss"]
    elif not path and not linked:
        guesses = [*_HOME_FEEDS]
    # Joining would read a path that starts with two slashes as another host.
    urls = [urljoin(page_url, "/" + guess.lstrip("/")) for guess in guesses]
    return [*dict.fromkeys([*urls, *linked])]


def is_feed_of_page(page_url: str, feed_url: str) -> bool:
    """Return whether a feed's URL names the page, unlike the feed of the page's whole site."""
    feed = urlsplit(feed_url)
    name = _find_section_path(page_url).rpartition("/")[2]
    if name:
        pattern = rf"(?<![\w-]){re.escape(name)}(?![\w-])"
        return re.search(pattern, f"{feed.path}?{feed.query}", re.IGNORECASE) is not None
    return count_shared_parameters(page_url, feed_url) > 0 or not urlsplit(page_url).query


def is_wider_than_page(page_url: str, feed_url: str) -> bool:
    """Return whether the feed that was found for a page may have more than that page shows."""
    is_named = find_site(page_url) or find_account(page_url) or page_url == feed_url
    return not is_named and not is_feed_of_page(page_url, feed_url)


def count_shared_parameters(page_url: str, feed_url: str) -> int:
    """Return how many of a page's parameters, such as `cat=3`, a feed's URL repeats."""
    page, feed = (set(parse_qsl(urlsplit(url).query)) for url in (page_url, feed_url))
    return len(page & feed)


def find_account(page_url: str) -> str | None:
    """Return the name in a URL that looks like a Mastodon account or one of its posts."""
    account = _ACCOUNT.match(urlsplit(page_url).path)
    is_feed = account and account[1].endswith(".rss")
    return account[1] if account and not is_feed and not find_site(page_url) else None


def build_webfinger_url(page_url: str, account: str) -> str:
    """Return where to ask for an account's server, which may not be the domain in its handle."""
    resource = quote(f"acct:{account}@{urlsplit(page_url).hostname}", safe=":@")
    return urljoin(page_url, f"/.well-known/webfinger?resource={resource}")


def read_webfinger(data: bytes, url: str) -> str:
    """Return the feed of the account in a WebFinger response, or an empty string."""
    try:
        links = msgspec.json.decode(data, type=_WebFinger).links
    except (ValueError, RecursionError):
        return ""
    profile = next((link.href for link in links if link.rel == _PROFILE_RELATION), "")
    return resolve_link(url, f"{profile}.rss") if profile else ""


def _find_section_path(page_url: str) -> str:
    """Return a page's path without its page number, its index file and its final slash."""
    path = urlsplit(page_url).path.rstrip("/")
    return re.sub(r"/(page/\d+|index\.\w+)$", "", path)
