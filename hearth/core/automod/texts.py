"""Collects everything that people read in a message, as one text."""

from collections.abc import Iterator
from typing import Any

import msgspec

from hearth.core.models.embeds import embeds_json
from hearth.core.models.messages import FieldsWithPoll, Message, MessageFields


def asked_for(body: MessageFields, content: str) -> str:
    """Return the text of a request with this content: also polls, embeds, descriptions of files."""
    if isinstance(body, FieldsWithPoll) and (poll := body.poll) is not None:
        answers = (each.poll_media.text for each in poll.answers)
        content = joined(content, poll.question.text, *answers)
    if not body.embeds and not body.attachments:
        return content
    described = (each.description for each in body.attachments or ())
    return joined(content, *_in_embeds(embeds_json(body.embeds or ())), *described)


def written_in(message: Message) -> str:
    """Return the text of a stored message, like `asked_for`. Link previews are left out."""
    described = (each.description for each in message.attachments)
    asked = () if message.poll is None else message.poll.texts
    return joined(message.text, *asked, *_in_embeds(message.embeds), *described)


def joined(*parts: object) -> str:
    """Return the texts among `parts`, each on a line of its own."""
    return "\n".join(each for each in parts if each and isinstance(each, str))


def _in_embeds(stored: bytes | None) -> Iterator[object]:
    embeds: list[dict[str, Any]] = msgspec.json.decode(stored or b"[]")
    for embed in embeds:
        if embed.get("type", "rich") == "rich":
            yield from (embed.get("title"), embed.get("description"), embed.get("url"))
            author, footer = embed.get("author", {}), embed.get("footer", {})
            yield from (author.get("name"), author.get("url"), footer.get("text"))
            for field in embed.get("fields", ()):
                yield from (field["name"], field["value"])
