"""Converts Slack incoming webhook payloads: text, attachments and blocks.

`channel`, `icon_emoji`, `mrkdwn`, `mrkdwn_in` and input blocks are ignored.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import TypeVar

from msgspec import Struct

from hearth.core.guilds import display_names
from hearth.core.messages.embeds import Embed, EmbedAuthor, EmbedField, EmbedFooter, EmbedMedia
from hearth.core.messages.models import AllowedMentions
from hearth.core.serialization import timestamp
from hearth.core.text.markdown_writer import link
from hearth.core.text.shortcodes import replace_shortcodes
from hearth.core.webhooks.models import MAX_NAME_LENGTH, WebhookExecute
from hearth.core.webhooks.slack_text import (
    MAX_INPUT_LENGTH,
    SlackConverter,
    SlackElement,
    SlackPart,
    SlackText,
    strip_links,
)
from hearth.core.webhooks.truncation import MAX_FIELDS, shorten, truncate_embeds, valid_url

MAX_CONTENT_LENGTH = 2000

MAX_BLOCKS = 50
"""Maximum number of blocks read from a list, as on Slack."""

T = TypeVar("T")

COLORS = {"good": 0x2EB67D, "warning": 0xECB22E, "danger": 0xE01E5A}

_SUPPORTED_BLOCKS = frozenset(
    ("section", "header", "context", "actions", "divider", "image", "video", "table", "rich_text")
)

_BLANK = "\u200b"
"""Placeholder for an empty field name or value."""


class SlackCell(Struct, kw_only=True):
    """A table's cell, with plain or rich text."""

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
    """An attachment's field. Discord's description calls its parts `name` and `inline`."""

    title: str | None = None
    name: str | None = None
    value: str | int | float | bool | None = None
    short: bool | None = None
    inline: bool | None = None


class SlackAction(Struct, kw_only=True):
    """An attachment's button."""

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
    """Body of execute_slack_compatible_webhook. With `blocks`, `text` is only a fallback."""

    text: str | None = None
    username: str | None = None
    icon_url: str | None = None
    attachments: list[SlackAttachment] | None = None
    blocks: list[SlackBlock] | None = None


def from_slack(payload: SlackMessage) -> WebhookExecute:
    """Convert a Slack payload to a webhook message."""
    attachments = (payload.attachments or [])[:MAX_BLOCKS]
    converter = SlackBlockConverter()
    texts = [converter.convert_blocks(payload.blocks) or converter.convert_mrkdwn(payload.text)]
    texts += [converter.convert_mrkdwn(attachment.pretext) for attachment in attachments]
    # Only Slack's own broadcast syntax mentions everyone, and only outside attachments.
    mentions = AllowedMentions(
        parse=["users", "everyone"] if converter.mentions_everyone else ["users"]
    )
    name = shorten(
        display_names.clean_name((payload.username or "")[:MAX_INPUT_LENGTH]), MAX_NAME_LENGTH
    )
    return WebhookExecute(
        content=shorten("\n".join(filter(None, texts)), MAX_CONTENT_LENGTH),
        embeds=truncate_embeds(
            attachment_to_embed(converter, attachment) for attachment in attachments
        ),
        allowed_mentions=mentions,
        username=None if display_names.name_problem(name, 0, MAX_NAME_LENGTH) else name,
        avatar_url=valid_url(payload.icon_url),
    )


def attachment_to_embed(converter: "SlackBlockConverter", payload: SlackAttachment) -> Embed:
    """Return an attachment as an embed, which can exceed the limits."""
    description = "\n".join(
        filter(
            None, (converter.convert_mrkdwn(payload.text), converter.convert_blocks(payload.blocks))
        )
    )
    if not (description or payload.title or payload.fields or payload.pretext):
        description = converter.convert_mrkdwn(payload.fallback)
    actions = (payload.actions or [])[:MAX_BLOCKS]
    if links := " · ".join(
        filter(None, (converter.convert_link(action.text, action.url) for action in actions))
    ):
        description = f"{description}\n{links}".strip()
    fields = [
        EmbedField(
            name=converter.convert_label(field.title or field.name).strip() or _BLANK,
            value=converter.convert_mrkdwn("" if field.value is None else str(field.value))
            or _BLANK,
            inline=field.short or field.inline,
        )
        for field in (payload.fields or [])[:MAX_FIELDS]
    ]
    author = converter.convert_label(payload.author_name)
    return Embed(
        title=converter.convert_label(payload.title),
        url=payload.title_link,
        description=description,
        color=_parse_color(payload.color or ""),
        timestamp=_parse_timestamp(payload.ts),
        author=EmbedAuthor(name=author, url=payload.author_link, icon_url=payload.author_icon),
        footer=EmbedFooter(
            text=converter.convert_label(payload.footer), icon_url=payload.footer_icon
        ),
        image=EmbedMedia(url=payload.image_url),
        thumbnail=EmbedMedia(url=payload.thumb_url),
        fields=fields,
    )


