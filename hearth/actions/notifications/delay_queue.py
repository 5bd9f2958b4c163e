"""Queues the recipients of each channel's messages until their notification is due."""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator, Set
from heapq import heappop, heappush
from itertools import count

from msgspec import Struct, field

from hearth.core.cluster.partitions import partition_of
from hearth.core.notifications.rules import READ_GRACE_MS, NotifiablePost

MAX_MENTION_POSTS = 50
"""Maximum number of older messages with mentions that a channel queue keeps in full."""

MAX_OVERFLOW_IDS = 2000
"""Maximum number of older message IDs that a channel queue keeps."""


class DelayedBatch(Struct, eq=False):
    """Users who are due to be notified about a channel at the same time.

    `journal_row` is the row of their first message, or 0 if it need not be replayed after a crash.
    `attempts` counts failures.
    """

    channel_id: int
    due_ms: int
    journal_row: int
    user_ids: set[int]
    is_due: bool = False
    attempts: int = 0


class DueMessages(Struct, eq=False):
    """One user's pending messages: the most recent ones, and a count of earlier ones.

    `earlier_id` is the first unread earlier message, or 0. `first` is the sequence number of the
    first pending message in its channel.
    """

    posts: list[NotifiablePost]
    earlier: int
    earlier_id: int
    first: int

    @property
    def is_plain(self) -> bool:
        """Whether these are all guild messages without mentions."""
        return bool(self.posts) and all(
            post.guild_id and not post.has_mentions for post in self.posts
        )


