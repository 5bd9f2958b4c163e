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
from itertools import chain, pairwise
from typing import Any, cast
from xml.parsers import expat

import feedparser  # pyright: ignore[reportMissingTypeStubs]
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.imports.sanitize import Json, as_dict, as_dicts, as_text
from hearth.core.messages.previews.decoding import decode_page
from hearth.core.text.unicode import ellipsize, single_line
from hearth.core.webhooks.feeds.content import (
    Body,
    Picture,
    is_decoration,
    read_summary,
    read_title,
)
from hearth.core.webhooks.feeds.decoding import decode_feed, parse_date
from hearth.core.webhooks.feeds.identity import make_fingerprint, make_signature
from hearth.core.webhooks.feeds.models import MAX_FEED_BYTES, FeedDocument, FeedEntry, FeedError
from hearth.core.webhooks.feeds.privacy import SecretFilter
from hearth.core.webhooks.feeds.pruning import prune_feed
from hearth.core.webhooks.feeds.urls import host_of, resolve_link
from hearth.store.feed_discovery import find_feeds

MAX_FEED_ENTRIES = 500
MAX_DEPTH = 100
MAX_TITLE_LENGTH, MAX_SUMMARY_LENGTH = 200, 300

MAX_DATE_MS = 4_102_444_800_000
"""The year 2100. Later dates and those before 1970 are placeholders."""

_ROOT = re.compile(r"<(?:(?P<feed>(?:\w+:)?(?:rss|feed|rdf))|html|head|body)[\s>]", re.IGNORECASE)
_ROOT_END = re.compile(r"</(?:\w+:)?(?:rss|feed|rdf)>", re.IGNORECASE)
_ENTRY_START = re.compile(r"<(?:\w+:)?(?:item|entry)\b", re.IGNORECASE)
_IMAGE_FILE = re.compile(r"\.(?:avif|gif|jpe?g|png|webp)(?:$|\?)", re.IGNORECASE)
_HIGH_REFERENCES = re.compile(r"(?:&(?:amp;)?#(?:[1-9]\d{4,9}|x[1-9a-f][\da-f]{3,7});)+", re.I)


class _Item(Struct, kw_only=True):
    """An entry as its feed has it. `file` is a podcast's episode. Lists have the best first."""

    id: str
    link: str
    title: str
    bodies: list[Body]
    pictures: list[Picture]
    date_ms: int | None
    file: str = ""
    cover: str = ""
    """An episode's art, for when its text has no picture."""
    is_sensitive: bool = False


class _Channel(Struct, kw_only=True):
    """A feed in any format. `link` leads to its website."""

    title: str
    link: str
    icon: str
    items: list[_Item]
    is_malformed: bool = False
    is_sensitive: bool = False
    author_url: str = ""


def parse_feed(
    data: bytes, content_type: str, url: str, private_url: str, public_parts: str = ""
) -> FeedDocument:
    """Parse a response, which was cut if it has `MAX_FEED_BYTES`."""
    text = decode_feed(data, content_type).strip()
    is_cut = len(data) >= MAX_FEED_BYTES
    root = _ROOT.search(text)
    try:
        if text.startswith("{"):
            channel = _parse_json(text, is_cut=is_cut)
        elif root and root["feed"]:
            # The DOCTYPE stays behind, so that no entity is ever expanded.
            channel = _parse_xml(text[root.start() :], is_cut=is_cut)
        else:
            return find_feeds(decode_page(data, content_type), url)
    except FeedError as error:
        return FeedDocument(problem=error.problem)
    except RecursionError:
        return FeedDocument(problem="too_complex")
    site_url = resolve_link(url, channel.link)
    secrets = SecretFilter([private_url, url] if private_url else [], site_url, public_parts)
    builder = _EntryBuilder(channel, url, secrets)
    entries = builder.build_all()
    dates = [entry.published_ms for entry in entries if entry.published_ms]
    # The majority decides, because a pinned entry at either end would mislead.
    is_oldest_first = sum((a < b) - (a > b) for a, b in pairwise(dates)) > 0
    if is_cut and (is_oldest_first or not entries):
        return FeedDocument(problem="too_large")
    if channel.is_malformed and not entries:  # The library reads what it can of broken XML.
        return FeedDocument(problem="malformed")
    if channel.items and not entries:
        return FeedDocument(problem="no_entries")
    if is_oldest_first:
        entries.reverse()
    entries = [replace(entry, position=index) for index, entry in enumerate(entries)]
    if len(dates) == len(entries):
        entries.sort(key=lambda entry: entry.published_ms or 0, reverse=True)
    return FeedDocument(
        title=_clean(channel.title, MAX_TITLE_LENGTH, secrets),
        icon_url=resolve_link(url, channel.icon),
        entries=entries[:MAX_FEED_ENTRIES],
        listed_dates_ms=dates[:MAX_FEED_ENTRIES],
        author_url=resolve_link(url, channel.author_url),
        has_withheld_links=builder.has_withheld_links,
    )


