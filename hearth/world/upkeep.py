"""Upkeep of the stores: deletes what nothing needs any more, and checks what is left."""

import asyncio
from collections.abc import Awaitable, Iterable, Sequence
from functools import partial

from hearth.core.ports.failures import StorageAway, StorageFull, Unusable
from hearth.core.record import decode
from hearth.world.world import World

CONSUMERS = ("unread", "attachments", "notifications", "crossposts")
"""Consumers of the journal (`hearth.actions.messages.consumers`)."""

PORTION = 1000
"""Channels that are looked up at once."""

KEEP_ROWS = 100_000
"""Number of journal rows that stay after all consumers have read them, for `check`."""

PURGING = "purge-channels"
"""The name of the tasks that delete the messages of channels."""


def purge(world: World, channel_ids: Iterable[int]) -> None:
    """Delete the messages of deleted channels in the background."""
    world.tasks.start(_purge_all(world, list(channel_ids)), name=PURGING)


async def _purge_all(world: World, channel_ids: list[int]) -> None:
    for channel_id in channel_ids:
        await _purge(world, channel_id)


async def _purge(world: World, channel_id: int) -> None:
    """Delete the messages of a channel. While their storage is away, wait for it."""
    while True:
        try:
            await world.log.purge(channel_id)
        except StorageAway as error:
            await asyncio.sleep(error.retry_s)
        else:
            return


async def purge_orphans(world: World) -> None:
    """Delete the messages of channels that SQL does not have: what a crash left of a purge."""
    await _purge_all(world, await unknown_channels(world, await world.log.channels()))


async def finish_purges(world: World) -> None:
    """Return once no deleted channel has messages or a purge, so that its ID can be used again."""
    await world.tasks.wait(PURGING)
    await purge_orphans(world)


async def unknown_channels(world: World, channel_ids: Sequence[int]) -> list[int]:
    """Return those of these channels that SQL does not have."""
    found: list[int] = []
    for start in range(0, len(channel_ids), PORTION):
        some = channel_ids[start : start + PORTION]
        there = await world.directory.existing_channels(some)
        found += [each for each in some if each not in there]
    return found


async def redact(redaction: Awaitable[None]) -> None:
    """Await a redaction of the directory. Like `World.write`, raise a 503 if the disk is full."""
    try:
        await redaction
    except StorageFull as error:
        raise error.refused() from error


async def trim_journal(world: World) -> int:
    """Delete rows of the journal that every consumer has read long ago; return their number."""
    done = [await world.directory.cursor(consumer) for consumer in CONSUMERS]
    return await world.log.trim(min(done) - KEEP_ROWS)


async def check(world: World, *, files: bool = True) -> list[str]:
    """Return a sentence for each fault in the stored data; none if all is well.

    Without `files`, people's files are not read.
    """
    parts = [world.directory.check, partial(world.log.check, decode)]
    if files:
        parts.append(partial(_check_files, world))
    parts.append(partial(_check_consumers, world))
    if world.search is not None:
        parts.append(world.search.check)
    faults: list[str] = []
    for part in parts:
        try:
            faults += await part()
        except Unusable as error:  # A damaged store must not hide what is wrong elsewhere.
            faults.append(str(error))
    return faults


async def _check_files(world: World) -> list[str]:
    """Name the files that are gone or damaged."""
    await world.blobs.compare()
    lost: list[bytes] = []
    after = b""
    while held := await world.directory.held_blobs(after, 500):
        after = held[-1]
        lost += [each for each in held if await world.blobs.size(each) is None]
    damaged = [each for each in world.blobs.damaged() if each not in lost]
    return [
        *(f"File {each.hex()} is gone, and something refers to it." for each in lost),
        *(f"File {each.hex()} is damaged: its bytes do not match its name." for each in damaged),
    ]


async def _check_consumers(world: World) -> list[str]:
    """Name the consumers whose place in the journal is gone."""
    faults: list[str] = []
    for consumer in CONSUMERS:
        cursor = await world.directory.cursor(consumer)
        rows = await world.log.journal(cursor - 1, 1) if cursor else []
        if cursor and (not rows or rows[0].n != cursor):
            faults.append(f"consumer {consumer} is at row {cursor}, which the journal lacks")
    return faults
