"""The state of the search index in this process."""

import asyncio
from math import inf

from msgspec import Struct, field

from hearth.core.messages.search.index import IndexedAggregate, IndexProgress, SearchIndex
from hearth.core.messages.search.shards import ShardFiles, ShardSnapshot
from hearth.util.fair_queue import FairQueue


class Shard(Struct):
    """The part of the index that follows one journal. Hold `lock` to modify it."""

    journal: int
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    progress: IndexProgress | None = None
    """The stored progress, or None if the file must be read again."""
    aggregates: dict[int, IndexedAggregate] = {}
    """The guilds and DMs of a partition that someone has searched."""
    unfinished: dict[int, IndexedAggregate] = {}
    """Those that are being built or evicted. They take turns."""
    ready_row: int = 0
    """The end of the journal when the file was read. Searches wait for this row."""
    followed_at: float = -inf
    searched_at: float = -inf
    size: tuple[int, int] | None = None
    """The documents and bytes, or None after a change."""
    epoch: int | None = None
    """The partition's epoch in which the shard was opened."""
    opening: asyncio.Task[None] | None = None
    unused_since: float | None = None
    snapshot: ShardSnapshot | None = None
    has_unread_files: bool = False
    """Whether any document may still lack the words of its text files."""

    @property
    def cursor(self) -> int:
        """The last journal row that was applied."""
        return -1 if self.progress is None else self.progress.cursor

    def remember(self, entry: IndexedAggregate) -> None:
        """Add or replace the state of an aggregate."""
        self.aggregates[entry.id] = entry
        self.unfinished.pop(entry.id, None)
        if entry.is_evicting or not entry.progress.built:
            self.unfinished[entry.id] = entry


class SearchState:
    """The search index's shards, readiness and lag.

    `ready` is set once all messages are indexed. `reindexing` means that some were tokenized by an
    older version. `behind_since` is the monotonic time of the oldest unindexed message, or None.
    """

    def __init__(self, index: SearchIndex | None, files: ShardFiles | None = None) -> None:
        self.index = index
        """The only shard of an unpartitioned log."""
        self.files = files
        """The shards of a partitioned log."""
        self.is_lazy = files is not None
        """Whether an aggregate is indexed only once someone searches it."""
        self.shards = {} if index is None or self.is_lazy else {0: Shard(0)}
        self.discovered: dict[int, int] = {}
        """The epoch in which each partition was checked for a snapshot."""
        self.wakeup, self.built = asyncio.Event(), asyncio.Event()
        self.maintenance_lock = asyncio.Lock()
        self.user_lookups = FairQueue()
        """Lookups scan names and postings, so together they get only one reader thread."""
        self.ready = self.is_lazy
        self.reindexing = False
        self.behind_since: float | None = None
        self.files_wakeup = asyncio.Event()
        self.files_behind_since: float | None = None
        """When the reading of the current backlog of text files began."""

    def shard(self, journal: int) -> Shard:
        """Return the state of a journal's shard, which may not be open."""
        return self.shards.get(journal) or self.shards.setdefault(journal, Shard(journal))

    def index_of(self, journal: int) -> SearchIndex:
        """Return the file of a journal's shard."""
        assert self.index is not None
        return self.index if self.files is None else self.files.get(journal)

    def indexes(self) -> list[SearchIndex]:
        """Return all files."""
        return [*map(self.index_of, self._stored())]

    def _stored(self) -> list[int]:
        return [*self.shards] if self.files is None else self.files.partitions()

    async def count(self) -> int:
        """Return the number of documents in all files. Unchanged ones can stay closed."""
        sizes = [(journal, self.shard(journal).size) for journal in self._stored()]
        return sum([size[0] if size else await self.index_of(n).count() for n, size in sizes])

    def lag_s(self, now: float) -> float:
        """Return the age of the oldest missing message in seconds."""
        return 0.0 if self.behind_since is None else max(now - self.behind_since, 0.0)
