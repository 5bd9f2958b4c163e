"""Link previews of a message: embeds that Hearth makes from the pages behind its links.

Their pictures are files of the message, like those of other embeds. Previews follow the text: if a
link leaves the message, or its author hides the embeds, the preview is deleted with its picture.
"""

from collections.abc import Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.embed_images import image_copies, with_image_copies
from hearth.core.links import links_of
from hearth.core.models.attachments import Attachment
from hearth.core.models.embeds import (
    ATTACHMENT,
    MAX_EMBEDS,
    EmbedMediaObject,
    EmbedObject,
    decode_embeds,
    embedded,
)
from hearth.core.models.messages import Message, MessageFlag
from hearth.core.wire import encode

TYPES = frozenset({"link", "article", "image", "video", "gifv"})
"""Types of previews: a page with a small or a large picture, a picture, a video, a silent loop."""

MAX_IMAGE_BYTES, MAX_VIDEO_BYTES = 8 << 20, 16 << 20
"""Maximum size of a preview's files. Larger ones are left out."""


class Preview(Struct, frozen=True, gc=False):
    """The preview of one link. `picture` and `video` are files that no message has yet."""

    embed: EmbedObject
    picture: Attachment | None = None
    video: Attachment | None = None


def own_files(message: Message) -> Sequence[Attachment]:
    """Return the files that the author sent, without those that the server downloaded."""
    if message.embeds is None or not message.attachments:
        return message.attachments
    theirs = _files(message, [each for each in decode_embeds(message.embeds) if each.type in TYPES])
    theirs += image_copies(message).values()
    return [file for file in message.attachments if file not in theirs]


def missing_previews(message: Message) -> list[str]:
    """Return the links of a message that could have a preview, and have none."""
    links = _links(message) if message.forward is None else []  # A forward never changes.
    if not links or message.embeds is None:
        return links
    embeds = decode_embeds(message.embeds)
    known = {each.url for each in embeds if each.type in TYPES}
    return [url for url in links if url not in known][: MAX_EMBEDS - len(embeds)]


def with_previews(message: Message, previews: Sequence[Preview]) -> Message:
    """Return a message with those previews whose links it still lacks one for."""
    wanted = missing_previews(message)
    embeds = [] if message.embeds is None else decode_embeds(message.embeds)
    files = list(message.attachments)
    for preview in previews:
        if preview.embed.url not in wanted:
            continue
        embed = preview.embed
        if preview.picture is not None:
            files.append(preview.picture)
            embed = replace(
                embed, thumbnail=EmbedMediaObject(url=f"{ATTACHMENT}{preview.picture.id}")
            )
        if preview.video is not None:
            files.append(preview.video)
            embed = replace(embed, video=EmbedMediaObject(url=f"{ATTACHMENT}{preview.video.id}"))
        embeds.append(embed)
    return _with(message, embeds, files)


def keep_previews(before: Message, after: Message) -> Message:
    """Return an edited message with the earlier previews and image copies that it still needs."""
    if before.embeds is None:
        return after
    after = with_image_copies(after, image_copies(before))
    previews = [each for each in decode_embeds(before.embeds) if each.type in TYPES]
    if not previews:
        return after
    links = _links(after)
    embeds = [] if after.embeds is None else decode_embeds(after.embeds)
    embeds = [each for each in embeds if each.type not in TYPES]
    kept = [each for each in previews if each.url in links][: MAX_EMBEDS - len(embeds)]
    theirs = _files(before, previews)
    files = [file for file in after.attachments if file not in theirs]
    return _with(after, [*embeds, *kept], [*files, *_files(before, kept)])


def _links(message: Message) -> list[str]:
    if "://" not in message.content or message.flags & MessageFlag.SUPPRESS_EMBEDS:
        return []
    return links_of(message.content)


def _files(message: Message, embeds: Sequence[EmbedObject]) -> list[Attachment]:
    return embedded(encode(embeds), message.attachments)


def _with(message: Message, embeds: Sequence[EmbedObject], files: Sequence[Attachment]) -> Message:
    stored = encode(embeds) if embeds else None
    return replace(message, embeds=stored, attachments=tuple(files))
