"""Tracks the messages that an open page has yet to announce, in case its user leaves first."""

from collections.abc import Iterator
from heapq import heappop, heappush

from hearth.core.notifications.rules import NotifiablePost


# On a crash: only state in memory is lost.
class PageDelays:
    """Each user's newest message per channel, until their page announces the channel."""

    def __init__(self) -> None:
        self._waiting: dict[tuple[int, int], tuple[int, NotifiablePost]] = {}
        """The deadline and message, by user and channel."""
        self._deadlines: list[tuple[int, tuple[int, int]]] = []

    def add(self, user_id: int, post: NotifiablePost, due_ms: int) -> None:
        """Track a message. Like a page, this lets the first of a channel set the deadline."""
        key = user_id, post.channel_id
        if key in self._waiting:
            due_ms, _ = self._waiting[key]
        else:
            heappush(self._deadlines, (due_ms, key))
        self._waiting[key] = due_ms, post

    def discard(self, user_id: int, channel_id: int) -> None:
        """Forget a user's message in a channel."""
        self._waiting.pop((user_id, channel_id), None)

    def pop_due(self, now_ms: int) -> Iterator[tuple[int, NotifiablePost]]:
        """Remove and yield each user and message whose delay is over."""
        while self._deadlines and self._deadlines[0][0] <= now_ms:
            _, key = heappop(self._deadlines)
            due_ms, post = self._waiting.get(key, (0, None))
            if post is not None and due_ms <= now_ms:
                del self._waiting[key]
                yield key[0], post
