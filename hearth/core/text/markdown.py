"""Reads Discord's Markdown as the web client displays it, in linear time.

The result is flat, because most callers need the text but no style. The grammar is that of
`web/src/core/messages/markup/markdown.ts`, and a test compares the two parsers on generated texts.
"""

import re
from bisect import bisect_left
from collections.abc import Iterable, Iterator
from functools import cached_property, lru_cache
from typing import Literal, NamedTuple, Self, cast
from unicodedata import category

from hearth.core.text.markdown_tables import Table, find_table

TokenKind = Literal[
    "text", "code", "url", "target", "language", "bullet", "break", "spoiler", "spoiler_end",
    "user", "role", "everyone", "channel", "time", "emoji", "command", "page", "open", "close",
    "table", "table_end", "separator", "task", "issue", "math",
]  # fmt: skip


class MarkdownToken(NamedTuple):
    """A piece of a string.

    A `target` is the URL behind a link's label, a `language` precedes a code block, and a `break`
    ends a block or a table's row. A `separator` stands between two cells.

    `text` is an ID for mentions, seconds and style for a time, and otherwise what is written.
    """

    kind: TokenKind
    text: str = ""


MAX_DEPTH = 16
"""Deeper markup is treated as plain text."""

URL_ENDS = (
    r"\s<\u201c\u201d\xab\xbb\u3001\u3002\u3008-\u3011\u3014-\u3017"
    r"\uff01\uff08\uff09\uff0c\uff0e\uff1a\uff1b\uff1f\uff3b\uff3d\uff5b\uff5d\uff61-\uff64"
)
"""Characters that end a bare URL: spaces, double quotes, and East Asian punctuation."""

_MAX_TRIMMED = 16
"""Maximum punctuation marks that are removed from the end of a bare URL."""

OPEN_TASK, DONE_TASK = "☐ ", "☑ "
"""The texts of a `task`."""

_BREAK = MarkdownToken("break")
_PAIRS = {"|": ("||",), "*": ("**", "*"), "_": ("__", "_"), "~": ("~~",)}

_SPECIAL = re.compile(r"[\\`<\[|*_~/@#\n]")
_LINE = re.compile(
    r"(?P<mark>#{1,3}|-#|(?P<indent> *+)(?P<bullet>[-*]|[0-9]{1,9}\.)) ++(?P<text>\S.*)\n?"
)
_TASK = re.compile(r"\[([ xX])\] ++(?=\S)")
_INDENT = re.compile(r" ++(?=(?:[-*]|[0-9]{1,9}\.) ++\S)")
_QUOTE = re.compile(r" *+>>> (?P<rest>(?s:.*))|(?: *+> .*\n?)++")
_QUOTE_PREFIX = re.compile(r"^ *+> ", re.MULTILINE)
_LANGUAGE = re.compile(r"([\w+#.-]{0,24})\n++(?=.)", re.ASCII)
_SHRUG = r"¯\_(ツ)_/¯"
_STOP = re.compile(
    r"\\[!-/:-@\[-`{-~]|[`<@\[*_¯]|\|\||~~|\$`|#[1-9]|https?://|^[-#>| 0-9]", re.MULTILINE
)
_MARK_STOPS = {pair: re.compile(rf"[\\`{pair}]") for pair in _PAIRS}
_RUN = re.compile(r"\*+|_+|~+")
_TAG = re.compile(
    r"""<(?: @!?(?P<user>[0-9]{1,20}) | @&(?P<role>[0-9]{1,20}) | \#(?P<channel>[0-9]{1,20})
    | a?(?P<emoji>:[A-Za-z0-9_]{1,32}:)[0-9]{1,20} | t:(?P<time>-?[0-9]{1,13}(?::[tTdDfFsSR])?)
    | id:(?P<page>customize|browse|guide|linked-roles)(?::[0-9]{1,20})?
    | (?P<command>/[^\s<>:]{1,64}(?:\ [^\s<>:]{1,64}){0,2}):[0-9]{1,20} )>""",
    re.VERBOSE,
)
_EVERYONE = re.compile("@(?:everyone|here)")
_ISSUE = re.compile(
    r"(?<![\w&#/<\xc0-\u1fff])(?<!color:)(?<!color: )"
    r"#[1-9](?:[0-9]{6}|[0-9]{0,4})(?![\w\xc0-\u1fff\ufe0f\u20e3])",
    re.ASCII,
)
"""Six or eight digits are a color."""
_ANGLED = re.compile(r"<((?:https?://|mailto:)[^\s<>]{1,2000}+)>")
_BARE = re.compile(rf"(?<![A-Za-z0-9_])https?://[^{URL_ENDS}]{{1,2000}}")
_MASKED = re.compile(
    r"\[((?:\\.|[^\[\]\\\n]|\[[^\[\]\\\n]{0,100}+\]){1,500}+)\]"
    r"\(<?((?:https?://|mailto:)[^\s()<>]*+(?:\([^\s()<>]*+\)[^\s()<>]*+)*+)>?"
    r"""(?: "[^"\n]{0,500}+"| '[^'\n]{0,500}+')?\)"""
)
_VALID_URL = re.compile(
    r"mailto:|https?://[/\\]*+(?:[^/\\?#@]*+@)*+"
    r"(?:\[[0-9a-fA-F:.]+\]|(?:[^\x00- #%/:<>?@\[\\\]^|]|%[0-9a-fA-F]{2})++)"
    r"(?::[0-9]{0,5})?(?:[/\\?#]|$)"
)


