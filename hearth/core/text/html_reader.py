"""Reads a fragment of HTML as a visitor sees it, and writes it as text or as Markdown.

Spoilers and the inside of a closed `<details>` take a click to see, so they are left out.
"""

import re
from html.parser import HTMLParser
from itertools import groupby

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.text.markdown_writer import (
    BOLD,
    ITALIC,
    STRIKE,
    UNDERLINE,
    Span,
    block_quote,
    code_block,
    write_line,
)
from hearth.core.text.unicode import ellipsize

_MARKS = {
    **dict.fromkeys(("b", "strong", "th", "h1", "h2", "h3", "h4", "h5", "h6"), BOLD),
    **dict.fromkeys(("i", "em"), ITALIC),
    **dict.fromkeys(("s", "del", "strike"), STRIKE),
    **dict.fromkeys(("u", "ins"), UNDERLINE),
}
_CODE = {"code", "kbd", "samp", "tt", "pre"}
_BLOCKS = {
    "address", "article", "aside", "blockquote", "br", "caption", "center", "dd", "details", "div",
    "dl", "dt", "figcaption", "figure", "footer", "h1", "h2", "h3", "h4", "h5", "h6", "header",
    "hr", "li", "main", "nav", "ol", "p", "pre", "section", "summary", "table", "tr", "ul",
}  # fmt: skip
_VOID = {
    "area",
    "base",
    "br",
    "col",
    "embed",
    "hr",
    "img",
    "input",
    "link",
    "meta",
    "source",
    "wbr",
}
_INVISIBLE = {
    "audio", "button", "iframe", "object", "rp", "script", "select", "style", "svg", "template",
    "title", "video",
}  # fmt: skip
_HIDING_STYLE = re.compile(r"display\s*:\s*none|visibility\s*:\s*hidden", re.IGNORECASE)
_HIDING_CLASSES = {"screen-reader-text", "sr-only", "visually-hidden"}
_SPOILER_CLASSES = {"spoiler", "spoiled", "md-spoiler-text"}

_QUERY_AMPERSAND = re.compile(r"&(?=\w+=)")
_WHITESPACE = re.compile(r"\s+")

Attributes = dict[str, str]


class Line(Struct):
    """A paragraph, a list item, a table row or a code block. `bullet` includes its indentation."""

    spans: list[Span] = []
    bullet: str = ""
    is_quote: bool = False
    is_code: bool = False


class Fragment(Struct):
    """The visible lines of some HTML, and the attributes of its images."""

    lines: list[Line] = []
    images: list[Attributes] = []


class _Element(Struct):
    """An open element, with the style that it passes on."""

    name: str = ""
    marks: frozenset[str] = frozenset()
    url: str | None = None
    is_code: bool = False
    is_preformatted: bool = False
    is_quote: bool = False
    is_hidden: bool = False
    is_collapsed: bool = False
    """Whether this is a closed `<details>` whose summary is visible."""
    list_depth: int = 0
    next_number: int | None = None


def read_html(html: str, *, names_images: bool = False) -> Fragment:
    """Parse HTML, which may be cut anywhere. With `names_images`, each image becomes a link."""
    reader = _Reader(names_images=names_images)
    # Older versions of Python raise on `<![name`, and read `&copy=` in a URL as an entity.
    html = _QUERY_AMPERSAND.sub("&amp;", html.replace("<![", "<! ["))
    # `close` would show a cut tag as text. The space ends a trailing entity instead.
    reader.feed(f"{html} ")
    lines = [line for line in reader.lines if to_text([line])]
    return Fragment(lines, reader.images)


def to_text(lines: list[Line]) -> str:
    """Return the words of some lines, without their style."""
    return "\n".join("".join(span.text for span in line.spans).strip() for line in lines)


def to_markdown(lines: list[Line], max_length: int) -> str:
    """Return lines as Markdown that shows at most `max_length` characters. No markup is cut."""
    blocks: list[str] = []
    for is_quote, group in groupby(_shorten(lines, max_length), lambda line: line.is_quote):
        markdown = "\n".join(map(_write, group))
        blocks.append(block_quote(markdown) if is_quote else markdown)
    return "\n".join(blocks)


def _shorten(lines: list[Line], max_length: int) -> list[Line]:
    kept: list[Line] = []
    room = max_length
    for line in lines:
        spans: list[Span] = []
        kept.append(replace(line, spans=spans))
        for span in line.spans:
            if len(span.text) < room:
                spans.append(span)
                room -= len(span.text)
                continue
            text = ellipsize(f"{span.text}…", room)
            # Part of an address would link to the wrong page.
            spans.append(replace(span, text=re.sub(r"https?://\S*…$", "…", text)))
            return kept
    return kept


