"""The work of a running import. One round brings everything that is new at the source."""

import asyncio

from hearth.actions.imports import ledger
from hearth.actions.imports.course import Course, closing
from hearth.actions.imports.message_rounds import ChannelCopy
from hearth.actions.imports.pace import Pace
from hearth.actions.imports.structure_rounds import Place, Structure
from hearth.core.imports.state import Counts, State
from hearth.core.ports.imports import Source, SourceFailed

LANES = 4
"""Channels that are read at the same time with a bot. Each channel has its own rate limit."""

PASSING = frozenset(
    {"source_unreachable", "source_blocked", "source_strange", "rate_limited", "pages_missing"}
)
"""Failures after which an import that follows its source tries again by itself."""


async def bring(course: Course) -> None:
    """Do one round, or rounds without end while the import follows. Raises `SourceFailed`."""
    pace, is_first = Pace(course.world), True
    async with closing(await course.open_source()) as source:
        while True:
            try:
                await _round(course, source, pace, is_first=is_first)
                is_first = False
            except SourceFailed as failure:
                if course.run.state != State.FOLLOWING or failure.reason not in PASSING:
                    raise
                await course.save(phase="", reason=failure.reason)
            if not course.run.follow:
                return
            await asyncio.sleep(course.world.importing.follow_s)


async def _round(course: Course, source: Source, pace: Pace, *, is_first: bool) -> None:
    began_ms = course.world.wall_ms()
    pace.require_room()
    await course.save(phase="structure")
    structure = await Structure.found(course, source)
    places = await structure.bring_parts()
    if course.run.state == State.RUNNING:
        await course.save(phase="members")
        members = await structure.bring_people(pace)
        if not course.run.again:  # A later run cannot tell which members are new.
            await course.save(done=Counts(members=max(members - course.run.done.members, 0)))
    await course.save(phase="threads")
    places += await structure.bring_threads(pace)
    if is_first and not structure.is_new:
        await ledger.add_changed(course.world, {each.id for each in places})
    await course.save(phase="messages", repeated=structure.repeated_losses())
    await _bring_messages(structure, pace, places, revisit=is_first and course.run.again)
    await pace.settled()
    follows = course.run.follow
    await course.save(
        repeated=structure.repeated_losses(),
        state=(State.FOLLOWING if follows else State.DONE).value,
        token=course.run.token if follows else None,
        phase="",
        channel="",
        reason="",
        fetched_at_ms=began_ms,
    )


async def _bring_messages(
    structure: Structure, pace: Pace, places: list[Place], *, revisit: bool
) -> None:
    course = structure.course
    cursors, waiting = await _cursors(course), iter(places)

    async def lane() -> None:
        for place in waiting:
            await asyncio.sleep(0)  # Thousands of threads without news need no other wait.
            gaps = structure.gaps(place.id) if revisit else []
            await ChannelCopy(structure, pace, place).bring(cursors.get(place.id, 0), gaps)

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
