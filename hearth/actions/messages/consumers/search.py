"""Keeps the search index: follows the journal, and builds the index from the message log.

The journal cursor is part of each transaction of the index. A message is indexed as it is now, so
processing a row twice changes nothing. If the journal no longer has the rows behind the cursor, the
index is rebuilt.
"""

import asyncio
import logging
import time
from collections.abc import Container, Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.consumers.follow import (
    STEP,
    in_groups,
    messages_at,
    next_rows,
    places_of,
    rest,
)
from hearth.actions.messages.reading import all_readable, author_ids, readable
from hearth.core.models.messages import WRITTEN, Message
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.message_log import ADDITIONS, JournalRow, Kind
from hearth.core.search import Document, Progress, Search, document
from hearth.world.upkeep import unknown_channels
from hearth.world.world import World

logger = logging.getLogger(__name__)

PAGE = 1_000
"""Messages that are indexed in one step of a build."""

PAUSE_S = 1.0
"""Pause between two rounds, so that new messages are indexed together."""

PIECE = 4
"""Messages that become documents before calls of clients can pass."""

BULK, MOST_BULK = 500, 4_000
"""Imported messages that make a bulk on a server in use, and the size at which it is written.

Larger changes write fewer bytes for each message.
"""

BUSY = 200
"""Messages of one round that make a bulk too. Flushes of the index would delay further posts."""

FAILED_S = 5.0
TIDY_S = 3600.0

_NEW = Kind.CREATE, Kind.IMPORT
_CHANGES = ADDITIONS | {Kind.UPDATE, Kind.DELETE, Kind.PIN, Kind.UNPIN}


async def run(world: World) -> None:
    """Build and follow until cancelled."""
    search, indexing = world.search, world.indexing
    if search is None:
        return
    woken = asyncio.Event()

    def logged() -> None:
        woken.set()
        if indexing.since is None:
            indexing.since = world.clock.now()

    world.logged_hooks.append(logged)
    tidied = -TIDY_S
    indexing.since = world.clock.now()
    while True:
        woken.clear()
        since = indexing.since
        try:
            await catch_up(world)
            if world.clock.now() - tidied >= TIDY_S:
                await tidy(world)
                tidied = world.clock.now()
            await woken.wait()
            await asyncio.sleep(PAUSE_S)
        except asyncio.CancelledError:
            raise
        except Exception as error:
            indexing.since = since or world.clock.now()
            if isinstance(error, StorageFull):
                logger.warning("%s consumer=search", error.reason)
            else:
                logger.exception("failed consumer=search")
            await asyncio.sleep(FAILED_S)


async def catch_up(world: World) -> None:
    """Build the index if necessary, and process all rows that the journal has by now."""
    more, calls = True, world.calls
    while more:
        begun = time.monotonic()
        _, more = await _step(world)
        if more and (calls.crowded if world.indexing.ready else calls.in_use):
            await rest(begun)
    world.indexing.ready = True


async def step(world: World) -> int:
    """Do the next piece of work; return its size, 0 if all is done."""
    done, _ = await _step(world)
    return done


async def _step(world: World) -> tuple[int, bool]:
    """Return how much was done, and whether there is more."""
    search, indexing = world.search, world.indexing
    assert search is not None
    async with indexing.turn:
        progress = await search.progress()
        if not progress.built:
            indexing.ready = indexing.renewing = progress.renewing
            if not progress.cursor and not progress.channel_id:
                # The build reads the log as it is now. Later changes are behind this row.
                progress = Progress(await _end(world))
        if await _has_gap(world, progress):
            logger.warning("search index is rebuilt reason=journal cursor=%d", progress.cursor)
            await search.clear()
            return 1, True
        since, indexing.since = indexing.since, None
        changes = await _next_changes(world, progress.cursor)
        if changes.rows:
            progress, documents = replace(progress, cursor=changes.cursor), changes.documents
            await search.put([*documents.values()], changes.gone, progress, bulk=changes.bulk)
        indexing.row = progress.cursor
        if changes.more and indexing.since is None:
            indexing.since = since
        if progress.built:
            indexing.renewing = False
            return changes.rows, changes.more
        return changes.rows + await _build(world, search, progress), True


async def _has_gap(world: World, progress: Progress) -> bool:
    """Return whether the journal misses rows that the index has not processed."""
    # The last row that was processed must still be there, or the very first one.
    last = await world.log.journal(max(progress.cursor - 1, 0), 1)
    if progress.cursor:
        return not last or last[0].n != progress.cursor
    return progress.built and bool(last) and last[0].n != 1


class _Changes(Struct):
    """The effect of some rows of the journal, which end with row `cursor`."""

    cursor: int
    rows: int = 0
    more: bool = False
    bulk: bool = False
    documents: dict[int, Document] = {}
    gone: set[int] = set()
    """The changed messages that have no document."""


