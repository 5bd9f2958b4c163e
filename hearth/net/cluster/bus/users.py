"""Follows the topics of the users who have a session in a worker."""

import asyncio

from hearth.core.commits import Commit, decode_commit
from hearth.core.ports.broker import Position, Topic
from hearth.core.users.models import User
from hearth.net.cluster.bus.records import USER, Committed, DmChanged, Entry, Joined, user_topic
from hearth.net.cluster.bus.replicas import ReplicaFeed
from hearth.net.cluster.bus.subscriber import Subscriber
from hearth.net.gateway.hub import Hub
from hearth.net.workers.stale_state import publish_locally


class UserFeed:
    """The listener for user topics."""

    def __init__(self, hub: Hub, subscriber: Subscriber, replicas: ReplicaFeed) -> None:
        self._hub, self._subscriber, self._replicas = hub, subscriber, replicas

    async def follow(self, user_id: int) -> None:
        """Deliver a user's events from now on. The user needs a pending session. Raises a 503."""
        await asyncio.gather(
            self._subscriber.follow(user_topic(user_id)),
            self._subscriber.check_revocations(None),  # The token may be from a stale cache.
        )
        await self._subscriber.require_current()

    def sweep(self) -> None:
        """Stop following the users whose sessions have ended."""
        topics = self._subscriber.topics(USER)
        self._subscriber.unfollow(topic for topic in topics if not self._is_present(topic.id))

    def _is_present(self, user_id: int) -> bool:
        return user_id in self._hub.by_user or user_id in self._hub.pending_sessions

    def on_entry(self, topic: Topic, position: Position, entry: Entry) -> None:
        if not self._is_present(topic.id):
            self._subscriber.unfollow([topic])
            return
        for record in entry.records:
            if isinstance(record, DmChanged):
                for pending in self._hub.pending_sessions.for_user(topic.id):
                    pending.is_stale = True
            elif isinstance(record, Committed | Joined):
                commit = decode_commit(record.commit)
                if commit.unknown_types:
                    self.on_loss(topic)
                elif isinstance(record, Joined):
                    self._replicas.on_join(topic.id, record.sequence, commit)
                else:
                    self._deliver(commit)
        self._replicas.on_applied(topic, position, entry)

    def on_loss(self, topic: Topic) -> None:
        self._hub.invalidate_user(topic.id)

    def _deliver(self, commit: Commit) -> None:
        """Route a user's events. They are rendered with their aggregate if it is here."""
        runtime = self._hub.runtime
        runtime.users.add(entity for entity in commit.save if isinstance(entity, User))
        replica = self._replicas.followed.get(commit.aggregate_id)
        aggregate = None if replica is None or replica.position is None else replica.aggregate
        aggregate = aggregate or runtime.null_aggregate
        publish_locally(runtime, aggregate, commit.events, members=commit.members)
