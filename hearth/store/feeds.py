"""Parses RSS, Atom and JSON feeds.

Feeds are untrusted input, so only the image worker process imports this module.
"""

import calendar
import io
import json
import re
import sys
from collections.abc import Iterator
from contextlib import suppress
from html import unescape
from typing import Any, cast
from xml.parsers import expat

import feedparser  # pyright: ignore[reportMissingTypeStubs]
from msgspec import Struct

from hearth.core.imports.sanitize import Json, as_dict, as_dicts, as_text, as_timestamp_ms
from hearth.core.messages.previews.decoding import decode_page
from hearth.core.text.unicode import ellipsize, single_line
from hearth.core.webhooks.feeds.models import MAX_FEED_BYTES, FeedDocument, FeedEntry, FeedError
from hearth.core.webhooks.feeds.privacy import SecretFilter
from hearth.core.webhooks.feeds.selection import make_fingerprint
from hearth.core.webhooks.feeds.urls import resolve_link
from hearth.store.feed_discovery import find_feeds

MAX_FEED_ENTRIES = 500
MAX_DEPTH = 100
MAX_TITLE_LENGTH, MAX_SUMMARY_LENGTH = 200, 300

MAX_DATE_MS = 4_102_444_800_000
"""The year 2100. Later dates and those before 1970 are placeholders."""

_ROOT = re.compile(r"<(?:(?P<feed>(?:\w+:)?(?:rss|feed|rdf))|html|head|body)[\s>]", re.IGNORECASE)
_HIDDEN = re.compile(r"<!--.*?(?:-->|\Z)|<(script|style)\b.*?(?:</\1>|\Z)", re.I | re.DOTALL)
_INLINE_TAG = re.compile(r"</?(?:a|b|i|u|s|em|strong|span|code|sub|sup)\b[^<>]*>", re.IGNORECASE)
_TAG = re.compile(r"<[A-Za-z/!?][^<>]*>")
_IMAGE_TAG = re.compile(r"<img\s[^<>]*>", re.IGNORECASE)
_IMAGE_SOURCE = re.compile(r"""\ssrc=["']([^"']+)""", re.IGNORECASE)
_DECORATION = re.compile(r"""\s(?:width|height)=["']?[01]\b|emoji|smiley""", re.IGNORECASE)
_HIGH_REFERENCES = re.compile(r"(?:&(?:amp;)?#(?:[1-9]\d{4,9}|x[1-9a-f][\da-f]{3,7});)+", re.I)


class _Item(Struct, kw_only=True):
    """An entry as its feed has it. `file` is a podcast's episode."""

    id: str
    link: str
    title: str
    summary: str
    image: str
    date_ms: int | None
    file: str = ""


class _Channel(Struct, kw_only=True):
    """A feed in any format. `link` leads to its website."""

    title: str
    link: str
    icon: str
    items: list[_Item]
    is_malformed: bool = False
    author_url: str = ""


def parse_feed(data: bytes, content_type: str, url: str, private_url: str) -> FeedDocument:
    """Parse a response, which was cut if it has `MAX_FEED_BYTES`."""
    text = decode_page(data, content_type).strip()
    is_cut = len(data) >= MAX_FEED_BYTES
    root = _ROOT.search(text)
    try:
        if text.startswith("{"):
            channel = _parse_json(text, is_cut=is_cut)
        elif root and root["feed"]:
            # The DOCTYPE stays behind, so that no entity is ever expanded.
            channel = _parse_xml(text[root.start() :], is_cut=is_cut)
        else:
            return find_feeds(text, url)
    except FeedError as error:
        return FeedDocument(problem=error.problem)
    except RecursionError:
        return FeedDocument(problem="too_complex")
    site_url = resolve_link(url, channel.link)
    secrets = SecretFilter([private_url, url] if private_url else [], site_url)
    built = (_build_entry(item, url, secrets) for item in channel.items)
    visible = (entry for entry in built if entry.title or entry.summary or entry.url)
    entries = list({entry.fingerprint: entry for entry in visible}.values())
    dates = [entry.published_ms for entry in entries if entry.published_ms]
    is_oldest_first = bool(dates) and dates[0] < dates[-1]
    if is_cut and (is_oldest_first or not entries):
        return FeedDocument(problem="too_large")
    if channel.is_malformed and not entries:  # The library reads what it can of broken XML.
        return FeedDocument(problem="malformed")
    if channel.items and not entries:
        return FeedDocument(problem="no_entries")
    if len(dates) == len(entries):
        entries.sort(key=lambda entry: entry.published_ms or 0, reverse=True)
    elif is_oldest_first:
        entries.reverse()
    return FeedDocument(
        title=_clean(channel.title, MAX_TITLE_LENGTH, secrets),
        icon_url=resolve_link(url, channel.icon),
        entries=entries[:MAX_FEED_ENTRIES],
        listed_dates_ms=dates[:MAX_FEED_ENTRIES],
        author_url=resolve_link(url, channel.author_url),
    )


