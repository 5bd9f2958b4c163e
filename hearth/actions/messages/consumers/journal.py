"""The journal consumer loop. Delivery is at least once: rows can be replayed after a crash.

LMDB has one journal, and Cassandra one per partition. A consumer is one task either way: each batch
combines the new rows of all journals that this process leads.
"""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Container, Iterable, Mapping
from operator import itemgetter

from msgspec import Struct

from hearth.actions.messages.render import decode_messages
from hearth.core.batches import batched
from hearth.core.commits import Entity
from hearth.core.messages.log import EntryKind, JournalRow
from hearth.core.messages.models import Message
from hearth.runtime.cursors import lagging_cursors, save_cursors
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime

MAX_BATCH_ROWS = 1_000
MAX_BATCH_ENTRIES = 1_000
"""Maximum entries in one step. A single row may have more, up to 1,024."""

MAX_SCANNED_ENTRIES = 10_000
"""Includes the imported entries that a batch skips."""

CHUNK_ENTRIES = 200
"""Entries that can be read, or sorted by their kind, without a noticeable pause."""

ENTRIES_PER_YIELD = 25

BATCH_DELAY_S = 1.0
"""Lets new entries accumulate into a batch."""

MAX_RETRY_DELAY_S = 4.0
"""The backoff limit after storage errors."""

MAX_DRAIN_ROUNDS = 20
"""Limits `drain` on a busy server, whose journal never ends."""

_IMPORT = int(EntryKind.IMPORT)
_kind = itemgetter(0)

MessageKey = tuple[int, int]

Derive = Callable[[Runtime, list[JournalRow]], Awaitable[tuple[list[Entity], list[Entity]]]]
"""Maps journal rows to the entities to save and delete. Must be idempotent."""

ProcessBatch = Callable[[], Awaitable[tuple[int, bool]]]
"""Processes the next rows. Returns their number, and whether more follow."""


class JournalBatch(Struct):
    """The next rows of several journals, and whether more follow."""

    by_journal: dict[int, list[JournalRow]] = {}
    has_more: bool = False

    @property
    def rows(self) -> list[JournalRow]:
        """All rows. A channel has one journal, so its changes are in order."""
        return [row for rows in self.by_journal.values() for row in rows]

    @property
    def cursors(self) -> dict[int, int]:
        """The last row of each journal."""
        return {journal: rows[-1].n for journal, rows in self.by_journal.items()}


def on_journal_change(runtime: Runtime, callback: Callable[[], None]) -> None:
    """Call back whenever there may be new rows to consume."""
    runtime.after_batch_hooks.append(callback)
    runtime.partitions.acquired.append(lambda _: callback())


async def run_consumer(runtime: Runtime, name: str, derive: Derive) -> None:
    """Follow the journal until canceled."""
    await run_consumer_loop(runtime, name, lambda: _process_batch(runtime, name, derive))


async def run_consumer_loop(runtime: Runtime, name: str, process_batch: ProcessBatch) -> None:
    """Call `process_batch` whenever the journal grows."""
    wakeup = asyncio.Event()
    on_journal_change(runtime, wakeup.set)

    async def consume() -> None:
        has_more = True
        while has_more:
            started_at = time.monotonic()
            _, has_more = await process_batch()
            if has_more:
                await throttle_since(started_at)

    await supervise(
        name,
        consume,
        wakeup=wakeup,
        pause=lambda _: runtime.load.sleep(BATCH_DELAY_S),
        backoff=Backoff(BATCH_DELAY_S, MAX_RETRY_DELAY_S),
    )


async def consume_backlog(runtime: Runtime, name: str, derive: Derive) -> int:
    """Process the journal to its end, and return the row count."""
    return await run_batches(lambda: _process_batch(runtime, name, derive))


async def run_batches(process_batch: ProcessBatch) -> int:
    """Call `process_batch` until no rows follow, and return the row count."""
    total, has_more = 0, True
    while has_more:
        processed, has_more = await process_batch()
        total += processed
    return total


async def drain(
    runtime: Runtime, name: str, derive: Derive, rounds: int = MAX_DRAIN_ROUNDS
) -> None:
    """Process the journal to its end, including rows that the processing adds."""
    for _ in range(rounds):
        if not await consume_backlog(runtime, name, derive):
            return


async def _process_batch(runtime: Runtime, name: str, derive: Derive) -> tuple[int, bool]:
    """Return how many rows were processed, and whether there are more."""
    async with runtime.messages.consumer_locks[name], runtime.jobs.step():
        batch = await read_journals(runtime, await lagging_cursors(runtime, name))
        if rows := batch.rows:
            await runtime.load.yield_if_due(low_priority=False)
            await save_cursors(runtime, name, batch.cursors, *await derive(runtime, rows))
    return len(rows), batch.has_more


