"""The message log's interface and entry types."""

from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterable, Sequence
from contextlib import AbstractAsyncContextManager
from enum import IntEnum
from typing import Protocol, TypeVar, runtime_checkable

from msgspec import Struct

from hearth.core.messages.models import Message
from hearth.core.messages.outlines import EventOutline, RowOutlines
from hearth.core.messages.search.shards import ShardSnapshot

R = TypeVar("R")


class EntryKind(IntEnum):
    """The kinds of changes. The journal stores the numbers, so they never change.

    A mark is something that a user adds to a message, such as a reaction. MARK adds and UNMARK
    removes the mark of one user, and CLEAR removes those of all users. Consumers of the journal
    ignore kinds that they do not know.
    """

    CREATE = 0
    UPDATE = 1
    DELETE = 2
    MARK = 3
    UNMARK = 4
    CLEAR = 5
    PIN = 6
    UNPIN = 7
    RESTORE = 8
    """Like CREATE, for a message that was deleted. It is not new, so nobody is notified."""
    IMPORT = 9
    """Like CREATE, for a message from another service. It notifies and mentions nobody."""


PURGE_MARKER = "purge/"
"""Marks a deleted channel whose messages may remain. The value is its aggregate's ID."""

ORPHAN_MARKER = "orphan/"
"""Marks a channel with messages that SQL neither has nor has deleted."""

UNCONFIRMED_FILE_MARKER = "unconfirmed-file/"
"""Marks an attachment that a repair took from a backup, although it may have been deleted."""

CONSUMERS = ("unread", "attachments", "notifications", "crossposts")
"""The journal's consumers that keep their cursors in SQL."""

ADDITIONS = frozenset({EntryKind.CREATE, EntryKind.RESTORE, EntryKind.IMPORT})
"""Changes that add a message."""

REMOVALS = frozenset({EntryKind.DELETE, EntryKind.UNMARK, EntryKind.CLEAR, EntryKind.UNPIN})
"""Changes that are accepted even if the disk is full, because they free space."""

TAIL_ROWS = 10_000
"""How many journal rows a check compares with the messages."""

NONCE_TTL_MS = 600_000
"""How long a nonce finds its message."""

LASTING_NONCE_TTL_MS = 7 * 86_400_000
"""The same for a user's message, which a phone can retry days later."""

STEP_NONCE_PREFIX, STEP_NONCE_TTL_MS = b"step/", 90 * 86_400_000
"""The nonce of an outbox step must outlast any delay of its retry."""


class LogEntry(Struct, gc=False):
    """One change to the message log.

    `value` is the record of a message, for `ADDITIONS` and UPDATE only. With a CREATE, `nonce`
    is a key that finds the message's ID for `nonce_ttl_ms`. `context` belongs to the caller and
    comes back unchanged.

    `name` identifies a mark and has 2 to 100 bytes. Its first byte is its family, such as all
    reactions. A CLEAR with one byte removes the whole family. The first mark of a name also stores
    its `label`. `limit` limits the different names of a family on a message after a MARK, and the
    pins of a channel after a PIN; None means no limit. `at_ms` is the time of the mark or pin.
    """

    kind: EntryKind
    channel_id: int
    id: int
    value: bytes | None = None
    nonce: bytes | None = None
    context: object = None
    name: bytes = b""
    user_id: int = 0
    at_ms: int = 0
    limit: int | None = None
    label: bytes = b""
    row: int = 0
    """The row number, which the log sets on a transaction's last entry for each journal."""
    low_priority: bool = False
    """Whether the entry may wait briefly to share an fsync with a normal one."""
    backdated: bool = False
    """Whether a pin keeps its timestamp instead of becoming the newest."""
    aggregate_id: int = 0
    """The channel's guild or DM, which determines the journal. `Runtime.append` sets it."""
    outlines: tuple[EventOutline, ...] | None = None
    """The entry's events, which a partitioned log keeps for a cluster's next leader."""
    uses_reserve: bool = False
    """Whether a full disk accepts this entry, because it frees space or completes a change."""
    has_next: bool = False
    """Whether the next entry shares its transaction. Queue that at once, with `uses_reserve`."""
    has_lasting_nonce: bool = False

    @property
    def nonce_ttl_ms(self) -> int:
        """How long the log keeps the nonce."""
        if self.nonce is not None and self.nonce.startswith(STEP_NONCE_PREFIX):
            return STEP_NONCE_TTL_MS
        return LASTING_NONCE_TTL_MS if self.has_lasting_nonce else NONCE_TTL_MS

    def pin_time_ms(self, pins: Sequence[tuple[int, int]]) -> int:
        """Return a timestamp that is unique among `pins`, because clients paginate by it."""
        taken = {at_ms for at_ms, _ in pins}
        at_ms = self.at_ms if self.backdated else max([self.at_ms, *taken])
        while at_ms in taken:
            at_ms += 1
        return at_ms


