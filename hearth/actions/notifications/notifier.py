"""Notifies users of messages and calls.

`NotificationFanout` queues the recipients. This module reevaluates them at send time, when it is
known what has since been read, deleted, muted or hidden.

In a cluster, a channel's leader notifies all of its readers.
"""

import asyncio
import logging
import time
from collections import deque
from collections.abc import Iterable, Mapping, Set
from contextlib import suppress
from math import inf

from msgspec.structs import replace

from hearth.actions.messages.consumers.journal import throttle_since
from hearth.actions.messages.render import try_decode_message, try_fetch_message
from hearth.actions.messages.scheduled import (
    NOTIFICATION_TAG_PREFIX,
    FailureNotified,
    settle_refusal,
)
from hearth.actions.notifications.calls import NOTIFY_TASK, CallNotifier
from hearth.actions.notifications.decision_log import DecisionLog
from hearth.actions.notifications.delay_queue import DelayedBatch, DelayQueue, DueMessages
from hearth.actions.notifications.evaluator import NotificationEvaluator
from hearth.actions.notifications.fanout import (
    MAX_NOTIFY_AGE_MS,
    PAUSE_S,
    PERSIST_THRESHOLD_MS,
    RECHECKED_POSTS,
    SLICE_S,
    NotificationFanout,
)
from hearth.actions.notifications.page_delays import PageDelays
from hearth.actions.notifications.push.grouping import KINDS_BY_URGENCY, NotificationGrouper
from hearth.actions.notifications.push.outbox import CLOSE_TIMEOUT_S, Outcome, PushJob, PushOutbox
from hearth.actions.notifications.push.revisions import NotificationReviser
from hearth.actions.notifications.recipients import INVALIDATING_EVENTS, RecipientCache
from hearth.actions.notifications.saved_messages import DeliveredReminders, mark_reminders_delivered
from hearth.actions.notifications.security_alerts import push_security_alert
from hearth.actions.notifications.summaries import (
    get_channel_location,
    summarize_message,
)
from hearth.actions.notifications.suppressed import Suppressed, SuppressedNotifications
from hearth.core.batches import batched
from hearth.core.cluster.invalidations import RecipientChange
from hearth.core.cluster.partitions import partition_of
from hearth.core.commits import Commit
from hearth.core.community.scheduled_events.events import EventReminder
from hearth.core.ids import created_ms
from hearth.core.messages.events import MessageAck
from hearth.core.messages.models import NOTIFYING_TYPES, Message
from hearth.core.messages.saved.events import MessageReminderDue
from hearth.core.messages.saved.models import MAX_SUMMARY_LENGTH
from hearth.core.messages.scheduled.events import ScheduledMessageRefused
from hearth.core.notifications.formatting import (
    KIND_BY_RULE,
    MessageExcerpt,
    NotificationKind,
    build_dismissal,
    call_tag,
)
from hearth.core.notifications.models import Decision
from hearth.core.notifications.push.ports import Notification
from hearth.core.notifications.rules import (
    READ_GRACE_MS,
    URGENT_RULES,
    NotifiablePost,
    NotificationVerdict,
)
from hearth.core.operations import SYSTEM
from hearth.core.retry import backoff_s
from hearth.core.text.unicode import truncate
from hearth.core.users.events import SecurityEventCreate
from hearth.core.users.models import Token
from hearth.core.users.relationships import Relationship
from hearth.core.visibility import VisibilityIndex
from hearth.core.voice.events import CallDelete, CallUpdate
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.cursors import led_journals, load_cursors, save_cursors
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

CONSUMER_NAME = "notifications"

SETTLE_TASK = "settle-notification"

MAX_SMALL_BATCH = 50
"""Batches up to this size are sent at once. Larger ones are paced user by user."""

QUIET_PERIOD_S = 2.0
"""How long large batches are slowed down after a new message.

It exceeds a busy server's write latency, so that a delay is not mistaken for an idle server.
"""

SEND_INTERVAL_S, BUSY_SEND_INTERVAL_S, MAX_SEND_INTERVAL_S = 0.002, 0.005, 0.5
"""Pause between notifications in a large batch: when idle, when busy, and at most."""

BURST_SIZE, BURST_PAUSE_S = 8, 0.1
"""While the server is busy, notifications go out in bursts with long pauses in between.

Sending them back to back halves the CPU time, because the CPU cache stays warm.
"""

MAX_LOOP_LAG_S = 0.003
"""Timer lag above which the event loop counts as busy."""

