"""The state of the search index in this process."""

import asyncio

from hearth.core.messages.search.index import IndexedAggregate, SearchIndex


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
        self.aggregates: dict[int, IndexedAggregate] | None = None
        """What a lazy index contains, or None until that is loaded."""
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
