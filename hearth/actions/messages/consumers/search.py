"""Keeps the search index: follows the journal, and builds the index from the message log.

The journal cursor is part of each transaction of the index. A message is indexed as it is now, so
processing a row twice changes nothing. If the journal no longer has the rows behind the cursor, the
index is rebuilt.
"""

import asyncio
import logging
import time
from collections.abc import Container, Sequence

from msgspec.structs import replace

from hearth.actions.messages.consumers.follow import STEP, messages_at, next_rows, places_of, rest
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

FAILED_S = 5.0
TIDY_S = 3600.0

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
    more = True
    while more:
        begun = time.monotonic()
        _, more = await _step(world)
        if more:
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
        rows, more = await next_rows(world, progress.cursor)
        if rows:
            progress = replace(progress, cursor=rows[-1].n)
            await _take(world, search, rows, progress)
        if more and indexing.since is None:
            indexing.since = since
        if progress.built:
            indexing.renewing = False
            return len(rows), more
        return len(rows) + await _build(world, search, progress), True


async def _has_gap(world: World, progress: Progress) -> bool:
    """Return whether the journal misses rows that the index has not processed."""
    # The last row that was processed must still be there, or the very first one.
    last = await world.log.journal(max(progress.cursor - 1, 0), 1)
    if progress.cursor:
        return not last or last[0].n != progress.cursor
    return progress.built and bool(last) and last[0].n != 1


async def _take(world: World, search: Search, rows: list[JournalRow], progress: Progress) -> None:
    """Index the messages that these rows changed."""
    touched = places_of(rows, _CHANGES)
    # A pin has its own entry, so new messages without one need no lookup.
    unpinned = places_of(rows, {Kind.CREATE, Kind.IMPORT}).keys() - places_of(rows, {Kind.PIN})
    may_be_pinned = {id for _, id in touched.keys() - unpinned}
    documents: list[Document] = []
    async for messages in messages_at(world, touched):
        documents += await _documents(world, messages, may_be_pinned)
    gone = {id for _, id in touched} - {each.id for each in documents}
    await search.put(documents, gone, progress)


async def _documents(
    world: World, messages: Sequence[Message], may_be_pinned: Container[int]
) -> list[Document]:
    """Return the documents of these messages. System messages have none."""
    found: list[Document] = []
    await world.load_users(author_ids(messages))
    for i, message in enumerate(messages):
        if i and not i % STEP:
            await asyncio.sleep(0)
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
