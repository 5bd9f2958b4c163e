"""The sorted message IDs of each channel, in the blocks of the `message_ids` table."""

from bisect import bisect_right
from collections.abc import Iterator, Set

from msgspec import Struct

from hearth.core.caches import ByteCache
from hearth.core.ids import MAX_ID
from hearth.store.cassandra.heads import Head
from hearth.store.cassandra.queries import Queries
from hearth.store.cassandra.tables import (
    MAX_BLOCK_IDS,
    IndexEntry,
    decode_block,
    decode_ids,
    encode_blocks,
)

TAIL_BLOCKS = 4
"""Blocks that a commit caches. They cover a page, unless most of their messages were deleted."""

MAX_READ_BLOCKS = 128

_BLOCK_BYTES = 130

_DOWN = "SELECT start, ids FROM {}.message_ids WHERE channel_id = ? AND start <= ? LIMIT ?"
_UP = (
    "SELECT start, ids FROM {}.message_ids WHERE channel_id = ? AND start > ? AND start <= ?"
    " ORDER BY start ASC LIMIT ?"
)

Block = tuple[int, bytes]
"""The start of a block, and its encoded IDs."""


class Run(Struct, frozen=True, gc=False):
    """Adjacent blocks, newest first. The channel's older IDs are below `floor`."""

    blocks: list[Block]
    floor: int


class IdIndex:
    """Reads the index. A channel's *tail*, its newest blocks, is updated by each commit."""

    def __init__(self, queries: Queries, cache: ByteCache) -> None:
        self._queries = queries
        self._cache = cache

    async def around(self, head: Head, id: int, limit: int) -> list[IndexEntry]:
        """Return the entry of `id` if it exists, and up to `limit` on each side, descending."""
        top = min(id, _ceiling(head))
        run = await self._run(head, top, limit + 1) if top >= 0 else None
        older = await self.below(head, top, limit + 1, run)
        if older and older[0][0] != id:
            del older[limit:]
        return [*reversed(await self.above(head, id, limit, run)), *older]

    async def below(
        self, head: Head, top: int, limit: int, run: Run | None = None
    ) -> list[IndexEntry]:
        """Return the last `limit` entries up to `top`, descending. `run` has the block of `top`."""
        found: list[IndexEntry] = []
        top = min(top, _ceiling(head))
        while top >= 0 and len(found) < limit:
            run = run or await self._run(head, top, limit - len(found))
            for _, ids in run.blocks:
                if len(found) < limit:
                    found += [
                        each for each in reversed(decode_block(ids).items()) if each[0] <= top
                    ]
            top, run = run.floor - 1, None
        return found[:limit]

    async def above(
        self, head: Head, after: int, limit: int, run: Run | None = None
    ) -> list[IndexEntry]:
        """Return the first `limit` entries above `after`. `run` has the block of `after`."""
        top = _ceiling(head)
        if after >= top:
            return []
        found: list[IndexEntry] = []
        start = max(after, 0)
        blocks, has_more = (run or await self._run(head, start)).blocks[::-1], True
        while True:
            for start, ids in blocks:  # noqa: B007 - the next read continues there
                if len(found) < limit:
                    found += [each for each in decode_block(ids).items() if after < each[0] <= top]
            after = found[-1][0] if found else after
            if len(found) >= limit or after == top or not has_more:
                return found[:limit]
            blocks, has_more = await self._read(head, _UP, (start, top), limit - len(found))

    async def edit(self, head: Head, added: Set[int], deleted: Set[int]) -> "IndexEdit":
        """Load the blocks that these changes touch, and the newest ID that survives them."""
        blocks: dict[int, bytes] = {}
        floor = _ceiling(head) + 1
        while floor:
            run = await self._run(head, floor - 1)
            blocks.update(run.blocks)
            floor = run.floor
            if not deleted or any(not deleted >= {*decode_ids(ids)} for _, ids in run.blocks):
                break
        tail_floor = floor
        for id in sorted(added | deleted, reverse=True):
            if id < floor:
                run = await self._run(head, id)
                blocks.update(run.blocks)
                floor = run.floor
        return IndexEdit(blocks, tail_floor)

    def set_tail(self, head: Head, tail: Run) -> None:
        """Cache a channel's newest blocks."""
        self._cache.put(("tail", head.cache_id), tail, _size_bytes(tail.blocks))

    async def _run(self, head: Head, top: int, wanted: int = 0) -> Run:
        """Return blocks that include the one for the ID `top`."""
        tail: Run | None = self._cache.get(("tail", head.cache_id))
        if tail is not None and top >= tail.floor:
            return tail
        version = head.version
        blocks, has_more = await self._read(head, _DOWN, (top,), wanted)
        run = Run(blocks, blocks[-1][0] if has_more else 0)
        if version and version == head.version and top == head.last_id:
            self.set_tail(head, run)
        return run

    async def _read(
        self, head: Head, cql: str, bounds: tuple[int, ...], wanted: int
    ) -> tuple[list[Block], bool]:
        """Return the blocks for `wanted` IDs past the first block, and whether more may follow."""
        version = head.version
        key = cql, version, bounds, wanted
        if (cached := self._cache.get(key)) is not None:
            return cached
        # One query must fill a page even if deletions have left a single ID in each block.
        count = min(max(wanted + 1, TAIL_BLOCKS), MAX_READ_BLOCKS)
        rows = await self._queries.select(cql, head.channel_id, *bounds, count, version=version)
        blocks: list[Block] = []
        for start, ids in rows:
            if wanted <= 0 and len(blocks) >= TAIL_BLOCKS:
                break
            wanted -= len(decode_ids(ids)) if blocks else 0
            blocks.append((start, ids))
        result = blocks, len(blocks) < len(rows) or len(rows) == count
        if version:
            self._cache.put(key, result, _size_bytes(blocks))
        return result


