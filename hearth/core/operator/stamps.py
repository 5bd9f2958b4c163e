"""The rule for copies and snapshots: unconfirmed data deletes and spends nothing elsewhere.

Data is unconfirmed if it has a `Doubt`, or doesn't know the latest stamp. The server keeps
replacing a random stamp in its bucket, keyspace and backup destination, and first adds each one to
a history in SQL. A snapshot or a second copy of the data lacks the later stamps.
"""

from collections.abc import Collection, Mapping
from enum import Enum, IntEnum, auto
from typing import Protocol

from msgspec import Struct

from hearth.core.messages.log import ADDITIONS, EntryKind

STAMP_MARKER = "stamp/"
"""The prefix of all histories among the cursors."""

DOUBT_CURSOR = f"{STAMP_MARKER}doubt"
"""Holds a `Doubt`, or 0. It is in SQL so that all workers and nodes see it."""

BUCKET_TAKEOVER_CURSOR = f"{STAMP_MARKER}bucket-takeover"
"""Is 1 if `hearth files copy` has confirmed the data for its bucket since the latest doubt."""

BUCKET_STAMPS, KEYSPACE_STAMPS, BACKUP_STAMPS = "bucket", "keyspace", "backups"

HARMLESS_KINDS = ADDITIONS | {EntryKind.MARK, EntryKind.PIN}
"""The changes that overwrite nothing. Unconfirmed data makes no others in a keyspace."""

StampHistory = Mapping[int, int]
"""The term of each known stamp, or 0 until the store has accepted it."""


class Doubt(IntEnum):
    """Why data may be a copy, whatever the stamps say. Only the operator can end a doubt."""

    MOVED = 1
    RESTORED = 2


class Stamp(Struct, frozen=True):
    """`term` is the first `value` since the store was claimed, or an operator confirmed the data.

    `is_disputed` is set by another copy from the same term, which needs the store's contents too.
    """

    term: int
    value: int
    is_disputed: bool = False


FOREIGN_STAMP = Stamp(-1, -1)
"""Stands for the stamp of another server, or an unreadable one. No history has it."""


class Standing(Enum):
    """How a copy of the data relates to a store."""

    CURRENT = auto()
    """Only this copy has used the store, so it may delete there."""
    DISPUTED = auto()
    """This copy has written the last stamp, but another one has objected."""
    FORKED = auto()
    """Another copy has written a later stamp. No operator has chosen between them."""
    FOREIGN = auto()
    """The store belongs to another server, or to a copy that an operator has chosen."""


class DataStatus(Struct, frozen=True):
    """The rights of the data in external stores. See `get_status`."""

    may_serve: bool
    """Whether its bans and permissions are as new as the store's contents."""
    may_destroy: bool
    """Whether no other copy can need what it deletes, overwrites or spends."""


class StampedStore(Protocol):
    """An external store with a stamp. Both methods can raise `StorageUnavailableError`."""

    @property
    def name(self) -> str:
        """The store's name in alerts."""
        ...

    async def read_stamp(self) -> Stamp | None:
        """Return the stamp, or None if the store is new or an earlier version has used it."""
        ...

    async def write_stamp(self, stamp: Stamp) -> None:
        """Replace the stamp, even that of another server."""
        ...


class DataLocation(Protocol):
    """A data directory's record of its own moves. The methods block."""

    @property
    def moved_at(self) -> float:
        """When the data first ran in this place, or 0 if it has never moved or was confirmed."""
        ...

    def is_copy(self) -> bool:
        """Return whether there is evidence that the original kept running."""
        ...

    def set_running(self, is_running: bool) -> None:
        """Record a server's start or clean stop. Idempotent."""
        ...

    def confirm(self) -> None:
        """Accept this place as the original's."""
        ...


def database_stamps(database_id: str) -> str:
    """Return the kind of a PostgreSQL database's stamps, which it holds in its own history."""
    return f"database-{database_id}"


def get_standing(stamp: Stamp | None, history: StampHistory) -> Standing:
    """Compare a store's stamp with the history of this data."""
    if stamp is None:
        return Standing.CURRENT
    if stamp.value in history:
        return Standing.DISPUTED if stamp.is_disputed else Standing.CURRENT
    if stamp.term in history or stamp.term in history.values():
        return Standing.FORKED
    return Standing.FOREIGN


def get_status(standings: Collection[Standing], *, has_doubt: bool = False) -> DataStatus:
    """Combine the detectors. Any sign of a copy stops destruction, but only proof stops serving."""
    is_outdated = Standing.FORKED in standings or Standing.FOREIGN in standings
    is_only_copy = not has_doubt and all(standing is Standing.CURRENT for standing in standings)
    return DataStatus(may_serve=not is_outdated, may_destroy=is_only_copy)


def next_stamp(previous: Stamp | None, value: int) -> Stamp:
    """Return the successor of a stamp, or without one, the start of a new term."""
    if previous is None:
        return Stamp(value, value)
    return Stamp(previous.term, value, previous.is_disputed)
