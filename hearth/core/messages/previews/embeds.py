"""Link previews of a message: embeds that Hearth makes from the pages behind its links.

Their images are files of the message, like those of other embeds. Previews follow the text: if a
link leaves the message, or its author hides the embeds, the preview is deleted with its image.
"""

from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.messages.embeds import (
    ATTACHMENT_SCHEME,
    MAX_EMBEDS,
    EmbedMediaObject,
    EmbedObject,
    decode_embeds,
    embedded_files,
)
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.messages.previews.embed_images import image_copies, with_image_copies
from hearth.core.messages.previews.links import find_preview_links
from hearth.core.serialization import encode

PREVIEW_TYPES = frozenset({"link", "article", "image", "video", "gifv"})
"""Types of previews: a page with a small or a large image, an image, a video, a silent loop."""

MAX_IMAGE_BYTES, MAX_VIDEO_BYTES = 8 << 20, 16 << 20
"""Maximum size of a preview's files. Larger images are downscaled, and videos omitted."""


class LinkPreview(Struct, frozen=True, gc=False):
    """The preview of one link. `picture` and `video` are files that no message has yet."""

    embed: EmbedObject
    picture: Attachment | None = None
    video: Attachment | None = None


def uploaded_files(message: Message) -> Sequence[Attachment]:
    """Return the files that the author sent, without those that the server downloaded."""
    if message.embeds is None or not message.attachments:
        return message.attachments
    downloaded = _embed_files(
        message, [embed for embed in decode_embeds(message.embeds) if embed.type in PREVIEW_TYPES]
    )
    downloaded += image_copies(message).values()
    return [file for file in message.attachments if file not in downloaded]


def missing_previews(message: Message) -> list[str]:
    """Return the links of a message that could have a preview, and have none."""
    links = (
        _previewable_links(message) if message.forward is None else []
    )  # A forward never changes.
    if not links or message.embeds is None:
        return links
    embeds = decode_embeds(message.embeds)
    previewed_urls = {embed.url for embed in embeds if embed.type in PREVIEW_TYPES}
    return [url for url in links if url not in previewed_urls][: MAX_EMBEDS - len(embeds)]


def with_previews(message: Message, previews: Sequence[LinkPreview]) -> Message:
    """Add the previews that a message is still missing."""
    missing = missing_previews(message)
    embeds = [] if message.embeds is None else decode_embeds(message.embeds)
    files = list(message.attachments)
    for preview in previews:
        if preview.embed.url not in missing:
            continue
        embed = preview.embed
        if preview.picture is not None:
            files.append(preview.picture)
            embed = replace(
                embed, thumbnail=EmbedMediaObject(url=f"{ATTACHMENT_SCHEME}{preview.picture.id}")
            )
        if preview.video is not None:
            files.append(preview.video)
            embed = replace(
                embed, video=EmbedMediaObject(url=f"{ATTACHMENT_SCHEME}{preview.video.id}")
            )
        embeds.append(embed)
    return _with_embeds(message, embeds, files)


def keep_previews(before: Message, after: Message) -> Message:
    """Return an edited message with the earlier previews and image copies that it still needs."""
    if before.embeds is None:
        return after
    after = with_image_copies(after, image_copies(before))
    previews = [embed for embed in decode_embeds(before.embeds) if embed.type in PREVIEW_TYPES]
    if not previews:
        return after
    links = _previewable_links(after)
    embeds = [] if after.embeds is None else decode_embeds(after.embeds)
    embeds = [embed for embed in embeds if embed.type not in PREVIEW_TYPES]
    kept = [embed for embed in previews if embed.url in links][: MAX_EMBEDS - len(embeds)]
    downloaded = _embed_files(before, previews)
    files = [file for file in after.attachments if file not in downloaded]
    return _with_embeds(after, [*embeds, *kept], [*files, *_embed_files(before, kept)])


def _previewable_links(message: Message) -> list[str]:
    if "://" not in message.content or message.flags & MessageFlag.SUPPRESS_EMBEDS:
        return []
    return find_preview_links(message.content)


def _embed_files(message: Message, embeds: Sequence[EmbedObject]) -> list[Attachment]:
    return embedded_files(encode(embeds), message.attachments)


def _with_embeds(
    message: Message, embeds: Sequence[EmbedObject], files: Sequence[Attachment]
) -> Message:
    stored = encode(embeds) if embeds else None
    return replace(message, embeds=stored, attachments=tuple(files))
