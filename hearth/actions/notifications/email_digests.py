"""Digest emails about missed mentions and direct messages.

The server polls for new mentions and tracks who may have missed them. When a digest is due, it
rechecks which messages have since been read, muted, deleted or hidden.

In a cluster, the user's leader sends the digest, and asks each channel's leader for its section.
"""

import logging
import time
from collections.abc import Iterable, Set
from functools import partial
from typing import TypeVar

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.consumers.journal import throttle_since
from hearth.actions.messages.render import decode_messages
from hearth.actions.notifications.evaluator import NotificationEvaluator
from hearth.actions.notifications.recipients import RecipientCache
from hearth.actions.notifications.summaries import get_channel_location, summarize_message
from hearth.actions.notifications.unsubscribe import unsubscribe_url
from hearth.actions.users.email_addresses import confirmed_address
from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.guilds.member_table import scan_traits
from hearth.core.ids import clock_shift_ms, created_ms, first_id, raw_id, raw_ms
from hearth.core.messages.mentions import Mention
from hearth.core.notifications.email.digests import (
    DIGEST_DELAY_MS,
    DigestSection,
    digest_due_ms,
    render_digest,
)
from hearth.core.notifications.email.models import Digest
from hearth.core.notifications.email.templates import brand_email
from hearth.core.notifications.formatting import MessageExcerpt
from hearth.core.notifications.models import Decision
from hearth.core.notifications.push.errors import DELIVERY_ERRORS
from hearth.core.notifications.push.ports import DeliveryResult
from hearth.core.notifications.rules import NotifiablePost, NotificationVerdict
from hearth.core.operations import SYSTEM, Handler, operation
from hearth.core.ports.errors import StorageError, failure_reason
from hearth.core.threads.access import can_read_history
from hearth.core.users.auth.models import ACTIVE
from hearth.runtime.dispatch import dispatch
from hearth.runtime.partitions import NotLeaderError
from hearth.runtime.periodic import supervise
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, GuildScope, Params

T = TypeVar("T")

logger = logging.getLogger(__name__)

POLL_INTERVAL_S = 30.0

LOOKBACK_MS = 50 * 3_600_000
"""How far back mentions are scanned at startup.

A daily digest covers the previous day, and can itself be a day late.
"""

OVERLAP_MS = 60_000
"""Mentions are stored a moment after their message, and not always in order."""

RECHECK_DELAY_MS = 5 * 60_000
"""Delay before rechecking a user who is currently active."""

PAGE_SIZE = 1000
MAX_MISSED_MESSAGES = 100
"""Missed messages tracked per user. The oldest are dropped first."""


class MissedMessages(Struct, eq=False):
    """Messages that a user may have missed: their channels by message ID."""

    messages: dict[int, int]
    next_check_ms: int
    found_at_ms: int
    """When the first one was found. It stands in for the time of an ID from the future."""


class DigestContent(Struct, frozen=True):
    """A digest's sections, and the verdict for each message."""

    sections: list[DigestSection]
    posts: list[tuple[NotifiablePost, NotificationVerdict]]


class MissedQuery(Struct):
    """Messages of one channel that a user may have missed, oldest first."""

    user_id: int
    message_ids: list[int]


class RoleMembersQuery(Struct):
    """A role, and the partitions of the users to return, or None for all."""

    role_id: int
    partitions: set[int] | None