def _parse_color(text: str) -> int | None:
    match = re.fullmatch(r"#?((?:[0-9a-fA-F]{3}){1,2})", text)
    if match is None:
        return COLORS.get(text)
    return int(match[1] if len(match[1]) == 6 else "".join(digit * 2 for digit in match[1]), 16)


def _parse_timestamp(seconds: float | str | None) -> str | None:
    try:
        epoch_s = int(float(seconds or 0))
    except (ValueError, OverflowError):
        return None
    return timestamp(epoch_s * 1000) if 0 < epoch_s < 1 << 35 else None


class SlackBlockConverter(SlackConverter):
    """Converts the blocks of one message to Markdown."""

    def __init__(self) -> None:
        super().__init__()
        self._label_budget = 3 * self.max_text_length
        """Separate from the budget of texts, so that a long text leaves room for its title."""

    def convert_blocks(self, blocks: Sequence[SlackBlock] | None) -> str:
        """Return the texts and links of blocks, each block on a line of its own."""
        lines = (line for block in self._within_budget(blocks) for line in self._block_lines(block))
        return "\n".join(filter(None, lines))

    def _within_budget(self, items: Sequence[T] | None) -> Iterator[T]:
        """Yield the first items of a list while the budget lasts. Empty items cost work too."""
        return takewhile(lambda _: self._spend_budget(), (items or ())[:MAX_BLOCKS])

    def _block_lines(self, block: SlackBlock) -> Iterator[str]:
        if block.type == "markdown" and isinstance(block.text, str):
            yield self._take_text(block.text)
            return
        self.skipped += block.type not in _SUPPORTED_BLOCKS
        yield from map(
            self._convert_row, takewhile(lambda _: self._spend_budget(), block.rows or ())
        )
        yield self.convert_link(block.title, block.title_url or block.video_url)
        text, elements = self._convert_text(block.text), self._within_budget(block.elements)
        yield f"### {text}" if block.type == "header" and text else text
        yield from map(self._convert_text, self._within_budget(block.fields))
        if block.type == "rich_text":
            yield self.convert_rich_text(block.elements or ())
        elif line := " · ".join(filter(None, map(self._convert_element, elements))):
            yield f"-# {line}" if block.type == "context" else line
        if block.accessory is not None:
            yield self._convert_element(block.accessory)
        if block.image_url and valid_url(block.image_url) and self._take_text(block.image_url):
            yield link(self._take_text(block.alt_text), block.image_url)

    def convert_label(self, text: str | None) -> str:
        """Convert text for a field without Markdown, such as a title."""
        text = (text or "")[: min(MAX_INPUT_LENGTH, self._label_budget)]
        self._label_budget -= len(text)
        return replace_shortcodes(strip_links(text))

    def convert_link(self, label: str | SlackText | None, url: str | None) -> str:
        """Return a link, or nothing without a valid URL."""
        if not (url and self._spend_budget() and valid_url(url) and self._take_text(url)):
            return ""
        return link(self.to_plain_text(label.text if isinstance(label, SlackText) else label), url)

    def _convert_row(self, cells: Sequence[SlackCell | None]) -> str:
        """Return a table row as one line, because Markdown in messages has no tables."""
        texts = (
            self.convert_rich_text(cell.elements or ())
            or self.convert_literal("" if cell.text is None else str(cell.text))
            for cell in self._within_budget(cells)
            if cell is not None
        )
        return " | ".join(texts).replace("\n", " ")

    def _convert_element(self, element: SlackElement) -> str:
        """Convert a text element or link button. Other buttons would have no handler."""
        if linked := self.convert_link(element.text, element.url):
            return linked
        text = element.text
        return (
            self._convert_text(SlackText(type=element.type, text=text))
            if isinstance(text, str)
            else ""
        )

    def _convert_text(self, text: str | SlackText | None) -> str:
        if not isinstance(text, SlackText):
            return self.convert_mrkdwn(text)
        return (
            self.convert_literal(text.text)
            if text.type == "plain_text"
            else self.convert_mrkdwn(text.text)
        )
