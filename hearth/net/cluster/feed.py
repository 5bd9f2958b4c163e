"""The commits of a cluster's owner, in order. A worker that was away gets those that it missed.

Most events of a guild go only to the workers that have a copy of it (decision 0127).
"""

import time
from collections import defaultdict, deque
from collections.abc import Iterable, Mapping, Sequence
from itertools import islice
from typing import cast

import msgspec
from msgspec import Struct

from hearth.core.commits import Commit, pack
from hearth.core.events.messages import MessageCreate
from hearth.core.models.channels import Channel
from hearth.core.ports.message_log import Entry, MessageLog
from hearth.core.ports.message_log import Kind as Change
from hearth.net.cluster.heads import Head, head_of
from hearth.net.workers.owner import GATHER_S, OwnerBus
from hearth.net.workers.wire import Kind, Wire
from hearth.world.home import Home
from hearth.world.world import Posted

KEPT_S, KEPT_BYTES = 60.0, 32 << 20
"""Maximum age and size of the frames that are kept for workers that were away."""

FEW, WRITE_S = 8, 0.0005
"""Each worker above this number adds this time between two writes of events to one worker."""

ALL = 0
"""In place of a home's key: the frame concerns all workers."""

_encode = msgspec.msgpack.encode

_PINNING = Change.PIN, Change.UNPIN, Change.DELETE


class Position(Struct, array_like=True):
    """The part of the feed that a worker has applied."""

    epoch: int
    frames: int
    """The number of frames from the owner of this epoch."""
    row: int
    """The last row of the message log's journal. Rows continue from one owner to the next."""


class Logged(Struct, array_like=True):
    """One batch of the message log. It is one frame, so a worker has all of a row or nothing."""

    row: int
    heads: list[Head]
    commits: list[bytes]


class _Batch(Struct):
    """The parts of a `Logged`, each with the home whose followers need it."""

    row: int
    heads: list[tuple[int, Head]]
    commits: list[tuple[int, bytes]]