class DigestSender:
    """Tracks missed messages per user, and sends digests when they are due."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._after = first_id(runtime.wall_ms() - LOOKBACK_MS)
        self.missed: dict[int, MissedMessages] = {}
        self._last: dict[int, Digest] = {}
        """Digests that were sent, but could not be saved."""
        self._must_rescan = False
        runtime.partitions.acquired.append(self._on_acquired)

    def _on_acquired(self, partitions: Set[int]) -> None:
        self._must_rescan = True
        # Another leader may have sent digests since this one last had these users.
        self._last = {
            id: row for id, row in self._last.items() if partition_of(id) not in partitions
        }

    async def scan_mentions(self) -> None:
        """Find new mentions and the users they affect."""
        metadata, partitions = self._runtime.metadata, self._runtime.jobs.partitions
        if self._must_rescan:
            self._must_rescan, self._after = False, first_id(self._runtime.wall_ms() - LOOKBACK_MS)
        rows = await metadata.list_mentions_after(self._after, PAGE_SIZE, partitions)
        last = self._after
        while rows:
            started_at = time.monotonic()
            await self._add_page(rows)
            # A page can end in the middle of a message, so the next page begins with that message.
            last = max(rows[-1].message_id - 1, rows[0].message_id)
            await throttle_since(started_at)
            rows = (
                await metadata.list_mentions_after(last, PAGE_SIZE, partitions)
                if len(rows) == PAGE_SIZE
                else []
            )
        self._after = max(self._after, raw_id(raw_ms(last) - OVERLAP_MS))

    async def _add_page(self, rows: list[Mention]) -> None:
        """Track these mentions for the led users who have an email address."""
        runtime = self._runtime
        users = await runtime.metadata.users({row.target_id for row in rows})
        targets = {user.id: {user.id} for user in users}
        for row in rows:
            if not targets.get(row.target_id):
                targets[row.target_id] = {*await self._mentioned_members(row)}
        led = {*filter(runtime.jobs.covers, set[int]().union(*targets.values()))}
        _, verified = await runtime.metadata.get_reachable_users(led)
        for row in rows:
            for user_id in targets[row.target_id] & verified:
                self._add(user_id, row)

    async def _mentioned_members(self, row: Mention) -> Iterable[int]:
        """Return the users whom a DM or a role mention applies to."""
        aggregate_id = await self._runtime.aggregate_id_of(row.channel_id)
        if aggregate_id is None or (
            row.target_id == aggregate_id and not await self._runtime.is_dm(row.channel_id)
        ):
            return ()  # A deleted channel, or @everyone, which would send an email to everyone.
        runtime = self._runtime
        if row.target_id == row.channel_id:
            snapshot = (await runtime.load_aggregate(aggregate_id)).snapshot
            return () if snapshot is None else snapshot.members
        led = runtime.jobs.partitions
        query = RoleMembersQuery(row.target_id, None if led is None else {*led})
        members = await _ask(runtime, list_role_member_ids, {"guild_id": aggregate_id}, query)
        return members or ()

    def _add(self, user_id: int, row: Mention) -> None:
        if user_id == row.author_id:
            return
        missed = self.missed.get(user_id)
        if missed is None:
            now_ms = self._runtime.wall_ms()
            next_check_ms = min(created_ms(row.message_id), now_ms) + DIGEST_DELAY_MS
            missed = self.missed[user_id] = MissedMessages({}, next_check_ms, now_ms)
        missed.messages[row.message_id] = row.channel_id
        if len(missed.messages) > MAX_MISSED_MESSAGES:
            del missed.messages[min(missed.messages)]

    async def send_due(self) -> int:
        """Send all emails that are due; return their number."""
        now, sent = self._runtime.wall_ms(), 0
        due = [user_id for user_id, missed in self.missed.items() if missed.next_check_ms <= now]
        recipients = RecipientCache(self._runtime)
        await recipients.load(due)
        for user_id in due:
            started_at = time.monotonic()
            missed = self.missed[user_id]
            try:
                async with self._runtime.jobs.step(user_id):
                    sent += await self._send(user_id, missed, recipients)
            except NotLeaderError:
                if not self._runtime.jobs.covers(user_id):
                    missed.messages.clear()  # The next leader finds them again.
            except (ApiError, StorageError) as error:
                logger.warning("%s, digest email not recorded user=%d",
                               failure_reason(error), user_id)  # fmt: skip
            except Exception:
                logger.exception("digest email failed user=%d", user_id)
                missed.next_check_ms = now + RECHECK_DELAY_MS
            if not missed.messages:
                del self.missed[user_id]
            await throttle_since(started_at)
        return sent

    async def _send(self, user_id: int, missed: MissedMessages, recipients: RecipientCache) -> bool:
        """Send a user's digest if it is due. Return whether an email was sent."""
        runtime, preferences = self._runtime, recipients.get_settings(user_id).preferences
        to = await confirmed_address(runtime, user_id)
        last = self._last.get(user_id) or await runtime.metadata.get_last_digest(user_id)
        if last is not None and not _is_from_abandoned_ids(runtime, last):
            for message_id in [item for item in missed.messages if item <= last.message_id]:
                del missed.messages[message_id]
        account = await runtime.metadata.account(user_id)
        locked = account is not None and account.disabled != ACTIVE
        if to is None or locked or preferences.mail == "never" or runtime.email.mailer is None:
            missed.messages.clear()
        if to is None or runtime.email.mailer is None or not missed.messages:
            return False
        now_ms = runtime.wall_ms()
        last_ms = 0 if last is None or last.sent_at_ms > now_ms else last.sent_at_ms
        content = await self._collect_content(user_id, missed)
        if content is None or not content.sections:
            return False
        times = [
            missed.found_at_ms if created_ms(post.id) > now_ms else post.at_ms
            for post, _ in content.posts
        ]
        missed.next_check_ms = digest_due_ms(min(times), max(times), last_ms, preferences)
        if missed.next_check_ms > runtime.wall_ms():
            return False
        origin, texts = runtime.settings.origin, recipients.get_translations(user_id)
        email = render_digest(
            to,
            content.sections,
            texts,
            server=runtime.email.name,
            links={"origin": origin, "stop": unsubscribe_url(runtime, user_id)},
            text=preferences.show_text and runtime.email.text_allowed,
        )
        email = brand_email(email, runtime.settings.identity, origin, texts)
        newest_id = max(post.id for post, _ in content.posts)
        result = await runtime.email.mailer.send(replace(email, id=f"digest {user_id} {newest_id}"))
        if result.result == "later":
            missed.next_check_ms = runtime.wall_ms() + max(int(result.wait_s * 1000), OVERLAP_MS)
            return False
        await self._record_sent(user_id, missed, content, result)
        return result.result == "sent"

    async def _record_sent(
        self, user_id: int, missed: MissedMessages, content: DigestContent, result: DeliveryResult
    ) -> None:
        """Record what a digest covered, so that no later one repeats it."""
        now = self._runtime.wall_ms()
        newest = max(missed.messages)
        missed.messages.clear()
        row = Digest(user_id=user_id, sent_at_ms=now, message_id=newest)
        self._last[user_id] = row
        await self._runtime.write([row])
        self._last.pop(user_id, None)
        rejected = result.result != "sent"
        decisions = [
            Decision(
                message_id=post.id,
                channel_id=post.channel_id,
                guild_id=post.guild_id,
                at_ms=now,
                result="failed" if rejected else "sent",
                rule=verdict.rule,
                way="mail",
                detail=DELIVERY_ERRORS["mail_refused"] if rejected else "",
            )
            for post, verdict in content.posts
        ]
        await self._runtime.metadata.add_decisions(
            {user_id: decisions}, lock=self._runtime.has_peers
        )

    async def _collect_content(self, user_id: int, missed: MissedMessages) -> DigestContent | None:
        """Return what a user actually missed, or None if the digest must be postponed."""
        runtime = self._runtime
        channels: dict[int, list[int]] = {}
        for message_id, channel_id in sorted(missed.messages.items()):
            channels.setdefault(channel_id, []).append(message_id)
        content = DigestContent([], [])
        for channel_id, message_ids in channels.items():
            params, query = {"channel_id": channel_id}, MissedQuery(user_id, message_ids)
            part = await _ask(runtime, summarize_missed, params, query) or DigestContent([], [])
            for message_id in {*message_ids} - {post.id for post, _ in part.posts}:
                del missed.messages[message_id]
            for _, verdict in part.posts:
                if verdict.rule in ("active", "quiet_hours"):
                    missed.next_check_ms = verdict.until_ms or runtime.wall_ms() + RECHECK_DELAY_MS
                    return None
            content.sections.extend(part.sections)
            content.posts.extend(part.posts)
        return content


