"""Finds the feeds that a web page links to. Only the image worker process imports this module."""

from hearth.core.messages.previews.html_tags import find_tags
from hearth.core.webhooks.feeds.models import FeedDocument
from hearth.core.webhooks.feeds.urls import is_youtube, normalize_url, resolve_link

_FEED_TYPES = ("application/rss+xml", "application/atom+xml", "application/feed+json")


def find_feeds(html: str, url: str) -> FeedDocument:
    """Return what a page tells about its feeds."""
    tags = find_tags(html)
    base = resolve_link(url, tags.base) or url
    links = [link for kind, link in tags.links.items() if kind in _FEED_TYPES]
    if is_youtube(url):
        links.append(normalize_url(tags.links.get("canonical", "")) or "")
    feed_url = resolve_link(base, links[0]) if links else ""
    icon = tags.links.get("image_src" if is_youtube(url) else "apple-touch-icon", "")
    return FeedDocument(problem="no_feed", feed_url=feed_url, icon_url=resolve_link(base, icon))
