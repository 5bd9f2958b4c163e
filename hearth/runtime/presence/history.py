"""Remembers who has changed lately, for sessions that arrive from other processes."""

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
        self._changed_at: dict[int, dict[int, float]] = {}
        """By view topic and user."""
        self._complete_since: dict[int, float] = {}
        """By partition."""

    def record(self, topic: int, user_id: int) -> None:
        """Record that a member has just changed."""
        self._changed_at.setdefault(topic, {})[user_id] = self._clock.wall()

    def load(self, content: TopicContent) -> None:
        """Add what a topic's home knows."""
        wall = self._clock.wall()
        for user_id, changed_ms in content.changed_ms.items():
            if (changed_at := changed_ms / 1000) > wall - HISTORY_S:
                times = self._changed_at.setdefault(content.topic, {})
                times[user_id] = max(min(changed_at, wall), times.get(user_id, 0.0))
        if content.history_s < HISTORY_S:
            self._complete_since[topic_partition(content.topic)] = wall - content.history_s

    def is_complete(self, topic: int, since_wall: float) -> bool:
        """Return whether every change in a topic since a time has left a trace."""
        age_s = self._clock.wall() - since_wall
        is_recent = self.skew_s < LAG_S and -LAG_S < age_s < HISTORY_S - LAG_S
        return is_recent and since_wall >= self._complete_since.get(topic_partition(topic), 0.0)

    def changed(self, topic: int, since_wall: float) -> list[int]:
        """Return the members of a view who have changed since a time."""
        return [i for i, at in self._changed_at.get(topic, {}).items() if at >= since_wall - LAG_S]

    def prune(self) -> None:
        """Drop old changes."""
        oldest = self._clock.wall() - HISTORY_S
        self._changed_at = {
            topic: recent
            for topic, times in self._changed_at.items()
            if (recent := {user_id: at for user_id, at in times.items() if at > oldest})
        }
