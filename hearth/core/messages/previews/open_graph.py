"""Parses Open Graph, Twitter Card and HTML metadata from a page's head.

Pages are untrusted input, so only the image worker process calls this module.
"""

import codecs
import re
import zlib
from html.parser import HTMLParser
from urllib.parse import urljoin

from msgspec import Struct

from hearth.core.text.unicode import codec_for, ellipsize

MAX_DECOMPRESSED_BYTES = 2 << 20
"""Maximum size of a page that was compressed."""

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


def parse_page(data: bytes, content_type: str, url: str) -> PageMetadata:
    """Parse the metadata of a page, which may be truncated at any byte."""
    head = _HeadParser()
    head.feed(re.split(r"<body[\s>]", _decode_html(_decompress(data), content_type), maxsplit=1)[0])
    if head.cdata_elem == "title":  # Newer Pythons hold back a title that has no end tag.
        head.close()
    tags = head.tags

    def first(*names: str) -> str:
        return next((text for name in names if (text := tags.get(name))), "")

    image = first(
        "og:image:secure_url", "og:image", "og:image:url", "twitter:image", "twitter:image:src"
    )
    video = first("og:video:secure_url", "og:video", "og:video:url")
    has_player = bool(video) and not (first("og:video:type") or "video/").startswith("video/")
    if has_player or not video:
        video = first("twitter:player:stream")
    return PageMetadata(
        title=_single_line(
            first("og:title", "twitter:title") or "".join(head.title), MAX_TITLE_LENGTH
        ),
        description=_single_line(
            first("og:description", "twitter:description", "description"), MAX_DESCRIPTION_LENGTH
        ),
        site=_single_line(first("og:site_name", "application-name"), MAX_SITE_LENGTH),
        picture=_resolve_url(_resolve_url(url, head.base), image) if image else "",
        picture_text=_single_line(
            first("og:image:alt", "twitter:image:alt"), MAX_DESCRIPTION_LENGTH
        ),
        large=first("twitter:card") in ("summary_large_image", "player") or has_player,
        color=_parse_color(first("theme-color")),
        video=_resolve_url(_resolve_url(url, head.base), video) if video else "",
        is_clip=bool(video) or (first("og:type").startswith("video") and not has_player),
    )


class _HeadParser(HTMLParser):
    """Collects the `<title>` and the `<meta>` tags of a page. The first tag of a name counts."""

    def __init__(self) -> None:
        super().__init__()
        self.tags: dict[str, str] = {}
        self.title: list[str] = []
        self.base = ""
        self._in_title = False

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        if tag == "title":
            self._in_title = not self.title
        elif tag == "base":
            self.base = self.base or dict(attrs).get("href") or ""
        elif tag == "meta":
            attributes = dict(attrs)
            name = (attributes.get("property") or attributes.get("name") or "").strip().lower()
            if name and (text := (attributes.get("content") or "").strip()):
                self.tags.setdefault(name, text)

    def handle_endtag(self, tag: str) -> None:
        if tag == "title":
            self._in_title = False

    def handle_data(self, data: str) -> None:
        if self._in_title:
            self.title.append(data)


def _decompress(data: bytes) -> bytes:
    """Decompress a page that the server gzipped without being asked to."""
    if not data.startswith(b"\x1f\x8b"):
        return data
    try:
        return zlib.decompressobj(31).decompress(data, MAX_DECOMPRESSED_BYTES)
    except zlib.error:
        return b""


_BYTE_ORDER_MARKS = (
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_CHARSET = re.compile(r"charset\s*=\s*[\"']?\s*([\w.:-]{1,40})", re.IGNORECASE)

_ENCODING_SUPERSETS = {
    "ascii": "cp1252",
    "iso8859-1": "cp1252",
    "iso8859-9": "cp1254",
    "shift_jis": "cp932",
    "euc_kr": "cp949",
    "gb2312": "gb18030",
    "gbk": "gb18030",
}
"""Encodings that browsers treat as a superset (WHATWG Encoding Standard, section 4.2)."""


def _decode_html(data: bytes, content_type: str) -> str:
    """Decode a page by its byte order mark, the header, its own `<meta>`, or else by trying."""
    for mark, name in _BYTE_ORDER_MARKS:
        if data.startswith(mark):
            return data[len(mark) :].decode(name, "replace")
    for declaration in (content_type, data[:2048].decode("latin-1")):
        if match := _CHARSET.search(declaration):
            try:
                name = codec_for(match[1])
                return data.decode(_ENCODING_SUPERSETS.get(name, name), "replace")
            except (LookupError, ValueError):
                continue
    try:
        # The data can end within a character.
        return codecs.getincrementaldecoder("utf-8")().decode(data)
    except UnicodeDecodeError:
        return data.decode("cp1252", "replace")


def _single_line(text: str, max_length: int) -> str:
    """Return a string as one line without control characters, truncated to `max_length`."""
    text = "".join(char for char in " ".join(text.split()) if char >= " " and char != "\x7f")
    return ellipsize(text, max_length)


def _resolve_url(url: str, relative: str) -> str:
    try:
        return urljoin(url, relative)
    except ValueError:
        return ""


def _parse_color(text: str) -> int | None:
    """Return the number of a color such as `#f80` or `#ff8800`."""
    match = re.fullmatch(r"#([0-9a-f]{3}|[0-9a-f]{6})", text.lower())
    if match is None:
        return None
    digits = match[1] if len(match[1]) == 6 else "".join(char * 2 for char in match[1])
    return int(digits, 16)