def parse(source: str) -> tuple[MarkdownToken, ...]:
    """Return the tokens of a string."""
    if source[:1] not in " #->0123456789" and not _SPECIAL.search(source):
        return (MarkdownToken("text", source),)
    return _parse(source)


@lru_cache(4)  # A notification reads the same message once for each recipient.
def _parse(source: str) -> tuple[MarkdownToken, ...]:
    tokens: list[MarkdownToken] = []
    _Parser(source, tokens, 0, quoted=False).read(starts_line=True)
    return tuple(tokens)


def parse_styled(source: str, *, inline: bool = False) -> list[MarkdownToken]:
    """Like `parse`, but with `open` and `close` around each nested part, and a final `close`.

    The text of `open` is the mark, such as `**`, `>` or `[`, or a cell's alignment. An emoji keeps
    its whole tag. With `inline`, as in a title, the marks of blocks are ordinary text.
    """
    tokens: list[MarkdownToken] = []
    parser = _InlineParser if inline else _StyledParser
    parser(source, tokens, 0, quoted=False).read(starts_line=True)
    return tokens


_PLACEHOLDERS = {
    **dict.fromkeys(("user", "role", "channel", "time", "page"), "<>"),
    "target": "",
    "language": "",
}


def visible_text(tokens: Iterable[MarkdownToken]) -> str:
    """Return what readers see of the author's words, with spoilers open.

    Mentions and times become `<>`, because the author did not write what they display.
    """
    pieces: list[str] = []
    for kind, text in tokens:
        if kind == "break" and pieces and not pieces[-1].endswith("\n"):
            pieces.append("\n")
        elif rendered := _PLACEHOLDERS.get(kind, text):
            pieces.append(rendered)
    return "".join(pieces).strip()


def outside_spoilers(tokens: Iterable[MarkdownToken]) -> Iterator[MarkdownToken]:
    """Yield the tokens without the contents of spoilers. The opening token of each one stays."""
    depth = 0
    for token in tokens:
        if not depth:
            yield token
        depth += (token.kind == "spoiler") - (token.kind == "spoiler_end")


