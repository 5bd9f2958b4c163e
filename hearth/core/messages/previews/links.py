"""Finds the links in a message that get a preview.

Links in code and in <angle brackets> get none. The web client finds links by the same rules
(`web/src/core/messages/markup/markdown.ts`).
"""

import re
from collections.abc import Iterator
from unicodedata import category

from hearth.core.text.markdown import URL_ENDS, parse

MAX_PREVIEW_LINKS = 5
"""Maximum links per message that get a preview."""

_TOKEN = re.compile(
    rf"""
    ```(?=\s*[^\s`]).*?```                               # a block of code
    | (?P<ticks>`++).*?(?<!`)(?P=ticks)(?!`)             # code within a line
    | \\.                                                # an escaped character
    | <https?://[^\s<>]+>                                # a link without a preview
    | \[(?:\\.|[^\[\]\\\n]){{1,500}}\]\(                 # [text](link)
        (?P<angled><?)
        (?P<masked>https?://[^\s()<>]*(?:\([^\s()<>]*\)[^\s()<>]*)*)>?\)
    | (?<![A-Za-z0-9])(?P<bare>https?://[^{URL_ENDS}]+)
    """,
    re.VERBOSE | re.DOTALL | re.IGNORECASE,
)

_BARE = re.compile(rf"https?://[^{URL_ENDS}>]+")

_CELL_BORDER = re.compile(r"(?<![|\\])\|(?!\|)")

_TRAILING_PUNCTUATION = ".,:;!?\"'"
"""Punctuation that ends the sentence around a link, like all punctuation of other scripts."""

_MARKDOWN_DELIMITERS = "|*_~"
"""Delimiters that can directly follow a link."""


def find_preview_links(content: str) -> list[str]:
    """Return the different links in a message that get a preview, in order."""
    if "|" in content and any(token.kind == "table" for token in parse(content)):
        content = _CELL_BORDER.sub(" ", content)
    urls: dict[str, None] = {}
    for token in _TOKEN.finditer(content):
        if token["masked"] and not token["angled"]:
            urls[token["masked"]] = None
        elif token["bare"]:
            urls[_trim_url(token["bare"], content[: token.start()])] = None
    return [url for url in urls if url.partition("://")[2]][:MAX_PREVIEW_LINKS]


def bare_links(text: str) -> Iterator[tuple[int, int]]:
    """Yield the start and the end of each URL in a string without markup."""
    for match in _BARE.finditer(text):
        url = _trim_url(match[0][:2000], "")
        if url.partition("://")[2]:
            yield match.start(), match.start() + len(url)


def _trim_url(url: str, before: str) -> str:
    """Strip trailing punctuation and closing Markdown delimiters from a link."""
    if "||" in before:
        url = url.partition("||")[0]
    while url:
        last = url[-1]
        ends = last in _TRAILING_PUNCTUATION or (
            not last.isascii() and category(last).startswith("P")
        )
        closes = last == ")" and url.count(")") > url.count("(")
        if not (ends or closes or (last in _MARKDOWN_DELIMITERS and last in before)):
            break
        url = url[:-1]
    return url
