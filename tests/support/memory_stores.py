"""In-memory implementations of `MessageLog` and `BlobStore`."""

import asyncio
import hashlib
import tempfile
import time
from bisect import bisect_left, bisect_right, insort
from collections.abc import AsyncIterable, AsyncIterator, Callable, Collection, Sequence
from pathlib import Path

from hearth.core.messages.files.blobs import CHUNK_BYTES, Blob, BlobNotFoundError, BlobTooLargeError
from hearth.core.messages.log import (
    ADDITIONS,
    REMOVALS,
    CommitCallback,
    EntryExistsError,
    EntryKind,
    EntryLimitError,
    EntryNotFoundError,
    JournalRow,
    LogEntry,
    MarkCount,
    MessageMarks,
)
from hearth.core.messages.models import Message
from hearth.core.ports.errors import StorageFullError

NONCE_TTL_MS = 600_000
"""How long a nonce maps to its message."""


class _Marks:
    """The marks of one name on a message: the time of each user's mark."""

    def __init__(self, label: bytes) -> None:
        self.label = label
        self.users: dict[int, int] = {}


class MemoryLog:
    """`MessageLog` without a disk. Entries of one event-loop step form one batch.

    `full` is for tests: while it is set, `put` raises `StorageFullError` for all but removals.
    """

    def __init__(
        self, committed: CommitCallback | None = None, *, wall: Callable[[], float] = time.time
    ) -> None:
        self.full = False
        self._subscribers = [] if committed is None else [committed]
        self._wall = wall
        self._closed = False
        self._queue: list[LogEntry] = []
        self._pending: dict[tuple[int, int], LogEntry] = {}
        self._values: dict[tuple[int, int], bytes] = {}
        self._ids: dict[int, list[int]] = {}
        self._pins: dict[tuple[int, int], int] = {}
        self._marks: dict[tuple[int, int], dict[bytes, _Marks]] = {}
        self._nonces: dict[bytes, tuple[int, int]] = {}
        self._rows: list[JournalRow] = []
        self._greatest = 0
        self._trimmed = 0
        """Deleted rows. The first remaining row has the next number."""

    def subscribe(self, committed: CommitCallback) -> None:
        self._subscribers.append(committed)

    def put(self, entry: LogEntry) -> None:
        if self._closed:
            raise RuntimeError("the message log is closed")
        writes = entry.kind in ADDITIONS or entry.kind is EntryKind.UPDATE
        if (entry.value is None) is writes:
            raise ValueError("additions and updates need a value; any other entry has no value")
        if entry.kind not in REMOVALS:
            self.require_space()
        if writes or entry.kind is EntryKind.DELETE:
            self._pending[entry.channel_id, entry.id] = entry
        if not self._queue:
            asyncio.get_running_loop().call_soon(self._commit)
        self._queue.append(entry)

    def require_space(self) -> None:
        if self.full:
            raise StorageFullError("free disk is below the reserve")

    def flush_soon(self) -> None:
        """Do nothing: there is no pause between batches."""

    def get(self, channel_id: int, id: int) -> bytes | None:
        queued = self._pending.get((channel_id, id))
        return self._values.get((channel_id, id)) if queued is None else queued.value

    def get_many(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        return [record for place in places if (record := self.get(*place)) is not None]

    async def fetch(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        return self.get_many(places)

    async def load_heads(self, channel_ids: Collection[int]) -> None:
        """Do nothing: this log has all channels."""

    def last_id(self, channel_id: int) -> int | None:
        ids = self._ids.get(channel_id)
        return ids[-1] if ids else None

    async def page(
        self,
        channel_id: int,
        limit: int,
        *,
        before: int | None = None,
        after: int | None = None,
    ) -> list[bytes]:
        if limit <= 0:
            return []
        if before is not None and after is not None:
            raise ValueError("a page is before or after, not both")
        ids = self._ids.get(channel_id, [])
        if after is not None:
            first = bisect_right(ids, after)
            found = ids[first : first + limit]
        else:
            end = len(ids) if before is None else bisect_left(ids, before)
            found = ids[max(end - limit, 0) : end]
        return [self._values[channel_id, id] for id in reversed(found)]

    async def count_after(self, channel_id: int, after: int, limit: int) -> int:
        ids = self._ids.get(channel_id, [])
        return min(len(ids) - bisect_right(ids, after), limit)

    async def load_marks(
        self, channel_id: int, ids: Sequence[int], user_id: int, *, cold: bool = False
    ) -> dict[int, MessageMarks]:
        found: dict[int, MessageMarks] = {}
        for id in ids:
            key = channel_id, id
            tallies = tuple(
                MarkCount(name, len(marks.users), user_id in marks.users, marks.label)
                for name, marks in self._marks.get(key, {}).items()
            )
            if tallies or key in self._pins:
                found[id] = MessageMarks(self._pins.get(key), tallies)
        return found

    async def mark_users(
        self, channel_id: int, id: int, name: bytes, after: int, limit: int
    ) -> list[int]:
        marks = self._marks.get((channel_id, id), {}).get(name)
        users = sorted(marks.users) if marks else []
        first = bisect_right(users, after)
        return users[first : first + max(limit, 0)]

    async def pins(self, channel_id: int) -> list[tuple[int, int]]:
        return self._pins_of(channel_id)

    def pins_nowait(self, channel_id: int) -> list[tuple[int, int]]:
        return self._pins_of(channel_id)

    def last_row(self) -> int:
        return self._trimmed + len(self._rows)

    def is_pinned(self, channel_id: int, id: int) -> bool:
        return (channel_id, id) in self._pins

    def last_pin_ms(self, channel_id: int) -> int | None:
        pins = self._pins_of(channel_id)
        return pins[0][0] if pins else None

    def find_nonce(self, key: bytes, wall_ms: int) -> int | None:
        id, expires_ms = self._nonces.get(key, (0, 0))
        return id if wall_ms < expires_ms else None

    async def journal(self, after: int, limit: int, entries: int | None = None) -> list[JournalRow]:
        first = max(after - self._trimmed, 0)
        return self._rows[first : first + max(limit, 0)]

    async def trim(self, before: int) -> int:
        removed = min(max(before - 1 - self._trimmed, 0), max(len(self._rows) - 1, 0))
        del self._rows[:removed]
        self._trimmed += removed
        return removed

    async def purge(self, channel_id: int) -> int:
        self._commit()
        ids = self._ids.pop(channel_id, [])
        for id in ids:
            del self._values[channel_id, id]
            self._drop((channel_id, id))
        return len(ids)

    def damaged(self) -> list[tuple[int, int]]:
        return []

    async def channels(self) -> list[int]:
        return sorted(self._ids)

    def count(self) -> int:
        return len(self._values)

    def max_id(self) -> int:
        return self._greatest

    async def check(
        self, decode: Callable[[bytes], Message], *, tail_rows: int = 10_000
    ) -> list[str]:
        problems: list[str] = []
        for (channel, id), value in self._values.items():
            try:
                message = decode(value)
            except ValueError as error:
                problems.append(f"Message {id} of channel {channel} cannot be read: {error}.")
                continue
            if (message.channel_id, message.id) != (channel, id):
                problems.append(
                    f"Message {id} of channel {channel} says it is"
                    f" {message.id} of channel {message.channel_id}."
                )
        return problems

    async def close(self) -> None:
        self._commit()
        self._closed = True

    def _commit(self) -> None:
        """Apply the queued entries, then report their outcome."""
        queue, self._queue = self._queue, []
        if not queue:
            return
        outcome = [(entry, self._write(entry)) for entry in queue]
        row = tuple(
            (int(entry.kind), entry.channel_id, entry.id) for entry, error in outcome if not error
        )
        if row:
            self._rows.append(JournalRow(self._trimmed + len(self._rows) + 1, row))
            queue[-1].row = self.last_row()
        for entry in queue:
            if self._pending.get((entry.channel_id, entry.id)) is entry:
                del self._pending[entry.channel_id, entry.id]
        for committed in self._subscribers:
            committed(outcome)

    def _write(self, entry: LogEntry) -> Exception | None:
        """Apply an entry. Return why it cannot be applied, or None."""
        channel, id, value = entry.channel_id, entry.id, entry.value
        exists = (channel, id) in self._values
        if entry.kind in ADDITIONS:
            if exists:
                return EntryExistsError()
            insort(self._ids.setdefault(channel, []), id)
            self._greatest = max(self._greatest, id)
            if entry.nonce is not None:
                self._nonces[entry.nonce] = (id, int(self._wall() * 1000) + NONCE_TTL_MS)
        elif not exists:
            return EntryNotFoundError()
        if value is not None:
            self._values[channel, id] = value
            return None
        if entry.kind is not EntryKind.DELETE:
            return self._attach(entry)
        self._drop((channel, id))
        del self._values[channel, id]
        ids = self._ids[channel]
        del ids[bisect_left(ids, id)]
        if not ids:
            del self._ids[channel]
        return None

    def _pins_of(self, channel_id: int) -> list[tuple[int, int]]:
        found = [
            (at_ms, id) for (channel, id), at_ms in self._pins.items() if channel == channel_id
        ]
        return sorted(found, reverse=True)

    def _drop(self, key: tuple[int, int]) -> None:
        """Delete the pin and the marks of a deleted message."""
        self._pins.pop(key, None)
        self._marks.pop(key, None)

    def _attach(self, entry: LogEntry) -> Exception | None:
        """Apply an entry for a pin or mark of an existing message."""
        key, name = (entry.channel_id, entry.id), entry.name
        if entry.kind is EntryKind.PIN:
            if key in self._pins:
                return EntryExistsError()
            pins = self._pins_of(entry.channel_id)
            if entry.limit is not None and len(pins) >= entry.limit:
                return EntryLimitError()
            self._pins[key] = entry.pin_time_ms(pins)
            return None
        if entry.kind is EntryKind.UNPIN:
            return EntryNotFoundError() if self._pins.pop(key, None) is None else None
        names = self._marks.setdefault(key, {})
        family = [other for other in names if other[:1] == name[:1]]
        if entry.kind is EntryKind.CLEAR:
            removed = [other for other in family if len(name) == 1 or other == name]
            for other in removed:
                del names[other]
            return None if removed else EntryNotFoundError()
        marks = names.get(name)
        if entry.kind is EntryKind.UNMARK:
            if marks is None or marks.users.pop(entry.user_id, None) is None:
                return EntryNotFoundError()
            if not marks.users:
                del names[name]
            return None
        if marks is None:
            if entry.limit is not None and len(family) >= entry.limit:
                return EntryLimitError()
            marks = names[name] = _Marks(entry.label)
        if entry.user_id in marks.users:
            return EntryExistsError()
        marks.users[entry.user_id] = entry.at_ms
        return None


class MemoryBlobStore:
    """`BlobStore` without a disk. Only `local_path` writes files, into a temporary folder.

    `full` is for tests: while it is set, `put` raises `StorageFullError`.
    """

    def __init__(self, *, wall: Callable[[], float] = time.time) -> None:
        self.full = False
        self._wall = wall
        self._values: dict[bytes, bytes] = {}
        self._touched: dict[bytes, float] = {}
        self._folder: tempfile.TemporaryDirectory[str] | None = None

    async def put(
        self, chunks: AsyncIterable[bytes], max_bytes: int, *, under: bytes | None = None
    ) -> Blob:
        if self.full:
            raise StorageFullError("free disk is below the reserve")
        data = bytearray()
        async for chunk in chunks:
            data += chunk
            if len(data) > max_bytes:
                raise BlobTooLargeError
        hash = hashlib.sha256(data).digest()
        self._values[under or hash] = bytes(data)
        self._touched[under or hash] = self._wall()
        return Blob(hash, len(data))

    async def touch(self, hash: bytes) -> bool:
        if hash in self._values:
            self._touched[hash] = self._wall()
        return hash in self._values

    async def size(self, hash: bytes) -> int | None:
        value = self._values.get(hash)
        return None if value is None else len(value)

    async def read(
        self, hash: bytes, start: int = 0, end: int | None = None
    ) -> AsyncIterator[bytes]:
        value = self._values.get(hash)
        if value is None:
            raise BlobNotFoundError
        wanted = value[start:end]
        for at in range(0, len(wanted), CHUNK_BYTES):
            yield wanted[at : at + CHUNK_BYTES]

    async def local_path(self, hash: bytes) -> str:
        value = self._values.get(hash)
        if value is None:
            raise BlobNotFoundError
        if self._folder is None:
            self._folder = tempfile.TemporaryDirectory()
        file = Path(self._folder.name) / hash.hex()
        await asyncio.to_thread(file.write_bytes, value)
        return str(file)

    async def iter_older_than(self, cutoff: float) -> AsyncIterator[list[bytes]]:
        yield [hash for hash, at in self._touched.items() if at < cutoff]

    async def delete(self, hash: bytes, cutoff: float) -> bool:
        if self._touched.get(hash, cutoff) >= cutoff:
            return False
        del self._values[hash], self._touched[hash]
        return True

    async def trim(self, max_bytes: int) -> int:
        left = sum(map(len, self._values.values()))
        for hash in sorted(self._values, key=self._touched.__getitem__)[:-1]:
            if left > max_bytes:
                left -= len(self._values.pop(hash))
                del self._touched[hash]
        return left

    async def verify_all(self) -> None:
        return None

    async def verify_batch(self) -> None:
        return None

    def damaged(self) -> list[bytes]:
        return []

    async def close(self) -> None:
        if self._folder is not None:
            self._folder.cleanup()
            self._folder = None
