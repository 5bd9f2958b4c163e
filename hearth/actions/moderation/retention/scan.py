"""Finds expired content. Previews and deletions share this code, so they agree."""

import time
from collections.abc import AsyncIterator, Sequence

from hearth.actions.messages.bulk_delete import PAGE_SIZE
from hearth.actions.messages.consumers.journal import throttle_since
from hearth.actions.messages.render import decode_messages
from hearth.actions.moderation.retention.exemptions import Exemptions, load_exemptions
from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.guilds.channels import Channel
from hearth.core.ids import first_id
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, MessageType
from hearth.core.messages.sweeps import MessageSweep
from hearth.core.moderation.retention.files import expired_files
from hearth.core.moderation.retention.forms import RetentionPreview
from hearth.core.moderation.retention.models import (
    GRACE_MS,
    Cutoffs,
    RetentionRule,
    compute_cutoffs,
    select_rules,
)
from hearth.core.threads.models import PINNED
from hearth.runtime.runtime import Runtime

PREVIEW_TIMEOUT_S = 8.0


class ChannelExpiry:
    """Decides which of a channel's messages and files have expired."""

    def __init__(
        self, channel: Channel, rules: Sequence[RetentionRule], wall_ms: int, holds_at_ms: int
    ) -> None:
        # Archiving unpins a post, which is easy to overlook. Moderators get a day to pin it again.
        may_have_lost_pin = holds_at_ms < (channel.archive_changed_ms or 0) + GRACE_MS
        is_pinned_post = bool(channel.flags & PINNED) or may_have_lost_pin
        is_dm = not channel.guild_id
        self.channel = channel
        self.cutoffs = compute_cutoffs(rules, wall_ms, is_dm=is_dm, pinned=is_pinned_post)
        self._pin_cutoffs = compute_cutoffs(rules, wall_ms, is_dm=is_dm, pinned=True)
        self._holds_at_ms, self._exempt = holds_at_ms, Exemptions()
        self._keeps_opener = False

    async def load_exemptions(self, runtime: Runtime, messages: Sequence[Message]) -> None:
        """Read the current pins and holds. Call this right before asking about these messages."""
        ids = [message.id for message in messages]
        if self.channel.is_thread and self.channel.id in ids:
            self._keeps_opener = await self._has_lasting_reply(runtime)
        self._exempt = await load_exemptions(runtime, self.channel, ids, self._holds_at_ms)

    async def _has_lasting_reply(self, runtime: Runtime) -> bool:
        """Return whether a forum post has a reply that stays, or that an undo can bring back."""
        id, before = self.channel.id, None
        while page := decode_messages(await runtime.log.page(id, PAGE_SIZE, before=before)):
            replies = [message for message in page if message.id != id]
            await self.load_exemptions(runtime, replies)
            if not all(map(self.is_expired, replies)):
                return True
            before = page[-1].id
        return await runtime.metadata.has_retained_replies(id, owner_id=-1)

    def _cutoffs_for(self, message: Message) -> Cutoffs:
        if message.id in self._exempt.held:
            return Cutoffs(0, 0, 0)
        return self._pin_cutoffs if message.id in self._exempt.pinned else self.cutoffs

    def is_expired(self, message: Message) -> bool:
        """Return whether a whole message must go. A thread keeps its link to the parent."""
        if message.type == MessageType.THREAD_STARTER_MESSAGE or (
            self._keeps_opener and message.id == self.channel.id
        ):
            return False
        changed = max(message.id, first_id(message.edited_at_ms or 0))
        return changed < self._cutoffs_for(message).messages

    def is_expired_version(self, page: Message, version_id: int) -> bool:
        """Return whether an earlier version must go. It has its own age, and its page's pin."""
        return version_id < self._cutoffs_for(page).messages

    def as_sweeps(self) -> list[MessageSweep]:
        """Return what expires, for a repair that finds more messages."""
        channel_id = self.channel.id
        return [
            MessageSweep(channel_id=channel_id, newest=self.cutoffs.messages - 1, keeps_pins=True),
            MessageSweep(channel_id=channel_id, newest=self._pin_cutoffs.messages - 1),
        ]

    def expired_files(self, message: Message) -> Sequence[Attachment]:
        """Return the files that must go, with or without their message."""
        if self.is_expired(message):
            return message.attachments
        cutoffs = self._cutoffs_for(message)
        return expired_files(message, cutoffs.files)

    async def is_expired_thread(self, runtime: Runtime) -> bool:
        """Return whether this is an old archived thread that is empty, even after an undo."""
        channel = self.channel
        created = max(channel.id, first_id(channel.created_at_ms or 0))
        if not (channel.is_thread and channel.archived and created < self.cutoffs.messages):
            return False
        return all(
            message.type == MessageType.THREAD_STARTER_MESSAGE
            for message in decode_messages(await runtime.log.page(channel.id, 2))
        ) and not await runtime.metadata.has_retained_replies(channel.id, owner_id=-1)

    async def iter_batches(self, runtime: Runtime) -> AsyncIterator[list[Message]]:
        """Yield the messages that have expired or have expired files, pausing after each batch."""
        started = time.monotonic()
        async for page in self._iter_candidates(runtime):
            await self.load_exemptions(runtime, page)
            if due := [item for item in page if self.is_expired(item) or self.expired_files(item)]:
                yield due
            await throttle_since(started)
            started = time.monotonic()
        await throttle_since(started)

    async def _iter_candidates(self, runtime: Runtime) -> AsyncIterator[list[Message]]:
        log, channel_id, before = runtime.log, self.channel.id, self.cutoffs.messages
        while before and (
            page := decode_messages(await log.page(channel_id, PAGE_SIZE, before=before))
        ):
            yield page
            before = page[-1].id
        # SQL finds the younger messages that have files, so years of text aren't read every hour.
        after, before = self.cutoffs.messages - 1, self.cutoffs.files
        while after + 1 < before and (
            ids := await runtime.metadata.message_ids_with_files(
                channel_id, after, before, PAGE_SIZE
            )
        ):
            yield decode_messages(await log.fetch([(channel_id, id) for id in ids]))
            after = ids[-1]


