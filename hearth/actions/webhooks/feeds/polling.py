"""Checks the feeds that are due, in the leader of their guild.

A check loads the guild only if there is something to post, so quiet feeds keep no guild in memory.
"""

import asyncio
import logging
import math
import random

from msgspec.structs import replace

from hearth.actions.webhooks.feeds.posting import (
    FeedIcon,
    FeedPost,
    post_feed_entry,
    set_feed_avatar,
)
from hearth.actions.webhooks.feeds.reader import has_duplicate, read_feed, unseal_url
from hearth.core.errors import TAG_REQUIRED, ApiError
from hearth.core.operations import SYSTEM
from hearth.core.ports.errors import StorageError, failure_reason
from hearth.core.retry import MAX_RETRY_AFTER_S, backoff_s
from hearth.core.webhooks.feeds.models import Feed, FeedDocument, FeedError, FeedProblem
from hearth.core.webhooks.feeds.selection import select_entries
from hearth.core.webhooks.feeds.sites import is_stuck_playlist
from hearth.core.webhooks.feeds.urls import host_of
from hearth.runtime.dispatch import dispatch
from hearth.runtime.moderation.paused import WEBHOOK_PAUSED_REASON
from hearth.runtime.runtime import Runtime
from hearth.util.fair_queue import on_behalf_of

logger = logging.getLogger(__name__)

POLL_INTERVAL_S = 60.0
"""How often the job looks for due feeds."""

CHECK_INTERVAL_S, MAX_BACKOFF_S = 900.0, 6 * 3600.0

MAX_OUTAGE_BACKOFF_S = 2700.0
"""YouTube's feeds fail for hours or days, and then return. This stays below an hour."""

JITTER = 0.2
"""Each wait is up to this fraction longer, which spreads feeds that were added together."""

INTERRUPTED_DELAY_MS = 120_000
"""The wait before a check is repeated that has stored no result."""

TURN_DELAY_S = 0.5
"""How long after a feed's turn the job wakes up, by when the feed's row is stored and due."""

BATCH_SIZE = 25

MAX_PENDING_CHECKS = 1000


async def check_due_feeds(runtime: Runtime) -> bool:
    """Start the checks that are due; return whether there may be more."""
    if runtime.feeds.web is None or len(runtime.feeds.checks) >= MAX_PENDING_CHECKS:
        return False
    wall_ms = runtime.wall_ms()
    # No wait is longer, so a later time comes from a wrong clock.
    latest_ms = wall_ms + int(1000 * MAX_RETRY_AFTER_S * (1 + JITTER))
    due = await runtime.metadata.due_feeds(wall_ms, latest_ms, BATCH_SIZE, runtime.jobs.partitions)
    if not due:
        return False
    # This comes first, so that a full disk or a crash loop doesn't hammer the sites.
    await runtime.metadata.postpone_feeds([feed.id for feed in due], wall_ms + INTERRUPTED_DELAY_MS)
    for feed in due:
        start_check(runtime, feed)
    return len(due) == BATCH_SIZE


# On a crash: a job repeats the step.
def start_check(runtime: Runtime, feed: Feed) -> asyncio.Task[None]:
    """Return the task that checks a feed, which may be running already."""
    checks = runtime.feeds.checks
    if feed.id not in checks:
        work = _check_in_turn(runtime, feed.id, feed.guild_id, unseal_url(runtime, feed))
        checks[feed.id] = runtime.jobs.start(feed.guild_id, work, name="feed")
        checks[feed.id].add_done_callback(lambda _: checks.pop(feed.id))
    return checks[feed.id]


async def _check_in_turn(runtime: Runtime, feed_id: int, guild_id: int, url: str | None) -> None:
    state = runtime.feeds
    # In this order, one guild's slow feeds or one slow host can't take all slots.
    async with state.guild_slots(guild_id), state.host_slots(host_of(url or "")), state.slots:
        try:
            feed = await runtime.metadata.get_feed(feed_id)
            if feed is not None and runtime.feeds.web is not None:
                with on_behalf_of(community=guild_id):
                    after = await _check(runtime, feed)
                await _store_result(runtime, feed, after)
        except (ApiError, StorageError) as error:
            logger.warning("feed delayed id=%d reason=%s", feed_id, failure_reason(error))


