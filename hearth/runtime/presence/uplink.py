"""Connects a directory to other processes: sends its rows, and watches the topics that it needs."""

import asyncio
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Set
from itertools import chain
from math import inf

from msgspec.structs import replace

from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.cluster.presence import home
from hearth.core.cluster.presence.records import (
    RelayNotice,
    Request,
    Row,
    Signal,
    TopicContent,
    Unwatch,
    ViewUpdate,
    Watch,
    Withdrawal,
    partition_topic,
    signal_topic,
    topic_partition,
    view_topic,
)
from hearth.core.commits import Commit
from hearth.core.users.presence import intern_presence
from hearth.core.visibility import VisibilityIndex
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.presence.activity import ActivityExchange
from hearth.runtime.presence.history import ChangeHistory
from hearth.runtime.runtime import Runtime

WAIT_S = 1.0
"""How long a login waits for a topic. Later presences become events."""

REWATCH_DELAY_S = 0.5
"""Lets a new home collect rows first, or a user with several sessions would flicker."""

FILL_S = 2.0
"""After this long, a new home has the rows of all running processes."""

UNWATCH_INTERVAL_S = 30.0

MAX_RESENT = 200
"""Rows and watches per report, so that a new home is filled in small steps."""

MAX_AWAITED_PEOPLE = 1000
"""One machine's leader loads all rows. A larger step would stall it until the relay drops it."""


