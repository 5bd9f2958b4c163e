"""The last day on which each account used the server. The members page and prune read it."""

import logging

from hearth.core.moderation.member_records import DAY_MS, LastSeen
from hearth.core.ports.errors import DatabaseUnavailableError, StorageFullError
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

BATCH_SIZE = 2000


def today(runtime: Runtime) -> int:
    """Return the current day number, as `LastSeen` stores it."""
    return runtime.wall_ms() // DAY_MS


def is_recently_active(runtime: Runtime, user_id: int) -> bool:
    """Return whether a user is connected or has been active since the last flush."""
    if user_id in runtime.activity.visitors:
        return True
    aggregate = runtime.aggregates.get(user_id)
    return aggregate is not None and bool(aggregate.presences)


async def flush_last_seen(runtime: Runtime) -> None:
    """Record users who were active since the last flush and, once a day, all connected users."""
    activity, day = runtime.activity, today(runtime)
    if activity.day != day:
        activity.day = day
        activity.visitors.update(
            key for key, aggregate in runtime.aggregates.items() if aggregate.presences
        )
    pending = list(activity.visitors)
    for start in range(0, len(pending), BATCH_SIZE):
        batch = pending[start : start + BATCH_SIZE]
        try:
            await runtime.metadata.commit(
                [LastSeen(user_id=user_id, day=day) for user_id in batch], []
            )
        except (StorageFullError, DatabaseUnavailableError):
            logger.warning("last-seen times not saved yet count=%d", len(pending) - start)
            return
        activity.visitors.difference_update(batch)
    # Emptying a set does not shrink its allocation.
    activity.visitors = set(activity.visitors)
