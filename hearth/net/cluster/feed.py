"""The commits of a cluster's leader, in order. A worker that was away gets those that it missed.

Most events of a guild go only to the workers that have a replica of it.
"""

import time
from collections import defaultdict, deque
from collections.abc import Iterable, Mapping, Sequence
from itertools import islice
from typing import cast

import msgspec
from msgspec import Struct

from hearth.core.commits import Commit, encode_commit
from hearth.core.guilds.channels import Channel
from hearth.core.messages.events import MessageCreate
from hearth.core.messages.log import EntryKind, LogEntry, MessageLog
from hearth.net.cluster.channel_heads import ChannelHead, channel_head
from hearth.net.workers.connection import FrameKind, RpcConnection
from hearth.net.workers.leader import PRESENCE_LINGER_S, LeaderBus
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import PendingAppend

KEPT_S, KEPT_BYTES = 60.0, 32 << 20
"""Maximum age and size of the frames that are kept for workers that were away."""

FEW, WRITE_S = 8, 0.0005
"""Each worker above this number adds this Interval between writes of events to one worker."""

ALL = 0
"""In place of an aggregate's key: the frame concerns all workers."""

_encode = msgspec.msgpack.encode

_PINNING = EntryKind.PIN, EntryKind.UNPIN, EntryKind.DELETE


class Position(Struct, array_like=True):
    """The part of the feed that a worker has applied."""

    epoch: int
    frames: int
    """The number of frames from the leader of this epoch."""
    row: int
    """The last row of the message log's journal. Rows continue from one leader to the next."""


class Logged(Struct, array_like=True):
    """One message log batch. It is one frame, so a worker has all of a row or nothing."""

    row: int
    heads: list[ChannelHead]
    commits: list[bytes]


class _Batch(Struct):
    """The parts of a `Logged`, each with the aggregate whose followers need it."""

    row: int
    heads: list[tuple[int, ChannelHead]]
    commits: list[tuple[int, bytes]]


