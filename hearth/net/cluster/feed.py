"""The commits of a cluster's owner, in order. A worker that was away gets those that it missed."""

import time
from collections import deque
from collections.abc import Sequence
from itertools import islice

import msgspec
from msgspec import Struct

from hearth.core.commits import Commit
from hearth.core.models.channels import Channel
from hearth.core.ports.message_log import Entry, MessageLog
from hearth.core.ports.message_log import Kind as Change
from hearth.net.cluster.heads import Head, head_of
from hearth.net.workers.owner import OwnerBus
from hearth.net.workers.wire import Kind

KEPT_S, KEPT_BYTES = 60.0, 32 << 20
"""Maximum age and size of the frames that are kept for workers that were away."""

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


class Feed(OwnerBus):
    """The bus of the owner with this `epoch`."""

    def __init__(self, epoch: int) -> None:
        super().__init__()
        self.position = Position(epoch, 0, 0)
        self._kept: deque[tuple[float, Kind, bytes]] = deque()
        self._kept_bytes = 0
        self._batch: Logged | None = None
        self.log: MessageLog | None = None

    def publish(self, commit: Commit) -> None:
        """Send the heads of saved channels first. A restored one has messages already."""
        if commit.save and self.log is not None and self._batch is None:
            heads = [head_of(self.log, each.id) for each in commit.save if type(each) is Channel]
            if heads:
                logged = Logged(self.position.row, heads, [])
                self._send(Kind.LOGGED, msgspec.msgpack.encode(logged), 0.0)
        super().publish(commit)

    def begin_batch(
        self, log: MessageLog, results: Sequence[tuple[Entry, Exception | None]]
    ) -> None:
        """Collect the commits of a batch that the log has written, until `end_batch`."""
        self.end_batch()  # An error may have interrupted the last one.
        entries = [entry for entry, _ in results]
        pinning = {each.channel_id for each in entries if each.kind in _PINNING}
        channel_ids = {each.channel_id for each in entries}
        heads = [head_of(log, each, with_pins=each in pinning) for each in channel_ids]
        self._batch = Logged(max(self.position.row, *(each.row for each in entries)), heads, [])

    def end_batch(self) -> None:
        """Send the collected commits."""
        batch, self._batch = self._batch, None
        if batch is not None:
            self.position.row = batch.row
            self._send(Kind.LOGGED, msgspec.msgpack.encode(batch), 0.0)

    def after(self, frames: int) -> list[tuple[Kind, bytes]] | None:
        """Return all frames but the first `frames`, or None if some are no longer kept."""
        skipped = len(self._kept) - (self.position.frames - frames)
        if skipped < 0:
            return None
        return [(kind, data) for _, kind, data in islice(self._kept, skipped, None)]

    def _is_heard(self) -> bool:
        return True

    def _send(self, kind: Kind, data: bytes, gather_s: float) -> None:
        if self._batch is not None:
            self._batch.commits.append(data)
            return
        now, kept = time.monotonic(), self._kept
        self.position.frames += 1
        kept.append((now, kind, data))
        self._kept_bytes += len(data)
        while kept and (self._kept_bytes > KEPT_BYTES or kept[0][0] < now - KEPT_S):
            self._kept_bytes -= len(kept.popleft()[2])
        super()._send(kind, data, gather_s)