MAX_IN_FLIGHT = 16
"""Concurrent notifications per large batch."""

RETRY_DELAY_MS = 5_000
"""Initial retry delay, which doubles after each failure."""

MAX_ATTEMPTS = 7
"""Attempts per batch, spanning about five minutes."""

MAX_ERRORS = 20
"""Consecutive errors that abort an attempt, since the database may be unreachable."""

BATCH_SIZE = 500
"""Users whose read states are loaded in one query."""

MIN_UNPROMPTED_DELAY_S = 60
"""With this delay, a client's regular heartbeats confirm a message before its push is due."""

MAX_RECONNECT_WAIT_MS = 3_500
"""The age at which an urgent message stops waiting for a page that may be reloading."""

UNREAD_TTL_MS = 7 * 86_400_000
"""How long an unread notification is tracked."""


# On a crash: a job repeats the step.
class Notifier:
    """Coordinates fanout, delays, grouping and delivery of push notifications."""

    def __init__(self, runtime: Runtime) -> None:
        self.runtime = runtime
        self.recipients = RecipientCache(runtime)
        self.evaluator = NotificationEvaluator(runtime, self.recipients)
        self.decision_log = DecisionLog(runtime)
        self.delay_queue = DelayQueue()
        self.fanout = NotificationFanout(
            runtime, self.recipients, self.evaluator, self.delay_queue, self.decision_log
        )
        self.delay_queue.on_user_removed = self.fanout.add_candidate
        self.fanout.on_active = self._suppress
        self.grouper = NotificationGrouper(runtime)
        self.outbox = PushOutbox(
            runtime,
            self._record_outcome,
            self._should_retry,
            self._refresh_content,
        )
        self.calls = CallNotifier(
            runtime=runtime,
            evaluator=self.evaluator,
            grouper=self.grouper,
            outbox=self.outbox,
            on_withheld=self._record_decision,
            on_dismissed=self._dismiss_call,
        )
        self.reviser = NotificationReviser(
            runtime,
            evaluator=self.evaluator,
            grouper=self.grouper,
            outbox=self.outbox,
            summarize=self._summarize,
            dismiss=self._dismiss,
        )
        self.has_large_batches = asyncio.Event()
        """Set while a large batch is due."""
        self._large_batches: deque[DelayedBatch] = deque()
        self._sent_count = 0
        """Notifications sent as part of large batches."""
        self._last_message_at = 0.0
        self._suppressed = SuppressedNotifications(runtime)
        self._page_delays = PageDelays()
        self._saved_cursors: dict[int, int] = {}
        """The stored cursor of each journal that has been recovered."""
        self._save_lock = asyncio.Lock()
        runtime.partitions.releasing.append(self.release)
        runtime.partitions.released.append(lambda _: self.prune())
        runtime.after_batch_hooks.append(self._on_message)
        runtime.receivers.append(self.on_commit)
        runtime.activity.hooks.append(self.on_connection_lost)
        runtime.notifications.unsaved_decisions = self.decision_log.get_unsaved

    # Lifecycle

    async def recover(self) -> None:
        """Restore the cursors and pending notifications of newly acquired partitions."""
        runtime = self.runtime
        async with runtime.jobs.step():
            journals = {*led_journals(runtime)} - self._saved_cursors.keys()
            if not journals:
                return
            cursors = await load_cursors(runtime, CONSUMER_NAME, journals)
            pending = await self._load_pending(journals)
        # Nothing awaits from here on, so a failed attempt leaves nothing to repeat.
        for user_id, post, due_ms in pending:
            number = self.delay_queue.add(post, RECHECKED_POSTS)
            self.delay_queue.schedule(post, number, 0, due_ms, {user_id})
        self._saved_cursors |= cursors
        self.fanout.resume(cursors)

    async def _load_pending(self, journals: Set[int]) -> list[tuple[int, NotifiablePost, int]]:
        """Return the user, message and due time of each notification saved as waiting."""
        runtime, now_ms = self.runtime, self.runtime.wall_ms()
        pending: list[tuple[int, NotifiablePost, int]] = []
        partitions = journals if runtime.log.is_partitioned else None
        user_ids = await runtime.metadata.list_waiting_users(partitions)
        for batch in batched(user_ids, BATCH_SIZE):
            page = await runtime.metadata.get_waiting_decisions(batch)
            started_at = time.monotonic()
            for user_id, decisions in page.items():
                for decision in decisions:
                    journal = runtime.log.journal_of(decision.guild_id or decision.channel_id)
                    if journal in journals and (post := await self._load_post(decision)):
                        pending.append((user_id, post, max(decision.until_ms or 0, now_ms)))
            await throttle_since(started_at)
        return pending

    async def _load_post(self, decision: Decision) -> NotifiablePost | None:
        message = await try_fetch_message(self.runtime, decision.channel_id, decision.message_id)
        snapshot = (await self._get_aggregate(decision.guild_id or decision.channel_id)).snapshot
        if message is None or snapshot is None or message.type not in NOTIFYING_TYPES:
            return None
        return await self.evaluator.build_post(snapshot, message)

    async def release(self, partitions: Set[int]) -> None:
        """Stop notifying in these partitions, and save where their next leader continues."""
        cursors = {n: self.fanout.cursors.pop(n) for n in partitions if n in self.fanout.cursors}
        unsent = [*self.delay_queue.unsent_rows()]
        self.delay_queue.release(partitions)
        try:
            await self.stop_waiting(partitions)
            await self.outbox.release(partitions)
            await self._save(cursors, [*unsent, *self.outbox.unsent_rows()])
            await self.runtime.tasks.wait(SETTLE_TASK)
        finally:
            for journal in partitions:
                self._saved_cursors.pop(journal, None)

    async def stop_waiting(self, partitions: Set[int] | None = None) -> None:
        """Stop awaiting confirmations in these partitions, or in all.

        The next leader finds messages and personal reminders in the database. It knows nothing of
        calls and event reminders, so those are pushed now, even if a client has shown them.
        """

        def is_leaving(entry: Suppressed) -> bool:
            return partitions is None or partition_of(entry.aggregate_id) in partitions

        self.settle()
        has_pushed = False
        for entry in self._suppressed.take_waiting(is_leaving):
            subject = entry.subject
            if isinstance(subject, NotifiablePost) and subject.call:
                self.calls.notify(entry.user_id, subject, was_pushed=True)
                has_pushed = True
            elif isinstance(subject, PushJob) and subject.aggregate_id is None:
                self.outbox.put(subject)
                has_pushed = True
        if has_pushed:
            with suppress(TimeoutError):
                async with asyncio.timeout(CLOSE_TIMEOUT_S):
                    await self.runtime.tasks.wait(NOTIFY_TASK)
                    await self.outbox.idle.wait()

    async def save(self, *, all_users: bool = True) -> None:
        """Save new decisions. With `all_users`, also save the journal cursors."""
        if all_users:
            unsent = *self.delay_queue.unsent_rows(), *self.outbox.unsent_rows()
            await self._save(self.fanout.cursors, unsent)
        else:
            async with self._save_lock:
                await self.decision_log.save(all_users=False)

    async def _save(self, cursors: Mapping[int, int], unsent: Iterable[tuple[int, int]]) -> None:
        """Save all decisions, then move each cursor up to its oldest unsent message."""
        safe = dict(cursors)
        for aggregate_id, row in unsent:
            if (journal := self.runtime.log.journal_of(aggregate_id)) in safe:
                safe[journal] = min(safe[journal], row - 1)
        async with self._save_lock:
            await self.decision_log.save(all_users=True)
            changed = [n for n, row in safe.items() if row > self._saved_cursors.get(n, 0)]
            stored = await load_cursors(self.runtime, CONSUMER_NAME, changed)
            if advanced := {n: safe[n] for n in changed if safe[n] > stored[n]}:
                await save_cursors(self.runtime, CONSUMER_NAME, advanced)
            self._saved_cursors |= {n: safe[n] for n in changed}

    def prune(self) -> None:
        """Discard expired state."""
        now = self.runtime.clock.now()
        self.runtime.activity.prune(now - MAX_NOTIFY_AGE_MS / 1000)
        self.fanout.prune()
        self.recipients.prune()
        self.grouper.prune(self.runtime.wall_ms() - UNREAD_TTL_MS)
        self._suppressed.prune()

    # New messages

    async def process_journal(self) -> int:
        """Process the next journal rows, and return how many there were."""
        return await self.fanout.process_journal()

    # Active users

    def _suppress(self, user_id: int, post: NotifiablePost) -> None:
        """Leave a notification to the user's clients."""
        if post.call:
            self._suppressed.discard_call(user_id, post.channel_id)
        is_at_page = self.recipients.can_confirm(user_id)
        ask = is_at_page and self._is_due_soon(user_id, post)
        self._suppressed.add(user_id, post, ask=ask)
        due_ms = post.at_ms + self.recipients.get_settings(user_id).preferences.delay_s * 1000
        if ask:  # The page announces the channel's waiting messages with this one.
            self._page_delays.discard(user_id, post.channel_id)
        elif is_at_page and due_ms > self.runtime.wall_ms():
            self._page_delays.add(user_id, post, due_ms)
        # The next leader resumes the messages that are saved as waiting.
        self.decision_log.add(
            user_id, post, "waiting" if ask and not post.call else "never", "active"
        )

    def _is_due_soon(self, user_id: int, post: NotifiablePost) -> bool:
        """Return whether a push could be due before the client's next heartbeat."""
        if not post.guild_id or user_id in post.users or post.may_have_keyword(user_id):
            return True
        if self.recipients.get_settings(user_id).preferences.delay_s < MIN_UNPROMPTED_DELAY_S:
            return True
        guild = self.runtime.aggregates.get(post.guild_id)
        if not post.roles or guild is None or guild.snapshot is None:
            return False
        member = guild.snapshot.members.get(user_id)
        return member is not None and not post.roles.isdisjoint(member.roles)

    def settle(self) -> None:
        """Record what clients have confirmed, and requeue what they left before announcing."""
        for user_id, post in self._page_delays.pop_due(self.runtime.wall_ms()):
            if self._is_unannounced(user_id, post):
                self._requeue(user_id, post)
        for entry in self._suppressed.settle():
            if isinstance(entry.subject, PushJob):
                self._mark_delivered(entry.subject)
            elif not entry.subject.call:
                self.decision_log.add(entry.user_id, entry.subject, "never", "active")

    def _is_unannounced(self, user_id: int, post: NotifiablePost) -> bool:
        """Return whether a user has left their page, and no newer message notifies them."""
        if self.recipients.can_confirm(user_id) or not self.runtime.jobs.covers(post.aggregate_id):
            return False
        if user_id in self.delay_queue.waiting_users(post.channel_id):
            return False
        pushed = self.grouper.groups_of(user_id).get(post.channel_id)
        return pushed is None or pushed.last_id < post.id

    def _requeue(self, user_id: int, post: NotifiablePost) -> None:
        """Decide about a suppressed message again."""
        number = self.delay_queue.add(post, RECHECKED_POSTS)
        self.delay_queue.schedule(post, number, 0, self.runtime.wall_ms(), {user_id})

    def on_connection_lost(self, user_id: int, last_seen: float) -> None:
        """Requeue what was suppressed after a client was last seen alive."""
        if self.recipients.is_active(user_id):
            return  # Another client has it, or will be reported too.
        for entry in self._suppressed.take(user_id, lambda entry: entry.at >= last_seen):
            subject = entry.subject
            if not self.runtime.leads(entry.aggregate_id):
                continue
            if entry.is_stored and not self.runtime.jobs.covers(entry.aggregate_id):
                continue  # The partition is draining, and its next leader takes over.
            if isinstance(subject, PushJob):
                self.outbox.put(subject)
            elif subject.call:
                self.calls.notify(user_id, subject)
            else:
                self._requeue(user_id, subject)
        # This client has had the rest, whatever becomes of the user's other clients.
        self._suppressed.forget(user_id)

    # Sending

    async def send_due(self) -> None:
        """Send all due notifications. Large batches are left to `send_large_batches`."""
        while (batch := self.delay_queue.pop_due(self.runtime.wall_ms())) is not None:
            if len(batch.user_ids) > MAX_SMALL_BATCH:
                self._large_batches.append(batch)
                self.has_large_batches.set()
            else:
                await self._process_batch(batch, is_large=False)

    async def send_large_batches(self) -> None:
        """Send large batches one user at a time, so that chat and mentions take priority."""
        while self._large_batches:
            await self._process_batch(self._large_batches.popleft(), is_large=True)
        self.has_large_batches.clear()

    async def _process_batch(self, batch: DelayedBatch, *, is_large: bool) -> None:
        """Notify the users in a due batch."""
        user_ids, errors = list(batch.user_ids), 0
        # On a retry, load users individually, so that one failure cannot block the others.
        batch_size = 1 if batch.attempts else BATCH_SIZE
        try:
            for page in batched(user_ids, batch_size):
                try:
                    await self._notify_users(batch, page, is_large=is_large)
                    errors = 0
                except Exception:
                    errors += 1
                    if errors == 1:
                        logger.exception("notifications failed channel=%d", batch.channel_id)
                    if errors >= MAX_ERRORS:
                        break
            self._schedule_retry(batch)
        finally:
            self.delay_queue.close(batch)

    def _schedule_retry(self, batch: DelayedBatch) -> None:
        """Retry the unprocessed users later, or give up on them."""
        remaining = self.delay_queue.remaining_users(batch)
        if remaining and batch.attempts + 1 < MAX_ATTEMPTS:
            delay_ms = int(backoff_s(batch.attempts, RETRY_DELAY_MS / 1000, inf) * 1000)
            self.delay_queue.schedule_retry(batch, remaining, self.runtime.wall_ms() + delay_ms)
        elif remaining:
            self.delay_queue.drop(batch, remaining)
            logger.error(
                "notifications given up channel=%d users=%d", batch.channel_id, len(remaining)
            )

    async def _notify_users(
        self, batch: DelayedBatch, user_ids: list[int], *, is_large: bool
    ) -> None:
        channel_id = batch.channel_id
        await self.recipients.load(user_ids)
        posts = self.delay_queue.get_posts(channel_id)
        await self.runtime.load_users({post.author_id for post in posts})
        oldest = min((post.id for post in posts), default=0)
        read = await self.evaluator.load_read_positions(user_ids, channel_id, oldest)
        key = posts[0].aggregate_id
        aggregate = await self._load_channel(key, batch)
        started_at = time.monotonic()
        for i, user_id in enumerate(user_ids):
            if aggregate is None:
                return
            sent = self._notify(aggregate, user_id, batch, read.get(user_id, 0))
            batch.user_ids.discard(user_id)
            if sent and is_large:
                await self._throttle()
            elif not i % 8 and time.monotonic() - started_at > SLICE_S:
                await asyncio.sleep(PAUSE_S)
                await self.runtime.load.wait_for_idle()
            else:
                continue
            # The guild may have been evicted or deleted.
            aggregate = await self._load_channel(key, batch)
            started_at = time.monotonic()

    async def _load_channel(self, key: int, batch: DelayedBatch) -> Aggregate | None:
        """Return a batch's aggregate with its messages preloaded, or None if no one is left."""
        while batch.user_ids:
            aggregate = await self._get_aggregate(key)
            posts = self.delay_queue.get_posts(batch.channel_id)
            await self.evaluator.preload(key, posts)
            if posts == self.delay_queue.get_posts(batch.channel_id):
                return aggregate
        return None

    def _on_message(self) -> None:
        self._last_message_at = time.monotonic()

    async def _throttle(self) -> None:
        """Wait until the outbox has drained and the event loop has capacity."""
        started = started_at = time.monotonic()
        self._sent_count += 1
        while started_at - started < MAX_SEND_INTERVAL_S:
            is_quiet = started_at - self._last_message_at > QUIET_PERIOD_S
            interval_s = SEND_INTERVAL_S
            if not is_quiet:
                interval_s = (
                    BUSY_SEND_INTERVAL_S if self._sent_count % BURST_SIZE else BURST_PAUSE_S
                )
            await asyncio.sleep(interval_s)
            now = time.monotonic()
            lag_s = now - started_at - interval_s
            await self.runtime.load.wait_for_idle()
            started_at = time.monotonic()
            if lag_s < MAX_LOOP_LAG_S and self.outbox.size <= MAX_IN_FLIGHT:
                break

    async def _get_aggregate(self, key: int) -> Aggregate:
        return self.runtime.aggregates.get(key) or await self.runtime.load_aggregate(key)

    def _notify(
        self, aggregate: Aggregate, user_id: int, batch: DelayedBatch, read_id: int
    ) -> bool:
        """Notify a user of a channel's messages, if any are still relevant."""
        channel_id = batch.channel_id
        due = self.delay_queue.collect(channel_id, user_id, read_id)
        if due is None:
            return False
        has_keyword = any(post.may_have_keyword(user_id) for post in due.posts)
        if due.is_plain and not has_keyword:
            # Most users in a busy channel were notified very recently.
            location = due.posts[0].guild_id, channel_id
            wait_ms = (
                self.grouper.next_allowed_ms(user_id, location, ("message",))
                - self.runtime.wall_ms()
            )
            if wait_ms > 0 and self.recipients.is_offline(user_id):
                self._defer(batch, user_id, due, wait_ms)
                return False
        to_notify: list[tuple[NotifiablePost, NotificationVerdict]] = []
        verdicts: dict[int, NotificationVerdict] = {}
        delay_ms = self.recipients.get_settings(user_id).preferences.delay_s * 1000
        oldest_ms = self.runtime.wall_ms() - delay_ms - MAX_NOTIFY_AGE_MS
        for post in due.posts:
            if post.author_id == user_id:
                continue
            # Ordinary messages from the same author share a verdict.
            is_plain = (
                post.id > read_id and not post.has_mentions and self.evaluator.message_exists(post)
            )
            verdict = verdicts.get(post.author_id) if is_plain else None
            if verdict is None:
                verdict = self.evaluator.evaluate(aggregate, user_id, post, read_id)
            if is_plain and not has_keyword:
                verdicts[post.author_id] = verdict
            if verdict.when in ("now", "later") and post.at_ms < oldest_ms:
                # Mentions and direct messages go into the next email.
                verdict = NotificationVerdict(
                    "digest" if verdict.rule in URGENT_RULES else "never", "too_old"
                )
            if verdict.when in ("now", "later"):
                to_notify.append((post, verdict))
            else:
                self._record_decision(user_id, post, verdict)
        if not to_notify:
            return False
        now_ms, at_ms = self.runtime.wall_ms(), 0
        if all(verdict.when == "later" for _, verdict in to_notify):
            at_ms = min(verdict.until_ms or 0 for _, verdict in to_notify)
            if due.earlier_id:
                # In a busy channel, the reevaluated messages are always recent.
                at_ms -= max(to_notify[0][0].at_ms - created_ms(due.earlier_id), 0)
        if at_ms <= now_ms:
            kinds: list[NotificationKind] = [KIND_BY_RULE[verdict.rule] for _, verdict in to_notify]
            location = to_notify[0][0].guild_id, channel_id
            at_ms = self.grouper.next_allowed_ms(user_id, location, kinds)
        if self.recipients.may_be_reading(user_id):
            first_ms = to_notify[0][0].at_ms
            if due.earlier_id:
                first_ms = min(first_ms, created_ms(due.earlier_id))
            at_ms = max(at_ms, first_ms + READ_GRACE_MS)
        return_ms = int(self.runtime.presence.remaining_grace_s(user_id) * 1000)
        for post, verdict in to_notify:
            if verdict.rule in URGENT_RULES:
                return_ms = min(return_ms, post.at_ms + MAX_RECONNECT_WAIT_MS - now_ms)
        wait_ms = max(at_ms - now_ms, return_ms)
        if wait_ms > 0:
            self._defer(batch, user_id, due, wait_ms)
            return False
        self._enqueue(aggregate, user_id, to_notify, batch.journal_row, due.earlier)
        return True

    def _defer(self, batch: DelayedBatch, user_id: int, due: DueMessages, wait_ms: int) -> None:
        """Requeue a user for later."""
        # A crash drops long deferrals. The user was already notified about this channel.
        journal_row = batch.journal_row if wait_ms <= PERSIST_THRESHOLD_MS else 0
        self.delay_queue.defer(
            batch.channel_id, user_id, due, journal_row, self.runtime.wall_ms() + wait_ms
        )
        self.fanout.remove_candidate(batch.channel_id, user_id)

    def _enqueue(
        self,
        aggregate: Aggregate,
        user_id: int,
        posts: list[tuple[NotifiablePost, NotificationVerdict]],
        journal_row: int,
        earlier: int = 0,
    ) -> None:
        """Queue a channel's notification in the outbox.

        `earlier` messages only add to the count.
        """
        newest = posts[-1][0]
        message = try_decode_message(self.runtime.log.get(newest.channel_id, newest.id))
        location = get_channel_location(aggregate, newest.channel_id)
        if message is None or location is None:
            return
        kinds: list[NotificationKind] = [KIND_BY_RULE[post.rule] for _, post in posts]
        kind = min(kinds, key=KINDS_BY_URGENCY.index)
        text, count = self._can_show_text(user_id), len(posts) + earlier
        texts = self.recipients.get_translations(user_id)
        render = self.grouper.add_messages(
            user_id, location, [post.id for post, _ in posts], kind, count, texts, text=text
        )
        job = PushJob(
            user_id=user_id,
            notification=render(self._summarize(aggregate, user_id, message)),
            posts=posts,
            journal_rows={aggregate.id: journal_row} if journal_row else {},
            aggregate_id=aggregate.id,
            render=render,
            edited_ms=message.edited_at_ms,
        )
        self.outbox.put(job)

    async def _refresh_content(self, job: PushJob) -> bool:
        """Update a notification with its message's current text.

        Return False if the message was deleted or the user has lost access to the channel.
        """
        if job.render is None:
            if job.notification.kind == "reminder" and job.notification.message_id:
                job.notification = await self._refresh_reminder(job)
            return True
        if not job.posts:
            return False  # Delivery to another device already found the message gone.
        newest = job.posts[-1][0]
        aggregate = await self._get_aggregate(newest.aggregate_id)
        message = await try_fetch_message(self.runtime, newest.channel_id, newest.id)
        if message is None:
            self.evaluator.mark_deleted(newest)
        if message is None or not self.evaluator.can_read(
            aggregate, job.user_id, newest.channel_id
        ):
            await self._should_retry(job)
            job.posts, job.settled = [], True
            return False
        if message.edited_at_ms != job.edited_ms:
            await self.runtime.load_users([message.author_id])
            job.notification = job.render(self._summarize(aggregate, job.user_id, message))
            job.edited_ms = message.edited_at_ms
        return True

    async def _refresh_reminder(self, job: PushJob) -> Notification:
        """Return a reminder with its message's current text, unless text is hidden."""
        notification, user_id = job.notification, job.user_id
        message = await try_fetch_message(
            self.runtime, notification.channel_id, notification.message_id
        )
        aggregate = await self.runtime.load_aggregate(
            notification.guild_id or notification.channel_id,
            members=[user_id, *(() if message is None else (message.author_id, *message.mentions))],
        )
        await self.recipients.load([user_id])
        if message is None or not self.evaluator.can_read(
            aggregate, user_id, notification.channel_id
        ):
            strings = self.recipients.get_translations(user_id).notifications
            return replace(
                notification, title=strings.hidden["reminder"], body=strings.reminder_lost
            )
        if message.edited_at_ms is None or not notification.body:
            return notification
        await self.runtime.load_users([message.author_id])
        return replace(
            notification,
            body=truncate(self._summarize(aggregate, user_id, message).text, MAX_SUMMARY_LENGTH),
        )

    def _summarize(self, aggregate: Aggregate, user_id: int, message: Message) -> MessageExcerpt:
        """Summarize a message, hiding what this user cannot see."""
        texts = self.recipients.get_translations(user_id)
        zone = self.recipients.get_settings(user_id).preferences.time_zone
        return summarize_message(
            aggregate,
            message,
            lambda id: self.evaluator.can_read(aggregate, user_id, id),
            texts,
            zone,
        )

    def _can_show_text(self, user_id: int) -> bool:
        """Return whether a user wants message text shown.

        Transports apply the operator's policy.
        """
        return self.recipients.get_settings(user_id).preferences.show_text

    async def _should_retry(self, job: PushJob) -> bool:
        """Reevaluate a notification whose delivery failed."""
        user_id = job.user_id
        if not job.posts:
            return True
        newest = job.posts[-1][0]
        aggregate = await self._get_aggregate(newest.aggregate_id)
        await self.recipients.load([user_id])
        read = await self.evaluator.load_read_positions(
            [user_id], newest.channel_id, job.posts[0][0].id
        )
        await self.evaluator.preload(aggregate.id, (post for post, _ in job.posts))
        remaining: list[tuple[NotifiablePost, NotificationVerdict]] = []
        for post, _ in job.posts:
            verdict = self.evaluator.evaluate(aggregate, user_id, post, read.get(user_id, 0))
            if verdict.when in ("now", "later"):
                remaining.append((post, verdict))
            elif not job.settled:
                self._record_decision(user_id, post, verdict)
        before, job.posts = len(job.posts), remaining
        if remaining and remaining[-1][0] is not newest:
            # The text came from a message that is gone. The others are already counted.
            self._enqueue(aggregate, user_id, remaining, 0, -before)
            return False
        return bool(remaining)

    def _record_outcome(self, job: PushJob, outcome: Outcome, transport: str, reason: str) -> None:
        """Record a notification's delivery outcome."""
        add, user_id = self.decision_log.add, job.user_id
        for post, verdict in job.posts:
            if outcome == "no_device":
                has_page = self.recipients.has_open_page(user_id)
                add(user_id, post, "never", "page_open" if has_page else outcome)
            else:
                add(
                    user_id,
                    post,
                    outcome,
                    verdict.rule,
                    transport=transport,
                    detail=reason,
                    urgent=True,
                )
        notification = job.notification
        if outcome != "waiting":
            self._mark_delivered(job)
        if outcome == "sent" and notification.kind in ("message", "mention", "dm"):
            self.grouper.mark_delivered(user_id, notification, job.edited_ms)
            if not self.grouper.has_unread(user_id, notification.tag):
                self._dismiss(user_id, notification.tag)  # It was read while in flight.

    def _mark_delivered(self, job: PushJob) -> None:
        """Mark a reminder or scheduled message failure as delivered, so it is not repeated."""
        notification = job.notification
        if notification.tag.startswith(NOTIFICATION_TAG_PREFIX):
            params, failure = (
                {"user_id": job.user_id},
                FailureNotified(int(notification.tag[len(NOTIFICATION_TAG_PREFIX) :])),
            )
            work = dispatch(self.runtime, settle_refusal, SYSTEM, params, failure)
            self.runtime.tasks.start(work, name=SETTLE_TASK)
        if notification.kind == "reminder" and notification.message_id:
            params, body = {"user_id": job.user_id}, DeliveredReminders([notification.message_id])
            work = dispatch(self.runtime, mark_reminders_delivered, SYSTEM, params, body)
            self.runtime.tasks.start(work, name=SETTLE_TASK)

    def _record_decision(
        self, user_id: int, post: NotifiablePost, verdict: NotificationVerdict
    ) -> None:
        if verdict.rule == "active":
            self._suppress(user_id, post)
            return
        result = "digest" if verdict.when == "digest" else "never"
        self.decision_log.add(user_id, post, result, verdict.rule, verdict.until_ms)

    # Commit handlers: read states, settings and calls

    def on_commit(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        """Update notification state after a commit."""
        self.reviser.on_commit(commit)
        for entity in commit.save:
            if type(entity) is RecipientChange and self.recipients.is_tracked(entity.user_id):
                self._invalidate(entity.user_id)
            elif type(entity) is Relationship:  # It may be a block. Every leader gets these.
                self.reviser.check_user(entity.user_id)
        for entity in commit.delete:
            if isinstance(entity, Token):
                self.outbox.on_logout(entity.user_id)
        for event in commit.events:
            if isinstance(event, MessageAck):
                self._on_read(event.user, event.channel, event.message_id)
            elif type(event) in INVALIDATING_EVENTS:
                self._invalidate(event.user_id)
            elif isinstance(event, (MessageReminderDue, ScheduledMessageRefused, EventReminder)):
                notification = replace(event.notice, badge=self.grouper.badge_count(event.user))
                job = PushJob(user_id=event.user, notification=notification)
                if not isinstance(event, EventReminder):
                    job.aggregate_id = event.user
                if self.recipients.can_confirm(event.user):
                    self._suppressed.add(event.user, job, ask=True)
                elif self.recipients.is_active(event.user):
                    self._mark_delivered(job)
                else:
                    self.outbox.put(job)
            elif isinstance(event, SecurityEventCreate) and event.row.alert:
                alert = push_security_alert(self.runtime, self.outbox, event)
                self.runtime.tasks.start(alert, name="security-alert")
            elif isinstance(event, CallUpdate):
                self.calls.update(event.call, event.call.ringing, event.missed)
            elif isinstance(event, CallDelete):
                self.calls.update(event.call, (), event.call.ringing)

    def _invalidate(self, user_id: int) -> None:
        self.recipients.invalidate(user_id)
        self.fanout.invalidate(user_id)

    def _on_read(self, user_id: int, channel_id: int, message_id: int) -> None:
        """Dismiss a channel's notifications on all devices once it has been read."""
        read = self.grouper.mark_read(user_id, channel_id, message_id)
        if read is None:
            return
        tags, delivered = read
        for tag in tags:
            if tag == call_tag(channel_id) and self.calls.is_ringing(channel_id, user_id):
                continue  # A new call has replaced the missed one.
            for job in self.outbox.cancel(user_id, tag):
                for post, _ in job.posts if not job.settled else ():
                    self.decision_log.add(user_id, post, "never", "read")
            if delivered:
                self._dismiss(user_id, tag)

    def _dismiss(self, user_id: int, tag: str) -> None:
        texts = self.recipients.get_translations(user_id)
        notification = build_dismissal(
            tag, self.runtime.wall_ms(), self.grouper.badge_count(user_id), texts
        )
        self.outbox.put(PushJob(user_id=user_id, notification=notification))

    def _dismiss_call(self, user_id: int, channel_id: int) -> None:
        self._suppressed.discard_call(user_id, channel_id)
        canceled = self.outbox.cancel(user_id, call_tag(channel_id))
        if not canceled or any(job.settled for job in canceled):
            self._dismiss(user_id, call_tag(channel_id))
