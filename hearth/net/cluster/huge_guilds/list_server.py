"""In a leader: keeps the member lists of huge guilds for the sessions of all workers."""

import asyncio
from collections import Counter
from math import inf

import msgspec

from hearth.core.cluster.presence.records import Signal, signal_topic
from hearth.core.commits import Commit
from hearth.core.users.events import PresenceUpdate
from hearth.core.users.models import User
from hearth.core.users.subscriptions import MemberListEvent, MemberListPoll
from hearth.core.visibility import VisibilityIndex
from hearth.net.gateway.member_lists import subscriptions
from hearth.net.gateway.member_lists.tracker import (
    LIST_UPDATE,
    MemberListTracker,
    SubscriptionState,
)
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.presence.uplink import PresenceUplink
from hearth.runtime.runtime import Runtime

POLLER_TIMEOUT_S = 45.0
"""A worker that has not polled for this long loses its subscriptions and pending events."""


class _Poller:
    """One worker's subscribers in one guild."""

    def __init__(self) -> None:
        self.sequence = 0
        self.polled_at = 0.0
        self.subscribers: dict[str, _Subscriber] = {}
        self.events: list[MemberListEvent] = []


class _Subscriber:
    __slots__ = ("batches_presences", "poller", "session_id", "user_id")

    def __init__(self, poller: _Poller, session_id: str, user_id: int) -> None:
        self.poller, self.session_id, self.user_id = poller, session_id, user_id
        self.batches_presences = False


class _GuildLists:
    """One guild's tracker, which sorts and renders once for all workers."""

    def __init__(self, guild: Aggregate) -> None:
        self._guild = guild
        self.tracker = MemberListTracker(guild.id)
        self.pollers: dict[int, _Poller] = {}
        self.user_ids = Counter[int]()
        self._detached: set[_Subscriber] = set()
        self._flushing = asyncio.Lock()
        self._flushed_at = -inf
        self.is_signaled = False
        """Whether the workers have been told of a change that is not flushed yet."""

    def update(self, poller: _Poller, poll: MemberListPoll) -> None:
        for session_id in poll.removed:
            self._unsubscribe(poller.subscribers.pop(session_id))
        for event in poller.events if poll.removed else ():
            event.session_ids[:] = [i for i in event.session_ids if i in poller.subscribers]
        for session_id, wanted in poll.changed.items():
            if session_id not in poller.subscribers:
                poller.subscribers[session_id] = _Subscriber(poller, session_id, wanted.user_id)
                self.user_ids[wanted.user_id] += 1
            subscriber = poller.subscribers[session_id]
            subscriber.batches_presences = wanted.batches_presences
            (self._detached.add if wanted.is_detached else self._detached.discard)(subscriber)
            state = SubscriptionState(wanted.channels, wanted.members)
            self.tracker.subscribe(subscriber, state, resend=session_id in poll.resend)

    def drop(self, poller_id: int) -> None:
        for subscriber in self.pollers.pop(poller_id).subscribers.values():
            self._unsubscribe(subscriber)

    def _unsubscribe(self, subscriber: _Subscriber) -> None:
        self.tracker.unsubscribe(subscriber)
        self._detached.discard(subscriber)
        self.user_ids[subscriber.user_id] -= 1
        if not self.user_ids[subscriber.user_id]:
            del self.user_ids[subscriber.user_id]

    async def flush(self) -> None:
        """Queue the pending events for their pollers, unless that was done a moment ago."""
        now = asyncio.get_running_loop().time
        async with self._flushing:
            is_due = now() - self._flushed_at >= subscriptions.FLUSH_INTERVAL_S
            if not is_due or not self.tracker.has_changes:
                return
            self._flushed_at = now()
            for _ in self.tracker.prepare(self._guild) if self._guild.snapshot else ():
                await asyncio.sleep(0)
            if self._guild.snapshot is None:
                return
            for update in self.tracker.flush(self._guild, self._detached):
                json = msgspec.json.encode(update.d).decode()
                list_id = update.d["id"] if update.name == LIST_UPDATE else None
                recipients: dict[_Poller, list[str]] = {}
                for subscriber in update.to:
                    recipients.setdefault(subscriber.poller, []).append(subscriber.session_id)
                for poller, session_ids in recipients.items():
                    poller.events.append(MemberListEvent(session_ids, update.name, json, list_id))


class MemberListServer:
    """Answers the operation `poll_member_lists`."""

    def __init__(self, runtime: Runtime, uplink: PresenceUplink) -> None:
        self._runtime, self._uplink = runtime, uplink
        self._guilds: dict[Aggregate, _GuildLists] = {}
        runtime.huge_guilds.poll_member_lists = self._poll
        runtime.receivers.append(self._on_commit)
        runtime.presence.guilds.listeners.append(self._on_presence)

    async def _poll(self, guild: Aggregate, poll: MemberListPoll) -> list[MemberListEvent] | None:
        if guild not in self._guilds:
            self._guilds[guild] = _GuildLists(guild)
        lists = self._guilds[guild]
        poller = lists.pollers.setdefault(poll.poller_id, _Poller())
        if poll.sequence != poller.sequence:  # It polled another leader, or lost a response.
            lists.drop(poll.poller_id)
            return None
        poller.sequence, poller.polled_at = poll.sequence + 1, self._runtime.clock.now()
        try:
            lists.update(poller, poll)
            await lists.flush()
        except Exception:
            self._guilds.pop(guild, None)  # Starting over is better than sending wrong rows.
            raise
        lists.is_signaled = lists.is_signaled and lists.tracker.has_changes
        events, poller.events = poller.events, []
        return events

    def sweep(self) -> None:
        """Forget silent workers, and guilds that nobody polls."""
        cutoff = self._runtime.clock.now() - POLLER_TIMEOUT_S
        for guild, lists in [*self._guilds.items()]:
            for poller_id in [i for i, p in lists.pollers.items() if p.polled_at < cutoff]:
                lists.drop(poller_id)
            if not lists.pollers:
                del self._guilds[guild]

    def _on_commit(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        if not self._guilds:
            return
        if aggregate is not None and (lists := self._guilds.get(aggregate)):
            lists.tracker.apply_commit(commit, lists.user_ids)
        for user_id in (row.id for row in commit.save if isinstance(row, User)):
            for guild, lists in self._guilds.items():
                if guild.snapshot is not None and user_id in guild.snapshot.members:
                    lists.tracker.mark_user_changed(user_id)
                    self._signal(guild, lists)

    def _on_presence(self, guild: Aggregate, event: PresenceUpdate, quiet: bool) -> None:
        if lists := self._guilds.get(guild):
            lists.tracker.apply_presence(event.id, quiet=quiet)
            self._signal(guild, lists)

    def _signal(self, guild: Aggregate, lists: _GuildLists) -> None:
        if not lists.is_signaled:
            lists.is_signaled = True
            self._uplink.send(Signal(signal_topic(guild.id)))
