"""Rebuilds message events from a partition's journal."""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Mapping

from hearth.actions.messages.render import try_decode_message
from hearth.core.cluster.partitions import partition_of
from hearth.core.commits import Commit, encode_commit
from hearth.core.events.base import Event
from hearth.core.messages.events import MessageCreate, MessageDelete, MessageUpdate
from hearth.core.messages.log import EntryKind, MessageLog
from hearth.core.messages.models import Message
from hearth.net.cluster.bus.records import Replayed
from hearth.runtime.runtime import Runtime

MAX_ROWS = 2000
"""The most rows of one journal that are replayed. Beyond that, sessions identify again."""

_REPLAYABLE = EntryKind.CREATE, EntryKind.UPDATE, EntryKind.DELETE

Changes = dict[int, list[tuple[int, int, int]]]
"""One aggregate's journal entries, by row."""


async def read_changes(
    runtime: Runtime, partition: int, after: int, last: int
) -> dict[int, Changes] | None:
    """Return each aggregate's changes in a range of rows, or None if they are unknown."""
    if after == last:
        return {}
    if not 0 < last - after <= MAX_ROWS:
        return None
    log = runtime.log
    rows = await log.journal(after, last - after, partition=log.journal_of(partition))
    if [row.n for row in rows] != [*range(after + 1, last + 1)]:
        return None
    channel_ids = [*{channel_id for row in rows for _, channel_id, _ in row.entries}]
    found = await asyncio.gather(*map(runtime.aggregate_id_of, channel_ids))
    aggregate_ids = dict(zip(channel_ids, found, strict=True))
    changes = defaultdict[int, Changes](dict)
    for row in rows:
        for entry in row.entries:
            aggregate_id = aggregate_ids[entry[1]]
            if aggregate_id is not None and partition_of(aggregate_id) == partition:
                changes[aggregate_id].setdefault(row.n, []).append(entry)
    return dict(changes)


async def rebuild_events(
    log: MessageLog, aggregate_id: int, changes: Changes, after: int
) -> list[Replayed]:
    """Return a record for each row above `after`. Messages appear as they are now."""
    changes = {row: entries for row, entries in changes.items() if row > after}
    messages = await _fetch(log, {entry[1:] for entries in changes.values() for entry in entries})
    messages |= await _fetch(log, {*filter(None, map(_quoted_place, messages.values()))})
    records: list[Replayed] = []
    for row, entries in changes.items():
        if any(kind not in _REPLAYABLE for kind, _, _ in entries):
            records.append(Replayed(0, row, None))
        elif events := [*filter(None, (_event(entry, messages) for entry in entries))]:
            commit = Commit(aggregate_id, 0, 0, events=events)
            records.append(Replayed(0, row, encode_commit(commit)))
    return records


async def _fetch(
    log: MessageLog, places: Collection[tuple[int, int]]
) -> dict[tuple[int, int], Message]:
    messages = map(try_decode_message, await log.fetch([*places]) if places else ())
    return {(message.channel_id, message.id): message for message in messages if message}


def _quoted_place(message: Message) -> tuple[int, int] | None:
    if message.reference is None or not message.shows_referenced:
        return None
    return message.reference.channel_id, message.reference.message_id


def _event(
    entry: tuple[int, int, int], messages: Mapping[tuple[int, int], Message]
) -> Event | None:
    """Return the event of a change, or None if its message was deleted since."""
    kind, channel_id, message_id = entry
    if kind == EntryKind.DELETE:
        return MessageDelete(channel_id, message_id)
    message = messages.get((channel_id, message_id))
    if message is None:
        return None
    place = _quoted_place(message)
    quoted = None if place is None else messages.get(place)
    return (MessageCreate if kind == EntryKind.CREATE else MessageUpdate)(message, quoted)