async def iter_channel_pages(
    runtime: Runtime,
    guild_id: int | None,
    channel_id: int | None = None,
    partitions: PartitionFilter = None,
    *,
    include_dms: bool = True,
) -> AsyncIterator[list[Channel]]:
    """Yield a channel with its threads, or all those of a guild or of the server."""
    after = 0
    while page := await runtime.metadata.channels_under_rule(
        guild_id, channel_id, include_dms, partitions, after, PAGE_SIZE
    ):
        yield page
        after = page[-1].id


async def count_expired(
    runtime: Runtime, rule: RetentionRule, related: Sequence[RetentionRule]
) -> RetentionPreview:
    """Count what a rule deletes at the time of its clock, together with `related` rules."""
    deadline = time.monotonic() + PREVIEW_TIMEOUT_S
    before = compute_cutoffs([rule], rule.clock_ms).audit_log
    preview = RetentionPreview(
        audit_log_entries=await runtime.metadata.count_old_audit_entries(rule.guild_id, before)
    )
    async for page in iter_channel_pages(
        runtime, rule.guild_id, rule.channel_id, include_dms=rule.limits.include_dms
    ):
        for channel in page:
            rules = select_rules([rule, *related], channel)
            expiry = ChannelExpiry(channel, rules, rule.clock_ms, rule.clock_ms)
            await count_channel(runtime, preview, deadline, expiry)
            if preview.partial:
                return preview
    return preview


async def count_channel(
    runtime: Runtime,
    counts: RetentionPreview,
    deadline: float,
    expiry: ChannelExpiry,
    baseline: ChannelExpiry | None = None,
) -> None:
    """Add to `counts` what `expiry` deletes and `baseline` doesn't."""
    async for batch in expiry.iter_batches(runtime):
        if baseline:
            await baseline.load_exemptions(runtime, batch)
        for message in batch:
            if not (baseline and baseline.is_expired(message)):
                known = baseline.expired_files(message) if baseline else ()
                sizes = [file.size for file in expiry.expired_files(message) if file not in known]
                counts.messages += expiry.is_expired(message)
                counts.files += len(sizes)
                counts.file_bytes += sum(sizes)
        if time.monotonic() > deadline:
            break
    counts.partial = time.monotonic() > deadline
