"""Keeps replicas of the DMs that a worker's sessions need.

The leader needs none, because each commit arrives together with its aggregate.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from math import inf

from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.messages.dms.models import Recipient
from hearth.core.ports.errors import StorageError
from hearth.core.voice.events import VoiceServerUpdate
from hearth.net.gateway.audience import EventRouter
from hearth.net.gateway.pending_sessions import PendingSessionRegistry
from hearth.net.gateway.pump import WritePump
from hearth.net.gateway.session import Session
from hearth.runtime.aggregate import UNCONFIRMED, Aggregate
from hearth.runtime.runtime import Runtime


class UnverifiedUsers:
    """Users who may have missed a join during a failover. See `net/workers/missed_joins.py`."""

    def __init__(self) -> None:
        self.users: set[int] = set()
        self.verify: Callable[[Sequence[int]], Awaitable[None]] = lambda user_ids: asyncio.sleep(0)
        """Await this before such a user's sessions are added or transferred. Raises `ApiError`."""


class DmReplicas:
    """The replicated DMs, and the local users who need them."""

    def __init__(
        self,
        runtime: Runtime,
        pump: WritePump,
        router: EventRouter,
        by_user: Mapping[int, Sequence[Session]],
        pending_sessions: PendingSessionRegistry,
        invalidate_user: Callable[[int], None],
    ) -> None:
        self._runtime = runtime
        self._pump = pump
        self._router = router
        self._by_user = by_user
        self._pending_sessions = pending_sessions
        self._invalidate_user = invalidate_user
        self.unverified = UnverifiedUsers()
        self.users: dict[int, set[int]] = {}
        """The users with sessions here, by DM."""
        self._dm_ids: dict[int, set[int]] = {}
        """The DMs in `users`, by user."""
        self._loading: dict[int, list[tuple[Commit, dict[int, list[Session]]]]] = {}
        """Buffered commits for new DMs that are still loading, with the sessions at that time."""

    async def follow(self, user_id: int, channel_ids: Sequence[int] | None = None) -> None:
        """Load a user's DMs, and keep the replicas up to date.

        `channel_ids` are their IDs if they are known already.
        """
        if self._runtime.is_leader:
            await self._runtime.log.load_heads(channel_ids or ())  # READY needs nothing else.
            return
        if user_id in self.unverified.users:
            await self.unverified.verify([user_id])
        if channel_ids is None:
            channel_ids = await self._runtime.metadata.dm_channel_ids(user_id)
        channel_ids = [
            channel_id
            for channel_id in channel_ids
            if self._runtime.placement.leader_for(channel_id) is not None
        ]
        for channel_id in channel_ids:
            self._add(channel_id, [user_id])
        for pending in self._pending_sessions.for_user(user_id):
            pending.dm_ids = channel_ids
        await self._runtime.load_aggregates(channel_ids)

    def retain(self, user_id: int) -> None:
        """Keep the replicas for a session that joins. The user's last one may just have ended."""
        for pending in self._pending_sessions.for_user(user_id):
            for channel_id in pending.dm_ids:
                self._add(channel_id, [user_id])

    def of_user(self, user_id: int) -> Iterable[int]:
        """Return the DMs that are replicated for a user."""
        return self._dm_ids.get(user_id, ())

    def unconfirmed(self, user_id: int) -> list[int]:
        """Return a user's DMs that were not compared with the current leader yet."""
        aggregates = map(self._runtime.aggregates.get, self._dm_ids.get(user_id, ()))
        return [
            aggregate.id
            for aggregate in aggregates
            if aggregate is not None and aggregate.version == UNCONFIRMED
        ]

    def _add(self, channel_id: int, user_ids: Iterable[int]) -> None:
        for user_id in user_ids:
            self.users.setdefault(channel_id, set()).add(user_id)
            self._dm_ids.setdefault(user_id, set()).add(channel_id)

    def release(self, user_id: int) -> None:
        """Drop the replicas that only this user needed, after the user's last session has ended."""
        for channel_id in self._dm_ids.pop(user_id, ()):
            users = self.users.get(channel_id, set[int]())
            users.discard(user_id)
            if not users:
                self.users.pop(channel_id, None)

    def track_recipients(self, commit: Commit, user_ids: set[int]) -> None:
        """Record the users who joined or left a channel.

        Requests alone may have loaded its replica.
        """
        local_users = {i for i in user_ids if i in self._by_user}
        has_replica = (
            not self._runtime.is_leader and commit.aggregate_id in self._runtime.aggregates
        )
        if has_replica or commit.aggregate_id in self.users:
            self._add(commit.aggregate_id, local_users)

    def pop_stale_sessions(self, commit: Commit) -> list[Session]:
        """Return the sessions that must re-identify, because a replica missed a commit."""
        if commit.aggregate_id not in self.users or commit.version or commit.save:
            return []
        return [
            session
            for user_id in self.users.pop(commit.aggregate_id)
            for session in self._by_user.get(user_id, ())
        ]

    def follow_new(self, commit: Commit) -> bool:
        """Follow a new DM if one of its members has a session here.

        Return whether the commit waits until the channel is loaded.
        """
        channel_id = commit.aggregate_id
        if self._runtime.is_leader or self._runtime.placement.leader_for(channel_id) is None:
            return False
        users = {entity.user_id for entity in commit.save if isinstance(entity, Recipient)}
        local_users = {i for i in users if i in self._by_user or i in self._pending_sessions}
        if not local_users and channel_id not in self._loading:
            return False
        if channel_id not in self._loading:
            self._runtime.remember_channels(channel_id, [channel_id])
            self._runtime.tasks.start(self._load_new(channel_id), name="follow")
        self._add(channel_id, local_users)
        sessions = {i: list(self._by_user.get(i, ())) for i in self.users.get(channel_id, ())}
        self._loading.setdefault(channel_id, []).append((commit, sessions))
        return True

    async def _load_new(self, channel_id: int) -> None:
        try:
            aggregate = await self._runtime.load_aggregate(channel_id)
            self.flush_buffered(aggregate, aggregate.version + 1 if aggregate.snapshot else inf)
        except (ApiError, StorageError):  # Without a replica, no message would arrive.
            for user_id in [*self.users.get(channel_id, ())]:
                self._invalidate_user(user_id)
        finally:
            self._loading.pop(channel_id, None)

    def flush_buffered(self, aggregate: Aggregate, before: float) -> None:
        """Deliver the buffered commits below version `before`. The runtime replays later ones."""
        for commit, sessions in self._loading.pop(aggregate.id, ()):
            for event in commit.events if commit.version < before else ():
                if event.to == "user":
                    targets = sessions.get(event.user_id, ())
                    if isinstance(event, VoiceServerUpdate):
                        targets = [target for target in targets if target.id == event.session]
                    self._router.send_to_user(event, aggregate, targets)
                elif aggregate.snapshot is not None:
                    self._router.send_to_dm(event, aggregate, aggregate.snapshot)
            self._pump.wake()
