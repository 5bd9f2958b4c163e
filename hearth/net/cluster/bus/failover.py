"""Checks a worker's replicas and sessions for what a failed leader stored but never published."""

import asyncio
import time
from collections import defaultdict, deque
from collections.abc import Iterable, Mapping, Sequence, Set
from functools import partial

import msgspec

from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import ApiError
from hearth.core.ports.broker import Topic
from hearth.net.cluster.bus.broadcast import BroadcastListener
from hearth.net.cluster.bus.records import (
    AGGREGATE,
    BROADCAST,
    USER,
    Progress,
    Replayed,
    TakenOver,
    aggregate_topic,
    epoch_of,
    user_topic,
)
from hearth.net.cluster.bus.replicas import Replica, ReplicaFeed
from hearth.net.cluster.bus.stream_positions import find_users_behind
from hearth.net.cluster.bus.subscriber import Gap, Subscriber
from hearth.net.cluster.router import Router, leader_unavailable
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.cache_reload import reload_tokens
from hearth.net.workers.connection import FrameKind
from hearth.net.workers.recovery import confirm_all
from hearth.net.workers.stale_state import retry_until_available
from hearth.runtime.aggregate import Aggregate

BACKLOG_DELAY_S = 1.0
"""How long background checks leave a new leader to the calls that have waited for it."""

MAX_PROGRESS_HISTORY = 8
"""Older rows would be too far back for a replay."""


