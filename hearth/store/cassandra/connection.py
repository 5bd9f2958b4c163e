"""A blocking Cassandra client, whose driver runs in a dedicated thread."""

import asyncio
import logging
import threading
import time
from collections.abc import Coroutine, Iterator, Sequence
from concurrent.futures import CancelledError, Future
from contextlib import suppress
from typing import Any, TypeVar

import acsylla  # pyright: ignore[reportMissingTypeStubs]

from hearth.core.ports.errors import (
    StorageOpenError,
    StorageUnavailableError,
    StorageUnreachableError,
)
from hearth.core.retry import FailureKind
from hearth.store.cassandra.errors import classify, remedy_for
from hearth.store.cassandra.url import KeyspaceLocation

T = TypeVar("T")

Statement = tuple[str, Sequence[Any]]
"""A statement in CQL and its values. `{}` stands for the keyspace."""

REQUEST_TIMEOUT_S = 2.0

SCHEMA_TIMEOUT_S = 60.0
"""Timeout for creating or truncating tables."""

CONNECT_TIMEOUT_S = 5.0
"""Connect timeout per host."""

RETRY_AFTER_S = 2
"""The retry delay that is suggested to clients."""

_ERROR_PREFIX = "Cassandra does not store messages: "

_RECONNECT_MS = 500

_SPECULATIVE_DELAY_MS = 200
"""Delay before speculative execution. The driver takes 15 s to notice a hung node."""

_RETRY_DELAY_S = 0.2

_PAGE_RETRY_DELAYS_S = 1.0, 3.0, 10.0
"""Delays between attempts to fetch a page."""

_driver: Any = acsylla  # Its annotations are incomplete.

DriverError: type[Exception] = _driver.errors.CassException
"""The base of all errors of the driver."""

logging.getLogger("acsylla").setLevel(logging.CRITICAL)  # Errors are raised anyway.


