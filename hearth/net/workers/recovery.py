"""Carries replicas over to a new leader, on one machine and in a cluster.

A replica is unconfirmed until it matches the state that the leader has loaded. It then adopts that
leader, and replays the messages that earlier ones stored but never published.
"""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Iterable, Sequence
from functools import partial

from msgspec.structs import replace

from hearth.core.batches import batched
from hearth.core.commits import Commit, apply_commit, decode_commit
from hearth.core.fingerprints import fingerprint
from hearth.core.guilds.models import Snapshot
from hearth.core.threads.models import ThreadCount
from hearth.net.cluster.bus.records import Replayed
from hearth.net.workers.stale_state import (
    publish_locally,
    remove_stale,
    retry_until_available,
    voice_entities,
)
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

GUILD_BATCH_SIZE, DM_BATCH_SIZE = 8, 100
"""Batch sizes for background loads in the leader. Guilds with new messages queue behind them."""

VOICE_GRACE_S = 5.0
"""How long a new leader gets to learn of live voice states, and users get to rejoin."""


def matches_snapshot(own: Snapshot, commits: Iterable[Commit], remote: Snapshot) -> bool:
    """Return whether `commits` turn a replica into the snapshot of a leader of any version."""
    members, recipients = dict(own.members), dict(own.recipients)
    after = replace(own, members=members, recipients=recipients, users={}, presences={})
    for commit in commits:
        after = apply_commit(after, commit)
    return fingerprint(after) == fingerprint(remote)


def adopt_leader(runtime: Runtime, aggregate: Aggregate, counts: Iterable[ThreadCount]) -> None:
    """Reset the state that no fingerprint covers. Call this before the leader's first commit."""
    snapshot = aggregate.snapshot
    assert snapshot is not None
    remote = {count.thread_id: count for count in counts}
    snapshot.archived = {}
    snapshot.threads = {
        id: replace(thread, count=remote.get(id, thread.count))
        for id, thread in snapshot.threads.items()
    }
    aggregate.mark_cache_stale()
    if stale := [*voice_entities(aggregate)]:
        asyncio.get_running_loop().call_later(VOICE_GRACE_S, remove_stale, runtime, stale)


def replay_missed(runtime: Runtime, aggregate: Aggregate, record: Replayed) -> bool:
    """Deliver a journal row's events. Return False if the replica must be dropped instead."""
    commit = None if record.commit is None else decode_commit(record.commit)
    if commit is None or commit.unknown_types:
        return False
    publish_locally(runtime, aggregate, commit.events, members=commit.members)
    return True


async def confirm_all(
    aggregates: Sequence[Aggregate], confirm: Callable[[Sequence[Aggregate]], Awaitable[None]]
) -> None:
    """Gradually confirm guilds, then DMs. Any use of a replica confirms it earlier."""
    started_at = time.monotonic()
    guilds = [each for each in aggregates if each.visibility is not None]
    dms = [each for each in aggregates if each.visibility is None]
    for batch in *batched(guilds, GUILD_BATCH_SIZE), *batched(dms, DM_BATCH_SIZE):
        await retry_until_available(partial(confirm, batch))
    seconds = time.monotonic() - started_at
    logger.info("replicas confirmed aggregates=%d seconds=%.2f", len(aggregates), seconds)
