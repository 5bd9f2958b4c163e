"""Backfills attachments that an earlier import run could not fetch, or else their names."""

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress

import msgspec
from msgspec.structs import replace

from hearth.actions.imports import convert_messages
from hearth.actions.imports.guild_importer import GuildImporter
from hearth.actions.messages.files.attachments import attachment_rows
from hearth.actions.messages.render import try_decode_message
from hearth.core.guilds.channels import Channel
from hearth.core.imports.foreign import ForeignMessage
from hearth.core.imports.messages import count_files, missing_file_line
from hearth.core.imports.sanitize import as_timestamp_ms
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry
from hearth.core.messages.models import Message, MessageFlag
from hearth.core.messages.record import encode_record

_REMOVAL_FLAGS = int(MessageFlag.SUPPRESS_EMBEDS | MessageFlag.SOURCE_MESSAGE_DELETED)
_LAYOUT_FLAGS = int(MessageFlag.IS_VOICE_MESSAGE | MessageFlag.IS_COMPONENTS_V2)


async def find_incomplete(
    importer: GuildImporter, channel_id: int, foreign: ForeignMessage
) -> Message | None:
    """Return the stored message if the source has more files for it.

    A message that was edited since is left alone: its author may have removed the file.
    """
    log, source_count = importer.runtime.log, count_files(foreign)
    if not source_count:
        return None
    await log.preload(importer.foreign.id, [(channel_id, foreign.id)])
    stored = try_decode_message(log.get(channel_id, foreign.id))
    if stored is None or stored.edited_at_ms != as_timestamp_ms(foreign.edited_timestamp):
        return None
    if stored.flags & ~foreign.flags & _REMOVAL_FLAGS:
        return None
    return stored if len(stored.attachments) < source_count else None


async def backfill_files(
    importer: GuildImporter, channel: Channel, page: Sequence[ForeignMessage]
) -> list[list[Attachment]]:
    """Complete previously imported messages. Return the added files of each one that changed."""
    incomplete = {
        message.id: replace(message, reactions=(), voters={}, pinned=False)
        for message in page
        if await find_incomplete(importer, channel.id, message)
    }
    if not incomplete:
        return []
    converted = await convert_messages.convert_page(
        importer.converter, channel, list(incomplete.values()), importer.authors.resolve
    )
    changes: list[list[Attachment]] = []
    async with importer.authors.apply_claims(converted.messages) as messages:
        for message in messages:
            added = await _update(importer, incomplete[message.id], message)
            if added is not None:
                changes.append(added)
    return changes


async def _update(
    importer: GuildImporter, foreign: ForeignMessage, new: Message
) -> list[Attachment] | None:
    runtime, aggregate = importer.runtime, await importer.get_aggregate()
    stored = await find_incomplete(importer, new.channel_id, foreign)
    if stored is None or not _shows_more(new, stored, foreign):
        return None
    old_ids = {file.id for file in stored.attachments}
    added = [file for file in new.attachments if file.id not in old_ids]
    rows = attachment_rows(new.id, new.channel_id, stored.author_id, tuple(added))
    await runtime.write(rows)
    # Reread and write without an await in between, so no edit or deletion is overwritten.
    if stored := await find_incomplete(importer, new.channel_id, foreign):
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
        updated = runtime.link_signer().strip_expired(updated)
        with suppress(EntryNotFoundError):
            await runtime.append(
                aggregate,
                LogEntry(EntryKind.UPDATE, new.channel_id, new.id, encode_record(updated)),
            )
            return added
    await runtime.write([], rows)
    return None


def _shows_more(new: Message, stored: Message, foreign: ForeignMessage) -> bool:
    if _filenames(new) != _filenames(stored):
        return _filenames(new) > _filenames(stored)
    return _named_files(new, foreign) > _named_files(stored, foreign)


def _named_files(message: Message, foreign: ForeignMessage) -> set[str]:
    """Return the missing files that a message names in its text, an embed or its layout."""
    encode = msgspec.json.encode
    shown = b"".join([encode(message.content), message.embeds or b"", message.components or b""])
    lines = map(missing_file_line, foreign.attachments)
    return {line for line in lines if encode(line).strip(b'"') in shown}


def _filenames(message: Message) -> Counter[str]:
    return Counter(file.filename for file in message.attachments)