def _write(line: Line) -> str:
    if line.is_code:
        return code_block("".join(span.text for span in line.spans).rstrip())
    return line.bullet + write_line(line.spans).rstrip()


class _Reader(HTMLParser):
    def __init__(self, *, names_images: bool) -> None:
        super().__init__()
        self.lines = [Line()]
        self.images: list[Attributes] = []
        self._names_images = names_images
        self._open = [_Element()]

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        attributes = {name: value or "" for name, value in attrs}
        parent = self._open[-1]
        element = _style(tag, attributes, parent)
        if tag not in _VOID:
            self._open.append(element)
        if tag == "video" and not parent.is_hidden:
            self.images.append({"src": attributes.get("poster", "")})
        if element.is_hidden:
            return
        if tag in _BLOCKS:
            self._break_line()
        if tag == "li":
            self.lines[-1].bullet = _take_bullet(parent)
        elif tag in ("td", "th") and self.lines[-1].spans:
            self.lines[-1].spans.append(Span(" " * self._ends_in_word() + "| "))
        elif tag == "input" and attributes.get("type") == "checkbox":
            self.handle_data("☑ " if "checked" in attributes else "☐ ")
        elif tag == "img":
            self._add_image(attributes, element)
        elif not _SPOILER_CLASSES.isdisjoint(attributes.get("class", "").split()):
            self.handle_data(" … ")
            element.is_hidden = True

    def handle_endtag(self, tag: str) -> None:
        for index in range(len(self._open) - 1, 0, -1):
            if self._open[index].name == tag:
                del self._open[index:]
                break
        if tag in _BLOCKS:
            self._break_line()

    def handle_data(self, data: str) -> None:
        self._add_text(data, self._open[-1])

    def _add_text(self, text: str, element: _Element) -> None:
        if element.is_hidden or element.is_collapsed:
            return
        if not element.is_preformatted:
            text = _WHITESPACE.sub(" ", text)
            text = text if self._ends_in_word() else text.lstrip()
        if not text:
            return
        line = self.lines[-1]
        line.is_quote, line.is_code = element.is_quote, element.is_preformatted
        kind = "code" if element.is_code else "text"
        line.spans.append(Span(text, kind, element.marks, element.url if text.strip() else None))

    def _add_image(self, attributes: Attributes, element: _Element) -> None:
        label = attributes.get("alt", "").strip()
        if re.search("emoji|smiley", attributes.get("class", "")):
            self._add_text(label, element)
            return
        self.images.append(attributes)
        if self._names_images:
            link = replace(element, url=element.url or attributes.get("src"))
            self._add_text(label or "Image", link)

    def _ends_in_word(self) -> bool:
        spans = self.lines[-1].spans
        return bool(spans) and not spans[-1].text.endswith(" ")

    def _break_line(self) -> None:
        if self.lines[-1].spans:
            self.lines.append(Line())
        elif not self._open[-1].list_depth:
            self.lines[-1].bullet = ""  # The list ended with an empty item.


def _style(tag: str, attributes: Attributes, parent: _Element) -> _Element:
    """Return an element with its parent's style and its own."""
    element = replace(parent, name=tag, next_number=None)
    element.is_hidden |= _is_hidden(tag, attributes) or (parent.is_collapsed and tag != "summary")
    element.is_collapsed = tag == "details" and "open" not in attributes
    element.is_code |= tag in _CODE
    element.is_preformatted |= tag == "pre"
    element.is_quote |= tag == "blockquote"
    element.list_depth += tag in ("ol", "ul")
    if tag in _MARKS:
        element.marks |= {_MARKS[tag]}
    elif tag == "a":
        element.url = attributes.get("href")
    elif tag == "ol":
        start = attributes.get("start", "")
        element.next_number = int(start) if re.fullmatch("[0-9]{1,8}", start) else 1
    return element


def _is_hidden(tag: str, attributes: Attributes) -> bool:
    return (
        tag in _INVISIBLE
        or "hidden" in attributes
        or bool(_HIDING_STYLE.search(attributes.get("style", "")))
        or not _HIDING_CLASSES.isdisjoint(attributes.get("class", "").split())
    )


def _take_bullet(parent: _Element) -> str:
    indent = "  " * (parent.list_depth - 1)
    if parent.next_number is None:
        return f"{indent}- "
    parent.next_number += 1
    return f"{indent}{parent.next_number - 1}. "
