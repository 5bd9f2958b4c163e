"""Checks a node's storage servers at startup, rather than during a failover."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import closing, suppress

from hearth.config import Config
from hearth.core.ports.errors import (
    StorageOpenError,
    StorageUnavailableError,
    StorageUnreachableError,
)
from hearth.core.retry import FailureKind
from hearth.server.storage.cache import check_cache
from hearth.server.storage.files import STARTUP_TIMEOUT_S, get_bucket_location
from hearth.store.data_directory import has_data
from hearth.store.files.bucket import S3Bucket
from hearth.store.files.bucket_claim import CLAIM_KEY, read_bucket_claim
from hearth.store.files.bucket_errors import classify_bucket_error
from hearth.store.identity import ServerIdentity
from hearth.store.known_addresses import KnownAddresses
from hearth.store.messages.backend import require_driver
from hearth.store.sql import postgres_claim, postgres_connection

MAX_ATTEMPTS = 3
"""Attempts to reach a storage server, for a new node or a changed address."""

_SAME = "to the same value as on the other nodes."


async def check_storage(
    config: Config, identity: ServerIdentity | None, *, dry_run: bool = False
) -> None:
    """Raise `StorageOpenError` naming the setting to fix. `identity` is the cluster's.

    If this node has joined before, servers may be down unless their address has changed.
    """
    is_new = not has_data(config.server.data)
    addresses = KnownAddresses(config.server.data, config.storage)

    async def check(setting: str, probe: Callable[[], Awaitable[None]]) -> None:
        is_required = is_new or addresses.has_changed(setting)
        for remaining in reversed(range(MAX_ATTEMPTS if is_required else 1)):
            try:
                await probe()
            except StorageUnreachableError as error:
                if is_required and not remaining:
                    addresses.require_unchanged(error)
                    raise
            else:
                if not dry_run:
                    await asyncio.to_thread(addresses.record, setting)
                return

    await asyncio.to_thread(_check_database, config)
    await check("s3_endpoint", lambda: _check_bucket(config, identity))
    if "jobs" in config.cluster.roles:
        await check("messages", lambda: asyncio.to_thread(_check_keyspace, config, identity))
    await check_cache(config)


def _check_database(config: Config) -> None:
    import psycopg

    assert config.storage.metadata is not None
    parameters = postgres_connection.parse_postgres_url(config.storage.metadata, "hearth-check")
    # The node has just reached the database, so the settings are not to blame.
    with suppress(psycopg.Error), postgres_connection.connect(parameters) as connection:
        for text, remedy in postgres_claim.find_database_problems(connection, parameters):
            raise StorageOpenError(f"{text} {remedy}")


async def _check_bucket(config: Config, identity: ServerIdentity | None) -> None:
    files, known = config.storage.files, read_bucket_claim(config.server.data)
    # `hearth files copy` changes the backend on one node first.
    if identity is not None and files not in (identity.files.place, known and known.place):
        raise StorageOpenError(
            f"The cluster's files are in {identity.files.place}. Set storage.files {_SAME}"
        )
    bucket = S3Bucket(get_bucket_location(config.storage, files))
    try:
        async with asyncio.timeout(None if known is None else STARTUP_TIMEOUT_S):
            mark = await bucket.get(CLAIM_KEY)
    except (StorageUnavailableError, TimeoutError) as error:
        fault = bucket.fault or classify_bucket_error(bucket.location, error)
        text = f"{fault.text} {fault.todo}"
        raise (
            StorageOpenError(text)
            if fault.stops_start
            else StorageUnreachableError(text, "s3_endpoint")
        ) from error
    if identity is not None and known is None and mark is None:
        where = bucket.location.endpoint
        raise StorageOpenError(
            f"The cluster's files are not on {where}. Set storage.s3_endpoint {_SAME}"
        )


def _check_keyspace(config: Config, identity: ServerIdentity | None) -> None:
    require_driver()
    from hearth.store.cassandra.connection import CassandraConnection
    from hearth.store.cassandra.keyspace import find_keyspace_problems, get_keyspace_id
    from hearth.store.cassandra.url import parse_cassandra_url

    assert config.storage.messages is not None
    try:
        with closing(
            CassandraConnection(parse_cassandra_url(config.storage.messages))
        ) as connection:
            for text, remedy in find_keyspace_problems(connection):
                raise StorageOpenError(f"{text} {remedy}")
            if (
                identity is not None
                and get_keyspace_id(connection) != identity.messages.decode().strip()
            ):
                text = f"The cluster's messages are not in {connection.location.name}."
                raise StorageOpenError(f"{text} Set storage.messages {_SAME}")
    except StorageUnavailableError as error:
        if error.failure is FailureKind.OPERATOR:
            raise StorageOpenError(str(error)) from error
