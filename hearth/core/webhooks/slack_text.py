"""Converts Slack's mrkdwn and rich text to Markdown, for webhooks and for imports."""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.text.emoji import normalize_emoji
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
from hearth.core.text.shortcodes import emoji_for_shortcode
from hearth.core.webhooks.truncation import valid_url

MAX_INPUT_LENGTH = 8000
"""Maximum input length per text for webhooks. This is more than any message can show."""

MAX_INDENT = 8
"""Maximum nesting of lists, as on Slack."""

_ELEMENT_COST, _MARK_COST = 16, 4
"""Budget cost, in characters, of a rich text element and of a mark or line."""


class SlackText(Struct, kw_only=True):
    """A text of a block."""

    type: str | None = None
    text: str | None = None


class SlackStyle(Struct, kw_only=True):
    """The style of a run of rich text."""

    bold: bool | None = None
    italic: bool | None = None
    strike: bool | None = None
    underline: bool | None = None
    code: bool | None = None


class SlackElement(Struct, kw_only=True):
    """A part of a block: a text, an image, a link or a button, or a run of rich text."""

    type: str | None = None
    text: str | SlackText | None = None
    url: str | None = None
    style: str | SlackStyle | None = None
    name: str | None = None
    unicode: str | None = None
    skin_tone: int | None = None
    user_id: str | None = None
    channel_id: str | None = None
    usergroup_id: str | None = None
    range: str | None = None
    timestamp: float | str | None = None
    format: str | None = None
    fallback: str | None = None
    value: str | float | bool | None = None


class SlackItem(SlackElement, kw_only=True):
    """A run of rich text, or a list item with its runs."""

    elements: list[SlackElement] | None = None


class SlackPart(SlackElement, kw_only=True):
    """An element that can hold others: a paragraph, list, quote or code block of rich text."""

    elements: list[SlackItem] | None = None
    indent: int | None = None
    offset: int | None = None
    border: int | None = None
    language: str | None = None


_ANGLED = r"<(?P<target>!date\^[^<>|\n]+|[^<>|\s]{1,2048})(?:\|(?P<label>[^<>]*))?>"
_EMOJI = r"(?<![0-9])(?<!\b[0-9a-f]{2}):(?P<emoji>[\w+'-]{1,80}(?:::skin-tone-[2-6](?:-[2-6])?)?):"
_URL = r"https?://[^\s<`]*[^\s<`*_~.,:;!?)]"
_MRKDWN = rf"{_ANGLED}|`(?P<code>[^`\n]+)`|{_EMOJI}|{_URL}|(?P<mark>[*_~])(?P=mark)*"
_MARKDOWN = (
    r"(?P<markdown>\*\*+|__+|~~|\|\||``[^`].{0,500}?``|\\[*_~`|\\#.()\[\]-]"
    r"|^ *(?:#{1,3}|-#|[-*]|[0-9]{1,9}\.) |\[[^\[\]]+\]\(<?https?://[^\s\[]+\)"
    r"|<(?:@[!&]?|#|a?:\w+:|t:|/[^<>:]+:)[0-9]+(?::\w)?>)"
)
_SIGNIFICANT = re.compile(r"[<>&:*_~`\\|#\]]|- |[0-9]\. ")
"""Most texts have none of these, and need no parsing."""
_TOKEN = re.compile(_MRKDWN)
_TOKEN_OR_MARKDOWN = re.compile(f"{_MARKDOWN}|{_MRKDWN}")
_LITERAL_TOKEN = re.compile(f"{_ANGLED}|{_EMOJI}|{_URL}")
_LINE = re.compile(r"(?:```(?s:.+?)```|<[^<>|\s]+\|[^<>]*>|[^\n`<]+|[`<])*+\n")
"""A line, with the code blocks and link labels that continue on further lines."""
_FENCED = re.compile(r"```(.+?)```", re.DOTALL)
_QUOTE = re.compile(r"(?:>|&gt;)(?P<rest>(?:>|&gt;){2})? ?")
_MARKS = {"*": BOLD, "_": ITALIC, "~": STRIKE}
_BROADCASTS = dict.fromkeys(("!channel", "!everyone", "!group"), "@everyone") | {"!here": "@here"}


