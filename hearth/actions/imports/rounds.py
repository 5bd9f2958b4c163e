"""The work of a running import. One round brings everything that is new at the source."""

import asyncio
from typing import Any

from hearth.actions.imports.course import Course, closing
from hearth.actions.imports.message_rounds import ChannelCopy
from hearth.actions.imports.pace import Pace
from hearth.actions.imports.structure_rounds import Structure
from hearth.core.imports.state import Counts, State
from hearth.core.ports.imports import Source

LANES = 4
"""Channels that are read at the same time with a bot. Each channel has its own rate limit."""


async def bring(course: Course) -> None:
    """Do one round, or rounds without end while the import follows. Raises `SourceFailed`."""
    world = course.world
    pace = Pace(world)
    async with closing(await course.open_source()) as source:
        while True:
            began_ms = world.wall_ms()
            await _round(course, source, pace)
            ended: dict[str, Any] = {"phase": "", "channel": "", "fetched_at_ms": began_ms}
            if not course.run.follow:
                await course.save(state=State.DONE.value, token=None, **ended)
                return
            await course.save(state=State.FOLLOWING.value, **ended)
            await asyncio.sleep(world.importing.follow_s)


async def _round(course: Course, source: Source, pace: Pace) -> None:
    pace.require_room()
    await course.save(phase="structure")
    structure = await Structure.found(course, source)
    places = await structure.bring_parts()
    if course.run.state == State.RUNNING:
        await course.save(phase="members")
        members = await structure.bring_people()
        await course.save(done=Counts(members=max(members - course.run.done.members, 0)))
    await course.save(phase="threads")
    places += await structure.bring_threads()
    await course.save(phase="messages", repeated=structure.repeated_losses())
    cursors, waiting = await _cursors(course), iter(places)

    async def lane() -> None:
        for place in waiting:
            await asyncio.sleep(0)  # Thousands of threads without news need no other wait.
            await ChannelCopy(structure, pace, place).bring(cursors.get(place.id, 0))

    lanes = [asyncio.create_task(lane()) for _ in range(LANES if course.run.token else 1)]
    try:
        await asyncio.wait(lanes, return_when=asyncio.FIRST_EXCEPTION)
    finally:
        for each in lanes:
            each.cancel()
        outcomes = await asyncio.gather(*lanes, return_exceptions=True)
    for outcome in outcomes:
        if isinstance(outcome, Exception):
            raise outcome
    await course.save(repeated=structure.repeated_losses())
    await pace.settled()


async def _cursors(course: Course) -> dict[int, int]:
    """Return the ID after which each channel goes on.

    A bot has seen every message up to there, also in earlier runs. Files may have had gaps.
    """
    directory, run = course.world.directory, course.run
    found: dict[int, int] = {}
    for each in await directory.import_runs():
        if each.id == run.id or (
            each.kind == run.kind == "discord" and each.guild_id == run.guild_id
        ):
            for cursor in await directory.import_cursors(each.id):
                found[cursor.channel_id] = max(cursor.last_id, found.get(cursor.channel_id, 0))
    return found
