"""Lists the server's background jobs, with where and when each one runs."""

import asyncio
from collections.abc import Callable
from functools import partial

from hearth.actions.bots.interactions.ephemeral import delete_expired_interactions
from hearth.actions.community.scheduled_events import scheduler as events
from hearth.actions.guilds.bans import resume_ban_sweeps
from hearth.actions.imports.claims.claim_secrets import delete_expired_bot_tokens
from hearth.actions.imports.claims.erasure import apply_objections
from hearth.actions.imports.claims.reassign_messages import sweep_all
from hearth.actions.imports.guild_exports import resume_guild_exports
from hearth.actions.imports.tasks import supervise_imports
from hearth.actions.messages import scheduled
from hearth.actions.messages.consumers import attachments, search, unread
from hearth.actions.messages.copy_sync import run_copy_sync
from hearth.actions.messages.expressions.availability import apply_expression_limits
from hearth.actions.messages.files.direct_uploads import collect_direct_uploads
from hearth.actions.messages.files.garbage_collection import collect_blobs, collect_files
from hearth.actions.messages.indexing import file_text, lifecycle
from hearth.actions.messages.polls.votes import end_due_polls
from hearth.actions.messages.settings_cleanup import delete_orphaned_settings
from hearth.actions.moderation.notices import delete_expired_notices
from hearth.actions.moderation.reports import delete_expired_reports
from hearth.actions.moderation.retention import enforcement as retention
from hearth.actions.moderation.undo import expiry
from hearth.actions.notifications import saved_messages, service
from hearth.actions.notifications.email_digests import run_digests
from hearth.actions.operator import expiry_alerts
from hearth.actions.operator.account_deletion import finish_deletions
from hearth.actions.operator.character_erasure import erase_characters
from hearth.actions.operator.clock_corrections import move_deadlines
from hearth.actions.operator.copy_cleanup import clean_old_copies
from hearth.actions.operator.dm_reports import update_report_alert
from hearth.actions.operator.exports import prune_exports, resume_exports
from hearth.actions.operator.guest_accounts import end_guest_visits
from hearth.actions.operator.passkey_accounts import update_passkey_alert
from hearth.actions.operator.sso_checks import recheck_identities
from hearth.actions.operator.stamps import watch_protection, watch_stamps
from hearth.actions.threads import auto_archive
from hearth.actions.users import email_queue
from hearth.actions.users.auth.history import prune_security_history
from hearth.actions.users.auth.login_codes import prune_login_codes
from hearth.actions.users.auth.revoked_sessions import prune_revocations
from hearth.actions.users.auth.sessions import TOKEN_USE_FLUSH_INTERVAL_S, flush_token_uses
from hearth.actions.users.auth.tickets import prune_spent_tickets
from hearth.actions.users.lost_events import prune_stream_positions
from hearth.actions.users.mentions import trim_mentions
from hearth.actions.users.presence import remove_temporary_members
from hearth.actions.voice.voice_rooms import delete_abandoned_channels
from hearth.actions.webhooks import crossposts
from hearth.actions.webhooks.feeds import polling as feeds
from hearth.config import Config
from hearth.net.gateway.connection import Gateway
from hearth.net.rest.http_server import HttpServer
from hearth.runtime import checked_clock, clock_watch, follow_ups
from hearth.runtime.idempotency import prune_receipts
from hearth.runtime.maintenance import resume_purges, scan_for_orphans, trim_journal
from hearth.runtime.periodic import run_periodically, supervise
from hearth.runtime.presence.directory import RETURN_GRACE_S
from hearth.runtime.runtime import Runtime
from hearth.server.operator.alerts import run_alerts
from hearth.server.operator.task_alerts import TaskReporter
from hearth.server.scheduler import Job, JobScope, start_job
from hearth.store.transfer.file_state import (
    get_active_transfer,
)
from hearth.util.memory import MemoryReclaimer, collect_if_growing, collect_young, tune_gc

HOUR_S = 3600.0
DAY_S = 86_400.0

GC_INTERVAL_S, YOUNG_GC_INTERVAL_S = 5.0, 0.25
"""Intervals of the two kinds of garbage collection in `util/memory.py`."""

RECLAIM_INTERVAL_S = 60.0

STARTUP_DELAY_S = 60.0
"""Cleanup jobs wait this long after startup, while clients reconnect."""

_PARTITIONS, _COORDINATOR, _PROCESS = JobScope.PARTITIONS, JobScope.COORDINATOR, JobScope.PROCESS


async def _maintain_exports(runtime: Runtime) -> None:
    await prune_exports(runtime)
    await resume_guild_exports(runtime)