def _parse_xml(text: str, *, is_cut: bool) -> _Channel:
    data = _HIGH_REFERENCES.sub(_decode_references, text).encode(errors="replace")
    _check_xml_depth(data)
    # Given a string or bytes, the library would open it as a URL or a path.
    parsed = cast("Any", feedparser).parse(
        io.BytesIO(data),
        response_headers={"content-type": "application/xml; charset=utf-8"},
        resolve_relative_uris=False,
        sanitize_html=False,  # Only the text is used.
    )
    if not parsed.get("version"):
        raise FeedError("no_feed")
    items = parsed.entries[:-1] if is_cut else parsed.entries
    icon = parsed.feed.get("icon") or as_dict(parsed.feed.get("image")).get("href")
    return _Channel(
        title=_read_text(parsed.feed.get("title_detail")),
        link=_read_link(parsed.feed),
        icon=as_text(icon),
        items=[*map(_read_xml_item, items)],
        is_malformed=bool(parsed.bozo),
        author_url=as_text(as_dict(parsed.feed.get("author_detail")).get("href")),
    )


def _decode_references(match: re.Match[str]) -> str:
    """Decode character references. Sites write emoji as surrogate pairs, which XML forbids."""
    numbers = re.findall(r"#(x?)(\w+)", match[0].lower())
    codes = (int(digits, 16 if is_hex else 10) for is_hex, digits in numbers)
    text = "".join(chr(code) if code <= sys.maxunicode else "\ufffd" for code in codes)
    return text.encode("utf-16", "surrogatepass").decode("utf-16", "replace")


def _check_xml_depth(data: bytes) -> None:
    depth = 0

    def descend(levels: int) -> None:
        nonlocal depth
        depth += levels
        if depth > MAX_DEPTH:
            raise FeedError("too_complex")

    parser = expat.ParserCreate()
    parser.StartElementHandler = lambda name, attributes: descend(1)
    parser.EndElementHandler = lambda name: descend(-1)
    with suppress(expat.ExpatError):  # The worker's limits bound the rest of a malformed feed.
        parser.Parse(data, True)


def _read_xml_item(item: Json) -> _Item:
    bodies = as_dicts([item.get("summary_detail"), *item.get("content", ())])
    link = _read_link(item)
    files = [as_text(file.get("href")) for file in as_dicts(item.get("enclosures"))]
    date = item.get("published_parsed") or dict(item).get("updated_parsed")
    texts = [_read_text(body) for body in bodies]
    return _Item(
        id=as_text(item.get("id")),
        link="" if link in files else link,
        file=files[0] if files else "",
        title=_read_text(item.get("title_detail")),
        summary=next((text for text in texts if text), "") or _strip_html(item.get("summary")),
        image=next(filter(None, _find_images(item, bodies)), ""),
        date_ms=calendar.timegm(date) * 1000 if date and date[0] >= 1970 else None,
    )


def _read_link(element: Json) -> str:
    link = as_text(element.get("link"))
    # The library takes any ID for a missing link.
    return "" if link == element.get("id") and "://" not in link else link


