"""An asynchronous Cassandra client."""

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Sequence
from contextlib import suppress
from typing import Any

import acsylla  # pyright: ignore[reportMissingTypeStubs]

from hearth.core.ports.errors import (
    MessagesUnavailableError,
    StorageOpenError,
    StorageUnavailableError,
    StorageUnreachableError,
)
from hearth.core.retry import FailureKind
from hearth.store.cassandra.errors import classify, remedy_for
from hearth.store.cassandra.tls import load_tls_options
from hearth.store.cassandra.url import KeyspaceLocation
from hearth.util.urls import ENCODING_HINT

Statement = tuple[str, Sequence[Any]]
"""A statement in CQL and its values. `{}` stands for the keyspace."""

Rows = list[tuple[Any, ...]]

REQUEST_TIMEOUT_S = 2.0

DEADLINE_MARGIN_S = 3.0
"""How long after its timeout the driver may still complete a request.

The driver stops its timer when a speculative execution finds no other host, and never completes
that request if the connection then breaks. The margin leaves a single busy node time to respond.
"""

CONNECT_TIMEOUT_S = 5.0
"""Connect timeout per host."""

RETRY_AFTER_S = 2
"""The retry delay that is suggested to clients."""

PAGE_ROWS = 5_000

_RECONNECT_MS = 500

_SPECULATIVE_DELAY_MS = 200
"""Delay before speculative execution. The driver takes 15 s to notice a hung node."""

_driver: Any = acsylla  # Its annotations are incomplete.

DriverError: type[Exception] = _driver.errors.CassException
"""The base of all errors of the driver."""

_CERTIFICATE_ERRORS: tuple[type[Exception], ...] = (
    _driver.errors.CassErrorSslInvalidPeerCert,
    _driver.errors.CassErrorSslIdentityMismatch,
)

_closing: set[asyncio.Task[None]] = set()
"""Keeps sessions alive until they have closed, even after their deadline."""

logging.getLogger("acsylla").setLevel(logging.CRITICAL)  # Errors are raised anyway.


class CassandraSession:
    """A session for one event loop. Reads and writes use LOCAL_QUORUM.

    Every call has a deadline. Requests raise `StorageUnavailableError`, and a write that raises may
    still take effect.
    """

    def __init__(self, location: KeyspaceLocation) -> None:
        self.location = location
        self.queries = Counter[str](read=0, write=0, fence=0)
        """The number of requests by kind."""
        self._cluster: Any = None
        self._connecting: asyncio.Future[Any] | None = None
        self._connect_timeout_s = CONNECT_TIMEOUT_S * (len(location.hosts) + 1)
        self._session: Any = None
        self._prepared: dict[str, Any] = {}

    async def connect(self) -> None:
        """Raises `StorageOpenError`, or `StorageUnreachableError` if a retry can succeed."""
        location = self.location
        try:
            self._cluster = _create_cluster(location)
            task: asyncio.Future[Any] = asyncio.ensure_future(self._cluster.create_session())
            self._connecting = task
            # Canceling would free the session while it connects, which hangs the whole process.
            self._session = await _with_deadline(asyncio.shield(task), self._connect_timeout_s)
        except (DriverError, OSError) as error:
            await self.close()
            is_login = isinstance(error, _driver.errors.CassErrorServerBadCredentials)
            if is_login and classify(error) is FailureKind.OPERATOR:
                raise StorageOpenError(
                    f"Hearth cannot log in to {location.name}. Check the username and password in"
                    " storage.messages."
                ) from error
            if location.is_ambiguous:  # The driver's error would quote the host and port.
                text = f"Hearth cannot connect to {location.name}. {ENCODING_HINT}"
                raise StorageUnreachableError(text, "messages") from None
            if isinstance(error, _CERTIFICATE_ERRORS):
                raise StorageOpenError(
                    f"Hearth does not trust the certificate of {location.name}. It must come from"
                    " the CA in sslrootcert, and name the node's IP address or, if storage.messages"
                    f" has host names, its reverse DNS name. Reason: {describe_error(error)}"
                ) from error
            raise StorageUnreachableError(
                f"Hearth cannot connect to {location.name}, port {location.port}. Check that"
                " Cassandra is running, and that storage.messages and its TLS options are correct."
                f" Reason: {describe_error(error)}",
                "messages",
            ) from error

    async def select(self, cql: str, *values: Any, kind: str = "read") -> Rows:
        """Return all rows of a query."""
        statement = await self.bind(cql, values)
        statement.set_page_size(PAGE_ROWS)
        rows: Rows = []
        while True:
            result = await self.execute(statement, kind)
            rows += [row.as_tuple() for row in result]
            if not result.has_more_pages():
                return rows
            statement.set_page_state(result.page_state())

    async def write(self, *statements: Statement) -> None:
        """Run statements in one request. Only those for the same partition are atomic."""
        if len(statements) == 1:
            await self.execute(await self.bind(*statements[0]), "write")
            return
        batch = _driver.create_batch_unlogged()
        batch.set_is_idempotent(True)
        for cql, values in statements:
            batch.add_statement(await self.bind(cql, values))
        self.queries["write"] += 1
        await _request(self._require_session().execute_batch(batch), REQUEST_TIMEOUT_S)

    async def execute_ddl(self, cql: str, timeout_s: float) -> None:
        """Run a statement without preparing it."""
        text = cql.format(self.location.keyspace)
        await self.execute(_driver.create_statement(text), "write", timeout_s)

    async def bind(self, cql: str, values: Sequence[Any]) -> Any:
        """Return the driver's statement."""
        prepared = self._prepared.get(cql)
        if prepared is None:
            text = cql.format(self.location.keyspace)
            preparing = self._require_session().create_prepared(text)
            prepared = self._prepared[cql] = await _request(preparing, REQUEST_TIMEOUT_S)
        statement = prepared.bind()
        if values:
            statement.bind_list(list(values))
        # A speculative conditional write would fail because the first attempt succeeded.
        statement.set_is_idempotent(" IF " not in cql)
        return statement

    async def execute(
        self, statement: Any, kind: str = "read", timeout_s: float | None = None
    ) -> Any:
        """Return the driver's result for one of its statements. Long work passes `timeout_s`."""
        self.queries[kind] += 1
        if timeout_s is not None:
            statement.set_timeout(timeout_s)
        request = self._require_session().execute(statement)
        return await _request(request, timeout_s or REQUEST_TIMEOUT_S)

    def _require_session(self) -> Any:
        if self._session is None:
            raise unavailable_error("The connection is closed.")
        return self._session

    async def close(self) -> None:
        """End the session. Idempotent."""
        connecting, cluster = self._connecting, self._cluster
        self._session = self._connecting = self._cluster = None
        if connecting is None:
            return
        task = asyncio.create_task(_close(cluster, connecting), name="cassandra-close")
        _closing.add(task)
        task.add_done_callback(_closing.discard)
        timeout_s = REQUEST_TIMEOUT_S if connecting.done() else self._connect_timeout_s
        with suppress(TimeoutError):
            await _with_deadline(asyncio.shield(task), timeout_s)


