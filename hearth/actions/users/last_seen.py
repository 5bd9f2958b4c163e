"""The last day on which each account used the server. The members page and prune read it."""

import logging

from hearth.core.moderation.member_records import DAY_MS, LastSeen
from hearth.core.ports.errors import DatabaseUnavailableError, StorageFullError
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

BATCH_SIZE = 2000
"""Maximum visits in one transaction."""


def today(runtime: Runtime) -> int:
    """Return the present day as a `LastSeen` counts it."""
    return runtime.wall_ms() // DAY_MS


def is_recently_active(runtime: Runtime, user_id: int) -> bool:
    """Return whether a user is connected, or was here since visits were last saved."""
    if user_id in runtime.activity.visitors:
        return True
    aggregate = runtime.aggregates.get(user_id)
    return aggregate is not None and bool(aggregate.presences)


async def flush_last_seen(runtime: Runtime) -> None:
    """Save who was here since the last call, and once a day who is still connected."""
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
            logger.warning("visits not saved yet count=%d", len(pending) - start)
            return
        activity.visitors.difference_update(batch)
    # A set keeps its size in memory when it is emptied.
    activity.visitors = set(activity.visitors)
