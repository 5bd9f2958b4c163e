"""Lists every text that a message displays, for automod, search and notification keywords."""

from collections.abc import Iterator, Sequence
from typing import Literal, NamedTuple

from hearth.core.bots.components.serialization import (
    decode_components,
    find_component_files,
    join_text_displays,
)
from hearth.core.bots.components.tree import walk_nodes
from hearth.core.messages.embeds import EmbedObject, decode_embeds
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.messages.previews.embeds import uploaded_files

PartKind = Literal["text", "url", "name", "preview"]
"""A `name` is a file's or a sticker's. A `preview` comes from a linked page, not the author."""


class TextPart(NamedTuple):
    """One text of a message. Markup never continues from one part into the next."""

    kind: PartKind
    text: str


def message_parts(message: Message) -> list[TextPart]:
    """Return a message's texts. A forward has those of its original."""
    parts = [TextPart("text", text)] if (text := message.text) else []
    if message.poll is not None:
        parts += _parts("text", *message.poll.texts)
    if message.embeds is not None:
        for embed in decode_embeds(message.embeds):
            parts += _embed_parts(embed)
    if message.components is not None:
        parts += _component_parts(message.components)
    for file in visible_files(message) if message.attachments else ():
        names = dict.fromkeys((file.title, file.filename.removeprefix("SPOILER_")))
        # Beside a title in another script, the ASCII name has only stray letters of it.
        parts += _parts("name", *(names if (file.title or "").isascii() else [file.title]))
        parts += _parts("text", file.description)
    for sticker in message.stickers:
        parts += _parts("name", sticker.name)
    return parts


def authored_text(message: Message) -> str:
    """Return what the author typed into a message, with each part on a line of its own."""
    return "\n".join(text for kind, text in message_parts(message) if kind in ("text", "url"))


def display_text(message: Message) -> str:
    """Return `Message.text` with the labels of its collapsibles, for showing it without them."""
    if message.content or message.components is None:
        return message.content
    return join_text_displays(decode_components(message.components), with_labels=True)


def visible_files(message: Message) -> Sequence[Attachment]:
    """Return the author's files that readers see. In version 2, a component must name them."""
    if message.flags & MessageFlag.IS_COMPONENTS_V2:
        return find_component_files(message.components, message.attachments)
    return uploaded_files(message)


def _parts(kind: PartKind, *texts: object) -> list[TextPart]:
    return [TextPart(kind, text) for text in texts if text and isinstance(text, str)]


def _embed_parts(embed: EmbedObject) -> Iterator[TextPart]:
    author, footer = embed.author, embed.footer
    kind = "text" if embed.type == "rich" else "preview"
    yield from _parts(kind, embed.title, embed.description)
    for field in embed.fields or ():
        yield from _parts(kind, field.name, field.value)
    yield from _parts(kind, author and author.name, footer and footer.text)
    if kind == "text":
        images = [item.url for item in (embed.image, embed.thumbnail) if item]
        icons = [item.icon_url for item in (author, footer) if item]
        urls = _parts("url", embed.url, author and author.url, *images, *icons)
        yield from (item for item in urls if not item.text.startswith("attachment:"))


def _component_parts(components: bytes) -> Iterator[TextPart]:
    """Yield labels and descriptions. Text displays are in `Message.text`."""
    for _, node in walk_nodes(decode_components(components)):
        for item in (node, *node.get("options", ())):
            yield from _parts("text", *map(item.get, ("label", "placeholder", "description")))
            yield from _parts("url", item.get("url"))