def _find_images(item: Json, bodies: list[Json]) -> Iterator[str]:
    """Yield the URLs of an entry's images, best first."""
    for media in as_dicts([*item.get("media_content", ()), *item.get("enclosures", ())]):
        if media.get("medium") == "image" or as_text(media.get("type")).startswith("image/"):
            yield as_text(media.get("url") or media.get("href"))
    for thumbnail in as_dicts(item.get("media_thumbnail")):
        yield as_text(thumbnail.get("url"))
    for body in bodies:
        yield _find_inline_image(as_text(body.get("value")))


def _find_inline_image(html: str) -> str:
    for tag in _IMAGE_TAG.findall(html):
        source = _IMAGE_SOURCE.search(tag)
        if source and not _DECORATION.search(tag):
            return unescape(source[1])
    return ""


def _parse_json(text: str, *, is_cut: bool) -> _Channel:
    """Read JSON Feed 1.0 or 1.1, which the library's releases don't support."""
    try:
        feed = as_dict(json.loads(text, strict=False))
    except ValueError:
        if is_cut:
            raise FeedError("too_large") from None
        raise FeedError("malformed" if "jsonfeed.org" in text else "no_feed") from None
    if "jsonfeed.org" not in as_text(feed.get("version")):
        raise FeedError("no_feed")
    _check_json_depth(feed, 1)
    return _Channel(
        title=as_text(feed.get("title")),
        link=as_text(feed.get("home_page_url")),
        icon=as_text(feed.get("icon")),
        items=[*map(_read_json_item, as_dicts(feed.get("items")))],
    )


def _check_json_depth(value: Any, depth: int) -> None:
    if type(value) not in (dict, list):
        return
    if depth > MAX_DEPTH:
        raise FeedError("too_complex")
    for child in as_dict(value).values() or value:
        _check_json_depth(child, depth + 1)


def _read_json_item(item: Json) -> _Item:
    def text(*names: str) -> str:
        return next(filter(None, (as_text(item.get(name)) for name in names)), "")

    return _Item(
        id=str(item.get("id") or ""),
        link=text("url", "external_url"),
        title=text("title"),
        summary=text("summary", "content_text") or _strip_html(text("content_html")),
        image=text("image", "banner_image") or _find_inline_image(text("content_html")),
        date_ms=as_timestamp_ms(text("date_published", "date_modified")),
    )


def _build_entry(item: _Item, url: str, secrets: SecretFilter) -> FeedEntry:
    link = resolve_link(url, item.link or item.file)
    title = _clean(item.title, MAX_TITLE_LENGTH, secrets)
    summary = _clean(item.summary, MAX_SUMMARY_LENGTH, secrets)
    date_ms = item.date_ms if 0 < (item.date_ms or 0) < MAX_DATE_MS else None
    is_paid_file = secrets.is_private and not item.link  # It can have a token of its own.
    safe_link = "" if is_paid_file else secrets.filter_link(link)
    return FeedEntry(
        fingerprint=make_fingerprint(item.id, link, title, summary, date_ms),
        title=title,
        summary="" if summary == title else summary,
        url=safe_link or (link and secrets.home_url),
        image_url=secrets.filter_url(resolve_link(link or url, item.image)),
        published_ms=date_ms,
    )


def _read_text(detail: object) -> str:
    """Return the text of one of the library's values, which come with their media type."""
    fields = as_dict(detail)
    if "html" in as_text(fields.get("type")):
        return _strip_html(fields.get("value"))
    return as_text(fields.get("value"))


def _strip_html(html: object) -> str:
    visible = _HIDDEN.sub(" ", as_text(html))
    return unescape(_TAG.sub(" ", _INLINE_TAG.sub("", visible))).strip()


def _clean(text: str, max_length: int, secrets: SecretFilter) -> str:
    # Filtering comes before the cut, which could leave most of a token.
    return ellipsize(secrets.filter_text(single_line(text)), max_length)
