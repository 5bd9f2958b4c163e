"""Alerts: problems of the server that its operators must know of, each with a remedy."""

import logging
from contextlib import suppress

from msgspec.structs import replace

from hearth.core.errors import Refused
from hearth.core.models.operators import Alert
from hearth.world.world import World

logger = logging.getLogger(__name__)


async def raise_alert(world: World, key: str, text: str, remedy: str) -> None:
    """Tell the operators of a problem, until `clear_alert` is called with the same key.

    `key` names the problem, such as "certificate". `text` says what happened and `remedy` what to
    do, in English sentences without secrets. Repeating a call changes nothing, but another text
    shows the alert again: name a date, not the time that is left. A full disk raises no error.
    """
    async with world.alerts.lock:
        await _load(world)
        old = world.alerts.known.get(key) or Alert(key=key, text="", remedy="")
        new = replace(
            old, text=text, remedy=remedy, raised_at_ms=old.raised_at_ms or world.wall_ms()
        )
        if new != old:
            logger.warning("alert key=%s: %s %s", key, text, remedy)
            _note(world, new)
        await _save(world)


async def clear_alert(world: World, key: str) -> None:
    """End the alert with this key, if there is one."""
    async with world.alerts.lock:
        await _load(world)
        old = world.alerts.known.get(key)
        if old is not None and old.raised_at_ms is not None:
            logger.info("alert cleared key=%s", key)
            _note(world, replace(old, raised_at_ms=None))
        await _save(world)


def _note(world: World, alert: Alert) -> None:
    world.alerts.known[alert.key] = alert
    world.alerts.unsaved.add(alert.key)


async def _load(world: World) -> None:
    alerts = world.alerts
    if not alerts.loaded:
        with suppress(Refused):
            stored = {each.key: each for each in await world.directory.alerts()}
            alerts.known, alerts.loaded = stored | alerts.known, True


async def _save(world: World) -> None:
    alerts = world.alerts
    if alerts.unsaved:
        with suppress(Refused):
            await world.write([alerts.known[key] for key in alerts.unsaved])
            alerts.unsaved.clear()
