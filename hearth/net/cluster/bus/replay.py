"""Rebuilds message events from a partition's journal."""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.render import try_decode_message
from hearth.core.commits import Commit, decode_commit, encode_commit
from hearth.core.events.base import Event
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.events import (
    ChannelPinsUpdate,
    MessageCreate,
    MessageDelete,
    MessageDeleteBulk,
    MessagesRestore,
    MessageUpdate,
    ReactionAdd,
    ReactionRemove,
    ReactionRemoveAll,
    ReactionRemoveEmoji,
)
from hearth.core.messages.log import EntryKind, MessageLog
from hearth.core.messages.models import Message
from hearth.core.messages.outlines import EventOutline
from hearth.core.messages.polls.events import PollVoteAdd, PollVoteRemove
from hearth.core.ports.errors import OutdatedDataError
from hearth.net.cluster.bus.records import Replayed
from hearth.net.cluster.huge_guilds.commits import annotate_replay
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

MAX_ROWS = 2000
"""The most rows of one journal that are replayed. Beyond that, sessions identify again."""

_USUAL_OUTLINES: dict[int, tuple[EventOutline, ...]] = {
    EntryKind.CREATE: (EventOutline(MessageCreate.name),),
    EntryKind.UPDATE: (EventOutline(MessageUpdate.name),),
    EntryKind.DELETE: (EventOutline(MessageDelete.name),),
}
"""The changes that can be replayed from a row that has no outlines."""

_WITH_MESSAGE = {kind.name: kind for kind in (MessageCreate, MessageUpdate)}


class Change(Struct, frozen=True):
    """A journal entry, and the outlines of its events if they are known."""

    kind: int
    place: tuple[int, int]
    outlines: tuple[EventOutline, ...] | None


class _UnknownEventError(Exception):
    """An outline is missing, or from a newer version."""


Changes = dict[int, list[Change]]
"""One aggregate's journal entries, by row."""


async def find_missed(
    runtime: Runtime, rows: Mapping[int, int], last_rows: Mapping[int, int]
) -> dict[int, list[Replayed]]:
    """Return the records after each aggregate's row, up to its journal's entry in `last_rows`."""
    log, behind = runtime.log, defaultdict[int, dict[int, int]](dict)
    for aggregate_id, row in rows.items():
        if row < last_rows[log.journal_of(aggregate_id)]:
            behind[log.journal_of(aggregate_id)][aggregate_id] = row
    missed: dict[int, list[Replayed]] = {}

    async def find(journal: int) -> None:
        after, last = min(behind[journal].values()), last_rows[journal]
        changes = await read_changes(runtime, journal, after, last)
        for aggregate_id, row in behind[journal].items():
            if changes is None:
                missed[aggregate_id] = [Replayed(0, last, None)]
            elif aggregate_id in changes and (
                records := await rebuild_events(log, aggregate_id, changes[aggregate_id], row)
            ):
                aggregate = await runtime.load_aggregate(aggregate_id)
                missed[aggregate_id] = [annotate(runtime, aggregate, each) for each in records]

    await asyncio.gather(*map(find, behind))
    return missed


async def read_changes(
    runtime: Runtime, partition: int, after: int, last: int
) -> dict[int, Changes] | None:
    """Return each aggregate's changes in a range of rows, or None if they are unknown."""
    if after == last:
        return {}
    if not 0 < last - after <= MAX_ROWS:
        return None
    log = runtime.log
    rows = await log.journal(after, last - after, partition=partition)
    if [row.n for row in rows if row.entries] != [*range(after + 1, last + 1)]:
        return None  # A damaged row is empty.
    stored = await log.lookup.outlines(partition, after, last) if log.lookup else {}
    channel_ids = [*{channel_id for row in rows for _, channel_id, _ in row.entries}]
    found = await asyncio.gather(*map(runtime.aggregate_id_of, channel_ids))
    aggregate_ids = dict(zip(channel_ids, found, strict=True))
    changes = defaultdict[int, Changes](dict)
    for row in rows:
        outlines = stored.get(row.n, [])
        if len(outlines) != len(row.entries):
            outlines = [_USUAL_OUTLINES.get(kind) for kind, _, _ in row.entries]
        for (kind, channel_id, id), events in zip(row.entries, outlines, strict=True):
            aggregate_id = aggregate_ids[channel_id]
            if aggregate_id is not None and log.journal_of(aggregate_id) == partition:
                change = Change(kind, (channel_id, id), events)
                changes[aggregate_id].setdefault(row.n, []).append(change)
    return dict(changes)


