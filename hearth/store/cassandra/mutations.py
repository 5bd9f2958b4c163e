"""Packs mutations into few requests, because a request costs more than ten statements."""

import asyncio
from collections.abc import Iterable, Iterator
from typing import Any, TypeVar

from hearth.core.batches import batched
from hearth.core.messages.log import STEP_NONCE_PREFIX
from hearth.store.cassandra.session import CassandraSession, Statement
from hearth.store.cassandra.tables import MAX_IN_VALUES, STEP_NONCE_WRITE, WRITES, Mutation, Write

T = TypeVar("T")

MAX_CONCURRENT_WRITES = 32

MAX_SHARED_PARTITIONS, MAX_SHARED_BYTES = 10, 4_500
"""Limits of a request that changes several partitions. Cassandra warns of larger ones."""

MAX_REQUEST_BYTES = 512 << 10
"""Limit of a request that changes one partition."""

_ROW_BYTES = 80
"""The size of a row without its blobs."""


async def write_mutations(session: CassandraSession, mutations: Iterable[Mutation]) -> None:
    """Write mutations in any order: their timestamps decide. Raises `StorageUnavailableError`."""
    requests = [*pack_requests(mutations)]

    async def drain() -> None:
        try:
            while requests:
                await session.write(*requests.pop())
        finally:
            requests.clear()

    if len(requests) == 1:
        await drain()
    else:
        await asyncio.gather(*(drain() for _ in requests[:MAX_CONCURRENT_WRITES]))


def pack_requests(mutations: Iterable[Mutation]) -> Iterator[list[Statement]]:
    """Yield the statements of each request. Those of one Cassandra partition stay together."""
    shared: list[Statement] = []
    partitions = shared_bytes = 0
    for statements, size in _group_by_partition(mutations):
        if size > MAX_SHARED_BYTES:
            yield statements
            continue
        if partitions == MAX_SHARED_PARTITIONS or shared_bytes + size > MAX_SHARED_BYTES:
            yield shared
            shared, partitions, shared_bytes = [], 0, 0
        shared += statements
        partitions, shared_bytes = partitions + 1, shared_bytes + size
    if shared:
        yield shared


def _group_by_partition(mutations: Iterable[Mutation]) -> Iterator[tuple[list[Statement], int]]:
    groups: dict[tuple[str, tuple[Any, ...]], tuple[list[Statement], int]] = {}
    for kind, timestamp, values in mutations:
        is_step = kind is Write.NONCE and values[-1].startswith(STEP_NONCE_PREFIX)
        write = STEP_NONCE_WRITE if is_step else WRITES[kind]
        key = write.table, values[write.partition_key]
        statements, size = groups.pop(key, None) or (list[Statement](), 0)
        statements.append((write.cql, (timestamp, *values)))
        size += sum([len(value) for value in values if type(value) is bytes])
        size += _ROW_BYTES * (len(values[-1]) if kind is Write.DELETE_MESSAGES else 1)
        if size > MAX_REQUEST_BYTES:
            yield statements, size
        else:
            groups[key] = statements, size
    yield from groups.values()


def in_lists(values: Iterable[T]) -> Iterator[list[T]]:
    """Split values into lists that fit an IN restriction."""
    return batched(values, MAX_IN_VALUES)
