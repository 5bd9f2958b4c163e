"""Renders one public message: as HTML, as structured data and as a feed entry."""

import re
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from functools import lru_cache
from itertools import groupby
from typing import Any

from hearth.core.community.archive.parts import SPOILER_PREFIX, file_path
from hearth.core.community.archive.views import ArchiveMessage, ArchivePart
from hearth.core.i18n.texts import Translations
from hearth.core.messages.embeds import LINK_SCHEMES, url_problem
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.files.images import IMAGE_MIME_TYPES
from hearth.core.messages.limits import MAX_MESSAGE_LENGTH
from hearth.core.text.markdown_html import BULLET, Fragment, HtmlRenderer, page_link
from hearth.core.text.markup import Markup, fill, join, lines, tag
from hearth.core.text.unicode import ellipsize, single_line

TITLE_LENGTH = 100
SUMMARY_LENGTH = 200
PREVIEW_HEIGHT = 420

MAX_TEXT_BYTES = 128 * 1024
"""A message whose markup expands beyond this is shown as plain text."""

_POLL_KINDS = "question", "answer"

_BOT_SOURCE_TYPE = "https://schema.org/AlgorithmicMediaDigitalSource"

_SENTENCE = re.compile(r".{15,}?(?:[.!?]\s|[\u3002\uff01\uff1f])")
"""The minimum length skips greetings."""


