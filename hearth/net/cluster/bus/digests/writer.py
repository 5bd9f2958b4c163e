"""In a leader: summarizes the entries that it has published for large guilds."""

import asyncio
from collections.abc import Container, Mapping

from hearth.core.cluster.partitions import partition_of
from hearth.core.commits import Commit
from hearth.core.events.base import Event
from hearth.core.ids import created_ms
from hearth.core.messages.events import MessageCreate, MessageUpdate
from hearth.core.ports.broker import Position
from hearth.core.users.events import TypingStart
from hearth.core.users.models import User
from hearth.core.users.subscriptions import LARGE_GUILD_THRESHOLD
from hearth.net.cluster.bus.publisher import PendingEntry, Publisher
from hearth.net.cluster.bus.records import Digest, HeadsChanged, Record, digest_topic
from hearth.net.gateway.focus.filter import concerned_user_ids, is_filtered
from hearth.runtime.aggregate import Aggregate

INTERVAL_S = 10.0
"""How long unread marks are collected."""

NOTIFY_DELAY_S = 0.25
"""The same, once a message may notify somebody."""

MAX_ENTRIES = 100
"""Bounds what a worker has to read when it catches up, and a resuming session's replay."""

RECENT_EDIT_MS = 300_000
"""Most workers may have seen an older message, so they all get its edits."""


class DigestWriter:
    """Covers every entry of a large guild with exactly one digest."""

    def __init__(self, publisher: Publisher, aggregates: Mapping[int, Aggregate]) -> None:
        self._publisher, self._aggregates = publisher, aggregates
        self._covered: set[int] = set()
        self._open: dict[int, Digest] = {}
        self._timers: dict[int, tuple[float, asyncio.TimerHandle]] = {}
        publisher.summarize = self._summarize

    def covers(self, aggregate_id: int) -> bool:
        """Return whether a guild has digests. Workers rely on them even after it has shrunk."""
        aggregate = self._aggregates.get(aggregate_id)
        snapshot = None if aggregate is None else aggregate.snapshot
        if snapshot is not None and snapshot.member_count > LARGE_GUILD_THRESHOLD:
            self._covered.add(aggregate_id)
        return aggregate_id in self._covered

    def flush_all(self, partitions: Container[int] | None = None) -> None:
        """Publish the open digests of some partitions, or of all, now."""
        for guild_id in [*self._open]:
            if partitions is None or partition_of(guild_id) in partitions:
                self._flush(guild_id)

    def _flush(self, guild_id: int) -> None:
        if timer := self._timers.pop(guild_id, None):
            timer[1].cancel()
        if digest := self._open.pop(guild_id, None):
            self._publisher.add(digest_topic(guild_id), digest)

    def _summarize(self, guild_id: int, at: Position, entry: PendingEntry, data: bytes) -> None:
        previous, digest = Position(at.generation, at.offset - 1), self._open.get(guild_id)
        if digest is None or digest.last != previous:
            self._flush(guild_id)
            digest = self._open[guild_id] = Digest(0, previous, previous)
        if not all(map(_can_withhold, entry.contents)):
            digest.next_entry = data
            self._flush(guild_id)
            return
        digest.last, digest.sequence, digest.row = at, entry.sequence, entry.row
        for content in entry.contents:
            if isinstance(content, HeadsChanged):
                digest.heads.update((head.channel_id, head) for head in content.heads)
            elif isinstance(content, Commit):
                for event in content.events:
                    _add_event(digest, event)
                    if type(event) is MessageCreate and self._may_notify(guild_id, event):
                        self._flush_within(guild_id, NOTIFY_DELAY_S)
        is_full = at.offset - digest.after.offset >= MAX_ENTRIES
        self._flush_within(guild_id, 0 if is_full else INTERVAL_S)

    def _may_notify(self, guild_id: int, event: MessageCreate) -> bool:
        """Return whether a message has mentions, or is for the members of a thread."""
        aggregate = self._aggregates.get(guild_id)
        channels = aggregate.snapshot.channels if aggregate and aggregate.snapshot else ()
        return event.has_mentions or event.channel_id not in channels

    def _flush_within(self, guild_id: int, delay_s: float) -> None:
        loop = asyncio.get_running_loop()
        due = loop.time() + delay_s
        if timer := self._timers.get(guild_id):
            if timer[0] <= due:
                return
            timer[1].cancel()
        self._timers[guild_id] = due, loop.call_later(delay_s, self._flush, guild_id)


def _can_withhold(content: Commit | Record) -> bool:
    """Return whether a replica stays right without something, given the heads."""
    if isinstance(content, Commit):
        # Each message brings along the accounts that it shows of non-members.
        is_stateless = not content.delete and all(type(row) is User for row in content.save)
        return is_stateless and bool(content.events) and all(map(_is_for_few, content.events))
    return isinstance(content, HeadsChanged) and all(head.pins is None for head in content.heads)


def _is_for_few(event: Event) -> bool:
    if event.to != "messages":
        return False
    if isinstance(event, MessageCreate) and event.message.mention_everyone:
        return False
    if isinstance(event, MessageUpdate) and (edited_ms := event.message.edited_at_ms):
        return edited_ms - created_ms(event.message.id) < RECENT_EDIT_MS
    return is_filtered(event)


def _add_event(digest: Digest, event: Event) -> None:
    if not isinstance(event, TypingStart):
        digest.channels.setdefault(event.channel_id, 0)
    if isinstance(event, MessageCreate):
        message = event.message
        digest.user_ids.update(concerned_user_ids(message))
        digest.role_ids.update(message.mention_roles)
        if not isinstance(event, MessageUpdate):
            digest.channels[event.channel_id] = message.id
        elif not is_filtered(event):
            digest.oldest_edited_id = min(digest.oldest_edited_id or message.id, message.id)