def unescape_entities(text: str) -> str:
    """Decode the three HTML entities that Slack uses."""
    return text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")


def strip_links(text: str) -> str:
    """Replace links with their labels."""
    return unescape_entities(re.sub(_ANGLED, lambda match: match["label"] or match["target"], text))


class SlackConverter:
    """Converts the texts of one message. Subclasses resolve the IDs of a workspace."""

    keeps_markdown = True
    """Whether Markdown such as `**bold**` works too. Senders to Discord's webhooks rely on it."""
    max_text_length = MAX_INPUT_LENGTH

    def __init__(self) -> None:
        self.mentions_everyone = False
        """Whether a text has notified the whole channel."""
        self.skipped: int = 0
        """The number of elements that could not be converted."""
        self._budget = 3 * self.max_text_length

    def convert_mrkdwn(self, text: str | None) -> str:
        """Return mrkdwn as Markdown."""
        text = self._take_text(text)
        if not _SIGNIFICANT.search(text):
            return text.strip()
        lines = self._quoted_lines(text)
        paragraphs: list[str] = []
        for quoted, group in groupby(lines, key=lambda line: line[0]):
            paragraph = "\n".join(self._convert_line(line) for _, line in group)
            paragraphs.append(block_quote(paragraph) if quoted else paragraph)
        return "\n".join(paragraphs).strip()

    def convert_literal(self, text: str | None) -> str:
        """Convert unstyled Slack text to Markdown."""
        lines = self._take_text(text).split("\n")
        return "\n".join(
            write_line(self._parse_spans(line, _LITERAL_TOKEN)) for line in lines
        ).strip()

    def to_plain_text(self, text: str | None) -> str:
        """Return the words of mrkdwn as one line without markup, such as for a name."""
        lines = self._quoted_lines(self._take_text(text).replace("```", " "))
        words = (self._join_text(self._parse_spans(line, _TOKEN)) for _, line in lines)
        return " ".join(" ".join(words).split())

    def convert_rich_text(self, parts: Iterable[SlackPart]) -> str:
        """Convert the elements of a `rich_text` block to Markdown."""
        paragraphs: list[str] = []
        depth = -1
        for part in parts:
            if not self._spend_budget():
                break
            if part.type == "rich_text_list":
                # Markdown cannot skip a level.
                depth = max(0, min(part.indent or 0, depth + 1, MAX_INDENT))
                text = "\n".join(self._list_items(part, depth))
            elif part.type == "rich_text_preformatted":
                code = self._join_text(self._convert_runs(part.elements))
                depth, text = -1, code_block(code, part.language or "")
            else:
                depth, text = -1, self._convert_paragraph(part.elements)
            quoted = part.type == "rich_text_quote" or part.border
            paragraphs.append(block_quote(text) if quoted else text)
        return "\n".join(paragraphs).strip()

    def resolve_mention(self, sign: str, id: str, label: str | None) -> Span:
        """Return the mention of a user (`@`), a channel (`#`) or a user group (`^`)."""
        sign = sign.replace("^", "@")
        return Span(sign + (label or id).removeprefix(sign))

    def resolve_emoji(self, name: str) -> str | None:
        """Return the emoji with a name, or None to leave the name as text."""
        return emoji_for_shortcode(name)

    def span_text(self, span: Span) -> str:
        """Return a span's plain text, for contexts without Markdown."""
        return span.text or span.url or ""

    def _join_text(self, spans: Iterable[Span]) -> str:
        return "".join(map(self.span_text, spans))

    def _take_text(self, text: str | None) -> str:
        text = (text or "")[: max(0, min(self.max_text_length, self._budget))]
        self._budget -= len(text) + _MARK_COST * sum(map(text.count, "*_~\n"))
        return text.replace("\r\n", "\n")

    def _spend_budget(self) -> bool:
        self._budget -= _ELEMENT_COST
        return self._budget > 0

    # mrkdwn

    @staticmethod
    def _quoted_lines(text: str) -> Iterator[tuple[bool, str]]:
        """Yield whether each line is quoted, and the line without its quote mark."""
        rest = False
        for line in _LINE.findall(text + "\n"):
            quote = None if rest else _QUOTE.match(line)
            rest = rest or bool(quote and quote["rest"])
            yield rest or bool(quote), line[quote.end() if quote else 0 : -1]

    def _convert_line(self, line: str) -> str:
        pattern = _TOKEN_OR_MARKDOWN if self.keeps_markdown else _TOKEN
        parts = _FENCED.split(line)
        parts[::2] = [part and write_line(self._parse_spans(part, pattern)) for part in parts[::2]]
        for index in range(1, len(parts), 2):
            code = self._convert_code(parts[index])
            parts[index] = f"```{code}```" if self.keeps_markdown else code_block(code)
        return "".join(parts)

    def _convert_code(self, code: str) -> str:
        """Return code without the links and mentions that Slack has put into it."""

        def words(match: re.Match[str]) -> str:
            return self.span_text(self._parse_angle_brackets(match["target"], match["label"]))

        everyone = self.mentions_everyone
        code = unescape_entities(re.sub(_ANGLED, words, code))
        self.mentions_everyone = everyone
        return code

    def _parse_spans(self, line: str, pattern: re.Pattern[str]) -> list[Span]:
        """Parse one line. A mark opens at the start of a word, and closes at the end of one."""
        spans: list[Span] = []
        opened: dict[str, int] = {}
        position = 0
        for token in pattern.finditer(line):
            start, end, sign = token.start(), token.end(), token[0]
            if start > position:
                spans.append(Span(unescape_entities(line[position:start])))
            position = end
            if sign not in _MARKS:
                spans.append(self._parse_token(token))
                continue
            before, after = line[start - 1 : start] or " ", line[end : end + 1] or " "
            if sign in opened and not before.isspace() and not after.isalnum():
                first, mark = opened.pop(sign), {_MARKS[sign]}
                spans[first] = Span("")
                spans[first:] = [replace(span, marks=span.marks | mark) for span in spans[first:]]
                continue
            if not (before.isalnum() or before == "\\" or after.isspace()):
                opened[sign] = len(spans)
            spans.append(Span(sign))
        return [*spans, Span(unescape_entities(line[position:]))]

    def _parse_token(self, token: re.Match[str]) -> Span:
        match token.lastgroup:
            case "target" | "label":
                return self._parse_angle_brackets(token["target"], token["label"])
            case "code":
                return Span(self._convert_code(token["code"]), "code")
            case "emoji":
                return Span(self.resolve_emoji(token["emoji"]) or token[0])
            case "markdown":
                return Span(token[0].replace("&amp;", "&"), "raw")
            case _:
                return Span(unescape_entities(token[0]))

    def _parse_angle_brackets(self, target: str, label: str | None) -> Span:
        """Return a link, mention or date in angle brackets."""
        target, label = (
            unescape_entities(target),
            label and unescape_entities(label).replace("\n", " "),
        )
        if target in _BROADCASTS:
            self.mentions_everyone = True
            return Span(_BROADCASTS[target], "raw")
        if date := re.match(r"!date\^([0-9]{1,11})[0-9.]*\^([^^]*)", target):
            return _date_span(date[1], date[2])
        if mention := re.fullmatch(r"(?:!subteam)?([@#^])(.+)", target):
            return self.resolve_mention(mention[1], mention[2], label)
        if re.match(r"[A-Za-z][A-Za-z0-9+.-]*://|mailto:|tel:", target):
            return self._labeled_link(label or "", target)
        return Span(label or f"<{target}>")

    def _labeled_link(self, label: str, url: str) -> Span:
        """Return a link. A style that covers its whole label is kept."""
        spans = [
            span for span in self._parse_spans(label.replace("<", "&lt;"), _TOKEN) if span.text
        ]
        if not spans or label in url:
            return _link_span(label, url)
        marks = spans[0].marks.intersection(*(span.marks for span in spans))
        kind = spans[0].kind if len(spans) == 1 else "text"
        return replace(_link_span(self._join_text(spans), url), kind=kind, marks=marks)

    # Rich text

    def _list_items(self, part: SlackPart, depth: int) -> Iterator[str]:
        for number, item in enumerate(part.elements or (), max(part.offset or 0, 0) + 1):
            if not self._spend_budget():
                return
            bullet = f"{number}." if part.style == "ordered" else "-"
            # A line break would end the list.
            runs = (
                replace(s, text=s.text.replace("\n", " "))
                for s in self._convert_runs(item.elements)
            )
            if text := write_line(runs).strip():
                yield f"{'  ' * depth}{bullet} {text}"

    def _convert_paragraph(self, elements: Sequence[SlackElement] | None) -> str:
        lines: list[list[Span]] = [[]]
        for span in self._convert_runs(elements):
            first, *others = span.text.split("\n")
            lines[-1].append(replace(span, text=first))
            lines += ([replace(span, text=text)] for text in others)
        return "\n".join(map(write_line, lines)).removesuffix("\n")

    def _convert_runs(self, elements: Sequence[SlackElement] | None) -> Iterator[Span]:
        for element in elements or ():
            if not self._spend_budget():
                return
            span, style = self._convert_run(element), element.style
            span = replace(
                span, text=self._take_text(span.text), url=self._take_text(span.url) or None
            )
            if isinstance(style, SlackStyle):
                marks = {BOLD: style.bold, ITALIC: style.italic}
                marks |= {STRIKE: style.strike, UNDERLINE: style.underline}
                kind = "code" if style.code and span.kind == "text" else span.kind
                span = replace(span, kind=kind, marks=frozenset(filter(marks.get, marks)))
            yield span

    def _convert_run(self, run: SlackElement) -> Span:
        text = (run.text.text if isinstance(run.text, SlackText) else run.text) or ""
        match run.type:
            case "text" | "raw_text":
                return Span(text)
            case "emoji":
                tone = f"::skin-tone-{run.skin_tone}" if run.skin_tone else ""
                emoji = _from_code_points(run.unicode or "") or self.resolve_emoji(
                    f"{run.name}{tone}"
                )
                return Span(emoji or f":{run.name}:")
            case "user" if run.user_id:
                return self.resolve_mention("@", run.user_id, None)
            case "channel" if run.channel_id:
                return self.resolve_mention("#", run.channel_id, None)
            case "usergroup" if run.usergroup_id:
                return self.resolve_mention("^", run.usergroup_id, None)
            case "broadcast":
                return self._parse_angle_brackets(f"!{run.range}", None)
            case "date":
                return self._parse_angle_brackets(
                    f"!date^{run.timestamp}^{run.format or ''}", run.fallback
                )
            case "color":
                return Span(str(run.value or ""))
            case _ if run.url:
                return _link_span(text.replace("\n", " "), run.url)
            case _:
                self.skipped += not (text or run.fallback)
                return Span(text or run.fallback or "")