class MarkCount(Struct, frozen=True, gc=False):
    """The number of marks of one `name` on a message, and whether the reader's is among them."""

    name: bytes
    count: int
    mine: bool
    label: bytes = b""


class MessageMarks(Struct, frozen=True):
    """The time of a message's pin, and its marks in the order of their first use."""

    pinned_at_ms: int | None = None
    tallies: tuple[MarkCount, ...] = ()


class EntryExistsError(Exception):
    """The message, mark or pin already exists."""


class EntryNotFoundError(Exception):
    """The message does not exist, or an UNMARK, CLEAR or UNPIN found nothing to remove."""


class EntryLimitError(Exception):
    """A MARK with a new name, or a PIN, would exceed the entry's `limit`."""


class NotLoadedError(RuntimeError):
    """A call needs a message that wasn't preloaded, or a partition that isn't open."""


CommitCallback = Callable[[Sequence[tuple[LogEntry, Exception | None]]], None]
"""Called on the event loop after each batch, with (entry, error or None) pairs in order."""


class JournalRow(Struct, frozen=True, gc=False):
    """One transaction of the log: its number, and its entries as (kind, channel ID, message ID)."""

    n: int
    entries: tuple[tuple[int, int, int], ...]


@runtime_checkable
class LogHealth(Protocol):
    """The status of a log that this process writes."""

    def queue_length(self) -> int:
        """Return the number of messages with uncommitted changes."""
        ...

    def rejection_reason(self) -> str | None:
        """Return the local reason why new messages are being rejected, if any."""
        ...

    def problem(self) -> str | None:
        """Return a storage server's problem that needs the operator's attention, if any."""
        ...

    def is_upstream_unavailable(self) -> bool:
        """Return whether a storage server is unresponsive or failing writes."""
        ...


class MessageLookup(Protocol):
    """Finds committed messages and events without their channel, in any leader's partitions."""

    def ids_by_user(
        self, user_id: int, limit: int, *, marked: bool = False
    ) -> AsyncIterator[tuple[int, list[int]]]:
        """Yield the messages that a user wrote or `marked`, as a channel and up to `limit` IDs.

        Each channel's IDs ascend. Some may have been deleted, reassigned or unmarked since.
        """
        ...

    async def forget_author(self, user_id: int) -> None:
        """Drop the IDs of a purged user's messages. Any that still exist can still be found."""
        ...

    def expiring(
        self, aggregate_id: int, messages: Sequence[Message]
    ) -> AbstractAsyncContextManager[None]:
        """Drop the index rows of those messages that the block deletes.

        They must be the oldest of one led channel, apart from a few that stay.
        """
        ...

    async def aggregate_id_of(self, channel_id: int) -> int | None:
        """Return the aggregate of a channel that has messages."""
        ...

    async def outlines(self, partition: int, after: int, last: int) -> dict[int, RowOutlines]:
        """Return the unexpired outlines of the journal rows above `after`, up to `last`."""
        ...

    async def ids_in_other_channels(self, ids: Sequence[int], channel_id: int) -> set[int]:
        """Return the IDs that messages in other channels have."""
        ...

    async def search_snapshots(self, partitions: Sequence[int]) -> dict[int, ShardSnapshot]:
        """Return the manifests of those partitions whose search index has a snapshot."""
        ...

    async def swap_search_snapshot(
        self, partition: int, snapshot: ShardSnapshot | None
    ) -> ShardSnapshot | None:
        """Replace or delete a led partition's manifest, and return the previous one."""
        ...


