"""Keeps a pushed notification true to the unread messages that it stands for.

After an edit, a deletion, a block or a loss of access, the notification is replaced without a
sound, or dismissed if no message is left.
"""

import asyncio
from collections.abc import Callable

from hearth.actions.messages.render import try_fetch_message
from hearth.actions.notifications.evaluator import NotificationEvaluator
from hearth.actions.notifications.push.grouping import NotificationGroup, NotificationGrouper
from hearth.actions.notifications.push.outbox import PushJob, PushOutbox
from hearth.actions.notifications.summaries import get_channel_location
from hearth.core.commits import Commit
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.messages.dms.models import Recipient
from hearth.core.messages.events import MessageDelete, MessageDeleteBulk, MessageUpdate
from hearth.core.messages.models import Message
from hearth.core.notifications.formatting import (
    BURST_TAG,
    MessageExcerpt,
    build_channel_notification,
    channel_tag,
)
from hearth.core.threads.models import ThreadMember
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

MAX_EDITS = 3
"""Edits that one message's notification follows. It then drops its text, which can't go stale."""

REVISION_DELAY_S = 1.0
"""Lets a series of changes share one push."""


# On a crash: only state in memory is lost.
class NotificationReviser:
    """Notes which notifications a commit may have outdated, and revises them in the background."""

    def __init__(
        self,
        runtime: Runtime,
        *,
        evaluator: NotificationEvaluator,
        grouper: NotificationGrouper,
        outbox: PushOutbox,
        summarize: Callable[[Aggregate, int, Message], MessageExcerpt],
        dismiss: Callable[[int, str], None],
    ) -> None:
        self._runtime = runtime
        self._evaluator = evaluator
        self._recipients = evaluator.recipients
        self._grouper = grouper
        self._outbox = outbox
        self._summarize = summarize
        self._dismiss = dismiss
        self._outdated: set[tuple[int, int]] = set()
        """The user and channel of each group whose messages must be checked."""
        self._changed_access: set[int] = set()
        """Guilds and DMs in which anybody may have lost a channel."""
        self.has_work = asyncio.Event()

    def on_commit(self, commit: Commit) -> None:
        """Note the changes of a commit that concern existing notifications."""
        aggregate_id = commit.aggregate_id
        channels = self._grouper.users_by_channel(aggregate_id)
        if not channels:
            return
        for event in commit.events:
            if isinstance(event, MessageUpdate):
                if event.message.edited_at_ms is not None:
                    self._on_change(channels, event.channel_id, {event.message.id})
            elif isinstance(event, MessageDelete):
                self._on_change(channels, event.channel_id, {event.message_id})
            elif isinstance(event, MessageDeleteBulk):
                self._on_change(channels, event.channel_id, set(event.ids))
        for entity in (*commit.save, *commit.delete):
            if isinstance(entity, (Member, Recipient, ThreadMember)):
                self.check_user(entity.user_id)
        is_deletion = any(isinstance(entity, (Channel, Guild)) for entity in commit.delete)
        if is_deletion or commit.changes_visibility:
            self._changed_access.add(aggregate_id)
            self.has_work.set()

    def _on_change(self, channels: dict[int, set[int]], channel_id: int, ids: set[int]) -> None:
        for user_id in channels.get(channel_id, ()):
            group = self._grouper.groups_of(user_id)[channel_id]
            if group.shown_id in ids or not ids.isdisjoint(group.message_ids):
                self._outdated.add((user_id, channel_id))
                self.has_work.set()

    def check_user(self, user_id: int) -> None:
        """Check all notifications of a user, who may have blocked somebody or lost a role."""
        for channel_id in self._grouper.groups_of(user_id):
            self._outdated.add((user_id, channel_id))
            self.has_work.set()

    async def revise(self) -> None:
        """Revise the notifications that were noted. After an error, the rest stay noted."""
        for aggregate_id in list(self._changed_access):
            await self._find_lost_access(aggregate_id)
        for key in list(self._outdated):
            self._outdated.discard(key)
            try:
                await self._revise_group(*key)
            except BaseException:
                self._outdated.add(key)
                raise
            await self._runtime.load.yield_if_due(low_priority=True)
        if self._outdated:
            self.has_work.set()

    async def _load_aggregate(self, key: int) -> Aggregate:
        return self._runtime.aggregates.get(key) or await self._runtime.load_aggregate(key)

    async def _find_lost_access(self, aggregate_id: int) -> None:
        aggregate = await self._load_aggregate(aggregate_id)
        self._changed_access.discard(aggregate_id)
        for channel_id, user_ids in list(self._grouper.users_by_channel(aggregate_id).items()):
            for user_id in user_ids:
                if not self._evaluator.can_read(aggregate, user_id, channel_id):
                    self._outdated.add((user_id, channel_id))
            await self._runtime.load.yield_if_due(low_priority=True)

    async def _revise_group(self, user_id: int, channel_id: int) -> None:
        group = self._grouper.groups_of(user_id).get(channel_id)
        if group is None or not group.message_ids:
            return
        aggregate_id, checked_ids = group.guild_id or channel_id, group.message_ids
        if not self._runtime.leads(aggregate_id):
            return
        messages = await self._load_unread(user_id, channel_id, checked_ids)
        aggregate = await self._load_aggregate(aggregate_id)
        await self._recipients.load([user_id])
        if self._grouper.groups_of(user_id).get(channel_id) is not group:
            return  # It was read meanwhile.
        # A push that is on its way may still change what the devices show.
        is_sending = any(self._outbox.is_pending(user_id, tag) for tag in group.tags)
        if is_sending or group.message_ids != checked_ids:
            self._outdated.add((user_id, channel_id))
            return
        blocked = self._recipients.get_settings(user_id).blocked
        messages = [message for message in messages if message.author_id not in blocked]
        if not self._evaluator.can_read(aggregate, user_id, channel_id):
            messages = []
        for tag in self._grouper.retain(user_id, channel_id, [each.id for each in messages]):
            self._dismiss(user_id, tag)
        if messages and channel_tag(channel_id) in group.tags:
            self._revise_channel(aggregate, user_id, group, messages)
        self._revise_burst(user_id, checked_ids, messages)

    async def _load_unread(
        self, user_id: int, channel_id: int, message_ids: tuple[int, ...]
    ) -> list[Message]:
        """Return those of the messages that still exist and are unread, with their authors."""
        read = await self._evaluator.load_read_positions([user_id], channel_id, message_ids[0])
        unread_ids = [id for id in message_ids if id > read.get(user_id, 0)]
        fetched = [await try_fetch_message(self._runtime, channel_id, id) for id in unread_ids]
        messages = [message for message in fetched if message is not None]
        await self._runtime.load_users({message.author_id for message in messages})
        return messages

    def _revise_channel(
        self, aggregate: Aggregate, user_id: int, group: NotificationGroup, messages: list[Message]
    ) -> None:
        """Replace a channel's notification, if the message in it has changed or gone."""
        if not group.shown_id or _is_current(group, messages):
            return
        newest = messages[-1]
        is_edit = newest.id == group.shown_id
        group.edits = group.edits + 1 if is_edit else 0
        location = get_channel_location(aggregate, newest.channel_id)
        if location is None or group.edits > MAX_EDITS + 1:
            return
        show_text = self._recipients.get_settings(user_id).preferences.show_text
        notification = build_channel_notification(
            location,
            self._summarize(aggregate, user_id, newest),
            group.kind,
            group.count,
            self._recipients.get_translations(user_id),
            text=show_text and group.edits <= MAX_EDITS,
            silent=True,
            badge=self._grouper.badge_count(user_id),
        )
        if show_text or not is_edit:
            job = PushJob(user_id=user_id, notification=notification, edited_ms=newest.edited_at_ms)
            self._outbox.put(job)

    def _revise_burst(
        self, user_id: int, checked_ids: tuple[int, ...], messages: list[Message]
    ) -> None:
        """Take a message that has changed or gone out of the notification for many channels."""
        burst = self._grouper.burst_of(user_id)
        if burst is None or burst.shown_id not in checked_ids or _is_current(burst, messages):
            return
        if self._grouper.has_unread(user_id, BURST_TAG):
            texts = self._recipients.get_translations(user_id)
            notification = self._grouper.render_burst_without_text(user_id, texts)
            self._outbox.put(PushJob(user_id=user_id, notification=notification))


def _is_current(group: NotificationGroup, messages: list[Message]) -> bool:
    """Return whether the message that a notification shows is still there, and unchanged."""
    shown = group.shown_id, group.shown_edited_ms
    return any((message.id, message.edited_at_ms) == shown for message in messages)
