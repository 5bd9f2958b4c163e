"""Starts the server's background jobs."""

import asyncio
import logging
from collections.abc import Callable

from hearth.actions.bots.interactions.ephemeral import delete_expired_interactions
from hearth.actions.community.scheduled_events.scheduler import run_event_scheduler
from hearth.actions.guilds.bans import resume_ban_sweeps
from hearth.actions.imports.claims.reassign_messages import run_author_sweeps
from hearth.actions.imports.guild_exports import resume_guild_exports
from hearth.actions.imports.tasks import supervise_imports
from hearth.actions.messages.consumers import attachments, search, unread
from hearth.actions.messages.copy_sync import run_copy_sync
from hearth.actions.messages.files.direct_uploads import collect_direct_uploads
from hearth.actions.messages.files.garbage_collection import collect_blobs, collect_files
from hearth.actions.messages.polls.votes import run_poll_expiry
from hearth.actions.messages.scheduled import run_message_scheduler
from hearth.actions.messages.settings_cleanup import delete_orphaned_settings
from hearth.actions.moderation.reports import delete_expired_reports
from hearth.actions.moderation.undo.expiry import run_expiry
from hearth.actions.notifications import service
from hearth.actions.notifications.saved_messages import run_reminders
from hearth.actions.operator.account_deletion import finish_deletions
from hearth.actions.operator.exports import prune_exports, resume_exports
from hearth.actions.threads.auto_archive import run_auto_archive
from hearth.actions.users.auth.revoked_sessions import prune_revocations
from hearth.actions.users.auth.sessions import TOKEN_USE_FLUSH_INTERVAL_S, flush_token_uses
from hearth.actions.users.mentions import trim_mentions
from hearth.actions.users.presence import remove_temporary_members
from hearth.actions.webhooks import crossposts
from hearth.config import Config
from hearth.core.errors import ApiError
from hearth.core.ports.errors import (
    StorageFullError,
)
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import RESUME_TIMEOUT_S
from hearth.net.rest.http_server import HttpServer
from hearth.runtime import future_ids
from hearth.runtime.maintenance import PURGE_TASK, purge_orphans, trim_journal
from hearth.runtime.runtime import Runtime
from hearth.server.operator.alerts import run_alerts
from hearth.store.transfer.file_state import (
    get_active_transfer,
)
from hearth.util.memory import collect_and_freeze, freeze_if_growing, load_malloc_trim, tune_gc

logger = logging.getLogger(__name__)

HOUR_S = 3600.0
DAY_S = 86_400.0

GC_INTERVAL_S, YOUNG_GC_INTERVAL_S = 5.0, 0.25
"""Intervals of the two kinds of garbage collection in `util/memory.py`."""

STARTUP_DELAY_S = 60.0
"""Cleanup jobs wait this long after startup, while clients reconnect."""


def start_consumers(runtime: Runtime) -> list[asyncio.Task[None]]:
    """Start the journal consumers, and the jobs that must stop with them.

    They read the log or publish events, so shutdown cancels them before it closes the log and saves
    the sessions.
    """
    start = runtime.tasks.start
    consumers = unread, attachments, search, crossposts, service
    return [
        *(start(consumer.run(runtime), name=consumer.__name__) for consumer in consumers),
        start(run_auto_archive(runtime), name="threads"),
        start(run_copy_sync(runtime), name="copies"),
        start(run_poll_expiry(runtime), name="polls"),
        start(run_author_sweeps(runtime), name="claims"),
        start(run_expiry(runtime), name="expiry"),
        start(supervise_imports(runtime), name="imports"),
        # Work that a restart has interrupted, or that is due at a certain time.
        start(purge_orphans(runtime), name=PURGE_TASK),
        start(_finish_deletions(runtime), name="departures"),
        start(resume_ban_sweeps(runtime), name="ban-sweeps"),
        start(_remove_temporary_members(runtime), name="stays"),
        start(run_reminders(runtime), name="reminders"),
        start(run_message_scheduler(runtime), name="scheduled-messages"),
        start(run_event_scheduler(runtime), name="scheduled-events"),
        start(run_alerts(runtime), name="alerts"),
        start(_maintain_exports(runtime), name="exports"),
    ]


def start_jobs(
    runtime: Runtime, gateway: Gateway, http: HttpServer, is_in_use: Callable[[int], bool]
) -> None:
    """Start every other job. `runtime.tasks` ends them.

    `is_in_use` returns whether an aggregate must stay in memory.
    """
    start = runtime.tasks.start
    start(_trim(runtime), name="trim")
    start(_collect_blobs(runtime), name="blobs")
    start(_scrub_blobs(runtime), name="comparison")
    future_ids.log_if_ahead(runtime)
    start(run_periodically(HOUR_S, lambda: future_ids.log_if_ahead(runtime)), name="future-ids")
    start(_flush_token_uses(runtime), name="uses")
    start_sweeps(runtime, gateway, http, lambda: runtime.evict_idle(is_in_use))


