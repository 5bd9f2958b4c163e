"""Recovers message events that a previous leader stored but never sent to a worker."""

import asyncio
from collections.abc import Container, Mapping

from msgspec import Struct

from hearth.actions.messages.render import try_decode_message
from hearth.core.commits import Commit, encode_commit
from hearth.core.events.base import Event
from hearth.core.messages.events import MessageCreate, MessageDelete, MessageUpdate
from hearth.core.messages.log import EntryKind, MessageLog
from hearth.core.messages.models import Message
from hearth.runtime.runtime import Runtime

MAX_ROWS = 2000
"""Maximum journal rows that a worker can miss and keep its sessions."""


class MissedChanges(Struct, array_like=True):
    """The message changes that a worker missed."""

    commits: list[bytes] = []
    homes: set[int] = set[int]()
    """Aggregates with changes that the journal does not describe fully, such as reactions."""


async def find_missed_changes(
    runtime: Runtime, ranges: Mapping[int, tuple[int, int]], replicas: Container[int] | None
) -> MissedChanges | None:
    """Return the changes of some rows of each journal, or None if they are unknown.

    A range excludes its start and includes its end. With `replicas`, only these aggregates count.
    """
    counts = [last - after for after, last in ranges.values()]
    if min(counts, default=0) < 0 or sum(counts) > MAX_ROWS:
        return None
    entries: list[tuple[int, int, int]] = []
    for partition, (after, last) in ranges.items():
        rows = await runtime.log.journal(after, last - after, partition=partition)
        if [row.n for row in rows if row.entries] != [*range(after + 1, last + 1)]:
            return None
        entries += [entry for row in rows for entry in row.entries]
    missed = MissedChanges()
    unknown = {entry[1] for entry in entries if runtime.cached_aggregate_id_of(entry[1]) is None}
    await asyncio.gather(*map(runtime.aggregate_id_of, unknown))
    for kind, channel_id, message_id in entries:
        aggregate_id = runtime.cached_aggregate_id_of(channel_id)
        if aggregate_id is None or (replicas is not None and aggregate_id not in replicas):
            continue
        if kind not in (EntryKind.CREATE, EntryKind.UPDATE, EntryKind.DELETE):
            missed.homes.add(aggregate_id)
        elif (event := await _rebuild_event(runtime.log, kind, channel_id, message_id)) is not None:
            missed.commits.append(encode_commit(Commit(aggregate_id, 0, 0, events=[event])))
    return missed


async def _rebuild_event(
    log: MessageLog, kind: int, channel_id: int, message_id: int
) -> Event | None:
    """Return the event of a change, or None if its message was deleted since."""
    if kind == EntryKind.DELETE:
        return MessageDelete(channel_id, message_id)
    message = await _fetch(log, channel_id, message_id)
    if message is None:
        return None
    referenced = None
    if message.reference is not None and message.shows_referenced:
        referenced = await _fetch(log, message.reference.channel_id, message.reference.message_id)
    return (MessageCreate if kind == EntryKind.CREATE else MessageUpdate)(message, referenced)


async def _fetch(log: MessageLog, channel_id: int, message_id: int) -> Message | None:
    return try_decode_message(next(iter(await log.fetch([(channel_id, message_id)])), None))
