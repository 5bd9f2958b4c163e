"""The state of the search index in this process."""

import asyncio
from collections import OrderedDict
from collections.abc import Callable, Iterable

from msgspec import Struct

from hearth.core.messages.search.index import IndexedAggregate, SearchIndex


class FollowedJournal(Struct):
    """The indexed aggregates of one journal, which follow it together."""

    ids: set[int]
    cursor: int | None = None
    """The last row applied to all of them, once known. Their stored cursors can be older."""
    checkpoint_at: float | None = None
    """When to store `cursor` for all of them, if it has moved."""

    def is_due(self, now: float) -> bool:
        """Return whether it is time for a checkpoint."""
        return self.checkpoint_at is not None and self.checkpoint_at <= now

    @property
    def any_id(self) -> int:
        """An aggregate that stands for the partition."""
        return next(iter(self.ids))


class IndexCatalog:
    """A lazy index's contents, arranged so that finding work never walks all aggregates."""

    def __init__(
        self, journal_of: Callable[[int], int], stored: Iterable[IndexedAggregate]
    ) -> None:
        self._journal_of = journal_of
        self.entries = OrderedDict[int, IndexedAggregate]()
        """Least recently searched first."""
        self.journals: dict[int, FollowedJournal] = {}
        self.unbuilt: dict[int, IndexedAggregate] = {}
        self.evicting: dict[int, IndexedAggregate] = {}
        for entry in sorted(stored, key=lambda entry: entry.used_at_ms):
            self.put(entry)

    def put(self, entry: IndexedAggregate) -> None:
        """Add or replace an entry."""
        id, number = entry.id, self._journal_of(entry.id)
        if self.entries.get(id, entry).used_at_ms != entry.used_at_ms:
            self.entries.move_to_end(id)
        self.entries[id] = entry
        self.unbuilt.pop(id, None)  # It goes to the end, so that the others take turns.
        journal = self.journals.setdefault(number, FollowedJournal(set()))
        if entry.is_evicting:
            self.evicting[id] = entry
            journal.ids.discard(id)
            if not journal.ids:
                del self.journals[number]
        else:
            journal.ids.add(id)
            if not entry.progress.built:
                self.unbuilt[id] = entry

    def cursor_of(self, entry: IndexedAggregate) -> int:
        """Return the last row applied to an aggregate that is not being evicted."""
        return max(entry.progress.cursor, self.journals[self._journal_of(entry.id)].cursor or 0)


class SearchState:
    """The search index's readiness and lag.

    `ready` is set once all messages are indexed. `reindexing` means that some were tokenized by an
    older version. `behind_since` is the monotonic time of the oldest unindexed message, or None.
    Hold `lock` to modify the index.
    """

    def __init__(self, index: SearchIndex | None, *, is_lazy: bool = False) -> None:
        self.index = index
        self.is_lazy = is_lazy
        """Whether an aggregate is indexed only once someone searches it."""
        self.aggregates: IndexCatalog | None = None
        """A lazy index's contents, or None until they are loaded."""
        self.keep_foreign_until = 0.0
        """The monotonic time until which a lazy index keeps other leaders' aggregates."""
        self.wakeup = asyncio.Event()
        self.ready = is_lazy
        self.reindexing = False
        self.behind_since: float | None = None
        self.lock = asyncio.Lock()

    def lag_s(self, now: float) -> float:
        """Return the age of the oldest missing message in seconds."""
        return 0.0 if self.behind_since is None else max(now - self.behind_since, 0.0)
