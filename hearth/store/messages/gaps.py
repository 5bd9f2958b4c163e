"""The key ranges that damage has cost the message log, until a backup fills them."""

import struct
from bisect import bisect_right
from collections.abc import Iterable, Iterator
from contextlib import closing
from pathlib import Path
from zlib import crc32

import msgspec
from msgspec import Struct

from hearth.store.messages.pages import Leaf, PageFile

GAPS_KEY = b"gaps"
"""The row of the `meta` table, which compactions and backups copy like any other."""

MAX_KEY = b"\xff" * 512

_MAX_ID = (1 << 64) - 1
_key = struct.Struct(">QQ")


class Gap(Struct, frozen=True, order=True, array_like=True):
    """The keys from `low` up to, but without, `high`.

    Among them, only messages from `min_id` to `max_id` can be missing. `count` is 0 if unknown.
    """

    low: bytes
    high: bytes
    min_id: int = 0
    max_id: int = _MAX_ID
    count: int = 0

    @property
    def is_one_key(self) -> bool:
        """Whether `low` is the only key."""
        return self.high == self.low + b"\0"

    def first(self) -> tuple[int, int]:
        """Return the channel and the ID at which the range begins."""
        return divmod(_round_up(self.low), 1 << 64)

    def last(self) -> tuple[int, int]:
        """Return the channel and the ID at which the range ends."""
        return divmod(_round_up(self.high) - 1, 1 << 64)

    def ids_in(self, channel_id: int) -> tuple[int, int] | None:
        """Return the first and last ID that may be missing from a channel."""
        first = max(self.first(), (channel_id, self.min_id))
        last = min(self.last(), (channel_id, self.max_id))
        if first > last or channel_id > self.max_id:
            return None
        return first[1], last[1]


class LogGaps(Struct, frozen=True):
    """The gaps of each table, and how many messages are `missing`, if that is known.

    `needs_repair` lasts until `hearth admin repair` has run. Meanwhile, backups count as damaged,
    so that the last one with the missing rows is kept.
    """

    by_table: dict[bytes, list[Gap]] = {}
    missing: int | None = 0
    needs_repair: bool = False
    found_at: float = 0
    """The Unix time of the latest loss. Only an earlier backup can have its rows."""

    @property
    def messages(self) -> list[Gap]:
        """The gaps of the table of messages."""
        return self.by_table.get(b"messages", [])

    def summarize(self) -> str:
        """Return what is missing, in one sentence."""
        if not self.messages:
            return "Some reactions, votes or pins may be missing because of damaged pages."
        if not self.missing:
            return "Some messages may be missing because of damaged pages."
        return f"Messages that are missing because of damaged pages: {self.missing}."

    def in_channel(self, channel_id: int) -> list[tuple[int, int]]:
        """Return the first and last ID of each range that may be missing from a channel."""
        return [ids for gap in self.messages if (ids := gap.ids_in(channel_id)) is not None]

    def has(self, key: bytes) -> bool:
        """Return whether a message's key lies in a gap."""
        for gap in self.messages:
            if gap.low <= key < gap.high and gap.min_id <= _key.unpack(key)[1] <= gap.max_id:
                return True
        return False


class KeyRanges:
    """The union of gaps, for fast lookups."""

    def __init__(self, gaps: Iterable[Gap]) -> None:
        self._edges: list[bytes] = []
        for gap in sorted(gaps):
            if self._edges and gap.low <= self._edges[-1]:
                self._edges[-1] = max(self._edges[-1], gap.high)
            else:
                self._edges += gap.low, gap.high

    def __contains__(self, key: bytes) -> bool:
        return bisect_right(self._edges, key) % 2 == 1

    def overlaps(self, gap: Gap) -> bool:
        """Return whether a gap shares a key with these ranges."""
        index = bisect_right(self._edges, gap.low)
        return index % 2 == 1 or (index < len(self._edges) and self._edges[index] < gap.high)

    def __iter__(self) -> Iterator[Gap]:
        return map(Gap, self._edges[::2], self._edges[1::2])


def encode_gaps(gaps: LogGaps) -> bytes:
    """Return the stored form: a CRC-32, then msgpack."""
    body = msgspec.msgpack.encode(gaps)
    return crc32(body).to_bytes(4) + body


def decode_gaps(stored: bytes | None) -> LogGaps:
    """Return the stored gaps, or none if that row is damaged itself."""
    if not stored or stored[:4] != crc32(stored[4:]).to_bytes(4):
        return LogGaps()
    return msgspec.msgpack.decode(stored[4:], type=LogGaps)


def read_gaps(file: Path) -> LogGaps:
    """Return the gaps of a log file without opening it in LMDB."""
    with closing(PageFile(file)) as pages:
        for meta in pages.metas:
            tree = (pages.read_catalog(meta) or {}).get(b"meta")
            if tree is not None and isinstance(page := pages.read(tree.root), Leaf):
                return decode_gaps(dict(page.rows).get(GAPS_KEY))
    return LogGaps()


def has_unrepaired_gaps(file: Path) -> bool:
    """Return whether a log file has lost rows since the last repair."""
    return read_gaps(file).needs_repair


def _round_up(bound: bytes) -> int:
    """Return the lowest message key that isn't below a bound, as a number."""
    number = int.from_bytes(bound[: _key.size].ljust(_key.size, b"\0"))
    return number + 1 if len(bound) > _key.size else number
