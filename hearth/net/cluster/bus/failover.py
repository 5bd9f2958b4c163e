"""Checks a worker's replicas and sessions for what a failed leader stored but never published."""

import asyncio
import logging
from collections.abc import Iterable, Sequence, Set
from functools import partial

import msgspec

from hearth.core.cluster.partitions import COORDINATOR_PARTITION, partition_of
from hearth.core.errors import ApiError
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.cluster.bus.broadcast import BroadcastListener
from hearth.net.cluster.bus.records import USER, Progress, Replayed, TakenOver, epoch_of, user_topic
from hearth.net.cluster.bus.replicas import Replica, ReplicaFeed
from hearth.net.cluster.bus.subscriber import Subscriber
from hearth.net.cluster.router import Router
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.connection import FrameKind
from hearth.net.workers.missed_joins import MissedJoinDetector
from hearth.net.workers.resync import BATCH_SIZE, GUILD_BATCH_SIZE, batches, reload_tokens
from hearth.net.workers.stale_state import retry_until_available

logger = logging.getLogger(__name__)

BACKLOG_DELAY_S = 1.0
"""How long background checks leave a new leader to the calls that have waited for it."""


class FailoverChecks:
    """Reacts to new leaders and to losses in the broker."""

    def __init__(
        self,
        gateway: Gateway,
        router: Router,
        subscriber: Subscriber,
        broadcast: BroadcastListener,
        replicas: ReplicaFeed,
    ) -> None:
        self._gateway, self._router, self._subscriber = gateway, router, subscriber
        self._broadcast, self._replicas, self._tasks = broadcast, replicas, gateway.runtime.tasks
        self._joins = MissedJoinDetector(gateway, self._sync_users)
        self._checking: asyncio.Task[None] | None = None
        self._rows: dict[int, int] = {}
        """Without Valkey: the journal row of each partition up to which all events have arrived."""
        self._announced_rows: dict[int, int] = {}
        gateway.hub.unverified.verify = self._joins.verify
        broadcast.on_takeover, broadcast.on_progress = self._on_takeover, self._on_progress
        broadcast.reload_hooks.insert(0, partial(reload_tokens, gateway))
        broadcast.loss_hooks.append(self._drop_everything)
        router.leader_change_hooks.append(self._on_leader_change)

    async def _sync_users(self, user_ids: Iterable[int]) -> None:
        await self._subscriber.sync(map(user_topic, user_ids))

    def _on_leader_change(self, partitions: Set[int]) -> None:
        """Have guilds with calls loaded, so that voice states that nobody resubmits expire."""
        self._confirm_now(self._replicas.with_calls(partitions))

    def _on_takeover(self, takeover: TakenOver) -> None:
        unrecoverable = {*takeover.unrecoverable}
        for replica in self._replicas.in_partitions(takeover.epochs):
            partition = partition_of(replica.id)
            replica.require_epoch(takeover.epochs[partition])
            is_older = epoch_of(replica.complete_from) < takeover.epochs[partition]
            if partition in unrecoverable and is_older:
                self._replicas.drop(replica)
        self._check_later()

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
        self._joins.mark_all_unverified()
        if self._checking is not None:
            self._checking.cancel()
        self._checking = self._tasks.start(self._check(), name="bus-verify")

    async def _check(self) -> None:
        """Verify memberships, then guilds, then DMs. Any use of a replica verifies it earlier."""
        await asyncio.sleep(BACKLOG_DELAY_S)
        for user_ids in batches([*self._gateway.hub.unverified.users], BATCH_SIZE):
            await retry_until_available(partial(self._joins.find, user_ids))
        due = [each for each in self._replicas.followed.values() if each.epoch < each.min_epoch]
        due.sort(key=lambda each: each.aggregate is None or each.aggregate.visibility is None)
        for batch in batches(due, GUILD_BATCH_SIZE):
            await retry_until_available(partial(self._confirm, batch))
        logger.info("replicas confirmed aggregates=%d", len(due))

    async def _confirm(self, replicas: Sequence[Replica]) -> None:
        async def confirm(replica: Replica) -> None:
            try:
                await self._replicas.confirm(replica.id)
            except ApiError as error:
                if error.error.status == 503:
                    raise
                self._replicas.drop(replica)  # A corrupt aggregate must not block the others.

        await asyncio.gather(*(confirm(each) for each in replicas if each.epoch < each.min_epoch))

    # Without Valkey

    def _on_progress(self, progress: Progress) -> None:
        self._announced_rows |= progress.rows
        if not self._subscriber.has_gaps:  # One connection orders all topics.
            self._rows |= self._announced_rows
            self._announced_rows = {}

    async def bridge_restart(self) -> None:
        """Recover what was lost with the previous coordinator's broker. Entries wait for this."""
        self._announced_rows = {}
        replicas = [*self._replicas.followed.values()]
        for replica in replicas:
            if replica.held is None:
                replica.require_epoch(replica.epoch + 1)
            else:
                self._replicas.drop(replica)
        rows = {
            replica.id: max(replica.row, self._rows.get(partition_of(replica.id), 0))
            for replica in replicas
            if replica.held is None
        }
        try:
            payload = msgspec.msgpack.encode(rows)
            response = await self._router.request(COORDINATOR_PARTITION, FrameKind.MISSED, payload)
            await reload_tokens(self._gateway)  # Even an acknowledged revocation can be lost here.
        except ApiError as error:
            raise StorageUnavailableError("The coordinator is away.", "no leader", 1) from error
        missed = msgspec.msgpack.decode(response.payload, type=dict[int, list[Replayed]])
        for replica in replicas:
            replica.missed = [*replica.missed, *missed.get(replica.id, ())]
        self._confirm_now(replica for replica in replicas if replica.missed)
        self._broadcast.refresh_soon()
        self._check_later()