async def _close(cluster: Any, connecting: Awaitable[Any]) -> None:
    with suppress(DriverError, OSError):
        await (await connecting).close()
    cluster.destroy()


async def _with_deadline(call: Awaitable[Any], timeout_s: float) -> Any:
    """Await a driver call, or raise TimeoutError. All waits for the driver go through here."""
    async with asyncio.timeout(timeout_s + DEADLINE_MARGIN_S):
        return await call


async def _request(call: Awaitable[Any], timeout_s: float) -> Any:
    try:
        return await _with_deadline(call, timeout_s)
    except (DriverError, TimeoutError) as error:
        raise translate_error(error) from error


def _create_cluster(location: KeyspaceLocation) -> Any:
    more = load_tls_options(location)
    if location.datacenter is not None:
        more["load_balance_dc_aware"] = location.datacenter
    return _driver.create_cluster(
        list(location.hosts),
        port=location.port,
        username=location.user,
        password=location.password if location.user is not None else None,
        connect_timeout=CONNECT_TIMEOUT_S,
        request_timeout=REQUEST_TIMEOUT_S,
        consistency=_driver.Consistency.LOCAL_QUORUM,
        serial_consistency=_driver.Consistency.LOCAL_SERIAL,
        # The defaults of these two override `constant_reconnect_delay_ms`, and reach a minute.
        exponential_reconnect_base_delay_ms=_RECONNECT_MS,
        exponential_reconnect_max_delay_ms=2 * _RECONNECT_MS,
        speculative_execution_policy=_driver.SpeculativeExecutionPolicy(_SPECULATIVE_DELAY_MS, 1),
        prepare_on_all_hosts=False,  # This would wait for a node that hangs.
        use_schema=False,  # Each connection would read the definitions of all tables.
        coalesce_delay_us=0,
        heartbeat_interval_sec=5,
        idle_timeout_sec=15,
        log_level="critical",
        application_name="hearth",
        **more,
    )


def unavailable_error(
    reason: str, failure: FailureKind = FailureKind.TEMPORARY
) -> StorageUnavailableError:
    """Return the error of a cluster that cannot be used now."""
    text = f"Cassandra is unavailable: {reason}"
    return MessagesUnavailableError(text, RETRY_AFTER_S, failure)


def translate_error(error: Exception) -> StorageUnavailableError:
    """Return the store's error for an error of the driver."""
    if classify(error) is FailureKind.OPERATOR:
        return unavailable_error(
            f"{describe_error(error)} {remedy_for(error)}", FailureKind.OPERATOR
        )
    return unavailable_error(describe_error(error))


def describe_error(error: Exception) -> str:
    """Format a driver error as a one-line sentence."""
    if isinstance(error, TimeoutError):
        return "The request timed out."
    lines = str(error).split("\n")
    return f"{lines[0].strip().rstrip('.') or type(error).__name__}."