def start_file_transfer(config: Config, runtime: Runtime) -> None:
    """Resume an active file transfer in the background."""
    transfer = get_active_transfer(config.server.data)
    if transfer is not None and (previous := transfer.other(config.storage.files)) is not None:
        from hearth.server.storage.file_transfer import finish_file_transfer

        runtime.tasks.start(finish_file_transfer(runtime, config, previous), name="file-move")


async def run_periodically(seconds: float, work: Callable[[], object]) -> None:
    """Call `work` repeatedly, sleeping before each call. Errors are logged."""
    while True:
        await asyncio.sleep(seconds)
        try:
            work()
        except Exception:
            logger.exception("periodic job failed")


def start_sweeps(
    runtime: Runtime, gateway: Gateway, http: HttpServer, evict: Callable[[], object]
) -> None:
    """Start the jobs that close slow or dead connections and release memory.

    `evict` unloads idle aggregates.
    """
    trim = load_malloc_trim()

    def release_memory() -> None:
        evict()
        trim()

    tune_gc()
    collect_and_freeze()
    start = runtime.tasks.start
    start(run_periodically(1.0, gateway.sweep), name="sweep")
    start(run_periodically(1.0, http.sweep), name="slow")
    start(run_periodically(60.0, release_memory), name="tidy")
    start(run_periodically(GC_INTERVAL_S, collect_and_freeze), name="settle")
    start(run_periodically(YOUNG_GC_INTERVAL_S, freeze_if_growing), name="settle-early")
    start(run_periodically(DAY_S, lambda: collect_and_freeze(full=True)), name="settle-all")


async def _flush_token_uses(runtime: Runtime) -> None:
    """Save when tokens were last used."""
    while True:
        await asyncio.sleep(TOKEN_USE_FLUSH_INTERVAL_S)
        await flush_token_uses(runtime)


async def _remove_temporary_members(runtime: Runtime) -> None:
    """Remove temporary members who have not resumed their session after a restart."""
    await asyncio.sleep(RESUME_TIMEOUT_S)
    await remove_temporary_members(runtime)


async def _finish_deletions(runtime: Runtime) -> None:
    """Resume unfinished account deletions, retrying while storage is full or unavailable."""
    while True:
        try:
            return await finish_deletions(runtime)
        except (ApiError, StorageFullError) as error:
            logger.warning("deletions not finished reason=%s", error)
        await asyncio.sleep(STARTUP_DELAY_S)


async def _maintain_exports(runtime: Runtime) -> None:
    """Finish data exports that a crash has interrupted, then delete old ones every hour."""
    work = resume_exports
    while True:
        try:
            await work(runtime)
            await resume_guild_exports(runtime)
        except (ApiError, OSError) as error:
            logger.warning("exports not pruned reason=%s", error)
        await asyncio.sleep(HOUR_S)
        work = prune_exports


async def _trim(runtime: Runtime) -> None:
    """Delete old rows, and settings of deleted channels, every hour."""
    await asyncio.sleep(STARTUP_DELAY_S)
    while True:
        try:
            await trim_journal(runtime)
            await trim_mentions(runtime)
            await delete_orphaned_settings(runtime)
            await prune_revocations(runtime)
            await delete_expired_interactions(runtime)
            await delete_expired_reports(runtime)
        except StorageFullError as error:
            logger.warning("%s, journal, mentions and settings not trimmed", error.reason)
        await asyncio.sleep(HOUR_S)


async def _collect_blobs(runtime: Runtime) -> None:
    """Delete files that nothing refers to, every hour."""
    while True:
        await asyncio.sleep(HOUR_S)
        try:
            await collect_files(runtime)
            await collect_blobs(runtime)
            await collect_direct_uploads(runtime)
        except StorageFullError as error:
            logger.warning("unused files not deleted reason=%s", error)
        except Exception:
            logger.exception("unused files not deleted")


async def _scrub_blobs(runtime: Runtime) -> None:
    """Compare files with their hashes: some every hour, and all within a week."""
    while True:
        await asyncio.sleep(HOUR_S)
        try:
            await runtime.blobs.verify_batch()
        except StorageFullError as error:
            logger.warning("files not scrubbed reason=%s", error)
        except Exception:
            logger.exception("files not scrubbed")
