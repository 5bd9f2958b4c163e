"""Follows the journal from a cursor. After a crash, some rows are processed again."""

import asyncio
import logging
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Container, Iterable
from operator import itemgetter

from hearth.actions.messages.reading import all_readable
from hearth.core.commits import Noun
from hearth.core.models.messages import Message
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.message_log import JournalRow, Kind
from hearth.world.world import World

logger = logging.getLogger(__name__)

ROWS = 1_000
ENTRIES = 1_000
"""Maximum entries in one step. A single row may have more, up to 1,024."""

MOST_READ = 10_000
"""Maximum entries that one step reads, with the imported ones that it leaves out."""

GROUP = 200
"""Entries that can be read, or sorted by their kind, without a noticeable pause."""

STEP = 25
"""Entries that are processed before the event loop gets its turn."""

PAUSE_S = 1.0
"""Pause between two rounds, so that new entries are processed together."""

LONGEST_PAUSE_S = 4.0
"""Pause after several failures because of storage."""

MAX_DRAIN_ROUNDS = 20
"""Limits `drain` on a busy server, whose journal never ends."""

_IMPORT = int(Kind.IMPORT)
_kind = itemgetter(0)

Place = tuple[int, int]
"""The IDs of a channel and of a message."""

Derive = Callable[[World, list[JournalRow]], Awaitable[tuple[list[Noun], list[Noun]]]]
"""Returns the nouns to save and to delete for some rows. A repetition must change nothing."""


async def follow(world: World, name: str, derive: Derive) -> None:
    """Follow the journal until cancelled."""
    await keep_taking(world, name, lambda: _take(world, name, derive))


async def keep_taking(
    world: World, name: str, take: Callable[[], Awaitable[tuple[int, bool]]]
) -> None:
    """Call `take` for new rows until cancelled. It returns their number, and whether more wait."""
    woken = asyncio.Event()
    world.logged_hooks.append(woken.set)
    pause = PAUSE_S
    while True:
        woken.clear()
        try:
            more = True
            while more:
                begun = time.monotonic()
                _, more = await take()
                if more:
                    await rest(begun)
            pause = PAUSE_S
            await woken.wait()
        except StorageFull as error:
            logger.warning("%s consumer=%s", error.reason, name)
            pause = min(2 * pause, LONGEST_PAUSE_S)
        except Exception:
            logger.exception("failed consumer=%s", name)
        await asyncio.sleep(pause)


async def step(world: World, name: str, derive: Derive) -> int:
    """Process the next rows of the journal; return their number."""
    taken, _ = await _take(world, name, derive)
    return taken


async def drain(world: World, name: str, derive: Derive) -> None:
    """Process all rows that the journal has by now, and those that this causes."""
    for _ in range(MAX_DRAIN_ROUNDS):
        taken, more = await _take(world, name, derive)
        while more:
            _, more = await _take(world, name, derive)
        if not taken:
            return


async def _take(world: World, name: str, derive: Derive) -> tuple[int, bool]:
    """Return how many rows were processed, and whether there are more."""
    async with world.consuming[name]:
        cursor = await world.directory.cursor(name)
        rows, more = await next_rows(world, cursor)
        if rows:
            await world.calls.share(patient=False)
            save, delete = await derive(world, rows)
            await world.directory.consume(name, rows[-1].n, save, delete)
    return len(rows), more


async def next_rows(
    world: World,
    after: int,
    imported: Callable[[int], bool] = lambda _: False,
    *,
    patient: bool = True,
) -> tuple[list[JournalRow], bool]:
    """Return the rows after row `after` for one step, and whether there are more.

    The rows list imported messages only of the channels that `imported` accepts. An import thus
    causes no further steps, each with a flush that posts would wait for. `patient` is that of
    `Calls.share`.
    """
    rows: list[JournalRow] = []
    read = kept = 0
    while len(rows) < ROWS and read < MOST_READ:
        wanted, before = ROWS - len(rows), read
        some = await world.log.journal(rows[-1].n if rows else after, wanted, GROUP)
        for row in some:
            read += len(row.entries)
            taken = _without_imported(row, imported) if _IMPORT in map(_kind, row.entries) else row
            kept += len(taken.entries)
            if rows and kept > ENTRIES:
                return rows, True
            rows.append(taken)
        if len(some) < wanted and read - before <= GROUP:
            return rows, False
        await world.calls.share(patient=patient)
    return rows, True


def _without_imported(row: JournalRow, but: Callable[[int], bool]) -> JournalRow:
    entries = [each for each in row.entries if each[0] != _IMPORT or but(each[1])]
    return row if len(entries) == len(row.entries) else JournalRow(row.n, tuple(entries))


async def entries_of(rows: list[JournalRow]) -> AsyncIterator[tuple[int, int, int]]:
    """Yield the entries of rows in order, with regular turns for the event loop."""
    seen = 0
    for row in rows:
        for entry in row.entries:
            seen += 1
            if not seen % STEP:
                await asyncio.sleep(0)
            yield entry


def places_of(rows: list[JournalRow], kinds: Container[int]) -> dict[Place, None]:
    """Return the messages that have an entry of one of these kinds, each once and in order."""
    return {entry[1:]: None for row in rows for entry in row.entries if entry[0] in kinds}


async def in_groups(world: World, rows: list[JournalRow]) -> AsyncIterator[list[JournalRow]]:
    """Yield rows with about `GROUP` entries at a time. Calls of clients pass in between."""
    start = entries = 0
    for end, row in enumerate(rows, 1):
        entries += len(row.entries)
        if entries >= GROUP or end == len(rows):
            if start or end < len(rows):
                await world.calls.share()
            yield rows[start:end]
            start, entries = end, 0


async def messages_at(
    world: World, places: Iterable[Place], *, patient: bool = False
) -> AsyncIterator[list[Message]]:
    """Yield the messages that still exist, a few at a time. Calls of clients pass in between."""
    wanted = list(places)
    for start in range(0, len(wanted), STEP):
        if len(wanted) > STEP:
            await world.calls.share(patient=patient)
        yield all_readable(world.log.get_many(wanted[start : start + STEP]))


async def rest(begun: float) -> None:
    """Pause for as long as the last step took, so that catching up does not slow down the chat."""
    await asyncio.sleep(min(time.monotonic() - begun, 1.0))