class _Parser:
    """Appends the tokens of one nesting level to `out`."""

    _keeps_emoji_tags = False

    def __init__(self, source: str, out: list[MarkdownToken], depth: int, *, quoted: bool) -> None:
        self._source, self._out, self._depth, self._quoted = source, out, depth, quoted
        self._dead_ends: dict[str, set[int]] = {}
        """Positions from which a delimiter never closes, memoized to keep parsing linear."""

    def _nested(self, source: str, mark: str) -> Self:
        return type(self)(source, self._out, self._depth + 1, quoted=self._quoted or mark == ">")

    def read(self, *, starts_line: bool = False, linked: bool = False) -> None:
        """Read blocks and inline markup in one pass, so that a spoiler can contain a block."""
        source, out, start, pos = self._source, self._out, 0, 0
        while stop := _STOP.search(source, pos):
            pos, index = stop.start(), len(out)
            at_line_start = source[pos - 1] == "\n" if pos else starts_line
            end = (
                0
                if linked
                else self._read_fence(pos) or (self._read_block(pos) if at_line_start else 0)
            )
            if end:
                out.insert(index, _BREAK)
                out.append(_BREAK)
            if end := end or self._read_inline(pos, linked=linked):
                if start < pos:
                    out.insert(index, MarkdownToken("text", source[start:pos]))
                start = end
            pos = end or pos + 1
        if start < len(source):
            out.append(MarkdownToken("text", source[start:]))

    def _read_fence(self, at: int) -> int:
        """Read a code block; return its end, or 0 if none starts here."""
        source, out = self._source, self._out
        close = source.find("```", at + 3) if source.startswith("```", at) else -1
        if close < 0 or not (code := source[at + 3 : close]).strip():
            return 0
        language = ""
        if first_line := _LANGUAGE.match(code):
            language, code = first_line[1], code[first_line.end() :]
        out.append(MarkdownToken("language", language))
        out.append(MarkdownToken("math" if language == "math" else "code", code))
        return close + 3 + source.startswith("\n", close + 3)

    def _read_block(self, at: int) -> int:
        """Read a table, quote, heading or list item; return its end, or 0 if none starts here."""
        source = self._source
        if self._depth >= MAX_DEPTH:
            return 0
        if source[at] == "|":
            table = find_table(source, at)
            return self._read_table(table) if table else 0
        if not self._quoted and (quote := _QUOTE.match(source, at)):
            inner = quote["rest"]
            if inner is None:
                inner = _QUOTE_PREFIX.sub("", quote[0].removesuffix("\n"))
            self._nested(inner, ">").read(starts_line=True)
            return quote.end()
        if (line := _LINE.match(source, at)) is None:
            return 0
        text = line["text"]
        if line["bullet"]:
            self._out.append(MarkdownToken("bullet", f"{line['bullet']} "))
        if line["bullet"] and (task := _TASK.match(text)):
            self._out.append(MarkdownToken("task", OPEN_TASK if task[1] == " " else DONE_TASK))
            text = text[task.end() :]
        self._nested(text, "-" if line["bullet"] else line["mark"]).read()
        end = line.end()
        while line["bullet"] and (indent := _INDENT.match(source, end)):
            if len(indent[0]) <= len(line["indent"]):
                break
            inner, end = self._prefixed_lines(end, indent[0])
            self._nested(inner, "-").read(starts_line=True)
        return end

    def _read_table(self, table: Table) -> int:
        out = self._out
        out.append(MarkdownToken("table"))
        for row in table.rows:
            for column, cell in enumerate(row):
                if column:
                    out.append(MarkdownToken("separator", " · "))
                self._nested(cell, table.alignments[column]).read()
            out.append(_BREAK)
        out.append(MarkdownToken("table_end"))
        return table.end

    def _prefixed_lines(self, at: int, prefix: str) -> tuple[str, int]:
        """Return the next lines that start with `prefix`, without it, and their end."""
        source, lines = self._source, list[str]()
        while source.startswith(prefix, at):
            end = source.find("\n", at) + 1 or len(source)
            lines.append(source[at + len(prefix) : end].removesuffix("\n"))
            at = end
        return "\n".join(lines), at

    def _read_inline(self, at: int, *, linked: bool) -> int:
        """Read an inline element; return its end, or 0 if none starts here."""
        source, out = self._source, self._out
        first = source[at]
        if first in _PAIRS:
            return self._read_emphasis(at, linked=linked) if self._depth < MAX_DEPTH else 0
        if first == "\\":
            out.append(MarkdownToken("text", source[at + 1]))
            return at + 2
        if source.startswith(_SHRUG, at):
            out.append(MarkdownToken("text", _SHRUG))
            return at + len(_SHRUG)
        if first == "`" and (code := self._find_code_span(at)):
            out.append(MarkdownToken("code", re.sub(r"^ (?=`)|(?<=`) \Z", "", source[code[0]])))
            return code[1]
        if first == "$":
            return self._read_math(at)
        if first == "#" and not linked and (issue := _ISSUE.match(source, at)):
            out.append(MarkdownToken("issue", issue[0]))
            return issue.end()
        if first == "@" and (everyone := _EVERYONE.match(source, at)):
            out.append(MarkdownToken("everyone", everyone[0]))
            return everyone.end()
        if tag := _TAG.match(source, at):
            kind = cast("TokenKind", tag.lastgroup)
            group = 0 if kind == "emoji" and self._keeps_emoji_tags else kind
            out.append(MarkdownToken(kind, tag[group]))
            return tag.end()
        return 0 if linked else self._read_link(at)

    def _read_math(self, at: int) -> int:
        """Read a code span between dollar signs, which the client typesets."""
        source = self._source
        code = None if source.startswith("``", at + 1) else self._find_code_span(at + 1)
        if code is None or not source.startswith("$", code[1]):
            return 0
        self._out.append(MarkdownToken("math", source[code[0]]))
        return code[1] + 1

    def _read_link(self, at: int) -> int:
        source, out = self._source, self._out
        if (masked := _MASKED.match(source, at)) and _VALID_URL.match(masked[2]):
            self._nested(masked[1], "[").read(linked=True)
            out.append(MarkdownToken("target", masked[2]))
            return masked.end()
        if (angled := _ANGLED.match(source, at)) and _VALID_URL.match(angled[1]):
            out.append(MarkdownToken("url", angled[1]))
            return angled.end()
        if (bare := _BARE.match(source, at)) and _VALID_URL.match(url := _trim_url(bare[0])):
            out.append(MarkdownToken("url", url))
            return at + len(url)
        return 0

    def _read_emphasis(self, at: int, *, linked: bool) -> int:
        source = self._source
        for mark in _PAIRS[source[at]]:
            start = at + len(mark)
            if not source.startswith(mark, at) or (mark == "_" and _in_word(source[at - 1 : at])):
                continue
            if source.startswith("_ _", at) and not _in_word(source[at + 3 : at + 4]):
                self._out.append(MarkdownToken("text", " "))  # Bots write this for an empty line.
                return at + 3
            if len(mark) == 1 and not source[start : start + 1].strip():
                continue
            close = self._find_closing(start, mark)
            is_triple = close and mark == "**" and source[start] == "*"
            if is_triple and (outer_close := self._find_closing(start + 1, "*")) > close + 1:
                # In `***a** b*`, the single mark is the outer one.
                self._nested(source[at + 1 : outer_close], "*").read(linked=linked)
                return outer_close + 1
            inner = source[start:close]
            if close and mark == "||":
                self._out.append(MarkdownToken("spoiler"))
                self._nested(inner, mark).read(linked=linked)
                self._out.append(MarkdownToken("spoiler_end"))
                return close + 2
            if close:
                self._nested(inner, mark).read(linked=linked)
                return close + len(mark)
        return 0

    def _find_closing(self, start: int, mark: str) -> int:
        """Return the position of the closing delimiter for one that ends at `start`, or 0."""
        source, passed = self._source, list[int]()
        dead_ends, search = self._dead_ends.setdefault(mark, set()), _MARK_STOPS[mark[0]].search
        pos = start + source.startswith(mark, start)
        while (stop := search(source, pos)) and (pos := stop.start()) not in dead_ends:
            passed.append(pos)
            if stop[0] == "\\":
                pos += 1
            elif stop[0] == "`":
                pos = code[1] - 1 if (code := self._find_code_span(pos)) else pos
            elif len(mark) == 2:
                if source.startswith(mark, pos):  # Of `***`, the last two close.
                    return run.end() - 2 if (run := _RUN.match(source, pos)) else pos
            elif source.startswith(mark * 2, pos) and not source.startswith(mark * 3, pos):
                pos += 1  # Two belong to another mark, and three close both.
            else:
                pos += 2 * source.startswith(mark * 3, pos)
                if source[pos - 1].isspace():
                    break  # This mark opens the next pair.
                if mark != "_" or not _in_word(source[pos + 1 : pos + 2]):
                    return pos
            pos += 1
        dead_ends.update(passed)
        return 0

    def _find_code_span(self, at: int) -> tuple[slice, int] | None:
        """Return the content and the end of the code span that opens at a backtick."""
        ends, starts_by_length = self._backticks
        start = ends[bisect_left(ends, at + 1)]
        starts = starts_by_length.get(start - at, ())
        index = bisect_left(starts, start)
        if index == len(starts):
            return None
        return slice(start, starts[index]), starts[index] + start - at

    @cached_property
    def _backticks(self) -> tuple[list[int], dict[int, list[int]]]:
        """The ends of all runs of backticks, and their starts by length."""
        ends, starts = list[int](), dict[int, list[int]]()
        for run in re.finditer("`+", self._source):
            ends.append(run.end())
            starts.setdefault(len(run[0]), []).append(run.start())
        return ends, starts


