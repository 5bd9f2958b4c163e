"""Watches the stamps in the bucket and the keyspace, and asks the operator to confirm the data."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress

from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.actions.operator.operator_log import get_operator_id, log_operator_action
from hearth.core.errors import NOT_IN_CONSOLE, ApiError
from hearth.core.operations import operation
from hearth.core.operator.stamps import BUCKET_TAKEOVER_CURSOR, DOUBT_CURSOR, Doubt, Standing
from hearth.core.ports.errors import StorageError, failure_reason
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope
from hearth.runtime.stamps import StoreGuard

logger = logging.getLogger(__name__)

ALERT_KEY = "other-copy"

POLL_INTERVAL_S = 60.0

IDLE_RENEWAL_INTERVAL_S = 3600.0
"""Renewals are rare while SQL gets no new IDs, because a bucket may keep every version."""

PROTECTED_POLL_INTERVAL_S = 2.0
"""How soon a leader notices that another one has confirmed the data."""

STOP_TIMEOUT_S = 2.0


async def watch_stamps(runtime: Runtime) -> float | None:
    """Update the alert, renew the stamps if that is due, and return the seconds to wait."""
    if runtime.stamps.location is not None:
        await asyncio.to_thread(runtime.stamps.location.set_running, True)
    try:
        await verify_stamps(runtime)
        if runtime.stamps.database is not None:
            await runtime.stamps.database.replace_all()
            runtime.stamps.database = None
        if runtime.stamps.guards():
            await _renew_if_due(runtime)
        elif (await runtime.stamps.read_status()).may_destroy:
            return None
    except StorageError as error:  # The database has its own alerts.
        logger.debug("stamps not renewed reason=%s", failure_reason(error))
    return POLL_INTERVAL_S


async def watch_protection(runtime: Runtime) -> float | None:
    """Keep this leader's write path up to date, and return the seconds to wait."""
    if runtime.stamps.keyspace is None:
        return None
    with suppress(StorageError):  # Outages have their own alerts.
        await runtime.stamps.update_message_status()
    if runtime.stamps.message_status.may_destroy:
        return POLL_INTERVAL_S
    return PROTECTED_POLL_INTERVAL_S


async def renew_at_stop(runtime: Runtime) -> None:
    """Make the snapshots of this server's last minute outdated too.

    In a cluster, the next coordinator does that, and may already be running.
    """
    if runtime.stamps.renewed_at is None or runtime.has_peers:
        return
    with suppress(TimeoutError):
        async with asyncio.timeout(STOP_TIMEOUT_S):
            await _try_each(runtime, StoreGuard.renew)


def can_confirm_data_in_console(runtime: Runtime) -> bool:
    """Return whether no other copy can share this server's files or messages.

    Two copies' consoles look alike, and confirming the wrong one would delete the other's data.
    """
    return not runtime.stamps.guards()


@operation()
async def confirm_data(scope: OperatorScope) -> None:
    """Accept this data as the current one, so that it may change external services again."""
    if get_operator_id(scope) and not can_confirm_data_in_console(scope.runtime):
        raise ApiError(NOT_IN_CONSOLE)
    await log_operator_action(scope, "confirm_data")
    runtime, state = scope.runtime, scope.runtime.stamps
    try:
        if state.location is not None:
            await asyncio.to_thread(state.location.confirm)
        await runtime.metadata.end_doubt()
    except StorageError as error:
        raise error.to_api_error() from error
    errors = await _try_each(runtime, StoreGuard.confirm)
    await verify_stamps(runtime)
    if errors:
        raise errors[0].to_api_error()


async def _try_each(
    runtime: Runtime, action: Callable[[StoreGuard], Awaitable[None]]
) -> list[StorageError]:
    """Run an action for all guards, so that one store's outage spares the other. Return errors."""
    errors: list[StorageError] = []

    async def attempt(guard: StoreGuard) -> None:
        try:
            await action(guard)
        except StorageError as error:  # Outages and full disks have their own alerts.
            logger.debug("stamp skipped store=%s reason=%s", guard.store.name, error.reason)
            errors.append(error)

    await asyncio.gather(*map(attempt, runtime.stamps.guards()))
    return errors


async def verify_stamps(runtime: Runtime) -> None:
    """Compare the stamps, and raise or clear the alert. Raises `StorageError`."""
    await _try_each(runtime, StoreGuard.verify)
    await watch_protection(runtime)
    state = runtime.stamps
    held = [guard for guard in state.guards() if guard.standing not in (None, Standing.CURRENT)]
    cause = ""
    if held:
        cause = (
            f"Other data has been used with {' and '.join(guard.store.name for guard in held)}."
            " Either this server's data went back to an earlier state, or a second server uses the"
            " same storage."
        )
    elif doubt := await runtime.metadata.cursor(DOUBT_CURSOR):
        event = "restored" if doubt == Doubt.RESTORED else "moved or copied"
        cause = f"This server's data was {event}, so its original may still be in use."
    if cause and (effects := await _describe_effects(runtime, is_outdated=bool(held))):
        step = "run `hearth admin confirm-data`"
        if can_confirm_data_in_console(runtime):
            step = f"confirm the data in the console, or {step}"
        remedy = (
            "Make sure that only one server uses this storage and these settings, and that it has"
            f" the newest data. On that server, {step}."
        )
        await raise_alert(runtime, ALERT_KEY, f"{cause} {effects}", remedy)
    elif all(guard.standing is not None for guard in state.guards()):
        await clear_alert(runtime, ALERT_KEY)


async def _describe_effects(runtime: Runtime, *, is_outdated: bool) -> str:
    """Return what waits for a confirmation. A server without external services needs none."""
    effects: list[str] = []
    has_bucket = runtime.stamps.bucket is not None
    awaits_bucket = has_bucket and not await runtime.metadata.cursor(BUCKET_TAKEOVER_CURSOR)
    if is_outdated or awaits_bucket or runtime.stamps.keyspace is not None:
        effects.append("No files are deleted.")
    if not runtime.stamps.message_status.may_serve:
        effects.append("No messages can be read or posted.")
    if runtime.stamps.keyspace is not None:
        effects.append("Existing messages can't be edited or deleted.")
        effects.append("Purges, retention and other deletions by age are paused.")
    schedule = runtime.backups.schedule
    if schedule is not None and (is_outdated or not await schedule.has_taken_over()):
        effects.append("No backups are pruned.")
    if any(provider.policy.recheck_s for provider in runtime.auth.sso_providers.values()):
        effects.append(
            "Single sign-on accounts aren't checked, and get locked unless their users log in"
            " within sso.ID.grace_hours."
        )
    return " ".join(effects)


async def _renew_if_due(runtime: Runtime) -> None:
    state, now = runtime.stamps, runtime.clock.now()
    greatest_id = await runtime.metadata.greatest_id(keys_only=True)
    is_recent = state.renewed_at is not None and now - state.renewed_at < IDLE_RENEWAL_INTERVAL_S
    if is_recent and greatest_id == state.renewed_id:
        return
    errors = await _try_each(runtime, StoreGuard.renew)
    state.renewed_at = now
    state.renewed_id = None if errors else greatest_id
