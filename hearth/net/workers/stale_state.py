"""Expires the presences and voice states that a previous leader left in replicas.

Both exist only in memory. A new leader republishes those that are still live, which replaces their
objects.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import repeat

from hearth.actions.users.presence import get_presence
from hearth.core.commits import SNAPSHOT_TABLES, Commit, Entity, apply_commit
from hearth.core.errors import ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.partial import CommitMembers, borrow_members
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.users.events import FriendPresence, PresenceUpdate
from hearth.core.users.presence import Presence, SharedPresence, clear_interned_presences
from hearth.core.voice.events import CallDelete, StageInstanceDelete, VoiceStateUpdate
from hearth.core.voice.models import Call, StageInstance, VoiceState
from hearth.net.gateway.audience import EventRouter
from hearth.net.gateway.connection import OFFLINE_DELAY_S
from hearth.net.workers.follower import LeaderClient
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

_VOICE_TABLES = "voice_states", "voice_channels", "stages", "calls"

RETRY_DELAY_S = 1.0
"""Retry delay when the database or the leader is unavailable, in seconds."""

REPLICAS_PER_STEP = 500
"""How many replicas are scanned per event loop iteration."""

StaleEntity = tuple[Aggregate, Entity]

StalePresences = tuple[Aggregate, dict[int, SharedPresence]]


class StaleStateReaper:
    """Expires stale presences after `OFFLINE_DELAY_S`, voice states after `voice_grace_s`."""

    def __init__(
        self, runtime: Runtime, router: EventRouter, leader: LeaderClient, voice_grace_s: float
    ) -> None:
        self._runtime, self._router, self._leader, self._voice_grace_s = (
            runtime,
            router,
            leader,
            voice_grace_s,
        )
        self._unverified: set[int] = set()
        """Users whom a previous leader has shown as online."""
        self._task: asyncio.Task[None] | None = None
        self._unscanned: dict[int, Aggregate] = {}
        self._voice: list[StaleEntity] = []
        self._presences: list[StalePresences] = []

    def start(self, aggregates: Mapping[int, Aggregate], confirmed: asyncio.Event) -> None:
        """Mark these replicas' in-memory state as stale after a leader change.

        Presences are kept longer if it takes a while until all replicas are `confirmed`.
        """
        if self._task is not None:
            self._task.cancel()
        clear_interned_presences()
        for online in self._router.online_friends, self._router.online_in_ready:
            self._unverified |= online
            online.clear()
        self._unscanned, self._voice, self._presences = dict(aggregates), [], []
        self._task = self._runtime.tasks.start(self._reap_later(confirmed), name="leftovers")

    def scan(self, aggregate_id: int) -> None:
        """Record what a replica holds.

        Call this before it gets the first commit of the new leader.
        """
        if (aggregate := self._unscanned.pop(aggregate_id, None)) is not None:
            self._voice += voice_entities(aggregate)
            if aggregate.snapshot is not None and aggregate.snapshot.presences:
                self._presences.append((aggregate, dict(aggregate.snapshot.presences)))

    async def _reap_later(self, confirmed: asyncio.Event) -> None:
        await self._leader.wait_synced()
        await asyncio.sleep(self._voice_grace_s)
        for count, aggregate_id in enumerate([*self._unscanned], 1):
            self.scan(aggregate_id)
            if not count % REPLICAS_PER_STEP:
                await asyncio.sleep(0)
        voice, presences = self._voice, self._presences
        self._unscanned, self._voice, self._presences = {}, [], []
        remove_stale(self._runtime, voice)
        await confirmed.wait()
        await asyncio.sleep(OFFLINE_DELAY_S - self._voice_grace_s)
        removed = [
            (aggregate, presence)
            for aggregate, entries in presences
            for presence in self._stale_presences(aggregate, entries)
        ]
        self._remove(removed)
        self._unverified.update(presence.user_id for _, presence in removed)
        self._unverified -= self._router.online_friends
        for user_id in [*self._unverified]:
            await retry_until_available(partial(self._notify_friends, user_id))
            self._unverified.remove(user_id)

    async def _notify_friends(self, user_id: int) -> None:
        """Show a user as offline to the friends here, unless the leader has a presence for them."""
        runtime = self._runtime
        _, friends = (await runtime.metadata.presence_audiences([user_id]))[user_id]
        is_gone = friends and await get_presence(runtime, user_id) is None
        if is_gone and user_id not in self._router.online_friends:
            offline = [FriendPresence(friend, user_id, None) for friend in friends]
            publish_locally(runtime, runtime.null_aggregate, offline)

    def _stale_presences(
        self, aggregate: Aggregate, entries: Mapping[int, SharedPresence]
    ) -> list[Presence]:
        """Return those of an aggregate's presences that the leader has not replaced."""
        if (
            self._runtime.aggregates.get(aggregate.id) is not aggregate
            or aggregate.snapshot is None
        ):
            return []
        now = aggregate.snapshot.presences
        return [
            presence.for_user(user_id)
            for user_id, presence in entries.items()
            if now.get(user_id) is presence
        ]

    def _remove(self, stale: Iterable[StaleEntity]) -> None:
        for aggregate, entity in stale:
            publish_locally(self._runtime, aggregate, _removal_events(entity), [entity])


async def retry_until_available(work: Callable[[], Awaitable[None]]) -> None:
    """Retry `work` until the database and the leader respond."""
    while True:
        try:
            return await work()
        except (ApiError, DatabaseUnavailableError):
            await asyncio.sleep(RETRY_DELAY_S)


def publish_locally(
    runtime: Runtime,
    aggregate: Aggregate,
    events: Sequence[Event],
    delete: Sequence[Entity] = (),
    members: CommitMembers | None = None,
) -> None:
    """Update a replica and notify local sessions only. Its version stays the same."""
    commit = Commit(aggregate.id, 0, aggregate.version, (), delete, events)
    if delete and aggregate.snapshot is not None:
        aggregate.set_snapshot(apply_commit(aggregate.snapshot, commit), rebuild=False)
        aggregate.mark_cache_stale()
    with borrow_members(aggregate.snapshot, members):
        for receiver in runtime.receivers:
            receiver(aggregate, aggregate.visibility, commit)


def remove_stale(runtime: Runtime, stale: Iterable[StaleEntity]) -> None:
    """Remove the objects that no leader has replaced since they were recorded."""
    for aggregate, entity in stale:
        table, key_field = SNAPSHOT_TABLES[type(entity)]
        if (
            runtime.aggregates.get(aggregate.id) is aggregate
            and getattr(aggregate.snapshot, table).get(getattr(entity, key_field)) is entity
        ):
            publish_locally(runtime, aggregate, _removal_events(entity), [entity])


def voice_entities(aggregate: Aggregate) -> Iterator[StaleEntity]:
    """Yield a replica's voice objects, which exist only in memory."""
    for table in _VOICE_TABLES if aggregate.snapshot is not None else ():
        if entries := getattr(aggregate.snapshot, table):
            yield from zip(repeat(aggregate), entries.values())


def _removal_events(entity: Entity) -> list[Event]:
    """Return the events that announce an object's removal."""
    match entity:
        case Presence():
            return [PresenceUpdate(entity.user_id, None)]
        case VoiceState():
            return [VoiceStateUpdate(entity, None, gone=True)]
        case StageInstance():
            return [StageInstanceDelete(entity)]
        case Call():
            return [CallDelete(entity)]
        case _:
            return []
