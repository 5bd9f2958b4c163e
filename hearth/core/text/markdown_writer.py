"""Writes styled text as Discord's Markdown, so that readers see exactly that text.

The web client's parser is the reference: `web/tests/vectors/slack.json` is checked on both sides.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Literal
from urllib.parse import quote

from msgspec import Struct

from hearth.core.messages.previews.links import bare_links

BOLD, STRIKE, UNDERLINE, ITALIC = MARKS = "**", "~~", "__", "_"

ZERO_WIDTH_SPACE = "\u200b"
"""Separates characters that Markdown would read together, where a backslash has no effect."""

MAX_LABEL_LENGTH = 500
"""Maximum characters in the label of a link."""

_SPECIAL = re.compile(
    r"[\\*`~]|(?<![A-Za-z0-9])_|_(?![A-Za-z0-9])|\|(?=\|)|(?<=\|)\||<(?=[#:]|[at]:|id:|mailto:|/[^<>]*:|$)"
)
_BLOCK_START = re.compile(
    r"^(?: *(?:[0-9]{1,9}(?=\. )|(?=(?:#{1,3}|-#?|>|>>>) ))|(?=\| *:?-+:? *\|))"
)
_UNSAFE_IN_URL = re.compile(r"[\s<>`\\]")
_ENDS_URL = re.compile(r"[.,:;!?]*\s")
_WORD = re.compile(r"\w", re.ASCII)


class Span(Struct, frozen=True, gc=False):
    """A run of text within one line. `raw` text is Markdown already, such as a mention."""

    text: str
    kind: Literal["text", "code", "raw"] = "text"
    marks: frozenset[str] = frozenset()
    url: str | None = None


def write_line(spans: Iterable[Span]) -> str:
    """Return one line in Markdown. Only a raw span can make it part of a block, such as a list."""
    normal = list(_normalize(spans))
    line = _write(normal, frozenset())
    if normal and normal[0].kind != "raw" and (start := _BLOCK_START.match(line)):
        return f"{start[0]}\\{line[start.end() :]}"
    return line


def escape(text: str) -> str:
    """Return Markdown that shows a string literally. URLs in it stay links."""
    return "\n".join(write_line([Span(line)]) for line in text.split("\n"))


def link(label: str | None, url: str) -> str:
    """Return a link with a literal label. A link with a label gets no preview."""
    return write_line([Span(" ".join((label or "").split()), url=url)])


def code_block(code: str, language: str = "") -> str:
    """Return a fenced code block, or nothing for blank code."""
    code = re.sub("`(?=``)", f"`{ZERO_WIDTH_SPACE}", code.strip("\n"))
    language = language if re.fullmatch(r"[A-Za-z0-9_+#.-]{1,24}", language) else ""
    return f"```{language}\n{code}\n```" if code.strip() else ""


def block_quote(markdown: str) -> str:
    """Return Markdown as a quote."""
    return "> " + markdown.rstrip().replace("\n", "\n> ") if markdown.strip() else ""


def _normalize(spans: Iterable[Span]) -> Iterator[Span]:
    """Merge equal neighbors, and give each URL within text a span of its own."""
    visible = (span for span in spans if span.text or span.url)
    for (kind, marks, url), group in groupby(visible, lambda s: (s.kind, s.marks, s.url)):
        if url:
            yield from map(_normalize_link, group)
            continue
        text, position = "".join(span.text for span in group), 0
        for start, end in bare_links(text) if kind == "text" and "://" in text else ():
            if start > position:
                yield Span(text[position:start], kind, marks)
            yield _normalize_link(Span("", marks=marks, url=text[start:end]))
            position = end
        if position < len(text):
            yield Span(text[position:], kind, marks)


def _normalize_link(span: Span) -> Span:
    """Return a labeled link as a raw span, and any other link as a span without text."""
    url = _UNSAFE_IN_URL.sub(lambda found: quote(found[0]), span.url or "")
    # A mark around the link would close within such a URL, so the label carries the mark.
    inside = frozenset(mark for mark in span.marks if mark in url)
    outside = span.marks - inside
    if not span.text.strip() or span.text == span.url:
        return Span("", marks=outside, url=url)
    if span.kind == "code" and not re.search(r"[\[\]\\]", span.text):
        label = _inline_code(span.text)
    else:
        label = _escape(span.text).replace("[", "\\[").replace("]", "\\]")
    label = _write([Span(label, "raw", inside)], frozenset())
    if len(label) > MAX_LABEL_LENGTH:
        return Span(f"{label} <{url}>", "raw", outside)
    if not re.fullmatch(r"[^()]*(?:\([^()]*\)[^()]*)*", url):
        url = url.replace("(", "%28").replace(")", "%29")
    return Span(f"[{label}](<{url}>)", "raw", outside)


def _write(spans: Sequence[Span], opened: frozenset[str]) -> str:
    """Return spans in Markdown, inside of the marks that are already `opened`."""
    pieces: list[tuple[str, str]] = []
    start = 0
    while start < len(spans):
        span, end = spans[start], start + 1
        if span.marks != opened:
            ends = {m: _run_end(spans, start, m) for m in MARKS if m in span.marks - opened}
            mark = max(ends, key=ends.__getitem__)
            end = ends[mark]
            pieces.append((mark, _wrap(_write(spans[start:end], opened | {mark}), mark)))
        elif span.url:
            pieces.append(("url", span.url))
        elif span.kind == "text":
            pieces.append(("", _escape(span.text).replace("](", "\\](")))
        else:
            pieces.append(("", _inline_code(span.text) if span.kind == "code" else span.text))
        start = end
    return "".join(_separate(pieces))


def _run_end(spans: Sequence[Span], start: int, mark: str) -> int:
    return next((i for i in range(start, len(spans)) if mark not in spans[i].marks), len(spans))


def _wrap(markdown: str, mark: str) -> str:
    """Wrap text in a delimiter, which must go inside any leading and trailing whitespace."""
    inner = markdown.strip()
    if not inner:
        return markdown
    before, _, after = markdown.partition(inner)
    if mark == ITALIC and (inner.startswith(UNDERLINE) or inner.endswith(UNDERLINE)):
        inner = f"{ZERO_WIDTH_SPACE}{inner}{ZERO_WIDTH_SPACE}"
    return f"{before}{mark}{inner}{mark}{after}"


def _separate(pieces: Sequence[tuple[str, str]]) -> Iterator[str]:
    """Keep URLs and italics from running into their neighbors."""
    for index, (kind, text) in enumerate(pieces):
        if kind not in ("url", ITALIC):
            yield text
            continue
        after_word = index > 0 and bool(_WORD.match(pieces[index - 1][1][-1:]))
        following = "".join(piece for _, piece in pieces[index + 1 : index + 3]) + " "
        if kind == ITALIC:
            yield ZERO_WIDTH_SPACE * (after_word and text[0] == ITALIC) + text
            yield ZERO_WIDTH_SPACE * bool(_WORD.match(following) and text[-1] == ITALIC)
        else:
            is_bare_link = next(bare_links(text), None) == (0, len(text))
            yield (
                text
                if is_bare_link and not after_word and _ENDS_URL.match(following)
                else f"<{text}>"
            )


def _escape(text: str) -> str:
    return _SPECIAL.sub(lambda found: "\\" + found[0], text).replace("<@", f"<{ZERO_WIDTH_SPACE}@")


def _inline_code(text: str) -> str:
    if "`" not in text:
        return f"`{text}`"
    text = re.sub("`(?=`)", f"`{ZERO_WIDTH_SPACE}", text)
    return f"``{' ' * text.startswith('`')}{text}{' ' * text.endswith('`')}``"
