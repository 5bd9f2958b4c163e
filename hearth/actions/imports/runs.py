"""The tasks of imports. The stored state decides their work, so any owner process can go on."""

import asyncio
import logging
from contextlib import suppress

from hearth.actions.imports.checking import check
from hearth.actions.imports.course import Course
from hearth.actions.imports.rounds import bring
from hearth.actions.imports.undoing import undo
from hearth.actions.operator.alerts import raise_alert
from hearth.core.errors import STORAGE_FULL, Refused
from hearth.core.ids import created_ms
from hearth.core.imports.progress import printable
from hearth.core.imports.reasons import sentence
from hearth.core.imports.state import BUSY, DRAFTS, Import, State
from hearth.core.ports.failures import StorageAway, StorageFull
from hearth.core.ports.imports import SourceFailed
from hearth.world.world import World

logger = logging.getLogger(__name__)

ALERT = "import"
"""The key of the alert about a stopped import."""

DRAFT_MS = 24 * 3_600_000
"""Time after which a check that nobody has started is deleted, with its token."""

TIDY_S = 3600.0

RETRY_S = 5.0
"""Pause before the next attempt, while a storage server is away."""


async def keep_importing(world: World) -> None:
    """Go on with interrupted imports, and delete old checks. The tasks end with this one."""
    world.importing.indexed = True
    try:
        while True:
            pause_s = TIDY_S
            try:
                await _tend(world)
            except (Refused, StorageFull):
                pause_s = RETRY_S
            await asyncio.sleep(pause_s)
    finally:
        await halt_all(world)


async def _tend(world: World) -> None:
    async with world.importing.turn:
        for run in await world.directory.import_runs():
            if run.state in DRAFTS and created_ms(run.id) < world.wall_ms() - DRAFT_MS:
                await halt(world, run.id)
                await world.write([], [run])
            else:
                launch(world, run)


def launch(world: World, run: Import) -> None:
    """Start the task of a busy import, unless it has one."""
    tasks = world.importing.tasks
    if run.state in BUSY and run.id not in tasks:
        tasks[run.id] = world.tasks.start(_work(world, run.id), name=f"import-{run.id}")
        tasks[run.id].add_done_callback(lambda _: tasks.pop(run.id))


async def halt(world: World, import_id: int) -> None:
    """End the task of an import. Its progress is stored afterwards."""
    if (task := world.importing.tasks.get(import_id)) is not None:
        task.cancel()
        await asyncio.wait([task])


async def halt_all(world: World) -> None:
    """End the tasks of all imports. They go on at the next start."""
    await asyncio.gather(*(halt(world, each) for each in list(world.importing.tasks)))


async def _work(world: World, import_id: int) -> None:
    """Work until the import is no longer busy. Each attempt begins with the stored record."""
    while True:
        with suppress(Refused, StorageFull):
            run = await world.directory.import_run(import_id)
            if run is None or run.state not in BUSY or await _attempt(Course(world, run)):
                return
        await asyncio.sleep(RETRY_S)


async def _attempt(course: Course) -> bool:
    """Do an import's work, or store why it stops. Return False if another attempt must follow."""
    state, subject = course.run.state, ""
    try:
        await {State.CHECKING: check, State.UNDOING: undo}.get(State(state), bring)(course)
    except SourceFailed as failure:
        reason, subject = failure.reason, printable(failure.subject)
    except Exception as error:
        if isinstance(error, StorageAway) or isinstance(error.__cause__, StorageAway):
            return False
        if isinstance(error, StorageFull) or getattr(error, "error", None) is STORAGE_FULL:
            reason = "disk_full"
        else:
            reason = "fault"
            logger.exception("import failed id=%d", course.run.id)
    else:
        logger.info("import ended id=%d state=%s", course.run.id, course.run.state)
        return True
    logger.warning("import stopped id=%d reason=%s", course.run.id, reason)
    if state == State.UNDOING:
        return False
    if state == State.CHECKING:
        await course.save(state=State.FAILED.value, reason=reason, subject=subject, token=None)
    else:
        token = None if reason == "community_deleted" else course.run.token
        await course.save(state=State.STOPPED.value, reason=reason, subject=subject, token=token)
        text = f"The import {course.run.id} has stopped. {sentence(reason)}"
        await raise_alert(course.world, ALERT, text, "Resume, finish or undo the import.")
    return True
