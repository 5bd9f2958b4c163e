"""Guild subscriptions. Updates are coalesced and sent at most four times a second per guild."""

import asyncio
import logging
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping

import msgspec
from msgspec import UNSET

from hearth.core.commits import Commit
from hearth.core.users.models import User
from hearth.core.users.subscriptions import GuildSubscription
from hearth.net.gateway.member_lists.tracker import (
    LIST_UPDATE,
    ListUpdate,
    MemberListTracker,
    SubscriptionState,
)
from hearth.net.gateway.session import Session
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

FLUSH_INTERVAL_S = 0.25
"""Minimum interval between a guild's updates."""

GUILDS_PER_INTERVAL = 10
MAX_PRESENCE_INTERVAL_S = 5.0
"""If presences change in more guilds at once, as when a crowd logs in, each waits longer."""

COUNTS_DELAY_S = 5.0
"""Delay for a list update that changes no row, if the session has a focus."""

MAX_RANGES = 50
"""Maximum ranges per session. The least recently subscribed guild is evicted first."""

MAX_MEMBERS = 1000
"""Maximum members that a session subscribes to by ID, with the same eviction order."""

_encode = msgspec.json.Encoder().encode


class GuildSubscriptions:
    """One guild's tracker and flush timer."""

    __slots__ = ("counts", "due_at", "flushed_at", "last_sync", "steps", "timer", "tracker")

    def __init__(self, guild_id: int) -> None:
        self.tracker = MemberListTracker(guild_id)
        self.counts: dict[str, dict[Session, Payload]] = {}
        """The delayed updates, by list."""
        self.last_sync: Payload | None = None
        """The next session often gets the same rows, which then needn't be compressed again."""
        self.flushed_at = self.due_at = 0.0
        self.timer: asyncio.TimerHandle | None = None
        self.steps: Iterator[None] | None = None
        """The sorting steps that remain before the next flush."""


