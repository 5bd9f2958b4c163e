"""The ledger of an imported community: everything that has ever come over."""

import asyncio
import struct
from collections import defaultdict
from collections.abc import AsyncIterator, Container, Iterable

from hearth.actions.messages.consumers.follow import places_of
from hearth.core.imports.state import Import, ImportedPage, ImportedThing
from hearth.core.ports.message_log import JournalRow, Kind
from hearth.world.world import World

GUILD, PART, THREAD = "guild", "part", "thread"
"""The kinds of things. Parts are roles, channels, emojis and stickers."""

ENTRIES_AT_ONCE = 1_000
"""Entries of the journal that are read between two turns of the event loop."""

_UNMARKING = Kind.UNMARK, Kind.CLEAR, Kind.UNPIN


def gap_kind(channel_id: int) -> str:
    """Return the kind of the entries for a channel's messages that lack files."""
    return f"gap {channel_id}"


def things(guild_id: int, kind: str, ids: Iterable[int]) -> list[ImportedThing]:
    """Return the ledger's entries for things that come over."""
    return [ImportedThing(guild_id=guild_id, kind=kind, id=id) for id in ids]


async def imported_ids(world: World, guild_id: int) -> dict[str, set[int]]:
    """Return the IDs of the things that have come over, by their kind."""
    found: dict[str, set[int]] = {GUILD: set(), PART: set(), THREAD: set()}
    for each in await world.directory.imported_things(guild_id):
        found.setdefault(each.kind, set()).add(each.id)
    return found


async def creator_of(world: World, run: Import) -> int | None:
    """Return the ID of the import that created this one's community, if that community exists."""
    return next(iter((await imported_ids(world, run.guild_id or 0))[GUILD]), None)


def page_of(channel_id: int, message_ids: Iterable[int]) -> ImportedPage:
    """Return the ledger's entry for messages that have come over. There must be at least one."""
    ids = sorted(message_ids)
    packed = struct.pack(f">{len(ids)}q", *ids)
    return ImportedPage(channel_id=channel_id, first_id=ids[0], last_id=ids[-1], ids=packed)


async def imported_between(world: World, channel_id: int, first: int, last: int) -> set[int]:
    """Return the IDs of a channel's imported messages: all in this range, and maybe more."""
    found: set[int] = set()
    for page in await world.directory.imported_pages(channel_id, first, last):
        found.update(struct.unpack(f">{len(page.ids) // 8}q", page.ids))
    return found


async def _journal(world: World) -> AsyncIterator[list[JournalRow]]:
    """Yield the rows that the journal has now, some at a time."""
    after, last = 0, world.log.last_row()
    while after < last and (
        rows := await world.log.journal(after, ENTRIES_AT_ONCE, ENTRIES_AT_ONCE)
    ):
        yield rows
        after = rows[-1].n
        await asyncio.sleep(0)


async def add_changed(world: World, channel_ids: Container[int]) -> None:
    """Enter the messages of these channels that were deleted, or have lost a reaction or a pin.

    After a crash or with a full disk, the log has messages that the ledger lacks. Writing them
    again would bring back what somebody has removed since.
    """
    changed: defaultdict[int, set[int]] = defaultdict(set)
    unmarked: set[tuple[int, int]] = set()
    async for rows in _journal(world):
        for kind, channel_id, id in (entry for row in rows for entry in row.entries):
            if kind == Kind.DELETE and channel_id in channel_ids:
                changed[channel_id].add(id)
            elif kind in _UNMARKING and channel_id in channel_ids:
                unmarked.add((channel_id, id))
    if unmarked:  # An undo counts the messages outside the ledger, so those of members stay out.
        async for rows in _journal(world):
            for channel_id, id in unmarked.intersection(places_of(rows, {Kind.IMPORT})):
                changed[channel_id].add(id)
    for channel_id, ids in changed.items():
        new: list[int] = []
        had: set[int] = set()
        for id in sorted(ids):  # The pages of the whole range could have millions of IDs.
            if id not in had:
                had = await imported_between(world, channel_id, id, id)
            if id not in had:
                new.append(id)
        if new:
            await world.write([page_of(channel_id, new)])
