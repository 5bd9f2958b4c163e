"""Resyncs a worker's replicas after it reconnects to a leader.

Most replicas are verified lazily, when the leader loads their aggregate, so events don't wait for
them.
"""

import asyncio
import logging
import time
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence, Set
from functools import partial
from typing import TypeVar

from msgspec.structs import replace

from hearth.core.commits import Commit, apply_commit, decode_commit
from hearth.core.fingerprints import fingerprint, stored_parts
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.dms.models import Recipient
from hearth.core.threads.models import Thread, ThreadCount
from hearth.net.gateway.connection import Gateway
from hearth.net.workers.follower import FailoverGap, LeaderClient
from hearth.net.workers.missed_joins import MissedJoinDetector
from hearth.net.workers.missed_messages import find_missed_changes
from hearth.net.workers.stale_state import StaleStateReaper, publish_locally, retry_until_available
from hearth.runtime.aggregate import UNCONFIRMED, Aggregate
from hearth.runtime.runtime import Runtime

T = TypeVar("T")

logger = logging.getLogger(__name__)

BATCH_SIZE = 100
"""Batch sizes for comparing aggregates and for announcing sessions."""

GUILD_BATCH_SIZE = 8
"""Batch size for background guild loads in the leader.

Guilds with new messages queue behind them.
"""


