"""The interface for a remote store that receives each transaction before the local disk."""

from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import TYPE_CHECKING, Protocol

from hearth.core.ports.errors import StorageFullError

if TYPE_CHECKING:
    import lmdb

    from hearth.store.messages.tables import LogTables

Begin = Callable[[], "AbstractContextManager[lmdb.Transaction[bytes]]"]
"""Begins a write transaction that is committed at the end of its block."""


class Upstream(Protocol):
    """The primary message store, of which the local log is a replica.

    Only the writer thread calls these methods, except `join` and `close`.
    """

    is_silent: bool
    """Whether the last request got no response. Readable from any thread."""

    confirmed: tuple[int, int]
    """The number and time of the last stored transaction. Readable from any thread."""

    def join(self, tables: "LogTables") -> None:
        """Use these local tables from now on."""
        ...

    def begin(self) -> "AbstractContextManager[lmdb.Transaction[bytes]]":
        """Begin a write transaction, which commits upstream first and then locally.

        If the upstream write fails, the block raises `StorageUnavailableError` and changes nothing.
        """
        ...

    def fault(self) -> StorageFullError | None:
        """Try again after a failure. Return why nothing can be stored now, or None."""
        ...

    def problem(self) -> str | None:
        """Return why the store needs the operator, if it does."""
        ...

    def trim(self) -> int:
        """Delete data that no new replica needs. Always returns 0."""
        ...

    def close(self) -> None:
        """Finish the work for transactions that are stored, then disconnect."""
        ...