class _StyledParser(_Parser):
    """Also records the nesting, which the message hot path doesn't need."""

    _keeps_emoji_tags = True

    def _nested(self, source: str, mark: str) -> Self:
        self._out.append(MarkdownToken("open", mark))
        return super()._nested(source, mark)

    def read(self, *, starts_line: bool = False, linked: bool = False) -> None:
        super().read(starts_line=starts_line, linked=linked)
        self._out.append(MarkdownToken("close"))


class _InlineParser(_StyledParser):
    """Reads no blocks."""

    def _read_fence(self, at: int) -> int:
        return 0

    def _read_block(self, at: int) -> int:
        return 0


def _in_word(character: str) -> bool:
    # The client looks at one UTF-16 unit.
    return character == "_" or ("" < character <= "\uffff" and category(character)[0] in "LMN")


def _trim_url(url: str) -> str:
    """Return a bare URL without the punctuation of the sentence around it."""
    unopened = url.count(")") - url.count("(")
    # Browsers reject some URLs, and each one that starts inside those trims the same tail again.
    for _ in range(_MAX_TRIMMED):
        last = url[-1]
        if last == ")" and unopened > 0:
            unopened -= 1
        elif last not in ".,:;!?\"'" and (last.isascii() or category(last)[0] != "P"):
            break
        url = url[:-1]
    return url