class FailoverChecks:
    """Reacts to new leaders and to losses in the broker."""

    def __init__(
        self,
        gateway: Gateway,
        router: Router,
        subscriber: Subscriber,
        broadcast: BroadcastListener,
        replicas: ReplicaFeed,
        *,
        is_durable: bool,
    ) -> None:
        self._is_durable = is_durable
        self._gateway, self._router, self._subscriber = gateway, router, subscriber
        self._broadcast, self._replicas, self._tasks = broadcast, replicas, gateway.runtime.tasks
        self._checking: asyncio.Task[None] | None = None
        self._rows: dict[int, int] = {}
        """Without Valkey: the journal row of each partition up to which all events have arrived."""
        self._announced_rows: dict[int, int] = {}
        self._progress: dict[int, deque[tuple[float, int]]] = {}
        """With Valkey: each partition's last announced rows, with the times of their arrival."""
        broadcast.on_takeover, broadcast.on_progress = self._on_takeover, self._on_progress
        broadcast.reload_tokens = partial(reload_tokens, gateway)
        broadcast.loss_hooks.append(self._drop_everything)
        router.leader_change_hooks.append(self._on_leader_change)

    def _on_leader_change(self, partitions: Set[int]) -> None:
        """Have guilds with calls loaded, so that voice states that nobody resubmits expire."""
        self._confirm_now(self._replicas.with_calls(partitions))
        for replica in self._replicas.in_partitions(partitions):
            self._gateway.hub.subscriptions.restart(replica.id)  # The new leader knows none.

    def _on_takeover(self, takeover: TakenOver) -> None:
        unrecoverable = {*takeover.unrecoverable}
        for replica in self._replicas.in_partitions(takeover.epochs):
            partition = partition_of(replica.id)
            replica.require_epoch(takeover.epochs[partition])
            if partition in unrecoverable:
                self._drop_unless_recovered(replica, takeover.epochs[partition])
        self._check_later()

    def _drop_unless_recovered(self, replica: Replica, epoch: int) -> None:
        """Drop a replica that predates a leader, unless a pending `recover` closes its gap."""
        topic = aggregate_topic(replica.id)

        def drop() -> None:
            if epoch_of(replica.complete_from) < epoch:
                self._replicas.drop(replica)

        async def drop_after_sync() -> None:
            await retry_until_available(partial(self._subscriber.sync, [topic]))
            drop()

        if self._subscriber.is_behind(topic):
            self._tasks.start(drop_after_sync(), name="bus-verify")
        else:
            drop()

    def _drop_everything(self) -> None:
        for topic in self._subscriber.topics(USER):
            self._gateway.hub.invalidate_user(topic.id)
        for replica in [*self._replicas.followed.values()]:
            self._replicas.drop(replica)

    def _confirm_now(self, replicas: Iterable[Replica]) -> None:
        for replica in replicas:
            confirm = partial(self._replicas.confirm, replica.id, is_urgent=True)
            self._tasks.start(retry_until_available(confirm), name="bus-verify")

    def _check_later(self) -> None:
        if self._checking is not None:
            self._checking.cancel()
        self._checking = self._tasks.start(self._check(), name="bus-verify")

    async def _check(self) -> None:
        """Verify guilds, then DMs. Any use of a replica verifies it earlier."""
        await asyncio.sleep(BACKLOG_DELAY_S)
        due = [each for each in self._replicas.followed.values() if each.epoch < each.min_epoch]
        await confirm_all([each.aggregate for each in due if each.aggregate], self._confirm)

    async def _confirm(self, aggregates: Sequence[Aggregate]) -> None:
        async def confirm(replica: Replica) -> None:
            try:
                await self._replicas.confirm(replica.id)
            except ApiError as error:
                if error.error.status == 503:
                    raise
                self._replicas.drop(replica)  # A corrupt aggregate must not block the others.

        replicas = filter(None, (self._replicas.followed.get(each.id) for each in aggregates))
        await asyncio.gather(*(confirm(each) for each in replicas if each.epoch < each.min_epoch))

    # Entries that were lost with both the broker and their leader

    def _on_progress(self, progress: Progress) -> None:
        if self._is_durable:
            for partition, row in progress.rows.items():
                history = self._progress.setdefault(partition, deque(maxlen=MAX_PROGRESS_HISTORY))
                history.append((time.monotonic(), row))
            return
        self._announced_rows |= progress.rows
        if not self._subscriber.has_gaps:  # One connection orders all topics.
            self._rows |= self._announced_rows
            self._announced_rows = {}

    async def recover(self, gaps: Mapping[Topic, Gap]) -> set[Topic]:
        """Make up for unknown entries. Return the topics where that fails. Raises `ApiError`."""
        self._announced_rows = {}
        users = {topic.id: gap for topic, gap in gaps.items() if topic.kind == USER}
        lost = {*map(user_topic, await find_users_behind(self._gateway.runtime, users))}
        if BROADCAST in gaps:
            await reload_tokens(self._gateway)  # Even an acknowledged revocation can be lost here.
        if BROADCAST in gaps or self._is_durable:  # The leader's checkpoints may be outdated.
            self._broadcast.refresh_soon()
        by_leader = defaultdict[object, list[Replica]](list)
        for topic in (topic for topic in gaps if topic.kind == AGGREGATE):
            replica = self._replicas.followed.get(topic.id)
            if replica is None or replica.held is not None:
                lost.add(topic)
            else:
                by_leader[self._router.leader_key(topic.id)].append(replica)
        for replicas in by_leader.values():
            lost |= await self._find_missed(replicas, gaps)
        self._check_later()
        return lost

    def _complete_row(self, replica: Replica, gap: Gap) -> int:
        """Return the journal row up to which a replica has all of its messages."""
        partition = partition_of(replica.id)
        announced = (row for at, row in self._progress.get(partition, ()) if at < gap.since)
        return max(replica.row, self._rows.get(partition, 0), *announced)

    async def _find_missed(
        self, replicas: Sequence[Replica], gaps: Mapping[Topic, Gap]
    ) -> set[Topic]:
        """Have one leader read its predecessors' messages from the journal."""
        rows = {r.id: self._complete_row(r, gaps[aggregate_topic(r.id)]) for r in replicas}
        epochs = [*map(self._router.epoch_for, rows)]
        payload = msgspec.msgpack.encode(rows)
        response = await self._router.request(replicas[0].id, FrameKind.MISSED, payload)
        if epochs != [*map(self._router.epoch_for, rows)]:
            raise leader_unavailable()
        missed = msgspec.msgpack.decode(response.payload, type=dict[int, list[Replayed]])
        lost: set[Topic] = set()
        for replica, epoch in zip(replicas, epochs, strict=True):
            if replica.epoch < epoch:
                replica.skip_to_epoch(epoch, missed.get(replica.id, ()))
            elif not self._is_durable:
                lost.add(aggregate_topic(replica.id))  # The same broker has let the stream expire.
        self._confirm_now(replica for replica in replicas if replica.missed)
        return lost
