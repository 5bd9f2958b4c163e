"""Fans out each new message to the users who should be notified."""

import asyncio
import logging
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

from msgspec import Struct

from hearth.actions.messages.consumers.journal import (
    JournalBatch,
    iter_entries,
    iter_messages,
    read_journals,
)
from hearth.actions.notifications.audiences import Audience, AudienceCache
from hearth.actions.notifications.decision_log import DecisionLog
from hearth.actions.notifications.delay_queue import DelayQueue
from hearth.actions.notifications.evaluator import NotificationEvaluator, follows_thread
from hearth.actions.notifications.recipients import DEFAULT_SETTINGS, RecipientCache
from hearth.core.batches import batched
from hearth.core.guilds.models import Guild
from hearth.core.ids import created_ms
from hearth.core.messages.log import EntryKind
from hearth.core.messages.models import NOTIFYING_TYPES, Message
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
from hearth.runtime.cursors import led_journals
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

SETTINGS_TTL_S, LARGE_SETTINGS_TTL_S = 1.0, 60.0
"""How stale settings can be in a cluster, for small and large audiences. Sending reloads them."""

DECISIONS_BATCH_SIZE = 500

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
    audience: Audience
    decided: Mapping[int, set[int]] | None
    """During a replay, each user's messages that the previous leader has handled."""


