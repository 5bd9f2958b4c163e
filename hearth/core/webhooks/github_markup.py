"""Converts GitHub's Markdown, which may contain HTML, to Discord's."""

import re

from msgspec.structs import replace

from hearth.core.text.html_reader import read_html, to_markdown
from hearth.core.text.markdown_writer import Span, write_line
from hearth.core.text.shortcodes import replace_shortcodes
from hearth.core.webhooks.feeds.urls import resolve_link

MAX_BODY_LENGTH = 500
"""Maximum displayed length of a description or comment."""

MAX_INPUT_LENGTH = 65_536
"""Maximum input length of a description or comment. GitHub has the same limit."""

MAX_PARSED_LENGTH = 4000
"""Parsing is slow, and the start of a text is enough for an excerpt."""

MAX_TABLE_CELLS = 2000
"""The parser pads each row to the header's width, so a short text can make a huge table."""

MAX_LINKS_LENGTH = 2500
"""Maximum length of an excerpt's URLs together, so that it fits an embed's description."""

_COMMENT = re.compile(r"(?P<code>```.*?```|`[^`\n]*`)|<!--.*?(?:-->|\Z)", re.DOTALL)
_CODE = re.compile(r"`([^`]+)`")


def convert_body(text: str | None, page_url: str | None) -> str:
    """Return the start of a description or comment. Relative links start from `page_url`."""
    # A template's comments can be longer than the part that is parsed.
    source = _COMMENT.sub(r"\g<code>", (text or "")[:MAX_INPUT_LENGTH])
    html = _render(_take_start(source))
    lines = read_html(html, names_images=True).lines
    room = MAX_LINKS_LENGTH
    for line in lines:
        for index, span in enumerate(line.spans):
            url = resolve_link(page_url or "", span.url or "")
            room -= len(url)
            is_prose = span.kind == "text" and "://" not in span.text
            shown = replace_shortcodes(span.text) if is_prose else span.text
            line.spans[index] = replace(span, text=shown, url=url if url and room >= 0 else None)
    return to_markdown(lines, MAX_BODY_LENGTH)


def convert_title(text: str) -> str:
    """Return a title, in which GitHub formats nothing but code."""
    parts = enumerate(_CODE.split(text))
    return write_line(Span(part, "code" if index % 2 else "text") for index, part in parts)


def _take_start(source: str) -> str:
    lines = re.split(r"\r\n?|\n", source[:MAX_PARSED_LENGTH])
    columns = 1 + max(line.count("|") for line in lines)
    return "\n".join(lines[: MAX_TABLE_CELLS // columns + 1])


def _render(source: str) -> str:
    from markdown_it import MarkdownIt  # imported on first use

    # A parser compiles its rules on first use, so threads share none. Clients link bare URLs.
    return MarkdownIt("gfm-like2", {"breaks": True, "linkify": False}).render(source)
