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
from hearth.core.moderation.retention.files import expired_files
from hearth.core.moderation.retention.forms import RetentionPreview
from hearth.core.moderation.retention.models import (
    GRACE_MS,
    Cutoffs,
    RetentionRule,
    compute_cutoffs,
)
from hearth.core.threads.models import PINNED
from hearth.runtime.runtime import Runtime

PREVIEW_TIMEOUT_S = 8.0


class ChannelExpiry:
    """Decides which of a channel's messages and files have expired."""

    def __init__(self, channel: Channel, rules: Sequence[RetentionRule], wall_ms: int) -> None:
        # Archiving unpins a post, which is easy to overlook. Moderators get a day to pin it again.
        may_have_lost_pin = wall_ms < (channel.archive_changed_ms or 0) + GRACE_MS
        is_pinned_post = bool(channel.flags & PINNED) or may_have_lost_pin
        is_dm = not channel.guild_id
        self.channel = channel
        self.cutoffs = compute_cutoffs(rules, wall_ms, is_dm=is_dm, pinned=is_pinned_post)
        self._pin_cutoffs = compute_cutoffs(rules, wall_ms, is_dm=is_dm, pinned=True)
        self._wall_ms, self._exempt = wall_ms, Exemptions()

    async def load_exemptions(self, runtime: Runtime, messages: Sequence[Message]) -> None:
        """Read the current pins and holds. Call this right before asking about these messages."""
        ids = [message.id for message in messages]
        self._exempt = await load_exemptions(runtime, self.channel, ids, self._wall_ms)

    def _cutoffs_for(self, message: Message) -> Cutoffs:
        if message.id in self._exempt.held:
            return Cutoffs(0, 0, 0)
        return self._pin_cutoffs if message.id in self._exempt.pinned else self.cutoffs

    def is_expired(self, message: Message) -> bool:
        """Return whether a whole message must go. A thread keeps its link to the parent."""
        cutoffs = self._cutoffs_for(message)
        return message.id < cutoffs.messages and message.type != MessageType.THREAD_STARTER_MESSAGE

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


async def iter_channels(
    runtime: Runtime, rule: RetentionRule, partitions: PartitionFilter = None
) -> AsyncIterator[Channel]:
    """Yield the channels and threads in which a rule can delete something."""
    if not (rule.enforced.message_days or rule.enforced.file_days):
        return
    after = 0
    while page := await runtime.metadata.channels_under_rule(rule, partitions, after, PAGE_SIZE):
        for channel in page:
            yield channel
        after = page[-1].id


async def count_expired(runtime: Runtime, rule: RetentionRule) -> RetentionPreview:
    """Count what a rule deletes at the time of its clock."""
    deadline = time.monotonic() + PREVIEW_TIMEOUT_S
    before = compute_cutoffs([rule], rule.clock_ms).audit_log
    preview = RetentionPreview(
        audit_log_entries=await runtime.metadata.count_old_audit_entries(rule.guild_id, before)
    )
    async for channel in iter_channels(runtime, rule):
        expiry = ChannelExpiry(channel, [rule], rule.clock_ms)
        async for batch in expiry.iter_batches(runtime):
            sizes = [file.size for message in batch for file in expiry.expired_files(message)]
            preview.messages += sum(map(expiry.is_expired, batch))
            preview.files += len(sizes)
            preview.file_bytes += sum(sizes)
            if time.monotonic() > deadline:
                break
        if time.monotonic() > deadline:
            preview.partial = True
            break
    return preview