class CassandraConnection:
    """A Cassandra session. Methods block, and coroutines run in the session's thread.

    All statements are safe to retry. Reads and writes use LOCAL_QUORUM.
    """

    def __init__(self, location: KeyspaceLocation) -> None:
        """Connect.

        Raises `StorageOpenError`, and `StorageUnreachableError` if a later attempt can succeed.
        """
        self.location = location
        self._cluster: Any = None
        self._prepared: dict[str, Any] = {}
        self._waiting: Future[Any] | None = None
        self._interrupted = False
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(
            target=self._loop.run_forever, name="cassandra", daemon=True
        )
        self._thread.start()
        try:
            self._session = self.run(self._connect(), CONNECT_TIMEOUT_S * (len(location.hosts) + 1))
        except (StorageUnavailableError, OSError) as error:
            self._shutdown()
            rejected = (
                isinstance(error, StorageUnavailableError) and error.failure is FailureKind.OPERATOR
            )
            if rejected and isinstance(
                error.__cause__, _driver.errors.CassErrorServerBadCredentials
            ):
                raise StorageOpenError(
                    f"Hearth cannot log in to {location.name}. Compare the user and the password in"
                    " messages in section [storage]."
                ) from error
            raise StorageUnreachableError(
                f"Hearth cannot connect to {location.name}, port {location.port}. Check that"
                " Cassandra runs, and compare the address in messages in section [storage]. The"
                f" reason: {str(error).removeprefix(_ERROR_PREFIX)}",
                "messages",
            ) from error

    async def _connect(self) -> Any:
        location = self.location
        more: dict[str, Any] = {}
        if location.datacenter is not None:
            more["load_balance_dc_aware"] = location.datacenter
        self._cluster = _driver.create_cluster(
            list(location.hosts),
            port=location.port,
            username=location.user,
            password=location.password if location.user is not None else None,
            connect_timeout=CONNECT_TIMEOUT_S,
            request_timeout=REQUEST_TIMEOUT_S,
            consistency=_driver.Consistency.LOCAL_QUORUM,
            serial_consistency=_driver.Consistency.LOCAL_SERIAL,
            constant_reconnect_delay_ms=_RECONNECT_MS,
            speculative_execution_policy=_driver.SpeculativeExecutionPolicy(
                _SPECULATIVE_DELAY_MS, 1
            ),
            prepare_on_all_hosts=False,  # This would wait for a node that hangs.
            coalesce_delay_us=0,
            heartbeat_interval_sec=5,
            idle_timeout_sec=15,
            log_level="critical",
            application_name="hearth",
            **more,
        )
        return await self._cluster.create_session()

    def run(self, work: Coroutine[Any, Any, T], timeout_s: float) -> T:
        """Return the result of a coroutine.

        Raises `StorageUnavailableError` if the cluster does not respond.
        """
        future = self._waiting = asyncio.run_coroutine_threadsafe(work, self._loop)
        if self._interrupted:
            future.cancel()
        try:
            return future.result(timeout_s)
        except CancelledError as error:
            raise unavailable_error("The connection ends.") from error
        except TimeoutError as error:
            future.cancel()
            raise unavailable_error("It does not answer.") from error
        except DriverError as error:
            raise translate_error(error) from error

    def spawn(self, work: Coroutine[Any, Any, None]) -> "asyncio.Future[None]":
        """Start a coroutine in the thread, and return its future for `run`."""

        async def start() -> asyncio.Future[None]:
            return asyncio.ensure_future(work)

        return self.run(start(), REQUEST_TIMEOUT_S)

    def call_soon(self, work: Any) -> None:
        """Call a function in the thread."""
        self._loop.call_soon_threadsafe(work)

    async def execute(
        self, cql: str, values: Sequence[Any] = (), timeout_s: float = REQUEST_TIMEOUT_S
    ) -> Any:
        """Return the result of a statement. Raises the errors of the driver."""
        statement = await self._bind(cql, values)
        if timeout_s != REQUEST_TIMEOUT_S:
            statement.set_timeout(timeout_s)
        return await self._session.execute(statement)

    async def execute_batch(self, statements: Sequence[Statement]) -> None:
        """Run statements in one request. If it fails, some of them may have taken effect."""
        batch = _driver.create_batch_unlogged()
        batch.set_is_idempotent(True)
        for cql, values in statements:
            batch.add_statement(await self._bind(cql, values))
        await self._session.execute_batch(batch)

    async def _bind(self, cql: str, values: Sequence[Any]) -> Any:
        prepared = self._prepared.get(cql)
        if prepared is None:
            prepared = await self._session.create_prepared(cql.format(self.location.keyspace))
            self._prepared[cql] = prepared
        statement = prepared.bind()
        if values:
            statement.bind_list(list(values))
        # A speculative conditional write would fail because the first attempt succeeded.
        statement.set_is_idempotent(" IF " not in cql)
        return statement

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
                result = self.run(
                    self.execute(cql, values, timeout_s), timeout_s + 2 * REQUEST_TIMEOUT_S
                )
            except StorageUnavailableError:
                if not tries or self._interrupted:
                    raise
                time.sleep(_RETRY_DELAY_S)
            else:
                return [row.as_tuple() for row in result]

    def pages(
        self, cql: str, values: Sequence[Any] = (), size: int = 1_000
    ) -> Iterator[list[tuple[Any, ...]]]:
        """Yield the rows of a large result in pages. Raises `StorageUnavailableError`."""
        statement = self.run(self._bind(cql, values), 3 * REQUEST_TIMEOUT_S)
        statement.set_page_size(size)
        statement.set_timeout(5 * REQUEST_TIMEOUT_S)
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
                return self.run(self._session.execute(statement), 10 * REQUEST_TIMEOUT_S)
            except StorageUnavailableError as error:
                if self._interrupted or error.failure is FailureKind.OPERATOR:
                    raise
                time.sleep(delay_s)
        return self.run(self._session.execute(statement), 10 * REQUEST_TIMEOUT_S)

    def execute_ddl(self, cql: str) -> None:
        """Create or empty a table. Raises `StorageUnavailableError`."""
        statement = _driver.create_statement(
            cql.format(self.location.keyspace), timeout=SCHEMA_TIMEOUT_S
        )
        self.run(self._session.execute(statement), SCHEMA_TIMEOUT_S + 1)

    def interrupt(self) -> None:
        """Make the thread that uses this connection fail with `StorageUnavailableError`."""
        self._interrupted = True
        if (waiting := self._waiting) is not None:
            waiting.cancel()

    def close(self) -> None:
        """End the session."""
        self._interrupted = False
        with suppress(StorageUnavailableError):
            self.run(self._session.close(), REQUEST_TIMEOUT_S)
        self._shutdown()

    def _shutdown(self) -> None:
        async def end() -> None:
            if self._cluster is not None:
                self._cluster.destroy()

        # Nothing may interrupt this.
        asyncio.run_coroutine_threadsafe(end(), self._loop).result(REQUEST_TIMEOUT_S)
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()


def unavailable_error(
    reason: str, failure: FailureKind = FailureKind.TEMPORARY
) -> StorageUnavailableError:
    """Return the error of a cluster that cannot be used now."""
    return StorageUnavailableError(_ERROR_PREFIX + reason, "messages away", RETRY_AFTER_S, failure)


def translate_error(error: Exception) -> StorageUnavailableError:
    """Return the store's error for an error of the driver."""
    if classify(error) is FailureKind.OPERATOR:
        return unavailable_error(
            f"{describe_error(error)} {remedy_for(error)}", FailureKind.OPERATOR
        )
    return unavailable_error(describe_error(error))


def describe_error(error: Exception) -> str:
    """Format a driver error as a one-line sentence."""
    lines = str(error).split("\n")
    return f"{lines[0].strip().rstrip('.') or type(error).__name__}."
