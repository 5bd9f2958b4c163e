"""Renders Discord's Markdown as HTML, with the same structure as the web client."""

import re
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from itertools import groupby
from typing import NamedTuple

from hearth.core.i18n.texts import Translations
from hearth.core.text.highlighting import highlight
from hearth.core.text.markdown import DONE_TASK, MarkdownToken, parse_styled
from hearth.core.text.markup import Markup, fill, join, lines, tag
from hearth.core.text.references import PageLink, Reference, parse_link
from hearth.core.text.shortcodes import replace_shortcodes
from hearth.core.text.unicode import normalize, unicode_pattern

FOLDED_LINES = 15
"""A longer code block shows only so many lines at first. The stylesheet has their height."""

BULLET = "• "
"""Starts an unnumbered item in plain text, as in the client's previews."""

_STYLES = {"**": "strong", "*": "em", "_": "em", "__": "u", "~~": "s"}
_BLOCKS = {">": "blockquote", "#": "h2", "##": "h3", "###": "h4", "-#": "small"}

_HEADINGS = "#", "##", "###"

_EMOJI = re.compile(r"(<a?:[A-Za-z0-9_]{1,32}:[0-9]{1,20}>)")
_URL_LIKE = re.compile(
    r"://|\bwww\.|\w\.(?:[a-z]{2,24}/|(?:com|org|net|edu|gov|io|gg|co|tv|de|uk|ru|gift)\b)"
)
_URL_START = re.compile(r"^(?:https?://(?:www\.)?|www\.|mailto:)")


class Fragment(NamedTuple):
    """Rendered Markdown. `text` has no markup and no spoilers. Only list items have a `bullet`."""

    html: str
    text: str
    bullet: str = ""


class HtmlRenderer(NamedTuple):
    """Renders texts that may mention `names`, and refer to the pages in `links`.

    Feeds drop spoilers and highlighting, because they have no CSS. Math stays TeX, because
    typesetting it takes a script.
    """

    texts: Translations
    names: Mapping[int, str]
    origin: str = ""
    drops_spoilers: bool = False
    links: Mapping[str, PageLink] = {}
    in_link: bool = False
    issue_url: str | None = None

    def render(self, source: str, *, inline: bool = False) -> Fragment:
        """Return a text as HTML and as plain text."""
        html, text, _ = self._read(iter(parse_styled(source, inline=inline)))
        return Fragment(html, text.strip())

    def render_emojis(self, source: str) -> Fragment:
        """Render a text in which only emojis are markup."""
        pieces = enumerate(_EMOJI.split(source))
        parts = [self._leaf("emoji" if index % 2 else "text", text) for index, text in pieces]
        return Fragment(join(*(part.html for part in parts)), "".join(part.text for part in parts))

    def cover(self, inner: Fragment) -> Fragment:
        """Hide a fragment behind a spoiler."""
        label = self.texts.notifications.spoiler
        content = tag("span", inner.html)
        spoiler = tag("span.spoiler", content, tabindex=0, title=label, data_nosnippet="")
        return Fragment(join(label) if self.drops_spoilers else spoiler, label)

    def link(self, label: Fragment, url: str) -> Fragment:
        """Link a label, which was rendered with `in_link`, to a URL or to its public page."""
        page = self._find_page(url)
        if page is None:
            return _masked_link(label, url)
        if label.text.strip() in ("", url):
            return self._mention_page(page)
        return Fragment(page_link("a", label.html, self.origin + page.path), label.text)

    def _find_page(self, url: str) -> PageLink | None:
        reference = parse_link(url)
        return reference and self.links.get(reference.key)

    def _mention_page(self, page: PageLink) -> Fragment:
        html = tag("bdi.mention", text := page.name if page.is_file else f"#{page.name}")
        if not self.in_link:
            html = page_link("a", html, self.origin + page.path)
        return Fragment(html, text)

    def _read(self, tokens: Iterator[MarkdownToken]) -> Fragment:
        """Render the tokens up to the next unmatched `close`."""
        parts: list[Fragment] = []
        for kind, text in tokens:
            if kind == "close":
                break
            if kind in ("bullet", "table") or (kind == "open" and text in _BLOCKS):
                _drop_line_break(parts)
            if kind == "bullet":
                sign = text if "." in text else BULLET
                parts.append(Fragment("", f"\n{sign}", text))
            elif kind == "task":
                item = parts.pop()
                parts.append(Fragment(_task_box(text), item.text + text, item.bullet))
            elif kind == "table":
                parts.append(self._table(tokens))
            elif kind == "open" and text == "-":
                item, inner = parts.pop(), self._read(tokens)
                html = join(item.html, inner.html)
                parts.append(Fragment(html, f"{item.text}{inner.text}\n", item.bullet))
            elif kind == "open" and text == "[":
                label = self._replace(in_link=True)._read(tokens)
                url = next(tokens).text
                parts.append(label if self.in_link else self.link(label, url))
            elif kind == "open":
                inside = self._replace(issue_url=None) if text in _HEADINGS else self
                parts.append(self._style(text, inside._read(tokens)))
            elif kind == "language":
                parts.append(self._code_block(next(tokens).text.strip("\n"), language=text))
            elif kind not in ("break", "spoiler", "spoiler_end"):
                parts.append(self._leaf(kind, text))
        if len(parts) == 1 and not parts[0].bullet:
            return parts[0]
        return Fragment(join(*_group_lists(parts)), "".join([part.text for part in parts]))

    def _table(self, tokens: Iterator[MarkdownToken]) -> Fragment:
        """Render the tokens up to the end of a table."""
        rows, cells, texts = list[str](), list[str](), ["\n"]
        for kind, text in tokens:
            if kind == "table_end":
                break
            if kind == "open":
                inner = self._read(tokens)
                alignment = None if text == "start" else text
                cells.append(tag("td" if rows else "th", inner.html, data_align=alignment))
                texts.append(inner.text)
            elif kind == "separator":
                texts.append(text)
            else:
                rows.append(tag("tr", *cells))
                cells.clear()
                texts.append("\n")
        return Fragment(tag("table", *rows, dir="auto", tabindex=0), "".join(texts))

    def _code_block(self, code: str, language: str) -> Fragment:
        html = code if self.drops_spoilers else highlight(code, language)
        block = tag("pre", tag("code", html), dir="ltr", data_language=language or None)
        if code.count("\n") >= FOLDED_LINES and not self.drops_spoilers:
            # The code stays outside of `details`, so that it can be copied and scrolled as one.
            strings = self.texts.archive
            labels = tag("span", strings.show_more), tag("span", strings.show_less)
            block = tag("div.fold", block, tag("details", tag("summary", *labels)))
        return Fragment(block, f"\n{code}\n")

    def _style(self, mark: str, inner: Fragment) -> Fragment:
        if mark in _STYLES:
            return Fragment(tag(_STYLES[mark], inner.html), inner.text)
        if mark in _BLOCKS:
            return Fragment(tag(_BLOCKS[mark], inner.html, dir="auto"), f"\n{inner.text}\n")
        return self.cover(inner)

    def _leaf(self, kind: str, text: str) -> Fragment:
        match kind:
            case "text":
                text = replace_shortcodes(text)
                return Fragment(lines(text), text)
            case "code" | "math":
                return Fragment(tag("code", text, dir="ltr"), text)
            case "issue" if self.issue_url and not self.in_link:
                return Fragment(_link(text, self.issue_url.replace("{number}", text[1:])), text)
            case "issue":
                return Fragment(join(text), text)
            case "url" if page := self._find_page(text):
                return self._mention_page(page)
            case "url":
                return Fragment(join(text) if self.in_link else _link(text, text), text)
            case "channel" if page := self.links.get(Reference(int(text)).key):
                return self._mention_page(page)
            case "time":
                return self._time(text)
            case "emoji":
                _, name, id = text[:-1].split(":")
                url = f"{self.origin}/cdn/emojis/{id}.webp?size=64"
                image = tag("img.emoji", src=url, alt=f":{name}:", height=22, loading="lazy")
                return Fragment(image, f":{name}:")
            case "user" | "role" | "channel":
                name = self.names.get(int(text)) or getattr(self.texts.archive, kind)
                text = f"#{name}" if kind == "channel" else f"@{name}"
            case _:
                pass
        return Fragment(tag("bdi.mention", text), text)

    def _time(self, source: str) -> Fragment:
        """Render a time in UTC. A relative one would go stale in a search engine."""
        seconds, _, style = source.partition(":")
        strings = self.texts.notifications
        try:
            moment = datetime.fromtimestamp(int(seconds), UTC)
        except (OverflowError, OSError, ValueError):
            return Fragment(tag("time", strings.unknown), strings.unknown)
        formats = {"t": strings.time, "d": strings.day}
        text = moment.strftime(formats.get(style.lower(), f"{strings.day}, {strings.time}"))
        return Fragment(tag("time", text, datetime=moment.isoformat()), text)