async def _delete_old_rows(runtime: Runtime) -> None:
    await trim_mentions(runtime)
    await delete_orphaned_settings(runtime)
    await prune_revocations(runtime)
    await prune_spent_tickets(runtime)
    await prune_login_codes(runtime)
    await prune_security_history(runtime)
    await prune_receipts(runtime)
    await prune_stream_positions(runtime)
    await delete_expired_interactions(runtime)
    await delete_expired_reports(runtime)
    await delete_expired_notices(runtime)
    await runtime.metadata.delete_unused_page_versions()


# fmt: off
LOG_JOBS = (
    # Services, which run until canceled.
    Job("unread", _PARTITIONS, unread.run),
    Job("attachments", _PARTITIONS, attachments.run),
    Job("search", _PARTITIONS, search.run),
    Job("crossposts", _PARTITIONS, crossposts.run),
    Job("notifications", _PARTITIONS, service.run),
    Job("copies", _PARTITIONS, run_copy_sync),
    Job("imports", _PARTITIONS, supervise_imports),
    Job("alerts", _COORDINATOR, run_alerts),
    # Timers.
    Job("stamps", _COORDINATOR, watch_stamps),
    Job("message-protection", _PROCESS, watch_protection),
    Job("clock-deadlines", _PARTITIONS, move_deadlines, DAY_S,
        wakeup=lambda runtime: runtime.clock_watch.corrected),
    Job("polls", _PARTITIONS, end_due_polls),
    Job("threads", _PARTITIONS, auto_archive.maintain_threads, auto_archive.POLL_INTERVAL_S,
        delay_s=STARTUP_DELAY_S),
    Job("reminders", _PARTITIONS, saved_messages.send_due_reminders, saved_messages.POLL_INTERVAL_S,
        delay_s=saved_messages.POLL_INTERVAL_S, recover=saved_messages.requeue_lost_reminders),
    Job("scheduled-messages", _PARTITIONS, scheduled.send_due_messages, scheduled.POLL_INTERVAL_S,
        recover=scheduled.resend_failure_notices),
    Job("scheduled-events", _PARTITIONS, events.advance_events, events.POLL_INTERVAL_S,
        delay_s=events.POLL_INTERVAL_S),
    Job("temporary-channels", _PARTITIONS, delete_abandoned_channels, HOUR_S,
        wakeup=lambda runtime: runtime.voice.voice_room_saved),
    Job("guests", _PARTITIONS, end_guest_visits, HOUR_S,
        wakeup=lambda runtime: runtime.voice.guest_arrived),
    Job("feeds", _PARTITIONS, feeds.check_due_feeds, feeds.POLL_INTERVAL_S,
        wakeup=lambda runtime: runtime.feeds.wakeup),
    Job("search-files", _PARTITIONS, file_text.index_new_files, HOUR_S,
        wakeup=lambda runtime: runtime.search.files_wakeup),
    Job("search-retries", _PARTITIONS, file_text.retry_failed_files, file_text.RETRY_INTERVAL_S,
        delay_s=STARTUP_DELAY_S),
    Job("expiry", _PARTITIONS, expiry.maintain_actions, expiry.EXPIRY_INTERVAL_S),
    Job("retention-clocks", _PARTITIONS, retention.advance_clocks, retention.CLOCK_INTERVAL_S,
        wakeup=lambda runtime: runtime.messages.retention_edited),
    Job("expiry-alerts", _COORDINATOR, expiry_alerts.update_expiry_alerts,
        expiry_alerts.POLL_INTERVAL_S, wakeup=lambda runtime: runtime.messages.expiry_changed),
    Job("search-shards", _PARTITIONS, lifecycle.maintain_shards, lifecycle.POLL_INTERVAL_S,
        wakeup=lambda runtime: runtime.search.built),
    Job("sso-checks", _COORDINATOR, recheck_identities),
    Job("retention", _PARTITIONS, retention.delete_expired, HOUR_S),
    Job("expression-limits", _PARTITIONS, apply_expression_limits, DAY_S,
        wakeup=lambda runtime: runtime.messages.limits_changed),
    # Work that a restart or a handover may have interrupted.
    Job("outbox", _PARTITIONS, follow_ups.drain_outbox, follow_ups.POLL_INTERVAL_S,
        wakeup=lambda runtime: runtime.outbox.wakeup),
    Job("claims", _PARTITIONS, sweep_all, HOUR_S, wakeup=lambda runtime: runtime.claims.wakeup),
    Job("copy-cleanup", _COORDINATOR, clean_old_copies),
    Job("objections", _COORDINATOR, apply_objections),
    Job("report-alert", _COORDINATOR, update_report_alert, HOUR_S, delay_s=STARTUP_DELAY_S),
    Job("passkey-alert", _COORDINATOR, update_passkey_alert, HOUR_S),
    Job("orphaned-messages", _PROCESS, scan_for_orphans),
    Job("channel-purges", _PARTITIONS, resume_purges, HOUR_S),
    Job("account-purges", _COORDINATOR, finish_deletions),
    Job("character-erasure", _COORDINATOR, erase_characters, HOUR_S),
    Job("ban-sweeps", _PARTITIONS, recover=resume_ban_sweeps),
    Job("temporary-members", _PARTITIONS, delay_s=RETURN_GRACE_S,
        recover=remove_temporary_members),
    Job("exports", _PARTITIONS, _maintain_exports, HOUR_S, recover=resume_exports),
)
# fmt: on
"""Jobs that read the log or publish events.

Shutdown cancels them before it closes the log and saves the sessions.
"""

