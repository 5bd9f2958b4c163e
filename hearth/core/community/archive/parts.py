"""Splits a message into the texts and files that the archive shows, each by its own rule.

The markup of each text is that of the web client. All other parts stay off the web.
"""

import re
from collections.abc import Container, Iterator
from urllib.parse import quote

from msgspec.structs import replace

from hearth.core.bots.components.serialization import decode_components, get_media
from hearth.core.bots.components.tree import Json, is_collapsible_item, walk_with_spoilers
from hearth.core.community.archive.views import ArchivePart
from hearth.core.messages.embeds import (
    ATTACHMENT_SCHEME,
    EmbedObject,
    decode_embeds,
    embedded_files,
)
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.messages.polls.models import PollAnswer
from hearth.core.text.message_parts import visible_files

SPOILER_PREFIX = "SPOILER_"

_FILE_QUERY = re.compile(r"(/attachments/\d+/\d+/[^\s/?#]+)\?[\w=&;%.+-]*[A-Za-z0-9&]", re.ASCII)
_MENTION = re.compile(r"<(@[!&]?|#)([0-9]{1,20})>")


def own_parts(message: Message) -> list[ArchivePart]:
    """Return what the author wrote, starting with the content. A forward has nothing of theirs."""
    if message.forward:
        return [ArchivePart("markdown", "")]
    parts = list(_component_parts(message))
    parts += [ArchivePart("plain", f":{sticker.name}:") for sticker in message.stickers]
    if poll := message.poll:
        parts.append(ArchivePart("question", poll.question))
        parts += [ArchivePart("answer", _label_answer(answer)) for answer in poll.answers]
    for number, embed in enumerate(_own_embeds(message), 1):
        parts += [replace(part, embed=number) for part in _embed_parts(embed)]
    return [ArchivePart("markdown", message.content), *(part for part in parts if part.text)]


def own_files(message: Message) -> list[Attachment]:
    """Return the author's redacted files, with the spoiler mark and alt text of their component."""
    if message.forward:
        return []
    embedded = embedded_files(message.embeds, message.attachments)
    media = (item for e in _own_embeds(message) for item in (e.image, e.thumbnail, e.video) if item)
    shown = {item.url for item in media}
    spoilers, descriptions = set[str](), dict[str, str]()
    for _, node, is_spoiler in walk_with_spoilers(_decode_components(message)):
        if source := get_media(node):
            if is_spoiler or node.get("spoiler"):
                spoilers.add(source["url"])
            if node.get("description"):
                descriptions[source["url"]] = node["description"]
    files: list[Attachment] = []
    for file in visible_files(message):
        url, name = f"{ATTACHMENT_SCHEME}{file.id}", file.filename
        if url in shown or file not in embedded:
            name = SPOILER_PREFIX + name.removeprefix(SPOILER_PREFIX) if url in spoilers else name
            alt, title = descriptions.get(url, file.description), file.title
            alt, title = alt and redact(alt), title and redact(title)
            files.append(replace(file, filename=name, description=alt, title=title))
    return files


def file_path(post_path: str, message_id: int, file: Attachment) -> str:
    """Return the path of a file's public copy."""
    return f"{post_path}/files/{message_id}/{file.id}/{quote(file.filename, safe='')}"


def hue_of(id: int) -> int:
    """Return the color of a user or guild, as `hueOf` in the client's `ui/Avatar.tsx` does."""
    total = 7
    for digit in str(id):
        total = (total * 31 + ord(digit)) % 9973
    return total % 12 * 30


def mentioned_ids(text: str) -> set[int]:
    """Return the users, roles and channels in a text, including those that got no ping."""
    return {int(id) for _, id in _MENTION.findall(text)}


def redact(text: str, named: Container[int] = ()) -> str:
    """Remove the IDs of other mentions than `named`, and the signatures that unlock files."""
    text = _FILE_QUERY.sub(r"\1", text)
    return _MENTION.sub(
        lambda match: match[0] if int(match[2]) in named else f"<{match[1]}0>", text
    )


def _own_embeds(message: Message) -> list[EmbedObject]:
    """Return the visible embeds without link previews, which are other people's words."""
    # Imported link previews can be rich embeds too, and imports are never written in public.
    if not (message.embeds and message.public) or message.flags & MessageFlag.SUPPRESS_EMBEDS:
        return []
    return [embed for embed in decode_embeds(message.embeds) if embed.type == "rich"]


def _embed_parts(embed: EmbedObject) -> Iterator[ArchivePart]:
    if embed.title:
        yield ArchivePart("title", embed.title, url=embed.url or "")
    yield ArchivePart("markdown", embed.description or "")
    for field in embed.fields or ():
        yield ArchivePart("title", field.name)
        yield ArchivePart("markdown", field.value)
    if embed.url and not embed.title:
        yield ArchivePart("plain", embed.url, url=embed.url)


def _component_parts(message: Message) -> Iterator[ArchivePart]:
    """Yield the texts of a layout. A page shows all items of a collapsible expanded."""
    for path, node, is_spoiler in walk_with_spoilers(_decode_components(message)):
        if "content" in node:
            yield ArchivePart("markdown", node["content"], is_spoiler=is_spoiler)
        elif is_collapsible_item(path, node):
            yield ArchivePart("plain", node["label"], is_spoiler=is_spoiler)
            yield ArchivePart("plain", node.get("description", ""), is_spoiler=is_spoiler)


def _decode_components(message: Message) -> list[Json]:
    return decode_components(message.components) if message.components else []


def _label_answer(answer: PollAnswer) -> str:
    name = answer.emoji_name or ""
    emoji = f"<:{name or '_'}:{answer.emoji_id}>" if answer.emoji_id else name
    return f"{emoji} {answer.text}".strip()