class Feed(OwnerBus):
    """The bus of the owner with this `epoch`."""

    def __init__(self, epoch: int) -> None:
        super().__init__()
        self.position = Position(epoch, 0, 0)
        self._kept: deque[tuple[float, Kind, bytes]] = deque()
        self._kept_bytes = 0
        self._batch: _Batch | None = None
        self._told: dict[Wire, int] = {}
        """The `Position.frames` of each worker."""
        self._earlier: set[Wire] = set()
        """Workers of earlier versions, which need every frame."""
        self._unloaded: dict[Wire, set[int]] = {}
        """The copies of each worker whose homes this owner has not loaded yet."""
        self.log: MessageLog | None = None
        self.homes: Mapping[int, Home] = {}

    def add(self, wire: Wire, copies: Iterable[int] | None) -> None:
        """Send later frames to a worker with these copies. Without them, it gets all frames."""
        self.wires[wire], self._told[wire] = None, self.position.frames
        if copies is None:
            self._earlier.add(wire)
            return
        unloaded = self._unloaded[wire] = set(copies)
        for key in self.homes.keys() & unloaded:
            self.follow(key, wire)

    def follow(self, key: int, wire: Wire) -> None:
        """Send the commits of a home to a worker from now on."""
        self._unloaded.get(wire, set[int]()).discard(key)
        super().follow(key, wire)

    def unfollow(self, key: int, wire: Wire) -> None:
        """Note that a worker has no copy of a home any more."""
        self._unloaded.get(wire, set[int]()).discard(key)
        super().unfollow(key, wire)

    def tell_loaded(self, home: Home) -> None:
        """Let the workers with a copy of a home that was just read compare it, and follow it."""
        for wire, keys in self._unloaded.items():
            if home.key in keys:
                self.follow(home.key, wire)
        super().tell_loaded(home)

    def forget(self, wire: Wire) -> None:
        """Forget the position of a worker that is gone."""
        self._told.pop(wire, None)
        self._unloaded.pop(wire, None)
        self._earlier.discard(wire)

    def tell_position(self, wire: Wire, gather_s: float = 0.0) -> None:
        """Let a worker skip the frames that it did not need. The next owner repeats later rows."""
        frames = self.position.frames
        if self._told.get(wire, frames) < frames:
            self._told[wire] = frames
            wire.say(Kind.POSITION, _encode(self.position), gather_s=gather_s)

    def publish(self, commit: Commit) -> None:
        """Send the heads of saved channels first. A restored one has messages already."""
        if commit.save and self.log is not None and self._batch is None:
            heads = [head_of(self.log, each.id) for each in commit.save if type(each) is Channel]
            if heads:
                data = _encode(Logged(self.position.row, heads, []))
                self._frame(Kind.LOGGED, data, dict.fromkeys(self.wires, data), 0.0)
        super().publish(commit)

    def begin_batch(
        self, log: MessageLog, results: Sequence[tuple[Entry, Exception | None]]
    ) -> None:
        """Collect the commits of a batch that the log has written, until `end_batch`."""
        self.end_batch()  # An error may have interrupted the last one.
        entries = [entry for entry, _ in results]
        pinning = {each.channel_id for each in entries if each.kind in _PINNING}
        homes = {each.channel_id: cast(Posted, each.note).home for each in entries}
        heads = [
            (
                home.key if home.snapshot and home.snapshot.channel(i) else ALL,
                head_of(log, i, with_pins=i in pinning),
            )
            for i, home in homes.items()
        ]
        self._batch = _Batch(max(self.position.row, *(each.row for each in entries)), heads, [])

    def end_batch(self) -> None:
        """Send each worker its part of the collected commits."""
        batch, self._batch = self._batch, None
        if batch is None:
            return
        whole = Logged(batch.row, [], [])
        parts = defaultdict[Wire, Logged](lambda: Logged(batch.row, [], []))
        for key, head in batch.heads:
            whole.heads.append(head)
            for wire in self._concerned(key):
                parts[wire].heads.append(head)
        for key, commit in batch.commits:
            whole.commits.append(commit)
            for wire in self._concerned(key):
                parts[wire].commits.append(commit)
        sent = {wire: _encode(part) for wire, part in parts.items()}
        self._frame(Kind.LOGGED, _encode(whole), sent, self._gather_s())
        self.position.row = batch.row

    def after(self, frames: int) -> list[tuple[Kind, bytes]] | None:
        """Return all frames but the first `frames`, or None if some are no longer kept."""
        skipped = len(self._kept) - (self.position.frames - frames)
        if skipped < 0:
            return None
        return [(kind, data) for _, kind, data in islice(self._kept, skipped, None)]

    def _is_heard(self) -> bool:
        return True

    def _send(self, commit: Commit, gather_s: float) -> None:
        key, data = self._key_of(commit), pack(commit)
        if self._batch is not None:
            self._batch.commits.append((key, data))
            return
        if not commit.save and not commit.delete:
            gather_s = self._gather_s()
        self._frame(Kind.COMMIT, data, dict.fromkeys(self._concerned(key), data), gather_s)

    def _key_of(self, commit: Commit) -> int:
        """Return the home whose followers alone need a commit, or `ALL`."""
        if (loaded := commit.loaded) is not None:
            return loaded.key
        home = self.homes.get(commit.home)
        is_guild = home is not None and home.views is not None
        if not is_guild or ((commit.save or commit.delete) and not commit.is_presence):
            return ALL
        for event in commit.tell:
            # A log-in at any worker must know of mentions that the owner has not counted yet.
            if event.to == "user" or (type(event) is MessageCreate and event.has_mentions):
                return ALL
        return commit.home

    def _concerned(self, key: int) -> Iterable[Wire]:
        if key == ALL:
            return self.wires
        followers = self.follows.get(key, ())
        return self._earlier.union(followers) if self._earlier else followers

    def _gather_s(self) -> float:
        """Return how long events may wait for others. A write costs more than many frames."""
        return min(GATHER_S, max(0, len(self.wires) - FEW) * WRITE_S)

    def _frame(self, kind: Kind, data: bytes, sent: Mapping[Wire, bytes], gather_s: float) -> None:
        """Keep the next frame, and send each worker in `sent` its part."""
        for wire, part in sent.items():
            self.tell_position(wire, gather_s)
            self._told[wire] += 1
            wire.say(kind, part, gather_s=gather_s)
        now, kept = time.monotonic(), self._kept
        self.position.frames += 1
        kept.append((now, kind, data))
        self._kept_bytes += len(data)
        while kept and (self._kept_bytes > KEPT_BYTES or kept[0][0] < now - KEPT_S):
            self._kept_bytes -= len(kept.popleft()[2])
