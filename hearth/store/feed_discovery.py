"""Finds the feeds that a web page links to. Only the image worker process imports this module."""

import re

from hearth.core.messages.previews.html_tags import PageTags, find_tags
from hearth.core.webhooks.feeds.candidates import count_shared_parameters, is_feed_of_page
from hearth.core.webhooks.feeds.models import FeedDocument
from hearth.core.webhooks.feeds.sites import find_site, is_youtube_feed
from hearth.core.webhooks.feeds.urls import normalize_url, resolve_link

MAX_LINKED_FEEDS = 4

_FEED_TYPES = ("application/rss+xml", "application/atom+xml", "application/feed+json")
_GENERIC_TYPES = ("application/rdf+xml", "application/json", "application/xml", "text/xml")
"""Feeds have these too, but so do search indexes and APIs."""

_WORDPRESS_API = re.compile(r"/wp-json/|[?&]rest_route=")
_WORDPRESS_POST = re.compile(r"[?&]p=\d|//wp\.me/[pP]")
_COMMENTS = re.compile(r"/comments/|=comments-|\bcomments feed\b", re.IGNORECASE)
_VIDEO_CHANNEL = re.compile(r'"externalChannelId":"(UC[\w-]{22})"', re.ASCII)


def find_feeds(html: str, url: str) -> FeedDocument:
    """Return what a page tells about its feeds."""
    tags = find_tags(html)
    base = resolve_link(url, tags.base) or url
    feed_urls = _rank_links(tags, base, url)
    icon = tags.links.get("apple-touch-icon", "")
    if find_site(url) == "youtube":
        owner = _VIDEO_CHANNEL.search(html)
        channel = normalize_url(tags.links.get("canonical", "")) or ""
        icon = tags.links.get("image_src", "")
        if owner and not is_youtube_feed(channel):  # This is a video, and the icon its thumbnail.
            channel, icon = normalize_url(f"youtube.com/channel/{owner[1]}") or "", ""
        feed_urls = [channel] if is_youtube_feed(channel) else feed_urls
    return FeedDocument(problem="no_feed", feed_urls=feed_urls, icon_url=resolve_link(base, icon))


def _rank_links(tags: PageTags, base: str, page_url: str) -> list[str]:
    """Return the page's own feed first, then the site's, and those of comments last."""
    is_post = _WORDPRESS_POST.search(tags.links.get("shortlink", "")) is not None
    ranks: dict[str, tuple[bool, bool, int, bool]] = {}
    for link in tags.typed_links:
        kind = link.get("type", "").partition(";")[0].strip().lower()
        is_generic = kind in _GENERIC_TYPES and "alternate" in link.get("rel", "").lower()
        if kind not in _FEED_TYPES and not is_generic:
            continue
        url = resolve_link(base, link.get("href", ""))
        if not url or _WORDPRESS_API.search(url):
            continue
        is_own = is_feed_of_page(page_url, url)
        # A single post's own feed has its comments, whatever the title's language.
        is_comments = (is_post and is_own) or _COMMENTS.search(f"{url} {link.get('title', '')}")
        shared = count_shared_parameters(page_url, url)
        ranks.setdefault(url, (bool(is_comments), not is_own, -shared, is_generic))
    return sorted(ranks, key=ranks.__getitem__)[:MAX_LINKED_FEEDS]