class Feed(LeaderBus):
    """The bus of the leader with this `epoch`."""

    def __init__(self, epoch: int) -> None:
        super().__init__()
        self.position = Position(epoch, 0, 0)
        self._kept: deque[tuple[float, FrameKind, bytes]] = deque()
        self._kept_bytes = 0
        self._batch: _Batch | None = None
        self._told: dict[RpcConnection, int] = {}
        """The `Position.frames` of each worker."""
        self._earlier: set[RpcConnection] = set()
        """Workers of older versions, which need every frame."""
        self._unloaded: dict[RpcConnection, set[int]] = {}
        """The replicas of each worker whose aggregates this leader has not loaded yet."""
        self.log: MessageLog | None = None
        self.aggregates: Mapping[int, Aggregate] = {}

    def add(self, connection: RpcConnection, copies: Iterable[int] | None) -> None:
        """Send later frames to a worker with these replicas. Without them, it gets all frames."""
        self.connections[connection], self._told[connection] = None, self.position.frames
        if copies is None:
            self._earlier.add(connection)
            return
        unloaded = self._unloaded[connection] = set(copies)
        for aggregate_id in self.aggregates.keys() & unloaded:
            self.follow(aggregate_id, connection)

    def follow(self, aggregate_id: int, connection: RpcConnection) -> None:
        """Send the commits of an aggregate to a worker from now on."""
        self._unloaded.get(connection, set[int]()).discard(aggregate_id)
        super().follow(aggregate_id, connection)

    def unfollow(self, aggregate_id: int, connection: RpcConnection) -> None:
        """Record that a worker has no replica of an aggregate anymore."""
        self._unloaded.get(connection, set[int]()).discard(aggregate_id)
        super().unfollow(aggregate_id, connection)

    def publish_loaded(self, aggregate: Aggregate) -> None:
        """Let the workers with a replica of an aggregate that was just read compare it, and follow
        it.
        """
        for connection, aggregate_ids in self._unloaded.items():
            if aggregate.id in aggregate_ids:
                self.follow(aggregate.id, connection)
        super().publish_loaded(aggregate)

    def forget(self, connection: RpcConnection) -> None:
        """Forget the position of a worker that is gone."""
        self._told.pop(connection, None)
        self._unloaded.pop(connection, None)
        self._earlier.discard(connection)

    def tell_position(self, connection: RpcConnection, linger_s: float = 0.0) -> None:
        """Let a worker skip the frames that it did not need. The next leader repeats later rows."""
        frames = self.position.frames
        if self._told.get(connection, frames) < frames:
            self._told[connection] = frames
            connection.send(FrameKind.POSITION, _encode(self.position), linger_s=linger_s)

    def publish(self, commit: Commit) -> None:
        """Send the heads of saved channels first. A restored one has messages already."""
        if commit.save and self.log is not None and self._batch is None:
            heads = [
                channel_head(self.log, each.id) for each in commit.save if type(each) is Channel
            ]
            if heads:
                data = _encode(Logged(self.position.row, heads, []))
                self._frame(FrameKind.LOGGED, data, dict.fromkeys(self.connections, data), 0.0)
        super().publish(commit)

    def begin_batch(
        self, log: MessageLog, results: Sequence[tuple[LogEntry, Exception | None]]
    ) -> None:
        """Collect the commits of a batch that the log has written, until `end_batch`."""
        self.end_batch()  # An error may have interrupted the last one.
        entries = [entry for entry, _ in results]
        pinning = {entry.channel_id for entry in entries if entry.kind in _PINNING}
        aggregates = {
            entry.channel_id: cast(PendingAppend, entry.context).aggregate for entry in entries
        }
        heads = [
            (
                aggregate.id if aggregate.snapshot and aggregate.snapshot.channel(i) else ALL,
                channel_head(log, i, with_pins=i in pinning),
            )
            for i, aggregate in aggregates.items()
        ]
        self._batch = _Batch(max(self.position.row, *(entry.row for entry in entries)), heads, [])

    def end_batch(self) -> None:
        """Send each worker its part of the collected commits."""
        batch, self._batch = self._batch, None
        if batch is None:
            return
        whole = Logged(batch.row, [], [])
        parts = defaultdict[RpcConnection, Logged](lambda: Logged(batch.row, [], []))
        for aggregate_id, head in batch.heads:
            whole.heads.append(head)
            for connection in self._concerned(aggregate_id):
                parts[connection].heads.append(head)
        for aggregate_id, commit in batch.commits:
            whole.commits.append(commit)
            for connection in self._concerned(aggregate_id):
                parts[connection].commits.append(commit)
        sent = {connection: _encode(part) for connection, part in parts.items()}
        self._frame(FrameKind.LOGGED, _encode(whole), sent, self._gather_s())
        self.position.row = batch.row

    def after(self, frames: int) -> list[tuple[FrameKind, bytes]] | None:
        """Return all frames but the first `frames`, or None if some are no longer kept."""
        skipped = len(self._kept) - (self.position.frames - frames)
        if skipped < 0:
            return None
        return [(kind, data) for _, kind, data in islice(self._kept, skipped, None)]

    def _has_followers(self) -> bool:
        return True

    def _send(self, commit: Commit, linger_s: float) -> None:
        aggregate_id, data = self._key_of(commit), encode_commit(commit)
        if self._batch is not None:
            self._batch.commits.append((aggregate_id, data))
            return
        if not commit.save and not commit.delete:
            linger_s = self._gather_s()
        self._frame(
            FrameKind.COMMIT, data, dict.fromkeys(self._concerned(aggregate_id), data), linger_s
        )

    def _key_of(self, commit: Commit) -> int:
        """Return the aggregate whose followers alone need a commit, or `ALL`."""
        if (loaded := commit.loaded) is not None:
            return loaded.key
        aggregate = self.aggregates.get(commit.aggregate_id)
        is_guild = aggregate is not None and aggregate.visibility is not None
        if not is_guild or ((commit.save or commit.delete) and not commit.is_presence):
            return ALL
        for event in commit.events:
            # A login at any worker must know of mentions that the leader has not counted yet.
            if event.to == "user" or (type(event) is MessageCreate and event.has_mentions):
                return ALL
        return commit.aggregate_id

    def _concerned(self, aggregate_id: int) -> Iterable[RpcConnection]:
        if aggregate_id == ALL:
            return self.connections
        followers = self.followers.get(aggregate_id, ())
        return self._earlier.union(followers) if self._earlier else followers

    def _gather_s(self) -> float:
        """Return how long events may wait for others. A write costs more than many frames."""
        return min(PRESENCE_LINGER_S, max(0, len(self.connections) - FEW) * WRITE_S)

    def _frame(
        self, kind: FrameKind, data: bytes, sent: Mapping[RpcConnection, bytes], linger_s: float
    ) -> None:
        """Keep the next frame, and send each worker in `sent` its part."""
        for connection, part in sent.items():
            self.tell_position(connection, linger_s)
            self._told[connection] += 1
            connection.send(kind, part, linger_s=linger_s)
        now, kept = time.monotonic(), self._kept
        self.position.frames += 1
        kept.append((now, kind, data))
        self._kept_bytes += len(data)
        while kept and (self._kept_bytes > KEPT_BYTES or kept[0][0] < now - KEPT_S):
            self._kept_bytes -= len(kept.popleft()[2])
