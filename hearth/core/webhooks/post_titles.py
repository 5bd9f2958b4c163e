"""Names the forum post for a webhook's message, if the sender knows nothing of forums."""

from collections.abc import Iterator

from hearth.core.guilds.display_names import name_problem
from hearth.core.messages.models import FieldsWithPoll
from hearth.core.text.markdown import outside_spoilers, parse, visible_text
from hearth.core.text.unicode import single_line
from hearth.core.webhooks.truncation import shorten

MAX_TITLE_LENGTH = 100
"""The limit for the name of a forum post."""


def derive_title(body: FieldsWithPoll) -> str | None:
    """Return the first line of a message that can be a title, without spoilers and mentions."""
    for text in _iter_texts(body):
        tokens = (token for token in outside_spoilers(parse(text)) if token.kind != "spoiler")
        for line in visible_text(tokens).replace("<>", "").splitlines():
            title = shorten(single_line(line), MAX_TITLE_LENGTH)
            if not name_problem(title, 1, MAX_TITLE_LENGTH):
                return title
    return None


def _iter_texts(body: FieldsWithPoll) -> Iterator[str]:
    yield body.content or ""
    for embed in body.embeds or ():
        yield embed.title or ""
        yield embed.description or ""
