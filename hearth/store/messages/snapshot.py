"""A point-in-time view of the message log, for backups."""

from typing import Any

import lmdb


class LogSnapshot:
    """A read transaction that lasts until `close`. Any thread may use it."""

    def __init__(self, env: lmdb.Environment, messages: Any) -> None:
        self._env = env
        self._messages = messages
        self._txn = env.begin()

    def count(self) -> int:
        """Return how many messages the log has."""
        return self._txn.stat(self._messages)["entries"]

    def copy(self, descriptor: int) -> None:
        """Write the log to a file, without unused pages. Raises lmdb.Error and OSError."""
        self._env.copyfd(descriptor, compact=True, txn=self._txn)

    def close(self) -> None:
        """End the transaction."""
        self._txn.abort()