async def _store_result(runtime: Runtime, before: Feed, after: Feed) -> None:
    """Store a check's result, unless a manager has changed the URL or its privacy meanwhile."""
    async with runtime.feeds.row_lock(before.id):
        current = await runtime.metadata.get_feed(before.id)
        if current is None:
            return
        if (current.sealed_url, current.is_public) == (before.sealed_url, before.is_public):
            await runtime.write([after])


async def _check(runtime: Runtime, feed: Feed) -> Feed:
    """Post a feed's new entries, and return its next state."""
    wait_s = CHECK_INTERVAL_S
    try:
        after, document = await read_feed(runtime, feed)
        if after.sealed_url != feed.sealed_url:
            await _reject_duplicate(runtime, after)
        problem: FeedProblem | None = None
        if document is not None:
            after = await _deliver(runtime, after, document)
            if is_stuck_playlist(unseal_url(runtime, after) or "", document.listed_dates_ms):
                problem = "playlist_full"
        after = replace(after, succeeded_at_ms=runtime.wall_ms(), failures=0, problem=problem)
    except FeedError as error:
        if error.problem == "busy":
            return _wait_for_turn(runtime, feed, error.retry_after_s)
        logger.debug("feed check failed id=%d reason=%s", feed.id, error.problem)
        after = replace(feed, failures=feed.failures + 1, problem=error.problem)
        max_s = MAX_OUTAGE_BACKOFF_S if error.problem == "youtube_unavailable" else MAX_BACKOFF_S
        wait_s = backoff_s(feed.failures, CHECK_INTERVAL_S, max_s, error.retry_after_s)
    except ApiError as error:
        if error.error.status >= 500:
            raise
        # The site works, so there is no reason to back off.
        after = replace(feed, failures=0, problem=_classify_rejection(error))
    wall_ms = runtime.wall_ms()
    due_at_ms = wall_ms + int(1000 * wait_s * random.uniform(1, 1 + JITTER))  # noqa: S311
    is_gone = after.problem == "gone"
    return replace(after, checked_at_ms=wall_ms, due_at_ms=None if is_gone else due_at_ms)


def _wait_for_turn(runtime: Runtime, feed: Feed, wait_s: float) -> Feed:
    """Return a feed that is due at its turn. The result of its last check still holds."""
    # The job alone would come too late for the turn.
    asyncio.get_running_loop().call_later(wait_s + TURN_DELAY_S, runtime.feeds.wakeup.set)
    due_at_ms = runtime.wall_ms() + math.ceil(1000 * wait_s)
    return replace(feed, due_at_ms=due_at_ms, problem=feed.problem or "busy")


async def _reject_duplicate(runtime: Runtime, feed: Feed) -> None:
    """Raise if a web page has led to a feed that the channel already has."""
    snapshot = (await runtime.load_aggregate(feed.guild_id)).snapshot
    webhook = snapshot and snapshot.webhooks.get(feed.id)
    if webhook and await has_duplicate(runtime, feed, webhook.channel_id):
        raise FeedError("duplicate")


def _classify_rejection(error: ApiError) -> FeedProblem | None:
    if error.extra.get("reason") == WEBHOOK_PAUSED_REASON:
        return None  # The list shows a pause for exactly as long as it lasts.
    return "tag_required" if error.error is TAG_REQUIRED else "rejected"


# On a crash: a job repeats the step.
async def _deliver(runtime: Runtime, feed: Feed, document: FeedDocument) -> Feed:
    await runtime.load.wait_for_idle()
    params, download = {"webhook_id": feed.id}, runtime.webhooks.download
    if feed.succeeded_at_ms is None and document.icon_url and download:
        icon = await download(document.icon_url, feed.id)
        if icon is not None:
            await dispatch(runtime, set_feed_avatar, SYSTEM, params, FeedIcon(icon))
    selection = select_entries(document.entries, feed.seen, feed.succeeded_at_ms, runtime.wall_ms())
    for index, entry in enumerate(selection.posts):
        post = FeedPost(entry, mentions_role=index == 0)
        await dispatch(runtime, post_feed_entry, SYSTEM, params, post)
    if selection.has_backlog:  # The next check needs the entries again, even if nothing changes.
        feed = replace(feed, etag=None, last_modified=None, digest=b"")
    return replace(feed, seen=selection.seen)
