"""The state of the search index in this process."""

import asyncio

from hearth.core.messages.search.index import SearchIndex


class SearchState:
    """Tells whether the index can be searched, and how old its newest gap is.

    `ready` is set once the index has all messages. `reindexing` means that some of them still have
    the words of an earlier version. `behind_since` is the monotonic time of the oldest message that
    is missing, or None. `row` is the last row of the journal that the index has. All changes to the
    index hold the lock `lock`.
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
