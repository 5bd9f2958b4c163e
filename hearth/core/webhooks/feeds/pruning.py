"""Reduces an XML feed, which may be malformed, to the entries and fields that a post can use.

The feed library flattens each entry, so that an author's job title or an image's caption can
replace the entry's own title or text. It is also slow, and reads every entry.
"""

import re
from collections.abc import Iterator

from msgspec import Struct

_TOKEN = re.compile(
    r"<!\[CDATA\[.*?(?:\]\]>|\Z)|<!--.*?(?:-->|\Z)"
    r"""|<(?P<slash>/?)(?P<name>[A-Za-z_][\w:.-]*+)(?:=\s*+(?:"[^"<]*+"|'[^'<]*+')|[^<>])*+>""",
    re.DOTALL,
)
_ENTRY_NAMES = {"item", "entry", "atom:entry", "rss:item"}
_FIELD_NAMES = {
    "body", "content", "created", "date", "description", "enclosure", "encoded", "group", "guid",
    "id", "image", "issued", "link", "modified", "origlink", "pubdate", "published", "rating",
    "subtitle", "summary", "thumbnail", "title", "updated",
}  # fmt: skip

_CAPTION_TAG = re.compile(r"<(/?)media:(title|description)\b[^<>]*?(/?)>")
_OTHER_RATING = re.compile(r"<media:rating\b[^<>]*(?:/>|>(?!\s*adult\b)[^<]*</media:rating>)")
_EMPTY_LINK = re.compile(r"""<[^<>]*\shref=(?:""|'')""")
_BARE_IMAGE = re.compile(r"<image>((?:<!\[CDATA\[)?[^<]*)</image>")


class _Entry(Struct):
    """An entry's place in the text, and that of each element directly inside it."""

    start: int
    body_start: int
    body_end: int = 0
    end: int = 0
    children: list[tuple[str, int, int]] = []


def prune_feed(text: str, max_entries: int) -> str:
    """Return a feed with only its entries' own fields, and at most `max_entries` at either end.

    Media RSS titles and descriptions become `fallback_title` and `fallback_description`, and an
    `<image>` with only a URL becomes `fallback_image`. The only rating that stays is "adult".
    """
    entries = list(_find_entries(text))
    pieces: list[str] = []
    position = 0
    for index, entry in enumerate(entries):
        pieces.append(text[position : entry.start])
        position = entry.end
        if index < max_entries or index >= len(entries) - max_entries:
            pieces.append(text[entry.start : entry.body_start])
            pieces += (_prune_field(name, text[start:end]) for name, start, end in entry.children)
            pieces.append(text[entry.body_end : entry.end])
    pieces.append(text[position:])
    return _OTHER_RATING.sub("", "".join(pieces))


def _prune_field(name: str, element: str) -> str:
    if name == "image":
        match = _BARE_IMAGE.fullmatch(element)
        return f"<fallback_image>{match[1]}</fallback_image>" if match else ""
    if name.rpartition(":")[2] not in _FIELD_NAMES or _EMPTY_LINK.match(element):
        return ""
    return _CAPTION_TAG.sub(r"<\1fallback_\2\3>", element) if name.startswith("media:") else element


def _find_entries(text: str) -> Iterator[_Entry]:
    """Yield the entries that have an end tag."""
    entry: _Entry | None = None
    child, child_start, child_depth, inner_entries = "", 0, 0, 0
    for tag in _TOKEN.finditer(text):
        if not tag["name"]:
            continue
        name = tag["name"].lower()
        step = -1 if tag["slash"] else int(not tag[0].endswith("/>"))
        if name in _ENTRY_NAMES and step == 1 and not child_depth:
            entry = _Entry(tag.start(), tag.end())
        elif entry is None:
            continue
        elif name in _ENTRY_NAMES and step == -1 and not inner_entries:
            entry.body_end, entry.end = tag.span()
            # After an element that is never closed, nesting means nothing.
            if not child_depth:
                yield entry
            entry, child_depth = None, 0
        elif child_depth or step >= 0:
            if not child_depth:
                child, child_start = name, tag.start()
            inner_entries += step * (name in _ENTRY_NAMES)
            child_depth += step * (name == child)
            if not child_depth:
                entry.children.append((child, child_start, tag.end()))
                inner_entries = 0
