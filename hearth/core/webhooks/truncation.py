"""Truncates content from other services to fit message limits.

These senders neither know the limits nor retry, so a shortened message is better than an error.
"""

from collections.abc import Iterable

from hearth.core.messages.embeds import (
    LINK_SCHEMES,
    MAX_AUTHOR_LENGTH,
    MAX_DESCRIPTION_LENGTH,
    MAX_EMBED_CHARACTERS,
    MAX_EMBEDS,
    MAX_FIELD_NAME_LENGTH,
    MAX_FIELD_VALUE_LENGTH,
    MAX_FOOTER_LENGTH,
    MAX_TITLE_LENGTH,
    Embed,
    EmbedAuthor,
    EmbedField,
    EmbedFooter,
    EmbedMedia,
    url_problem,
)
from hearth.core.text.unicode import ellipsize

MAX_URL_LENGTH = 2048

MAX_FIELDS = 25


def shorten(text: str | None, limit: int) -> str:
    """Strip whitespace, and truncate to `limit` with an ellipsis."""
    return ellipsize((text or "").strip(), limit)


def valid_url(url: str | None) -> str | None:
    """Return `url` if a message can link to it."""
    return (
        url if url and len(url) <= MAX_URL_LENGTH and not url_problem(url, LINK_SCHEMES) else None
    )


def truncate_embeds(embeds: Iterable[Embed]) -> list[Embed]:
    """Return embeds within all limits, without invalid URLs and without empty embeds."""
    budget = _EmbedBudget()
    results: list[Embed] = []
    for embed in embeds:
        truncated = budget.truncate(embed)
        texts = (
            truncated.title,
            truncated.description,
            truncated.author,
            truncated.footer,
            truncated.fields,
        )
        if any(texts) or truncated.image or truncated.thumbnail:
            results.append(truncated)
        if len(results) == MAX_EMBEDS:
            break
    return results


class _EmbedBudget:
    """The remaining character budget for one message's embeds."""

    def __init__(self) -> None:
        self._remaining = MAX_EMBED_CHARACTERS

    def truncate(self, embed: Embed) -> Embed:
        """Truncate an embed to the remaining budget."""
        result = Embed(url=valid_url(embed.url), color=embed.color, timestamp=embed.timestamp)
        result.title = self._take_text(embed.title, MAX_TITLE_LENGTH)
        author, footer = embed.author, embed.footer
        if author and (name := self._take_text(author.name, MAX_AUTHOR_LENGTH)):
            icon = valid_url(author.icon_url)
            result.author = EmbedAuthor(name=name, url=valid_url(author.url), icon_url=icon)
        result.description = self._take_text(embed.description, MAX_DESCRIPTION_LENGTH)
        result.fields = []
        for field in (embed.fields or [])[:MAX_FIELDS]:
            name = self._take_text(field.name, MAX_FIELD_NAME_LENGTH)
            if name and (value := self._take_text(field.value, MAX_FIELD_VALUE_LENGTH)):
                result.fields.append(EmbedField(name=name, value=value, inline=field.inline))
        if footer and (text := self._take_text(footer.text, MAX_FOOTER_LENGTH)):
            result.footer = EmbedFooter(text=text, icon_url=valid_url(footer.icon_url))
        result.image, result.thumbnail = _valid_media(embed.image), _valid_media(embed.thumbnail)
        return result

    def _take_text(self, text: str | None, limit: int) -> str | None:
        text = shorten(text, min(limit, self._remaining))
        self._remaining -= len(text)
        return text or None


def _valid_media(media: EmbedMedia | None) -> EmbedMedia | None:
    return media if media and valid_url(media.url) else None
