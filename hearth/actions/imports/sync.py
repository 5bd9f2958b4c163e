"""The main import loop. Each round imports everything that is new at the source."""

import asyncio
from contextlib import aclosing, suppress

from hearth.actions.imports import ledger
from hearth.actions.imports.bridge.service import (
    cancel_tasks,
    close_bridge,
    finish_channels,
    run_bridge,
)
from hearth.actions.imports.bridge.unconnected import list_unsynced_channels
from hearth.actions.imports.channel_importer import ChannelImporter
from hearth.actions.imports.guild_importer import GuildImporter, ImportTarget
from hearth.actions.imports.job import (
    ImportJob,
    closing_source,
    explain_storage_error,
    is_storage_error,
)
from hearth.actions.imports.throttle import ImportThrottle
from hearth.actions.operator.expiry_alerts import wake_expiry_alerts
from hearth.core.errors import ApiError
from hearth.core.imports.bridge.models import BLOCKING_GAPS
from hearth.core.imports.models import ImportCounts, ImportStatus
from hearth.core.imports.ports import ImportSource, ImportSourceError
from hearth.core.operations import SYSTEM
from hearth.core.ports.errors import ConflictError, StorageError
from hearth.runtime.dispatch import dispatch

MAX_CONCURRENT_CHANNELS = 4
"""Channels that a bot reads concurrently. Each channel has its own rate limit."""

TRANSIENT_ERRORS = frozenset(
    {"source_unreachable", "source_blocked", "source_strange", "rate_limited", "pages_missing"}
)
"""Errors that an import in follow mode retries automatically."""


async def run_import(job: ImportJob) -> None:
    """Run one round, or repeat indefinitely in follow mode. Raises `ImportSourceError`."""
    if not job.run.follow:
        await _try_to_finish(job)
    if not job.run.follow:
        await _run_rounds(job)
        return
    tasks = [asyncio.create_task(work(job)) for work in (_run_rounds, run_bridge)]
    try:
        ended, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        ended.pop().result()
    finally:
        await cancel_tasks(tasks)


async def _try_to_finish(job: ImportJob) -> None:
    """End the bridge. If one channel holds that up, go back to following, so that the rest run."""
    try:
        await finish_channels(job)
    except ImportSourceError as failure:
        if failure.reason != _find_blocking_gap(job):
            raise
        await job.save(follow=True, state=ImportStatus.FOLLOWING.value, reason=failure.reason)


def _find_blocking_gap(job: ImportJob) -> str:
    return next((loss.reason for loss in job.run.losses if loss.reason in BLOCKING_GAPS), "")


async def _run_rounds(job: ImportJob) -> None:
    throttle, is_first = ImportThrottle(job.runtime), True
    async with closing_source(await job.open_source()) as source:
        while True:
            try:
                async with job.running_round():
                    await _sync_once(job, source, throttle, is_first=is_first)
                is_first = False
            except ConflictError as error:
                # If the guild is deleted in the middle of a batch, its foreign keys fail first.
                if (await job.runtime.load_aggregate(job.run.guild_id or 0)).snapshot is None:
                    raise ImportSourceError("community_deleted") from error
                raise
            except ImportSourceError as failure:
                if (
                    job.run.state != ImportStatus.FOLLOWING
                    or failure.reason not in TRANSIENT_ERRORS
                ):
                    raise
                await job.save(phase="", reason=failure.reason)
            except (StorageError, ApiError) as error:
                if job.run.state != ImportStatus.FOLLOWING or not is_storage_error(error):
                    raise
                with suppress(StorageError, ApiError):
                    await job.save(phase="", reason=explain_storage_error(error))
            if not job.run.follow:
                return
            with suppress(TimeoutError):
                async with asyncio.timeout(job.runtime.imports.follow_interval_s):
                    await job.round_due.wait()


# On a crash: a job repeats the step.
async def _sync_once(
    job: ImportJob, source: ImportSource, throttle: ImportThrottle, *, is_first: bool
) -> None:
    started_ms = job.runtime.wall_ms()
    throttle.require_disk_space()
    await job.save(phase="structure")
    importer = await GuildImporter.open(job, source)
    targets = await importer.import_structure()
    skipped = await list_unsynced_channels(job, importer.foreign)
    targets = [each for each in targets if each.id not in skipped]
    if job.run.state == ImportStatus.RUNNING:
        await job.save(phase="members")
        members = await importer.import_members(throttle)
        if not job.run.is_reimport:  # A later run cannot tell which members are new.
            await job.save(done=ImportCounts(members=max(members - job.run.done.members, 0)))
    await job.save(phase="threads")
    async with aclosing(importer.filter):
        targets += await importer.import_threads(throttle, skipped)
        if is_first and not importer.is_new:
            await ledger.record_modified_messages(
                job.runtime, importer.foreign.id, {target.id for target in targets}
            )
        await job.save(phase="messages", repeated=importer.collect_recurring_losses())
        revisit = is_first and job.run.is_reimport
        await _import_messages(importer, throttle, targets, revisit=revisit)
    await throttle.wait_until_indexed()
    follows = job.run.follow
    if not follows:
        await close_bridge(job.runtime, job.run)
    await job.save(
        repeated=importer.collect_recurring_losses(),
        state=(ImportStatus.FOLLOWING if follows else ImportStatus.DONE).value,
        token=job.run.token if follows else None,
        phase="",
        channel="",
        reason=_find_blocking_gap(job) if follows else "",
        fetched_at_ms=started_ms,
    )
    # The retention alert must count the new history. If this fails, its next poll does.
    with suppress(ApiError):
        await dispatch(job.runtime, wake_expiry_alerts, SYSTEM, {})


async def _import_messages(
    importer: GuildImporter, throttle: ImportThrottle, targets: list[ImportTarget], *, revisit: bool
) -> None:
    job = importer.job
    cursors, pending = await job.load_cursors(), iter(targets)

    async def import_channels() -> None:
        await ChannelImporter(importer, throttle).run(pending, cursors, revisit=revisit)

    tasks = [
        asyncio.create_task(import_channels())
        for _ in range(MAX_CONCURRENT_CHANNELS if job.run.token else 1)
    ]
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_EXCEPTION)
    finally:
        for task in tasks:
            task.cancel()
        outcomes = await asyncio.gather(*tasks, return_exceptions=True)
    for outcome in outcomes:
        if isinstance(outcome, Exception):
            raise outcome
