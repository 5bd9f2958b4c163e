"""Parses Open Graph, Twitter Card, oEmbed and HTML metadata.

Pages are untrusted input, so only the image worker process calls this module.
"""

import re
from typing import Any
from urllib.parse import urljoin

import msgspec
from msgspec import Struct

from hearth.core.messages.previews.decoding import decode_page
from hearth.core.messages.previews.html_tags import PageTags, decode_entities, find_tags
from hearth.core.text.unicode import ellipsize

OEMBED_TYPE = "application/json+oembed"

MAX_URL_LENGTH = 8192

_IMAGE_TAGS = (
    "og:image:secure_url",
    "og:image",
    "og:image:url",
    "twitter:image",
    "twitter:image:src",
)
_REFRESH = re.compile(r"""[0-5](?:\.\d*)?[\s;,]+(?:url\s*=\s*)?["']?([^"']+)""", re.IGNORECASE)

MAX_TITLE_LENGTH, MAX_DESCRIPTION_LENGTH, MAX_SITE_LENGTH = 256, 350, 100
"""Maximum characters of the texts in a preview."""


class PageMetadata(Struct, frozen=True, gc=False, kw_only=True):
    """A page's metadata. Missing values are empty.

    `picture` is an absolute URL, and `large` means that the page requests a large image.
    """

    title: str = ""
    description: str = ""
    site: str = ""
    picture: str = ""
    picture_text: str = ""
    large: bool = False
    color: int | None = None
    video: str = ""
    """The complete URL of a video file."""
    is_clip: bool = False
    """Whether the page presents a single GIF or video, and needs no player of its own."""
    fallback_picture: str = ""
    oembed: str = ""
    """The URL of an oEmbed document, if the page has no card of its own."""
    redirect: str = ""
    """The target of a page that only forwards its visitors."""


def parse_page(data: bytes, content_type: str, url: str) -> PageMetadata:
    """Parse the metadata of a page, which may be truncated at any byte."""
    if content_type == OEMBED_TYPE:
        return _parse_oembed(decode_page(data, ""), url)
    tags = find_tags(decode_page(data, content_type))
    base = _resolve_url(url, tags.base) or url

    def first(*names: str) -> str:
        return next((text for name in names if (text := tags.meta.get(name))), "")

    sources = *map(first, _IMAGE_TAGS), tags.links.get("image_src", "")
    images = iter(dict.fromkeys(filter(None, (_resolve_url(base, source) for source in sources))))
    card_title = first("og:title", "twitter:title")
    oembed = "" if card_title else _resolve_url(base, tags.links.get(OEMBED_TYPE, ""))
    if url.startswith("https:"):  # YouTube has advertised plain HTTP, and then rejected it.
        oembed = re.sub("^http:", "https:", oembed)
    video = first("og:video:secure_url", "og:video", "og:video:url")
    has_player = bool(video) and not (first("og:video:type") or "video/").startswith("video/")
    if has_player or not video:
        video = first("twitter:player:stream")
    return PageMetadata(
        title=_single_line(card_title or tags.title or first("title"), MAX_TITLE_LENGTH),
        description=_single_line(
            first("og:description", "twitter:description", "description"), MAX_DESCRIPTION_LENGTH
        ),
        site=_single_line(first("og:site_name", "application-name"), MAX_SITE_LENGTH),
        picture=next(images, ""),
        fallback_picture=next(images, ""),
        oembed=oembed,
        redirect="" if card_title else _resolve_url(base, _refresh_target(tags)),
        picture_text=_single_line(
            first("og:image:alt", "twitter:image:alt"), MAX_DESCRIPTION_LENGTH
        ),
        large=first("twitter:card") in ("summary_large_image", "player") or has_player,
        color=_parse_color(first("theme-color")),
        video=_resolve_url(base, video),
        is_clip=bool(video) or (first("og:type").startswith("video") and not has_player),
    )


def _refresh_target(tags: PageTags) -> str:
    # Link shorteners use the target as their title. Other sites forward to "Enable JavaScript".
    is_shortener = tags.title.startswith(("http://", "https://"))
    match = _REFRESH.match(tags.refresh or (tags.noscript_refresh if is_shortener else ""))
    return match[1] if match else ""


def _parse_oembed(document: str, url: str) -> PageMetadata:
    """Read the texts and the image. The site's HTML is never shown."""
    try:
        fields = msgspec.json.decode(document, type=dict[str, Any])
    except msgspec.DecodeError:
        return PageMetadata()

    def text(name: str) -> str:
        return value if isinstance(value := fields.get(name), str) else ""

    quote = re.match(r"<blockquote[^>]*><p\b[^>]*>(.*?)</p>", text("html"), re.DOTALL)
    post = re.sub("<[^<>]*>", "", quote[1].replace("<br>", " ")) if quote else ""
    title, description = text("title") or text("author_name"), text("description") or post
    photo = text("url") if text("type") == "photo" else ""
    return PageMetadata(
        title=_single_line(decode_entities(title), MAX_TITLE_LENGTH),
        description=_single_line(decode_entities(description), MAX_DESCRIPTION_LENGTH),
        site=_single_line(decode_entities(text("provider_name")), MAX_SITE_LENGTH),
        picture=_resolve_url(url, photo or text("thumbnail_url")),
        large=text("type") in ("photo", "video"),
    )


def _single_line(text: str, max_length: int) -> str:
    """Return a string as one line without control characters, truncated to `max_length`."""
    text = "".join(char for char in " ".join(text.split()) if char >= " " and char != "\x7f")
    return ellipsize(text, max_length)


def _resolve_url(url: str, relative: str) -> str:
    """Return an absolute URL, or an empty string for a missing, invalid or inline one."""
    try:
        absolute = urljoin(url, relative) if relative else ""
    except ValueError:
        return ""
    return absolute if len(absolute) <= MAX_URL_LENGTH and not absolute.startswith("data:") else ""


def _parse_color(text: str) -> int | None:
    """Return the number of a color such as `#f80` or `#ff8800`."""
    match = re.fullmatch(r"#([0-9a-f]{3}|[0-9a-f]{6})", text.lower())
    if match is None:
        return None
    digits = match[1] if len(match[1]) == 6 else "".join(char * 2 for char in match[1])
    return int(digits, 16)
