"""Has leaders flush the read states and mentions that a login is about to read from SQL.

Only leaders with recent activity are asked, and a slow one costs a stale badge, not the login.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from typing import TypeVar

from hearth.core.commits import decode_commit
from hearth.core.errors import ApiError
from hearth.core.ids import first_id
from hearth.core.messages.events import MessageAck
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.cluster.bus.records import Committed, read_entry, user_topic
from hearth.net.cluster.bus.replicas import ReplicaFeed
from hearth.net.cluster.bus.subscriber import Subscriber
from hearth.net.cluster.router import Router
from hearth.net.workers.connection import ONLY_MENTIONS, FrameKind
from hearth.runtime.caches.read_states import ReadStateBuffer
from hearth.runtime.runtime import Runtime

T = TypeVar("T")

RECENT_MS = 10_000
"""The age from which a message or read mark is assumed to be in SQL."""

FLUSH_TIMEOUT_S = 2.0


class ClusterReadStates(ReadStateBuffer):
    """A cluster worker's view of the leaders' buffers."""

    def __init__(
        self, runtime: Runtime, router: Router, subscriber: Subscriber, replicas: ReplicaFeed
    ) -> None:
        super().__init__(runtime.metadata, runtime.tasks)
        self._runtime, self._router = runtime, router
        self._subscriber, self._replicas = subscriber, replicas

    async def read_flushed(self, user_id: int, read: Callable[[], Awaitable[T]]) -> T:
        """Query at once, and again in the rare case that a leader has had something to flush."""
        result, aggregate_ids = await asyncio.gather(read(), self._find_recent_marks(user_id))
        if not aggregate_ids:
            return result
        await self._flush_leaders(aggregate_ids)
        return await read()

    async def _find_recent_marks(self, user_id: int) -> list[int]:
        """Return the aggregates of the read marks in the last entry of a followed user's topic."""
        topic, entry = user_topic(user_id), None
        if (position := self._subscriber.position(topic)) is not None:
            with suppress(StorageUnavailableError):
                entry = await read_entry(self._subscriber.broker, topic, position)
        since_ms = self._runtime.wall_ms() - RECENT_MS
        aggregate_ids = [
            await self._runtime.aggregate_id_of(event.channel)
            for record in (entry.records if entry else ())
            if isinstance(record, Committed)
            for event in decode_commit(record.commit).events
            if isinstance(event, MessageAck) and event.version > since_ms
        ]
        return [*filter(None, aggregate_ids)]

    async def flush_mentions(self, aggregate_ids: Iterable[int]) -> None:
        """Have the mentions in these aggregates' newest messages counted."""
        oldest = first_id(self._runtime.wall_ms() - RECENT_MS)
        replicas = filter(None, map(self._replicas.followed.get, aggregate_ids))
        recent_ids = (each.id for each in replicas if each.newest_message_id > oldest)
        await self._flush_leaders(recent_ids, ONLY_MENTIONS)

    async def _flush_leaders(self, aggregate_ids: Iterable[int], payload: bytes = b"") -> None:
        if links := {*filter(None, map(self._router.link_for, aggregate_ids))}:
            flushes = (self._router.request(link, FrameKind.FLUSH, payload) for link in links)
            with suppress(ApiError, TimeoutError):
                await asyncio.wait_for(asyncio.gather(*flushes), FLUSH_TIMEOUT_S)
