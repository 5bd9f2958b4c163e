"""Fits texts and addresses from other services into the limits of a message.

These senders do not know the limits and do not try again, so a shortened message beats a refusal.
"""

from collections.abc import Iterable

from hearth.core.models.embeds import (
    MAX_AUTHOR,
    MAX_DESCRIPTION,
    MAX_EMBED_CHARACTERS,
    MAX_EMBEDS,
    MAX_FIELD_NAME,
    MAX_FIELD_VALUE,
    MAX_FOOTER,
    MAX_TITLE,
    WEB,
    Embed,
    EmbedAuthor,
    EmbedField,
    EmbedFooter,
    EmbedMedia,
    url_problem,
)
from hearth.core.text.unicode import ellipsize

MAX_URL = 2048
"""Maximum characters of an address."""

MAX_FIELDS = 25
"""Maximum fields of an embed."""


def cut(text: str | None, most: int) -> str:
    """Return a text without outer white space; a longer one than `most` ends with an ellipsis."""
    return ellipsize((text or "").strip(), most)


def address(url: str | None) -> str | None:
    """Return `url` if a message can link to it."""
    return url if url and len(url) <= MAX_URL and not url_problem(url, WEB) else None


def fitted(embeds: Iterable[Embed]) -> list[Embed]:
    """Return embeds within all limits, without invalid addresses and without empty embeds."""
    room = _Room()
    found: list[Embed] = []
    for embed in embeds:
        each = room.fit(embed)
        shown = (each.title, each.description, each.author, each.footer, each.fields)
        if any(shown) or each.image or each.thumbnail:
            found.append(each)
        if len(found) == MAX_EMBEDS:
            break
    return found


class _Room:
    """The characters that the embeds of one message have left."""

    def __init__(self) -> None:
        self._left = MAX_EMBED_CHARACTERS

    def fit(self, embed: Embed) -> Embed:
        """Return what fits of an embed."""
        made = Embed(url=address(embed.url), color=embed.color, timestamp=embed.timestamp)
        made.title = self._text(embed.title, MAX_TITLE)
        author, footer = embed.author, embed.footer
        if author and (name := self._text(author.name, MAX_AUTHOR)):
            icon = address(author.icon_url)
            made.author = EmbedAuthor(name=name, url=address(author.url), icon_url=icon)
        made.description = self._text(embed.description, MAX_DESCRIPTION)
        made.fields = []
        for field in (embed.fields or [])[:MAX_FIELDS]:
            name = self._text(field.name, MAX_FIELD_NAME)
            if name and (value := self._text(field.value, MAX_FIELD_VALUE)):
                made.fields.append(EmbedField(name=name, value=value, inline=field.inline))
        if footer and (text := self._text(footer.text, MAX_FOOTER)):
            made.footer = EmbedFooter(text=text, icon_url=address(footer.icon_url))
        made.image, made.thumbnail = _media(embed.image), _media(embed.thumbnail)
        return made

    def _text(self, text: str | None, most: int) -> str | None:
        text = cut(text, min(most, self._left))
        self._left -= len(text)
        return text or None


def _media(media: EmbedMedia | None) -> EmbedMedia | None:
    return media if media and address(media.url) else None
