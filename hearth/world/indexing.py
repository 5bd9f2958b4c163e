"""The state of the search index in this process."""

import asyncio


class Indexing:
    """Tells whether the index can be searched, and how old its newest gap is.

    `ready` is set once the index has all messages. `renewing` means that some of them still have
    the words of an earlier version. `since` is the monotonic time of the oldest message that is
    missing, or None. `row` is the last row of the journal that the index has. All changes to the
    index hold the lock `turn`.
    """

    def __init__(self) -> None:
        self.ready = False
        self.renewing = False
        self.since: float | None = None
        self.row = 0
        self.turn = asyncio.Lock()

    def behind_s(self, now: float) -> float:
        """Return the age of the oldest missing message in seconds."""
        return 0.0 if self.since is None else max(now - self.since, 0.0)
