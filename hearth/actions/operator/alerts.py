"""Alerts: server problems that need an operator's attention, each with a remedy.

Operators get the full list as a gateway event, so there is no request to race with. A cleared alert
remembers its last email, which keeps a flapping problem from flooding inboxes.
"""

import logging
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.errors import ApiError
from hearth.core.notifications.email.templates import truncate_line
from hearth.core.operations import SYSTEM, operation
from hearth.core.operator.events import ServerAlertsUpdate
from hearth.core.operator.models import Alert, AlertObject, AlertText, alert_object
from hearth.core.ports.errors import StorageError, StorageOpenError
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope, SystemScope

logger = logging.getLogger(__name__)

MAX_ALERT_LENGTH = 1000
"""Maximum length of an alert's text, and of its remedy."""


class AlertSelector(Struct):
    """The key of an alert."""

    key: str


class AlertForm(AlertSelector):
    """The new state of an alert. A `problem` of None clears it."""

    problem: AlertText | None
    node: str = ""
    """The node that this state applies to. Empty for the whole server."""


class AlertDeleteResult(Struct):
    """Whether there was such an alert."""

    found: bool


class AlertList(Struct):
    """The active alerts, newest first."""

    alerts: list[AlertObject]


async def raise_alert(
    runtime: Runtime, key: str, text: str, remedy: str, *, node: str = ""
) -> None:
    """Alert the operators until `clear_alert` is called with the same key.

    `key` identifies the problem, such as "certificate". `text` says what happened and `remedy` what
    to do, in English and without secrets. The call is idempotent, but a changed text shows the
    alert again, so give a date rather than the time remaining. Pass `runtime.alerts.node` for a
    problem that each leader checks for itself.

    Any process may call this, even on a full disk. If the leader does not respond, the alert
    appears only in the log until the next call.
    """
    problem = AlertText(
        truncate_line(text, MAX_ALERT_LENGTH), truncate_line(remedy, MAX_ALERT_LENGTH)
    )
    log_alert(runtime, key, problem)
    await _send(runtime, AlertForm(key, problem, node))


async def clear_alert(runtime: Runtime, key: str, *, node: str = "") -> None:
    """Clear the alert with this key, if any. With a `node`, withdraw only that node's report."""
    if key in runtime.alerts.logged:
        log_alert(runtime, key, None)
    await _send(runtime, AlertForm(key, None, node))


def log_alert(runtime: Runtime, key: str, problem: AlertText | None) -> None:
    """Log that an alert was raised or cleared, once per process."""
    logged = runtime.alerts.logged
    if key in logged and logged[key] == problem:
        return
    logged[key] = problem
    if problem is None:
        logger.info("alert cleared key=%s", key)
    else:
        logger.warning("alert key=%s: %s %s", key, problem.text, problem.remedy)


# On a crash: a job repeats the step.
async def _send(runtime: Runtime, form: AlertForm) -> None:
    with suppress(ApiError):
        await dispatch(runtime, put_alert, SYSTEM, {}, form)


@operation()
async def put_alert(scope: SystemScope, body: AlertForm) -> None:
    """Raise, change or clear an alert."""
    scope.runtime.alerts.report(body.key, body.problem, body.node, scope.runtime.clock.now())
    await flush_alerts(scope.runtime)


@operation()
async def show_alerts(scope: SystemScope) -> None:
    """Send the alerts to the sessions of an operator who has just connected."""
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    await flush_alerts(runtime)
    async with runtime.alerts.lock:
        if runtime.alerts.active() and user_id in await _get_operator_ids(runtime):
            publish_alerts(runtime, user_id, runtime.alerts.active())


@operation()
async def list_alerts(scope: OperatorScope) -> AlertList:
    """List the alerts, newest first."""
    await flush_alerts(scope.runtime)
    return AlertList([alert_object(alert) for alert in scope.runtime.alerts.active()])


@operation()
async def delete_alert(scope: OperatorScope, body: AlertSelector) -> AlertDeleteResult:
    """Clear an alert. If its problem lasts, the alert returns."""
    await flush_alerts(scope.runtime)
    exists = any(alert.key == body.key for alert in scope.runtime.alerts.active())
    await clear_alert(scope.runtime, body.key)
    return AlertDeleteResult(exists)


async def flush_alerts(runtime: Runtime) -> None:
    """Apply, publish and store pending alert changes. The next call retries any failure."""
    alerts = runtime.alerts
    async with alerts.lock:
        with suppress(ApiError, StorageError, StorageOpenError):
            if not alerts.loaded:
                alerts.by_key = {alert.key: alert for alert in await _load_alerts(runtime)}
                alerts.loaded = True
            if _apply_pending(runtime):
                alerts.changed.set()
                await notify_operators(runtime)
            if saved := [alerts.by_key[key] for key in alerts.unsaved]:
                await runtime.write(saved)
                alerts.unsaved -= {
                    alert.key for alert in saved if alerts.by_key[alert.key] is alert
                }


async def _load_alerts(runtime: Runtime) -> list[Alert]:
    """Return the stored alerts, or none if they are damaged. New ones then live in memory."""
    try:
        return await runtime.metadata.alerts()
    except (ApiError, StorageError):
        raise
    except Exception as error:  # noqa: BLE001 - damage can cause any error
        logger.warning("stored alerts are unreadable reason=%s", error)
        return []


def _apply_pending(runtime: Runtime) -> bool:
    """Apply the pending changes, and return whether any alert changed."""
    alerts, changed = runtime.alerts, False
    while alerts.pending:
        key, problem = alerts.pending.popitem()
        old = alerts.by_key.get(key) or Alert(key=key, text="", remedy="")
        new = replace(old, raised_at_ms=None)
        if problem is not None:
            since_ms = old.raised_at_ms or runtime.wall_ms()
            new = replace(old, text=problem.text, remedy=problem.remedy, raised_at_ms=since_ms)
        if new != old:
            alerts.put(new)
            changed = True
            if problem is None:  # The alert may be older than this process.
                log_alert(runtime, key, None)
    return changed


async def notify_operators(runtime: Runtime) -> None:
    """Send the alerts to the sessions of all operators."""
    for user_id in await _get_operator_ids(runtime):
        publish_alerts(runtime, user_id, runtime.alerts.active())


async def resend_alerts(runtime: Runtime, user_id: int) -> None:
    """Show the alerts to a new operator, or hide them from a former one."""
    await flush_alerts(runtime)
    async with runtime.alerts.lock:
        is_operator = user_id in await _get_operator_ids(runtime)
        publish_alerts(runtime, user_id, runtime.alerts.active() if is_operator else [])
    runtime.alerts.changed.set()


# On a crash: a job repeats the step.
def publish_alerts(runtime: Runtime, user_id: int, alerts: list[Alert]) -> None:
    """Replace the alerts that the sessions of a user show."""
    event = ServerAlertsUpdate(user_id, [alert_object(alert) for alert in alerts])
    runtime.notify_user(event)


async def _get_operator_ids(runtime: Runtime) -> list[int]:
    # If the database is unavailable or damaged, the operators cannot have changed.
    with suppress(ApiError, StorageOpenError):
        runtime.alerts.operator_ids = [alert.id for alert in await runtime.metadata.operators()]
    return runtime.alerts.operator_ids