def iso_time(at_ms: int) -> str:
    """Format a time for machines."""
    return datetime.fromtimestamp(at_ms // 1000, UTC).isoformat()


@lru_cache(256)
def _format_day(day: int, pattern: str) -> str:
    return datetime.fromtimestamp(day * 86_400, UTC).strftime(pattern)


@lru_cache(512)
def avatar(name: str, hue: int, *, is_guild: bool = False) -> Markup:
    """Return an initial on a color. As in the client, a guild also gets that of its last word."""
    words = (next(filter(str.isalnum, word), "") for word in re.split(r"[\s_.-]+", name))
    first, *others = [*filter(None, words)] or [name[:1]]
    initials = first + others[-1] if is_guild and others else first
    template = '<span class="avatar" data-hue="{}" aria-hidden="true">{}</span>'
    return fill(template, hue, initials.upper())


def _shorten(text: str, length: int) -> str:
    return ellipsize(single_line(text[: 2 * length]), length)


def _is_image(file: Attachment) -> bool:
    return file.content_type in IMAGE_MIME_TYPES.values()


def _is_spoiler(file: Attachment) -> bool:
    return file.filename.startswith(SPOILER_PREFIX)


def render_parts(renderer: HtmlRenderer, parts: Sequence[ArchivePart]) -> Fragment:
    """Render texts as consecutive blocks, each with its own markup."""
    blocks, texts = list[str](), list[str]()
    for (embed, is_poll), group in groupby(parts, lambda p: (p.embed, p.kind in _POLL_KINDS)):
        html, group_texts = _render_group(renderer, group)
        if is_poll:
            html = tag("div.poll", tag("small", renderer.texts.archive.poll), html)
        blocks.append(tag("div.embed", html) if embed else html)
        texts += group_texts
    html, text = join(*blocks), "\n".join(texts)
    if len(html.encode()) > MAX_TEXT_BYTES:
        text = ellipsize(text, MAX_MESSAGE_LENGTH)
        html = lines(text)
    return Fragment(html, text)


def _render_group(renderer: HtmlRenderer, parts: Iterable[ArchivePart]) -> tuple[Markup, list[str]]:
    blocks, texts = list[str](), list[str]()
    for is_answer, group in groupby(parts, lambda part: part.kind == "answer"):
        rendered = [_render_part(renderer, part) for part in group if part.text]
        html = [tag("li" if is_answer else "div", item.html) for item in rendered]
        blocks += [tag("ul", *html)] if is_answer else html
        texts += [BULLET + item.text if is_answer else item.text for item in rendered]
    return join(*blocks), texts


def _render_part(renderer: HtmlRenderer, part: ArchivePart) -> Fragment:
    match part.kind:
        case "markdown" | "title":
            inner = renderer._replace(in_link=bool(part.url), issue_url=part.issue_url)
            result = inner.render(part.text, inline=part.kind == "title")
        case "question" | "answer":
            result = renderer.render_emojis(part.text)
        case "plain":
            result = Fragment(lines(part.text), part.text)
    if part.url and not url_problem(part.url, LINK_SCHEMES):
        result = renderer.link(result, part.url)
    if part.kind in ("title", "question"):
        result = Fragment(tag("strong", result.html), result.text)
    return renderer.cover(result) if part.is_spoiler else result


class MessageView:
    """A message of the post at `path`.

    Pages use relative URLs, so that they work under each of the server's names.
    """

    def __init__(
        self, message: ArchiveMessage, texts: Translations, origin: str, path: str, *, in_feed: bool
    ) -> None:
        self._message, self._texts, self._origin, self.path = message, texts, origin, path
        self._in_feed, self._base = in_feed, origin if in_feed else ""
        renderer = HtmlRenderer(texts, message.names, self._base, in_feed, message.links)
        parts = [ArchivePart("markdown", message.text, issue_url=message.issue_url), *message.parts]
        self._content = render_parts(renderer, parts)
        self._sent_at = iso_time(message.sent_at_ms)
        # A cursor leads to a reply wherever the pages before it end.
        is_first = path.endswith(f"/{message.id}")
        self.permalink = path if is_first else f"{path}?after={message.id - 1}#m{message.id}"
        self.previews = [
            f"{self._file_path(file)}?preview"
            for file in message.files
            if _is_image(file) and not _is_spoiler(file)
        ]
        self.images = [origin + path for path in self.previews]

    def title_and_summary(self, title: str, fallback: str) -> tuple[str, str]:
        """Describe a post. Without a `title`, its first line or first file provides one."""
        text = self._content.text
        if not title:
            role = re.escape(self._texts.archive.role)
            text = re.sub(rf"^(?:@(?:everyone|here|{role})\b[,:]?|:\w+:|\s)+", "", text)
            line = text.partition("\n")[0]
            if len(line) > TITLE_LENGTH and (sentence := _SENTENCE.match(line, 0, TITLE_LENGTH)):
                line = sentence[0]
            if len(line) <= TITLE_LENGTH:
                text = text.removeprefix(line)
            files = (file for file in self._message.files if not _is_spoiler(file))
            labels = (file.description or file.title or file.filename for file in files)
            title = _shorten(line or next(labels, ""), TITLE_LENGTH) or fallback
        return title, _shorten(text, SUMMARY_LENGTH)

    def excerpt(self, query: str) -> Markup:
        """Return the text around the first word of a search, with its words marked."""
        text = single_line(self._content.text)
        words = re.compile(
            "({})".format("|".join(re.findall(r"\w+", query)) or "$^"), re.IGNORECASE
        )
        found = words.search(text)
        if found and found.end() > SUMMARY_LENGTH // 2:
            text = "…" + text[max(0, found.start() - SUMMARY_LENGTH // 4) :]
        pieces = words.split(_shorten(text, SUMMARY_LENGTH))
        return join(*(tag("mark", piece) if n % 2 else piece for n, piece in enumerate(pieces)))

    def byline(self, href: str) -> Markup:
        """Return the author and the date."""
        message, strings = self._message, self._texts.archive
        day = _format_day(message.sent_at_ms // 86_400_000, self._texts.notifications.day)
        edited = tag("span", strings.edited) if message.edited_at_ms else ""
        if message.editor is not None:
            edited = tag("span.tag", strings.shared_page.format(name=message.editor))
        return fill(
            '<div class="byline">{}<bdi class="author">{}</bdi>{}{}{}</div>',
            avatar(message.author, message.hue),
            message.author,
            tag("span.tag", strings.bot) if message.is_bot else "",
            page_link("a", fill('<time datetime="{}">{}</time>', self._sent_at, day), href),
            edited,
        )

    def article(self, authors: Mapping[int, str]) -> Markup:
        """Return the whole message. `authors` has the names for the page's message IDs."""
        message, strings, source = self._message, self._texts.archive, self._message.source
        note = ""
        if message.reply_to and message.reply_to in authors:
            label = strings.reply_to.format(name=authors[message.reply_to])
            note = tag("a.reply", label, href=f"#m{message.reply_to}")
        elif source and message.is_forward:
            note = page_link("a.reply", strings.forwarded.format(name=source.name), source.path)
        elif source:
            note = page_link("a.reply", strings.reply_to.format(name=source.author), source.path)
        byline = self.byline(self.permalink)
        return fill('<article id="m{}">{}{}{}</article>', message.id, byline, note, self._body())

    def structured_data(self, type: str) -> dict[str, Any]:
        """Return the message in schema.org's vocabulary, without empty properties."""
        message = self._message
        data = {
            "@type": type,
            "url": self._origin + self.permalink,
            "author": {"@type": "Person", "name": message.author},
            "digitalSourceType": message.is_bot and _BOT_SOURCE_TYPE,
            "datePublished": self._sent_at,
            "dateModified": message.edited_at_ms and iso_time(message.edited_at_ms),
            "text": self._content.text,
            "image": self.images,
        }
        return {key: value for key, value in data.items() if value}

    def feed_entry(self, title: str, tags: list[str], summary: str | None) -> Markup:
        """Return an Atom entry, with the content unless there is a `summary`.

        The content is escaped twice: as HTML, and then as XML.
        """
        message, url = self._message, self._origin + self.path
        return tag(
            "entry",
            tag("id", url),
            tag("link", href=url),
            tag("title", title),
            tag("author", tag("name", message.author)),
            tag("published", self._sent_at),
            tag("updated", iso_time(message.edited_at_ms or message.sent_at_ms)),
            *(tag("category", term=name) for name in tags),
            tag("content", str(self._body()), type="html")
            if summary is None
            else tag("summary", summary),
        )

    def _body(self) -> Markup:
        text = fill('<div class="text" dir="auto">{}</div>', self._content.html)
        files = self._message.files
        return join(text, tag("div.files", *map(self._file, files))) if files else text

    def _file_path(self, file: Attachment) -> str:
        return file_path(self.path, self._message.id, file)

    def _file(self, file: Attachment) -> Markup:
        url, name = self._base + self._file_path(file), file.title or file.filename
        name = name.removeprefix(SPOILER_PREFIX)
        kind = (file.content_type or "").partition("/")[0]
        size = f"{file.size / 1e6:.1f} MB" if file.size >= 1e6 else f"{-(-file.size // 1000)} kB"
        html = tag("a.file", tag("bdi", name), " ", tag("span", size), href=url, rel="nofollow ugc")
        if _is_image(file):
            scale = min(1, PREVIEW_HEIGHT / (file.height or 1))
            width, height = (n and max(1, round(n * scale)) for n in (file.width, file.height))
            source, alt = f"{url}?preview", file.description or name
            image = tag("img", src=source, alt=alt, width=width, height=height, loading="lazy")
            html = tag("a", image, href=url)
        elif kind in ("audio", "video"):
            html = tag("div", tag(kind, src=url, controls="", preload="none"), html)
        elif excerpt := self._message.excerpts.get(file.id):
            html = tag("div", tag("pre", tag("code", excerpt), dir="ltr", tabindex="0"), html)
        if not _is_spoiler(file):
            return html
        label = self._texts.notifications.spoiler
        if self._in_feed:
            return tag("a", label, href=url)
        return tag("details", tag("summary.file", label), html, data_nosnippet="")
