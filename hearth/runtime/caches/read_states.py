"""A write-behind buffer for read states, flushed to SQL every two seconds."""

import asyncio
import logging
from collections.abc import AsyncGenerator, Awaitable, Callable, Collection, Iterable, Sequence
from contextlib import asynccontextmanager
from typing import TypeVar

from hearth.core.outbox import StreamPosition
from hearth.core.ports.errors import ConflictError, DatabaseUnavailableError, StorageError
from hearth.core.users.models import ReadState
from hearth.runtime.metadata import MetadataStore
from hearth.util.tasks import BackgroundTasks

T = TypeVar("T")

logger = logging.getLogger(__name__)

FLUSH_DELAY_S = 2.0
"""Seconds until a read state is flushed. A crash before then loses it."""

CLUSTER_FLUSH_DELAY_S = 0.1
"""The delay in a cluster, where a login reads SQL without asking every leader to flush."""


class ReadStateBuffer:
    """Read states that have not been flushed yet."""

    def __init__(
        self, metadata: MetadataStore, tasks: BackgroundTasks, *, has_peers: bool = False
    ) -> None:
        self._has_peers = has_peers
        self.has_failed = False
        """Whether the last flush has to be repeated."""
        self.before_write: (
            Callable[[Collection[int]], Awaitable[Sequence[StreamPosition]]] | None
        ) = None
        """Called with the users of each flush. Its result joins the transaction."""
        self._metadata = metadata
        self._tasks = tasks
        self._pending: dict[tuple[int, int], ReadState] = {}
        self._in_flight: dict[tuple[int, int], ReadState] = {}
        """Read states that are being flushed."""
        self._rewinds: set[tuple[int, int]] = set()
        """Pending read states that mark messages as unread."""
        self._flush_task: asyncio.Task[None] | None = None
        self._lock = asyncio.Lock()

    def set(
        self,
        user_id: int,
        channel_id: int,
        message_id: int,
        *,
        rewind: bool = False,
        at_ms: int = 0,
    ) -> None:
        """Record that a user has read a channel up to a message.

        The position moves backward only with `rewind`, which happened at `at_ms`.
        """
        key = user_id, channel_id
        before = self._pending.get(key)
        if rewind:
            self._rewinds.add(key)
        elif before is not None and message_id <= before.last_message_id:
            return
        self._pending[key] = ReadState(
            user_id=user_id,
            channel_id=channel_id,
            last_message_id=message_id,
            unread_at_ms=at_ms if rewind else 0,
        )
        if self._flush_task is None or self._flush_task.done():
            self._flush_task = self._tasks.start(self._flush_later(), name="read-marks")

    def advance_unwritten(self, user_id: int, channel_id: int, message_id: int) -> None:
        """Follow a position that bypasses this buffer, so that no earlier rewind overwrites it."""
        key = user_id, channel_id
        if key in self._rewinds or key in self._in_flight:
            self.set(user_id, channel_id, message_id)

    def discard(self, user_id: int, channel_id: int) -> None:
        """Drop a pending read state."""
        self._pending.pop((user_id, channel_id), None)
        self._rewinds.discard((user_id, channel_id))

    def has_unwritten(self, user_id: int) -> bool:
        """Return whether this user may have unflushed read states."""
        return self._lock.locked() or any(reader == user_id for reader, _ in self._pending)

    def unwritten(self, channel_id: int) -> dict[int, int]:
        """Return a channel's unflushed read positions by user."""
        return {
            user_id: state.last_message_id
            for states in (self._in_flight, self._pending)
            for (user_id, state_channel_id), state in states.items()
            if state_channel_id == channel_id
        }

    @asynccontextmanager
    async def lookup(
        self, keys: Collection[tuple[int, int]]
    ) -> AsyncGenerator[Callable[[tuple[int, int]], ReadState | None]]:
        """Yield a getter for the current states of (user, channel) pairs. Flushes wait for it."""
        async with self._lock:
            states = await self._metadata.find_read_states(keys)
            stored = {(state.user_id, state.channel_id): state for state in states}
            yield lambda key: self._pending.get(key) or stored.get(key)

    async def read_flushed(self, user_id: int, read: Callable[[], Awaitable[T]]) -> T:
        """Return the result of a query that must see all of a user's read states."""
        if self.has_unwritten(user_id):
            await self.flush()
        return await read()

    async def flush_mentions(self, aggregate_ids: Iterable[int]) -> None:
        """Have other leaders count these aggregates' mentions. One machine has no others."""

    async def flush(self) -> None:
        """Write all pending read states."""
        async with self._lock:
            states, self._pending = self._pending, {}
            self._in_flight = states
            if not states:
                self.has_failed = False
                return
            rewind, self._rewinds = self._rewinds, set()
            try:
                user_ids = {user_id for user_id, _ in states}
                positions = await self.before_write(user_ids) if self.before_write else ()
                await self._metadata.mark_read(
                    [state for key, state in states.items() if key not in rewind],
                    [state for key, state in states.items() if key in rewind],
                    positions,
                )
                self.has_failed = False
            # In a conflict, another leader was deleting a user. The next write skips their rows.
            except (DatabaseUnavailableError, ConflictError):
                self.has_failed = True
                self._requeue(states, rewind)
            except StorageError:
                logger.warning("disk full, read states lost=%d", len(states))
            finally:
                self._in_flight = {}

    def _requeue(
        self, states: dict[tuple[int, int], ReadState], rewind: Collection[tuple[int, int]]
    ) -> None:
        """Requeue read states. Newer ones for the same channel win."""
        for key, state in states.items():
            if key in rewind and key in self._pending:
                self._rewinds.add(key)
            elif key not in self._rewinds:
                self.set(
                    *key, state.last_message_id, rewind=key in rewind, at_ms=state.unread_at_ms
                )

    async def _flush_later(self) -> None:
        is_urgent = self._has_peers and not self.has_failed
        await asyncio.sleep(CLUSTER_FLUSH_DELAY_S if is_urgent else FLUSH_DELAY_S)
        self._flush_task = None
        await self.flush()
