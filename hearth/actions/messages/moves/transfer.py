"""Takes messages from one channel of the log to another, with their marks and pins.

A message keeps its ID, and one transaction adds and deletes it. So it is always in exactly one
channel.
"""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from hearth.actions.messages.files.attachments import attachment_rows
from hearth.actions.messages.render import decode_messages
from hearth.actions.messages.undo import load_retained_marks, mark_entries, undo_lock
from hearth.core.batches import batched
from hearth.core.commits import Entity
from hearth.core.errors import MESSAGES_CHANGING, ApiError
from hearth.core.events.base import Event
from hearth.core.messages.events import ChannelPinsUpdate, MessageDeleteBulk, MessagesRestore
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry, MessageMarks
from hearth.core.messages.moves import MAX_MOVED_MARKS, MessageLocation, relocate
from hearth.core.messages.polls.models import OpenPoll
from hearth.core.messages.record import encode_record
from hearth.runtime.scopes import GuildScope

BATCH_SIZE = 100
"""Also the maximum number of IDs in one event."""

MAX_ATTEMPTS = 10
"""How often a batch is read again because it changed. After that, the outbox tries later."""


class Transfer:
    """Brings messages into a channel of the scope's guild. Archived threads must be loaded.

    Text that was written from `private_since_ms` on had fewer readers than the target has.
    """

    def __init__(self, scope: GuildScope, *, target_id: int, private_since_ms: int | None) -> None:
        self._scope, self._runtime = scope, scope.runtime
        self._target_id, self._private_since_ms = target_id, private_since_ms

    # On a crash: an outbox entry repeats the step.
    async def run(self, locations: Sequence[MessageLocation]) -> list[int]:
        """Fetch messages from their former channels. Return those that the target has then."""
        self._runtime.stamps.require_changeable([row.id for row in locations])
        arrived_ids: list[int] = []
        for batch in batched(sorted(locations, key=lambda row: row.id), BATCH_SIZE):
            async with undo_lock(self._scope):
                for source_id, ids in (await self._group_by_source(batch)).items():
                    while ids:
                        ids = await self._move_some(source_id, ids)
            arrived_ids += await self._update_rows([row.id for row in batch])
        return arrived_ids

    async def _group_by_source(self, locations: Sequence[MessageLocation]) -> dict[int, list[int]]:
        places = [(former_id, row.id) for row in locations for former_id in row.former_channel_ids]
        groups: dict[int, list[int]] = {}
        for message in decode_messages(await self._runtime.log.fetch(places)):
            groups.setdefault(message.channel_id, []).append(message.id)
        return groups

    async def _move_some(self, source_id: int, ids: list[int]) -> list[int]:
        """Move as many messages as fit into one transaction, and return the other IDs."""
        unchanged = self._runtime.messages.unchanged_keys
        keys = {(source_id, id) for id in ids}
        try:
            for _ in range(MAX_ATTEMPTS):
                unchanged |= keys
                await self._wait_for_queued_entries(source_id)
                entries, remaining = await self._build_entries(source_id, ids)
                # Edits and reactions take no lock. One that came meanwhile must not be lost.
                if keys <= unchanged:
                    await self._append(source_id, entries)
                    return remaining
        finally:
            unchanged -= keys
        raise ApiError(MESSAGES_CHANGING)

    async def _wait_for_queued_entries(self, source_id: int) -> None:
        """Queue an entry without effect. The log answers a channel's entries in their order."""
        with suppress(EntryNotFoundError):
            entry = LogEntry(EntryKind.PIN, source_id, 0)
            await self._runtime.append(self._scope.aggregate, entry)

    async def _build_entries(
        self, source_id: int, ids: list[int]
    ) -> tuple[list[LogEntry], list[int]]:
        """Return the entries of one transaction, and the IDs that don't fit into it."""
        log, now_ms = self._runtime.log, self._runtime.wall_ms()
        messages = decode_messages(await log.fetch([(source_id, id) for id in ids]))
        marks_by_id = await log.load_marks(source_id, ids, 0, cold=True)
        entries: list[LogEntry] = []
        for message in messages:
            marks = marks_by_id.get(message.id, MessageMarks())
            mark_count = sum(tally.count for tally in marks.tallies)
            if entries and len(entries) + mark_count > MAX_MOVED_MARKS:
                return entries, [id for id in ids if id >= message.id]
            since_ms = self._private_since_ms
            is_widening = since_ms is not None and (message.edited_at_ms or 0) >= since_ms
            moved = relocate(message, self._target_id, is_widening=is_widening)
            key = self._target_id, message.id
            entries.append(LogEntry(EntryKind.RESTORE, *key, encode_record(moved)))
            users = await load_retained_marks(self._runtime, message, marks)
            entries += mark_entries(key, users, pinned_at_ms=marks.pinned_at_ms, now_ms=now_ms)
            entries.append(LogEntry(EntryKind.DELETE, source_id, message.id))
            await self._runtime.load.yield_if_due(low_priority=False)
        return entries, []

    async def _append(self, source_id: int, entries: list[LogEntry]) -> None:
        ids = tuple(entry.id for entry in entries if entry.kind is EntryKind.DELETE)
        events: list[Event] = [MessageDeleteBulk(source_id, ids)]
        if any(entry.kind is EntryKind.PIN for entry in entries):
            events.append(ChannelPinsUpdate(source_id))

        def collect(entry: LogEntry, error: Exception | None) -> list[Event]:
            return [] if entry.has_next or error else events

        posted: list[asyncio.Future[None]] = []
        for entry in entries:
            entry.has_next, entry.uses_reserve = entry is not entries[-1], bool(posted)
            entry.backdated = True
            posted.append(self._runtime.append(self._scope.aggregate, entry, collect=collect))
        for outcome in await asyncio.gather(*posted, return_exceptions=True):
            if outcome is not None:
                raise outcome

    async def _update_rows(self, ids: list[int]) -> list[int]:
        """Point SQL at the messages that have arrived, and only then let clients load them."""
        runtime, target_id = self._runtime, self._target_id
        messages = decode_messages(await runtime.log.fetch([(target_id, id) for id in ids]))
        arrived_ids = [message.id for message in messages]
        if not messages:
            return arrived_ids
        rows: list[Entity] = []
        for message in messages:
            rows += attachment_rows(message.id, target_id, message.author_id, message.attachments)
            if (poll := message.poll) and poll.counts is None:
                rows.append(
                    OpenPoll(
                        message_id=message.id, channel_id=target_id, ends_at_ms=poll.ends_at_ms
                    )
                )
        if rows:
            await runtime.write(rows)
        events: list[Event] = [MessagesRestore(target_id, tuple(arrived_ids))]
        if any(runtime.log.is_pinned(target_id, id) for id in arrived_ids):
            events.append(ChannelPinsUpdate(target_id))
        self._scope.publish(events)
        return arrived_ids
