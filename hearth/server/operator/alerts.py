"""The alert job: watches disk space and orphans, sends alert emails, and retries failed saves."""

import asyncio
import shutil

from hearth.actions.operator.alert_emails import email_alerts
from hearth.actions.operator.alerts import (
    clear_alert,
    flush_alerts,
    log_alert,
    notify_operators,
    raise_alert,
)
from hearth.core.messages.log import ORPHAN_MARKER
from hearth.core.operator.disk_space import low_space_threshold
from hearth.core.operator.models import AlertText
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime
from hearth.store.files.disk import DiskBlobStore

POLL_INTERVAL_S = 60.0
"""Interval of the job while no alert changes."""

HYSTERESIS = 1.1
"""The low-space alert clears at this multiple of the margin above the reserve."""

DISK_FULL_ALERT, DISK_LOW_ALERT = "disk-full", "disk-low"

DISK_MISSING_ALERT = "disk-missing"

ORPHANS_ALERT = "orphaned-messages"


async def run_alerts(runtime: Runtime) -> None:
    """Run the alert job until canceled."""
    alerts = runtime.alerts
    await flush_alerts(runtime)
    for alert in alerts.active():
        log_alert(runtime, alert.key, AlertText(alert.text, alert.remedy))
    runtime.tasks.start(_resync_sessions(runtime), name="alerts-again")

    async def check() -> None:
        await check_disk_space(runtime)
        await check_files_disk(runtime)
        await email_alerts(runtime)
        await check_orphans(runtime)

    backoff = Backoff(POLL_INTERVAL_S, POLL_INTERVAL_S, ends_on_wakeup=True)
    await supervise("alerts", check, POLL_INTERVAL_S, wakeup=alerts.changed, backoff=backoff)


async def _resync_sessions(runtime: Runtime) -> None:
    """Correct sessions that have outlived a former leader, which could not store its alerts."""
    await asyncio.sleep(POLL_INTERVAL_S)
    async with runtime.alerts.lock:
        await notify_operators(runtime)


async def check_disk_space(runtime: Runtime) -> None:
    """Raise or clear the alerts about the disk of the data directory."""
    data, reserve = runtime.settings.data, runtime.settings.reserve_bytes
    if data is None:
        return
    total, _, free = await asyncio.to_thread(shutil.disk_usage, data)
    was_low = any(
        alert.key in (DISK_FULL_ALERT, DISK_LOW_ALERT) for alert in runtime.alerts.active()
    )
    margin = low_space_threshold(total, reserve) - reserve
    low = reserve + margin * (HYSTERESIS if was_low else 1)
    key = DISK_FULL_ALERT if free < reserve else DISK_LOW_ALERT if free < low else None
    for other in sorted({DISK_FULL_ALERT, DISK_LOW_ALERT} - {key}):
        await clear_alert(runtime, other)
    if key is not None:
        state = (
            "is full, so new messages are refused"
            if key == DISK_FULL_ALERT
            else "is nearly full, so uploads are refused"
        )
        text = f"The disk containing {data.absolute()} {state}."
        remedy = (
            "Free up space or enlarge the disk. `hearth admin stats` shows what uses the space."
        )
        await raise_alert(runtime, key, text, remedy)


async def check_files_disk(runtime: Runtime) -> None:
    """Raise or clear the alert about a disk for uploaded files that has gone since the start."""
    data, blobs = runtime.settings.data, runtime.blobs
    if data and isinstance(blobs, DiskBlobStore) and await asyncio.to_thread(blobs.is_disk_missing):
        text = f"The disk of {data.absolute() / 'blobs'} is missing, so uploads are refused."
        await raise_alert(runtime, DISK_MISSING_ALERT, text, "Mount the disk again.")
    else:
        await clear_alert(runtime, DISK_MISSING_ALERT)


async def check_orphans(runtime: Runtime) -> None:
    """Raise or clear the alert about messages whose channels the database lacks."""
    if await runtime.metadata.markers(ORPHAN_MARKER):
        text = (
            "Some messages belong to channels that the database lacks, so it may be an older copy."
            " Hearth keeps these messages, and has stopped deleting unused files."
        )
        remedy = (
            "Restore a newer copy of the database, or delete the messages with"
            " `hearth admin compact --delete-orphans`."
        )
        await raise_alert(runtime, ORPHANS_ALERT, text, remedy)
    elif any(alert.key == ORPHANS_ALERT for alert in runtime.alerts.active()):
        await clear_alert(runtime, ORPHANS_ALERT)
