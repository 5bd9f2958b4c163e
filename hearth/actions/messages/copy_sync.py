"""Empties the copies of deleted messages, titles and names, and refills them after an undo.

`core.erasure.as_copy` decides which messages are copies. `sync` compares one with its source as it
is now, so no operation has to remember its copies, and a repetition after a crash does no harm.
"""

import asyncio
import logging
import struct
import time
from collections.abc import Iterable
from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.messages.attachments import delete_files
from hearth.actions.messages.consumers.follow import messages_at, places_of, rest
from hearth.actions.messages.copies import copy_files, with_content_of
from hearth.actions.messages.reading import all_readable, load_named, readable
from hearth.core.commits import Commit
from hearth.core.erasure import as_copy, emptied
from hearth.core.errors import Refused
from hearth.core.events.messages import MessageUpdate
from hearth.core.ids import MAX_ID
from hearth.core.models.channels import Channel
from hearth.core.models.erasure import Copy
from hearth.core.models.guilds import Guild
from hearth.core.models.messages import Message, MessageFlag, MessageType
from hearth.core.models.polls import result_embeds
from hearth.core.models.undo import DeletedChannel
from hearth.core.models.users import User
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.message_log import Entry, JournalRow, Kind, Missing
from hearth.core.record import encode
from hearth.world.home import Home
from hearth.world.world import World

logger = logging.getLogger(__name__)

BACKFILL = "copies-backfill"
"""The cursor with the last channel whose older messages were searched for copies."""

PAGE = 400
DEBOUNCE_S, RETRY_S, IDLE_S = 1.0, 30.0, 600.0

_EMPTIED = MessageFlag.SOURCE_MESSAGE_DELETED


async def follow_journal(world: World, rows: list[JournalRow]) -> None:
    """Record new copies, and update the copies of changed messages. Raises `StorageFull`."""
    changed = {id for _, id in places_of(rows, {Kind.UPDATE, Kind.DELETE, Kind.RESTORE})}
    try:
        async for messages in messages_at(world, places_of(rows, {Kind.CREATE, Kind.RESTORE})):
            await _record(world, messages)
        await sync(world, await world.directory.copies_of(changed))
    except Refused as refused:
        raise StorageFull(refused.error.text) from refused


async def run_copy_sync(world: World) -> None:
    """Follow deletions of channels and accounts, which the journal lacks, until cancelled."""
    woken = asyncio.Event()

    def wake(home: object, before: object, commit: Commit) -> None:
        if commit.delete and any(
            isinstance(n, Channel | Guild | User | DeletedChannel) for n in commit.delete
        ):
            woken.set()

    world.receivers.append(wake)
    while True:
        woken.clear()
        pause_s = IDLE_S
        try:
            await sync_stale(world)
        except Exception as error:
            is_known = isinstance(error, Refused | StorageFull)
            logger.warning("copies not updated reason=%s", error, exc_info=not is_known)
            pause_s = RETRY_S
        await asyncio.sleep(DEBOUNCE_S)
        with suppress(TimeoutError):
            await asyncio.wait_for(woken.wait(), pause_s)


async def sync_stale(world: World) -> None:
    """Update all copies whose source channel or account has changed its state."""
    await _backfill(world)
    while stale := await world.directory.stale_copies(PAGE):
        await sync(world, stale)


async def _backfill(world: World) -> None:
    """Find the copies that earlier versions have written. This reads the whole log once."""
    directory, log = world.directory, world.log
    async with world.consuming[BACKFILL]:
        if (done := await directory.cursor(BACKFILL)) == MAX_ID:
            return
        unsaved = 0
        for channel_id in [id for id in await log.channels() if id > done]:
            after = 0
            while page := all_readable(await log.page(channel_id, PAGE, after=after)):
                begun = time.monotonic()
                await _record(world, page)
                await world.calls.share()
                await rest(begun)
                after, unsaved = page[0].id, unsaved + len(page)
            if unsaved >= 100 * PAGE:
                await directory.consume(BACKFILL, channel_id, (), ())
                unsaved = 0
        await directory.redact_titles(None)
        await directory.consume(BACKFILL, MAX_ID, (), ())


