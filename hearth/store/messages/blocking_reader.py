"""Runs a series of history reads in the calling thread, which saves a handoff for each."""

from collections.abc import Awaitable, Callable, Sequence
from typing import TypeVar

from hearth.core.messages.log import HistoryReader, MessageMarks
from hearth.store.messages.tables import LogTables

R = TypeVar("R")


def run_blocking(tables: LogTables, reads: Callable[[HistoryReader], Awaitable[R]]) -> R:
    """Return the result of `reads`. It needs no event loop, because the reader never suspends."""
    try:
        next(reads(_BlockingReader(tables)).__await__())
    except StopIteration as finished:
        return finished.value
    raise RuntimeError("the reads have awaited something other than their reader")


class _BlockingReader:
    def __init__(self, tables: LogTables) -> None:
        self._tables = tables

    async def page(self, channel_id: int, limit: int, *, after: int) -> list[bytes]:
        return self._tables.page_forward(channel_id, limit, after)

    async def count_after(self, channel_id: int, after: int, limit: int) -> int:
        count, _ = self._tables.count_after(channel_id, after, limit)
        return count

    async def load_marks(
        self, channel_id: int, ids: Sequence[int], user_id: int
    ) -> dict[int, MessageMarks]:
        with self._tables.env.begin() as txn:
            return self._tables.marks.read(txn, channel_id, ids, user_id)

    async def mark_users(
        self, channel_id: int, id: int, name: bytes, after: int, limit: int
    ) -> list[int]:
        with self._tables.env.begin() as txn:
            return self._tables.marks.mark_users(txn, channel_id, id, name, after, limit)