class ReplicaSync:
    """Resyncs a worker's replicas. Old voice states are kept for `voice_grace_s`."""

    def __init__(
        self, runtime: Runtime, gateway: Gateway, leader: LeaderClient, voice_grace_s: float
    ) -> None:
        self._runtime, self._gateway, self._leader = runtime, gateway, leader
        self._reaper = StaleStateReaper(runtime, leader, voice_grace_s)
        self._finishing: asyncio.Task[None] | None = None
        self._users_stale = False
        """Whether user changes may have been missed."""
        self._reload_task: asyncio.Task[None] | None = None
        self._needs_reload = False
        runtime.confirm_replica = lambda aggregate: self._confirm([aggregate], is_urgent=True)
        self._former: dict[int, Aggregate] = {}
        """The replicas that are older than the current connection."""
        # The leader's response is ordered after all its commits.
        self._joins = MissedJoinDetector(gateway, lambda _: leader.refollow([], is_urgent=True))
        gateway.hub.unverified.verify = self._joins.verify
        leader.on_join = self._on_join
        runtime.bus.subscribe(self._receive)
        runtime.bus.subscribe(self._handle_unknown_types)

    def _on_join(self) -> None:
        if self._finishing is not None:
            self._finishing.cancel()
        self._joins.mark_all_unverified()
        aggregates = self._runtime.aggregates.items()
        self._former = {
            aggregate_id: aggregate
            for aggregate_id, aggregate in aggregates
            if aggregate.snapshot is not None
        }

    async def resync(self) -> None:
        """Keep the replicas whose stored state matches. Sessions of the others re-identify.

        The leader's commits are held back until this returns. Most replicas are still `UNCONFIRMED`
        at that point.
        """
        runtime, gateway, gap = self._runtime, self._gateway, self._leader.gap()
        started_at = time.monotonic()
        aggregates, self._former = self._former, {}
        if gap.complete and gap.rows is not None:
            gap = await self._with_missed(gap, gap.rows, aggregates)
        if undecoded := {commit.aggregate_id for commit in gap.missed if commit.unknown_types}:
            gap = replace(gap, unrecoverable={*gap.unrecoverable, *undecoded})
        self._users_stale = True
        await reload_tokens(gateway)
        versions = await self._leader_versions(aggregates, gap)
        # No await follows, so all replicas switch to this leader atomically.
        self._reaper.start(aggregates)
        for aggregate in aggregates.values():
            aggregate.version = UNCONFIRMED
        for aggregate_id, version in versions.items():
            self._keep_or_drop(aggregates[aggregate_id], version)
        for commit in gap.missed:
            if (aggregate := runtime.aggregates.get(commit.aggregate_id)) is not None:
                publish_locally(runtime, aggregate, commit.events)
        self._joins.mark_all_unverified()  # Logins that began under the previous leader have ended.
        self._leader.mark_resynced()
        later = [
            aggregate
            for aggregate_id, aggregate in aggregates.items()
            if aggregate_id not in versions
        ]
        self._finishing = runtime.tasks.start(self._finish(later), name="copies")
        logger.info(
            "new leader aggregates=%d differing=%d missed=%d sessions=%d seconds=%.2f",
            len(aggregates),
            [*versions.values()].count(None),
            len(gap.missed),
            len(gateway.sessions),
            time.monotonic() - started_at,
        )

    # While commits are held back

    async def _with_missed(
        self, gap: FailoverGap, rows: Mapping[int, tuple[int, int]], aggregates: Container[int]
    ) -> FailoverGap:
        """Add the changes of these rows."""
        changes = await find_missed_changes(self._runtime, rows, aggregates)
        if changes is None:
            return replace(gap, complete=False)
        return replace(
            gap, missed=[*map(decode_commit, changes.commits)], unrecoverable=changes.homes
        )

    async def _leader_versions(
        self, aggregates: Mapping[int, Aggregate], gap: FailoverGap
    ) -> dict[int, int | None]:
        """Return `_leader_version` of the replicas that cannot wait for a fingerprint, by key."""
        aggregate_ids = aggregates.keys()
        if gap.complete and self._leader.has_fingerprints:
            aggregate_ids &= {*gap.unrecoverable, *(commit.aggregate_id for commit in gap.missed)}
        due = [
            aggregates[aggregate_id]
            for aggregate_id in aggregate_ids
            if self._runtime.aggregates.get(aggregate_id) is aggregates[aggregate_id]
        ]
        versions: list[int | None] = []
        for batch in batches(due, BATCH_SIZE):
            versions += await asyncio.gather(
                *(self._leader_version(aggregate, gap) for aggregate in batch)
            )
        return {aggregate.id: version for aggregate, version in zip(due, versions, strict=True)}

    async def _leader_version(self, aggregate: Aggregate, gap: FailoverGap) -> int | None:
        """Return the leader's version number for a replica's state, or None on a mismatch."""
        if not gap.complete or aggregate.id in gap.unrecoverable:
            return None
        remote = await self._leader.snapshot(aggregate.id)
        if remote is None or aggregate.snapshot is None:
            return None
        buffered = [
            commit
            for commit in self._leader.buffered_commits(aggregate.id)
            if 0 < commit.version <= remote.n
        ]
        if stored_parts(replay_commits(aggregate.snapshot, buffered)) != stored_parts(remote):
            return None
        adopt_thread_state(
            aggregate.snapshot, [t.count for t in remote.threads.values()], remote.archived
        )
        return buffered[0].version - 1 if buffered else remote.n

    def _keep_or_drop(self, aggregate: Aggregate, version: int | None) -> None:
        runtime = self._runtime
        if runtime.aggregates.get(aggregate.id) is not aggregate:
            return
        if version is None:
            del runtime.aggregates[aggregate.id]
            self._leader.unfollow([aggregate.id])
            runtime.bus.publish(Commit(aggregate.id, 0, 0))  # Its sessions re-identify.
        else:
            self._reaper.scan(aggregate.id)
            aggregate.version = version
            # The old leader may have stored messages without publishing them.
            aggregate.mark_cache_stale()

    # After commits resume

    def _receive(self, commit: Commit) -> None:
        """Compare a replica with the aggregate that the leader has just loaded."""
        if (
            commit.aggregate_id
            or (loaded := commit.loaded) is None
            or not self._leader.has_fingerprints
        ):
            return
        aggregate = self._runtime.aggregates.get(loaded.key)
        # A newer replica was loaded while this commit was held back.
        if aggregate is None or aggregate.snapshot is None or aggregate.version > loaded.n:
            return
        if fingerprint(aggregate.snapshot) == loaded.fingerprint:
            adopt_thread_state(aggregate.snapshot, loaded.counts, {})
            self._keep_or_drop(aggregate, loaded.n)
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
        self._needs_reload = True
        if self._reload_task is None or self._reload_task.done():
            self._reload_task = self._runtime.tasks.start(self._reload_accounts(), name="reload")

    async def _reload_accounts(self) -> None:
        """Reload tokens and users. Commits that arrive meanwhile share one more pass."""
        while self._needs_reload:
            self._needs_reload = False
            await retry_until_available(partial(reload_tokens, self._gateway))
            await retry_until_available(self._runtime.users.reload)

    async def _confirm(self, aggregates: Sequence[Aggregate], *, is_urgent: bool = False) -> None:
        """Ask the leader to load aggregates. Those without a fingerprint have been deleted."""
        aggregate_ids = [
            aggregate.id for aggregate in aggregates if aggregate.id in self._runtime.aggregates
        ]
        await self._leader.refollow(aggregate_ids, is_urgent=is_urgent)
        for aggregate in aggregates:
            self._keep_or_drop(
                aggregate, None if aggregate.version == UNCONFIRMED else aggregate.version
            )

    async def _finish(self, aggregates: Sequence[Aggregate]) -> None:
        """Gradually finish the work that doesn't have to block commits."""
        started_at, gateway = time.monotonic(), self._gateway
        await self._leader.wait_for_backlog()
        for user_ids in batches([*gateway.hub.unverified.users], BATCH_SIZE):
            await retry_until_available(partial(self._joins.find, user_ids))
        for guilds in batches(
            [aggregate for aggregate in aggregates if aggregate.visibility is not None],
            GUILD_BATCH_SIZE,
        ):
            await retry_until_available(partial(self._confirm, guilds))
        if self._users_stale:
            await retry_until_available(self._runtime.users.reload)
            self._users_stale = False
        for dms in batches(
            [aggregate for aggregate in aggregates if aggregate.visibility is None], BATCH_SIZE
        ):
            await retry_until_available(partial(self._confirm, dms))
        logger.info(
            "replicas confirmed aggregates=%d seconds=%.2f",
            len(aggregates),
            time.monotonic() - started_at,
        )


