"""The import ledger, which records everything that was ever imported into a guild."""

import asyncio
import struct
from collections import defaultdict
from collections.abc import AsyncIterator, Container, Iterable

from hearth.actions.messages.consumers.journal import message_keys
from hearth.core.imports.models import ImportedEntity, ImportedPage, ImportRun
from hearth.core.messages.log import EntryKind, JournalRow
from hearth.runtime.runtime import Runtime

GUILD, PART, THREAD = "guild", "part", "thread"
"""Ledger entry kinds. Parts are roles, channels, emojis and stickers."""

REJECTED = "rejected"
"""The entry kind for a message that moderation has kept out of a synced channel."""

JOURNAL_BATCH_SIZE = 1_000
"""Journal entries read before yielding to the event loop."""

_REMOVAL_KINDS = EntryKind.UNMARK, EntryKind.CLEAR, EntryKind.UNPIN


def gap_kind(channel_id: int) -> str:
    """Return the entry kind for a channel's messages with missing files."""
    return f"gap {channel_id}"


def build_entries(guild_id: int, kind: str, ids: Iterable[int]) -> list[ImportedEntity]:
    """Build ledger entries for imported objects."""
    return [ImportedEntity(guild_id=guild_id, kind=kind, id=id) for id in ids]


async def load_imported_ids(runtime: Runtime, guild_id: int) -> dict[str, set[int]]:
    """Return the IDs of all imported objects, by kind."""
    ids_by_kind: dict[str, set[int]] = {GUILD: set(), PART: set(), THREAD: set()}
    for entry in await runtime.metadata.list_imported_entities(guild_id):
        ids_by_kind.setdefault(entry.kind, set()).add(entry.id)
    return ids_by_kind


async def get_creating_import_id(runtime: Runtime, run: ImportRun) -> int | None:
    """Return the ID of the import that created this one's guild, if that guild exists."""
    return next(iter((await load_imported_ids(runtime, run.guild_id or 0))[GUILD]), None)


def build_page(channel_id: int, message_ids: Iterable[int]) -> ImportedPage:
    """Build the ledger entry for a non-empty set of imported messages."""
    ids = sorted(message_ids)
    packed = struct.pack(f">{len(ids)}q", *ids)
    return ImportedPage(channel_id=channel_id, first_id=ids[0], last_id=ids[-1], ids=packed)


async def load_imported_message_ids(
    runtime: Runtime, channel_id: int, first: int, last: int
) -> set[int]:
    """Return the IDs of a channel's imported messages: all in this range, and maybe more."""
    message_ids: set[int] = set()
    for page in await runtime.metadata.list_imported_pages(channel_id, first, last):
        message_ids.update(struct.unpack(f">{len(page.ids) // 8}q", page.ids))
    return message_ids


async def _iter_journal(runtime: Runtime, guild_id: int) -> AsyncIterator[list[JournalRow]]:
    """Yield the journal's current rows in batches."""
    partition = runtime.log.journal_of(guild_id)
    after, last = 0, runtime.log.last_row(partition=partition)
    while after < last and (
        rows := await runtime.log.journal(
            after, JOURNAL_BATCH_SIZE, JOURNAL_BATCH_SIZE, partition=partition
        )
    ):
        yield rows
        after = rows[-1].n
        await asyncio.sleep(0)


async def record_modified_messages(
    runtime: Runtime, guild_id: int, channel_ids: Container[int]
) -> None:
    """Add messages to the ledger that were deleted, or lost a reaction or pin.

    After a crash or a full disk, the log can hold messages that are missing from the ledger.
    Importing them again would restore what has since been removed.
    """
    changed: defaultdict[int, set[int]] = defaultdict(set)
    unmarked: set[tuple[int, int]] = set()
    async for rows in _iter_journal(runtime, guild_id):
        for kind, channel_id, id in (entry for row in rows for entry in row.entries):
            if kind == EntryKind.DELETE and channel_id in channel_ids:
                changed[channel_id].add(id)
            elif kind in _REMOVAL_KINDS and channel_id in channel_ids:
                unmarked.add((channel_id, id))
    if unmarked:  # The undo preview counts messages outside the ledger, so keep local ones out.
        async for rows in _iter_journal(runtime, guild_id):
            for channel_id, id in unmarked.intersection(message_keys(rows, {EntryKind.IMPORT})):
                changed[channel_id].add(id)
    for channel_id, ids in changed.items():
        new: list[int] = []
        imported: set[int] = set()
        for id in sorted(ids):  # The pages of the whole range could have millions of IDs.
            if id not in imported:
                imported = await load_imported_message_ids(runtime, channel_id, id, id)
            if id not in imported:
                new.append(id)
        if new:
            await runtime.write([build_page(channel_id, new)])
