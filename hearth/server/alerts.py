"""The background job of alerts: it watches the disk, sends mails, and repeats failed saves."""

import asyncio
import logging
import shutil
from contextlib import suppress

from hearth.actions.operator.alert_letters import mail_alerts
from hearth.actions.operator.alerts import (
    clear_alert,
    log_alert,
    raise_alert,
    settle_alerts,
    tell_operators,
)
from hearth.core.disk_space import low_bytes
from hearth.core.errors import Refused
from hearth.core.models.operators import Problem
from hearth.world.world import World

logger = logging.getLogger(__name__)

LOOK_S = 60.0
"""Interval of the job while no alert changes."""

RELIEF = 1.1
"""Free space that ends the alert about a nearly full disk, as a part of the space that began it."""

FULL, LOW = "disk-full", "disk-low"


async def keep_alerts(world: World) -> None:
    """Look after the alerts until cancelled."""
    alerts = world.alerts
    await settle_alerts(world)
    for each in alerts.active():
        log_alert(world, each.key, Problem(each.text, each.remedy))
    world.tasks.start(_correct_sessions(world), name="alerts-again")
    while True:
        alerts.changed.clear()
        try:
            await watch_disk(world)
            await mail_alerts(world)
        except Refused as refused:  # The database is away.
            logger.warning("alerts wait reason=%s", refused.error.text)
        except Exception:
            logger.exception("alerts not kept")
        with suppress(TimeoutError):
            async with asyncio.timeout(LOOK_S):
                await alerts.changed.wait()


async def _correct_sessions(world: World) -> None:
    """Correct sessions that have outlived a former owner, which could not store its alerts."""
    await asyncio.sleep(LOOK_S)
    async with world.alerts.lock:
        await tell_operators(world)


async def watch_disk(world: World) -> None:
    """Raise or clear the alerts about the disk of the data directory."""
    data, reserve = world.settings.data, world.settings.reserve_bytes
    if data is None:
        return
    total, _, free = await asyncio.to_thread(shutil.disk_usage, data)
    was_low = any(each.key in (FULL, LOW) for each in world.alerts.active())
    low = low_bytes(total, reserve) * (RELIEF if was_low else 1)
    key = FULL if free < reserve else LOW if free < low else None
    for other in sorted({FULL, LOW} - {key}):
        await clear_alert(world, other)
    if key is not None:
        state = "is full, so new messages are refused" if key == FULL else "is nearly full"
        text = f"The disk of {data.absolute()} {state}."
        remedy = "Free space or enlarge the disk. `hearth admin stats` shows what uses the space."
        await raise_alert(world, key, text, remedy)
