"""Turns journal rows and pages of the message log into search documents."""

import asyncio
from bisect import bisect_left
from collections.abc import Container, Iterable, Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.consumers.journal import (
    ENTRIES_PER_YIELD,
    iter_messages,
    message_keys,
)
from hearth.actions.messages.render import (
    author_ids,
    decode_messages,
    fetch_referenced,
)
from hearth.core.messages.log import ADDITIONS, EntryKind, JournalRow
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message
from hearth.core.messages.search.index import (
    IndexProgress,
    SearchDocument,
    build_document,
)
from hearth.runtime.runtime import Runtime

_CREATE_KINDS = EntryKind.CREATE, EntryKind.IMPORT
_INDEXED_KINDS = ADDITIONS | {EntryKind.UPDATE, EntryKind.DELETE, EntryKind.PIN, EntryKind.UNPIN}


class IndexChanges(Struct):
    """The index changes for the journal rows up to `cursor`."""

    cursor: int = 0
    rows: int = 0
    has_more: bool = False
    bulk: bool = False
    documents: dict[int, SearchDocument] = {}
    deleted_ids: set[int] = set()
    """The changed messages that have no document."""


async def collect_changes(runtime: Runtime, changes: IndexChanges, rows: list[JournalRow]) -> None:
    """Add the effect of the next rows."""
    touched = message_keys(rows, _INDEXED_KINDS)
    # A pin has its own entry, so new messages without one need no lookup.
    unpinned = message_keys(rows, _CREATE_KINDS).keys() - message_keys(rows, {EntryKind.PIN})
    may_be_pinned = {id for _, id in touched.keys() - unpinned}
    documents: dict[int, SearchDocument] = {}
    async for messages in iter_messages(runtime, touched, low_priority=runtime.search.ready):
        pins = await pinned_ids(runtime, {m.channel_id for m in messages if m.id in may_be_pinned})
        documents |= {item.id: item for item in await build_documents(runtime, messages, pins)}
    for id in {id for _, id in touched} - documents.keys():
        changes.deleted_ids.add(id)
        changes.documents.pop(id, None)
    changes.documents |= documents
    changes.cursor, changes.rows = rows[-1].n, changes.rows + len(rows)


async def build_documents(
    runtime: Runtime, messages: Sequence[Message], pins: Container[int]
) -> list[SearchDocument]:
    """Return the documents of these messages. System and encrypted messages have none."""
    documents: list[SearchDocument] = []
    await runtime.load_users(author_ids(messages))
    referenced = await fetch_referenced(runtime, messages)
    for i, message in enumerate(messages):
        # Search is down until the build ends, so do not yield to requests.
        if not runtime.search.ready:
            if i and not i % ENTRIES_PER_YIELD:
                await asyncio.sleep(0)
        elif i:  # The longest message takes tens of milliseconds.
            await runtime.load.yield_if_due()
        if message.type not in USER_MESSAGE_TYPES or message.ciphertext is not None:
            continue
        channel_id = message.channel_id
        aggregate_id = runtime.cached_aggregate_id_of(channel_id) or await runtime.aggregate_id_of(
            channel_id
        )
        if aggregate_id is None:
            continue
        documents.append(
            build_document(
                message,
                aggregate_id,
                _author_type(runtime, message),
                pinned=message.id in pins,
                replied_to=None if (other := referenced[i]) is None else other.author_id,
            )
        )
    return documents


async def pinned_ids(runtime: Runtime, channel_ids: Iterable[int]) -> set[int]:
    """Return the pinned messages of some channels."""
    return {id for channel_id in channel_ids for _, id in await runtime.log.pins(channel_id)}


def _author_type(runtime: Runtime, message: Message) -> str:
    if message.by_webhook:
        return "webhook"
    user = runtime.cached_user(message.author_id)
    return "bot" if user is not None and user.bot else "user"


async def scan_channels(
    runtime: Runtime, channels: Sequence[int], progress: IndexProgress, limit: int
) -> tuple[list[SearchDocument], IndexProgress, int]:
    """Read about `limit` more messages. Return their documents, the progress and the work done."""
    # Threads are many and small, so one step takes several channels.
    documents: list[SearchDocument] = []
    size = 0
    for channel_id in channels[bisect_left(channels, progress.channel_id) :]:
        after = progress.message_id if channel_id == progress.channel_id else 0
        records = await runtime.log.page(channel_id, limit, after=after)
        messages = decode_messages(records)
        pins = await pinned_ids(runtime, [channel_id] if messages else [])
        documents += await build_documents(runtime, messages, pins)
        if len(records) < limit:
            progress = replace(progress, channel_id=channel_id + 1, message_id=0)
        else:
            last = max((message.id for message in messages), default=after)
            progress = replace(progress, channel_id=channel_id, message_id=last)
        size += max(len(records), 1)
        if size >= limit:
            break
    return documents, progress, size