async def _next_changes(world: World, after: int) -> _Changes:
    """Return the changes for one step. Rows are dropped early, to spare the garbage collector."""
    changes, imported = _Changes(after), 0
    while True:
        ready = world.indexing.ready
        rows, changes.more = await next_rows(world, changes.cursor, lambda _: True, patient=ready)
        async for some in in_groups(world, rows):
            await _add(world, changes, some)
        imported += (new := _imported(rows) if world.calls.in_use else 0)
        if not (BULK <= imported < MOST_BULK and changes.more and new):
            is_busy = len(changes.documents) >= BUSY and world.calls.in_use
            changes.bulk = imported >= BULK or is_busy
            return changes
        rows.clear()
        await world.calls.share()


def _imported(rows: list[JournalRow]) -> int:
    return [entry[0] for row in rows for entry in row.entries].count(Kind.IMPORT)


async def _add(world: World, changes: _Changes, rows: list[JournalRow]) -> None:
    """Add the effect of the next rows."""
    touched = places_of(rows, _CHANGES)
    # A pin has its own entry, so new messages without one need no lookup.
    unpinned = places_of(rows, _NEW).keys() - places_of(rows, {Kind.PIN})
    may_be_pinned = {id for _, id in touched.keys() - unpinned}
    found: dict[int, Document] = {}
    async for messages in messages_at(world, touched, patient=world.indexing.ready):
        found |= {each.id: each for each in await _documents(world, messages, may_be_pinned)}
    for id in {id for _, id in touched} - found.keys():
        changes.gone.add(id)
        changes.documents.pop(id, None)
    changes.documents |= found
    changes.cursor, changes.rows = rows[-1].n, changes.rows + len(rows)


async def _documents(
    world: World, messages: Sequence[Message], may_be_pinned: Container[int]
) -> list[Document]:
    """Return the documents of these messages. System messages have none."""
    found: list[Document] = []
    await world.load_users(author_ids(messages))
    for i, message in enumerate(messages):
        if not world.indexing.ready:  # Nobody can search yet, so do not wait for calls.
            if i and not i % STEP:
                await asyncio.sleep(0)
        elif i % PIECE == 1:
            await world.calls.share()
        if message.type not in WRITTEN:
            continue
        channel_id = message.channel_id
        home = world.known_home_of(channel_id) or await world.home_of(channel_id)
        if home is None:
            continue
        pinned = message.id in may_be_pinned and world.log.pinned(channel_id, message.id)
        found.append(
            document(
                message,
                home,
                _author_type(world, message),
                pinned=pinned,
                replied_to=_replied_to(world, message),
            )
        )
    return found


def _author_type(world: World, message: Message) -> str:
    if message.by_webhook:
        return "webhook"
    user = world.known_user(message.author_id)
    return "bot" if user is not None and user.bot else "user"


def _replied_to(world: World, message: Message) -> int | None:
    reference = message.reference
    if reference is None or not message.shows_referenced:
        return None
    other = readable(world.log.get(reference.channel_id, reference.message_id))
    return None if other is None else other.author_id


async def _build(world: World, search: Search, progress: Progress) -> int:
    """Index about a page of the log, channel by channel; return its size, at least 1."""
    channels = [each for each in await world.log.channels() if each >= progress.channel_id]
    if not channels:
        await search.put((), (), Progress(progress.cursor, built=True))
        if total := await search.count():
            logger.info("search index built documents=%d", total)
        return 1
    # Threads are many and small, so one step takes several channels.
    documents: list[Document] = []
    size = 0
    for channel_id in channels:
        after = progress.message_id if channel_id == progress.channel_id else 0
        records = await world.log.page(channel_id, PAGE, after=after)
        messages = all_readable(records)
        pins = frozenset(message_id for _, message_id in await world.log.pins(channel_id))
        documents += await _documents(world, messages, pins)
        if len(records) < PAGE:
            progress = replace(progress, channel_id=channel_id + 1, message_id=0)
        else:
            last = max((each.id for each in messages), default=after)
            progress = replace(progress, channel_id=channel_id, message_id=last)
        size += max(len(records), 1)
        if size >= PAGE:
            break
    await search.put(documents, (), progress)
    return size


async def _end(world: World) -> int:
    """Return the number of the last journal row."""
    end = 0
    while rows := await world.log.journal(end, 10_000):
        end = rows[-1].n
    return end


async def tidy(world: World) -> int:
    """Remove the messages of deleted channels; return their number."""
    search, gone = world.search, 0
    assert search is not None
    for channel_id in await unknown_channels(world, await search.channels()):
        while True:
            async with world.indexing.turn:
                ids = await search.of_channel(channel_id, PAGE)
                if not ids:
                    break
                await search.put((), ids, await search.progress())
                gone += len(ids)
    return gone
