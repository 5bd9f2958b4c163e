"""Checks the local stores daily and after any sign of damage, contains it, and raises the alert."""

import asyncio
import logging
import time

from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.config import Config
from hearth.core.messages.log import CONSUMERS
from hearth.core.ports.errors import StorageOpenError
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime
from hearth.server.storage.compaction import EXPECTED_ERRORS
from hearth.store.messages.log import LmdbLog
from hearth.store.repair.originals import ORIGINALS_DIR, choose_originals, has_originals
from hearth.store.sql.integrity import ALTERED_RULE
from hearth.store.suspicion import (
    clear_suspicion,
    is_suspected,
    read_check_time,
    read_suspicion,
    report_suspicion,
)

logger = logging.getLogger(__name__)

ALERT_KEY = "damage"

ALTERED_RULE_ALERT = "damaged-rule"

CHECK_INTERVAL_S = 86_400.0

MIN_UPTIME_S = 600.0
"""The daily check waits while clients reconnect."""

POLL_INTERVAL_S = 2.0

_PAUSE_FACTOR = 10
"""Lasting damage keeps raising suspicion, so a pause of this many checks' time follows each."""


async def watch_integrity(config: Config, runtime: Runtime) -> None:
    """Run the checks whenever they are due, until canceled."""
    data = config.server.data
    started = time.monotonic()
    known_files = len(runtime.blobs.damaged())
    # A salvage keeps the originals first, so they outlast a stop that comes before its alert.
    if await asyncio.to_thread(has_originals, data):
        report_suspicion("There are damaged originals.")

    async def check_if_due() -> float | None:
        nonlocal known_files
        if (files := len(runtime.blobs.damaged())) != known_files:
            known_files = files
            report_suspicion("The number of damaged files has changed.")
        now = time.monotonic()
        is_overdue = abs(time.time() - read_check_time(data)) >= CHECK_INTERVAL_S
        if not is_suspected(data) and not (is_overdue and now - started >= MIN_UPTIME_S):
            await runtime.metadata.empty_idle_wal()
            return None
        logger.info("checking the stores reason=%s", read_suspicion(data) or "schedule")
        await check_integrity(config, runtime)
        clear_suspicion(data)
        return max(_PAUSE_FACTOR * (time.monotonic() - now), POLL_INTERVAL_S)

    await supervise("integrity", check_if_due, POLL_INTERVAL_S, backoff=Backoff(60.0, 3600.0))


async def check_integrity(config: Config, runtime: Runtime) -> None:
    """Check the stores on this disk, and raise or clear the alerts."""
    findings: list[str] = []
    has_altered_rule = False
    if isinstance(runtime.log, LmdbLog):
        findings += _summarize("The message log", await _check_log(config, runtime, runtime.log))
    if config.storage.metadata is None:
        problems = await _check_metadata(runtime)
        has_altered_rule = any(ALTERED_RULE in problem for problem in problems)
        await _update_rule_alert(runtime, is_altered=has_altered_rule)
        if not has_altered_rule:  # One alert is enough.
            findings += _summarize("The metadata", problems)
    if files := runtime.blobs.damaged():
        findings.append(f"Uploaded files that are damaged or missing: {len(files)}.")
    node = runtime.alerts.node
    if findings:
        await raise_alert(runtime, ALERT_KEY, " ".join(findings), _get_remedy(runtime), node=node)
    elif not has_altered_rule and await asyncio.to_thread(has_originals, config.server.data):
        text = (
            "The data was damaged, and Hearth has repaired what it could. The disk may be failing."
        )
        remedy = (
            f"Check the disk. Then delete {config.server.data / ORIGINALS_DIR}, which holds the"
            " damaged files, and clear this alert."
        )
        await raise_alert(runtime, ALERT_KEY, text, remedy, node=node)
    else:
        await clear_alert(runtime, ALERT_KEY, node=node)
    for index in runtime.search.indexes():
        await index.check()  # A damaged one rebuilds itself.


async def _check_log(config: Config, runtime: Runtime, log: LmdbLog) -> list[str]:
    """Return the problems that remain after a salvage, if the log needs one."""
    try:
        inspection = await log.inspect()
    except StorageOpenError as error:
        return [str(error)]
    if not inspection.is_broken:
        return inspection.problems
    from hearth.store.repair.messages import read_deletions  # Few servers ever need it.

    logger.warning("salvaging the damaged message log")
    try:
        data, metadata = config.server.data, config.storage.metadata
        deletions = await asyncio.to_thread(read_deletions, data, metadata)
        cursors = await runtime.metadata.cursors([*CONSUMERS])
        async with runtime.files.gc_lock:  # No backup may be reading the old file.
            originals = choose_originals(config.server.data)
            await log.salvage(originals, max(cursors.values(), default=0), deletions)
    except EXPECTED_ERRORS as error:
        return [f"Its readable part could not be copied. {error}"]
    return (await log.inspect()).problems


async def _check_metadata(runtime: Runtime) -> list[str]:
    try:
        return await runtime.metadata.check()
    except StorageOpenError as error:
        return [str(error)]


async def _update_rule_alert(runtime: Runtime, *, is_altered: bool) -> None:
    """This alert has its own key, so that it is emailed even while older damage is unrepaired."""
    if is_altered:
        text = "Disk damage has changed an access rule. It can let the wrong people in."
        await raise_alert(runtime, ALTERED_RULE_ALERT, text, _get_remedy(runtime))
    else:
        await clear_alert(runtime, ALTERED_RULE_ALERT)


def _summarize(store: str, problems: list[str]) -> list[str]:
    if not problems:
        return []
    further = f" Further problems: {len(problems) - 1}." if problems[1:] else ""
    return [f"{store} is damaged. {problems[0]}{further}"]


def _get_remedy(runtime: Runtime) -> str:
    if runtime.backups.schedule is not None:
        return "Stop Hearth, and run `hearth admin repair --key FILE` with your backup key."
    if runtime.backups.local is not None and runtime.backups.local.is_enabled():
        return "Stop Hearth, and run `hearth admin repair` before the local backups expire."
    return "Stop Hearth, and run `hearth admin repair`. With a backup, add `--backup DIRECTORY`."
