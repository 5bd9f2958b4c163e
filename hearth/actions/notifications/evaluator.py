"""Evaluates a message for a user against current access, settings, presence and read state."""

from collections.abc import Hashable, Iterable

from hearth.actions.messages.render import try_fetch_message
from hearth.actions.notifications.recipients import RecipientCache
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.models import Message, MessageFlag, MessageType
from hearth.core.notifications.rules import (
    NotifiablePost,
    NotificationVerdict,
    decide,
    keyword_text,
)
from hearth.core.threads.access import can_read_channel
from hearth.core.visibility import VisibilityIndex, cohort_key, message_access, visible_channels
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

EXISTS_CACHE_TTL_S = 0.25
"""How long a message existence check is cached."""


def follows_thread(snapshot: Snapshot, user_id: int, post: NotifiablePost) -> bool:
    """Return False for a thread that a user has not joined, and True for everything else."""
    if post.channel_id in snapshot.channels or post.opens_thread:
        return True
    return snapshot.has_joined(user_id, post.channel_id)


class NotificationEvaluator:
    """Gathers the inputs for `decide`."""

    def __init__(self, runtime: Runtime, recipients: RecipientCache) -> None:
        self._runtime = runtime
        self.recipients = recipients
        self._views: VisibilityIndex | None = None
        self._access: dict[Hashable, int] = {}
        """Channel access by cohort, cached for the most recent guild."""
        self._exists: dict[int, bool] = {}
        self._exists_at = 0.0

    def readable_channels(self, aggregate: Aggregate, user_id: int) -> int:
        """Return a bitmask of the guild channels whose messages a member can read."""
        snapshot, visibility = aggregate.snapshot, aggregate.visibility
        if snapshot is None or snapshot.guild is None or visibility is None:
            return 0
        member = snapshot.members.get(user_id)
        if member is None or member.is_guest:
            return 0
        if self._views is not visibility:
            self._views, self._access = visibility, {}
        key = cohort_key(visibility, snapshot.guild, member)
        access = self._access.get(key)
        if access is None:
            visible = visible_channels(visibility, member.roles, user_id)
            access = message_access(visibility, member.roles, user_id, visible)
            self._access[key] = access
        return access

    def can_read(self, aggregate: Aggregate, user_id: int, channel_id: int) -> bool:
        """Return whether a user can read messages in a channel of this aggregate."""
        if aggregate.snapshot is None or user_id not in aggregate.snapshot.members:
            return False
        if aggregate.snapshot.guild is None:
            return channel_id in aggregate.snapshot.channels
        if channel_id not in aggregate.snapshot.channels:
            return can_read_channel(aggregate.snapshot, user_id, channel_id)
        visibility = aggregate.visibility
        assert visibility is not None
        return bool(self.readable_channels(aggregate, user_id) & visibility.bit(channel_id))

    async def build_post(self, snapshot: Snapshot, message: Message) -> NotifiablePost | None:
        """Convert a message to a `NotifiablePost`, or return None if its channel is gone."""
        channel = snapshot.channel(message.channel_id)
        if channel is None:
            return None
        channel_ids = [channel.id]
        while channel is not None and channel.parent_id and len(channel_ids) < 3:
            channel_ids.append(channel.parent_id)
            channel = snapshot.channels.get(channel.parent_id)
        guild = snapshot.guild
        keywords = await self._runtime.mentions.keywords.load(self._runtime.metadata)
        text = keyword_text(message) if keywords else ""
        return NotifiablePost(
            id=message.id,
            channel_id=message.channel_id,
            guild_id=0 if guild is None else guild.id,
            author_id=message.author_id,
            # IDs can be ahead of a clock that was set back.
            at_ms=min(message.sent_at_ms, self._runtime.wall_ms()),
            channel_ancestry=tuple(channel_ids),
            default_level=0 if guild is None else guild.default_message_notifications,
            users=frozenset(message.mentions),
            roles=frozenset(message.mention_roles),
            everyone=message.mention_everyone,
            replied_to=await self._replied_to(message),
            text=text,
            keyword_users=frozenset(id for id in keywords.match(text) if id in snapshot.members),
            silent=bool(message.flags & MessageFlag.SUPPRESS_NOTIFICATIONS),
        )

    async def _replied_to(self, message: Message) -> int:
        reference = message.reference
        if message.type != MessageType.REPLY or reference is None or not message.mentions:
            return 0
        other = await try_fetch_message(self._runtime, reference.channel_id, reference.message_id)
        return 0 if other is None else other.author_id

    async def preload(self, aggregate_id: int, posts: Iterable[NotifiablePost]) -> None:
        """Load an aggregate's messages among these for `evaluate` and `message_exists`."""
        keys = [(post.channel_id, post.id) for post in posts if post.aggregate_id == aggregate_id]
        await self._runtime.log.preload(aggregate_id, keys)

    def evaluate(
        self, aggregate: Aggregate, user_id: int, post: NotifiablePost, read_id: int
    ) -> NotificationVerdict:
        """Reevaluate a preloaded message. `read_id` is the user's last read message."""
        snapshot = aggregate.snapshot
        member = None if snapshot is None else snapshot.members.get(user_id)
        has_access = self.can_read(aggregate, user_id, post.channel_id)
        if has_access and not post.call and not self.message_exists(post):
            return NotificationVerdict("never", "deleted")
        recipient = self.recipients.get_recipient(
            user_id,
            post.guild_id,
            () if member is None else member.roles,
            may_read=has_access,
            read_id=read_id,
        )
        recipient.follows = snapshot is None or follows_thread(snapshot, user_id, post)
        return decide(post, recipient, self._runtime.wall_ms())

    def message_exists(self, post: NotifiablePost) -> bool:
        """Return whether a message still exists. The result is cached briefly."""
        now = self._runtime.clock.now()
        if now - self._exists_at > EXISTS_CACHE_TTL_S:
            self._exists, self._exists_at = {}, now
        cached = self._exists.get(post.id)
        if cached is None:
            cached = self._runtime.log.get(post.channel_id, post.id) is not None
            self._exists[post.id] = cached
        return cached

    def mark_deleted(self, post: NotifiablePost) -> None:
        """Record that a message was deleted."""
        self._exists[post.id] = False

    async def load_read_positions(
        self, user_ids: Iterable[int], channel_id: int, message_id: int
    ) -> dict[int, int]:
        """Return the read positions of the users who have read at least up to `message_id`."""
        unsaved = self._runtime.read_states.unwritten(channel_id)
        read = await self._runtime.metadata.get_read_positions(user_ids, channel_id, message_id)
        for user_id, last in unsaved.items():
            read[user_id] = max(last, read.get(user_id, 0))
        return read