def _task_box(text: str) -> Markup:
    return tag("span.task", text, data_done="" if text == DONE_TASK else None)


def _drop_line_break(parts: list[Fragment]) -> None:
    """Remove the line break before a block, which starts a line anyway."""
    if parts and not parts[-1].bullet and parts[-1].html.endswith("<br/>"):
        text = parts[-1].text[:-1]
        parts[-1] = Fragment(lines(text), text)


def _group_lists(parts: list[Fragment]) -> Iterator[str]:
    for name, group in groupby(parts, lambda p: p.bullet and ("ol" if "." in p.bullet else "ul")):
        if not name:
            yield from (part.html for part in group)
            continue
        items = [*group]
        # "1." before every item asks for automatic numbers.
        is_automatic = name == "ul" or all(int(item.bullet[:-2]) == 1 for item in items)
        rows = (tag("li", i.html, value=None if is_automatic else i.bullet[:-2]) for i in items)
        yield tag(name, *rows, dir="auto")


def page_link(name: str, label: str, url: str) -> Markup:
    """Link to a page of the archive. One that starts at a reply repeats what crawlers have seen."""
    return tag(name, label, href=url, rel="nofollow" if "?after=" in url else None)


def _link(label: str, url: str) -> Markup:
    # The parser accepts only http, https and mailto.
    return fill('<a href="{}" rel="nofollow ugc noreferrer" dir="auto">{}</a>', url, label)


def _masked_link(label: Fragment, url: str) -> Fragment:
    """Render a link. A label that is blank or poses as another URL is followed by the real one."""
    visible = label.text
    if not visible.isascii():
        visible = unicode_pattern(r"[\p{Default_Ignorable_Code_Point}\u2800]").sub("", visible)
    visible = normalize("NFKC", visible).strip().lower()
    claimed, actual = (_URL_START.sub("", text).rstrip("/") for text in (visible, url.lower()))
    if visible and (claimed in (actual, actual.partition("/")[0]) or not _URL_LIKE.search(visible)):
        return Fragment(_link(label.html, url), label.text)
    return Fragment(join(tag("bdi", label.html), " (", _link(url, url), ")"), label.text)
