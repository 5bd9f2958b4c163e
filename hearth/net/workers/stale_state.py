"""Expires the voice states that a previous leader left in replicas.

They exist only in memory. A new leader republishes those that are still live, which replaces their
objects.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from itertools import repeat

from hearth.core.commits import SNAPSHOT_TABLES, Commit, Entity, apply_commit
from hearth.core.errors import ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.partial import CommitMembers, borrow_members
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.voice.events import CallDelete, StageInstanceDelete, VoiceStateUpdate
from hearth.core.voice.models import Call, StageInstance, VoiceState
from hearth.runtime.aggregate import UNCONFIRMED, Aggregate
from hearth.runtime.runtime import Runtime

_VOICE_TABLES = "voice_states", "voice_channels", "stages", "calls"

RETRY_DELAY_S = 1.0
"""Retry delay when the database or the leader is unavailable, in seconds."""

StaleEntity = tuple[Aggregate, Entity]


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
        runtime.notify_receivers(aggregate, aggregate.visibility, commit)


def remove_stale(runtime: Runtime, stale: Iterable[StaleEntity]) -> None:
    """Remove the objects that no leader has replaced since they were recorded."""
    for aggregate, entity in stale:
        table, key_field = SNAPSHOT_TABLES[type(entity)]
        if (
            runtime.aggregates.get(aggregate.id) is aggregate
            and aggregate.version != UNCONFIRMED  # Yet another leader gets its own grace period.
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
