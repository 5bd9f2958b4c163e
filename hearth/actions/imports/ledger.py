"""The ledger of an imported community: everything that has ever come over."""

import struct
from collections.abc import Iterable

from hearth.core.imports.state import ImportedPage, ImportedThing
from hearth.world.world import World

GUILD, PART, THREAD = "guild", "part", "thread"
"""The kinds of things. Parts are roles, channels, emojis and stickers."""


def things(guild_id: int, kind: str, ids: Iterable[int]) -> list[ImportedThing]:
    """Return the ledger's entries for things that come over."""
    return [ImportedThing(guild_id=guild_id, kind=kind, id=id) for id in ids]


async def imported_ids(world: World, guild_id: int) -> dict[str, set[int]]:
    """Return the IDs of the things that have come over, by their kind."""
    found: dict[str, set[int]] = {GUILD: set(), PART: set(), THREAD: set()}
    for each in await world.directory.imported_things(guild_id):
        found.setdefault(each.kind, set()).add(each.id)
    return found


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
