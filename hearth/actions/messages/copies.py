"""Copies the content of a message into another one, for forwards and published messages."""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.messages.files.attachments import attachment_rows
from hearth.core.bots.components.serialization import disable_components
from hearth.core.messages.embeds import ATTACHMENT_SCHEME
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import CONTENT_FLAGS, Message
from hearth.runtime.runtime import Runtime


async def copy_files(
    runtime: Runtime,
    source: Message,
    channel_id: int,
    author_id: int,
    existing: Sequence[Attachment] = (),
) -> tuple[Attachment, ...]:
    """Return the files of `source` under IDs of their own, and store the new ones.

    The copies share the blobs and outlast the originals. Files among `existing` keep their IDs.
    """
    unused, files, new = list(existing), list[Attachment](), list[Attachment]()
    for file in source.attachments:
        same = next((candidate for candidate in unused if candidate.blob == file.blob), None)
        files.append(replace(file, id=runtime.make_id() if same is None else same.id))
        if same is None:
            await runtime.blobs.touch(file.blob)
            new.append(files[-1])
        else:
            unused.remove(same)
    if new:
        await runtime.write(attachment_rows(None, channel_id, author_id, new))
    return tuple(files)


def with_content_of(copy: Message, source: Message, files: tuple[Attachment, ...]) -> Message:
    """Return `copy` with the content of `source`. `files` come from `copy_files`.

    Buttons and selects are disabled, because no application would handle them.
    """

    def remap_files(stored: bytes | None) -> bytes | None:
        for old, new in zip(source.attachments, files, strict=True):
            stored = stored and stored.replace(_file_reference(old), _file_reference(new))
        return stored

    return replace(
        copy,
        content=source.content,
        flags=copy.flags & ~CONTENT_FLAGS | source.flags & CONTENT_FLAGS,
        embeds=remap_files(source.embeds),
        components=disable_components(remap_files(source.components)),
        attachments=files,
        stickers=source.stickers,
    )


def _file_reference(file: Attachment) -> bytes:
    """Return the JSON by which stored embeds and components name a file."""
    return f'"{ATTACHMENT_SCHEME}{file.id}"'.encode()
