"""Reads the form of Slack's incoming webhooks: text, attachments and blocks.

`channel`, `icon_emoji`, `mrkdwn` and `mrkdwn_in` are ignored, and so are inputs in blocks.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import TypeVar

from msgspec import Struct

from hearth.core import display_names
from hearth.core.markdown_writer import link
from hearth.core.models.embeds import Embed, EmbedAuthor, EmbedField, EmbedFooter, EmbedMedia
from hearth.core.models.messages import AllowedMentions
from hearth.core.models.webhooks import NAME_LENGTH, WebhookExecute
from hearth.core.text.shortcodes import with_emoji
from hearth.core.webhooks.fitting import MAX_FIELDS, address, cut, fitted
from hearth.core.webhooks.slack_text import (
    MAX_READ,
    SlackConverter,
    SlackElement,
    SlackPart,
    SlackText,
    plain_text,
)
from hearth.core.wire import timestamp

MAX_CONTENT = 2000
"""Maximum characters of a message."""

MAX_BLOCKS = 50
"""Maximum blocks that are read of a list, as on Slack."""

T = TypeVar("T")

COLORS = {"good": 0x2EB67D, "warning": 0xECB22E, "danger": 0xE01E5A}

_SHOWN_BLOCKS = frozenset(
    ("section", "header", "context", "actions", "divider", "image", "video", "table", "rich_text")
)

_BLANK = "\u200b"
"""Stands for the name or the value of a field that has only the other."""


class SlackCell(Struct, kw_only=True):
    """A cell of a table, with plain or rich text."""

    text: str | int | float | None = None
    elements: list[SlackPart] | None = None


class SlackBlock(Struct, kw_only=True):
    """A block of a message or of an attachment."""

    type: str | None = None
    text: str | SlackText | None = None
    fields: list[SlackText] | None = None
    elements: list[SlackPart] | None = None
    accessory: SlackElement | None = None
    image_url: str | None = None
    alt_text: str | None = None
    title: str | SlackText | None = None
    title_url: str | None = None
    video_url: str | None = None
    rows: list[list[SlackCell | None]] | None = None


class SlackField(Struct, kw_only=True):
    """A field of an attachment. Discord's description calls its parts `name` and `inline`."""

    title: str | None = None
    name: str | None = None
    value: str | int | float | bool | None = None
    short: bool | None = None
    inline: bool | None = None


class SlackAction(Struct, kw_only=True):
    """A button of an attachment."""

    text: str | SlackText | None = None
    url: str | None = None


class SlackAttachment(Struct, kw_only=True):
    """An attachment, which becomes an embed."""

    fallback: str | None = None
    pretext: str | None = None
    color: str | None = None
    title: str | None = None
    title_link: str | None = None
    text: str | None = None
    author_name: str | None = None
    author_link: str | None = None
    author_icon: str | None = None
    fields: list[SlackField] | None = None
    blocks: list[SlackBlock] | None = None
    image_url: str | None = None
    actions: list[SlackAction] | None = None
    thumb_url: str | None = None
    footer: str | None = None
    footer_icon: str | None = None
    ts: float | str | None = None


class SlackMessage(Struct, kw_only=True):
    """Body of execute_slack_compatible_webhook. With `blocks`, `text` is only their stand-in."""

    text: str | None = None
    username: str | None = None
    icon_url: str | None = None
    attachments: list[SlackAttachment] | None = None
    blocks: list[SlackBlock] | None = None


def from_slack(sent: SlackMessage) -> WebhookExecute:
    """Return the message that a sender for Slack means."""
    attachments = (sent.attachments or [])[:MAX_BLOCKS]
    reader = SlackReader()
    texts = [reader.blocks(sent.blocks) or reader.markdown(sent.text)]
    texts += [reader.markdown(each.pretext) for each in attachments]
    # Only Slack's own marks ask for everybody, and only outside of attachments.
    mentions = AllowedMentions(parse=["users", "everyone"] if reader.everyone else ["users"])
    name = cut(display_names.clean((sent.username or "")[:MAX_READ]), NAME_LENGTH)
    return WebhookExecute(
        content=cut("\n".join(filter(None, texts)), MAX_CONTENT),
        embeds=fitted(embed_of(reader, each) for each in attachments),
        allowed_mentions=mentions,
        username=None if display_names.fault(name, 0, NAME_LENGTH) else name,
        avatar_url=address(sent.icon_url),
    )


