"""Storage maintenance: garbage collection and integrity checks."""

import asyncio
from collections.abc import Awaitable, Iterable, Sequence
from functools import partial

from hearth.core.messages.record import decode_record
from hearth.core.ports.errors import StorageFullError, StorageOpenError, StorageUnavailableError
from hearth.runtime.runtime import Runtime

CONSUMERS = ("unread", "attachments", "notifications", "crossposts")
"""Consumers of the journal (`hearth.actions.messages.consumers`)."""

BATCH_SIZE = 1000
"""Batch size for channel lookups."""

RETAINED_JOURNAL_ROWS = 100_000
"""How many fully consumed journal rows are retained for `check_stores`."""

PURGE_TASK = "purge-channels"
"""The task name for channel purges."""


def purge_channels(runtime: Runtime, channel_ids: Iterable[int]) -> None:
    """Delete the messages of deleted channels in the background."""
    runtime.tasks.start(_purge_all(runtime, list(channel_ids)), name=PURGE_TASK)


async def _purge_all(runtime: Runtime, channel_ids: list[int]) -> None:
    for channel_id in channel_ids:
        await _purge(runtime, channel_id)


async def _purge(runtime: Runtime, channel_id: int) -> None:
    """Purge a channel's messages, waiting out any storage outage."""
    while True:
        try:
            await runtime.log.purge(channel_id)
        except StorageUnavailableError as error:
            await asyncio.sleep(error.retry_s)
        else:
            return


async def purge_orphans(runtime: Runtime) -> None:
    """Finish purges that a crash interrupted: delete messages whose channel is not in SQL."""
    await _purge_all(runtime, await unknown_channels(runtime, await runtime.log.channels()))


async def finish_purges(runtime: Runtime) -> None:
    """Wait until all deleted channels are purged, so their IDs can be reused."""
    await runtime.tasks.wait(PURGE_TASK)
    await purge_orphans(runtime)


async def unknown_channels(runtime: Runtime, channel_ids: Sequence[int]) -> list[int]:
    """Return the channels that are missing from SQL."""
    unknown: list[int] = []
    for start in range(0, len(channel_ids), BATCH_SIZE):
        batch = channel_ids[start : start + BATCH_SIZE]
        existing = await runtime.metadata.existing_channels(batch)
        unknown += [channel_id for channel_id in batch if channel_id not in existing]
    return unknown


async def redact(redaction: Awaitable[None]) -> None:
    """Await a metadata redaction. Like `Runtime.write`, raise a 503 if the disk is full."""
    try:
        await redaction
    except StorageFullError as error:
        raise error.to_api_error() from error


async def trim_journal(runtime: Runtime) -> int:
    """Delete old journal rows that every consumer has read; return how many."""
    cursors = [await runtime.metadata.cursor(consumer) for consumer in CONSUMERS]
    return await runtime.log.trim(min(cursors) - RETAINED_JOURNAL_ROWS)


async def check_stores(runtime: Runtime, *, files: bool = True) -> list[str]:
    """Describe each problem found in the stored data.

    Uploads are checked only if `files` is set.
    """
    parts = [runtime.metadata.check, partial(runtime.log.check, decode_record)]
    if files:
        parts.append(partial(_check_files, runtime))
    parts.append(partial(_check_consumers, runtime))
    if runtime.search.index is not None:
        parts.append(runtime.search.index.check)
    problems: list[str] = []
    for part in parts:
        try:
            problems += await part()
        except StorageOpenError as error:  # A damaged store must not hide what is wrong elsewhere.
            problems.append(str(error))
    return problems


async def _check_files(runtime: Runtime) -> list[str]:
    """Report missing and corrupt files."""
    await runtime.blobs.verify_all()
    lost: list[bytes] = []
    after = b""
    while referenced := await runtime.metadata.referenced_blobs(after, 500):
        after = referenced[-1]
        lost += [blob for blob in referenced if await runtime.blobs.size(blob) is None]
    damaged = [blob for blob in runtime.blobs.damaged() if blob not in lost]
    return [
        *(f"File {blob.hex()} is gone, and something refers to it." for blob in lost),
        *(f"File {blob.hex()} is damaged: its bytes do not match its name." for blob in damaged),
    ]


async def _check_consumers(runtime: Runtime) -> list[str]:
    """Report consumers whose journal position no longer exists."""
    problems: list[str] = []
    for consumer in CONSUMERS:
        cursor = await runtime.metadata.cursor(consumer)
        rows = await runtime.log.journal(cursor - 1, 1) if cursor else []
        if cursor and (not rows or rows[0].n != cursor):
            problems.append(f"consumer {consumer} is at row {cursor}, which the journal lacks")
    return problems
