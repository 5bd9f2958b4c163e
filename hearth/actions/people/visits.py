"""The last day on which each account used the server. The members page and prune read it."""

import logging

from hearth.core.models.desk import DAY_MS, Visit
from hearth.core.ports.failures import StorageFull, Unavailable
from hearth.world.world import World

logger = logging.getLogger(__name__)

BATCH = 2000
"""Maximum visits in one transaction."""


def today(world: World) -> int:
    """Return the present day as a `Visit` counts it."""
    return world.wall_ms() // DAY_MS


def is_visiting(world: World, user_id: int) -> bool:
    """Return whether a user is connected, or was here since visits were last saved."""
    if user_id in world.activity.visitors:
        return True
    home = world.homes.get(user_id)
    return home is not None and bool(home.presences)


async def write_visits(world: World) -> None:
    """Save who was here since the last call, and once a day who is still connected."""
    activity, day = world.activity, today(world)
    if activity.day != day:
        activity.day = day
        activity.visitors.update(key for key, home in world.homes.items() if home.presences)
    waiting = list(activity.visitors)
    for at in range(0, len(waiting), BATCH):
        batch = waiting[at : at + BATCH]
        try:
            await world.directory.commit([Visit(user_id=each, day=day) for each in batch], [])
        except (StorageFull, Unavailable):
            logger.warning("visits not saved yet count=%d", len(waiting) - at)
            return
        activity.visitors.difference_update(batch)
    # A set keeps its size in memory when it is emptied.
    activity.visitors = set(activity.visitors)
