"""Drives `recovery` over one machine's socket, after a worker has connected to a new leader."""

import asyncio
import logging
from collections.abc import Sequence
from functools import partial

from hearth.core.batches import batched
from hearth.core.commits import Commit
from hearth.core.fingerprints import fingerprint, full_fingerprint
from hearth.core.guilds.members import Member
from hearth.core.guilds.partial import summarize
from hearth.core.messages.dms.models import Recipient
from hearth.core.threads.models import ThreadCount
from hearth.net.cluster.bus.records import Replayed
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.cache_reload import CacheReloader, reload_tokens
from hearth.net.workers.follower import LeaderClient
from hearth.net.workers.missed_joins import MissedJoinDetector
from hearth.net.workers.recovery import adopt_leader, confirm_all, matches_snapshot, replay_missed
from hearth.net.workers.stale_state import retry_until_available
from hearth.runtime.aggregate import UNCONFIRMED, Aggregate
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

BATCH_SIZE = 100
"""How many snapshots are compared at once."""

_LoadedState = tuple[int, Sequence[ThreadCount]]
"""The version and the thread counters with which the leader has loaded an aggregate."""


class ReplicaSync:
    """Keeps the replicas that match a new leader. Sessions of the others identify again."""

    def __init__(self, runtime: Runtime, gateway: Gateway, leader: LeaderClient) -> None:
        self._runtime, self._gateway, self._leader = runtime, gateway, leader
        self.caches = CacheReloader(runtime)
        self.caches.reload_tokens = partial(reload_tokens, gateway)
        self._finishing: asyncio.Task[None] | None = None
        self._former: dict[int, Aggregate] = {}
        """The replicas that are older than the current connection."""
        self._missed: dict[Aggregate, list[Replayed]] = {}
        """Messages that wait for their replica's fingerprint."""
        self._is_clean_handover = False
        """Whether the replicas are known to be current, so that a new version needn't prove it."""
        # The leader's response is ordered after all its commits.
        self._joins = MissedJoinDetector(gateway, lambda _: leader.refollow([], is_urgent=True))
        gateway.hub.unverified.verify = self._joins.verify
        leader.on_join = self._on_join
        runtime.confirm_replica = lambda aggregate: self._confirm([aggregate], is_urgent=True)
        runtime.confirm_in_background = lambda aggregate: self._confirm([aggregate])
        runtime.bus.subscribe(self._receive)
        runtime.bus.subscribe(self._handle_unknown_types)

    def _on_join(self) -> None:
        if self._finishing is not None:
            self._finishing.cancel()
        self._joins.mark_all_unverified()
        self._former = {i: each for i, each in self._runtime.aggregates.items() if each.snapshot}

    async def resync(self) -> None:
        """Do the work that the leader's commits wait for. Most replicas are confirmed later."""
        aggregates, self._former = self._former, {}
        missed = await self._leader.find_missed(aggregates)
        await reload_tokens(self._gateway)
        self._is_clean_handover = (
            self._leader.has_all_commits
            and missed == {}
            and all(each.version != UNCONFIRMED for each in aggregates.values())
        )
        is_eager = missed is None or not (self._leader.has_fingerprints or self._is_clean_handover)
        matches: dict[Aggregate, _LoadedState | None] = {}
        if is_eager and missed is not None:
            for batch in batched([*aggregates.values()], BATCH_SIZE):
                matches |= zip(batch, await asyncio.gather(*map(self._compare, batch)), strict=True)
        # No await follows, so all replicas switch to this leader atomically.
        for aggregate in aggregates.values():
            aggregate.version = UNCONFIRMED
            if records := missed.get(aggregate.id, []) if missed else []:
                self._missed.setdefault(aggregate, []).extend(records)
            if is_eager or any(record.commit is None for record in records):
                self._keep_or_drop(aggregate, matches.get(aggregate))
        self._joins.mark_all_unverified()  # Logins that began under the previous leader have ended.
        self._leader.mark_resynced()
        self.caches.refresh_soon()
        later = [] if is_eager else [*aggregates.values()]
        self._finishing = self._runtime.tasks.start(self._finish(later), name="copies")
        behind = aggregates if missed is None else missed
        logger.info("new leader aggregates=%d behind=%d", len(aggregates), len(behind))

    async def _compare(self, aggregate: Aggregate) -> _LoadedState | None:
        """Verify a replica against a leader of another version, by way of its snapshot."""
        remote, own = await self._leader.full_snapshot(aggregate.id), aggregate.snapshot
        if remote is None or own is None:
            return None
        held = [c for c in self._leader.buffered_commits(aggregate.id) if 0 < c.version <= remote.n]
        if own.is_partial and not self._leader.info.serves_partial:
            return None
        if own.summary is not None or any(c.members and (c.save or c.delete) for c in held):
            remote.summary = summarize(remote.members.values())
        if not matches_snapshot(own, held, remote):
            return None
        return held[0].version - 1 if held else remote.n, [t.count for t in remote.threads.values()]

    def _keep_or_drop(self, aggregate: Aggregate, match: _LoadedState | None) -> None:
        runtime, missed = self._runtime, self._missed.pop(aggregate, ())
        if runtime.aggregates.get(aggregate.id) is not aggregate:
            return
        if match is not None:
            aggregate.version, counts = match
            if aggregate.snapshot is not None and not self._leader.info.serves_partial:
                aggregate.snapshot.summary = None  # It must stay full.
            adopt_leader(runtime, aggregate, counts)
            if all(replay_missed(runtime, aggregate, record) for record in missed):
                return
        runtime.evict([aggregate.id])
        self._leader.unfollow([aggregate.id])
        runtime.bus.publish(Commit(aggregate.id, 0, 0))  # Its sessions re-identify.

    def _receive(self, commit: Commit) -> None:
        """Compare a replica with the aggregate that the leader has just loaded."""
        if commit.aggregate_id or (loaded := commit.loaded) is None:
            return
        aggregate = self._runtime.aggregates.get(loaded.key)
        # A newer replica was loaded while this commit was held back.
        if aggregate is None or aggregate.snapshot is None or aggregate.version > loaded.n:
            return
        if not self._leader.has_fingerprints:
            if not self._is_clean_handover or aggregate.version != UNCONFIRMED:
                return
            is_same = not aggregate.snapshot.is_partial or bool(loaded.partial_fingerprint)
        elif aggregate.snapshot.is_partial:
            is_same = fingerprint(aggregate.snapshot) == loaded.partial_fingerprint
        else:
            is_summarized = bool(loaded.partial_fingerprint)
            own = full_fingerprint(aggregate.snapshot, is_summarized=is_summarized)
            is_same = own == loaded.fingerprint
        if is_same:
            self._keep_or_drop(aggregate, (loaded.n, loaded.counts))
        else:
            logger.info("replica out of sync aggregate=%d", aggregate.id)
            self._keep_or_drop(aggregate, None)

    def _handle_unknown_types(self, commit: Commit) -> None:
        """Reload what a partly decoded commit may have changed, besides the dropped replica."""
        if not commit.unknown_types:
            return
        types = ",".join(sorted({*commit.unknown_types}))
        logger.warning(
            "reloading after unknown commit aggregate=%d types=%s", commit.aggregate_id, types
        )
        # No replica leads to these sessions: a user's aggregate has none, and others just joined.
        user_ids = {commit.aggregate_id}
        user_ids.update(row.user_id for row in commit.save if isinstance(row, Member | Recipient))
        user_ids.update(event.user_id for event in commit.events if event.to == "user")
        for user_id in user_ids:
            for session in [*self._gateway.hub.by_user.get(user_id, ())]:
                self._gateway.invalidate(session)
        self.caches.refresh_soon()

    async def _confirm(self, aggregates: Sequence[Aggregate], *, is_urgent: bool = False) -> None:
        """Ask the leader to load aggregates. Those without a fingerprint have been deleted."""
        aggregate_ids = [
            aggregate.id for aggregate in aggregates if aggregate.id in self._runtime.aggregates
        ]
        await self._leader.refollow(aggregate_ids, is_urgent=is_urgent)
        for aggregate in aggregates:
            aggregate.mark_cache_stale()  # Its channel heads have just arrived.
            if aggregate.version == UNCONFIRMED:
                self._keep_or_drop(aggregate, None)

    async def _finish(self, aggregates: Sequence[Aggregate]) -> None:
        """Confirm all replicas. Missed messages and stale calls don't wait for the backlog."""
        with_calls = (each for each in aggregates if each.snapshot and each.snapshot.voice_states)
        if urgent := [*self._missed, *with_calls]:
            await retry_until_available(partial(self._confirm, urgent, is_urgent=True))
        await self._leader.wait_for_backlog()
        await self._joins.find_all()
        await confirm_all(aggregates, self._confirm)
