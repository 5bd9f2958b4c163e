"""The last day on which each account used the server. The members page and prune read it.

Activity is per account rather than per message, so pruning keeps lurkers. A day is precise enough
and doesn't reveal when invisible users are online. Token use wouldn't work, because logging out
deletes the token.
"""

import asyncio
import logging

from hearth.core.batches import batched
from hearth.core.moderation.member_records import DAY_MS, LastSeen
from hearth.core.operations import SYSTEM, operation
from hearth.core.ports.errors import StorageError
from hearth.runtime.dispatch import dispatch_to_all
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemScope

logger = logging.getLogger(__name__)

BATCH_SIZE = 2000


def today(runtime: Runtime) -> int:
    """Return the current day number, as `LastSeen` stores it."""
    return runtime.wall_ms() // DAY_MS


def is_recently_active(runtime: Runtime, user_id: int) -> bool:
    """Return whether a user is connected or has been active since the last flush."""
    return user_id in runtime.activity.visitors or runtime.presence.was_just_here(user_id)


# On a crash: docs/develop/side-effects.md lists the exception.
async def unsaved_visitors(runtime: Runtime) -> set[int]:
    """Return the users whose last visit may not be stored yet. Other leaders store theirs first."""
    if runtime.has_peers:
        await dispatch_to_all(runtime, save_last_seen, SYSTEM, {})
    return set(runtime.activity.visitors)


@operation(runs_on="any_leader")
async def save_last_seen(scope: SystemScope) -> None:
    """Store this leader's visitors now."""
    await flush_last_seen(scope.runtime)


async def flush_last_seen(runtime: Runtime) -> None:
    """Record users who were active since the last flush and, once a day, all connected users."""
    activity, day = runtime.activity, today(runtime)
    if activity.day != day and runtime.presence.is_complete:
        activity.day = day
        connected = runtime.presence.user_ids()
        for batch in batched(connected, BATCH_SIZE):
            activity.visitors.update(filter(runtime.leads, batch))
            await asyncio.sleep(0)
    pending = list(activity.visitors)
    for start in range(0, len(pending), BATCH_SIZE):
        batch = pending[start : start + BATCH_SIZE]
        try:
            await runtime.metadata.commit(
                [LastSeen(user_id=user_id, day=day) for user_id in batch], []
            )
        except StorageError:
            logger.warning("last-seen times not saved yet count=%d", len(pending) - start)
            return
        activity.visitors.difference_update(batch)
    # Emptying a set does not shrink its allocation.
    activity.visitors = set(activity.visitors)
