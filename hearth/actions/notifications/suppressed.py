"""Keeps the notifications of active users, in case their clients turn out to be unresponsive."""

import asyncio
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress

from msgspec import Struct

from hearth.actions.notifications.push.outbox import PushJob
from hearth.core.errors import ApiError
from hearth.core.notifications.rules import CONFIRMATION_TIMEOUT_S, NotifiablePost
from hearth.runtime.runtime import Runtime

SUPPRESSED_TTL_S = 180.0
"""Longer than it takes to notice the loss of a client that doesn't confirm."""

SETTLE_DELAY_S = 2 * CONFIRMATION_TIMEOUT_S
"""A notification counts as confirmed if no silence is reported for this long."""


class Suppressed(Struct, eq=False):
    """A message, call or reminder that wasn't pushed because the user was active."""

    user_id: int
    at: float
    subject: NotifiablePost | PushJob
    is_waiting: bool
    """Whether the user's clients were asked to confirm it, and still have time."""

    @property
    def aggregate_id(self) -> int:
        """The guild, DM or user whose leader is responsible for it."""
        if isinstance(self.subject, PushJob):
            return self.subject.aggregate_id or self.subject.notification.guild_id
        return self.subject.aggregate_id

    @property
    def is_stored(self) -> bool:
        """Whether the next leader can find it. Calls and event reminders exist only here."""
        if isinstance(self.subject, PushJob):
            return self.subject.aggregate_id is not None
        return not self.subject.call


# On a crash: only state in memory is lost.
class SuppressedNotifications:
    """One leader's suppressed notifications."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._by_user: dict[int, list[Suppressed]] = {}
        self._waiting: deque[Suppressed] = deque()
        self._warm_up: asyncio.Task[None] | None = None

    def add(self, user_id: int, subject: NotifiablePost | PushJob, *, ask: bool) -> None:
        """Keep a notification. With `ask`, have the user's clients confirm it now."""
        entry = Suppressed(user_id, self._runtime.clock.now(), subject, is_waiting=ask)
        self._by_user.setdefault(user_id, []).append(entry)
        if ask:
            self._waiting.append(entry)
            self._runtime.presence.request_confirmation(user_id)
            self._prepare_sender(user_id)

    def _prepare_sender(self, user_id: int) -> None:
        """Use the first wait for a user with a device to start the push process, which is slow."""
        runtime = self._runtime
        start = runtime.notifications.start_sender
        if start is None or (self._warm_up is not None and not self._warm_up.done()):
            return

        async def warm_up() -> None:
            with suppress(ApiError):  # The first push starts it anyway.
                if await runtime.metadata.list_devices(user_id):
                    runtime.notifications.start_sender = None
                    start()

        self._warm_up = runtime.tasks.start(warm_up(), name="push-warm-up")

    def take(self, user_id: int, matches: Callable[[Suppressed], bool]) -> list[Suppressed]:
        """Remove and return a user's matching notifications, oldest first."""
        taken: list[Suppressed] = []
        for entry in self._by_user.pop(user_id, ()):
            if matches(entry):
                entry.is_waiting = False
                taken.append(entry)
            else:
                self._by_user.setdefault(user_id, []).append(entry)
        return taken

    def take_waiting(self, matches: Callable[[Suppressed], bool]) -> Iterator[Suppressed]:
        """Remove and yield all matching notifications that await a confirmation."""
        for user_id in {entry.user_id for entry in self._waiting}:
            yield from self.take(user_id, lambda entry: entry.is_waiting and matches(entry))

    def forget(self, user_id: int) -> None:
        """Never revive a user's notifications. Those that are waiting still settle."""
        self._by_user.pop(user_id, None)

    def discard_call(self, user_id: int, channel_id: int) -> None:
        """Forget a user's notification of a call."""

        def is_call(entry: Suppressed) -> bool:
            post = entry.subject
            return isinstance(post, NotifiablePost) and post.call and post.channel_id == channel_id

        self.take(user_id, is_call)

    def settle(self) -> Iterator[Suppressed]:
        """Yield the notifications whose wait is over. A late report can still revive them."""
        cutoff = self._runtime.clock.now() - SETTLE_DELAY_S
        while self._waiting and self._waiting[0].at <= cutoff:
            entry = self._waiting.popleft()
            if entry.is_waiting:
                entry.is_waiting = False
                yield entry

    def prune(self) -> None:
        """Discard expired notifications."""
        cutoff = self._runtime.clock.now() - SUPPRESSED_TTL_S
        for user_id, entries in list(self._by_user.items()):
            self._by_user[user_id] = [entry for entry in entries if entry.at >= cutoff]
            if not self._by_user[user_id]:
                del self._by_user[user_id]
