"""Copies the content of a message into another one, for forwards and published messages."""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.messages.attachments import rows_of_message
from hearth.core.components.stored import disabled
from hearth.core.models.attachments import Attachment
from hearth.core.models.embeds import ATTACHMENT
from hearth.core.models.messages import CONTENT_FLAGS, Message
from hearth.world.world import World


async def copy_files(
    world: World, source: Message, channel_id: int, author_id: int, had: Sequence[Attachment] = ()
) -> tuple[Attachment, ...]:
    """Return the files of `source` under IDs of their own, and store the new ones.

    The copies share the blobs and outlast the originals. Files among `had` keep their IDs.
    """
    unused, files, new = list(had), list[Attachment](), list[Attachment]()
    for file in source.attachments:
        same = next((each for each in unused if each.blob == file.blob), None)
        files.append(replace(file, id=world.make_id() if same is None else same.id))
        if same is None:
            await world.blobs.touch(file.blob)
            new.append(files[-1])
        else:
            unused.remove(same)
    if new:
        await world.write(rows_of_message(None, channel_id, author_id, new))
    return tuple(files)


def with_content_of(copy: Message, source: Message, files: tuple[Attachment, ...]) -> Message:
    """Return `copy` with the content of `source`. `files` come from `copy_files`.

    Buttons and selects are disabled, because no application would answer them.
    """

    def renamed(stored: bytes | None) -> bytes | None:
        for old, new in zip(source.attachments, files, strict=True):
            stored = stored and stored.replace(_address(old), _address(new))
        return stored

    return replace(
        copy,
        content=source.content,
        flags=copy.flags & ~CONTENT_FLAGS | source.flags & CONTENT_FLAGS,
        embeds=renamed(source.embeds),
        components=disabled(renamed(source.components)),
        attachments=files,
        stickers=source.stickers,
    )


def _address(file: Attachment) -> bytes:
    """Return the JSON by which stored embeds and components name a file."""
    return f'"{ATTACHMENT}{file.id}"'.encode()
