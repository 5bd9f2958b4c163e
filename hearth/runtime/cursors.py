"""The journal consumers' cursors: one for each consumer and journal, stored in SQL."""

from collections.abc import Iterable, Mapping, Sequence

from hearth.core.commits import Entity
from hearth.runtime.runtime import Runtime


def led_journals(runtime: Runtime) -> list[int]:
    """Return the journals that this process must consume."""
    partitions = runtime.jobs.partitions
    return [n for n in runtime.log.journals() if partitions is None or n in partitions]


def cursor_name(runtime: Runtime, consumer: str, journal: int) -> str:
    """Return the stored name of a cursor."""
    return f"{consumer}/{journal}" if runtime.log.is_partitioned else consumer


async def load_cursors(runtime: Runtime, consumer: str, journals: Iterable[int]) -> dict[int, int]:
    """Return the last row that a consumer has finished in each of these journals."""
    names = {journal: cursor_name(runtime, consumer, journal) for journal in journals}
    stored = await runtime.metadata.cursors([*names.values()]) if names else {}
    return {journal: stored.get(name, 0) for journal, name in names.items()}


async def lagging_cursors(runtime: Runtime, consumer: str) -> dict[int, int]:
    """Return a consumer's cursors in the led journals with new rows. Idle ones cost no query."""
    # Cursors only grow, so a remembered one stays a lower bound even if its partition has moved.
    known = runtime.messages.known_cursors[consumer]
    ends = {
        journal: end
        for journal in led_journals(runtime)
        if (end := runtime.log.last_row(partition=journal)) > known.get(journal, 0)
    }
    known |= await load_cursors(runtime, consumer, ends)
    # `save_cursors` moves a journal to the end, so a busy one cannot starve the others.
    return {journal: row for journal, row in known.items() if row < ends.get(journal, 0)}


async def save_cursors(
    runtime: Runtime,
    consumer: str,
    cursors: Mapping[int, int],
    save: Sequence[Entity] = (),
    delete: Sequence[Entity] = (),
) -> None:
    """Advance cursors in one transaction with the rows derived from their journals."""
    named = {cursor_name(runtime, consumer, journal): row for journal, row in cursors.items()}
    if await runtime.metadata.consume_all(named, save, delete):
        known = runtime.messages.known_cursors[consumer]
        for journal, row in cursors.items():
            known.pop(journal, None)
            known[journal] = row
