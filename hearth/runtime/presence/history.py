"""Remembers who has changed lately, for sessions that arrive from other processes."""

from array import array
from itertools import chain
from math import ceil

from hearth.core.cluster.presence.records import HISTORY_S, TopicContent, topic_partition
from hearth.core.ports.clock import Clock

LAG_S = 3.0
"""How much later a session's previous worker may have learned of a change."""


class ChangeHistory:
    """The changes of the last `HISTORY_S` in a worker's guilds. All times are Unix times."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self.skew_s = 0
        """How far the clocks of the nodes are apart."""
        self._changes: dict[int, array[int]] = {}
        """By view topic: user IDs, each followed by a time in ms. Dicts are five times larger."""
        self._complete_since: dict[int, float] = {}
        """By partition."""

    def record(self, topic: int, user_id: int) -> None:
        """Record that a member has just changed."""
        self._add(topic, user_id, self._clock.wall())

    def load(self, content: TopicContent) -> None:
        """Add what a topic's home knows."""
        wall = self._clock.wall()
        for user_id, changed_ms in content.changed_ms.items():
            if (changed_at := changed_ms / 1000) > wall - HISTORY_S:
                self._add(content.topic, user_id, min(changed_at, wall))
        if content.history_s < HISTORY_S:
            self._complete_since[topic_partition(content.topic)] = wall - content.history_s

    def is_complete(self, topic: int, since_wall: float) -> bool:
        """Return whether every change in a topic since a time has left a trace."""
        age_s = self._clock.wall() - since_wall
        is_recent = self.skew_s < LAG_S and -LAG_S < age_s < HISTORY_S - LAG_S
        return is_recent and since_wall >= self._complete_since.get(topic_partition(topic), 0.0)

    def changed(self, topic: int, since_wall: float) -> list[int]:
        """Return the members of a view who have changed since a time."""
        return [*self._latest_since(topic, since_wall - LAG_S)]

    def prune(self) -> None:
        """Drop old changes."""
        oldest = self._clock.wall() - HISTORY_S
        self._changes = {
            topic: array("q", chain.from_iterable(recent.items()))
            for topic in self._changes
            if (recent := self._latest_since(topic, oldest))
        }

    def _add(self, topic: int, user_id: int, wall: float) -> None:
        self._changes.setdefault(topic, array("q")).extend((user_id, ceil(wall * 1000)))

    def _latest_since(self, topic: int, wall: float) -> dict[int, int]:
        """Return the last change in ms of each user who has changed since a time."""
        latest: dict[int, int] = {}
        values = iter(self._changes.get(topic, ()))
        for user_id, at_ms in zip(values, values, strict=True):
            if at_ms >= wall * 1000:
                latest[user_id] = max(at_ms, latest.get(user_id, 0))
        return latest
