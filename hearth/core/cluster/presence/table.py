"""The presence rows that a process or a home holds, indexed by user and by topic."""

from collections.abc import Collection, Iterable, Sequence
from functools import lru_cache

from msgspec.structs import replace

from hearth.core.cluster.presence.records import (
    Row,
    Withdrawal,
    appearance,
    live_sessions,
    partition_topic,
)
from hearth.core.users.presence import SharedPresence

MAX_SCANNED_TOPICS = 32
"""A tuple is much smaller than a set, but a bot can be in thousands of guilds."""

_intern_origin = lru_cache(4096)(int)
"""Lets the rows of one process share their origin."""


class PresenceTable:
    """Holds one row per user and origin, for as long as the row has a topic."""

    def __init__(self, *, is_indexed: bool) -> None:
        self.is_indexed = is_indexed
        """Whether `users_in` supports guilds and partitions."""
        self.users: dict[int, tuple[Row, ...]] = {}
        self._index: dict[int, set[int]] = {}

    def rows(self, user_id: int) -> tuple[Row, ...]:
        """Return a user's rows from all origins."""
        return self.users.get(user_id, ())

    def row(self, user_id: int, origin: int) -> Row | None:
        """Return a user's row from one origin."""
        for row in self.users.get(user_id, ()):
            if row.origin == origin:
                return row
        return None

    def users_in(self, topic: int) -> Collection[int]:
        """Return the users who have a row in a topic."""
        return (topic,) if topic in self.users else self._index.get(topic, ())

    def select(self, topic: int) -> list[Row]:
        """Return the rows of a topic, without the topics that it doesn't include."""
        return [
            replace(row, topics=topics, quiet=False)
            for user_id in self.users_in(topic)
            for row in self.users[user_id]
            if (topics := [i for i in row.topics if i == topic or partition_topic(i) == topic])
        ]

    def add_user(self, row: Row) -> None:
        """Add the row of a user who has none. Its topics must be a tuple without duplicates."""
        if self.is_indexed or len(row.topics) > MAX_SCANNED_TOPICS:
            self.apply(row)
        else:
            self.users[row.user_id] = (row,)

    def apply(self, change: Row | Withdrawal) -> None:
        """Add a row to topics, or remove it. An outdated row adds only its topics."""
        user_id, before = change.user_id, self.rows(change.user_id)
        old = self.row(user_id, change.origin)
        known = () if old is None else old.topics
        if isinstance(change, Row):
            row = old if old is not None and old.version > change.version else change
            topics = {*known, *change.topics}
        elif old is None:
            return
        else:
            row, topics = old, {*known}.difference(change.topics)
        after = [other for other in before if other is not old]
        if topics:
            compact = tuple(topics) if len(topics) <= MAX_SCANNED_TOPICS else topics
            after.append(replace(row, origin=_intern_origin(row.origin), topics=compact))
        if after:
            self.users[user_id] = tuple(after)
        else:
            del self.users[user_id]
        if not self.is_indexed:
            return
        if len(topics) > len(known):
            for key in self._keys(user_id, change.topics):
                self._index.setdefault(key, set()).add(user_id)
        elif len(topics) < len(known):
            kept = self._keys(user_id, [topic for other in after for topic in other.topics])
            for key in self._keys(user_id, known) - kept:
                self._index[key].remove(user_id)
                if not self._index[key]:
                    del self._index[key]

    def _keys(self, user_id: int, topics: Collection[int]) -> set[int]:
        keys = {*topics, *map(partition_topic, topics)}
        keys.discard(user_id)
        return keys


def appearances(rows: Sequence[Row], topics: Iterable[int]) -> list[SharedPresence | None]:
    """Return what each topic's watchers see of one user."""
    if len(rows) == 1:
        presence, known = appearance(live_sessions(rows)), rows[0].topics
        return [presence if topic in known else None for topic in topics]
    return [appearance(live_sessions([r for r in rows if topic in r.topics])) for topic in topics]
