"""Merges a channel's files into one sorted, deduplicated message stream."""

import heapq
from collections.abc import Callable, Iterable, Iterator
from typing import Generic, NamedTuple, TypeVar

SORT_WINDOW_SIZE = 20_000
"""Messages that are sorted in memory at once, if a file is not in ascending order."""

T = TypeVar("T")


class SortedRun(NamedTuple, Generic[T]):
    """The messages of one file with their IDs. `read` yields them in ascending order."""

    first_id: int
    read: Callable[[], Iterator[tuple[int, T]]]


def merge_runs(runs: list[SortedRun[T]]) -> Iterator[tuple[int, T]]:
    """Yield each ID once, from the earliest of the `runs` that has it.

    A file is opened only when its first message is due, so thousands of parts cost no memory.
    """
    unopened = sorted(enumerate(runs), key=lambda item: item[1].first_id, reverse=True)
    heads: list[tuple[int, int, T, Iterator[tuple[int, T]]]] = []
    last_id = 0
    while heads or unopened:
        if unopened and (not heads or unopened[-1][1].first_id <= heads[0][0]):
            rank, run = unopened.pop()
            rest = run.read()
        else:
            id, rank, message, rest = heapq.heappop(heads)
            if id > last_id:
                last_id = id
                yield id, message
        if following := next(rest, None):
            heapq.heappush(heads, (following[0], rank, following[1], rest))


def sort_in_windows(
    read: Callable[[], Iterable[tuple[int, T]]], after: int
) -> Iterator[tuple[int, T]]:
    """Yield the messages of an unordered file by ID. The file is read once for each window."""
    while True:
        later = (entry for entry in read() if entry[0] > after)
        window = heapq.nsmallest(SORT_WINDOW_SIZE, later, key=lambda entry: entry[0])
        yield from window
        if len(window) < SORT_WINDOW_SIZE:
            return
        after = window[-1][0]