async def rebuild_events(
    log: MessageLog, aggregate_id: int, changes: Changes, after: int
) -> list[Replayed]:
    """Return a record for each row above `after`. Messages appear as they are now."""
    changes = {row: entries for row, entries in changes.items() if row > after}
    shown = {
        change.place
        for entries in changes.values()
        for change in entries
        if any(outline.name in _WITH_MESSAGE for outline in change.outlines or ())
    }
    try:
        messages = await _fetch(log, shown)
        messages |= await _fetch(log, {*filter(None, map(_quoted_place, messages.values()))})
    except OutdatedDataError:  # A takeover can't wait, because the confirmation needs a leader.
        return [Replayed(0, row, None) for row in changes]
    records: list[Replayed] = []
    for row, entries in changes.items():
        try:
            events = _row_events(entries, messages)
        except _UnknownEventError:
            records.append(Replayed(0, row, None))
            continue
        if events:
            commit = Commit(aggregate_id, 0, 0, events=events)
            records.append(Replayed(0, row, encode_commit(commit)))
    return records


def annotate(runtime: Runtime, aggregate: Aggregate, record: Replayed) -> Replayed:
    """Add the members that a record's events show."""
    frame = _add_members(aggregate.snapshot, record.commit)
    return replace(record, commit=annotate_replay(runtime, aggregate, frame))


def _add_members(snapshot: Snapshot | None, frame: bytes | None) -> bytes | None:
    """Complete a rebuilt commit's reactions, once their guild is loaded."""
    if frame is None or snapshot is None or snapshot.guild is None:
        return frame
    commit = decode_commit(frame)
    for event in commit.events:
        if isinstance(event, ReactionAdd):
            event.member = snapshot.members.get(event.user)
    return encode_commit(commit)


async def _fetch(
    log: MessageLog, places: Collection[tuple[int, int]]
) -> dict[tuple[int, int], Message]:
    messages = map(try_decode_message, await log.fetch([*places]) if places else ())
    return {(message.channel_id, message.id): message for message in messages if message}


def _quoted_place(message: Message) -> tuple[int, int] | None:
    if message.reference is None or not message.shows_referenced:
        return None
    return message.reference.channel_id, message.reference.message_id


def _row_events(
    changes: Sequence[Change], messages: Mapping[tuple[int, int], Message]
) -> list[Event]:
    """Return a row's events. Bulk deletions and restores have one for many entries."""
    events: list[Event] = []
    restored = defaultdict[int, list[int]](list)
    pinned: set[int] = set()
    for change in changes:
        channel_id, id = change.place
        if change.outlines is None:
            raise _UnknownEventError
        if change.outlines:
            events += filter(None, (_event(o, change.place, messages) for o in change.outlines))
        elif change.kind == EntryKind.DELETE:
            last = events[-1] if events else None
            if isinstance(last, MessageDeleteBulk) and last.channel == channel_id:
                last.ids += (id,)
            else:
                events.append(MessageDeleteBulk(channel_id, (id,)))
        elif change.kind == EntryKind.RESTORE:
            restored[channel_id].append(id)
        elif change.kind == EntryKind.PIN and channel_id in restored:
            pinned.add(channel_id)
    events += [MessagesRestore(channel_id, tuple(ids)) for channel_id, ids in restored.items()]
    return [*events, *map(ChannelPinsUpdate, pinned)]


def _event(
    outline: EventOutline, place: tuple[int, int], messages: Mapping[tuple[int, int], Message]
) -> Event | None:
    """Return an outline's event, or None if it shows a message that was deleted since."""
    if kind := _WITH_MESSAGE.get(outline.name):
        if (message := messages.get(place)) is None:
            return None
        quoted = _quoted_place(message)
        return kind(message, None if quoted is None else messages.get(quoted), outline.nonce)
    match outline.name:
        case MessageDelete.name:
            event = MessageDelete(*place)
        case ReactionAdd.name if outline.emoji:
            event = ReactionAdd(*place, outline.user_id, outline.emoji, outline.author_id)
        case ReactionRemove.name if outline.emoji:
            event = ReactionRemove(*place, outline.user_id, outline.emoji)
        case ReactionRemoveEmoji.name if outline.emoji:
            event = ReactionRemoveEmoji(*place, outline.emoji)
        case ReactionRemoveAll.name:
            event = ReactionRemoveAll(*place)
        case PollVoteAdd.name:
            event = PollVoteAdd(*place, outline.user_id, outline.answer_id, outline.changes_voters)
        case PollVoteRemove.name:
            event = PollVoteRemove(
                *place, outline.user_id, outline.answer_id, outline.changes_voters
            )
        case ChannelPinsUpdate.name:
            event = ChannelPinsUpdate(place[0])
        case _:
            raise _UnknownEventError
    return event