class IndexEdit:
    """Changes to the blocks that `IdIndex.edit` loaded."""

    def __init__(self, blocks: dict[int, bytes], tail_floor: int) -> None:
        self._blocks = blocks
        self._starts = sorted({0, *blocks})
        self._tail_floor = tail_floor
        self._decoded: dict[int, dict[int, int]] = {}
        self._prefixes: dict[int, bytes] = {}
        """The prefix of a block's decoded entries. Appending leaves the stored ones encoded."""
        self.growth = 0

    def __contains__(self, id: int) -> bool:
        return id in self._block_of(id)

    def add(self, id: int) -> None:
        """Add an ID that isn't there."""
        self._block_of(id)[id] = 0
        self.growth += 1

    def set_target(self, id: int, target: int) -> None:
        """Set a message's reply target. An edited message's block may not be loaded."""
        if id in self:
            self._block_of(id)[id] = target

    def discard(self, id: int) -> None:
        """Remove an ID if it is there."""
        if id in self:
            del self._block_of(id)[id]
            self.growth -= 1

    def finish(self) -> tuple[list[Block], Run]:
        """Return the changed blocks, of which empty ones must be deleted, and the new tail."""
        changed = [block for block in self._split() if block[1] != self._blocks.get(block[0], b"")]
        blocks = sorted((self._blocks | dict(changed)).items(), reverse=True)
        tail = [(start, ids) for start, ids in blocks if ids and start >= self._tail_floor]
        is_whole = not self._tail_floor and len(tail) <= TAIL_BLOCKS
        del tail[TAIL_BLOCKS:]
        return changed, Run(tail, 0 if is_whole else tail[-1][0])

    def _split(self) -> Iterator[Block]:
        for start, decoded in self._decoded.items():
            prefix, entries = self._prefixes[start], sorted(decoded.items())
            encoded = prefix + b"".join(ids for _, ids in encode_blocks(entries, MAX_BLOCK_IDS))
            if len(encoded) <= 8 * MAX_BLOCK_IDS:
                yield start, encoded
                continue
            # Appending fills blocks. Any other insertion leaves room for more of its kind.
            is_append = encoded.startswith(self._blocks.get(start, b""))
            size = MAX_BLOCK_IDS if is_append else MAX_BLOCK_IDS // 2 + 1
            first, *rest = encode_blocks(decode_block(encoded).items(), size)
            yield start, first[1]
            yield from rest

    def _block_of(self, id: int) -> dict[int, int]:
        start = self._starts[bisect_right(self._starts, id) - 1]
        if start not in self._decoded:
            self._decoded[start], self._prefixes[start] = {}, self._blocks.get(start, b"")
        # The last entry takes 16 bytes if it has a target.
        if (prefix := self._prefixes[start]) and id <= decode_ids(prefix[-16:])[-1]:
            self._decoded[start] |= decode_block(prefix)
            self._prefixes[start] = b""
        return self._decoded[start]


def _ceiling(head: Head) -> int:
    """Return the greatest ID to read. Above a current head, a batch may be half applied."""
    if not head.version:
        return MAX_ID
    return -1 if head.last_id is None else head.last_id


def _size_bytes(blocks: list[Block]) -> int:
    return sum(_BLOCK_BYTES + len(ids) for _, ids in blocks)
