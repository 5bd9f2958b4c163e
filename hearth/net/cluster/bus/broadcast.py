"""Applies the broadcast topic, which keeps the caches of every leader and worker valid."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable
from functools import partial

from hearth.core.cluster.partitions import PARTITIONS, partition_of
from hearth.core.commits import Commit, decode_commit
from hearth.core.ports.broker import Position, Topic
from hearth.net.cluster.bus.records import Entry, Invalidated, Progress, TakenOver, epoch_of
from hearth.net.workers.resync import batches
from hearth.net.workers.stale_state import retry_until_available
from hearth.runtime.caches.users import BATCH_SIZE
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

USER_BATCH_INTERVAL_S = 1.0
"""Paces the reload of users who are unlikely to have changed. All processes do it at once."""


class BroadcastListener:
    """Passes invalidations to `deliver`, except those of the local `producer`."""

    def __init__(
        self, runtime: Runtime, deliver: Callable[[Commit], None], producer: int | None = None
    ) -> None:
        self._runtime, self._deliver, self._producer = runtime, deliver, producer
        self.epochs: dict[int, int] = {}
        """The epoch in which each partition was last taken from a failed leader."""
        self.on_takeover: Callable[[TakenOver], None] = lambda record: None
        self.on_progress: Callable[[Progress], None] = lambda record: None
        self.loss_hooks: list[Callable[[], None]] = []
        self.reload_hooks: list[Callable[[], Awaitable[None]]] = []
        """Reload from SQL what a missed invalidation may have changed."""
        self._is_reload_due = False
        self._reloading: asyncio.Task[None] | None = None
        self._suspects: set[int] = set()
        """The partitions whose users are reloaded first."""
        self._reloading_users: asyncio.Task[None] | None = None

    @property
    def is_reloading(self) -> bool:
        """Whether SQL has yet to tell what a missed invalidation has changed."""
        return self._reloading is not None and not self._reloading.done()

    def on_entry(self, topic: Topic, position: Position, entry: Entry) -> None:
        for record in entry.records:
            if isinstance(record, Invalidated) and record.producer != self._producer:
                commit = decode_commit(record.commit)
                self._deliver(commit)
                # This topic has no fence, so a replaced leader's last batch may undo newer changes.
                is_late = 0 < epoch_of(record.sequence) < self.epochs.get(record.partition, 0)
                if is_late or commit.unknown_types:
                    self.refresh_soon()
            elif isinstance(record, TakenOver):
                self.epochs |= record.epochs
                self.refresh_soon(record.epochs)
                self.on_takeover(record)
            elif isinstance(record, Progress):
                self.on_progress(record)

    def on_loss(self, topic: Topic) -> None:
        logger.warning("broker lost events; resetting caches and sessions")
        self.refresh_soon()
        for hook in self.loss_hooks:
            hook()

    def refresh_soon(self, partitions: Iterable[int] = range(PARTITIONS)) -> None:
        """Clear the caches that grant access now, and reload the others in the background.

        The leaders of `partitions` are those whose broadcasts may be missing.
        """
        self._runtime.clear_caches()
        self._suspects.update(partitions)
        self._is_reload_due = True
        if self._reloading is None or self._reloading.done():
            self._reloading = self._runtime.tasks.start(self._reload(), name="bus-reload")

    async def _reload(self) -> None:
        while self._is_reload_due:
            self._is_reload_due = False
            for reload in self.reload_hooks:
                await retry_until_available(reload)
        # A separate task, so that the next check of tokens doesn't wait for a million users.
        if self._reloading_users is not None:
            self._reloading_users.cancel()
        self._reloading_users = self._runtime.tasks.start(self._reload_users(), name="bus-users")

    async def _reload_users(self) -> None:
        """Reload the suspect partitions' users now. Other leaders change a user only rarely."""
        users, suspects = self._runtime.users, {*self._suspects}
        urgent, others = list[int](), list[int]()
        for batch in batches([*users.loaded], BATCH_SIZE):
            for user_id in batch:
                (urgent if partition_of(user_id) in suspects else others).append(user_id)
            await asyncio.sleep(0)
        for batch in batches(urgent, BATCH_SIZE):
            await retry_until_available(partial(users.refresh, batch))
        if self._reloading is None or self._reloading.done():
            self._suspects.clear()
        for number, batch in enumerate(batches(others, BATCH_SIZE)):
            await asyncio.sleep(USER_BATCH_INTERVAL_S if number else 0)
            await retry_until_available(partial(users.refresh, users.loaded.keys() & batch))
