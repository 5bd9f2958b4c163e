"""Finds the metadata tags anywhere in an HTML page.

Python's HTMLParser builds every tag of a large page. Its older versions also raise on unknown
declarations, and read `&timestamp=` in a URL as an entity.
"""

import re
from html import unescape

from msgspec import Struct

_TAG = re.compile(
    r"<!--.*?(?:(?<=--)!?>|\Z)"
    r"|<(meta|link|base|body|title|script|style|textarea|/?svg|/?noscript)(?=[\s/>])"
    r"""((?:=\s*+(?:"[^"]*+"|'[^']*+')|[^>])*)(>?)""",
    re.IGNORECASE | re.DOTALL | re.ASCII,
)
_END_TAGS = {
    name: re.compile(f"</{name}", re.IGNORECASE)
    for name in ("title", "script", "style", "textarea")
}
_ATTRIBUTE = re.compile(r"""([^\s/="']+)(?:\s*=\s*(?:"([^"]*)"|'([^']*)'|(\S*)))?""")
_ENTITY = re.compile(r"&#?\w{1,32};")


class PageTags(Struct):
    """A page's tags. The first one of a name counts."""

    title: str = ""
    base: str = ""
    refresh: str = ""
    noscript_refresh: str = ""
    meta: dict[str, str] = {}
    links: dict[str, str] = {}
    """URLs by `rel`, and by `type`."""
    typed_links: list[dict[str, str]] = []
    """The attributes of all links that have a `type`, such as a page's feeds."""


def find_tags(html: str) -> PageTags:
    """Collect the tags outside comments, scripts and inline images."""
    tags, position, open_elements, has_head_title = PageTags(), 0, set[str](), False
    is_unclosed = False
    while match := _TAG.search(html, position):
        name, position = (match[1] or "").lower(), match.end()
        if not match[3]:
            continue  # A comment, or a truncated tag.
        if name in ("meta", "link", "base"):
            attributes = _parse_attributes(match[2])
            _add_tag(tags, name, attributes, "noscript" in open_elements, has_head_title)
        elif name == "body":
            has_head_title = bool(tags.title)
        elif match[2].endswith("/") or (name == "title" and is_unclosed):
            continue  # Searching again for a missing end tag would take quadratic time.
        elif name in _END_TAGS:
            end = _END_TAGS[name].search(html, position)
            is_unclosed |= end is None
            if name == "title" and not tags.title and "svg" not in open_elements:
                text = html[position : end.start()] if end else html[position:].partition("<")[0]
                tags.title = decode_entities(text).strip()
            if end or name != "title":
                position = end.end() if end else len(html)
        elif name.startswith("/"):
            open_elements.discard(name[1:])
        else:
            open_elements.add(name)
    return tags


def decode_entities(text: str) -> str:
    """Decode the entities that end with a semicolon, twice, as many templates escape twice."""
    for _ in range(2):
        text = _ENTITY.sub(lambda match: unescape(match[0]), text)
    return text


def _parse_attributes(text: str) -> dict[str, str]:
    return {
        name.lower(): decode_entities("".join(value)).strip()
        for name, *value in reversed(_ATTRIBUTE.findall(text))
    }


def _add_tag(
    tags: PageTags, tag: str, attributes: dict[str, str], in_noscript: bool, cards_only: bool
) -> None:
    url, content = attributes.get("href", ""), attributes.get("content") or attributes.get("value")
    if tag == "base":
        tags.base = tags.base or url
    elif tag == "link":
        for key in ("rel", "type"):
            tags.links.setdefault(attributes.get(key, "").lower(), url)
        if "type" in attributes:
            tags.typed_links.append(attributes)
    elif content and attributes.get("http-equiv", "").lower() == "refresh":
        if in_noscript:
            tags.noscript_refresh = content
        else:
            tags.refresh = content
    elif content:
        for (
            name
        ) in f"{attributes.get('property', '')} {attributes.get('name', '')}".lower().split():
            # After a proper head, other tags tend to belong to pasted documents.
            if not cards_only or name.startswith(("og:", "twitter:")):
                tags.meta.setdefault(name, content)
