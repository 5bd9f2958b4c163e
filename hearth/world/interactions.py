"""Interactions in the memory of the owner: those that wait for a bot, and the recent answered ones.

An answer must not wait for SQL, so rows are written together a moment later.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from itertools import islice
from typing import Generic, TypeVar

from msgspec import Struct, field

from hearth.core.models.interactions import EphemeralMessage, Interaction
from hearth.core.ports.directory import Directory
from hearth.core.ports.failures import Conflict, StorageFull
from hearth.core.ports.interactions import Endpoints
from hearth.edge.tasks import Tasks

logger = logging.getLogger(__name__)

WRITE_AFTER_S = 0.25
"""Seconds until a change is written. A crash before that loses the change."""

RETRY_S = 5.0
"""Seconds until the next attempt if the database refuses to write."""

MOST_KEPT = 2000
"""Maximum written rows of one kind that stay in memory."""

MOST_UNWRITTEN = 50_000
"""Maximum rows of one kind that wait for a database which refuses to write."""

Row = TypeVar("Row", Interaction, EphemeralMessage)


class Waiting(Struct, kw_only=True):
    """An interaction without an answer. `deadline` is in monotonic seconds."""

    interaction: Interaction
    nonce: str | int | None
    deadline: float
    custom_id: str = ""
    """That of the component or the modal."""
    by_http: bool = False
    offline: bool = False
    """Whether the bot uses the gateway, and appeared offline when the interaction began."""
    refused: bool = False
    """Whether a callback was refused."""
    answering: bool = False
    """Whether a callback is running."""
    over: asyncio.Event = field(default_factory=asyncio.Event)
    """Set once the interaction has an answer or has failed."""


class RecentRows(Generic[Row]):
    """The rows of one table: the recent ones from memory, all others from SQL."""

    def __init__(
        self, read: Callable[[int], Awaitable[Row | None]], changed: Callable[[], None]
    ) -> None:
        self._read: Callable[[int], Awaitable[Row | None]] = read
        self._changed = changed
        self._rows: dict[int, Row | None] = {}
        """The rows by ID, from the oldest change on. None is a deleted row."""
        self._unwritten: dict[int, Row] = {}

    def get(self, id: int) -> Row | None:
        """Return the present form of a row that was found a moment ago, or None."""
        return self._rows.get(id)

    async def find(self, id: int) -> Row | None:
        """Return a row, or None."""
        if id in self._rows:
            row = self._rows[id] = self._rows.pop(id)
            return row
        row = await self._read(id)
        if row is None:
            return self._rows.get(id)
        self._forget_old()
        return self._rows.setdefault(id, row)

    def remember(self, row: Row) -> None:
        """Keep a row in memory for a while, without writing it."""
        self._rows[row.id] = row
        self._forget_old()

    def save(self, row: Row) -> None:
        """Add or replace a row."""
        self._rows.pop(row.id, None)
        self._rows[row.id] = self._unwritten[row.id] = row
        self._changed()

    def delete(self, row: Row) -> None:
        """Delete a row."""
        self.save(row)
        self._rows[row.id] = None

    async def write(self, directory: Directory) -> None:
        """Write all changes. Raises `StorageFull`; the changes then go on waiting."""
        while len(self._unwritten) > MOST_UNWRITTEN:
            oldest = next(iter(self._unwritten))
            del self._unwritten[oldest], self._rows[oldest]
        if changes := {id: (row, self._rows[id]) for id, row in self._unwritten.items()}:
            save = [now for _, now in changes.values() if now is not None]
            await directory.commit(save, [row for row, now in changes.values() if now is None])
        for id, (_, written) in changes.items():
            if self._rows[id] is written:
                del self._unwritten[id]
        self._forget_old()

    def _forget_old(self) -> None:
        for id in list(islice(self._rows, max(0, len(self._rows) - MOST_KEPT))):
            if id not in self._unwritten:
                del self._rows[id]


class Interactions:
    """The interactions and ephemeral messages of the homes that this process owns."""

    def __init__(self, directory: Directory, tasks: Tasks) -> None:
        self._directory = directory
        self._tasks = tasks
        self.waiting: dict[int, Waiting] = {}
        """Interactions without an answer by ID, oldest first."""
        self.watching = False
        """Whether a task watches the deadlines."""
        self.answered = RecentRows(directory.interaction, self._changed)
        self.ephemeral = RecentRows(directory.ephemeral_message, self._changed)
        self.endpoints: Endpoints | None = None
        """The client for interactions by HTTP, if the operator switched them on."""
        self._planned = False
        self._lock = asyncio.Lock()

    async def flush(self) -> None:
        """Write all changes now. If the database refuses, they are written later."""
        async with self._lock:
            try:
                await self.answered.write(self._directory)
                await self.ephemeral.write(self._directory)
            except (
                Conflict
            ):  # A channel or user was deleted meanwhile. The next write skips its rows.
                self._changed()
            except StorageFull as error:
                logger.warning("interactions not saved reason=%s", error.reason)
                self._changed(RETRY_S)

    def _changed(self, wait_s: float = WRITE_AFTER_S) -> None:
        if not self._planned:
            self._planned = True
            with suppress(RuntimeError):  # The process is stopping, and writes at its end.
                self._tasks.start(self._write_soon(wait_s), name="interactions")

    async def _write_soon(self, wait_s: float) -> None:
        await asyncio.sleep(wait_s)
        self._planned = False
        await self.flush()
