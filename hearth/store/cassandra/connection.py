"""A blocking Cassandra client for setup and bulk work, whose session runs in a thread."""

import asyncio
import threading
import time
from collections.abc import Coroutine, Iterator, Sequence
from concurrent.futures import CancelledError, Future
from typing import Any, TypeVar

from hearth.core.ports.errors import StorageUnavailableError
from hearth.core.retry import FailureKind
from hearth.store.cassandra.session import REQUEST_TIMEOUT_S, CassandraSession, unavailable_error
from hearth.store.cassandra.url import KeyspaceLocation

T = TypeVar("T")

SCHEMA_TIMEOUT_S = 60.0
"""Timeout for creating or truncating tables."""

PAGE_ROWS = 1_000
PAGE_TIMEOUT_S = 20.0

_RETRY_DELAY_S = 0.2

_PAGE_RETRY_DELAYS_S = 1.0, 3.0, 10.0
"""Delays between attempts to fetch a page."""


class CassandraConnection:
    """A Cassandra session. Methods block, and coroutines run in the session's thread.

    All statements are safe to retry. Reads and writes use LOCAL_QUORUM.
    """

    def __init__(self, location: KeyspaceLocation) -> None:
        """Connect.

        Raises `StorageOpenError`, and `StorageUnreachableError` if a later attempt can succeed.
        """
        self.location = location
        self.session = CassandraSession(location)
        self._waiting: Future[Any] | None = None
        self._interrupted = False
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(
            target=self._loop.run_forever, name="cassandra", daemon=True
        )
        self._thread.start()
        try:
            self.run(self.session.connect())
        except BaseException:
            self.close()
            raise

    def run(self, work: Coroutine[Any, Any, T], timeout_s: float | None = None) -> T:
        """Return the result of a coroutine. `timeout_s` limits all of its requests together.

        Raises `StorageUnavailableError` if the cluster does not respond.
        """
        future = self._waiting = asyncio.run_coroutine_threadsafe(work, self._loop)
        if self._interrupted:
            future.cancel()
        try:
            return future.result(timeout_s)
        except CancelledError as error:
            raise unavailable_error("The connection is closing.") from error
        except TimeoutError as error:
            future.cancel()
            raise unavailable_error("The request timed out.") from error

    async def _execute(self, cql: str, values: Sequence[Any], timeout_s: float) -> Any:
        statement = await self.session.bind(cql, values)
        return await self.session.execute(statement, timeout_s=timeout_s)

    def all(
        self,
        cql: str,
        values: Sequence[Any] = (),
        *,
        tries: int = 5,
        timeout_s: float = REQUEST_TIMEOUT_S,
    ) -> list[tuple[Any, ...]]:
        """Return the rows of a small result. Each attempt may take `timeout_s` seconds.

        Raises `StorageUnavailableError`.
        """
        while True:
            tries -= 1
            try:
                result = self.run(self._execute(cql, values, timeout_s))
            except StorageUnavailableError:
                if not tries or self._interrupted:
                    raise
                time.sleep(_RETRY_DELAY_S)
            else:
                return [row.as_tuple() for row in result]

    def pages(
        self, cql: str, values: Sequence[Any] = (), size: int = PAGE_ROWS
    ) -> Iterator[list[tuple[Any, ...]]]:
        """Yield the rows of a large result in pages. Raises `StorageUnavailableError`."""
        statement = self.run(self.session.bind(cql, values))
        statement.set_page_size(size)
        more = True
        while more:
            result = self._fetch_page(statement)
            if more := result.has_more_pages():
                statement.set_page_state(result.page_state())
            yield [row.as_tuple() for row in result]

    def _fetch_page(self, statement: Any) -> Any:
        """Fetch a page with retries, so that a brief outage does not abort a long scan."""
        for delay_s in _PAGE_RETRY_DELAYS_S:
            try:
                return self.run(self.session.execute(statement, timeout_s=PAGE_TIMEOUT_S))
            except StorageUnavailableError as error:
                if self._interrupted or error.failure is FailureKind.OPERATOR:
                    raise
                time.sleep(delay_s)
        return self.run(self.session.execute(statement, timeout_s=PAGE_TIMEOUT_S))

    def execute_ddl(self, cql: str) -> None:
        """Create or empty a table. Raises `StorageUnavailableError`."""
        self.run(self.session.execute_ddl(cql, SCHEMA_TIMEOUT_S))

    def interrupt(self) -> None:
        """Make the thread that uses this connection fail with `StorageUnavailableError`."""
        self._interrupted = True
        if (waiting := self._waiting) is not None:
            waiting.cancel()

    def close(self) -> None:
        """End the session."""
        # Nothing may interrupt this.
        asyncio.run_coroutine_threadsafe(self.session.close(), self._loop).result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()
