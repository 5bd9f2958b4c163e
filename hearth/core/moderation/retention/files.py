"""Removes expired files from a message that stays."""

from collections.abc import Container, Sequence

from msgspec.structs import replace

from hearth.core.bots.components.serialization import decode_components, get_media
from hearth.core.bots.components.tree import Json, prune_nodes
from hearth.core.ids import first_id
from hearth.core.messages.embeds import ATTACHMENT_SCHEME, decode_embeds, embedded_files
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.messages.previews.embeds import PREVIEW_TYPES
from hearth.core.serialization import encode

EXPIRED_TEXT = "[File expired]"
"""The content of a message that consisted only of files."""


def expired_files(message: Message, cutoff: int) -> list[Attachment]:
    """Return the files older than an ID. One that an edit added is younger than its message."""
    edited = first_id(message.edited_at_ms or 0)
    return [file for file in message.attachments if max(message.id, min(file.id, edited)) < cutoff]


def without_files(message: Message, files: Sequence[Attachment]) -> Message:
    """Return a message without these files, and the previews and components that show them."""
    urls = {f"{ATTACHMENT_SCHEME}{file.id}" for file in files}
    stored = decode_components(message.components or b"[]")
    components = prune_nodes(stored, lambda node: _shows(node, urls))
    embeds = [
        embed
        for embed in decode_embeds(message.embeds or b"[]")
        if embed.type not in PREVIEW_TYPES or not embedded_files(encode([embed]), files)
    ]
    after = replace(
        message,
        attachments=tuple(file for file in message.attachments if file not in files),
        embeds=encode(embeds) if embeds else None,
        components=encode(components) if components else None,
        flags=message.flags & ~MessageFlag.IS_VOICE_MESSAGE,
    )
    if after.content or after.attachments or after.stickers or after.poll or embeds or components:
        return after
    return replace(after, content=EXPIRED_TEXT, flags=after.flags & ~MessageFlag.IS_COMPONENTS_V2)


def _shows(node: Json, urls: Container[str]) -> bool:
    media = get_media(node)
    return media is not None and media["url"] in urls
