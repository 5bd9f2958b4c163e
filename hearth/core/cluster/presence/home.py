"""A relay's share of the topics: keeps their rows, and sends changes to those who watch them."""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence, Set
from itertools import islice

from msgspec.structs import replace

from hearth.core.cluster.presence.records import (
    Delivery,
    Departure,
    Request,
    Row,
    Signal,
    TopicContent,
    Unwatch,
    ViewUpdate,
    Watch,
    Withdrawal,
    live_sessions,
    partition_topic,
    topic_partition,
    view_topic,
)
from hearth.core.cluster.presence.table import PresenceTable, appearances

GRACE_S = 15.0
"""How long the rows of a lost process stay. Its clients get as long as after any disconnect."""

MAX_EXPIRIES = 2000
"""Rows per tick, which limits how long the death of a node blocks the event loop."""


class _Client:
    """A process on any node."""

    __slots__ = ("id", "node", "user_ids", "watched")

    def __init__(self, node: int, id: int) -> None:
        self.node, self.id = node, id
        self.user_ids: set[int] = set()
        self.watched: set[int] = set()


class TopicHome:
    """Accepts any topic, because nodes can briefly disagree on whose it is.

    `send` takes a node, a process and a delivery.
    """

    def __init__(self, send: Callable[[int, int, Delivery], None]) -> None:
        self._send = send
        self.table = PresenceTable(is_indexed=True)
        self._now = 0.0
        self._clients: dict[int, _Client] = {}
        self._watchers: dict[int, tuple[_Client, ...]] = {}
        self._orphans: dict[tuple[int, int], tuple[float, set[int]]] = {}
        """By user and origin: a deadline, and the topics to remove unless they are sent again."""
        self._owned_at: dict[int, float] = {}
        self._expired_at: dict[int, float] = {}
        """When a session last vanished without a record of its end, by partition."""
        self._people = Counter[int]()

    def own(self, partitions: Iterable[int]) -> None:
        """Set the partitions whose home this is."""
        self._owned_at = {i: self._owned_at.get(i, self._now) for i in partitions}

    def count_people(self) -> int:
        """Return how many of this home's users have a session, excluding bots."""
        return sum(count for i, count in self._people.items() if i in self._owned_at)

    def handle(self, node: int, process: int, request: Request | Departure) -> None:
        """Handle the next request of a process."""
        client = self._clients.get(process)
        if client is None:
            client = self._clients[process] = _Client(node, process)
        match request:
            case Row() | Withdrawal():
                if orphan := self._orphans.get((request.user_id, process)):
                    orphan[1].difference_update(request.topics)
                client.user_ids.add(request.user_id)
                self._apply(request)
            case Watch(topic, 0):
                if topic not in client.watched:
                    client.watched.add(topic)
                    self._watchers[topic] = (*self._watchers.get(topic, ()), client)
                self._send(node, process, self._content(topic))
            case Watch(topic, user_id):
                rows = self.table.rows(user_id)
                if shown := appearances(rows, [-topic])[0]:
                    self._send(node, process, ViewUpdate(topic, user_id, shown, bot=_is_bot(rows)))
            case Unwatch(topic):
                self._unwatch(client, topic)
            case Signal(topic):
                self._broadcast(topic, request)
            case Departure(grace_s, partitions):
                self._depart(client, grace_s, partitions)

    def drop_node(self, node: int, grace_s: float) -> None:
        """Treat all processes of a node as departed."""
        for client in [client for client in self._clients.values() if client.node == node]:
            self._depart(client, grace_s, None)

    def tick(self, now: float) -> None:
        """Remove the rows whose grace period is over."""
        self._now = now
        due = (key for key, (deadline, _) in self._orphans.items() if deadline <= now)
        for user_id, origin in [*islice(due, MAX_EXPIRIES)]:
            if topics := [*self._orphans.pop((user_id, origin))[1]]:
                before = appearances(self.table.rows(user_id), topics)
                self._apply(Withdrawal(user_id, origin, topics))
                if before != appearances(self.table.rows(user_id), topics):
                    self._expired_at |= dict.fromkeys(map(topic_partition, topics), now)

    def _apply(self, change: Row | Withdrawal) -> None:
        user_id, watchers = change.user_id, self._watchers
        before = self.table.rows(user_id)
        self.table.apply(change)
        after = self.table.rows(user_id)
        if self.table.row(user_id, change.origin) is None and change.origin in self._clients:
            self._clients[change.origin].user_ids.discard(user_id)
        if difference := _is_person(after) - _is_person(before):
            self._people[topic_partition(user_id)] += difference
        recipients: dict[_Client, list[int]] = {}
        for topic in change.topics:
            for client in watchers.get(topic, ()) + watchers.get(partition_topic(topic), ()):
                recipients.setdefault(client, []).append(topic)
        for client, topics in recipients.items():
            if client.id != change.origin:
                self._send(client.node, client.id, replace(change, topics=topics))
        self._update_views(change, before, after)

    def _update_views(
        self, change: Row | Withdrawal, before: Sequence[Row], after: Sequence[Row]
    ) -> None:
        # New records count in all topics that the row has here, including those not repeated.
        row = self.table.row(change.user_id, change.origin)
        topics = row.topics if row is not None and isinstance(change, Row) else change.topics
        if not (viewed := [topic for topic in topics if view_topic(topic) in self._watchers]):
            return
        quiet, bot = change.quiet, _is_bot(after)
        pairs = zip(viewed, appearances(before, viewed), appearances(after, viewed), strict=True)
        for guild_id, old, new in pairs:
            # The watchers of a new home may still show what the previous one told them.
            if old != new or (new is None and self._age_s(guild_id) < GRACE_S):
                topic = view_topic(guild_id)
                self._broadcast(topic, ViewUpdate(topic, change.user_id, new, quiet, bot))

    def _broadcast(self, topic: int, delivery: Delivery) -> None:
        for client in self._watchers.get(topic, ()):
            self._send(client.node, client.id, delivery)

    def _age_s(self, topic: int) -> float:
        return self._now - self._owned_at.get(topic_partition(topic), self._now)

    def _content(self, topic: int) -> TopicContent:
        age_s = self._age_s(topic)
        history_s = min(age_s, self._now - self._expired_at.get(topic_partition(topic), 0.0))
        content = TopicContent(topic, max(0.0, GRACE_S - age_s), history_s)
        if topic > 0:
            content.rows.extend(self.table.select(topic))
            return content
        for user_id in self.table.users_in(-topic):
            rows = self.table.rows(user_id)
            (content.presences[user_id],) = appearances(rows, [-topic])
            content.changed_ms[user_id] = max(row.changed_ms for row in rows)
            if _is_bot(rows):
                content.bots.add(user_id)
        return content

    def _unwatch(self, client: _Client, topic: int) -> None:
        client.watched.discard(topic)
        if others := [other for other in self._watchers.pop(topic, ()) if other is not client]:
            self._watchers[topic] = tuple(others)

    def _depart(self, client: _Client, grace_s: float, partitions: Set[int] | None) -> None:
        def affected(topics: Iterable[int]) -> set[int]:
            return {i for i in topics if partitions is None or topic_partition(i) in partitions}

        for topic in affected(client.watched):
            self._unwatch(client, topic)
        for user_id in client.user_ids:
            if (row := self.table.row(user_id, client.id)) and (topics := affected(row.topics)):
                _, earlier = self._orphans.get((user_id, client.id), (0.0, ()))
                self._orphans[user_id, client.id] = self._now + grace_s, topics.union(earlier)
        if partitions is None:
            del self._clients[client.id]


def _is_bot(rows: Sequence[Row]) -> bool:
    return bool(rows) and rows[0].records[0].bot


def _is_person(rows: Sequence[Row]) -> bool:
    sessions = live_sessions([row for row in rows if row.user_id in row.topics])
    return bool(sessions) and not sessions[0].bot
