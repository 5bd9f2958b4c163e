"""Gives imported messages the files that an earlier run could not get."""

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.imports import convert_messages
from hearth.actions.imports.structure_rounds import Structure
from hearth.actions.messages.attachments import rows_of_message
from hearth.actions.messages.reading import readable
from hearth.core.imports.fitting import moment
from hearth.core.imports.foreign import ForeignMessage
from hearth.core.imports.messages import count_files
from hearth.core.models.attachments import Attachment
from hearth.core.models.channels import Channel
from hearth.core.models.messages import Message, MessageFlag
from hearth.core.ports.message_log import Entry, Kind, Missing
from hearth.core.record import encode
from hearth.world.world import World

_REMOVAL_FLAGS = int(MessageFlag.SUPPRESS_EMBEDS | MessageFlag.SOURCE_MESSAGE_DELETED)
_LAYOUT_FLAGS = int(MessageFlag.IS_VOICE_MESSAGE | MessageFlag.IS_COMPONENTS_V2)


def find_incomplete(world: World, channel_id: int, foreign: ForeignMessage) -> Message | None:
    """Return the stored message if the source has more files for it.

    A message that was edited since is left alone: its author may have removed the file.
    """
    offered = count_files(foreign)
    stored = readable(world.log.get(channel_id, foreign.id)) if offered else None
    if stored is None or stored.edited_at_ms != moment(foreign.edited_timestamp):
        return None
    if stored.flags & ~foreign.flags & _REMOVAL_FLAGS:
        return None
    return stored if len(stored.attachments) < offered else None


async def backfill(
    structure: Structure, channel: Channel, page: Sequence[ForeignMessage]
) -> list[Attachment]:
    """Add the missing files to messages that have come over before, and return these files."""
    incomplete = {
        message.id: replace(message, reactions=(), voters={}, pinned=False)
        for message in page
        if find_incomplete(structure.world, channel.id, message)
    }
    if not incomplete:
        return []
    converted = await convert_messages.messages(
        structure.converter, channel, list(incomplete.values()), structure.authors.of
    )
    added: list[Attachment] = []
    async with structure.authors.writing(converted.messages) as messages:
        for message in messages:
            added += await _update(structure, incomplete[message.id], message)
    return added


async def _update(structure: Structure, foreign: ForeignMessage, new: Message) -> list[Attachment]:
    world, home = structure.world, await structure.home()
    stored = find_incomplete(world, new.channel_id, foreign)
    if stored is None or not _filenames(stored) < _filenames(new):
        return []
    old_ids = {file.id for file in stored.attachments}
    added = [file for file in new.attachments if file.id not in old_ids]
    rows = rows_of_message(new.id, new.channel_id, stored.author_id, tuple(added))
    await world.write(rows)
    # Read again and write in the same step, so that no edit or deletion is undone.
    if stored := find_incomplete(world, new.channel_id, foreign):
        updated = replace(
            stored,
            content=new.content,
            moves=new.moves,
            mentions=new.mentions,
            author_id=stored.author_id if stored.by_webhook else new.author_id,
            flags=stored.flags | new.flags & _LAYOUT_FLAGS,
            attachments=new.attachments,
            embeds=new.embeds,
            components=new.components,
        )
        with suppress(Missing):
            await world.post(home, Entry(Kind.UPDATE, new.channel_id, new.id, encode(updated)))
            return added
    await world.write([], rows)
    return []


def _filenames(message: Message) -> Counter[str]:
    return Counter(file.filename for file in message.attachments)