def _parse_xml(text: str, *, is_cut: bool) -> _Channel:
    text = prune_feed(text, MAX_FEED_ENTRIES)
    data = _HIGH_REFERENCES.sub(_decode_references, text).encode(errors="replace")
    _check_xml_depth(data)
    # Given a string or bytes, the library would open it as a URL or a path.
    parsed = cast("Any", feedparser).parse(
        io.BytesIO(data),
        response_headers={"content-type": "application/xml; charset=utf-8"},
        resolve_relative_uris=False,
        sanitize_html=False,  # Only the text is used.
    )
    # A whole feed that has no entries yet is usable despite a stray character.
    is_malformed = parsed.bozo and (_ENTRY_START.search(text) or not _ROOT_END.search(text))
    if not parsed.get("version") and not parsed.entries:
        raise FeedError("malformed" if parsed.bozo else "no_feed")
    is_atom = as_text(parsed.get("version")).startswith("atom")
    items = parsed.entries[:-1] if is_cut else parsed.entries
    icon = parsed.feed.get("icon") or as_dict(parsed.feed.get("image")).get("href")
    return _Channel(
        title=_read_title(parsed.feed, is_atom=is_atom),
        link=_read_link(parsed.feed),
        icon=as_text(icon),
        items=[_read_xml_item(item, is_atom=is_atom) for item in items],
        is_malformed=bool(is_malformed),
        is_sensitive="media_rating" in parsed.feed,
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


def _read_xml_item(item: Json, *, is_atom: bool) -> _Item:
    details = as_dicts([item.get("summary_detail"), *item.get("content", ())])
    bodies = [_read_body(detail) for detail in details + as_dicts([item.get("subtitle_detail")])]
    bodies.append(Body(as_text(item.get("fallback_description")), is_html=False))
    media = as_dicts([*item.get("media_content", ()), *_find_links(item, "enclosure")])
    images = [each for each in media if _is_image(each)]
    images += as_dicts([*item.get("media_thumbnail", ()), {"url": item.get("fallback_image")}])
    base = as_text(as_dict(item.get("title_detail")).get("base"))
    # An enclosure is the episode itself, while other media can be its player or trailer.
    media.sort(key=lambda each: each.get("rel") != "enclosure")
    files = [_read_url(each) for each in media if not _is_image(each)]
    link = as_text(item.get("feedburner_origlink")) or _read_link(item)
    return _Item(
        id=as_text(item.get("id")),
        link="" if link in files else link,
        file=files[0] if files else "",
        title=_read_title(item, is_atom=is_atom) or read_title(as_text(item.get("fallback_title"))),
        bodies=bodies,
        pictures=[_read_picture(image, base) for image in images],
        cover=_read_url(as_dict(item.get("image"))),
        date_ms=_read_date(item),
        is_sensitive="media_rating" in item,
    )


def _read_title(element: Json, *, is_atom: bool) -> str:
    detail = as_dict(element.get("title_detail"))
    is_plain = is_atom and detail.get("type") == "text/plain"
    return read_title(as_text(detail.get("value")), is_plain=is_plain)


def _read_body(detail: Json) -> Body:
    is_html = "html" in as_text(detail.get("type"))
    return Body(as_text(detail.get("value")), is_html=is_html, base=as_text(detail.get("base")))


def _find_links(element: Json, rel: str) -> list[Json]:
    return [link for link in as_dicts(element.get("links")) if link.get("rel") == rel]


def _read_link(element: Json) -> str:
    """Return the first link to a web page. The library prefers the last, often a translation."""
    links = [link for link in _find_links(element, "alternate") if _read_url(link)]
    links.sort(key=lambda link: "html" not in as_text(link.get("type")))
    if links:
        return _read_url(links[0])
    # The library takes any ID for a missing link.
    id = as_text(element.get("id"))
    return id if "://" in id and (element.get("guidislink") or "links" in element) else ""


def _read_url(element: Json) -> str:
    return as_text(element.get("url") or element.get("href"))


def _is_image(media: Json) -> bool:
    kind = as_text(media.get("medium") or media.get("type"))
    return kind.startswith("image") or bool(_IMAGE_FILE.search(_read_url(media)))


def _read_picture(media: Json, base: str) -> Picture:
    width, height = as_text(media.get("width")), as_text(media.get("height"))
    return Picture(_read_url(media), width, height, base=base)


def _read_date(item: Json) -> int | None:
    fields = dict(item)  # The library's own dictionary warns of a missing `updated`.
    for name in ("published", "updated", "created"):
        # The library knows more formats, but takes most zone names for UTC.
        if date_ms := parse_date(as_text(fields.get(name))):
            return date_ms - date_ms % 1000
        date = fields.get(f"{name}_parsed")
        if date and date[0] >= 1970:
            return calendar.timegm(date) * 1000
    return None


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
    items = as_dicts(feed.get("items"))
    del items[MAX_FEED_ENTRIES:-MAX_FEED_ENTRIES]
    return _Channel(
        title=read_title(as_text(feed.get("title"))),
        link=as_text(feed.get("home_page_url")),
        icon=as_text(feed.get("icon")),
        items=[*map(_read_json_item, items)],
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

    attachments = as_dicts(item.get("attachments"))
    media = [{"url": each.get("url"), "type": each.get("mime_type")} for each in attachments]
    images = [text("image"), text("banner_image"), *map(_read_url, filter(_is_image, media))]
    return _Item(
        id=str(item.get("id") or ""),
        link=text("url", "external_url"),
        file=next((_read_url(each) for each in media if not _is_image(each)), ""),
        title=read_title(text("title")),
        bodies=[
            Body(text("summary"), is_html=False),
            Body(text("content_html"), is_html=True),
            Body(text("content_text"), is_html=False),
        ],
        pictures=[*map(Picture, images)],
        date_ms=parse_date(text("date_published", "date_modified")),
    )


class _EntryBuilder:
    """Turns a feed's items into entries, with absolute URLs and without secrets."""

    def __init__(self, channel: _Channel, url: str, secrets: SecretFilter) -> None:
        self._channel, self._url, self._secrets = channel, url, secrets
        self._site_url = resolve_link(url, channel.link)
        self._icon_url = resolve_link(url, channel.icon)
        self.has_withheld_links = False

    def build_all(self) -> list[FeedEntry]:
        """Return the entries that show anything, in feed order."""
        built = map(self._build, self._channel.items)
        return [entry for entry in built if entry.title or entry.summary or entry.url]

    def _build(self, item: _Item) -> FeedEntry:
        secrets = self._secrets
        link = self._resolve(item.link or item.file)
        text, has_warning = read_summary(item.bodies, has_title=bool(item.title))
        title = _clean(item.title, MAX_TITLE_LENGTH, secrets)
        summary = _clean(text, MAX_SUMMARY_LENGTH, secrets)
        date_ms = item.date_ms if 0 < (item.date_ms or 0) < MAX_DATE_MS else None
        is_hidden = has_warning or item.is_sensitive or self._channel.is_sensitive
        image_url = "" if is_hidden else next(self._find_pictures(item), "")
        return FeedEntry(
            fingerprint=make_fingerprint(item.id, link, title, summary, date_ms),
            signature=make_signature(item.id, link, item.title, text, date_ms),
            title=title,
            summary="" if summary == title else summary,
            url=self._choose_link(item),
            image_url=secrets.filter_url(image_url),
            published_ms=date_ms,
        )

    def _choose_link(self, item: _Item) -> str:
        secrets = self._secrets
        page_url, file_url = self._resolve(item.link), self._resolve(item.file)
        # Podcast hosts fill in the show's page for an episode that has none.
        has_own_page = page_url.rstrip("/") not in ("", self._site_url.rstrip("/"))
        # A paid episode can have a token of its own.
        link = page_url if has_own_page or secrets.is_private else file_url or page_url
        kept = secrets.filter_link(link)
        self.has_withheld_links |= bool(link) and not kept
        return kept or ((page_url or file_url) and secrets.home_url)

    def _find_pictures(self, item: _Item) -> Iterator[str]:
        inline = (picture for body in item.bodies for picture in body.find_pictures())
        page_url = self._resolve(item.link) or self._url
        for picture in chain(item.pictures, inline, [Picture(item.cover)]):
            url = resolve_link(self._resolve(picture.base) or page_url, picture.url)
            if url and url != self._icon_url and not is_decoration(picture, url):
                yield url

    def _resolve(self, link: str) -> str:
        link = link.strip()
        if link.startswith("www."):
            link = f"https://{link}"
        # A service that hosts a site's feed doesn't have its pages.
        is_hosted = self._site_url and host_of(self._site_url) != host_of(self._url)
        return resolve_link(self._site_url if is_hosted and link[:1] == "/" else self._url, link)


def _clean(text: str, max_length: int, secrets: SecretFilter) -> str:
    # Filtering comes before the cut, which could leave most of a token.
    return ellipsize(secrets.filter_text(single_line(text)), max_length)
