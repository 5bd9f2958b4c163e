"""Applies the broadcast topic, which keeps the caches of every leader and worker valid."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Set
from functools import partial

from hearth.core.commits import Commit, broadcast_part, decode_commit
from hearth.core.ports.broker import Position, Topic
from hearth.core.users.models import Application, Token, User
from hearth.core.users.relationships import Relationship
from hearth.net.cluster.bus.records import Entry, Invalidated, Progress, TakenOver, epoch_of
from hearth.net.workers.resync import batches
from hearth.net.workers.stale_state import retry_until_available
from hearth.runtime.caches.users import BATCH_SIZE
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

USER_BATCH_INTERVAL_S = 0.1
"""Paces a reload of all users, because all processes do it at once."""


def changed_user_ids(commit: Commit) -> set[int]:
    """Return the users whose cached profile, tokens or friends depend on a commit's broadcast."""
    part, user_ids = broadcast_part(commit), set[int]()
    for entity in () if part is None else (*part.save, *part.delete):
        if isinstance(entity, User):
            user_ids.add(entity.id)
        elif isinstance(entity, Token):
            user_ids.add(entity.user_id)
        elif isinstance(entity, Application):
            user_ids.add(entity.bot_id)
        elif isinstance(entity, Relationship):
            user_ids.update((entity.user_id, entity.other_id))
    return user_ids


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
        self.reload_tokens: Callable[[Set[int] | None], Awaitable[None]] = (
            runtime.tokens.reload_revoked
        )
        self._is_reload_due = False
        self._reloading: asyncio.Task[None] | None = None
        self._suspects: set[int] | None = set()
        """The users to reload, or None for all."""
        self._reloading_users: asyncio.Task[None] | None = None

    @property
    def is_reloading(self) -> bool:
        """Whether SQL has yet to tell what a missed invalidation has changed."""
        return self._reloading is not None and not self._reloading.done()

    def on_entry(self, topic: Topic, position: Position, entry: Entry) -> None:
        for record in entry.records:
            if isinstance(record, Invalidated) and record.producer != self._producer:
                commit = decode_commit(record.commit)
                absorb = self._runtime.users.absorb_change
                commit.save = [e for e in commit.save if not (type(e) is User and absorb(e))]
                if commit.save or commit.delete or commit.unknown_types:
                    self._deliver(commit)
                # This topic has no fence, so a replaced leader's last batch may undo newer changes.
                is_late = 0 < epoch_of(record.sequence) < self.epochs.get(record.partition, 0)
                if is_late or commit.unknown_types:
                    self.refresh_soon()
            elif isinstance(record, TakenOver):
                self.epochs |= record.epochs
                self.refresh_soon(record.user_ids)
                self.on_takeover(record)
            elif isinstance(record, Progress):
                self.on_progress(record)

    def on_loss(self, topic: Topic) -> None:
        logger.warning("broker lost events; resetting caches and sessions")
        self.refresh_soon()
        for hook in self.loss_hooks:
            hook()

    def refresh_soon(self, user_ids: Set[int] | None = None) -> None:
        """Clear the caches that grant access now, and reload the others in the background.

        With `user_ids`, the profiles and tokens of other users are known to be current.
        """
        self._runtime.clear_caches(user_ids)
        suspects = self._suspects
        self._suspects = None if user_ids is None or suspects is None else suspects.union(user_ids)
        self._is_reload_due = True
        if self._reloading is None or self._reloading.done():
            self._reloading = self._runtime.tasks.start(self._reload(), name="bus-reload")

    async def _reload(self) -> None:
        while self._is_reload_due:
            self._is_reload_due = False
            suspects, self._suspects = self._suspects, set[int]()
            for reload in partial(self.reload_tokens, suspects), *self.reload_hooks:
                await retry_until_available(reload)
            # A separate task, so that the next check of tokens doesn't wait for a million users.
            task = self._runtime.tasks.start(self._reload_users(suspects), name="bus-users")
            if suspects is None:
                if self._reloading_users is not None:
                    self._reloading_users.cancel()
                self._reloading_users = task

    async def _reload_users(self, user_ids: Set[int] | None) -> None:
        users = self._runtime.users
        due = [*(users.known_ids() if user_ids is None else user_ids)]
        for number, batch in enumerate(batches(due, BATCH_SIZE)):
            await asyncio.sleep(USER_BATCH_INTERVAL_S if number else 0)
            await retry_until_available(partial(users.refresh, batch))
