"""Turns a feed's entry into a message in which the entry's text stays text."""

import re

from hearth.core.guilds.display_names import name_problem
from hearth.core.messages.embeds import Embed, EmbedMedia
from hearth.core.messages.models import AllowedMentions, MessageCreateForm
from hearth.core.serialization import timestamp
from hearth.core.text.markdown_writer import ZERO_WIDTH_SPACE, escape
from hearth.core.webhooks.feeds.models import FeedEntry
from hearth.core.webhooks.truncation import shorten, truncate_embeds


def entry_message(entry: FeedEntry, role_id: int | None, *, with_image: bool) -> MessageCreateForm:
    """Return the message for an entry. It mentions nobody but the role."""
    embed = Embed(
        title=_as_text(entry.title or entry.url.partition("://")[2]),
        description=_as_text(entry.summary),
        url=entry.url,
        timestamp=timestamp(entry.published_ms) if entry.published_ms else None,
        image=EmbedMedia(url=entry.image_url) if with_image else None,
    )
    # A notification shows only the content, if there is any.
    content = f"<@&{role_id}> {_as_text(entry.title)}" if role_id else ""
    return MessageCreateForm(
        content=content,
        embeds=truncate_embeds([embed]),
        allowed_mentions=AllowedMentions(roles=[role_id] if role_id else []),
    )


def to_name(text: str, max_length: int) -> str | None:
    """Return a title as the name of a webhook or post, or None if it can't be one."""
    name = shorten(text, max_length)
    return None if name_problem(name, 1, max_length) else name


def _as_text(text: str) -> str:
    return escape(re.sub("@(?=everyone|here)", f"@{ZERO_WIDTH_SPACE}", text))
