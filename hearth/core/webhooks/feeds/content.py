"""Finds the words and the picture that a visitor would see of an entry, in any feed format."""

import re
from collections.abc import Iterable, Iterator
from functools import cached_property
from urllib.parse import urlsplit

from msgspec import Struct

from hearth.core.messages.previews.html_tags import decode_entities
from hearth.core.text.html_reader import Fragment, read_html, to_text

MAX_BODY_LENGTH = 30_000
"""The start of an article has the words and the picture that a post needs."""

MIN_IMAGE_PIXELS = 100
"""Icons and avatars are smaller on both sides, and rules and buttons are half as large on one."""

_HTML = re.compile(r"</[a-z]\w*>|<(?:br|img|p)(?:\s*/?>|\s+\w+=)", re.IGNORECASE)

_WARNING = re.compile(r"\W*(?:(?i:(?:content|trigger|spoiler) warnings?)|CW|TW)\s*:.*")
_MASTODON_WARNING = re.compile(r"\s*<p><strong>[^<]+</strong>[^<]*(?:<img[^<]*)*</p>\s*(?=<hr\b)")
"""Its label is in the language of the post."""

_DECORATION_CLASS = re.compile(r"(?:^|[\s_-])(?:avatar|badge|emojione|icon)(?:$|\s)")
_DECORATION_HOST = re.compile(
    r"(?:^|\.)(?:avatars?\d*|gravatar|pixel|stats|shields|doubleclick|vgwort"
    r"|feedblitz|feedburner|feedproxy|feedsportal)\."
)
_DECORATION_PATH = re.compile(
    r"/(?:avatars?|user_avatar|badges?|buttons?|emojis?|emoticons|icons?|skins|smilies|tracker)/"
    r"|/(?:avatar|blank|favicon[\w-]*|pixel|spacer|stat)(?:\.\w+)?$"
    r"|[/_-](?P<side>\d\d)x(?P=side)\.\w+$|/1x1\.\w+$"
    r"|[/_-](?:badge|button|icon)(?:[_-](?:\d+|small|large))?\.(?:gif|png)$"
    r"|\.(?:ico|svg)$"
)
_PIXELS = re.compile(r"\s*([0-9]{1,9})(?:\.[0-9]*)?(?:px)?\s*")


class Picture(Struct, frozen=True):
    """An image that an entry names, with its declared size. `base` is its `xml:base`."""

    url: str
    width: str = ""
    height: str = ""
    base: str = ""


class Body:
    """An entry's summary or article, which is parsed only if it is needed."""

    def __init__(self, source: str, *, is_html: bool, base: str = "") -> None:
        self._source, self._base = source[:MAX_BODY_LENGTH], base
        # Many feeds declare HTML as plain text.
        self._is_html = is_html or bool(_HTML.search(self._source))

    @cached_property
    def text(self) -> str:
        """The visible words, with a line for each paragraph."""
        if self._is_html:
            return to_text(self._fragment.lines)
        return decode_entities(self._source).strip()

    def find_warning(self, *, has_title: bool) -> str:
        """Return the content warning at the start, behind which a site would hide the rest."""
        match = None if has_title else _MASTODON_WARNING.match(self._source)
        if match:
            return to_text(read_html(match[0].replace("</strong>", " ")).lines)
        match = _WARNING.match(self.text)
        return match[0] if match else ""

    def find_pictures(self) -> Iterator[Picture]:
        """Yield the images in the text."""
        for image in self._fragment.images if self._is_html else ():
            if not _DECORATION_CLASS.search(image.get("class", "")):
                # With lazy loading, `src` is a placeholder.
                url = image.get("data-src") or image.get("data-lazy-src") or image.get("src", "")
                width, height = image.get("width", ""), image.get("height", "")
                yield Picture(url, width, height, base=self._base)

    @cached_property
    def _fragment(self) -> Fragment:
        return read_html(self._source)


def read_title(title: str, *, is_plain: bool = False) -> str:
    """Return a title's words. A lone tag, as in "The <dialog> element", is one of them."""
    if not is_plain and _HTML.search(title):
        title = to_text(read_html(title[:MAX_BODY_LENGTH]).lines)
    return decode_entities(title)


def read_summary(bodies: Iterable[Body], *, has_title: bool) -> tuple[str, bool]:
    """Return the first text of an entry, and whether it is a content warning."""
    for body in bodies:
        if body.text:
            warning = body.find_warning(has_title=has_title)
            return warning or body.text, bool(warning)
    return "", False


def is_decoration(picture: Picture, url: str) -> bool:
    """Return whether a picture at a valid URL is an avatar, icon, button or tracking pixel."""
    matches = map(_PIXELS.fullmatch, (picture.width, picture.height))
    sides = [int(match[1]) for match in matches if match]
    if sides and (max(sides) < MIN_IMAGE_PIXELS or min(sides) < MIN_IMAGE_PIXELS // 2):
        return True
    parts = urlsplit(url.lower())
    return bool(_DECORATION_HOST.search(parts.netloc) or _DECORATION_PATH.search(parts.path))
