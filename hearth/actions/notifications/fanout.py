"""Fans out each new message to the users who should be notified."""

import asyncio
import logging
import time
from collections.abc import Iterable, Sequence

from msgspec import Struct

from hearth.actions.messages.consumers.journal import iter_entries, read_journal_batch
from hearth.actions.messages.render import try_decode_message
from hearth.actions.notifications.decision_log import DecisionLog
from hearth.actions.notifications.delay_queue import DelayQueue
from hearth.actions.notifications.evaluator import NotificationEvaluator, follows_thread
from hearth.actions.notifications.recipients import DEFAULT_SETTINGS, RecipientCache
from hearth.core.guilds.models import Guild
from hearth.core.ids import created_ms
from hearth.core.messages.log import EntryKind
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message
from hearth.core.notifications.models import PERSISTENT_RULES
from hearth.core.notifications.rules import (
    URGENT_RULES,
    NotifiablePost,
    NotificationRecipient,
    NotificationVerdict,
    decide,
)
from hearth.core.visibility import VisibilityIndex
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

RECIPIENT_REFRESH_INTERVAL_S = 5.0
"""How often the set of reachable users is reloaded."""

MAX_NOTIFY_AGE_MS = 3_600_000
"""Older messages notify no one, for example after long downtime or a backup restore."""

MAX_DECISION_AGE_MS = 7 * 86_400_000
"""Older journal messages are skipped without recording a decision."""

SLICE_S, PAUSE_S = 0.0005, 0.004
"""Length of one work slice, and of the pause after it that lets chat traffic run."""

PERSIST_THRESHOLD_MS = 120_000
"""Longer delays are persisted. Shorter ones are recovered by replaying the journal."""

LARGE_AUDIENCE_SIZE = 250
"""Number of reachable users above which a channel counts as large."""

RECHECKED_POSTS, RECHECKED_POSTS_LARGE = 20, 4
"""Messages per channel that are reevaluated for each user. Older ones are only counted."""

DECISION_LOG_INTERVAL_MS = 600_000
"""In large channels, decisions from persistent rules are logged once per interval."""

CANDIDATES_TTL_MS = 60_000
"""How often everyone in a large channel is reevaluated."""

MAX_ATTEMPTS, RETRY_DELAY_S = 2, 2.0
"""Fanout attempts per aggregate, and the delay between them."""


class FanoutItem(Struct, eq=False):
    """A message being fanned out, with its `DelayQueue` sequence number and journal row.

    `default_verdict` applies to users with default settings, and is None if the verdict varies by
    user. `log_decisions` controls whether decisions from persistent rules are logged.
    """

    post: NotifiablePost
    number: int
    journal_row: int
    log_decisions: bool
    default_verdict: NotificationVerdict | None


class CandidateSet(Struct, eq=False):
    """The users in a large channel who must be evaluated for the next ordinary message.

    Everyone else is already queued, or will not be notified until something changes.
    """

    guild: Guild | None
    views: VisibilityIndex | None
    until_ms: int
    user_ids: set[int]


