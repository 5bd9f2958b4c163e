"""Runs many requests at once, and retries them so that a brief outage doesn't end a long copy."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import Any, TypeVar

from hearth.core.batches import batched
from hearth.core.ports.errors import StorageUnavailableError
from hearth.core.retry import FailureKind
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.mutations import pack_requests
from hearth.store.cassandra.session import Rows, Statement
from hearth.store.cassandra.tables import Mutation

T = TypeVar("T")
R = TypeVar("R")

MAX_CONCURRENT_REQUESTS = 8

_REQUEST_BATCH_SIZE = 1_000
_MUTATION_BATCH_SIZE = 2_000
_RETRY_DELAYS_S = 0.2, 1.0, 3.0, 10.0


def run_each(
    connection: CassandraConnection, request: Callable[[T], Awaitable[R]], items: Iterable[T]
) -> list[R]:
    """Run an idempotent request for each item. Raises `StorageUnavailableError`."""
    pending = iter([*enumerate(items)])
    results: dict[int, R] = {}

    async def retry(item: T) -> R:
        for delay_s in _RETRY_DELAYS_S:
            try:
                return await request(item)
            except StorageUnavailableError as error:
                if error.failure is FailureKind.OPERATOR:
                    raise
            await asyncio.sleep(delay_s)
        return await request(item)

    async def drain() -> None:
        for index, item in pending:
            results[index] = await retry(item)

    async def run() -> None:
        tasks = [asyncio.ensure_future(drain()) for _ in range(MAX_CONCURRENT_REQUESTS)]
        try:
            await asyncio.gather(*tasks)
        finally:
            for task in tasks:
                task.cancel()

    connection.run(run(), None)
    return [results[index] for index in range(len(results))]


def select_each(
    connection: CassandraConnection, cql: str, values: Iterable[Sequence[Any]]
) -> list[Rows]:
    """Return the rows of a query for each set of values."""
    return run_each(connection, lambda some: connection.session.select(cql, *some), values)


def write_each(connection: CassandraConnection, requests: Iterable[Sequence[Statement]]) -> None:
    """Send each group of statements as one request."""
    for batch in batched(requests, _REQUEST_BATCH_SIZE):
        run_each(connection, lambda statements: connection.session.write(*statements), batch)


def write_all(connection: CassandraConnection, mutations: Iterable[Mutation]) -> None:
    """Write any number of mutations."""
    for batch in batched(mutations, _MUTATION_BATCH_SIZE):
        write_each(connection, pack_requests(batch))
