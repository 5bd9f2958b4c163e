"""The state of the search index in this process."""

import asyncio

from hearth.core.messages.search.index import SearchIndex


class SearchState:
    """The search index's readiness and lag.

    `ready` is set once all messages are indexed. `reindexing` means that some were tokenized by an
    older version. `behind_since` is the monotonic time of the oldest unindexed message, or None.
    `row` is the last indexed journal row. Hold `lock` to modify the index.
    """

    def __init__(self, index: SearchIndex | None) -> None:
        self.index = index
        self.ready = False
        self.reindexing = False
        self.behind_since: float | None = None
        self.row = 0
        self.lock = asyncio.Lock()

    def lag_s(self, now: float) -> float:
        """Return the age of the oldest missing message in seconds."""
        return 0.0 if self.behind_since is None else max(now - self.behind_since, 0.0)