class NotificationFanout:
    """Consumes the journal, and schedules recipients in the `DelayQueue`."""

    def __init__(
        self,
        runtime: Runtime,
        recipients: RecipientCache,
        evaluator: NotificationEvaluator,
        delay_queue: DelayQueue,
        decision_log: DecisionLog,
    ) -> None:
        self._runtime = runtime
        self._recipients = recipients
        self._evaluator = evaluator
        self._delay_queue = delay_queue
        self._decision_log = decision_log
        self.cursor = 0
        """The last journal row processed."""
        self.is_behind = False
        """Whether the journal had more rows than the last batch could hold."""
        self.suppressed: list[tuple[NotifiablePost, int]] = []
        """Notifications suppressed because the user is active. `Notifier` drains this list."""
        self.decided: dict[int, set[int]] = {}
        """Messages that already have a saved decision, used while replaying after a restart."""
        self.decided_until = 0
        """The newest message before the restart."""
        self._push_users: set[int] = set()
        self._email_users: set[int] = set()
        self._refreshed_at: float | None = None
        self._logged_at: dict[int, int] = {}
        self._candidates: dict[int, CandidateSet] = {}
        self._reachable: dict[int, set[int]] = {}
        """Users who can be reached, by aggregate."""

    @property
    def has_recipients(self) -> bool:
        """Whether anyone can be notified."""
        return bool(self._push_users or self._email_users)

    async def process_journal(self) -> int:
        """Process the next journal rows, and return how many there were."""
        rows, self.is_behind = await read_journal_batch(self._runtime, self.cursor)
        if not rows:
            return 0
        await self._refresh_recipients()
        aggregates: dict[int, list[tuple[Message, int]]] = {}
        newest = 0
        for row in rows if self.has_recipients else ():
            async for kind, channel_id, message_id in iter_entries([row]):
                newest = max(newest, message_id)
                if kind != EntryKind.CREATE or self.is_too_old(message_id):
                    continue
                message = try_decode_message(self._runtime.log.get(channel_id, message_id))
                aggregate_id = await self._runtime.aggregate_id_of(channel_id)
                if (
                    message is not None
                    and aggregate_id is not None
                    and message.type in USER_MESSAGE_TYPES
                ):
                    aggregates.setdefault(aggregate_id, []).append((message, row.n))
        for aggregate_id, messages in aggregates.items():
            await self._fan_out_with_retry(aggregate_id, messages)
        self.cursor = rows[-1].n
        if self.decided and newest > self.decided_until:
            self.decided.clear()
        return len(rows)

    def is_too_old(self, message_id: int) -> bool:
        """Return whether a message is too old to need a decision."""
        # Without a cursor, all messages predate the first startup.
        max_age_ms = MAX_DECISION_AGE_MS if self.cursor else MAX_NOTIFY_AGE_MS
        return created_ms(message_id) < self._runtime.wall_ms() - max_age_ms

    async def _refresh_recipients(self) -> None:
        """Reload the users with a device or email address. Everyone else is skipped entirely."""
        now = self._runtime.clock.now()
        if (
            self._refreshed_at is not None
            and now - self._refreshed_at < RECIPIENT_REFRESH_INTERVAL_S
        ):
            return
        self._refreshed_at = now
        metadata = self._runtime.metadata
        self._push_users = (
            await metadata.get_device_user_ids()
            if self._runtime.notifications.push_transports
            else set()
        )
        self._email_users = await metadata.get_verified_email_user_ids() - self._push_users
        self._reachable.clear()
        self._recipients.retain(self._push_users | self._email_users)

    async def _fan_out_with_retry(
        self, aggregate_id: int, messages: Sequence[tuple[Message, int]]
    ) -> None:
        """Fan out new messages. A failure does not block other aggregates."""
        for _ in range(MAX_ATTEMPTS):
            try:
                return await self._fan_out(aggregate_id, messages)
            except Exception:
                logger.exception(
                    "notification fanout failed home=%d count=%d", aggregate_id, len(messages)
                )
            await asyncio.sleep(RETRY_DELAY_S)

    async def _fan_out(self, aggregate_id: int, messages: Sequence[tuple[Message, int]]) -> None:
        """Schedule the recipients for one aggregate's new messages."""
        aggregate = await self._runtime.load_aggregate(aggregate_id)
        for channel_id in {message.channel_id for message, _ in messages}:
            await self._runtime.archived_threads.load(aggregate, channel_id)
        snapshot = aggregate.snapshot
        if snapshot is None:
            return
        user_ids = self._reachable_members(aggregate_id, snapshot.members)
        now_ms, is_large = self._runtime.wall_ms(), len(user_ids) > LARGE_AUDIENCE_SIZE
        items: list[FanoutItem] = []
        for message, journal_row in messages:
            post = self._evaluator.build_post(snapshot, message)
            if post is not None:
                number = self._delay_queue.add(
                    post, RECHECKED_POSTS_LARGE if is_large else RECHECKED_POSTS
                )
                differs = post.roles or post.channel_id not in snapshot.channels
                default_verdict = (
                    None if differs else decide(post, NotificationRecipient(user_id=0), now_ms)
                )
                log_decisions = not is_large or self._should_log_decisions(post, now_ms)
                items.append(FanoutItem(post, number, journal_row, log_decisions, default_verdict))
        # Directly mentioned users go first, because they may be notified immediately.
        for item in items:
            await self._evaluate_users(aggregate, item, item.post.users & user_ids)
        for item in items:
            post = item.post
            if post.opens_thread:
                others = user_ids.copy()
            elif (thread := snapshot.thread(post.channel_id)) is not None and not post.roles:
                others = user_ids & (thread.members.keys() | self._recipients.keyword_users)
            elif is_large and not post.roles and not post.everyone and not self.decided:
                candidates = self._get_candidates(aggregate, post.channel_id, user_ids, now_ms)
                # This message settles nothing for its author or the users it mentions.
                undecided = user_ids & {post.author_id, *post.users}
                others, candidates.user_ids = candidates.user_ids, undecided
                others |= self._recipients.keyword_users & user_ids
            else:
                others = user_ids.copy()
            others.difference_update(post.users)
            await self._evaluate_users(aggregate, item, others)
            self._delay_queue.discard_if_idle(post.channel_id)

    def _reachable_members(self, aggregate_id: int, members: Iterable[int]) -> set[int]:
        """Return the members who can be notified. The result may be a few seconds stale."""
        cached = self._reachable.get(aggregate_id)
        if cached is None:
            cached = self._push_users.intersection(members)
            if self._email_users:
                cached |= self._email_users.intersection(members)
            self._reachable[aggregate_id] = cached
        return cached

    def _should_log_decisions(self, post: NotifiablePost, now_ms: int) -> bool:
        """Return whether to log persistent-rule decisions for this message in a large channel."""
        if now_ms - self._logged_at.get(post.channel_id, 0) < DECISION_LOG_INTERVAL_MS:
            return False
        self._logged_at[post.channel_id] = now_ms
        return True

    def _get_candidates(
        self, aggregate: Aggregate, channel_id: int, user_ids: set[int], now_ms: int
    ) -> CandidateSet:
        """Return the users to evaluate for a large channel's next ordinary message."""
        guild = None if aggregate.snapshot is None else aggregate.snapshot.guild
        candidates = self._candidates.get(channel_id)
        if (
            candidates is None
            or now_ms >= candidates.until_ms
            or candidates.guild is not guild
            or candidates.views is not aggregate.visibility
        ):
            remaining = user_ids.difference(self._delay_queue.waiting_users(channel_id))
            candidates = self._candidates[channel_id] = CandidateSet(
                guild, aggregate.visibility, now_ms + CANDIDATES_TTL_MS, remaining
            )
        return candidates

    def add_candidate(self, channel_id: int, user_id: int) -> None:
        """Evaluate the next message for a user who has left the queue."""
        candidates = self._candidates.get(channel_id)
        if candidates is not None:
            candidates.user_ids.add(user_id)

    def remove_candidate(self, channel_id: int, user_id: int) -> None:
        """Skip a user who was requeued. They collect later messages when they are due."""
        candidates = self._candidates.get(channel_id)
        if candidates is not None:
            candidates.user_ids.discard(user_id)

    def invalidate(self, user_id: int) -> None:
        """Reevaluate a user whose settings changed."""
        for candidates in self._candidates.values():
            candidates.user_ids.add(user_id)

    def prune(self) -> None:
        """Forget channels without recent messages."""
        now_ms = self._runtime.wall_ms()
        self._candidates = {
            i: candidates
            for i, candidates in self._candidates.items()
            if now_ms < candidates.until_ms
        }
        recent = self._logged_at.items()
        self._logged_at = {
            i: logged_at for i, logged_at in recent if now_ms - logged_at < DECISION_LOG_INTERVAL_MS
        }

    async def _evaluate_users(
        self, aggregate: Aggregate, item: FanoutItem, user_ids: Iterable[int]
    ) -> None:
        """Evaluate a message for these users, in half-millisecond slices."""
        order, end = list(user_ids), 0
        await self._recipients.load(order)
        while end < len(order):
            # The guild may have changed during the pause.
            end = self._evaluate_slice(aggregate, item, order, end)
            if end < len(order):
                await asyncio.sleep(PAUSE_S)
                await self._runtime.load.wait_for_idle()

    def _evaluate_slice(
        self, aggregate: Aggregate, item: FanoutItem, order: list[int], start: int
    ) -> int:
        snapshot, started_at, now_ms = aggregate.snapshot, time.monotonic(), self._runtime.wall_ms()
        if snapshot is None:
            return len(order)
        recipients, post, end = self._recipients, item.post, start
        # Channel bits shift when an older channel is deleted.
        bit = 0 if aggregate.visibility is None else aggregate.visibility.bit(post.channel_id)
        batches: dict[tuple[int, str], set[int]] = {}
        while end < len(order) and (end % 16 or time.monotonic() - started_at < SLICE_S):
            user_id = order[end]
            end += 1
            member = snapshot.members.get(user_id)
            if member is None or post.author_id == user_id:
                continue
            if bit:
                if not self._evaluator.readable_channels(aggregate, user_id) & bit:
                    continue
            elif post.guild_id and not self._evaluator.can_read(
                aggregate, user_id, post.channel_id
            ):
                continue
            verdict = item.default_verdict
            has_device = user_id in self._push_users
            is_plain = (
                has_device
                and not self.decided
                and user_id not in post.users
                and recipients.get_settings(user_id) is DEFAULT_SETTINGS
                and recipients.is_offline(user_id)
            )
            if not is_plain or verdict is None:
                if self.decided and post.id in self.decided.get(user_id, ()):
                    continue
                recipient = recipients.get_recipient(
                    user_id, post.guild_id, member.roles, may_read=True
                )
                recipient.follows = follows_thread(snapshot, user_id, post)
                verdict = decide(post, recipient, now_ms)
            if has_device and verdict.when in ("now", "later"):
                due_ms = now_ms if verdict.until_ms is None else verdict.until_ms
                batches.setdefault((due_ms, verdict.rule), set()).add(user_id)
                continue
            if item.log_decisions or verdict.rule not in PERSISTENT_RULES or user_id in post.users:
                self._record_decision(user_id, post, verdict)
        for (due_ms, rule), user_ids in batches.items():
            self._schedule(item, due_ms, rule, user_ids)
        return end

    def _schedule(self, item: FanoutItem, due_ms: int, rule: str, user_ids: set[int]) -> None:
        """Queue users. Long delays are persisted, so that the journal cursor can advance."""
        post, journal_row = item.post, item.journal_row
        if due_ms - self._runtime.wall_ms() > PERSIST_THRESHOLD_MS:
            journal_row = 0
            for user_id in user_ids:
                self._decision_log.add(user_id, post, "waiting", rule, due_ms, urgent=True)
        self._delay_queue.schedule(post, item.number, journal_row, due_ms, user_ids)

    def _record_decision(
        self, user_id: int, post: NotifiablePost, verdict: NotificationVerdict
    ) -> None:
        """Record why a user is not notified now."""
        if verdict.when in ("digest", "never"):
            if verdict.rule == "active":
                self.suppressed.append((post, user_id))
            self._decision_log.add(user_id, post, verdict.when, verdict.rule, verdict.until_ms)
        elif verdict.rule in URGENT_RULES:
            # The user has no device, only email.
            self._decision_log.add(user_id, post, "digest", verdict.rule)
