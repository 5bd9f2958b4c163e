"""Background tasks for imports. They are driven by stored state, so any leader can resume them.

An import runs in its guild's leader. Its check has no guild yet, and runs in the coordinator.
"""

import asyncio
import logging
from collections.abc import Set
from contextlib import suppress
from functools import partial

from hearth.actions.imports.job import ImportJob, explain_storage_error, is_storage_error
from hearth.actions.imports.undo import undo_import
from hearth.actions.operator.alerts import raise_alert
from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.ids import created_ms
from hearth.core.imports.models import BUSY_STATES, DRAFT_STATES, ImportRun, ImportStatus
from hearth.core.imports.ports import ImportSourceError
from hearth.core.imports.progress import sanitize_subject
from hearth.core.imports.reasons import describe_reason
from hearth.core.ports.errors import StorageError, StorageUnavailableError
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

ALERT_KEY = "import"
"""The alert key for stopped imports."""

DRAFT_TTL_MS = 24 * 3_600_000
"""How long a checked but unstarted import and its token are kept."""

CLEANUP_INTERVAL_S = 3600.0

RETRY_DELAY_S = 5.0
"""Retry delay while a storage server is unavailable."""


async def supervise_imports(runtime: Runtime) -> None:
    """Resume interrupted imports and delete stale checks. Canceling this stops all import tasks."""
    runtime.imports.has_indexer = True
    acquired, stop = asyncio.Event(), partial(_stop_partitions, runtime)

    def wake(_: Set[int]) -> None:
        acquired.set()

    runtime.partitions.acquired.append(wake)
    runtime.partitions.releasing.append(stop)
    try:
        backoff = Backoff(RETRY_DELAY_S, RETRY_DELAY_S, ends_on_wakeup=True)
        step = partial(_reconcile, runtime)
        await supervise("imports", step, CLEANUP_INTERVAL_S, wakeup=acquired, backoff=backoff)
    finally:
        await stop_import_tasks(runtime)
        runtime.partitions.acquired.remove(wake)
        runtime.partitions.releasing.remove(stop)


async def _stop_partitions(runtime: Runtime, leaving: Set[int]) -> None:
    async with runtime.imports.task_lock:
        for import_id, partition in [*runtime.imports.partitions.items()]:
            if partition in leaving:
                await stop_import_task(runtime, import_id)


def _runs_here(runtime: Runtime, run: ImportRun) -> bool:
    led, partition = runtime.partitions, partition_of(run.guild_id or 0)
    return partition in led.epochs and partition not in led.draining


async def _reconcile(runtime: Runtime) -> None:
    async with runtime.imports.task_lock:
        for run in await runtime.metadata.list_import_runs():
            if not _runs_here(runtime, run):
                continue
            if (
                run.state in DRAFT_STATES
                and created_ms(run.id) < runtime.expiry_clock.now_ms() - DRAFT_TTL_MS
            ):
                await stop_import_task(runtime, run.id)
                await runtime.write([], [run])
            else:
                start_import_task(runtime, run)


# On a crash: a job repeats the step.
def start_import_task(runtime: Runtime, run: ImportRun) -> None:
    """Start a task for a busy import, unless one is running or another leader is responsible."""
    tasks, partitions = runtime.imports.tasks, runtime.imports.partitions
    if run.state in BUSY_STATES and run.id not in tasks and _runs_here(runtime, run):
        partitions[run.id] = partition_of(run.guild_id or 0)
        tasks[run.id] = runtime.tasks.start(
            _run_with_retry(runtime, run.id), name=f"import-{run.id}"
        )
        tasks[run.id].add_done_callback(lambda _: (tasks.pop(run.id), partitions.pop(run.id)))


async def stop_import_task(runtime: Runtime, import_id: int) -> None:
    """Cancel an import's task, and wait until it has saved its progress."""
    if (task := runtime.imports.tasks.get(import_id)) is not None:
        task.cancel()
        await asyncio.wait([task])


async def stop_import_tasks(runtime: Runtime) -> None:
    """Stop all import tasks. They resume at the next startup."""
    await asyncio.gather(*(stop_import_task(runtime, task) for task in list(runtime.imports.tasks)))


async def _run_with_retry(runtime: Runtime, import_id: int) -> None:
    """Work until the import is no longer busy. Each attempt begins with the stored record."""
    while True:
        with suppress(ApiError, StorageError):
            run = await runtime.metadata.get_import_run(import_id)
            if (
                run is None
                or run.state not in BUSY_STATES
                or not _runs_here(runtime, run)
                or await _attempt(ImportJob(runtime, run))
            ):
                return
        await asyncio.sleep(RETRY_DELAY_S)


async def _attempt(job: ImportJob) -> bool:
    """Run an import, or record why it stopped. Return False if it should be retried."""
    from hearth.actions.imports.preflight import run_preflight
    from hearth.actions.imports.sync import run_import

    state, subject = job.run.state, ""
    try:
        await {ImportStatus.CHECKING: run_preflight, ImportStatus.UNDOING: undo_import}.get(
            ImportStatus(state), run_import
        )(job)
    except ImportSourceError as failure:
        reason, subject = failure.reason, sanitize_subject(failure.subject)
    except Exception as error:
        if _is_outage(error):
            return False
        if is_storage_error(error):
            reason = explain_storage_error(error)
        else:
            reason = "fault"
            logger.exception("import failed id=%d", job.run.id)
    else:
        logger.info("import ended id=%d state=%s", job.run.id, job.run.state)
        return True
    logger.warning("import stopped id=%d reason=%s", job.run.id, reason)
    if state == ImportStatus.UNDOING:
        return False
    if state == ImportStatus.CHECKING:
        await job.save(state=ImportStatus.FAILED.value, reason=reason, subject=subject, token=None)
    else:
        token = None if reason == "community_deleted" else job.run.token
        await job.save(
            state=ImportStatus.STOPPED.value, reason=reason, subject=subject, token=token
        )
        text = f"The import of “{job.run.name}” has stopped. {describe_reason(reason)}"
        await raise_alert(job.runtime, ALERT_KEY, text, "Resume, finish or undo the import.")
    return True


def _is_outage(error: Exception) -> bool:
    """Return whether a storage server or another leader is temporarily unavailable."""
    if isinstance(error, ApiError) and (
        error.error is SHUTTING_DOWN or "Retry-After" in error.headers
    ):
        return True
    return any(isinstance(cause, StorageUnavailableError) for cause in (error, error.__cause__))