class SubscriptionManager:
    """The subscriptions of all sessions in this process."""

    def __init__(
        self,
        runtime: Runtime,
        send: Callable[[Session, Payload], None],
        users: Collection[int],
        detached: Collection[Session],
        focused: Collection[Session],
    ) -> None:
        self._runtime = runtime
        self._send = send
        self._focused = focused
        self._users = users
        """The users with sessions in this process."""
        self._detached = detached
        """Sessions without a connection. They get their lists when they return."""
        self.guilds: dict[int, GuildSubscriptions] = {}
        self._by_session: dict[Session, dict[int, None]] = {}
        """Each session's subscribed guilds, most recent last."""
        self._scheduled: set[int] = set()
        """The guilds whose flush timer runs."""
        self.delegate: Callable[[int, Iterable[Session]], None] = lambda guild_id, resend: None
        """Called instead of flushing a partial replica, whose lists come from its leader."""

    def subscribe(self, session: Session, guild_id: int, request: GuildSubscription) -> None:
        """Update a session's subscription. Hidden lists are sent once they become visible."""
        guild = self.guilds.get(guild_id)
        old = (
            SubscriptionState()
            if guild is None
            else guild.tracker.subscriptions.get(session, SubscriptionState())
        )
        resend = request.channels is not UNSET
        self._by_session.get(session, {}).pop(guild_id, None)
        self._replace(session, guild_id, old.updated(request), resend=resend)
        self._enforce_limits(session)

    def restore(
        self,
        session: Session,
        subscriptions: Mapping[int, SubscriptionState],
        *,
        is_current: bool = False,
    ) -> None:
        """Restore a session's subscriptions. Unless it `is_current`, it gets their presences."""
        for guild_id, subscription in subscriptions.items():
            self._replace(session, guild_id, subscription, is_current=is_current)

    def flush_presences(self) -> None:
        """Queue the pending presences now, because the sessions are about to be saved."""
        for guild_id, guild in [*self.guilds.items()]:
            while guild_id in self.guilds and guild.timer and guild.tracker.has_presence_changes:
                guild.timer.cancel()
                self._flush(guild_id)

    def for_session(self, session: Session) -> dict[int, SubscriptionState]:
        """Return a session's subscriptions by guild."""
        guild_ids = self._by_session.get(session, ())
        return {i: self.guilds[i].tracker.subscriptions[session] for i in guild_ids}

    def typing(self, guild_id: int) -> Collection[Session]:
        """Return the sessions subscribed to a guild's typing events."""
        guild = self.guilds.get(guild_id)
        return () if guild is None else guild.tracker.typing.keys()

    def unsubscribe(self, session: Session, guild_id: int) -> None:
        """Remove a session's subscription to a guild that it has left."""
        if guild_id in self._by_session.get(session, ()):
            self._replace(session, guild_id, SubscriptionState())

    def on_resume(self, session: Session) -> None:
        """Record that a session has a connection again."""
        for guild_id in self._by_session.get(session, ()):
            self.restart(guild_id)

    def restart(self, guild_id: int) -> None:
        """Recheck a guild's subscriptions, and send the rows that sessions lack."""
        if guild := self.guilds.get(guild_id):
            guild.tracker.invalidate_access()
            self._schedule_flush(guild_id)

    def apply_presence(self, guild_id: int, user_id: int, *, quiet: bool) -> None:
        """Record that a member's presence has changed."""
        if guild := self.guilds.get(guild_id):
            guild.tracker.apply_presence(user_id, quiet=quiet)
            if guild.timer is None:
                interval_s = FLUSH_INTERVAL_S * max(1, len(self._scheduled) / GUILDS_PER_INTERVAL)
                self._schedule_flush(guild_id, min(interval_s, MAX_PRESENCE_INTERVAL_S))

    def apply_commit(self, commit: Commit) -> None:
        """Record a commit.

        Call this after the sessions have joined and left guilds because of it.
        """
        if not self.guilds:
            return
        guild = self.guilds.get(commit.aggregate_id)
        if guild is not None and (commit.save or commit.delete or commit.members is not None):
            guild.tracker.apply_commit(commit, self._users)
            if commit.members is not None and commit.members.summary is None:
                guild.tracker.invalidate_access()  # The replica is no longer partial.
            self._schedule_flush(commit.aggregate_id)
        for entity in commit.save:
            if isinstance(entity, User):
                for guild_id, other in self.guilds.items():
                    aggregate = self._runtime.aggregates.get(guild_id)
                    if (
                        aggregate is not None
                        and aggregate.snapshot
                        and entity.id in aggregate.snapshot.members
                    ):
                        other.tracker.mark_user_changed(entity.id)
                        self._schedule_flush(guild_id)

    def _replace(
        self,
        session: Session,
        guild_id: int,
        subscription: SubscriptionState,
        *,
        resend: bool = False,
        is_current: bool = False,
    ) -> None:
        """Replace a session's subscription to a guild."""
        if subscription and session.cohort(guild_id) is None:
            return
        guild_ids = self._by_session.setdefault(session, {})
        if subscription:
            guild_ids[guild_id] = None
        else:
            guild_ids.pop(guild_id, None)
        if not guild_ids:
            del self._by_session[session]
        guild = self.guilds.get(guild_id)
        if guild is None:
            if not subscription:
                return
            guild = self.guilds[guild_id] = GuildSubscriptions(guild_id)
        guild.tracker.subscribe(session, subscription, resend=resend, is_current=is_current)
        if guild.tracker.subscriptions:
            self._schedule_flush(guild_id)
        else:
            self._drop(guild_id)

    def _enforce_limits(self, session: Session) -> None:
        ranges = members = 0
        for guild_id, subscription in reversed(list(self.for_session(session).items())):
            ranges += subscription.ranges
            members += len(subscription.members)
            limited = SubscriptionState(
                subscription.channels if ranges <= MAX_RANGES else {},
                subscription.members if members <= MAX_MEMBERS else frozenset(),
                subscription.typing,
            )
            if limited != subscription:
                self._replace(session, guild_id, limited)

    def _schedule_flush(self, guild_id: int, interval_s: float | None = None) -> None:
        """Schedule a flush if the guild has pending changes, unless one is due earlier."""
        guild = self.guilds[guild_id]
        due_at = guild.flushed_at + (interval_s or FLUSH_INTERVAL_S)
        if guild.tracker.has_changes and (guild.timer is None or due_at < guild.due_at):
            if guild.timer is not None:
                guild.timer.cancel()
            loop, guild.due_at = asyncio.get_running_loop(), due_at
            guild.timer = loop.call_later(max(0.0, due_at - loop.time()), self._flush, guild_id)
            self._scheduled.add(guild_id)

    def _flush(self, guild_id: int) -> None:
        guild = self.guilds[guild_id]
        guild.timer, loop = None, asyncio.get_running_loop()
        self._scheduled.discard(guild_id)
        aggregate = self._runtime.aggregates.get(guild_id)
        if aggregate is None or aggregate.snapshot is None or aggregate.visibility is None:
            guild.steps = None
            return  # Its sessions must re-identify.
        if aggregate.snapshot.is_partial:
            guild.steps = None
            self.delegate(guild_id, guild.tracker.discard_lists())
            return
        try:
            if guild.steps is None:
                guild.steps = guild.tracker.prepare(aggregate)
            for _ in guild.steps:
                guild.timer = loop.call_later(0, self._flush, guild_id)
                return
            guild.steps, guild.flushed_at = None, loop.time()
            for update in guild.tracker.flush(aggregate, self._detached):
                self._deliver(guild, update)
        except Exception:
            # Send nothing instead of something wrong. Clients ask again when they show the list.
            logger.exception("member list update failed guild=%d", guild_id)
            guild.steps = None
            for session in list(guild.tracker.subscriptions):
                self._replace(session, guild_id, SubscriptionState())

    def _deliver(self, guild: GuildSubscriptions, update: ListUpdate) -> None:
        payload = Payload.from_json(update.name, _encode(update.d))
        list_id = update.d["id"] if update.name == LIST_UPDATE else ""
        can_wait = list_id and not update.d["ops"]
        if list_id and not can_wait and update.d["ops"][-1]["op"] == "SYNC":
            last = guild.last_sync
            # Comparing the sizes first usually spares inflating the older text.
            if last is not None and last.size == payload.size and last.tail == payload.tail:
                payload = last
            guild.last_sync = payload
        for session in update.to:
            if can_wait and session in self._focused:
                if not guild.counts:
                    asyncio.get_running_loop().call_later(COUNTS_DELAY_S, self._send_counts, guild)
                guild.counts.setdefault(list_id, {})[session] = payload
            else:
                if list_id in guild.counts:
                    guild.counts[list_id].pop(session, None)
                self._send(session, payload)

    def _send_counts(self, guild: GuildSubscriptions) -> None:
        for tracked in guild.tracker.lists.values():
            for session, payload in guild.counts.get(tracked.id, {}).items():
                if session in tracked.subscribers:
                    self._send(session, payload)
        guild.counts.clear()

    def _drop(self, guild_id: int) -> None:
        guild = self.guilds.pop(guild_id)
        self._scheduled.discard(guild_id)
        if guild.timer is not None:
            guild.timer.cancel()
