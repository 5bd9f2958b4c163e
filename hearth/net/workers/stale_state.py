"""Expires the voice states that a previous leader left in replicas.

They exist only in memory. A new leader republishes those that are still live, which replaces their
objects.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from itertools import repeat

from hearth.core.commits import SNAPSHOT_TABLES, Commit, Entity, apply_commit
from hearth.core.errors import ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.partial import CommitMembers, borrow_members
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.voice.events import CallDelete, StageInstanceDelete, VoiceStateUpdate
from hearth.core.voice.models import Call, StageInstance, VoiceState
from hearth.net.workers.follower import LeaderClient
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

_VOICE_TABLES = "voice_states", "voice_channels", "stages", "calls"

RETRY_DELAY_S = 1.0
"""Retry delay when the database or the leader is unavailable, in seconds."""

REPLICAS_PER_STEP = 500
"""How many replicas are scanned per event loop iteration."""

StaleEntity = tuple[Aggregate, Entity]


class StaleStateReaper:
    """Expires stale voice states after `voice_grace_s`."""

    def __init__(self, runtime: Runtime, leader: LeaderClient, voice_grace_s: float) -> None:
        self._runtime, self._leader, self._voice_grace_s = runtime, leader, voice_grace_s
        self._task: asyncio.Task[None] | None = None
        self._unscanned: dict[int, Aggregate] = {}
        self._voice: list[StaleEntity] = []

    def start(self, aggregates: Mapping[int, Aggregate]) -> None:
        """Mark these replicas' in-memory state as stale after a leader change."""
        if self._task is not None:
            self._task.cancel()
        self._unscanned, self._voice = dict(aggregates), []
        self._task = self._runtime.tasks.start(self._reap_later(), name="leftovers")

    def scan(self, aggregate_id: int) -> None:
        """Record what a replica holds.

        Call this before it gets the first commit of the new leader.
        """
        if (aggregate := self._unscanned.pop(aggregate_id, None)) is not None:
            self._voice += voice_entities(aggregate)

    async def _reap_later(self) -> None:
        await self._leader.wait_synced()
        await asyncio.sleep(self._voice_grace_s)
        for count, aggregate_id in enumerate([*self._unscanned], 1):
            self.scan(aggregate_id)
            if not count % REPLICAS_PER_STEP:
                await asyncio.sleep(0)
        voice, self._voice = self._voice, []
        remove_stale(self._runtime, voice)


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
        case VoiceState():
            return [VoiceStateUpdate(entity, None, gone=True)]
        case StageInstance():
            return [StageInstanceDelete(entity)]
        case Call():
            return [CallDelete(entity)]
        case _:
            return []