def _is_from_abandoned_ids(runtime: Runtime, digest: Digest) -> bool:
    """Return whether a digest covered future-dated messages, after which IDs have started over."""
    return not runtime.has_peers and digest.message_id > runtime.ids.last


async def _ask(runtime: Runtime, handler: Handler[T], params: Params, query: Struct) -> T | None:
    """Call the leader of a guild or channel. Return None if that guild or channel is gone."""
    try:
        return await dispatch(runtime, handler, SYSTEM, params, query)
    except ApiError as exc:
        if exc.error.status >= 500:
            raise
        return None


@operation()
async def list_role_member_ids(scope: GuildScope, body: RoleMembersQuery) -> list[int]:
    """Return the members whom a role mention applies to."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    if body.role_id not in scope.snapshot.roles:
        return []
    ids = [id for id, traits in scan_traits(scope.snapshot.members) if body.role_id in traits.roles]
    return [id for id in ids if body.partitions is None or partition_of(id) in body.partitions]


@operation()
async def summarize_missed(scope: ChannelScope, body: MissedQuery) -> DigestContent:
    """Return a channel's part of a digest: the messages that the user should hear about."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    runtime, aggregate, user_id = scope.runtime, scope.aggregate, body.user_id
    recipients = RecipientCache(runtime)
    evaluator = NotificationEvaluator(runtime, recipients)
    await recipients.load([user_id])
    if runtime.read_states.has_unwritten(user_id):
        await runtime.read_states.flush()
    read = await evaluator.load_read_positions([user_id], scope.channel.id, body.message_ids[0])
    keys = [(scope.channel.id, id) for id in body.message_ids]
    await runtime.log.preload(aggregate.id, keys)
    messages = decode_messages(runtime.log.get_many(keys))
    await runtime.load_users({message.author_id for message in messages})
    posts = [await evaluator.build_post(scope.snapshot, message) for message in messages]
    scope.authorize()  # Refreshes the snapshot.

    content, summaries = DigestContent([], []), list[MessageExcerpt]()
    member = scope.snapshot.members.get(user_id)
    if member is None or not can_read_history(scope.snapshot, member, scope.channel):
        return content
    can_see = partial(evaluator.can_read, aggregate, user_id)
    texts = recipients.get_translations(user_id)
    zone = recipients.get_settings(user_id).preferences.time_zone
    for message, post in zip(messages, posts, strict=True):
        # A join date isn't corrected with the clock.
        sent_ms = message.sent_at_ms - clock_shift_ms(message.id)
        if post is not None and member.joined_at_ms <= sent_ms:
            verdict = evaluator.evaluate(aggregate, user_id, post, read.get(user_id, 0))
            if verdict.when != "never" or verdict.rule == "active":
                content.posts.append((post, verdict))
                summaries.append(summarize_message(aggregate, message, can_see, texts, zone))
    if summaries and (location := get_channel_location(aggregate, scope.channel.id)) is not None:
        content.sections.append(DigestSection(location=location, messages=summaries))
    return content


async def run_digests(runtime: Runtime) -> None:
    """Send digests until canceled."""
    digests = DigestSender(runtime)

    async def send() -> None:
        await digests.scan_mentions()
        await digests.send_due()

    await supervise("digests", send, POLL_INTERVAL_S, delay_s=POLL_INTERVAL_S)
