"""A leader's commit bus, which divides each commit among the topics that need its parts."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from contextvars import ContextVar

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.cluster.invalidations import StandingChange
from hearth.core.cluster.partitions import partition_of
from hearth.core.cluster.undo import undo_commit
from hearth.core.commits import Commit, Entity, broadcast_part, encode_commit, find_joins
from hearth.core.events.base import Event
from hearth.core.fingerprints import fingerprint, fingerprint_format
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.users.models import Token, User
from hearth.core.users.relationships import Relationship, RelationshipType
from hearth.net.cluster.bus.digests.writer import DigestWriter
from hearth.net.cluster.bus.publisher import Publisher
from hearth.net.cluster.bus.records import (
    BROADCAST,
    Committed,
    DmChanged,
    HeadsChanged,
    Invalidated,
    Joined,
    Loaded,
    Record,
    aggregate_topic,
    user_topic,
    with_epoch,
)
from hearth.net.cluster.channel_heads import ChannelHead, channel_head
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.bus import MemoryBus
from hearth.runtime.runtime import Runtime

_PINNING = EntryKind.PIN, EntryKind.UNPIN, EntryKind.DELETE

revocations: ContextVar[list[Commit]] = ContextVar("revocations")
"""Collects the current call's broadcasts that revoke access."""


class CallEffects(Struct, gc=False):
    """How a call has changed state. The log's writer publishes what it has appended."""

    has_appended: bool = False
    has_published: bool = False


call_effects: ContextVar[CallEffects | None] = ContextVar("call_effects", default=None)


class _Route(Struct, gc=False):
    """Where the parts of a commit go. This depends on who was a member before it."""

    commit: Commit
    is_replicated: bool
    is_dm: bool
    shared_events: list[Event]
    user_events: dict[int, list[Event]]
    joins: dict[int, Entity]
    undo: bytes = b""