class ChannelQueue(Struct, eq=False):
    """A channel's recent messages with sequence numbers, and where each waiting user starts.

    `overflow` holds the numbers and IDs of older messages, which are only counted.
    """

    aggregate_id: int
    posts: dict[int, tuple[int, NotifiablePost]]
    since: dict[int, int]
    batches: list[DelayedBatch]
    number: int = 0
    overflow: tuple[list[int], list[int]] = field(default_factory=lambda: ([], []))

    def move_to_overflow(self, message_id: int) -> None:
        """Drop a message's content, keeping only what is needed to count it."""
        number, _ = self.posts.pop(message_id)
        for column, value in zip(self.overflow, (number, message_id), strict=True):
            column.append(value)
            if len(column) > MAX_OVERFLOW_IDS:
                del column[: MAX_OVERFLOW_IDS // 2]


class DelayQueue:
    """Delayed batches, indexed by due time and channel. A user is queued once per channel."""

    def __init__(self) -> None:
        self._by_time: list[tuple[int, int, DelayedBatch]] = []
        self._channels: dict[int, ChannelQueue] = {}
        self._counter = count()
        self.on_change: Callable[[], None] = lambda: None
        """Called when the next due time may have changed."""
        self.on_user_removed: Callable[[int, int], None] = lambda channel_id, user_id: None
        """Called with a channel ID and user ID when the user leaves that channel's queue."""

    @property
    def next_due_ms(self) -> int | None:
        """The due time of the next batch, or None."""
        return self._by_time[0][0] if self._by_time else None

    def unsent_rows(self) -> Iterator[tuple[int, int]]:
        """Yield the aggregate ID and journal row of each message that a crash would lose."""
        for queue in self._channels.values():
            for batch in queue.batches:
                if batch.journal_row and batch.user_ids:
                    yield queue.aggregate_id, batch.journal_row

    def release(self, partitions: Set[int]) -> None:
        """Dequeue everyone in these partitions. The empty batches go away once they are due."""
        for queue in self._channels.values():
            if partition_of(queue.aggregate_id) in partitions:
                queue.since.clear()
                for batch in queue.batches:
                    batch.user_ids.clear()

    def waiting_users(self, channel_id: int) -> Iterable[int]:
        """Return the users queued for a channel. New messages reach them automatically."""
        queue = self._channels.get(channel_id)
        return () if queue is None else queue.since.keys()

    def add(self, post: NotifiablePost, keep: int) -> int:
        """Add a message for all users queued for its channel, and return its sequence number.

        Only the last `keep` messages and those with mentions are reevaluated. Call
        `discard_if_idle` after scheduling all recipients.
        """
        queue = self._channels.get(post.channel_id)
        if queue is None:
            queue = self._channels[post.channel_id] = ChannelQueue(post.aggregate_id, {}, {}, [])
        if post.id in queue.posts:
            return queue.posts[post.id][0]
        queue.number += 1
        queue.posts[post.id] = queue.number, post
        if len(queue.posts) > keep:
            # Mentions and new keyword matches must not get lost among many other messages.
            old = list(queue.posts.values())[:-keep]
            recent_ms = post.at_ms - 2 * READ_GRACE_MS
            plain = [
                other.id
                for _, other in old
                if not other.has_mentions and not (other.keyword_users and other.at_ms > recent_ms)
            ]
            for id in plain or [batch.id for _, batch in old[:-MAX_MENTION_POSTS]]:
                queue.move_to_overflow(id)
        return queue.number

    def schedule(
        self, post: NotifiablePost, number: int, journal_row: int, due_ms: int, user_ids: set[int]
    ) -> None:
        """Queue users for the message with this sequence number and all later ones."""
        if post.channel_id not in self._channels:
            number = self.add(post, MAX_MENTION_POSTS)
        queue = self._channels[post.channel_id]
        for user_id in user_ids:
            queue.since[user_id] = min(number, queue.since.get(user_id, number))
        self._put(queue, post.channel_id, journal_row, due_ms, user_ids)

    def defer(
        self, channel_id: int, user_id: int, due: DueMessages, journal_row: int, due_ms: int
    ) -> None:
        """Requeue a user for the messages that `collect` returned."""
        queue = self._channels[channel_id]
        queue.since[user_id] = min(due.first, queue.since.get(user_id, due.first))
        self._put(queue, channel_id, journal_row, due_ms, {user_id})

    def _put(
        self,
        queue: ChannelQueue,
        channel_id: int,
        journal_row: int,
        due_ms: int,
        user_ids: set[int],
        attempts: int = 0,
    ) -> None:
        for other in queue.batches:
            if other.due_ms == due_ms and not other.is_due:
                other.user_ids |= user_ids
                other.attempts = max(other.attempts, attempts)
                other.journal_row = (
                    min(other.journal_row, journal_row)
                    if other.journal_row and journal_row
                    else other.journal_row or journal_row
                )
                return
        batch = DelayedBatch(channel_id, due_ms, journal_row, user_ids, attempts=attempts)
        queue.batches.append(batch)
        heappush(self._by_time, (due_ms, next(self._counter), batch))
        self.on_change()

    def pop_due(self, now_ms: int) -> DelayedBatch | None:
        """Return the next due batch. Call `close` when it has been processed."""
        if not self._by_time or self._by_time[0][0] > now_ms:
            return None
        batch = heappop(self._by_time)[2]
        batch.is_due = True
        return batch

    def get_posts(self, channel_id: int) -> list[NotifiablePost]:
        """Return the last messages of a channel."""
        return [post for _, post in self._channels[channel_id].posts.values()]

    def collect(self, channel_id: int, user_id: int, read_id: int) -> DueMessages | None:
        """Dequeue a user and return their messages, or None if they are not queued.

        `read_id` is the user's last read message in the channel.
        """
        queue = self._channels[channel_id]
        first = queue.since.pop(user_id, None)
        if first is None:
            return None
        self.on_user_removed(channel_id, user_id)
        posts = [post for number, post in queue.posts.values() if number >= first]
        posts.sort(key=lambda post: post.id)
        numbers, ids = queue.overflow
        read = bisect_right(ids, read_id)
        start = max(bisect_left(numbers, first), read)
        earlier = len(ids) - start if read else queue.number - first + 1 - len(posts)
        return DueMessages(posts, max(earlier, 0), ids[start] if start < len(ids) else 0, first)

    def remaining_users(self, batch: DelayedBatch) -> set[int]:
        """Return the users in a batch who have not been collected."""
        return batch.user_ids & self._channels[batch.channel_id].since.keys()

    def schedule_retry(self, batch: DelayedBatch, user_ids: set[int], due_ms: int) -> None:
        """Requeue users from a batch for another attempt."""
        queue = self._channels[batch.channel_id]
        self._put(queue, batch.channel_id, batch.journal_row, due_ms, user_ids, batch.attempts + 1)

    def drop(self, batch: DelayedBatch, user_ids: set[int]) -> None:
        """Dequeue users who cannot be notified, unless they are in another batch."""
        batches = self._channels[batch.channel_id].batches
        others = {user_id for other in batches if other is not batch for user_id in other.user_ids}
        for user_id in user_ids - others:
            self.collect(batch.channel_id, user_id, 0)

    def close(self, batch: DelayedBatch) -> None:
        """Remove a processed batch."""
        self._channels[batch.channel_id].batches.remove(batch)
        self.discard_if_idle(batch.channel_id)

    def discard_if_idle(self, channel_id: int) -> None:
        """Discard a channel's queue if it has no batches."""
        queue = self._channels.get(channel_id)
        if queue is not None and not queue.batches:
            del self._channels[channel_id]