async def _record(world: World, messages: Iterable[Message]) -> None:
    """Store the copies among these messages. Their sources may be gone already."""
    if rows := [*filter(None, map(as_copy, messages))]:
        await world.write(rows)
        # The source of an imported copy may never have been on this server.
        await sync(world, [row for row in rows if not await _is_imported(world, row)])


async def _is_imported(world: World, row: Copy) -> bool:
    pages = await world.directory.imported_pages(row.channel_id, row.id, row.id)
    return any((row.id,) in struct.iter_unpack(">q", page.ids) for page in pages)


async def sync(world: World, rows: Iterable[Copy]) -> None:
    """Make these copies agree with their sources, in the log and in what is kept for an undo."""
    for row in rows:
        key = await world.home_of(row.channel_id) or 0
        async with world.keeping.setdefault(key, asyncio.Lock()):
            await _sync(world, await world.home(key), row)


async def _sync(world: World, home: Home, row: Copy) -> None:
    directory, channel_id = world.directory, row.source_channel_id or 0
    exists = bool(await directory.existing_channels([channel_id]))
    hidden = exists and await directory.is_deleted(channel_id)
    is_open = exists and not hidden
    while (copy := readable(world.log.get(row.channel_id, row.id))) is not None:
        after = await _from_source(world, row, copy) if is_open else None
        if await _store(world, home, copy, after or emptied(copy)):
            break
    for kept in [] if copy else await directory.kept_copies(row.id):
        old = readable(kept.record) if kept.channel_id == row.channel_id else None
        if old and not (is_open and await _from_source(world, row, old)):
            # Deleting the row first releases the files.
            await world.write([replace(kept, record=encode(emptied(old)))], [kept])
    if not exists:
        await world.write([], [row])
    elif hidden != row.hidden:
        await world.write([replace(row, hidden=hidden)])


async def _from_source(world: World, row: Copy, copy: Message) -> Message | None:
    """Return a copy as it must be while its source exists, or None if the source is gone."""
    place = row.source_channel_id or 0, row.source_id
    key = await world.home_of(row.channel_id) or 0
    if copy.type == MessageType.AUTO_MODERATION_ACTION:
        return None if await world.directory.deleted_among([row.source_id]) else copy
    if copy.type == MessageType.THREAD_CREATED:
        threads = await world.directory.threads(key, [row.source_id])
        return replace(copy, content=threads[0].channel.name) if threads else None
    source = readable(world.log.get(*place))
    if source is None or source.flags & _EMPTIED:
        return copy if place in world.log.damaged() else None
    # An export can name any message as the source of a copy.
    if await world.home_of(source.channel_id) != key and await _is_imported(world, row):
        return copy
    if copy.type == MessageType.POLL_RESULT:
        return replace(copy, embeds=result_embeds(source.poll)) if source.poll else copy
    # Readers of a copy must not get later edits this way. Published copies have their own rules.
    original = source.forward or source
    is_same = (copy.forward or copy).edited_at_ms == original.edited_at_ms
    if not (copy.flags & _EMPTIED and is_same and (copy.forward or row.hidden)):
        return copy
    files = await copy_files(world, source, copy.channel_id, copy.author_id)
    after = with_content_of(copy, source, files)
    mentions = {"mentions": original.mentions, "mention_roles": original.mention_roles}
    return replace(
        after,
        flags=after.flags & ~_EMPTIED | copy.flags & MessageFlag.SUPPRESS_EMBEDS,
        forward=copy.forward and replace(copy.forward, **mentions),
    )


async def _store(world: World, home: Home, before: Message, after: Message) -> bool:
    """Replace a message and tell its readers. Return False if it has changed meanwhile."""
    if after == before:
        return True
    await load_named(world, [after])
    await world.threads.load(home, after.channel_id)
    if readable(world.log.get(before.channel_id, before.id)) != before:
        return False
    is_shown = home.snapshot is not None and home.snapshot.channel(after.channel_id) is not None
    with suppress(Missing):
        entry = Entry(Kind.UPDATE, after.channel_id, after.id, encode(after))
        await world.post(home, entry, *([MessageUpdate(after)] if is_shown else []))
    await delete_files(world, [f for f in before.attachments if f not in after.attachments])
    return True
