"""The in-memory state that a Cassandra log's reads fill and its commits update."""

from collections.abc import Container, Iterable

from hearth.core.caches import ByteCache
from hearth.store.cassandra.cache import Preloads, RecentNonces
from hearth.store.cassandra.heads import Heads
from hearth.store.cassandra.id_index import IdIndex
from hearth.store.cassandra.journal import Journals
from hearth.store.cassandra.queries import Queries
from hearth.store.cassandra.records import Records
from hearth.store.cassandra.write_ahead import WriteAheadLog


class LogState:
    """The tables behind `wal`, each with its cache."""

    def __init__(self, wal: WriteAheadLog, cache_bytes: int) -> None:
        self.wal = wal
        self.cache = ByteCache(cache_bytes)
        self.queries = Queries(wal)
        self.heads = Heads(self.queries, wal.partitions)
        self.index = IdIndex(self.queries, self.cache)
        self.records = Records(self.queries, self.cache)
        self.journals = Journals(wal, self.queries)
        self.preloaded = Preloads[tuple[int, int], bytes | None]()
        self.nonces = Preloads[bytes, tuple[int, int]]()
        """The message ID of each nonce, and when it expires."""
        self.recent_nonces = RecentNonces()
        self.inherit(wal.partitions)

    def inherit(self, partitions: Iterable[int]) -> None:
        """Note what earlier writers have stored in partitions that were just opened."""
        for partition in partitions:
            self.recent_nonces.raise_floor(self.wal.partitions[partition].checkpoint.max_id)

    def expire(self, in_use: Container[int]) -> None:
        """Free what nobody needs anymore. `in_use` are the aggregates that are being written."""
        self.heads.expire(in_use)
        self.preloaded.expire()
        self.nonces.expire()

    def drop_foreign(self) -> None:
        """Forget the released partitions, which other processes change from now on."""
        self.heads.drop_foreign()
        self.preloaded.retain(self.wal.partitions)
        self.nonces.retain(self.wal.partitions)
