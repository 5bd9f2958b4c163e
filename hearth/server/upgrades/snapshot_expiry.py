"""Deletes the pre-upgrade snapshot when its retention period is over."""

import asyncio
import logging
import time
from math import inf

from hearth.config import Config
from hearth.core.moderation.retention.models import MAX_CLOCK_RATE, MIN_WALL_MS
from hearth.runtime.checked_clock import MAX_DOWNTIME_S
from hearth.runtime.periodic import supervise
from hearth.store.upgrades import snapshot

logger = logging.getLogger(__name__)

DAY_S = 86_400.0


async def run_snapshot_expiry(config: Config) -> None:
    """Expire the snapshot on a node other than the coordinator, until canceled."""
    started_at = time.monotonic()

    async def expire() -> None:
        # This node may have no access to the expiry clock, so its own uptime limits the age.
        max_age_s = MAX_CLOCK_RATE * (time.monotonic() - started_at)
        work = asyncio.create_task(
            asyncio.to_thread(expire_snapshot, config, time.time(), max_age_s)
        )
        try:
            await asyncio.shield(work)
        except OSError as error:
            logger.warning("snapshot not deleted reason=%s", error)
        finally:
            await asyncio.wait([work])  # A failover writes its snapshot into the same folder.

    await supervise("snapshot", expire, DAY_S)


def expire_snapshot(config: Config, wall: float, max_age_s: float = inf) -> None:
    """Delete an expired snapshot, because it retains data that users have since deleted."""
    data = config.server.data
    snapshot.clean_up(
        data
    )  # A node that was killed during its snapshot may never be the leader again.
    upgrade = snapshot.read_last_upgrade(data)
    age_s = inf if upgrade is None else min(_measure_age_s(upgrade.wall, wall), max_age_s)
    if (data / snapshot.SNAPSHOT_DIR).exists() and age_s > config.updates.snapshot_days * DAY_S:
        snapshot.discard(data, snapshot.SNAPSHOT_DIR)
        snapshot.clean_up(data)
        logger.info("snapshot deleted days=%d", config.updates.snapshot_days)


def _measure_age_s(taken_at: float, wall: float) -> float:
    """Return a snapshot's age. It is taken before the server can check the system time."""
    if MIN_WALL_MS / 1000 <= taken_at <= wall + MAX_DOWNTIME_S:
        return wall - taken_at
    return time.monotonic()  # The machine had just booted with a wrong clock, so use its uptime.