class CandidateSet(Struct, eq=False):
    """The users in a large channel who must be evaluated for the next ordinary message.

    Everyone else is already queued, or will not be notified until something changes.
    """

    guild: Guild | None
    views: VisibilityIndex | None
    channel_ancestry: tuple[int, ...]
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
        self._audiences = AudienceCache(runtime)
        self.cursors = dict.fromkeys(led_journals(runtime), 0)
        """The last row processed in each journal. Removing a journal stops its fanout."""
        self.replay_until: dict[int, int] = {}
        """The last row that the previous leader may have processed, by journal."""
        self.is_behind = False
        """Whether the journal had more rows than the last batch could hold."""
        self.on_active: Callable[[int, NotifiablePost], None] = lambda user_id, post: None
        """Called with each notification that is suppressed because its user is active."""
        self._decided: dict[int, set[int]] = {}
        """Each user's messages that already have a saved decision, loaded while replaying."""
        self._logged_at: dict[int, int] = {}
        self._candidates: dict[int, CandidateSet] = {}

    @property
    def has_recipients(self) -> bool:
        """Whether anyone can be notified."""
        return self._audiences.has_recipients

    async def process_journal(self) -> int:
        """Process the next journal rows, and return how many there were."""
        runtime = self._runtime
        lagging = {
            n: row for n, row in self.cursors.items() if row < runtime.log.last_row(partition=n)
        }
        batch = await read_journals(runtime, lagging)
        self.is_behind = batch.has_more
        if not batch.by_journal:
            return 0
        await self._audiences.refresh()
        by_aggregate = await self._read_messages(batch) if self.has_recipients else {}
        members: dict[int, Collection[int]] = {}
        for id in filter(self._is_following, by_aggregate):
            if (snapshot := (await runtime.load_aggregate(id)).snapshot) is not None:
                members[id] = snapshot.members
        audiences = await self._audiences.load(members)
        for id in members:
            if audiences[id].user_ids:
                await self._fan_out_with_retry(id, audiences[id], by_aggregate[id])
        for journal, row in batch.cursors.items():
            if self.cursors.get(journal) == lagging[journal]:
                del self.cursors[journal]  # It goes to the end, so that the others take turns.
                self.cursors[journal] = row
        self.replay_until = {
            n: row for n, row in self.replay_until.items() if self.cursors.get(n, row) < row
        }
        if not self.replay_until:
            self._decided.clear()
        return len(batch.rows)

    def resume(self, cursors: Mapping[int, int]) -> None:
        """Start following journals from the previous leader's cursors."""
        self.cursors.update(cursors)
        self.replay_until |= {n: self._runtime.log.last_row(partition=n) for n in cursors}
        self._decided = {}
        self._candidates.clear()

    def _is_following(self, aggregate_id: int) -> bool:
        return self._runtime.log.journal_of(aggregate_id) in self.cursors

    async def _read_messages(self, batch: JournalBatch) -> dict[int, list[tuple[Message, int]]]:
        """Return a batch's new messages with their journal rows, by aggregate."""
        rows: dict[tuple[int, int], int] = {}
        for journal, journal_rows in batch.by_journal.items():
            # Without a cursor, all messages predate the first startup.
            max_age_ms = MAX_DECISION_AGE_MS if self.cursors.get(journal) else MAX_NOTIFY_AGE_MS
            oldest_ms = self._runtime.wall_ms() - max_age_ms
            for row in journal_rows:
                async for kind, channel_id, message_id in iter_entries([row]):
                    if kind == EntryKind.CREATE and created_ms(message_id) >= oldest_ms:
                        rows[channel_id, message_id] = row.n
        found: dict[int, list[tuple[Message, int]]] = {}
        async for messages in iter_messages(self._runtime, rows):
            for message in messages:
                id = await self._runtime.aggregate_id_of(message.channel_id)
                if id is not None and message.type in NOTIFYING_TYPES:
                    found.setdefault(id, []).append((message, rows[message.channel_id, message.id]))
        return found

    async def _fan_out_with_retry(
        self, aggregate_id: int, audience: Audience, messages: Sequence[tuple[Message, int]]
    ) -> None:
        """Fan out new messages. A failure does not block other aggregates."""
        for _ in range(MAX_ATTEMPTS):
            if not self._is_following(aggregate_id):
                return None
            try:
                return await self._fan_out(aggregate_id, audience, messages)
            except Exception:
                logger.exception(
                    "notification fanout failed aggregate=%d count=%d", aggregate_id, len(messages)
                )
            await asyncio.sleep(RETRY_DELAY_S)

    async def _fan_out(
        self, aggregate_id: int, audience: Audience, messages: Sequence[tuple[Message, int]]
    ) -> None:
        """Schedule the recipients for one aggregate's new messages."""
        aggregate = await self._runtime.load_aggregate(aggregate_id)
        for channel_id in {message.channel_id for message, _ in messages}:
            await self._runtime.archived_threads.load(aggregate, channel_id)
        snapshot = aggregate.snapshot
        if snapshot is None:
            return
        user_ids = audience.user_ids
        replay_until = self.replay_until.get(self._runtime.log.journal_of(aggregate_id), 0)
        decided = await self._load_decided(user_ids) if messages[0][1] <= replay_until else None
        posts = [(await self._evaluator.build_post(snapshot, m), row) for m, row in messages]
        now_ms, is_large = self._runtime.wall_ms(), len(user_ids) > LARGE_AUDIENCE_SIZE
        items: list[FanoutItem] = []
        for post, journal_row in posts:
            if post is not None:
                number = self._delay_queue.add(
                    post, RECHECKED_POSTS_LARGE if is_large else RECHECKED_POSTS
                )
                differs = post.roles or post.channel_id not in snapshot.channels
                default_verdict = (
                    None if differs else decide(post, NotificationRecipient(user_id=0), now_ms)
                )
                log_decisions = not is_large or self._should_log_decisions(post, now_ms)
                items.append(
                    FanoutItem(
                        post, number, journal_row, log_decisions, default_verdict, audience, decided
                    )
                )
        # Directly mentioned users go first, because they may be notified immediately.
        for item in items:
            await self._evaluate_users(aggregate, item, item.post.users & user_ids)
        for item in items:
            post = item.post
            matched = user_ids.intersection(post.keyword_users or ())
            if post.opens_thread:
                others = user_ids.copy()
            elif (thread := snapshot.thread(post.channel_id)) is not None and not post.roles:
                others = user_ids.intersection(thread.members) | matched
            elif is_large and not post.roles and not post.everyone and not decided:
                candidates = self._get_candidates(aggregate, post, user_ids, now_ms)
                # This message settles nothing for its author or the users it mentions.
                undecided = user_ids & {post.author_id, *post.users}
                others, candidates.user_ids = candidates.user_ids & user_ids, undecided
                others |= matched
            else:
                others = user_ids.copy()
            others.difference_update(post.users)
            await self._evaluate_users(aggregate, item, others)
            self._delay_queue.discard_if_idle(post.channel_id)

    async def _load_decided(self, user_ids: set[int]) -> dict[int, set[int]]:
        decided = self._decided
        missing = [*user_ids - decided.keys()]
        for batch in batched(missing, DECISIONS_BATCH_SIZE):
            stored = await self._runtime.metadata.get_decided_ids(batch)
            decided |= {user_id: stored.get(user_id, set()) for user_id in batch}
        return decided

    def _should_log_decisions(self, post: NotifiablePost, now_ms: int) -> bool:
        """Return whether to log persistent-rule decisions for this message in a large channel."""
        if now_ms - self._logged_at.get(post.channel_id, 0) < DECISION_LOG_INTERVAL_MS:
            return False
        self._logged_at[post.channel_id] = now_ms
        return True

    def _get_candidates(
        self, aggregate: Aggregate, post: NotifiablePost, user_ids: set[int], now_ms: int
    ) -> CandidateSet:
        """Return the users to evaluate for a large channel's next ordinary message."""
        guild = None if aggregate.snapshot is None else aggregate.snapshot.guild
        channel_id, ancestry = post.channel_id, post.channel_ancestry
        candidates = self._candidates.get(channel_id)
        if (
            candidates is None
            or now_ms >= candidates.until_ms
            or candidates.guild is not guild
            or candidates.views is not aggregate.visibility
            or candidates.channel_ancestry != ancestry  # People can mute a category.
        ):
            remaining = user_ids.difference(self._delay_queue.waiting_users(channel_id))
            candidates = self._candidates[channel_id] = CandidateSet(
                guild, aggregate.visibility, ancestry, now_ms + CANDIDATES_TTL_MS, remaining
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
        self._audiences.prune()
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
        is_large = len(order) > LARGE_AUDIENCE_SIZE
        await self._recipients.load(order, LARGE_SETTINGS_TTL_S if is_large else SETTINGS_TTL_S)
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
        if snapshot is None or not self._is_following(aggregate.id):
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
            has_device = user_id in item.audience.push_users
            is_plain = (
                has_device
                and not item.decided
                and user_id not in post.users
                and recipients.get_settings(user_id) is DEFAULT_SETTINGS
                and recipients.is_offline(user_id)
            )
            if not is_plain or verdict is None:
                if item.decided and post.id in item.decided.get(user_id, ()):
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
        if verdict.rule == "active":
            self.on_active(user_id, post)
        elif verdict.when in ("digest", "never"):
            self._decision_log.add(user_id, post, verdict.when, verdict.rule, verdict.until_ms)
        elif verdict.rule in URGENT_RULES:
            # The user has no device, only email.
            self._decision_log.add(user_id, post, "digest", verdict.rule)