def embed_of(reader: "SlackReader", sent: SlackAttachment) -> Embed:
    """Return an attachment as an embed, which can exceed the limits."""
    description = "\n".join(filter(None, (reader.markdown(sent.text), reader.blocks(sent.blocks))))
    if not (description or sent.title or sent.fields or sent.pretext):
        description = reader.markdown(sent.fallback)
    actions = (sent.actions or [])[:MAX_BLOCKS]
    if links := " · ".join(filter(None, (reader.link(each.text, each.url) for each in actions))):
        description = f"{description}\n{links}".strip()
    fields = [
        EmbedField(
            name=reader.label(each.title or each.name).strip() or _BLANK,
            value=reader.markdown("" if each.value is None else str(each.value)) or _BLANK,
            inline=each.short or each.inline,
        )
        for each in (sent.fields or [])[:MAX_FIELDS]
    ]
    author = reader.label(sent.author_name)
    return Embed(
        title=reader.label(sent.title),
        url=sent.title_link,
        description=description,
        color=_color(sent.color or ""),
        timestamp=_time(sent.ts),
        author=EmbedAuthor(name=author, url=sent.author_link, icon_url=sent.author_icon),
        footer=EmbedFooter(text=reader.label(sent.footer), icon_url=sent.footer_icon),
        image=EmbedMedia(url=sent.image_url),
        thumbnail=EmbedMedia(url=sent.thumb_url),
        fields=fields,
    )


def _color(text: str) -> int | None:
    found = re.fullmatch(r"#?((?:[0-9a-fA-F]{3}){1,2})", text)
    if found is None:
        return COLORS.get(text)
    return int(found[1] if len(found[1]) == 6 else "".join(digit * 2 for digit in found[1]), 16)


def _time(seconds: float | str | None) -> str | None:
    try:
        whole = int(float(seconds or 0))
    except (ValueError, OverflowError):
        return None
    return timestamp(whole * 1000) if 0 < whole < 1 << 35 else None


class SlackReader(SlackConverter):
    """Converts the blocks of one message to Markdown."""

    def __init__(self) -> None:
        super().__init__()
        self._label_budget = 3 * self.max_text
        """Separate from the budget of texts, so that a long text leaves room for its title."""

    def blocks(self, blocks: Sequence[SlackBlock] | None) -> str:
        """Return the texts and links of blocks, each block on a line of its own."""
        lines = (line for block in self._affordable(blocks) for line in self._lines(block))
        return "\n".join(filter(None, lines))

    def _affordable(self, items: Sequence[T] | None) -> Iterator[T]:
        """Yield the first items of a list while the budget lasts. Empty items cost work too."""
        return takewhile(lambda _: self._spend(), (items or ())[:MAX_BLOCKS])

    def _lines(self, block: SlackBlock) -> Iterator[str]:
        if block.type == "markdown" and isinstance(block.text, str):
            yield self._take(block.text)
            return
        self.skipped += block.type not in _SHOWN_BLOCKS
        yield from map(self._row, takewhile(lambda _: self._spend(), block.rows or ()))
        yield self.link(block.title, block.title_url or block.video_url)
        text, elements = self._text(block.text), self._affordable(block.elements)
        yield f"### {text}" if block.type == "header" and text else text
        yield from map(self._text, self._affordable(block.fields))
        if block.type == "rich_text":
            yield self.rich_text(block.elements or ())
        elif line := " · ".join(filter(None, map(self._element, elements))):
            yield f"-# {line}" if block.type == "context" else line
        if block.accessory is not None:
            yield self._element(block.accessory)
        if block.image_url and address(block.image_url) and self._take(block.image_url):
            yield link(self._take(block.alt_text), block.image_url)

    def label(self, text: str | None) -> str:
        """Return a text for a place without Markdown, such as a title."""
        text = (text or "")[: min(MAX_READ, self._label_budget)]
        self._label_budget -= len(text)
        return with_emoji(plain_text(text))

    def link(self, label: str | SlackText | None, url: str | None) -> str:
        """Return a link, or nothing without a valid URL."""
        if not (url and self._spend() and address(url) and self._take(url)):
            return ""
        return link(self.plain(label.text if isinstance(label, SlackText) else label), url)

    def _row(self, cells: Sequence[SlackCell | None]) -> str:
        """Return a table row as one line, because Markdown in messages has no tables."""
        texts = (
            self.rich_text(cell.elements or ())
            or self.literal("" if cell.text is None else str(cell.text))
            for cell in self._affordable(cells)
            if cell is not None
        )
        return " | ".join(texts).replace("\n", " ")

    def _element(self, element: SlackElement) -> str:
        """Return a text, or a button that is a link. Nothing would answer other buttons."""
        if linked := self.link(element.text, element.url):
            return linked
        text = element.text
        return self._text(SlackText(type=element.type, text=text)) if isinstance(text, str) else ""

    def _text(self, text: str | SlackText | None) -> str:
        if not isinstance(text, SlackText):
            return self.markdown(text)
        return self.literal(text.text) if text.type == "plain_text" else self.markdown(text.text)
