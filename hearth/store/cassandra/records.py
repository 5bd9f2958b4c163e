"""Reads messages and their marks by ID, through the cache."""

import asyncio
import logging
from collections.abc import Collection, Iterable, Mapping
from itertools import product

from msgspec import Struct, field

from hearth.core.batches import batched
from hearth.core.caches import ByteCache
from hearth.core.ids import MAX_ID
from hearth.core.messages.log_rules import Tally
from hearth.core.messages.record import CorruptRecordError, verify_checksum
from hearth.store.cassandra.heads import Head, next_version
from hearth.store.cassandra.queries import Queries
from hearth.store.cassandra.tables import BUCKET_BITS, MAX_PAGE_IN_VALUES, decode_tallies
from hearth.store.messages.tables import message_key

logger = logging.getLogger(__name__)

_TALLY_BYTES = 250

_ABSENT = object()
"""Cached for an ID without a message, because replies keep referring to deleted ones."""

_MESSAGES = (
    "SELECT id, value, tallies FROM {}.messages"
    " WHERE channel_id = ? AND bucket IN ? AND id IN ? AND item = 0x"
)
_MARKS = (
    "SELECT id, name, user_id FROM {}.marks"
    " WHERE channel_id = ? AND id IN ? AND name IN ? AND user_id IN ?"
)


class StoredMessage(Struct, frozen=True, gc=False):
    """A row of `messages`. Its record is None if it is corrupt."""

    record: bytes | None
    tallies: tuple[Tally, ...] = ()
    version: int = field(default_factory=next_version)


class Records:
    """Caches only the channels with a current head, because only their commits are seen here."""

    def __init__(self, queries: Queries, cache: ByteCache) -> None:
        self.damaged: set[tuple[int, int]] = set()
        self._queries = queries
        self._cache = cache

    def cached(self, head: Head, id: int) -> StoredMessage | None:
        """Return a message if it is in the cache."""
        message = self._cache.get((head.cache_id, id))
        return None if message is _ABSENT else message

    def remember(self, head: Head, id: int, message: StoredMessage | None) -> None:
        """Cache a message, or drop a deleted one."""
        if message is None:
            self._cache.discard((head.cache_id, id))
        else:
            size = len(message.record or b"") + _TALLY_BYTES * len(message.tallies)
            self._cache.put((head.cache_id, id), message, size)

    async def load(self, head: Head, ids: Iterable[int]) -> dict[int, StoredMessage]:
        """Return those messages that exist, with one query per page of uncached ones."""
        found: dict[int, StoredMessage] = {}
        missing: set[int] = set()
        top = (head.last_id or 0) if head.version else MAX_ID
        for id in ids:
            if (message := self.cached(head, id)) is not None:
                found[id] = message
            elif 0 <= id <= top and self._cache.get((head.cache_id, id)) is not _ABSENT:
                missing.add(id)
        if missing and head.channel_id <= MAX_ID:
            reads = (
                self._read(head, some) for some in batched(sorted(missing), MAX_PAGE_IN_VALUES)
            )
            for messages in await asyncio.gather(*reads):
                found |= messages
        return found

    async def own_marks(
        self, head: Head, messages: Mapping[int, StoredMessage], user_id: int
    ) -> dict[int, list[bytes]]:
        """Return the names of a user's marks on messages that have tallies."""
        own: dict[int, list[bytes]] = {}
        missing: dict[int, list[bytes]] = {}
        for id, message in messages.items():
            if message.tallies and user_id:
                cached = self._cache.get(("own", message.version, user_id))
                if cached is None:
                    missing[id] = []
                else:
                    own[id] = cached
        names = {tally.name for id in missing for tally in messages[id].tallies}
        for id, name, _ in await self.find_marks(head, missing, names, [user_id]):
            missing[id].append(name)
        for id, found in missing.items() if head.version else ():
            key = "own", messages[id].version, user_id
            self._cache.put(key, found, _TALLY_BYTES * len(found))
        return own | missing

    async def find_marks(
        self, head: Head, ids: Collection[int], names: Collection[bytes], user_ids: Collection[int]
    ) -> list[tuple[int, bytes, int]]:
        """Return the existing combinations. Pass either one name or one user."""
        if not ids:
            return []
        split = (batched([*values], MAX_PAGE_IN_VALUES) for values in (ids, names, user_ids))
        reads = (
            self._queries.select(_MARKS, head.channel_id, *lists, version=head.version)
            for lists in product(*split)
        )
        return [(row[0], row[1], row[2]) for rows in await asyncio.gather(*reads) for row in rows]

    async def _read(self, head: Head, ids: list[int]) -> dict[int, StoredMessage]:
        version, edit_version = head.version, head.edit_version
        buckets = sorted({id >> BUCKET_BITS for id in ids})
        rows = await self._queries.select(_MESSAGES, head.channel_id, buckets, ids, version=version)
        found: dict[int, StoredMessage] = {}
        for id, value, tallies in rows:
            if (cached := self.cached(head, id)) is not None:
                found[id] = cached
            elif value is not None:
                record = self._verify(head.channel_id, id, value)
                found[id] = StoredMessage(record, decode_tallies(tallies) if tallies else ())
                if edit_version and edit_version == head.edit_version:
                    self.remember(head, id, found[id])
        if version and version == head.version:
            for id in ids - found.keys():
                self._cache.put((head.cache_id, id), _ABSENT)
        return found

    def _verify(self, channel_id: int, id: int, stored: bytes) -> bytes | None:
        try:
            return verify_checksum(message_key.pack(channel_id, id), stored)
        except CorruptRecordError as error:
            if (channel_id, id) not in self.damaged:
                self.damaged.add((channel_id, id))
                logger.error("damaged message channel=%d id=%d reason=%s", channel_id, id, error)
            return None
