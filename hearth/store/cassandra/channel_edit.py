"""Turns a batch's entries for one channel into mutations."""

import asyncio
from collections import defaultdict
from collections.abc import Sequence
from itertools import groupby
from typing import Any

from hearth.core.cluster.partitions import partition_of
from hearth.core.messages.log import ADDITIONS, EntryKind, LogEntry
from hearth.core.messages.log_rules import ChannelState, MessageState
from hearth.core.messages.record import add_checksum
from hearth.store.cassandra.heads import Head, next_version
from hearth.store.cassandra.id_index import IndexEdit, Run
from hearth.store.cassandra.lookup import author_of, try_decode
from hearth.store.cassandra.mutations import in_lists
from hearth.store.cassandra.records import StoredMessage
from hearth.store.cassandra.state import LogState
from hearth.store.cassandra.tables import (
    BUCKET_BITS,
    AuthorBucket,
    Mutation,
    Write,
    author_bucket,
    decode_ids,
    encode_value,
    reply_target,
    slot_of,
)
from hearth.store.messages.tables import message_key

_CHANNEL = "SELECT aggregate_id, WRITETIME(used) FROM {}.channels WHERE channel_id = ?"

_MISSING = StoredMessage(None)


class ChannelEdit:
    """A channel's uncommitted changes. Call `load`, `apply`, `finish` and `publish` in order."""

    def __init__(self, state: LogState, head: Head, index: IndexEdit) -> None:
        self.index = index
        self._state = state
        self._head = head
        self._channel = ChannelState(pins=head.pins)
        self._before: dict[int, StoredMessage] = {}
        self._after: dict[int, StoredMessage | None] = {}
        self._rewritten: set[int] = set()
        self._author_buckets: set[AuthorBucket] = set()
        self._nonces: dict[bytes, tuple[int, int]] = {}
        self._mutations: list[Mutation] = []
        self._only_adds = True
        self._tail = Run([], 0)
        self._last_id: int | None = None

    @classmethod
    async def load(cls, state: LogState, entries: Sequence[LogEntry]) -> "ChannelEdit":
        """Read what the entries depend on. New messages in an active channel need no query."""
        aggregate_id, channel_id = entries[0].aggregate_id, entries[0].channel_id
        head = await state.heads.for_writing(aggregate_id, channel_id)
        actual_id = head.aggregate_id
        if head.last_id is None:
            # Another leader may have purged a channel with this ID. Its tombstones must not win.
            for stored_id, timestamp in await state.queries.select(_CHANNEL, channel_id):
                state.wal.next_timestamp(timestamp)
                actual_id = actual_id if stored_id is None else stored_id
        if actual_id != aggregate_id:
            if head.last_id is None:
                state.heads.current.pop(channel_id, None)
            raise RuntimeError(f"channel {channel_id} is not in aggregate {aggregate_id}")
        added = {entry.id for entry in entries if entry.kind in ADDITIONS}
        deleted = {entry.id for entry in entries if entry.kind is EntryKind.DELETE}
        edit = cls(state, head, await state.index.edit(head, added, deleted))
        for id in added | deleted:
            if id in edit.index:
                edit._channel.messages[id] = MessageState(b"")
        if changes := [entry for entry in entries if entry.kind not in ADDITIONS]:
            await edit._load_messages(changes)
        return edit

    async def _load_messages(self, entries: Sequence[LogEntry]) -> None:
        records, messages = self._state.records, self._channel.messages
        self._only_adds = False
        self._before = await records.load(self._head, {entry.id for entry in entries})
        for id, stored in self._before.items():
            messages[id] = MessageState(b"", {tally.name: tally for tally in stored.tallies})
        users = defaultdict[tuple[int, bytes], set[int]](set)
        for entry in entries:
            is_mark = entry.kind in (EntryKind.MARK, EntryKind.UNMARK)
            if is_mark and entry.id in messages and entry.name in messages[entry.id].tallies:
                users[entry.id, entry.name].add(entry.user_id)
        reads = (
            records.find_marks(self._head, [id], [name], ids) for (id, name), ids in users.items()
        )
        for marks in await asyncio.gather(*reads):
            for id, name, user_id in marks:
                messages[id].marks[name, user_id] = 0

    def apply(self, entry: LogEntry, wall_ms: int) -> Exception | None:
        """Apply an entry. Return why it cannot be applied, or None."""
        kind, channel_id, id = entry.kind, entry.channel_id, entry.id
        names = self._mark_names(id) if kind in (EntryKind.CLEAR, EntryKind.DELETE) else None
        if (error := self._channel.apply(entry)) is not None:
            return error
        self._after[id] = None
        if entry.value is not None:
            self._rewritten.add(id)
        if kind in ADDITIONS:
            self.index.add(id)
            if entry.nonce:
                self._nonces[entry.nonce] = id, wall_ms + entry.nonce_ttl_ms
        elif kind is EntryKind.DELETE:
            self.index.discard(id)
        elif kind is EntryKind.MARK:
            self._write_authored(entry.user_id, id, is_mark=True)
            self._write(Write.MARK, entry.at_ms, channel_id, id, entry.name, entry.user_id)
        elif kind is EntryKind.UNMARK:
            self._write(Write.DELETE_MARK, channel_id, id, entry.name, entry.user_id)
        for name in names - self._mark_names(id) if names else ():
            self._write(Write.DELETE_MARKS, channel_id, id, name)
        return None

    def finish(self) -> list[Mutation]:
        """Return the mutations. They have no text that a later entry has replaced or deleted."""
        head = self._head
        self._write_messages()
        blocks, self._tail = self.index.finish()
        for start, ids in blocks:
            if ids:
                self._write(Write.BLOCK, ids, head.channel_id, start)
            else:
                self._write(Write.DELETE_BLOCK, head.channel_id, start)
        for nonce, value in self._nonces.items():
            self._write(Write.NONCE, *value, nonce)
        for bucket in self._author_buckets:
            if not self._state.cache.get(("author", bucket)):
                self._write(Write.AUTHOR, True, *bucket)
        if self._after:
            self._write_head()
        return self._mutations

    def publish(self) -> None:
        """Update the head and the caches, once the mutations are committed."""
        if not self._after:
            return
        state, head = self._state, self._head
        head.last_id, head.pins, head.version = self._last_id, self._channel.pins, next_version()
        if not self._only_adds:
            head.edit_version = head.version
        state.index.set_tail(head, self._tail)
        for id, message in self._after.items():
            state.records.remember(head, id, message)
            state.preloaded.update((head.channel_id, id), message.record if message else None)
            if message is None or message.record is not None:
                state.records.damaged.discard((head.channel_id, id))
        for nonce, value in self._nonces.items():
            state.nonces.update(nonce, value)
            state.recent_nonces.add(nonce, value[0])
        for bucket in self._author_buckets:
            state.cache.put(("author", bucket), True)

    def _write_messages(self) -> None:
        channel_id = self._head.channel_id
        deleted: list[int] = []
        for id in self._after:
            message, before = self._channel.messages.get(id), self._before.get(id, _MISSING)
            if message is None:
                deleted.append(id)
                continue
            key = channel_id, id >> BUCKET_BITS, id
            record, tallies = before.record, message.sorted_tallies()
            if id in self._rewritten:
                record = message.record
                value = add_checksum(message_key.pack(channel_id, id), record)
                self._write(Write.RECORD, value, *key)
                decoded = try_decode(record)
                if decoded is not None and decoded.author_id != author_of(before.record):
                    self._write_authored(decoded.author_id, id, is_mark=False)
                if target := reply_target(decoded):
                    self.index.set_target(id, target)
                if before is _MISSING:
                    self._write(Write.LOCATION, True, slot_of(id), channel_id, id)
            if tallies != before.tallies:
                self._write(Write.TALLIES, encode_value(tallies) if tallies else b"", *key)
            self._after[id] = StoredMessage(record, tallies)
        for bucket, ids in groupby(sorted(deleted), lambda id: id >> BUCKET_BITS):
            for some in in_lists([*ids]):
                self._write(Write.DELETE_MESSAGES, channel_id, bucket, some)

    def _write_authored(self, user_id: int, id: int, *, is_mark: bool) -> None:
        bucket = author_bucket(user_id, self._head.channel_id, id, is_mark=is_mark)
        self._author_buckets.add(bucket)
        self._write(Write.AUTHORED, True, *bucket, self._head.channel_id, id)

    def _write_head(self) -> None:
        head, pins = self._head, self._channel.pins
        key = partition_of(head.aggregate_id), head.aggregate_id, head.channel_id
        if not self._tail.blocks:
            self._write(Write.DELETE_HEAD, *key)
            # This comes last, so that its timestamp exceeds those of all tombstones.
            self._write(Write.CHANNEL, None, True, head.channel_id)
            return
        self._last_id = decode_ids(self._tail.blocks[0][1])[-1]
        if self._last_id != head.last_id:
            self._write(Write.HEAD, self._last_id, *key)
        if pins != head.pins:
            self._write(Write.PINS, encode_value(pins), *key)
        if head.last_id is None:
            self._write(Write.CHANNEL, head.aggregate_id, True, head.channel_id)

    def _mark_names(self, id: int) -> set[bytes]:
        message = self._channel.messages.get(id)
        return set() if message is None else {*message.tallies}

    def _write(self, kind: Write, *values: Any) -> None:
        # Each has its own timestamp, because in a tie, a deletion would beat a later insertion.
        self._mutations.append((kind, self._state.wal.next_timestamp(), values))