async def reload_tokens(gateway: Gateway, user_ids: Set[int] | None = None) -> None:
    """Reload tokens, because a leader may have revoked some without publishing it."""
    gateway.runtime.clear_caches(user_ids)
    sessions = [s for s in gateway.sessions.values() if user_ids is None or s.user_id in user_ids]
    if not sessions:
        return
    tokens = [session.token for session in sessions]
    valid = await gateway.runtime.metadata.token_hashes({session.user_id for session in sessions})
    for session, token in zip(sessions, tokens, strict=True):
        if token not in valid and session.token == token:  # It may have been rotated meanwhile.
            gateway.revoke(session)


def batches(items: Sequence[T], size: int) -> Iterator[Sequence[T]]:
    """Yield consecutive slices of at most `size` items."""
    return (items[start : start + size] for start in range(0, len(items), size))


def adopt_thread_state(
    snapshot: Snapshot, counts: Iterable[ThreadCount], archived: dict[int, Thread]
) -> None:
    """Adopt the leader's counters and archived threads, which don't warrant a re-identify."""
    snapshot.archived = archived
    remote = {count.thread_id: count for count in counts}
    snapshot.threads = {
        id: replace(thread, count=remote.get(id, thread.count))
        for id, thread in snapshot.threads.items()
    }


def replay_commits(snapshot: Snapshot, commits: Iterable[Commit]) -> Snapshot:
    """Return a snapshot's stored state after some commits, without modifying it."""
    members, recipients = dict(snapshot.members), dict(snapshot.recipients)
    after = replace(snapshot, members=members, recipients=recipients, users={}, presences={})
    for commit in commits:
        after = apply_commit(after, commit)
    return after