def _link_span(label: str, url: str) -> Span:
    """Return a link. A target that the client would not open stays visible as text."""
    scheme, _, rest = url.partition(":")
    scheme = scheme.lower()
    if scheme == "mailto":
        return Span(label or rest, url=f"{scheme}:{rest}")
    if valid_url(f"{scheme}:{rest}".replace(" ", "%20")):
        return Span(label, url=f"{scheme}:{rest}")
    return Span(f"{label} ({url})" if rest.startswith("//") and label not in url else label or url)


def _date_span(seconds: str, template: str) -> Span:
    """Return a date template such as `Due {date} at {time}` with Markdown's timestamps."""
    styles = {"time": "t", "time_secs": "T", "ago": "R", "date_num": "d", "date_slash": "d"}
    parts = re.split(r"\{(\w+)\}", template[:MAX_INPUT_LENGTH])
    if len(parts) == 1:
        return Span(f"<t:{seconds}:f>", "raw")
    spans = (
        Span(f"<t:{seconds}:{styles.get(part, 'D')}>", "raw") if index % 2 else Span(part)
        for index, part in enumerate(parts)
    )
    return Span(write_line(spans), "raw")


def _from_code_points(codes: str) -> str | None:
    if not re.fullmatch(r"[0-9a-fA-F]{2,5}(?:-[0-9a-fA-F]{2,5}){0,15}", codes):
        return None
    return normalize_emoji("".join(chr(int(code, 16)) for code in codes.split("-")))