class HistoryReader(Protocol):
    """The reads that `MessageLog.read_together` offers. `MessageLog` documents them."""

    async def page(self, channel_id: int, limit: int, *, after: int) -> list[bytes]:
        """Return the oldest records above `after`, newest first."""
        ...

    async def count_after(self, channel_id: int, after: int, limit: int) -> int:
        """Return the number of records above `after`."""
        ...

    async def load_marks(
        self, channel_id: int, ids: Sequence[int], user_id: int
    ) -> dict[int, MessageMarks]:
        """Return the marks and pins of messages."""
        ...

    async def mark_users(
        self, channel_id: int, id: int, name: bytes, after: int, limit: int
    ) -> list[int]:
        """Return the users who set a mark."""
        ...


class MessageLog(Protocol):
    """The message log: records sorted by channel ID and message ID.

    Asynchronous reads work for any channel, and raise `StorageUnavailableError` during an outage.
    Synchronous reads need their data in memory: see `open_aggregate` and `preload`.
    """

    is_partitioned: bool
    """Whether each partition has its own journal. Otherwise, there is only journal 0."""

    @property
    def lookup(self) -> MessageLookup | None:
        """The secondary indexes, which only a partitioned log has."""
        ...

    def subscribe(self, committed: CommitCallback) -> None:
        """Call `committed` with the result of every batch from now on."""
        ...

    def put(self, entry: LogEntry) -> None:
        """Queue an entry for the next batch. Subscribers get the result.

        Deleting a message also deletes its marks and its pin, in the same transaction. Raises
        `StorageError` at once if free disk space is below the reserve, except for `REMOVALS`.
        """
        ...

    def require_space(self) -> None:
        """Raise the `StorageError` that `put` would raise for a new message now."""
        ...

    def flush_soon(self) -> None:
        """Skip the group commit delay before the next batch."""
        ...

    async def open_aggregate(self, aggregate_id: int, channel_ids: Iterable[int] = ()) -> None:
        """Load the newest ID and the pins of all of an aggregate's channels and threads.

        They stay current until `close_aggregate`. For another leader's aggregate, this works like
        `load_heads`. `channel_ids` are the channels of its snapshot, including empty ones.
        """
        ...

    def open_new_dm(self, channel_id: int) -> None:
        """Like `open_aggregate`, for a led DM that can't have a message yet. It reads nothing."""
        ...

    def close_aggregate(self, aggregate_id: int) -> None:
        """Free what `open_aggregate` loaded."""
        ...

    async def preload(self, aggregate_id: int, places: Iterable[tuple[int, int]]) -> None:
        """Let `get` read these messages of a led aggregate for a minute, with all later changes.

        Use it to read and then write without yielding in between. Otherwise, use `fetch`.
        """
        ...

    async def preload_nonce(self, aggregate_id: int, key: bytes) -> None:
        """Like `preload`, for `find_nonce`. It doesn't load the nonce's message."""
        ...

    def get(self, channel_id: int, id: int) -> bytes | None:
        """Return the newest record, queued or committed; None if it is missing or corrupt.

        May raise `NotLoadedError` without a `preload`.
        """
        ...

    def get_many(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        """Return the records that `get` finds for pairs of channel ID and ID, in their order."""
        ...

    async def fetch(self, places: Sequence[tuple[int, int]]) -> list[bytes]:
        """Like `get_many`, but needs no `preload`, and works in any process."""
        ...

    async def load_heads(self, channel_ids: Collection[int]) -> None:
        """Prepare `last_id` and `last_pin_ms` for channels that no snapshot has.

        Read them right away. A channel whose head isn't loaded looks empty.
        """
        ...

    def last_id(self, channel_id: int) -> int | None:
        """Return the greatest committed ID of a channel."""
        ...

    def channel_version(self, channel_id: int) -> int:
        """Return a cache key for a channel's committed content, or 0 if it must not be cached."""
        ...

    async def page(
        self,
        channel_id: int,
        limit: int,
        *,
        before: int | None = None,
        after: int | None = None,
    ) -> list[bytes]:
        """Return up to `limit` committed records, newest first.

        With `before`, they are the newest below this ID; with `after`, the oldest above it.
        Otherwise, they are the newest of all. Corrupt records are omitted and do not count.
        """
        ...

    async def page_around(self, channel_id: int, id: int, limit: int) -> list[bytes]:
        """Return the record `id` if it exists, and up to `limit` on each side, newest first."""
        ...

    async def count_after(self, channel_id: int, after: int, limit: int) -> int:
        """Return the number of committed records above the ID `after`, at most `limit`."""
        ...

    async def load_marks(
        self, channel_id: int, ids: Sequence[int], user_id: int, *, cold: bool = False
    ) -> dict[int, MessageMarks]:
        """Return the marks and pins of messages, as seen by `user_id`.

        Messages without any are omitted. `ids` must be sorted, in either direction. Pass `cold` for
        old messages, which may have to be read from a slow disk.
        """
        ...

    async def mark_users(
        self, channel_id: int, id: int, name: bytes, after: int, limit: int
    ) -> list[int]:
        """Return up to `limit` users with IDs above `after` who set the mark `name`, ascending."""
        ...

    async def read_together(self, reads: Callable[[HistoryReader], Awaitable[R]]) -> R:
        """Return the result of `reads`, which makes many small reads for the overhead of one.

        It may run in another thread, so it must await nothing but the reader. Keep it to a few
        milliseconds, because other reads of old messages wait meanwhile.
        """
        ...

    async def pins(self, channel_id: int) -> list[tuple[int, int]]:
        """Return a channel's pins as (epoch milliseconds, message ID), newest first.

        Two pins of a channel never have the same time.
        """
        ...

    def pins_nowait(self, channel_id: int) -> list[tuple[int, int]]:
        """Like `pins`, but without yielding to the event loop."""
        ...

    def journal_of(self, aggregate_id: int) -> int:
        """Return the journal that lists an aggregate's changes, for use as `partition`."""
        ...

    def journals(self) -> Collection[int]:
        """Return the open journals, which only this process writes."""
        ...

    async def last_rows(self) -> dict[int, int]:
        """Return the last row of each journal that has one, including other leaders' journals."""
        ...

    def last_row(self, *, partition: int = 0) -> int:
        """Return the number of an open journal's last row, or 0 if there never was one."""
        ...

    def is_pinned(self, channel_id: int, id: int) -> bool:
        """Return whether a message is pinned. Queued changes do not count."""
        ...

    def last_pin_ms(self, channel_id: int) -> int | None:
        """Return the time of a channel's newest pin, or None if it has none."""
        ...

    def may_have_nonce(self, key: bytes, above_id: int) -> bool:
        """Return False only if no message above an ID has the nonce `key`. Needs no preload."""
        ...

    def find_nonce(self, key: bytes, wall_ms: int) -> int | None:
        """Return the ID that was created with the nonce `key`, unless that has expired."""
        ...

    async def journal(
        self, after: int, limit: int, entries: int | None = None, *, partition: int = 0
    ) -> list[JournalRow]:
        """Return up to `limit` journal rows with numbers above `after`, ascending.

        The log may stop once these rows have more than `entries` entries together.
        """
        ...

    async def trim(self, before: int, *, partition: int = 0) -> int:
        """Delete journal rows with numbers below `before`, but never the last; return the count."""
        ...

    async def purge(self, channel_id: int) -> int:
        """Delete all records of a channel in several transactions, and return the count.

        An interrupted call can be repeated. The journal does not list these deletions. Another
        leader's channel is left alone.
        """
        ...

    def damaged(self) -> list[tuple[int, int]]:
        """Return the messages that were found corrupt, as (channel ID, message ID), ascending."""
        ...

    def gaps(self, channel_id: int) -> Sequence[tuple[int, int]]:
        """Return the first and last ID of each range in which damage may have cost messages."""
        ...

    def needs_repair(self) -> bool:
        """Return whether the log has lost rows since the operator's last repair."""
        ...

    def is_lost(self, channel_id: int, id: int) -> bool:
        """Return whether damage, and not a deletion, may be why a message is absent."""
        ...

    async def channels(self) -> list[int]:
        """Return the IDs of the open journals' channels with committed records, ascending."""
        ...

    async def count_all(self) -> int:
        """Like `count`, but include other leaders' records."""
        ...

    def count(self) -> int:
        """Return the number of committed records in the open journals' channels."""
        ...

    def max_id(self) -> int:
        """Return the greatest committed ID of all channels, or 0 if there was no message yet.

        IDs of deleted messages count while the journal still has them, so the result can be greater
        than that of every existing message.
        """
        ...

    async def check(self, *, tail_rows: int = TAIL_ROWS) -> list[str]:
        """Check records, marks, pins and the journal, and return a message for each problem.

        Only the last `tail_rows` journal rows are compared with the records.
        """
        ...

    async def end_writes(self) -> None:
        """Commit what is queued, and accept no more. Reads work until `close`."""
        ...

    async def close(self) -> None:
        """Commit what is queued, then close."""
        ...
