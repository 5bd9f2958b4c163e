"""Undoes an import: deletes its community, with messages, files and unclaimed authors."""

from hearth.actions.imports.course import Course
from hearth.actions.imports.ledger import creator_of, imported_between
from hearth.actions.messages.consumers import search
from hearth.actions.messages.reading import all_readable
from hearth.core.errors import UNKNOWN_GUILD, Refused
from hearth.core.imports.state import Import, State
from hearth.core.models.imports import UndoObject
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.world.gate import call
from hearth.world.upkeep import finish_purges
from hearth.world.world import World

MOST_COUNTED = 100_000
"""Messages of people after which the preview of an undo stops counting."""


async def undo(course: Course) -> None:
    """Delete the community of an import. A repetition after a crash goes on with the rest."""
    world, run = course.world, course.run
    if (guild_id := await _created(world, run)) is not None:
        try:
            await call(world, OPERATIONS["delete_guild"], OPERATOR, {"guild_id": guild_id})
        except Refused as refused:
            if refused.error is not UNKNOWN_GUILD:  # Its owner was faster.
                raise
    # The same IDs can come again, so nothing of them may be left when the undo ends.
    await finish_purges(world)
    if world.search is not None:
        await search.tidy(world)
    await course.save(state=State.UNDONE.value, phase="", channel="", reason="", subject="")


async def _created(world: World, run: Import) -> int | None:
    """Return the community of an import, if it exists and this import has created it."""
    return run.guild_id if await creator_of(world, run) == run.id else None


async def added_since(world: World, run: Import) -> UndoObject:
    """Count the members and messages that people have added to an import's community."""
    guild_id = await _created(world, run)
    snapshot = None if guild_id is None else (await world.home(guild_id)).snapshot
    if guild_id is None or snapshot is None:
        return UndoObject(members=0, messages=0, exact=True)
    runs = await world.directory.import_runs()
    starts = [each.id for each in runs if each.guild_id == guild_id and each.started_at_ms]
    messages = 0
    for channel_id in [*snapshot.channels, *await world.directory.thread_ids(guild_id)]:
        after = min(starts, default=0)
        while messages < MOST_COUNTED and (world.log.last_id(channel_id) or 0) > after:
            page = all_readable(await world.log.page(channel_id, 500, after=after))
            if not (ids := {each.id for each in page}):
                break
            messages += len(ids - await imported_between(world, channel_id, min(ids), max(ids)))
            after = max(ids)
    members = len(snapshot.members) - 1
    return UndoObject(members=members, messages=messages, exact=messages < MOST_COUNTED)
