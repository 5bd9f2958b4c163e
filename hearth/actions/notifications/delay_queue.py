"""Keeps the people who will be notified of a channel's messages, until the moment has come."""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable
from heapq import heappop, heappush
from itertools import count

from msgspec import Struct, field

from hearth.core.notifications.rules import NotifiablePost

MAX_MENTION_POSTS = 50
"""Maximum messages with mentions that a channel keeps for people who wait."""

MAX_OVERFLOW_IDS = 2000
"""Maximum older messages of a channel whose IDs are kept for people who wait."""


class DelayedBatch(Struct, eq=False):
    """People who will be notified of a channel at the same time.

    `journal_row` is the journal row of their first message, or 0 if a crash may forget them.
    `attempts` counts failed attempts to notify them.
    """

    channel_id: int
    due_ms: int
    journal_row: int
    user_ids: set[int]
    is_due: bool = False
    attempts: int = 0


class DueMessages(Struct, eq=False):
    """The messages that one person has waited for: the last ones, and how many came before them.

    `earlier_id` is the first message before them that the person has not read, or 0. `first` is
    the number of the first message within its channel.
    """

    posts: list[NotifiablePost]
    earlier: int
    earlier_id: int
    first: int

    @property
    def is_plain(self) -> bool:
        """Whether these are messages of a guild that mention nobody."""
        return bool(self.posts) and all(
            post.guild_id and not post.has_mentions for post in self.posts
        )


class ChannelQueue(Struct, eq=False):
    """One channel: its last messages with their numbers, and who waits since which number.

    `overflow` has the numbers and IDs of messages that only count.
    """

    posts: dict[int, tuple[int, NotifiablePost]]
    since: dict[int, int]
    batches: list[DelayedBatch]
    number: int = 0
    overflow: tuple[list[int], list[int]] = field(default_factory=lambda: ([], []))

    def move_to_overflow(self, message_id: int) -> None:
        """Let a message only count."""
        number, _ = self.posts.pop(message_id)
        for column, value in zip(self.overflow, (number, message_id), strict=True):
            column.append(value)
            if len(column) > MAX_OVERFLOW_IDS:
                del column[: MAX_OVERFLOW_IDS // 2]


class DelayQueue:
    """All waits, by their time and by channel. A person waits once for each channel."""

    def __init__(self) -> None:
        self._by_time: list[tuple[int, int, DelayedBatch]] = []
        self._channels: dict[int, ChannelQueue] = {}
        self._counter = count()
        self.on_change: Callable[[], None] = lambda: None
        """Called when another moment may be the next."""
        self.on_user_removed: Callable[[int, int], None] = lambda channel_id, user_id: None
        """Called with a channel and a person who waits for it no longer."""

    @property
    def next_due_ms(self) -> int | None:
        """The time of the next wait, or None."""
        return self._by_time[0][0] if self._by_time else None

    def oldest_journal_row(self) -> int | None:
        """Return the journal row of the oldest message that a crash would lose."""
        batches = (batch for queue in self._channels.values() for batch in queue.batches)
        return min(
            (batch.journal_row for batch in batches if batch.journal_row and batch.user_ids),
            default=None,
        )

    def waiting_users(self, channel_id: int) -> Iterable[int]:
        """Return the people who wait for a channel. They need not be added for each message."""
        queue = self._channels.get(channel_id)
        return () if queue is None else queue.since.keys()

    def add(self, post: NotifiablePost, keep: int) -> int:
        """Add a message for everybody who waits for its channel, and return its number.

        Only the last `keep` messages are looked at again, and those with mentions.
        Call `discard_if_idle` when everybody who should wait for it does.
        """
        queue = self._channels.get(post.channel_id)
        if queue is None:
            queue = self._channels[post.channel_id] = ChannelQueue({}, {}, [])
        if post.id in queue.posts:
            return queue.posts[post.id][0]
        queue.number += 1
        queue.posts[post.id] = queue.number, post
        if len(queue.posts) > keep:
            # Mentions must not get lost among many other messages.
            old = list(queue.posts.values())[:-keep]
            plain = [each.id for _, each in old if not each.has_mentions]
            for id in plain or [each.id for _, each in old[:-MAX_MENTION_POSTS]]:
                queue.move_to_overflow(id)
        return queue.number

    def schedule(
        self, post: NotifiablePost, number: int, journal_row: int, due_ms: int, user_ids: set[int]
    ) -> None:
        """Let people wait for the message with this number, and for all later ones."""
        if post.channel_id not in self._channels:
            number = self.add(post, MAX_MENTION_POSTS)
        queue = self._channels[post.channel_id]
        for user_id in user_ids:
            queue.since[user_id] = min(number, queue.since.get(user_id, number))
        self._put(queue, post.channel_id, journal_row, due_ms, user_ids)

    def defer(
        self, channel_id: int, user_id: int, due: DueMessages, journal_row: int, due_ms: int
    ) -> None:
        """Let one person wait again for the messages that `collect` returned."""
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
        for each in queue.batches:
            if each.due_ms == due_ms and not each.is_due:
                each.user_ids |= user_ids
                each.attempts = max(each.attempts, attempts)
                each.journal_row = (
                    min(each.journal_row, journal_row)
                    if each.journal_row and journal_row
                    else each.journal_row or journal_row
                )
                return
        batch = DelayedBatch(channel_id, due_ms, journal_row, user_ids, attempts=attempts)
        queue.batches.append(batch)
        heappush(self._by_time, (due_ms, next(self._counter), batch))
        self.on_change()

    def pop_due(self, now_ms: int) -> DelayedBatch | None:
        """Return the first wait whose time has come. Call `close` when it is done."""
        if not self._by_time or self._by_time[0][0] > now_ms:
            return None
        batch = heappop(self._by_time)[2]
        batch.is_due = True
        return batch

    def get_posts(self, channel_id: int) -> list[NotifiablePost]:
        """Return the last messages of a channel."""
        return [post for _, post in self._channels[channel_id].posts.values()]

    def collect(self, channel_id: int, user_id: int, read_id: int) -> DueMessages | None:
        """End the wait of a person; return the messages, or None for a person who does not wait.

        `read_id` is the last message that the person has read in the channel.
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
        """Return those people of a wait who were not collected."""
        return batch.user_ids & self._channels[batch.channel_id].since.keys()

    def schedule_retry(self, batch: DelayedBatch, user_ids: set[int], due_ms: int) -> None:
        """Let people of a wait wait for another attempt."""
        queue = self._channels[batch.channel_id]
        self._put(queue, batch.channel_id, batch.journal_row, due_ms, user_ids, batch.attempts + 1)

    def drop(self, batch: DelayedBatch, user_ids: set[int]) -> None:
        """End the wait of people who cannot be notified, unless they have another one."""
        batches = self._channels[batch.channel_id].batches
        others = {user_id for each in batches if each is not batch for user_id in each.user_ids}
        for user_id in user_ids - others:
            self.collect(batch.channel_id, user_id, 0)

    def close(self, batch: DelayedBatch) -> None:
        """Forget a wait that is done."""
        self._channels[batch.channel_id].batches.remove(batch)
        self.discard_if_idle(batch.channel_id)

    def discard_if_idle(self, channel_id: int) -> None:
        """Forget the messages of a channel if nobody waits for it."""
        queue = self._channels.get(channel_id)
        if queue is not None and not queue.batches:
            del self._channels[channel_id]
