"""The background jobs of a server: each runs at its own pace until the server stops."""

import asyncio
import logging
from collections.abc import Callable

from hearth.actions.bots.ephemeral import trim_interactions
from hearth.actions.community.event_clock import run_events
from hearth.actions.guilds.bans import resume_sweeps
from hearth.actions.imports.guild_exports import finish_guild_exports
from hearth.actions.imports.moving import run_sweeps
from hearth.actions.imports.runs import keep_importing
from hearth.actions.messages.channel_settings import forget_all_settings
from hearth.actions.messages.collection import collect_blobs, collect_files
from hearth.actions.messages.consumers import attachments, search, unread
from hearth.actions.messages.copy_sync import run_copy_sync
from hearth.actions.messages.direct_uploads import collect_direct
from hearth.actions.messages.polls import end_polls
from hearth.actions.messages.scheduled import send_scheduled
from hearth.actions.moderation.expiry import run_expiry
from hearth.actions.moderation.reports import trim_reports
from hearth.actions.notifications import running
from hearth.actions.notifications.saved import remind
from hearth.actions.operator.departures import finish_deletions
from hearth.actions.operator.exports import finish_exports, tidy_exports
from hearth.actions.people.ended_sessions import trim_ended
from hearth.actions.people.mentions import trim_mentions
from hearth.actions.people.presences import end_stays
from hearth.actions.people.sessions import USES_S, write_uses
from hearth.actions.threads.archiving import keep_archiving
from hearth.actions.webhooks import crossposts
from hearth.core.errors import Refused
from hearth.core.ports.failures import StorageFull
from hearth.edge.memory import calm, settle, settle_early, trimmer
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import DETACHED_S
from hearth.net.rest.sockets import HttpServer
from hearth.server.alerts import keep_alerts
from hearth.world import future_ids
from hearth.world.upkeep import PURGING, purge_orphans, trim_journal
from hearth.world.world import World

logger = logging.getLogger(__name__)

HOUR_S = 3600.0
DAY_S = 86_400.0

SETTLE_S, EARLY_S = 5.0, 0.25
"""Intervals of the two kinds of garbage collection in `edge/memory.py`."""

QUIET_S = 60.0
"""Delay of clean-up jobs after the start, while returning clients need the machine."""


def start_consumers(world: World) -> list[asyncio.Task[None]]:
    """Start the consumers of the message log's journal, and the jobs that must end with them.

    They read the log or send events. So a stopping server cancels them before it closes the log
    and saves the sessions.
    """
    start = world.tasks.start
    consumers = unread, attachments, search, crossposts, running
    return [
        *(start(each.run(world), name=each.__name__) for each in consumers),
        start(keep_archiving(world), name="threads"),
        start(run_copy_sync(world), name="copies"),
        start(end_polls(world), name="polls"),
        start(run_sweeps(world), name="claims"),
        start(run_expiry(world), name="expiry"),
        start(keep_importing(world), name="imports"),
        # Work that a restart has interrupted, or that is due at a certain time.
        start(purge_orphans(world), name=PURGING),
        start(_finish_deletions(world), name="departures"),
        start(resume_sweeps(world), name="ban-sweeps"),
        start(_end_stays(world), name="stays"),
        start(remind(world), name="reminders"),
        start(send_scheduled(world), name="scheduled-messages"),
        start(run_events(world), name="scheduled-events"),
        start(keep_alerts(world), name="alerts"),
        start(_keep_exports(world), name="exports"),
    ]


def start_jobs(
    world: World, gateway: Gateway, http: HttpServer, uses: Callable[[int], bool]
) -> None:
    """Start every other job. `world.tasks` ends them.

    `uses` returns whether a home must stay in memory.
    """
    start = world.tasks.start
    start(_trim(world), name="trim")
    start(_collect_blobs(world), name="blobs")
    start(_compare_blobs(world), name="comparison")
    future_ids.report(world)
    start(every(HOUR_S, lambda: future_ids.report(world)), name="future-ids")
    start(_write_uses(world), name="uses")
    start_sweeps(world, gateway, http, lambda: world.drop_idle(uses))


async def every(seconds: float, work: Callable[[], object]) -> None:
    """Call `work` again and again, with this pause before each call. Log its errors."""
    while True:
        await asyncio.sleep(seconds)
        try:
            work()
        except Exception:
            logger.exception("periodic work failed")


def start_sweeps(
    world: World, gateway: Gateway, http: HttpServer, drop: Callable[[], object]
) -> None:
    """Close connections that are slow or gone, and keep the memory of this process small.

    `drop` forgets homes that nobody uses.
    """
    trim = trimmer()

    def tidy() -> None:
        drop()
        trim()

    calm()
    settle()
    start = world.tasks.start
    start(every(1.0, gateway.sweep), name="sweep")
    start(every(1.0, http.sweep), name="slow")
    start(every(60.0, tidy), name="tidy")
    start(every(SETTLE_S, settle), name="settle")
    start(every(EARLY_S, settle_early), name="settle-early")
    start(every(DAY_S, lambda: settle(thoroughly=True)), name="settle-all")


async def _write_uses(world: World) -> None:
    """Save when tokens were last used."""
    while True:
        await asyncio.sleep(USES_S)
        await write_uses(world)


async def _end_stays(world: World) -> None:
    """Remove temporary members who have not resumed their session after a restart."""
    await asyncio.sleep(DETACHED_S)
    await end_stays(world)


async def _finish_deletions(world: World) -> None:
    """Finish open deletions of accounts. While storage is full or away, keep trying."""
    while True:
        try:
            return await finish_deletions(world)
        except (Refused, StorageFull) as error:
            logger.warning("deletions not finished reason=%s", error)
        await asyncio.sleep(QUIET_S)


async def _keep_exports(world: World) -> None:
    """Finish data exports that a crash has interrupted, then delete old ones every hour."""
    work = finish_exports
    while True:
        try:
            await work(world)
            await finish_guild_exports(world)
        except (Refused, OSError) as error:
            logger.warning("exports not tidied reason=%s", error)
        await asyncio.sleep(HOUR_S)
        work = tidy_exports


async def _trim(world: World) -> None:
    """Delete old rows, and settings of deleted channels, every hour."""
    await asyncio.sleep(QUIET_S)
    while True:
        try:
            await trim_journal(world)
            await trim_mentions(world)
            await forget_all_settings(world)
            await trim_ended(world)
            await trim_interactions(world)
            await trim_reports(world)
        except StorageFull as error:
            logger.warning("%s, journal, mentions and settings not trimmed", error.reason)
        await asyncio.sleep(HOUR_S)


async def _collect_blobs(world: World) -> None:
    """Delete files that nothing refers to, every hour."""
    while True:
        await asyncio.sleep(HOUR_S)
        try:
            await collect_files(world)
            await collect_blobs(world)
            await collect_direct(world)
        except StorageFull as error:
            logger.warning("unused files not deleted reason=%s", error)
        except Exception:
            logger.exception("unused files not deleted")


async def _compare_blobs(world: World) -> None:
    """Compare files with their hashes: some every hour, and all within a week."""
    while True:
        await asyncio.sleep(HOUR_S)
        try:
            await world.blobs.compare_some()
        except StorageFull as error:
            logger.warning("files not compared reason=%s", error)
        except Exception:
            logger.exception("files not compared")