CLEANUP_JOBS = (
    Job("trim-journal", _PARTITIONS, trim_journal, HOUR_S, delay_s=STARTUP_DELAY_S),
    Job("old-rows", _COORDINATOR, _delete_old_rows, HOUR_S, delay_s=STARTUP_DELAY_S),
    Job("import-tokens", _PARTITIONS, delete_expired_bot_tokens, HOUR_S),
    Job("unattached-files", _PARTITIONS, collect_files, HOUR_S, delay_s=HOUR_S),
    Job("blobs", _PROCESS, collect_blobs, HOUR_S, delay_s=HOUR_S),
    Job("direct-uploads", _COORDINATOR, collect_direct_uploads, HOUR_S, delay_s=HOUR_S),
    Job("scrub", _COORDINATOR, lambda runtime: runtime.blobs.verify_batch(), HOUR_S, HOUR_S),
    Job(
        "token-uses",
        _PROCESS,
        flush_token_uses,
        TOKEN_USE_FLUSH_INTERVAL_S,
        delay_s=TOKEN_USE_FLUSH_INTERVAL_S,
    ),
)

EMAIL_JOBS = (
    Job(
        "emails",
        _PARTITIONS,
        email_queue.send_due_emails,
        email_queue.POLL_INTERVAL_S,
        wakeup=lambda runtime: runtime.email.wakeup,
    ),
    Job("digests", _PARTITIONS, run_digests),
)
"""Jobs that start once an SMTP server is configured."""


def start_consumers(runtime: Runtime) -> list[asyncio.Task[None]]:
    """Start the journal consumers, and the jobs that must stop with them."""
    return [start_job(runtime, job) for job in LOG_JOBS]


def start_jobs(
    runtime: Runtime, gateway: Gateway, http: HttpServer, is_in_use: Callable[[int], bool]
) -> None:
    """Start every other job. `runtime.tasks` ends them.

    `is_in_use` returns whether an aggregate must stay in memory.
    """
    for job in CLEANUP_JOBS:
        start_job(runtime, job)
    start_sweeps(runtime, gateway, http, lambda: runtime.evict_idle(is_in_use))


def start_file_transfer(config: Config, runtime: Runtime) -> None:
    """Resume an active file transfer in the background."""
    transfer = get_active_transfer(config.server.data)
    if transfer is not None and (previous := transfer.other(config.storage.files)) is not None:
        from hearth.server.storage.file_transfer import finish_file_transfer

        start_job(
            runtime,
            Job(
                "file-move", _COORDINATOR, lambda _: finish_file_transfer(runtime, config, previous)
            ),
        )


def start_sweeps(
    runtime: Runtime, gateway: Gateway, http: HttpServer, evict: Callable[[], object]
) -> None:
    """Start the jobs that shed load, close dead connections, release memory and report failures.

    `evict` unloads idle aggregates.
    """
    reclaimer = MemoryReclaimer()

    def release_memory() -> None:
        evict()
        reclaimer.run()

    tune_gc()
    collect_young()
    start = runtime.tasks.start
    pause = runtime.load.postpone
    start(TaskReporter(runtime).run(), name="task-alerts")
    if isinstance(runtime.clock, checked_clock.CheckedClock):
        sync_clock = partial(runtime.clock.sync, runtime.metadata)
        start(supervise("clock", sync_clock, checked_clock.POLL_INTERVAL_S), name="clock")
    watch = runtime.clock_watch
    watch.on_corrected = gateway.request_reconnect  # HELLO has the corrections.
    start(
        supervise("clock-watch", watch.sync, clock_watch.POLL_INTERVAL_S, wakeup=watch.jumped),
        name="clock-watch",
    )
    start(runtime.shedder.monitor(gateway.delivery_steps), name="overload")
    start(run_periodically("gateway-sweep", 1.0, gateway.sweep, pause), name="sweep")
    start(run_periodically("http-sweep", 1.0, http.sweep, pause), name="slow")
    start(run_periodically("memory", RECLAIM_INTERVAL_S, release_memory, pause), name="tidy")
    start(run_periodically("gc", GC_INTERVAL_S, collect_young, pause), name="settle")
    start(
        run_periodically("young-gc", YOUNG_GC_INTERVAL_S, collect_if_growing), name="settle-early"
    )
