"""Lists every text that a message displays, for automod, search and notification keywords."""

from collections.abc import Iterator, Sequence
from typing import Literal, NamedTuple

from hearth.core.components.stored import decode, files_in, nested
from hearth.core.models.attachments import Attachment
from hearth.core.models.embeds import EmbedObject, decode_embeds
from hearth.core.models.messages import Message, MessageFlag
from hearth.core.previews import own_files

Kind = Literal["text", "url", "name", "preview"]
"""A `name` is a file's or a sticker's. A `preview` comes from a linked page, not the author."""


class Part(NamedTuple):
    """One text of a message. Markup never continues from one part into the next."""

    kind: Kind
    text: str


def message_parts(message: Message) -> list[Part]:
    """Return the texts of a message. A forward has those of its original."""
    parts = [Part("text", text)] if (text := message.text) else []
    if message.poll is not None:
        parts += _parts("text", *message.poll.texts)
    if message.embeds is not None:
        for embed in decode_embeds(message.embeds):
            parts += _embed_parts(embed)
    if message.components is not None:
        parts += _component_parts(message.components)
    for file in shown_files(message) if message.attachments else ():
        names = dict.fromkeys((file.title, file.filename.removeprefix("SPOILER_")))
        # Beside a title in another script, the ASCII name has only stray letters of it.
        parts += _parts("name", *(names if (file.title or "").isascii() else [file.title]))
        parts += _parts("text", file.description)
    for sticker in message.stickers:
        parts += _parts("name", sticker.name)
    return parts


def written_in(message: Message) -> str:
    """Return what the author typed into a message, with each part on a line of its own."""
    return "\n".join(text for kind, text in message_parts(message) if kind in ("text", "url"))


def shown_files(message: Message) -> Sequence[Attachment]:
    """Return the author's files that readers see. In version 2, a component must name them."""
    if message.flags & MessageFlag.IS_COMPONENTS_V2:
        return files_in(message.components, message.attachments)
    return own_files(message)


def _parts(kind: Kind, *texts: object) -> list[Part]:
    return [Part(kind, text) for text in texts if text and isinstance(text, str)]


def _embed_parts(embed: EmbedObject) -> Iterator[Part]:
    author, footer = embed.author, embed.footer
    kind = "text" if embed.type == "rich" else "preview"
    yield from _parts(kind, embed.title, embed.description)
    for field in embed.fields or ():
        yield from _parts(kind, field.name, field.value)
    yield from _parts(kind, author and author.name, footer and footer.text)
    if kind == "text":
        images = [each.url for each in (embed.image, embed.thumbnail) if each]
        icons = [each.icon_url for each in (author, footer) if each]
        urls = _parts("url", embed.url, author and author.url, *images, *icons)
        yield from (each for each in urls if not each.text.startswith("attachment:"))


def _component_parts(components: bytes) -> Iterator[Part]:
    """Yield labels and descriptions. Text displays are in `Message.text`."""
    for _, component in nested(decode(components)):
        for each in (component, *component.get("options", ()), *component.get("items", ())):
            yield from _parts("text", *map(each.get, ("label", "placeholder", "description")))
            yield from _parts("url", each.get("url"))
