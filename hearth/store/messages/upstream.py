"""A store that has each transaction of the message log before this disk has it."""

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
    """Keeps the messages elsewhere. The log on this disk is then a copy.

    Only the thread of the writer calls these methods, except `join` and `close`.
    """

    is_silent: bool
    """Whether the last request had no answer. Every thread may look."""

    confirmed: tuple[int, int]
    """The number and the time of the last transaction that is stored. Every thread may look."""

    def join(self, tables: "LogTables") -> None:
        """Accompany the log with these tables from now on."""
        ...

    def begin(self) -> "AbstractContextManager[lmdb.Transaction[bytes]]":
        """Begin a write transaction. At its end, its changes are stored elsewhere, then here.

        If they cannot be stored elsewhere, the block raises `StorageUnavailableError` and changes
        nothing.
        """
        ...

    def fault(self) -> StorageFullError | None:
        """Try again after a failure. Return why nothing can be stored now, or None."""
        ...

    def problem(self) -> str | None:
        """Return why the store needs the operator, if it does."""
        ...

    def trim(self) -> int:
        """Delete what no new copy of the log needs; return 0."""
        ...

    def close(self) -> None:
        """Finish the work for transactions that are stored, then disconnect."""
        ...