async def read_journals(
    runtime: Runtime,
    cursors: Mapping[int, int],
    imported: Callable[[int], bool] = lambda _: False,
    *,
    low_priority: bool = True,
) -> JournalBatch:
    """Like `read_journal_batch`, for several journals. Those that come first take priority."""
    batch, size = JournalBatch(), 0
    for journal, after in cursors.items():
        if size > MAX_BATCH_ENTRIES:
            batch.has_more = True
            break
        rows, has_more = await read_journal_batch(
            runtime, after, imported, low_priority=low_priority, journal=journal
        )
        batch.has_more |= has_more
        if rows:
            batch.by_journal[journal] = rows
            size += sum(len(row.entries) for row in rows)
    return batch


async def read_journal_batch(
    runtime: Runtime,
    after: int,
    imported: Callable[[int], bool] = lambda _: False,
    *,
    low_priority: bool = True,
    journal: int = 0,
) -> tuple[list[JournalRow], bool]:
    """Return the next batch of rows after `after`, and whether more follow.

    Imported messages are included only for channels that `imported` accepts. Otherwise an import
    would cause extra batches, whose flushes delay new messages. `low_priority` is passed to
    `LoadTracker.yield_if_due`.
    """
    rows: list[JournalRow] = []
    read = included = 0
    while len(rows) < MAX_BATCH_ROWS and read < MAX_SCANNED_ENTRIES:
        limit, before = MAX_BATCH_ROWS - len(rows), read
        chunk = await runtime.log.journal(
            rows[-1].n if rows else after, limit, CHUNK_ENTRIES, partition=journal
        )
        for row in chunk:
            read += len(row.entries)
            filtered = (
                _without_imported(row, imported) if _IMPORT in map(_kind, row.entries) else row
            )
            included += len(filtered.entries)
            if rows and included > MAX_BATCH_ENTRIES:
                return rows, True
            rows.append(filtered)
        if len(chunk) < limit and read - before <= CHUNK_ENTRIES:
            return rows, False
        await runtime.load.yield_if_due(low_priority=low_priority)
    return rows, True


def _without_imported(row: JournalRow, include: Callable[[int], bool]) -> JournalRow:
    entries = [entry for entry in row.entries if entry[0] != _IMPORT or include(entry[1])]
    return row if len(entries) == len(row.entries) else JournalRow(row.n, tuple(entries))


async def iter_entries(rows: list[JournalRow]) -> AsyncIterator[tuple[int, int, int]]:
    """Iterate over the entries in order, periodically yielding to the event loop."""
    seen = 0
    for row in rows:
        for entry in row.entries:
            seen += 1
            if not seen % ENTRIES_PER_YIELD:
                await asyncio.sleep(0)
            yield entry


def message_keys(rows: list[JournalRow], kinds: Container[int]) -> dict[MessageKey, None]:
    """Return the keys of messages with entries of these kinds, deduplicated and in order."""
    return {entry[1:]: None for row in rows for entry in row.entries if entry[0] in kinds}


def moved_ids(rows: list[JournalRow]) -> set[int]:
    """Return the messages that a row deletes from one channel and restores in another."""
    ids: set[int] = set()
    for row in rows:
        if restored := {id for kind, _, id in row.entries if kind == EntryKind.RESTORE}:
            ids |= restored & {id for _, id in message_keys([row], {EntryKind.DELETE})}
    return ids


async def iter_chunks(runtime: Runtime, rows: list[JournalRow]) -> AsyncIterator[list[JournalRow]]:
    """Yield chunks of about `CHUNK_ENTRIES` entries, letting client requests run in between."""
    start = entries = 0
    for end, row in enumerate(rows, 1):
        entries += len(row.entries)
        if entries >= CHUNK_ENTRIES or end == len(rows):
            if start or end < len(rows):
                await runtime.load.yield_if_due()
            yield rows[start:end]
            start, entries = end, 0


async def iter_messages(
    runtime: Runtime, keys: Iterable[MessageKey], *, low_priority: bool = False
) -> AsyncIterator[list[Message]]:
    """Yield the messages that still exist in small batches, letting client requests run between."""
    requested = list(keys)
    for batch in batched(requested, ENTRIES_PER_YIELD):
        if len(requested) > ENTRIES_PER_YIELD:
            await runtime.load.yield_if_due(low_priority=low_priority)
        yield decode_messages(await runtime.log.fetch(batch))


async def throttle_since(started_at: float) -> None:
    """Pause for as long as the last step took, so that catching up does not slow down the chat."""
    await asyncio.sleep(min(time.monotonic() - started_at, 1.0))
