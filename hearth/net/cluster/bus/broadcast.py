"""Applies the broadcast topic, which keeps the caches of every leader and worker valid."""

import logging
from collections.abc import Callable

from hearth.core.commits import Commit, broadcast_part, decode_commit
from hearth.core.ports.broker import Position, Topic
from hearth.core.users.models import Application, Token, User
from hearth.core.users.relationships import Relationship
from hearth.net.cluster.bus.records import Entry, Invalidated, Progress, TakenOver, epoch_of
from hearth.net.workers.cache_reload import CacheReloader
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)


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


class BroadcastListener(CacheReloader):
    """Passes invalidations to `deliver`, except those of the local `producer`."""

    def __init__(
        self, runtime: Runtime, deliver: Callable[[Commit], None], producer: int | None = None
    ) -> None:
        super().__init__(runtime)
        self._deliver, self._producer = deliver, producer
        self.epochs: dict[int, int] = {}
        """The epoch in which each partition was last taken from a failed leader."""
        self.unannounced_at: Position | None = None
        """The last takeover from a leader that may have revoked tokens without a broadcast."""
        self.on_takeover: Callable[[TakenOver], None] = lambda record: None
        self.on_progress: Callable[[Progress], None] = lambda record: None
        self.loss_hooks: list[Callable[[], None]] = []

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
                if record.user_ids is None or record.user_ids:
                    self.unannounced_at = position
                self.refresh_soon(record.user_ids)
                self.on_takeover(record)
            elif isinstance(record, Progress):
                self.on_progress(record)

    def on_loss(self, topic: Topic) -> None:
        logger.warning("broker lost events; resetting caches and sessions")
        self.refresh_soon()
        for hook in self.loss_hooks:
            hook()
