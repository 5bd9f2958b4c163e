"""Alerts: problems of the server that its operators must know of, each with a remedy."""

import logging
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.errors import Refused
from hearth.core.events.operators import ServerAlertsUpdate
from hearth.core.letters import one_line
from hearth.core.models.operators import Alert, AlertObject, Problem, alert_object
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.ports.failures import StorageFull
from hearth.world.gate import call
from hearth.world.scopes import AsOperator, AsServer, OfUser
from hearth.world.world import World

logger = logging.getLogger(__name__)

MOST_CHARACTERS = 1000
"""Maximum length of an alert's text, and of its remedy."""


class AlertNamed(Struct):
    """The key of an alert."""

    key: str


class AlertPut(AlertNamed):
    """The new state of an alert. No problem clears it."""

    problem: Problem | None


class AlertDeleted(Struct):
    """Whether there was such an alert."""

    found: bool


class AlertsShown(Struct):
    """The alerts that are not cleared, the newest first."""

    alerts: list[AlertObject]


async def raise_alert(world: World, key: str, text: str, remedy: str) -> None:
    """Tell the operators of a problem, until `clear_alert` is called with the same key.

    `key` names the problem, such as "certificate". `text` says what happened and `remedy` what to
    do, in English sentences without secrets. Repeating a call changes nothing, but another text
    shows the alert again: name a date, not the time that is left.

    Every process may call this, and a full disk raises no error. If another process is the owner
    and does not answer, only the log has the alert until the next call.
    """
    problem = Problem(one_line(text, MOST_CHARACTERS), one_line(remedy, MOST_CHARACTERS))
    log_alert(world, key, problem)
    await _send(world, AlertPut(key, problem))


async def clear_alert(world: World, key: str) -> None:
    """End the alert with this key, if there is one."""
    if key in world.alerts.logged:
        log_alert(world, key, None)
    await _send(world, AlertPut(key, None))


def log_alert(world: World, key: str, problem: Problem | None) -> None:
    """Write an alert or its end to the log, unless this process has done so."""
    logged = world.alerts.logged
    if key in logged and logged[key] == problem:
        return
    logged[key] = problem
    if problem is None:
        logger.info("alert cleared key=%s", key)
    else:
        logger.warning("alert key=%s: %s %s", key, problem.text, problem.remedy)


async def _send(world: World, wish: AlertPut) -> None:
    with suppress(Refused):
        await call(world, OPERATIONS["put_alert"], SYSTEM, {}, wish)


@operation(name="put_alert")
async def put_alert(here: AsServer, body: AlertPut) -> None:
    """Raise, change or clear an alert."""
    here.world.alerts.waiting[body.key] = body.problem
    await settle_alerts(here.world)


@operation(name="show_alerts")
async def show_alerts(here: OfUser) -> None:
    """Send the alerts to the sessions of an operator who has just connected."""
    world, user_id = here.world, int(here.params["user_id"])
    await settle_alerts(world)
    async with world.alerts.lock:
        if world.alerts.active() and user_id in await _operator_ids(world):
            tell_alerts(world, user_id, world.alerts.active())


@operation(name="list_alerts")
async def list_alerts(here: AsOperator) -> AlertsShown:
    """List the alerts, the newest first."""
    await settle_alerts(here.world)
    return AlertsShown([alert_object(each) for each in here.world.alerts.active()])


@operation(name="delete_alert")
async def delete_alert(here: AsOperator, body: AlertNamed) -> AlertDeleted:
    """Clear an alert. If its problem lasts, the alert returns."""
    await settle_alerts(here.world)
    found = any(each.key == body.key for each in here.world.alerts.active())
    await clear_alert(here.world, body.key)
    return AlertDeleted(found)


async def settle_alerts(world: World) -> None:
    """Apply the changes that wait, show them, and store them. A later call repeats what fails."""
    alerts = world.alerts
    async with alerts.lock:
        with suppress(Refused, StorageFull):
            if not alerts.loaded:
                alerts.known = {each.key: each for each in await world.directory.alerts()}
                alerts.loaded = True
            if _apply(world):
                alerts.changed.set()
                await tell_operators(world)
            if saved := [alerts.known[key] for key in alerts.unsaved]:
                await world.write(saved)
                alerts.unsaved -= {each.key for each in saved if alerts.known[each.key] is each}


def _apply(world: World) -> bool:
    """Apply the changes that wait; return whether an alert differs now."""
    alerts, differs = world.alerts, False
    while alerts.waiting:
        key, problem = alerts.waiting.popitem()
        old = alerts.known.get(key) or Alert(key=key, text="", remedy="")
        new = replace(old, raised_at_ms=None)
        if problem is not None:
            since_ms = old.raised_at_ms or world.wall_ms()
            new = replace(old, text=problem.text, remedy=problem.remedy, raised_at_ms=since_ms)
        if new != old:
            alerts.note(new)
            differs = True
            if problem is None:  # The alert may be older than this process.
                log_alert(world, key, None)
    return differs


async def tell_operators(world: World) -> None:
    """Send the alerts to the sessions of all operators."""
    for user_id in await _operator_ids(world):
        tell_alerts(world, user_id, world.alerts.active())


def tell_alerts(world: World, user_id: int, alerts: list[Alert]) -> None:
    """Replace the alerts that the sessions of a user show."""
    event = ServerAlertsUpdate(user_id, [alert_object(each) for each in alerts])
    world.publish(world.user_home(user_id), tell=[event])


async def _operator_ids(world: World) -> list[int]:
    with suppress(Refused):  # The database is away, so the operators cannot have changed.
        world.alerts.operator_ids = [each.id for each in await world.directory.operators()]
    return world.alerts.operator_ids