class PresenceUplink:
    """The protocol between a process and its relay, without the socket."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime, self._directory = runtime, runtime.presence
        self._table, self._guilds = runtime.presence.table, runtime.presence.guilds
        self.activity = ActivityExchange(runtime)
        self.on_requests: Callable[[], None] = lambda: None
        """Called when `take_requests` has something."""
        self.on_signal: Callable[[int], None] = lambda topic: None
        self.people = 0
        self.history = ChangeHistory(runtime.clock)
        self.watched: set[int] = set()
        self._is_connected = self._was_connected = False
        self._requests: list[Request] = []
        self._backlog = deque[tuple[int, Set[int]] | Watch]()
        """Users to publish again in some partitions, and topics to watch again."""
        self._unanswered: dict[int, float] = {}
        """Topics whose content is outstanding, and until when to wait for it."""
        self._awaited: set[int] = set()
        """Unanswered watches from the backlog."""
        self._waiters: dict[int, asyncio.Future[None]] = {}
        self._rewatch_at: dict[int, float] = {}
        """Topics that may lack rows. The time is infinite once they are asked for again."""
        self._doubted_at: dict[int, float] = {}
        """Since when each topic has had only new homes."""
        self._recent: set[int] = set()
        self._unwatched_at = runtime.clock.now()
        self._directory.uplink = self
        runtime.receivers.append(self._on_commit)
        if runtime.is_leader:
            self._table.is_indexed = True
            runtime.load_hooks.append(self._watch_recipients)
            runtime.partitions.acquired.append(lambda led: self.watch(map(partition_topic, led)))
            self.watch(self._needed())
        else:
            self._guilds.views = self
            for aggregate in runtime.aggregates.values():
                self._guilds.track(aggregate)

    # Watching

    @property
    def is_complete(self) -> bool:
        """Whether the content of all led partitions has arrived from their current homes."""
        led = map(partition_topic, self._runtime.partitions.epochs)
        return self._is_connected and not (self._unanswered and self._unanswered.keys() & led)

    def watch(self, topics: Iterable[int]) -> None:
        """Watch topics for a while, and then for as long as `PresenceDirectory.demands` say."""
        for topic in topics:
            self._recent.add(topic)
            # Only a cluster's leader can lose the partition that covers a topic.
            if not (topic in self.watched if self._runtime.has_peers else self._covers(topic)):
                self.reload(topic)

    def reload(self, topic: int) -> None:
        """Watch a topic, and ask for its content even if it is watched already."""
        self.watched.add(topic)
        self._unanswered[topic] = self._runtime.clock.now() + WAIT_S
        self.send(Watch(topic))

    def unwatch(self, topic: int) -> None:
        """Stop watching a topic, and forget its rows without any event."""
        if topic not in self.watched:
            return
        self.watched.remove(topic)
        self._finish(topic)
        self.send(Unwatch(topic))
        for row in self._table.select(topic):
            if row.origin != self._directory.origin:
                topics = [i for i in row.topics if not self._covers(i)]
                self._table.apply(Withdrawal(row.user_id, row.origin, topics))

    async def wait(self, topics: Iterable[int]) -> None:
        """Wait for the content of newly watched topics, unless their homes are slow."""
        now, loop = self._runtime.clock.now(), asyncio.get_running_loop()
        deadlines = {i: at for i in topics if (at := self._unanswered.get(i, now)) > now}
        if deadlines:
            waiters = [self._waiters.setdefault(i, loop.create_future()) for i in deadlines]
            await asyncio.wait(waiters, timeout=max(deadlines.values()) - now)

    def has_content(self, topic: int, *, final: bool = False) -> bool:
        """Return whether a topic's home has answered, and with `final`, whether it had all rows."""
        return topic not in self._unanswered and not (final and topic in self._rewatch_at)

    def sweep(self) -> None:
        """Ask new homes again, report activity, and now and then drop what is no longer needed."""
        now = self._runtime.clock.now()
        for topic in [topic for topic, at in self._rewatch_at.items() if at <= now]:
            self._rewatch_at[topic] = inf
            self._backlog.append(Watch(topic))
        if now - self._unwatched_at >= UNWATCH_INTERVAL_S:
            for topic in self.watched.difference(self._recent, self._needed()):
                self.unwatch(topic)
            self._unwatched_at, self._recent = now, set()
            self.history.prune()
        self.activity.flush()
        self.on_requests()

    def _needed(self) -> Iterator[int]:
        yield from map(partition_topic, self._runtime.partitions.epochs)
        yield from chain.from_iterable(demand() for demand in self._directory.demands)
        for aggregate in self._runtime.aggregates.values():
            if not self._runtime.is_leader:
                yield view_topic(aggregate.id)
            elif self._runtime.has_peers and aggregate.snapshot is not None:
                yield from aggregate.snapshot.recipients

    def _covers(self, topic: int) -> bool:
        return topic in self.watched or partition_topic(topic) in self.watched

    def _watch_recipients(self, aggregate: Aggregate) -> None:
        if self._runtime.has_peers and aggregate.snapshot is not None:
            self.watch(aggregate.snapshot.recipients)

    def _on_commit(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        if (commit.save or commit.delete) and aggregate and aggregate.snapshot:
            self._watch_recipients(aggregate)
            self._guilds.apply_commit(aggregate, aggregate.snapshot, commit)

    # Sending

    def send(self, request: Request) -> None:
        """Queue a request. Without a relay, drop it: the next one asks for everything."""
        if self._is_connected:
            self._requests.append(request)
            self.on_requests()

    def take_requests(self) -> list[Request]:
        """Return what to send to the relay now."""
        requests, self._requests = self._requests, []
        for _ in range(min(MAX_RESENT, len(self._backlog))):
            if self._awaits_enough():
                return requests
            item = self._backlog.popleft()
            if isinstance(item, Watch):
                if item.topic in self.watched:
                    self._awaited.add(item.topic)
                    requests.append(item)
            elif (row := self._table.row(item[0], self._directory.origin)) and (
                topics := [i for i in row.topics if topic_partition(i) in item[1]]
            ):
                requests.append(replace(row, topics=topics, quiet=False))
        if self._backlog:
            self.on_requests()
        return requests

    def _awaits_enough(self) -> bool:
        if self._runtime.has_peers or not self._runtime.is_leader:
            return False
        people = max(self.people, len(self._table.users))
        return len(self._awaited) * people > MAX_AWAITED_PEOPLE * PARTITIONS

    def disconnect(self) -> None:
        """Record that the relay is gone. Presences stay as they are until the next one answers."""
        self._is_connected, self._requests = False, []
        self._backlog.clear()

    def _resend(self, partitions: Set[int]) -> None:
        now, origin = self._runtime.clock.now(), self._directory.origin
        self._awaited.clear()
        self._backlog += ((i, partitions) for i in self._table.users if self._table.row(i, origin))
        for topic in self.watched:
            if topic_partition(topic) not in partitions:
                continue
            if self._unanswered.setdefault(topic, now) > now or not self._was_connected:
                self._backlog.append(Watch(topic))
            else:
                self._rewatch_at[topic] = now + REWATCH_DELAY_S
        self._was_connected = True
        self.on_requests()

    # Receiving

    def receive(self, notice: RelayNotice) -> None:
        """Apply a message from the relay."""
        self._is_connected, self.people, self.history.skew_s = True, notice.people, notice.skew_s
        for item in notice.deliveries:
            if isinstance(item, Row | Withdrawal):
                if topics := [*filter(self._covers, item.topics)]:
                    self._directory.apply(item.user_id, [replace(item, topics=topics)])
            elif item.topic not in self.watched:
                continue
            elif isinstance(item, ViewUpdate):
                self._show(item)
            elif isinstance(item, Signal) and item.topic < signal_topic(0):
                self._directory.on_confirmation_request(item.topic)
            elif isinstance(item, Signal):
                self.on_signal(item.topic)
            else:
                self._load(item)
        if notice.resend:
            self._resend(notice.resend)
        elif self._backlog:
            self.on_requests()

    def _load(self, content: TopicContent) -> None:
        topic, clock = content.topic, self._runtime.clock
        doubted_at = self._doubted_at.get(topic, clock.now())
        if content.retry_s and clock.now() - doubted_at >= home.GRACE_S:
            # Relays that keep restarting must not keep a dead node's users online.
            content = replace(content, retry_s=max(0.0, content.retry_s - home.GRACE_S + FILL_S))
        if topic > 0:
            self._load_rows(content)
        else:
            self._load_view(content)
        self._finish(topic)
        if content.retry_s:
            self._doubted_at[topic] = doubted_at
            self._rewatch_at[topic] = clock.now() + content.retry_s
        self.history.load(content)

    def _show(self, update: ViewUpdate) -> None:
        presence = update.presence and intern_presence(update.presence)
        has_changed = self._guilds.show(
            -update.topic, update.user_id, presence, quiet=update.quiet, bot=update.bot
        )
        if has_changed and (presence or not update.quiet):
            self.history.record(update.topic, update.user_id)

    def _load_view(self, content: TopicContent) -> None:
        quiet = -content.topic in self._guilds.shrunk
        self._guilds.shrunk.discard(-content.topic)
        guild = self._runtime.aggregates.get(-content.topic)
        if guild is None or guild.snapshot is None:
            return
        for user_id, presence in content.presences.items():
            shared = presence and intern_presence(presence)
            self._guilds.show(guild.id, user_id, shared, quiet=quiet, bot=user_id in content.bots)
        if not content.retry_s:
            for user_id in guild.snapshot.presences.keys() - content.presences.keys():
                self._show(ViewUpdate(content.topic, user_id, None))

    def _load_rows(self, content: TopicContent) -> None:
        stale = () if content.retry_s else self._table.select(content.topic)
        current = {(row.user_id, row.origin): row.topics for row in content.rows}
        withdrawals = [
            Withdrawal(row.user_id, row.origin, gone)
            for row in stale
            if (gone := {*row.topics}.difference(current.get((row.user_id, row.origin), ())))
        ]
        by_user: dict[int, list[Row | Withdrawal]] = {}
        for change in (*content.rows, *withdrawals):
            if change.origin != self._directory.origin:
                by_user.setdefault(change.user_id, []).append(change)
        for user_id, changes in by_user.items():
            self._directory.apply(user_id, changes)

    def _finish(self, topic: int) -> None:
        self._awaited.discard(topic)
        self._unanswered.pop(topic, None)
        self._rewatch_at.pop(topic, None)
        self._doubted_at.pop(topic, None)
        if waiter := self._waiters.pop(topic, None):
            waiter.set_result(None)