class ClusterBus(MemoryBus):
    """Delivers commits to this process at once, and to the others through `publisher`."""

    def __init__(self, publisher: Publisher) -> None:
        super().__init__()
        self.publisher = publisher
        self.epochs: dict[int, int] = {}
        """The epoch of each partition, until its last writes are published."""
        self.rows: dict[int, int] = {}
        """Each partition's last journal row whose events were given to the publisher."""
        self.on_row: Callable[[int], None] = lambda partition: None
        self.invalidations = 0
        self.digests: DigestWriter
        self._runtime: Runtime
        self._aggregates: dict[int, Aggregate] = {}
        self._routes: list[_Route] = []

    def attach(self, runtime: Runtime) -> None:
        """Start publishing the runtime's aggregates. Call this before it leads any."""
        self._runtime, self._aggregates = runtime, runtime.aggregates
        self.digests = DigestWriter(self.publisher, runtime.aggregates)
        runtime.before_batch_hooks.append(self._publish_heads)
        runtime.on_append = _note_append

    def next_sequence(self, aggregate_id: int) -> int:
        """Return a sequence above that of every earlier record, and not above any later one."""
        return self.qualify(aggregate_id, self.publisher.added + 1)

    def qualify(self, aggregate_id: int, counter: int) -> int:
        """Combine a counter, such as a version, with the aggregate's epoch."""
        return with_epoch(self.epochs.get(partition_of(aggregate_id), 0), counter)

    def add(self, aggregate_id: int, record: Record, commit: Commit | None = None) -> None:
        """Publish a record, which may encode a `commit`, on the topic of a led guild or DM."""
        row = self.rows[partition_of(aggregate_id)]
        content = (commit or record) if self.digests.covers(aggregate_id) else None
        self.publisher.add(aggregate_topic(aggregate_id), record, row=row, content=content)

    def heads(self, snapshot: Snapshot) -> list[ChannelHead]:
        """Return the heads of all channels in a snapshot."""
        return self._heads((*snapshot.channels, *snapshot.threads, *snapshot.archived))

    def _heads(self, channel_ids: Iterable[int]) -> list[ChannelHead]:
        return [channel_head(self._runtime.log, channel_id) for channel_id in channel_ids]

    def publish_loaded(self, aggregate: Aggregate) -> None:
        """Let workers compare their replicas with an aggregate that was just read from SQL."""
        snapshot = aggregate.snapshot
        assert snapshot is not None
        loaded = Loaded(
            self.next_sequence(aggregate.id),
            self.qualify(aggregate.id, aggregate.version),
            fingerprint(snapshot),
            fingerprint_format(),
            [thread.count for thread in snapshot.threads.values()],
            self.heads(snapshot),
        )
        self.add(aggregate.id, loaded)

    def deliver(self, commit: Commit) -> None:
        """Deliver another leader's commit to this process only."""
        super().publish(commit)

    def publish(self, commit: Commit) -> None:
        """Deliver `commit` to all processes that need it."""
        if (effects := call_effects.get()) is not None:
            effects.has_published = True
        aggregate = self._aggregates.get(commit.aggregate_id)
        is_nested = bool(self._routes)
        self._routes.append(_route(commit, None if aggregate is None else aggregate.snapshot))
        try:
            # Receivers may complete this commit, or publish further ones, which must follow it.
            super().publish(commit)
        finally:
            if not is_nested:
                routes, self._routes = self._routes, []
                for route in routes:
                    self._send(route)

    def _send(self, route: _Route) -> None:
        commit, add = route.commit, self.publisher.add
        aggregate_id, sequence = commit.aggregate_id, 0
        self._broadcast(commit)
        if route.is_replicated and (commit.save or commit.delete or route.shared_events):
            # A restored channel or a reopened thread already has messages.
            if heads := self._heads(each.id for each in commit.save if type(each) is Channel):
                self.add(aggregate_id, HeadsChanged(self.next_sequence(aggregate_id), heads))
            version = self.qualify(aggregate_id, commit.version)
            shared = replace(commit, version=version, events=route.shared_events)
            sequence = self.next_sequence(aggregate_id)
            self.add(aggregate_id, Committed(sequence, encode_commit(shared), route.undo), shared)
        for user_id, entity in route.joins.items():
            notice = encode_commit(Commit(aggregate_id, 0, 0, [entity]))
            add(user_topic(user_id), Joined(sequence, notice))
        if route.is_dm and (commit.save or commit.delete):
            for user_id in {event.user_id for event in route.shared_events if event.to == "user"}:
                add(user_topic(user_id), DmChanged(0))
        if route.user_events:
            users = [entity for entity in commit.save if type(entity) is User]
            for user_id, events in route.user_events.items():
                part = encode_commit(
                    Commit(aggregate_id, 0, 0, users, (), events, members=commit.members)
                )
                add(user_topic(user_id), Committed(0, part))

    def _broadcast(self, commit: Commit) -> None:
        part = broadcast_part(commit)
        if part is None:
            return
        partition = partition_of(commit.aggregate_id)
        record = Invalidated(
            self.next_sequence(commit.aggregate_id) if commit.version else 0,
            self.publisher.producer,
            partition,
            encode_commit(part),
        )
        self.publisher.add(BROADCAST, record)
        self.invalidations += 1
        if _revokes_access(part):
            revocations.get([]).append(part)

    def _publish_heads(self, results: Sequence[tuple[LogEntry, Exception | None]]) -> None:
        """Publish a log batch's heads. Its events follow in this step, and so in the same entry."""
        log = self._runtime.log
        rows = defaultdict[int, int](int)
        channels = defaultdict[int, dict[int, bool]](dict)
        for entry, error in results:
            journal = log.journal_of(entry.aggregate_id)
            rows[journal] = max(rows[journal], entry.row)
            if error is None:
                pins = channels[entry.aggregate_id]
                pins[entry.channel_id] = entry.kind in _PINNING or pins.get(entry.channel_id, False)
        for aggregate_id, pins in channels.items():
            partition = partition_of(aggregate_id)
            self.rows[partition] = max(self.rows[partition], rows[log.journal_of(aggregate_id)])
            self.on_row(partition)
            if aggregate_id in self._aggregates:
                heads = [channel_head(log, i, with_pins=changed) for i, changed in pins.items()]
                self.add(aggregate_id, HeadsChanged(self.next_sequence(aggregate_id), heads))


def _note_append() -> None:
    if (effects := call_effects.get()) is not None:
        effects.has_appended = True


def _revokes_access(broadcast: Commit) -> bool:
    return any(type(each) is Token for each in broadcast.delete) or any(
        (type(each) is StandingChange and each.disabled)
        or (type(each) is Relationship and each.type == RelationshipType.BLOCKED)
        for each in broadcast.save
    )


def _route(commit: Commit, before: Snapshot | None) -> _Route:
    """Choose one topic for each event.

    Topics are not ordered among each other. A member's own event therefore stays on the aggregate's
    topic if it belongs to a change there, as a voice token belongs to its voice state.
    """
    if not commit.version:
        before = None  # `Runtime.save` changes no snapshot.
    is_dm = before is not None and before.guild is None
    route = _Route(commit, before is not None, is_dm, [], {}, {})
    if before and (commit.save or commit.delete) and (undo := undo_commit(before, commit)):
        route.undo = encode_commit(undo)
    if commit.aggregate_id and commit.save:
        route.joins = find_joins(before, commit.save)
    is_ordered = (
        is_dm or commit.save or commit.delete or any(each.to != "user" for each in commit.events)
    )
    for event in commit.events:
        if event.to != "user" or (
            before is not None
            and is_ordered
            and (before.can_access(event.user_id) or (is_dm and event.user_id in route.joins))
        ):
            route.shared_events.append(event)
        else:
            route.user_events.setdefault(event.user_id, []).append(event)
    return route
